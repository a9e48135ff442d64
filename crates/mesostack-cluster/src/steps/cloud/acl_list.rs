//! The ACL list of the cluster's own tier. It has no tags, so its description names the cluster.

use cloudstack::{Id, resource::*};
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
#[cfg(test)]
use crate::test_model::TestCloud;
use crate::{
    engine::OnDuplicate,
    state::{ResourceRef, identity},
};

/// Creates the cluster's ACL list unless it exists, and gives it to the tier if the tier exists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ProvideAclList {
    pub vpc: ResourceRef,
    /// The tier, if it exists and has another ACL list.
    pub tier: Option<ResourceRef>,
}

impl StepKind for ProvideAclList {
    const KIND: &'static str = "provide_acl_list";
    const EFFECT: Effect = Effect::OpensAccess;

    fn name(&self) -> String {
        "provide ACL list".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(match &self.tier {
            None => Line::add(format!("ACL list in VPC {}", self.vpc.name)),
            Some(tier) => {
                Line::change(format!("tier {}: the cluster's ACL list instead of another one", tier.name))
            }
        })
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let cluster = run.desired.cluster();
        let description = identity::description(cluster);
        let engine = &run.engine;
        let find = async || {
            let lists = engine.client.list(&ListNetworkAclLists::new().vpc_id(&self.vpc.id)).await?;
            Ok(lists.into_iter().filter(|list| list.description == description).map(|list| list.id).min())
        };
        let command =
            CreateNetworkAclList::new(format!("{cluster}-ssh"), &self.vpc.id).description(&description);
        let create = async || Ok(engine.run_network_job(&command).await?.id);
        let list = match run.observed.acl_lists.first() {
            Some(list) => list.clone(),
            None => engine.create_once_if(work, async || Ok(()), OnDuplicate::Created, find, create).await?,
        };
        run.known().acl_list = Some(list.clone());
        if let Some(tier) = &self.tier {
            let command = ReplaceNetworkAclList::new(list, &tier.id);
            engine
                .create_once(work, async || Ok(None), async || engine.run_network_job(&command).await)
                .await?;
        }
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.observed.acl_lists = vec![Id::from("acl")];
    }
}

/// Deletes an ACL list of the cluster, unless a tier still has the list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeleteAclList {
    pub list: Id,
}

impl StepKind for DeleteAclList {
    const KIND: &'static str = "delete_acl_list";
    const EFFECT: Effect = Effect::ChangesResources;
    const PHASE: Phase = Phase::Destruction;

    fn name(&self) -> String {
        format!("delete ACL list {}", self.list)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("ACL list {}", self.list)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let networks = run.engine.client.list(&ListNetworks::new()).await?;
        if let Some(tier) = networks.iter().find(|network| network.acl_id.as_ref() == Some(&self.list)) {
            return Ok(Some(format!("kept, since the tier {} has it", tier.name)));
        }
        let listed = ListNetworkAclLists::new().id(&self.list);
        run.engine.delete_once(work, &listed, &DeleteNetworkAclList::new(&self.list)).await?;
        Ok(None)
    }
}
