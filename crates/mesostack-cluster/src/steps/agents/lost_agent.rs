//! Agents that Mesos may still list after their machines have ended.
//!
//! An agent with a data disk is never marked as gone, since Marathon would give up the agent's volumes. Such an agent
//! keeps its id after the loss of its machine, since only that id can report the end of the agent's tasks.

use mesostack_config::Node;
use mesostack_messages::events::Work;
use mesostack_node::LostAgent;
use serde::Serialize;

use super::{Effect, RunContext, StepKind, StepResult};

/// Removes an agent whose machine no longer runs from the leading master, so that its tasks start elsewhere at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RemoveLostAgent {
    pub host_name: String,
    /// The agent with the address that the masters know.
    pub node: Node,
}

impl StepKind for RemoveLostAgent {
    const KIND: &'static str = "remove_lost_agent";
    const EFFECT: Effect = Effect::MovesTasks;

    fn name(&self) -> String {
        format!("remove {} from Mesos", self.host_name)
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, _: &Work) -> StepResult {
        // Without the operator's key, the masters have to notice it themselves.
        let Ok(nodes) = run.nodes() else { return Ok(None) };
        let has_data_disk = run.desired.has_volumes_on_data_disk(&self.host_name, run.observed);
        let agent = LostAgent { host_name: self.host_name.clone(), node: self.node.clone(), has_data_disk };
        Ok(nodes.remove_lost_agent(&run.reachable_masters(), &agent).await?)
    }
}
