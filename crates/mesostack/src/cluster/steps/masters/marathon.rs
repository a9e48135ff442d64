//! Marathon while its version or its role changes. Old and new versions must not lead in turn.

use std::time::Duration;

use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::{Phase, RunContext, Sign, StepKind, StepResult};
#[cfg(test)]
use crate::cluster::test_model::TestCloud;
use crate::{
    cluster::{engine::StepError, state::join_first_few},
    config::Node,
    events::Work,
    node,
};

/// The pause before the masters are asked again whether Marathon answers.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Starts Marathon on a master and waits until it answers, or stops it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SwitchMarathon {
    pub host_name: String,
    pub node: Node,
    /// True to start it.
    pub runs: bool,
}

impl StepKind for SwitchMarathon {
    const KIND: &'static str = "switch_marathon";
    const TYPICAL_DURATION: Duration = Duration::from_secs(2);

    fn name(&self) -> String {
        let verb = if self.runs { "start" } else { "stop" };
        format!("{verb} Marathon on {}", self.host_name)
    }

    fn line(&self) -> Option<(Sign, String)> {
        Some((Sign::Change, self.name()))
    }

    fn phase(&self) -> Phase {
        Phase::Nodes
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    fn needs_key(&self) -> bool {
        true
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let at = run.endpoint(&self.host_name, &self.node)?;
        run.nodes()?.switch_marathon(&at, self.runs, Instant::now() + run.engine.limits.set_up).await?;
        if self.runs {
            run.engine.emit_waiting_for_node(work, &self.node, "Marathon to answer");
            run.wait_for_marathon(&self.node).await?;
        }
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.machine(&self.host_name);
    }
}

impl RunContext<'_> {
    /// Moves Marathon's applications to the role of the file. A repair of single nodes leaves them as they are.
    pub(crate) async fn move_applications(&self) -> StepResult {
        if self.desired.changes.only.is_some() {
            return Ok(None);
        }
        let (role, deadline) =
            (node::marathon_role(&self.desired.spec), Instant::now() + self.engine.limits.health);
        let moved = node::move_applications(self.nodes()?, &self.reachable_masters(), role, deadline).await?;
        Ok((!moved.is_empty()).then(|| format!("restarting with the role {role}: {}", join_first_few(moved))))
    }

    async fn wait_for_marathon(&self, node: &Node) -> Result<(), StepError> {
        let (name, started_at) = (node.name(), Instant::now());
        loop {
            let status = self.masters_status(self.desired.spec.cluster.masters).await?;
            if status.marathon.iter().any(|instance| instance.node == name && instance.answers) {
                return Ok(());
            }
            if started_at.elapsed() + CHECK_INTERVAL >= self.engine.limits.health {
                let (waited, lacks) = (started_at.elapsed(), "Marathon to answer".to_owned());
                return Err(node::Error::Unhealthy { node: name, waited, lacks }.into());
            }
            sleep(CHECK_INTERVAL).await;
        }
    }
}
