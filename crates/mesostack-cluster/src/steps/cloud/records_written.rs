//! The barrier between creating the network's resources and starting its first machine.

use std::{sync::atomic::Ordering, time::Duration};

use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, RunContext, StepKind, StepResult};

/// Makes no call: it ends when every step before it has ended, well or not. Until then the network is only
/// `Allocated`, and creating a rule is quick. The first machine that starts also starts the router, which accepts no rules
/// until it runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RecordsWritten;

impl StepKind for RecordsWritten {
    const KIND: &'static str = "written_down";
    const EFFECT: Effect = Effect::Waits;
    const TYPICAL_DURATION: Duration = Duration::ZERO;

    fn name(&self) -> String {
        "everything written down".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, _: &Work) -> StepResult {
        run.engine.is_network_allocated.store(false, Ordering::Relaxed);
        Ok(None)
    }
}
