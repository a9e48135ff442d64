//! The anti-affinity group that keeps the masters on different hosts.

use cloudstack::{
    Id, JobLength,
    resource::{self, ListAffinityGroups},
};
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
#[cfg(test)]
use crate::state::AffinityGroup;
#[cfg(test)]
use crate::test_model::TestCloud;
#[cfg(test)]
use crate::test_model::named;
use crate::{
    engine::{StepError, absent_as_found, accept_not_found},
    state::identity,
};

/// Creates the masters' anti-affinity group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CreateAffinityGroup {
    pub name: String,
    /// True if masters may share a host.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub non_strict: bool,
}

impl StepKind for CreateAffinityGroup {
    const KIND: &'static str = "create_affinity_group";
    const EFFECT: Effect = Effect::ChangesResources;

    fn name(&self) -> String {
        format!("create affinity group {}", self.name)
    }

    fn line(&self) -> Option<Line> {
        let condition = if self.non_strict { ", if there are enough" } else { "" };
        Some(Line::add(format!("affinity group {} (masters on different hosts{condition})", self.name)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let description = identity::description(run.desired.cluster());
        let kind =
            if self.non_strict { resource::NON_STRICT_HOST_ANTI_AFFINITY } else { identity::ANTI_AFFINITY };
        let name = &self.name;
        let command = resource::CreateAffinityGroup::new(name, kind).description(&description);
        let client = &run.engine.client;
        let find = async || {
            let groups = client.list(&ListAffinityGroups::new().name(name)).await?;
            match groups.into_iter().next() {
                Some(group) if group.description.as_deref() != Some(&description) => {
                    Err(StepError::Conflict {
                        what: format!("the affinity group {name}"),
                        problem: "it is not this cluster's".to_owned(),
                    })
                }
                found => Ok(found.map(|group| group.id)),
            }
        };
        let create = async || Ok(run.engine.run_job(&command, JobLength::Short).await?.id);
        let group = run.engine.create_once(work, find, create).await?;
        run.known().affinity_group = Some(group);
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let group = AffinityGroup { id: named(&self.name).id, name: self.name.clone(), managed: true };
        assert!(cloud.observed.affinity_group.replace(group).is_none(), "a second group");
    }
}

/// Deletes the masters' anti-affinity group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeleteAffinityGroup {
    pub name: String,
    pub group: Id,
    /// The reason, if the cluster stays.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
}

impl StepKind for DeleteAffinityGroup {
    const KIND: &'static str = "delete_affinity_group";
    const EFFECT: Effect = Effect::ChangesResources;

    fn name(&self) -> String {
        format!("delete affinity group {}", self.name)
    }

    fn line(&self) -> Option<Line> {
        let why = self.why.as_ref().map(|why| format!(" ({why})")).unwrap_or_default();
        Some(Line::remove(format!("affinity group {}{why}", self.name)))
    }

    fn reason(&self) -> Option<&str> {
        self.why.as_deref()
    }

    fn phase(&self) -> Phase {
        if self.why.is_some() { Phase::Infrastructure } else { Phase::Destruction }
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let client = &run.engine.client;
        let find = async || {
            let groups = client.list(&ListAffinityGroups::new().id(&self.group)).await;
            absent_as_found(groups.map(|groups| groups.is_empty()))
        };
        let command = resource::DeleteAffinityGroup::new(&self.group);
        let delete = async || accept_not_found(run.engine.run_job(&command, JobLength::Short).await);
        run.engine.create_once(work, find, delete).await?;
        run.known().affinity_group = None;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.observed.affinity_group = None;
        for machine in cloud.observed.machines.iter_mut() {
            machine.affinity_groups.retain(|name| *name != self.name);
        }
    }
}
