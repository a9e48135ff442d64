//! Agents that are drained before their machines are removed.

use std::time::Duration;

use mesostack_config::Node;
use mesostack_messages::events::Work;
use mesostack_node::{DrainOutcome, DrainedAgent};
use serde::Serialize;
use tokio::time::Instant;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    engine::{ConcurrencyGroup, StepError},
    moves::Way,
    record::Tag,
};

#[cfg(test)]
use crate::test_model::TestCloud;

/// Writes tags that say which agents are about to be removed. A drained agent cannot return to service, so the next run has
/// to continue from there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MarkPendingRemoval {
    pub host_names: Vec<String>,
    pub tags: Vec<Tag>,
}

impl StepKind for MarkPendingRemoval {
    const KIND: &'static str = "mark_leaving";
    const EFFECT: Effect = Effect::MovesTasks;

    fn name(&self) -> String {
        "mark leaving agents".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        // The new machines are created after all marked agents are gone, so each agent depends on the snapshots of all.
        let began = Instant::now();
        run.await_snapshots(work, &self.host_names).await?;
        run.moves.mover().expect_later(began.elapsed());
        run.check_unmoved_volumes(self.host_names.iter().map(String::as_str).collect()).await?;
        run.update_tags(work, &self.tags, &[]).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.update_tags(&self.tags, &[]);
    }
}

/// Drains an agent, after Marathon's tasks have moved. Other tasks end in order, and their frameworks start them elsewhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Drain {
    pub host_name: String,
    pub node: Node,
}

impl StepKind for Drain {
    const KIND: &'static str = "drain";
    const EFFECT: Effect = Effect::MovesTasks;
    const TYPICAL_DURATION: Duration = Duration::from_secs(15);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Drains;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        format!("drain {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change(format!("agent {}: drain", self.host_name)))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let drained = async {
            run.let_leave(work, &self.node, Way::Marked).await?;
            // A snapshot can have begun during the moves.
            run.await_snapshots(work, std::slice::from_ref(&self.host_name)).await?;
            run.check_tasks_or_keep(work, &self.node).await?;
            match run.drain(work, &self.node).await? {
                failed @ (DrainOutcome::NoLeader | DrainOutcome::Refused(_))
                    if run.protects_applications() =>
                {
                    Err(StepError::MoveFailed { node: self.node.name(), why: format!("it was {failed}") })
                }
                outcome => Ok(Some(outcome.to_string())),
            }
        };
        let drained = drained.await;
        if let Err(
            StepError::MoveFailed { .. }
            | StepError::VolumesNotMoved { .. }
            | StepError::NoRoomForApplication { .. }
            | StepError::Volumes(_),
        ) = drained
        {
            run.cancel_removal(work, &self.host_name, &self.node).await?;
        }
        drained
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let marked = cloud.observed.pending_removal(cloud.machine(&self.host_name)).is_some();
        assert!(marked, "{} is drained without a tag that says so", self.host_name);
    }
}

/// The effect of a drain on an agent's persistent volumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Volumes {
    Kept,
    GivenUp,
}

impl RunContext<'_> {
    /// Asks Mesos to drain an agent, and waits for the outcome. An agent that keeps its volumes can return.
    pub(super) async fn request_drain(
        &self,
        work: &Work,
        node: &Node,
        volumes: Volumes,
    ) -> Result<DrainOutcome, StepError> {
        let keeps_volumes = volumes == Volumes::Kept;
        let agent = DrainedAgent { node: node.clone(), endpoint: self.endpoint(node).ok(), keeps_volumes };
        let report = |what: &str| self.engine.emit_waiting_for_node(work, node, what);
        Ok(self.nodes()?.drain(&self.reachable_masters(), &agent, self.engine.limits.drain, &report).await)
    }

    /// Drains an agent, and returns how that ended. Fails if the agent has got a persistent volume while it waited.
    pub(super) async fn drain(&self, work: &Work, node: &Node) -> Result<DrainOutcome, StepError> {
        self.check_volumes_or_keep(work, node).await?;
        let volumes =
            if self.keeps_volumes(&self.host_name(node)) { Volumes::Kept } else { Volumes::GivenUp };
        match self.request_drain(work, node, volumes).await? {
            DrainOutcome::InMaintenance(why) => {
                self.keep_agent(work, node).await?;
                let address = self.public_address().map(|address| address.to_string()).unwrap_or_default();
                Err(StepError::InMaintenanceSchedule { node: node.name(), why, address })
            }
            failed @ (DrainOutcome::NoLeader | DrainOutcome::Refused(_)) => {
                self.keep_agent(work, node).await?;
                Ok(failed)
            }
            outcome => self.note_drained(work, node.address).await.map(|()| outcome),
        }
    }
}
