//! Virtual machines that are stopped, and stay nodes.

use std::time::Duration;

use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::{engine::ConcurrencyGroup, state::MachineState};

/// Shuts a machine down.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Stop {
    pub host_name: String,
}

impl StepKind for Stop {
    const KIND: &'static str = "stop";
    const EFFECT: Effect = Effect::StopsNodes;
    const TYPICAL_DURATION: Duration = Duration::from_secs(15);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("stop {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change(format!("virtual machine {}: stop", self.host_name)))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let id = run.machine_id(&self.host_name)?;
        if run.state_before(&self.host_name) == Some(&MachineState::Changing) {
            run.wait_for_stable_state(work, &id).await?;
        }
        run.stop_if(work, &id, &async || Ok(())).await?;
        Ok(None)
    }
}
