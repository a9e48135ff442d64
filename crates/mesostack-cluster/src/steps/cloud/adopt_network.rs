//! A network that others made, and that becomes the cluster's.

use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::record::Tag;

#[cfg(test)]
use crate::test_model::TestCloud;

/// Writes the tags by which later runs know the cluster. Nothing else is changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AdoptNetwork {
    /// The network's name.
    pub network: String,
    /// Tags of the nodes.
    pub tags: Vec<Tag>,
    /// Tags that make the network the cluster's. They are written last: without them, no run takes notice of the others,
    /// and an interrupted adoption can be repeated.
    pub owner: Vec<Tag>,
    /// Keys of tags that an interrupted adoption left.
    pub drop: Vec<String>,
}

impl StepKind for AdoptNetwork {
    const KIND: &'static str = "adopt_network";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        "adopt network".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change(format!("tags of network {}; nothing else is changed", self.network)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.update_tags(work, &self.tags, &self.drop).await?;
        for tag in self.owner.chunks(1) {
            run.update_tags(work, tag, &[]).await?;
        }
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.update_tags(&self.tags, &self.drop);
        cloud.update_tags(&self.owner, &[]);
    }
}
