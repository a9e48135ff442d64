//! The tags of `[monitoring]` and of `repository.every`.

use mesostack_config::{Routine, RoutineInterval};
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::record::{Entry, TagKind};

/// Records how often a routine is expected, or that it is not expected any more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ExpectRoutine {
    pub(crate) routine: Routine,
    pub(crate) from: Option<RoutineInterval>,
    pub(crate) to: Option<RoutineInterval>,
}

impl StepKind for ExpectRoutine {
    const KIND: &'static str = "expect_routine";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        format!("record {}", self.routine.key())
    }

    fn line(&self) -> Option<Line> {
        let check = match self.routine {
            Routine::Repository => format!("copies in the repository ({})", self.routine.key()),
            other => format!("check for an overdue {} ({})", other.name(), other.key()),
        };
        Some(match (self.from, self.to) {
            (Some(from), Some(to)) => Line::change(format!("{check}: {from} → {to}")),
            (None, Some(to)) => Line::add(format!("{check}: {to}")),
            (_, None) => Line::remove(check),
        })
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        match self.to {
            Some(interval) => {
                run.update_tags(work, &[Entry::ExpectedRoutine(self.routine, interval).tag()], &[]).await?
            }
            None => {
                run.update_tags(work, &[], &[TagKind::ExpectedRoutine.key_for(self.routine.name())]).await?
            }
        };
        Ok(None)
    }
}
