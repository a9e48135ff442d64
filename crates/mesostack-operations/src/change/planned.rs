//! A plan with the states that it was made from, and the image that its new machines get.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    net::Ipv4Addr,
    sync::OnceLock,
};

use mesostack_cluster::{
    Desired, Observed, Plan, Reads, RequestedChanges, ResourceRef, discover, inspection::Draft,
    planner::plan_request, read_snapshot_policies,
};
use mesostack_config::{NodeName, Role};
use mesostack_timeline::Estimate;
use miette::Result;
use serde::Serialize;

use crate::{OBSERVE_TIMEOUT, Warning, operation::Operation};

/// A plan with the states that it was made from. Its text and its JSON are those of `mesostack plan`.
///
/// Commands read the plan. Only its [`Draft`] edits it.
#[derive(Clone, Debug, Serialize)]
pub struct Planned {
    #[serde(skip)]
    pub desired: Desired,
    #[serde(skip)]
    pub observed: Observed,
    #[serde(flatten)]
    pub(super) plan: Plan,
    /// The expected duration, if the user is told one.
    pub estimate: Option<Estimate>,
    /// The answer of the masters to [`Operation::own_address`], once they were asked.
    #[serde(skip)]
    pub(super) own_address: OnceLock<Option<Ipv4Addr>>,
}

impl Planned {
    /// Keeps a plan with the states that it was made from. A record that is deleted or unreadable is an obstacle also where a
    /// command works on the nodes without steps.
    pub fn new(desired: &Desired, observed: Observed, plan: Plan) -> Self {
        let mut planned =
            Self { desired: desired.clone(), observed, plan, estimate: None, own_address: OnceLock::new() };
        planned.draft().inspect_record();
        planned
    }

    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    /// Takes the plan, with the state of the cloud that it was made from.
    pub fn into_parts(self) -> (Plan, Observed) {
        (self.plan, self.observed)
    }

    /// Plans the request of `desired`. New machines get `image`, or else the image that `desired` names.
    ///
    /// In both cases, a new master gets no other version of Marathon than the other masters run.
    pub(crate) fn with_image(desired: &Desired, mut observed: Observed, image: Option<ResourceRef>) -> Self {
        use_image(&mut observed, image);
        let plan = plan_request(desired, &mut observed);
        Self::new(desired, observed, plan)
    }

    /// Describes how new machines differ, for commands that do not show the whole plan.
    pub(crate) fn difference_texts(&self) -> Vec<String> {
        self.plan.machine_differences().map(ToString::to_string).collect()
    }

    /// Lends the plan to the phases that complete it.
    pub(crate) fn draft(&mut self) -> Draft<'_> {
        Draft::new(&self.desired, &mut self.observed, &mut self.plan)
    }

    /// Adds a warning after the plan's remarks.
    pub(crate) fn add_warning(&mut self, warning: &Warning) {
        self.draft().add_warning(warning);
    }

    /// Returns the part of the plan that needs no node.
    #[must_use]
    pub fn infrastructure_part(self) -> Self {
        Self { plan: self.plan.infrastructure_only(), ..self }
    }
}

impl fmt::Display for Planned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_with_estimate(f, &self.plan, self.estimate)
    }
}

/// Writes a plan, and below it the expected duration if there is one.
pub(crate) fn write_with_estimate(
    f: &mut fmt::Formatter<'_>,
    plan: &dyn fmt::Display,
    estimate: Option<Estimate>,
) -> fmt::Result {
    match estimate {
        Some(estimate) => write!(f, "{plan}\ntakes {estimate}"),
        None => plan.fmt(f),
    }
}

impl Operation<'_> {
    /// Reads the state of the cloud, with all that a plan for `desired` needs.
    pub(crate) async fn observe(&self, desired: &Desired) -> Result<Observed> {
        let reading = async { Ok(discover(&self.client, desired).await?) };
        let observed = self.cancellable(OBSERVE_TIMEOUT, reading).await?;
        if observed.network.is_some() {
            self.expect_leftover_groups();
        }
        Ok(observed)
    }

    /// Reads the state of the cloud, with all that a plan for the [recorded agents](Desired::with_recorded_agents) needs.
    pub(crate) async fn observe_for_repair(&self) -> Result<Observed> {
        read_with_recorded_agents(&self.desired, async |desired| self.observe(desired).await).await
    }

    /// Reads what a destruction needs. Rules end with their network, and nothing is created.
    async fn observe_for_destruction(&self) -> Result<Observed> {
        let mut observed = self.observe_existing().await?;
        self.read(read_snapshot_policies(&mut observed, &self.client, &self.desired)).await?;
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

/// Reads the cloud with `read`, and once more if the [recorded agents](Desired::with_recorded_agents) differ from those of the file.
pub(crate) async fn read_with_recorded_agents<E>(
    desired: &Desired,
    read: impl AsyncFn(&Desired) -> Result<Observed, E>,
) -> Result<Observed, E> {
    let observed = read(desired).await?;
    let recorded = desired.with_recorded_agents(&observed);
    if recorded.spec() == desired.spec() { Ok(observed) } else { read(&recorded).await }
}

/// Limits the changes to these nodes, in the cluster with the nodes that it had. `replace` gets a new virtual machine.
pub(crate) fn limited_to(
    desired: &Desired,
    observed: &Observed,
    only: BTreeSet<NodeName>,
    replace: Option<NodeName>,
) -> Desired {
    let replace = replace.into_iter().collect();
    desired.existing(observed).with_changes(RequestedChanges {
        only: Some(only),
        replace,
        ..RequestedChanges::default()
    })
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
        desired.with_existing_agents(observed).machines().iter().filter(|wanted| wanted.node.role == role)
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
