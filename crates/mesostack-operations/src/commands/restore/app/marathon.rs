//! The application in Marathon: its volumes, its stop and its start.
//!
//! An application is stopped by scaling it to 0. Marathon keeps the volumes then, and uses them again for the next instances.

use std::time::Duration;

use mesos::{ChangeReply, DefinitionKind, Marathon, RunSpec};
use mesostack_backup::Change;
use mesostack_cluster::PersistentVolume;
use mesostack_config::lengthened;
use mesostack_messages::{
    ErrorContext, UserError,
    wait::{Check, Deadline, until},
};
use miette::Result;
use serde_json::Value;
use tokio::time::Instant;

use super::{choice::by_instance, cluster::Cluster, refusal::Refused};
use crate::{OBSERVE_TIMEOUT, commands::restore::MARATHON_TIMEOUT};

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// An application or a pod as Marathon has it now.
#[derive(Debug)]
pub(super) struct Application {
    pub(super) spec: RunSpec,
    /// The persistent volumes, in a fixed order.
    pub(super) volumes: Vec<PersistentVolume>,
    /// The ids of all applications in the deployments that change this application.
    deployed_with: Vec<String>,
    /// True if the application asks for no instances, and all of its tasks have ended.
    has_ended: bool,
}

impl Application {
    /// Checks that the application can be stopped alone, and that it will start again on the same volumes.
    pub(super) fn check(&self) -> Result<(), Refused> {
        let application = self.spec.id.clone();

        let with_volumes = by_instance(&self.volumes).len();
        if with_volumes == 0 {
            return Err(Refused::NoVolumes { application });
        }
        if let Some(unreachable) = self.spec.instances.iter().find(|instance| instance.is_unreachable) {
            return Err(Refused::AgentAway { agent: unreachable.host.clone() });
        }
        self.check_spare_volumes()?;
        if !self.has_all_volumes() {
            return Err(Refused::WaitingInstances { application, with_volumes });
        }
        self.check_is_deployed_alone()
    }

    pub(super) fn check_spare_volumes(&self) -> Result<(), Refused> {
        let wanted = self.spec.wanted;
        let with_volumes = by_instance(&self.volumes).len();
        if wanted > 0 && with_volumes > wanted as usize {
            return Err(Refused::SpareVolumes { application: self.spec.id.clone(), wanted, with_volumes });
        }
        Ok(())
    }

    fn check_is_deployed_alone(&self) -> Result<(), Refused> {
        match self.deployed_with.iter().find(|id| **id != self.spec.id) {
            Some(other) => {
                Err(Refused::SharedDeployment { application: self.spec.id.clone(), other: other.clone() })
            }
            None => Ok(()),
        }
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.has_ended && self.deployed_with.is_empty()
    }

    pub(super) fn is_ready(&self) -> bool {
        let ready = self.spec.instances.iter().filter(|instance| instance.is_ready).count();
        ready >= self.spec.wanted as usize && self.deployed_with.is_empty()
    }

    fn has_all_volumes(&self) -> bool {
        by_instance(&self.volumes).len() >= self.spec.wanted as usize
    }
}

impl Cluster<'_> {
    /// Sends requests to the leading Marathon. `doing` describes the requests in errors.
    async fn ask_marathon<T>(
        &self,
        doing: &str,
        requests: impl AsyncFnOnce(&Marathon, Instant) -> Result<T, mesos::Error>,
    ) -> Result<T> {
        let asking = async {
            let marathon = self.marathon().await?;
            requests(&marathon, Instant::now() + lengthened(MARATHON_TIMEOUT))
                .await
                .context(format!("could not {doing}"))
        };
        self.operation.cancellable(OBSERVE_TIMEOUT, asking).await
    }

    async fn marathon(&self) -> Result<Marathon, UserError> {
        let masters = self.inventory().masters_in_service();
        let marathon = self.nodes.marathon(&masters, Instant::now() + lengthened(MARATHON_TIMEOUT)).await;
        marathon.ok_or_else(|| {
            UserError::new("Marathon does not answer", "`mesostack status` shows what is wrong")
        })
    }

    /// Reads an application or a pod. Returns `None` if Marathon has neither with this id.
    pub(super) async fn find_application(&self, id: &str) -> Result<Option<Application>> {
        self.ask_marathon(&format!("read {id} from Marathon"), async |marathon, deadline| {
            let spec = match marathon.run_spec(DefinitionKind::App, id, deadline).await? {
                Some(spec) => Some(spec),
                None => marathon.run_spec(DefinitionKind::Pod, id, deadline).await?,
            };
            let Some(spec) = spec else { return Ok(None) };
            let listed = marathon.local_volumes(deadline).await?;
            let mut volumes =
                Vec::from_iter(listed.iter().map(|volume| PersistentVolume::new(&volume.host, &volume.id)));
            volumes.retain(|volume| volume.application.as_deref() == Some(id));
            volumes.sort();
            volumes.dedup();
            let mut deployments = marathon.locked_by_deployment(deadline).await?;
            deployments.retain(|ids| ids.contains(&spec.id));
            let has_ended =
                spec.wanted == 0 && marathon.have_all_tasks_ended(spec.kind, id, deadline).await?;
            Ok(Some(Application { spec, volumes, has_ended, deployed_with: deployments.concat() }))
        })
        .await
    }

    pub(super) async fn application(&self, id: &str) -> Result<Application> {
        let application = self.find_application(id).await?;
        Ok(application.ok_or_else(|| Refused::NotDeployed { application: id.to_owned() })?)
    }

    pub(super) async fn definition(&self, spec: &RunSpec) -> Result<Value> {
        self.ask_marathon(&format!("read the definition of {}", spec.id), async |marathon, deadline| {
            marathon.definition((spec.kind, &spec.id), None, deadline).await
        })
        .await
    }

    /// Sets the number of instances. That cancels the application's own deployment, which never ends if damaged data makes tasks fail.
    pub(super) async fn scale(&self, application: &Application, instances: u32) -> Result<()> {
        let RunSpec { kind, id, wanted, .. } = &application.spec;
        if *wanted == instances {
            return Ok(());
        }
        application.check_is_deployed_alone()?;
        let cancels_deployment = !application.deployed_with.is_empty();
        let doing = format!("scale {id} to {instances}");
        let scaling = self.ask_marathon(&doing, async |marathon, deadline| {
            let reply = marathon.scale((*kind, id), instances, cancels_deployment, deadline).await?;
            marathon.reset_delay(id, deadline).await?;
            Ok(reply)
        });
        match scaling.await? {
            ChangeReply::Accepted | ChangeReply::Exists => Ok(()),
            ChangeReply::Busy { reason } => {
                Err(UserError::new(format!("could not {doing}: {reason}"), "run the same command again")
                    .into())
            }
        }
    }

    /// Waits until the application `is_done`, also through an election. Returns `None` if it is not done within `deadlines.health`.
    pub(super) async fn await_application(
        &self,
        id: &str,
        mut is_done: impl FnMut(&Application) -> bool,
    ) -> Result<Option<Application>> {
        let deadline = self.operation.time_budget.step_deadline(self.desired.spec().deadlines.health);
        let check = async || {
            let application = self.application(id).await;
            if application.as_ref().is_ok_and(&mut is_done) {
                return application.map(Some).map(Check::Done);
            }
            let deadline = Deadline::At { time: deadline, result: application.map(|_| None) };
            Ok(Check::Again { pause: POLL_INTERVAL, waits_for: String::new(), deadline })
        };
        until(self.operation, check).await
    }

    pub(super) async fn send(&self, change: &Change) -> Result<()> {
        let sending = async {
            let sent = mesostack_backup::send(&self.marathon().await?, change).await;
            sent.context(format!("Marathon did not take {}", change.id))
        };
        self.operation.cancellable(OBSERVE_TIMEOUT, sending).await
    }
}
