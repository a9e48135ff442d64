//! A plan with the states that it was made from, and the image that its new machines get.

use std::collections::BTreeMap;

use mesostack_cluster::{
    Desired, Draft, MachineDifference, Observed, Plan, Reads, ResourceRef, Subjects, inspect_record,
    plan_request, planned_machine_differences,
};
use mesostack_config::Role;
use mesostack_timeline::Estimate;
use miette::Result;
use serde::Serialize;

use crate::{OBSERVE_TIMEOUT, Operation, Warning};

/// A plan with the states that it was made from. Its text and its JSON are those of `mesostack plan`.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Planned {
    #[serde(skip)]
    pub desired: Desired,
    #[serde(skip)]
    pub observed: Observed,
    #[serde(flatten)]
    pub plan: Plan,
    /// The expected duration, if the user is told one.
    pub estimate: Option<Estimate>,
    /// The ways in which new machines differ from present machines. Complete after [`Self::with_image`] and an inspection.
    #[serde(skip)]
    pub(crate) differences: Vec<MachineDifference>,
    /// The subjects of the plan's entries. Only the plan of a request has any.
    #[serde(skip)]
    pub(crate) subjects: Subjects,
}

impl Planned {
    /// Keeps a plan with the states that it was made from. A record that is deleted or unreadable is an obstacle also where a
    /// command works on the nodes without steps.
    pub fn new(desired: &Desired, observed: Observed, mut plan: Plan) -> Self {
        inspect_record(&mut plan, &observed);
        Self {
            desired: desired.clone(),
            observed,
            plan,
            estimate: None,
            differences: Vec::new(),
            subjects: Subjects::default(),
        }
    }

    /// Plans the request of `desired`. New machines get `image`, or else the image that `desired` names.
    ///
    /// In both cases, a new master gets no other version of Marathon than the other masters run.
    pub(crate) fn with_image(desired: &Desired, mut observed: Observed, image: Option<ResourceRef>) -> Self {
        use_image(&mut observed, image);
        let (plan, subjects) = plan_request(desired, &mut observed);
        let differences = planned_machine_differences(desired, &observed);
        Self { differences, subjects, ..Self::new(desired, observed, plan) }
    }

    /// Returns the text for people, with the estimate.
    pub fn text(&self) -> String {
        self.text_with(&self.subjects)
    }

    pub(crate) fn text_with(&self, subjects: &Subjects) -> String {
        let plan = self.plan.text(subjects);
        match &self.estimate {
            Some(estimate) => format!("{plan}\ntakes {estimate}"),
            None => plan,
        }
    }

    /// Describes how new machines differ, for commands that do not show the whole plan.
    pub(crate) fn difference_texts(&self) -> Vec<String> {
        self.differences.iter().map(ToString::to_string).collect()
    }

    /// Lends the plan to the phases that complete it.
    pub(crate) fn draft(&mut self) -> Draft<'_> {
        let Self { desired, observed, plan, subjects, differences, .. } = self;
        Draft { desired, observed, plan, subjects, differences }
    }

    /// Adds a warning after the plan's remarks, where JSON and released code expect it.
    pub(crate) fn add_warning(&mut self, warning: &Warning) {
        self.plan.remarks.push(warning.to_string());
    }

    /// Returns the part of the plan that needs no node.
    #[must_use]
    pub fn infrastructure_part(self) -> Self {
        Self { plan: self.plan.infrastructure_only(), ..self }
    }
}

impl Operation<'_> {
    /// Reads the state of the cloud, with all that a plan for `desired` needs.
    pub(crate) async fn observe(&self, desired: &Desired) -> Result<Observed> {
        let reading = async { Ok(Observed::read(&self.client, desired).await?) };
        let observed = self.cancellable(OBSERVE_TIMEOUT, reading).await?;
        if observed.network.is_some() {
            self.expect_leftover_groups();
        }
        Ok(observed)
    }

    /// Reads the state of the cloud, with all that a plan for the [recorded agents](Desired::with_recorded_agents) needs.
    pub(crate) async fn observe_for_repair(&self) -> Result<Observed> {
        let observed = self.observe(&self.desired).await?;
        let recorded = self.desired.with_recorded_agents(&observed);
        if recorded.spec == self.desired.spec { Ok(observed) } else { self.observe(&recorded).await }
    }

    /// Reads what a destruction needs. Rules end with their network, and nothing is created.
    async fn observe_for_destruction(&self) -> Result<Observed> {
        let mut observed = self.observe_existing().await?;
        self.read(observed.read_policies(&self.client, &self.desired)).await?;
        // Resources of a cluster can be left without its network.
        self.expect_leftover_groups();
        Ok(observed)
    }

    /// Reads what the request of `desired` needs of the cloud, and plans that request. See [`Planned::with_image`].
    pub(crate) async fn plan(&self, desired: &Desired, image: Option<ResourceRef>) -> Result<Planned> {
        let observed = match desired.request().reads() {
            Reads::ResourcesToDestroy => Box::pin(self.observe_for_destruction()).await?,
            Reads::ClusterAndCatalogue => self.observe(desired).await?,
        };
        Ok(Planned::with_image(desired, observed, image))
    }
}

/// Makes `image` the image of new machines, if there is one.
pub(crate) fn use_image(observed: &mut Observed, image: Option<ResourceRef>) {
    if image.is_some() {
        observed.catalogue.template = image;
    }
}

/// The use of an image by the nodes of a role.
struct ImageUse<'a> {
    image: &'a ResourceRef,
    is_preferred: bool,
    nodes: usize,
}

/// Returns the image that the nodes of a role run: the image of the node `preferred`, or else the most frequent one.
///
/// Only images that the cloud still has count.
pub(crate) fn running_image(
    desired: &Desired,
    observed: &Observed,
    role: Role,
    preferred: Option<&str>,
) -> Option<ResourceRef> {
    let mut uses = BTreeMap::new();
    for wanted in
        desired.with_existing_agents(observed).machines.iter().filter(|wanted| wanted.node.role == role)
    {
        let Some(machine) = observed.machine(&wanted.host_name) else { continue };
        let image = &machine.template;
        if observed.is_adopted(machine) || !observed.catalogue.template_sizes.contains_key(&image.id) {
            continue;
        }
        let usage = uses.entry(&image.id).or_insert(ImageUse { image, is_preferred: false, nodes: 0 });
        usage.is_preferred |= preferred == Some(wanted.node.name().as_str());
        usage.nodes += 1;
    }
    let chosen = uses.into_values().max_by_key(|usage| (usage.is_preferred, usage.nodes))?;
    Some(chosen.image.clone())
}
