//! The tags by which a cluster is in a network of the user's. Nothing else of that network is changed.

use cloudstack::resource::ListNetworks;
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
#[cfg(test)]
use crate::test_model::TestCloud;
use crate::{
    engine::StepError,
    record::{Entry, Record, TagKind},
    state::ResourceRef,
};

/// Writes the tag that says which cluster is in the network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct JoinNetwork {
    pub network: ResourceRef,
}

impl StepKind for JoinNetwork {
    const KIND: &'static str = "join_network";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        format!("join network {}", self.network.name)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change(format!("tags of the existing network {}", self.network.name)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        // A lease is for one cluster, so another cluster may have joined the network while this plan was shown.
        for network in run.engine.client.list(&ListNetworks::new().id(&self.network.id)).await? {
            let cluster = Record::of_network(&network).cluster;
            if let Some(other) = cluster.filter(|other| other != run.desired.cluster()) {
                let problem = format!("the cluster {other} is in it by now; choose another network");
                return Err(StepError::Conflict { what: format!("the network {}", network.name), problem });
            }
        }
        run.known().network = Some(self.network.id.clone());
        run.update_tags(work, &[Entry::GuestCluster(run.desired.cluster()).tag()], &[]).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.observed.network = cloud.observed.surroundings.network.take();
        cloud.update_tags(&[Entry::GuestCluster(cloud.desired.cluster()).tag()], &[]);
    }
}

/// Removes all tags of the cluster from the network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LeaveNetwork {
    pub network: ResourceRef,
}

impl StepKind for LeaveNetwork {
    const KIND: &'static str = "leave_network";
    const EFFECT: Effect = Effect::ChangesResources;
    const PHASE: Phase = Phase::Destruction;

    fn name(&self) -> String {
        format!("leave network {}", self.network.name)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("the cluster's tags of network {}; the network stays", self.network.name)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        // The last tag lets a later run find the others.
        let last = TagKind::GuestCluster.key();
        let others =
            run.record.read(|record| record.own_keys().filter(|key| *key != last).collect::<Vec<_>>());
        run.update_tags(work, &[], &others).await?;
        run.update_tags(work, &[], &[last]).await?;
        Ok(None)
    }
}
