//! The end of a build: temporary resources are removed, or kept if the operator wants to examine a failure.

use std::time::Duration;

use cloudstack::{JobLength, resource::DeleteNetwork};
use mesostack_config::lengthened;
use mesostack_messages::events::{Event, Work};
use tokio::time::Instant;

use super::{Build, Finished, options::OnError, run::PHASE};
use crate::{
    error::{self, Error},
    leftover::{self, Deletion, RemovalOutcome},
};

/// Time limit for cleaning up, independent of the build's own deadline.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(10 * 60);
/// Name of the step in events.
const STEP: &str = "clean up";

impl Build<'_> {
    /// Removes the resources that only this build needed. The image exists already, so a failed removal is
    /// reported and does not fail the build.
    pub(super) async fn clean_up(&self, finished: &Finished) -> Option<String> {
        let deadline = Instant::now() + lengthened(CLEANUP_TIMEOUT);
        let removal = async {
            if let Ok(Some(removed)) = self.clean_up_known(finished, deadline).await {
                return Ok(removed);
            }
            // A removal failed or is deferred: search for all resources of the build and retry.
            leftover::remove(self.run.client, &self.options.build, deadline, |_| {}).await
        };
        self.as_step(removal).await
    }

    /// Runs a removal, and reports its start and its end. Returns a text about what is left.
    async fn as_step(&self, removal: impl Future<Output = error::Result<RemovalOutcome>>) -> Option<String> {
        let work = Work::new(STEP);
        let began = Instant::now();
        self.run.listener.on_event(Event::Started { phase: PHASE.to_owned(), work: work.clone() });
        let removed = removal.await.map(|removed| removed.remark()).map_err(|error| error.to_string());
        self.run.listener.on_event(match removed.clone() {
            Ok(detail) => Event::Done { work, detail, took: began.elapsed() },
            Err(error) => Event::Failed { work, error },
        });
        removed.unwrap_or_else(Some)
    }

    /// Removes the known resources of a finished build directly. Returns `None` if something has to be
    /// removed later.
    async fn clean_up_known(
        &self,
        finished: &Finished,
        deadline: Instant,
    ) -> Result<Option<RemovalOutcome>, cloudstack::Error> {
        let client = self.run.client;
        let site = &finished.site;
        // Before the machine is destroyed: its description records which ports were opened.
        if let Some(entrance) = site.ports_to_close() {
            let build = &self.options.build;
            let first_port = entrance.first_port;
            leftover::close_ports(client, build, None, entrance.address, first_port, deadline).await?;
        }
        let tried_on = leftover::destroy_machine(client, &finished.test_machine, deadline).await?;
        if site.is_temporary {
            if [tried_on, finished.build_machine].contains(&Deletion::Deferred) {
                return Ok(None);
            }
            client.run(&DeleteNetwork::new(&site.network), JobLength::Long, deadline).await?;
        }
        if let Some(group) = &site.security_group
            && leftover::delete_security_group(client, group, deadline).await? == Deletion::Deferred
        {
            return Ok(None);
        }
        Ok(Some(RemovalOutcome::Complete))
    }

    pub(super) async fn after_failure(&self, failure: &Error) {
        let keep = match &self.options.on_error {
            _ if matches!(failure, Error::Unchanged { .. }) => false,
            OnError::Cleanup => false,
            OnError::Keep => true,
            OnError::Ask(operator) => tokio::select! {
                biased;
                () = self.run.stop.cancelled() => false,
                keep = operator.keep(failure) => keep,
            },
        };
        if keep {
            self.report_kept();
        } else {
            self.remove_all().await;
        }
    }

    /// Searches for all resources of the build, and removes them. Returns a text about what is left.
    pub(super) async fn remove_all(&self) -> Option<String> {
        let deadline = Instant::now() + lengthened(CLEANUP_TIMEOUT);
        let removal = leftover::remove(self.run.client, &self.options.build, deadline, |thing| {
            let line = format!("removing {thing}");
            self.run.listener.on_event(Event::Output { work: Work::new(STEP), line });
        });
        self.as_step(removal).await
    }

    fn report_kept(&self) {
        let build = &self.options.build;
        let mut message = format!("build {build} is kept");
        if let Some(target) = self.reachable.get() {
            let path = build.key_file(&self.options.key_directory);
            match self.identity.save_new(&path) {
                Ok(()) => message.push_str(&format!(
                    "; log in with `ssh -i {} -p {} {}@{}` (host key {})",
                    path.display(),
                    target.port,
                    target.user,
                    target.host,
                    target.host_key.fingerprint()
                )),
                Err(error) => message.push_str(&format!("; its key could not be written: {error}")),
            }
        }
        message.push_str(&format!("; `mesostack image gc --build {build}` removes it"));
        self.run.listener.on_event(Event::Warning { message });
    }
}
