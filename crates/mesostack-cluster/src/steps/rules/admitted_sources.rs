//! The record of the sources that the nodes' own firewalls admit in a shared network.
//!
//! The set-up of a node changes its firewall. These steps show that change in a plan, and tell later repairs what was applied.

use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    record::{Entry, Tag},
    state::OpenPortRange,
};

/// Records further sources for a port.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AdmitSources {
    pub opening: OpenPortRange,
}

impl StepKind for AdmitSources {
    const KIND: &'static str = "admit_sources";
    const EFFECT: Effect = Effect::OpensAccess;

    fn name(&self) -> String {
        format!("admit {}", self.opening)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::add(format!("rule on the nodes {}", self.opening)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.update_tags(work, &tags(&self.opening), &[]).await?;
        Ok(None)
    }
}

/// Removes sources of a port from the record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RefuseSources {
    pub opening: OpenPortRange,
}

impl StepKind for RefuseSources {
    const KIND: &'static str = "refuse_sources";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        format!("refuse {}", self.opening)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("rule on the nodes {} (not in the file)", self.opening)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let keys = tags(&self.opening).into_iter().map(|(key, _)| key).collect::<Vec<_>>();
        run.update_tags(work, &[], &keys).await?;
        Ok(None)
    }
}

fn tags(opening: &OpenPortRange) -> Vec<Tag> {
    opening.sources.iter().map(|source| Entry::AdmittedSource(opening.first, *source).tag()).collect()
}
