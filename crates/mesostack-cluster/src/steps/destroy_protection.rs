//! The tag of `cluster.prevent_destroy`.

use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::record::{Entry, TagKind};

const LINE: &str = "protection against `mesostack destroy` (cluster.prevent_destroy)";

/// Records that `destroy` is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PreventDestruction;

impl StepKind for PreventDestruction {
    const KIND: &'static str = "prevent_destruction";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        "turn prevent_destroy on".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::add(LINE.to_owned()))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.update_tags(work, &[Entry::PreventsDestroy.tag()], &[]).await?;
        Ok(None)
    }
}

/// Removes the record that `destroy` is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AllowDestruction;

impl StepKind for AllowDestruction {
    const KIND: &'static str = "allow_destruction";
    const EFFECT: Effect = Effect::AllowsDestruction;

    fn name(&self) -> String {
        "turn prevent_destroy off".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(LINE.to_owned()))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.update_tags(work, &[], &[TagKind::PreventsDestroy.key()]).await?;
        Ok(None)
    }
}
