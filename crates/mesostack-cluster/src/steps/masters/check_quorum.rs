//! The check that the masters' quorum survives without one of them.

use std::time::Duration;

use mesostack_config::{Node, Role, lengthened};
use mesostack_messages::events::Work;
use mesostack_node::Status;
use serde::Serialize;
use tokio::time::Instant;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::engine::StepError;

#[cfg(test)]
use crate::test_model::TestCloud;

/// The time in which all masters have to answer.
const STATUS_TIMEOUT: Duration = Duration::from_secs(30);

/// Checks that the quorum survives without a master that is about to be removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CheckQuorum {
    pub host_name: String,
    pub node: Node,
}

impl StepKind for CheckQuorum {
    const KIND: &'static str = "check_quorum";
    const EFFECT: Effect = Effect::Waits;
    const TYPICAL_DURATION: Duration = Duration::from_secs(2);
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        format!("check the quorum without {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change(format!("quorum: check that it survives without {}", self.host_name)))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, _: &Work) -> StepResult {
        run.check_quorum_survives_without(&self.node).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.machine(&self.host_name);
    }
}

impl RunContext<'_> {
    /// Reads the status of the first `count` masters. A master that does not exist, or whose host key is not known, counts as
    /// missing.
    pub(super) async fn masters_status(&self, count: u16) -> Result<Status, StepError> {
        let mut existing = Vec::new();
        let mut missing = Vec::new();
        // Masters that leave are not among the wanted ones.
        for node in (1..=count).filter_map(|number| self.desired.spec.node(Role::Master, number)) {
            match self.endpoint(&node) {
                Ok(at) => existing.push(at),
                Err(_) => missing.push(node.name()),
            }
        }
        let status = self.nodes()?.status(&existing, &[], Instant::now() + lengthened(STATUS_TIMEOUT)).await;
        Ok(missing.into_iter().fold(status, Status::with_missing_master))
    }

    /// Checks that the quorum survives without a master, whether or not that master answers.
    async fn check_quorum_survives_without(&self, node: &Node) -> Result<(), StepError> {
        let status = self.masters_status(self.desired.spec.cluster.masters).await?;
        let survives = status.survives_without(&node.name());
        survives.map_err(|why| StepError::QuorumAtRisk { node: node.name(), why })
    }

    /// Returns the node of a machine, if it is a master that is being replaced.
    pub(super) fn replaced_master(&self, host_name: &str) -> Option<&Node> {
        let master = self.desired.masters().find(|wanted| wanted.host_name == *host_name)?;
        self.desired.changes.replaces(&master.node).then_some(&master.node)
    }

    /// Checks the quorum right before a machine is destroyed, if it is a master that is being replaced.
    pub(crate) async fn check_removable(&self, host_name: &str) -> Result<(), StepError> {
        match self.replaced_master(host_name) {
            Some(master) => self.check_quorum_survives_without(master).await,
            None => Ok(()),
        }
    }
}
