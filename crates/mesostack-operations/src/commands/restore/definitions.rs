//! Gives a running Marathon definitions, and lets the masters create the applications whose volumes need data first.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{FutureExt, StreamExt, TryStreamExt, stream};
use mesos::Marathon;
use mesostack_backup::{self as backup, Change, Definitions, compare, merge, repository::SavedRun};
use mesostack_cluster::Observed;
use mesostack_config::lengthened;
use mesostack_messages::{
    ErrorContext, UserError,
    events::Steps,
    wait::{Check, Deadline, until},
};
use mesostack_node::{
    MARATHON_TIMEOUT, NodeEndpoint,
    repository::MastersRequest,
    volume_changes::{Patience, VolumeReport, is_placeholder},
};
use miette::Result;
use tokio::time::Instant;

use crate::{OBSERVE_TIMEOUT, node_requests::Services, operation::Operation, repository::LONGEST_RUN};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The number of applications that are created at the same time. One agent can get them all, and takes 16 connections of a master.
const MAX_CREATIONS: usize = 8;

/// The leading Marathon, with what it has now.
pub(super) struct RunningMarathon {
    pub(super) marathon: Marathon,
    role: Option<String>,
    pub(super) present: Definitions,
    pub(super) nodes: Arc<dyn Services>,
    pub(super) masters: Vec<NodeEndpoint>,
}

impl RunningMarathon {
    pub(super) async fn read(operation: &Operation<'_>, observed: &Observed) -> Result<Self> {
        let masters = operation.inventory(observed).masters()?;
        let nodes = operation.nodes()?;
        let reading = async {
            let soon = Instant::now() + lengthened(MARATHON_TIMEOUT);
            let marathon = nodes.marathon(&masters, soon).await;
            let help = "`mesostack status` shows what is wrong";
            let marathon = marathon.ok_or_else(|| UserError::new("Marathon does not answer", help))?;
            let present = Definitions::read(&marathon, soon).await;
            let role = marathon.role(soon).await.context("could not read Marathon's role")?;
            Ok((marathon, role, present.context("could not read Marathon's applications")?))
        };
        let (marathon, role, present) = operation.cancellable(OBSERVE_TIMEOUT, reading).await?;
        Ok(Self { marathon, role, present, nodes, masters })
    }

    /// Returns saved definitions with roles that this Marathon accepts.
    pub(super) fn accepted(&self, saved: &Definitions) -> Definitions {
        self.role.as_ref().map_or_else(|| saved.clone(), |role| saved.accepted_by(role, &self.present))
    }

    /// Lists the changes that add the `wanted` definitions. A placeholder of an interrupted restore counts as missing.
    pub(super) fn additions(&self, wanted: &Definitions) -> Vec<Change> {
        let mut present = self.present.clone();
        present.apps.retain(|definition| !is_placeholder(definition));
        present.pods.retain(|definition| !is_placeholder(definition));
        merge(&present, wanted, false).changes
    }

    /// Lists the changes that add one of the `saved` definitions, with the groups above that definition.
    pub(super) fn addition_of(&self, id: &str, saved: &Definitions) -> Vec<Change> {
        let mut changes = self.additions(&self.accepted(saved));
        changes.retain(|change| change.id == id || id.starts_with(&format!("{}/", change.id)));
        changes
    }

    /// Lists the changes that replace present definitions by the `wanted` ones.
    pub(super) fn replacements(&self, wanted: &Definitions) -> Vec<Change> {
        merge(&self.present, wanted, true).changes
    }

    pub(super) async fn send(&self, steps: &Steps, changes: &[Change]) -> Result<()> {
        for change in changes {
            let step = format!("send {}", change.id);
            let sent = steps.run(&step, backup::send(&self.marathon, change).boxed_local(), |()| None).await;
            sent.context(format!("Marathon did not take {}; the same command continues", change.id))?;
        }
        Ok(())
    }

    /// Checks that Marathon has all `wanted` definitions.
    pub(super) async fn check_has(&self, wanted: &Definitions) -> Result<()> {
        let present = Definitions::read(&self.marathon, Instant::now() + lengthened(MARATHON_TIMEOUT)).await;
        let missing = compare(&present.context("could not read Marathon's applications")?, wanted).missing;
        if missing.is_empty() {
            return Ok(());
        }
        let message = format!("Marathon accepted the applications, and still lacks {}", missing.join(", "));
        Err(UserError::new(message, "run the same command again").into())
    }

    /// Adds these definitions. One with copies in the run becomes Marathon's only after its volumes have all their data.
    pub(super) async fn add_with_data(
        &self,
        operation: &Operation<'_>,
        steps: &Steps,
        changes: Vec<Change>,
        run: &SavedRun<'_>,
    ) -> Result<Failures> {
        let (plain, with_data): (Vec<_>, Vec<_>) =
            changes.into_iter().partition(|change| run.copies_of(&change.id).is_empty());
        // The groups are among these, and have the roles of the others.
        operation.cancellable(LONGEST_RUN, self.send(steps, &plain)).await?;
        let copies = Vec::from_iter(with_data.iter().map(|change| run.copies_of(&change.id)));
        let requests = with_data.iter().zip(&copies).map(|(Change { definition, .. }, copies)| {
            MastersRequest::Create { source: &run.source, definition, copies }
        });
        self.create(operation, steps, "fill the volumes from the repository", &Vec::from_iter(requests)).await
    }

    /// Lets the masters create applications on new volumes, and waits until they have finished.
    pub(super) async fn create(
        &self,
        operation: &Operation<'_>,
        steps: &Steps,
        step: &str,
        requests: &[MastersRequest<'_>],
    ) -> Result<Failures> {
        if requests.is_empty() {
            return Ok(Failures::default());
        }
        let create_one = async |request| {
            let begun = operation.ask_masters(&*self.nodes, &self.masters, request, OBSERVE_TIMEOUT).await?;
            self.await_change(operation, steps, step, begun).await
        };
        let creating = stream::iter(requests).map(create_one).buffer_unordered(MAX_CREATIONS).try_collect();
        let ended: Vec<VolumeReport> =
            steps.run(step, operation.cancellable(LONGEST_RUN, creating).boxed_local(), |_| None).await?;
        Ok(Failures(
            ended.into_iter().filter_map(|report| Some((report.id.clone(), report.failure()?))).collect(),
        ))
    }

    /// Waits until the masters have finished a change, and returns its last report.
    async fn await_change(
        &self,
        operation: &Operation<'_>,
        steps: &Steps,
        step: &str,
        mut known: VolumeReport,
    ) -> Result<VolumeReport> {
        let mut patience = Patience::default();
        let check = async || {
            let reports = self.nodes.volume_changes(&self.masters).await.unwrap_or_default();
            let own = reports.into_iter().find(|report| report.id == known.id && report.run == known.run);
            if let Some(report) = own.filter(|report| *report != known) {
                steps.waiting(step, &format!("{}: {report}", report.id), &mut false);
                known = report;
            }
            if known.phase.is_finished() {
                return Ok(Check::Done(known.clone()));
            }
            let help = "the masters go on. Give the agents room for it if they lack some, and run the same command again";
            let late = UserError::new(format!("{} has not got its data yet: {known}", known.id), help);
            let deadline = Deadline::At { time: patience.after(&known), result: Err(late.into()) };
            Ok(Check::Again { pause: POLL_INTERVAL, waits_for: String::new(), deadline })
        };
        until(operation, check).await
    }
}

/// The reasons why applications were not created, by their ids.
#[derive(Debug, Default)]
#[must_use]
pub(super) struct Failures(pub(super) BTreeMap<String, String>);

impl Failures {
    pub(super) fn lines(&self) -> Vec<String> {
        self.0.iter().map(|(id, failure)| format!("{id} has not got its data: {failure}")).collect()
    }

    /// `otherwise` is the advice for a cause that stays.
    pub(super) fn check(&self, otherwise: &str) -> Result<(), UserError> {
        if self.0.is_empty() {
            return Ok(());
        }
        Err(UserError::new(
            self.lines().join("\n"),
            format!("remove the cause, and run the same command again. {otherwise}"),
        ))
    }
}
