//! Looks up the names in the file among the zone's offerings and templates.

use cloudstack::{Client, Id, resource::*};
use futures::try_join;
use mesostack_config::{self as config, BuildAccess};

use super::build_disk::{can_grow, only_size};
use crate::{
    desired::Desired,
    discovery::{
        BuildDisk, ClusterResources, Error, TemplatesAndOfferings, find_base, find_newest, find_only,
        list_all, resource_ref, unsuitable,
    },
    networks::suitable::{
        self, ISOLATED_SERVICES, TIER_SERVICES, network_offering_problem, zone_problem_for,
    },
    record::templates::{
        is_simulator, is_unmanaged, lacks_wireguard, marathon_version, simulated_zone_help, task_features,
    },
    state::{Catalogue, Hazard, Observed, Obstacle, OfferedSizes, ResourceRef, Site, Size},
};

/// The cloud as `validate` reads it.
pub(crate) struct ValidationReading {
    pub(crate) observed: Observed,
    /// The resources for all names in the file.
    pub(crate) catalogue: Catalogue,
    pub(crate) remarks_on_names: Vec<String>,
}

/// Reads the cluster, and looks up all names in the file, also those that only an image build needs.
pub(crate) async fn read_for_validation(
    client: &Client,
    desired: &Desired,
) -> Result<ValidationReading, Error> {
    let spec = &desired.spec;
    let (existing, made_from, networks, zones, network_offerings) = try_join!(
        ClusterResources::read(client, desired),
        TemplatesAndOfferings::read(client),
        async { build_networks(client, desired).await.map_err(Error::from) },
        async { list_all(client, ListZones::new()).await.map_err(Error::from) },
        async { list_all(client, ListNetworkOfferings::new()).await.map_err(Error::from) },
    )?;
    let mut catalogue = Catalogue::default();
    catalogue.look_up_zone(spec, &zones);
    if !catalogue.is_zone_unsuitable() {
        catalogue.look_up_network_offering(&spec.network, &network_offerings);
    }
    let TemplatesAndOfferings { templates, offerings } = &made_from;
    catalogue.look_up_node_offerings(spec, offerings);
    catalogue.look_up_offering("image.offering", &spec.image.offering, offerings);
    // The plan checks whether the template is a mesostack image: it knows which templates are in use.
    catalogue.look_up_image(&spec.image.name, templates, |_| true);
    let base = catalogue.look_up_base(&spec.image.base, templates);
    let build_offering = catalogue.offerings.get(&spec.image.offering);
    let build_offering =
        build_offering.and_then(|found| offerings.iter().find(|offering| offering.id == found.id));
    let own_offerings = Site::in_zone(catalogue.zone.as_ref()).own_offerings(offerings);
    if let Some(offering) = build_offering
        && let Some(base) = base
        && let Err(problem) = BuildDisk::choose(spec, offering, base, &own_offerings)
    {
        catalogue.problems.push(problem);
    }
    let build_size =
        build_offering.map(|offering| OfferedSizes::of(offering).request("image.", spec.image.size));
    catalogue.check_sizes(desired, build_size);
    if let Some(name) = build_network_name(spec) {
        catalogue.look_up_build_network(name, &networks);
    }
    let mut observed = Observed::read_details(client, desired, existing, &made_from).await?;
    if let Some(offering) = build_offering {
        let site =
            Site { zone: catalogue.zone.as_ref().map(|zone| &zone.id), zones: &zones, hypervisor: None };
        observed.add_hazards("image.offering", Hazard::of_offering(offering, site));
    }
    if let Some(base) = base {
        let hazards = Hazard::with_lease_setting(client, Hazard::of_base(base, templates)).await?;
        observed.add_hazards("image.base", hazards);
    }
    let unusable = observed.hazards.iter().filter(|(_, hazard)| hazard.is_unusable());
    catalogue.problems.extend(unusable.map(|(key, hazard)| hazard.obstacle(key)));
    let mut remarks = Vec::new();
    // An existing network serves its cluster, as an adopted one does with a second address.
    let is_named = |offering: &NetworkOffering| {
        resource_ref(&offering.id, &offering.name).matches(&spec.network.offering)
    };
    if observed.network.is_some() && network_offerings.iter().any(is_named) {
        let unsuitable = catalogue.problems.extract_if(.., |problem| problem.path == "network.offering");
        remarks.extend(unsuitable.map(|problem| problem.message));
    }
    Ok(ValidationReading { observed, catalogue, remarks_on_names: remarks })
}

/// Lists the networks if the file names one for building images.
async fn build_networks(client: &Client, desired: &Desired) -> Result<Vec<Network>, cloudstack::Error> {
    match build_network_name(&desired.spec) {
        Some(_) => list_all(client, ListNetworks::new()).await,
        None => Ok(Vec::new()),
    }
}

/// Returns the name in `image.network`, if a build connects to its machine.
fn build_network_name(spec: &config::Spec) -> Option<&str> {
    if spec.image.access == BuildAccess::None { None } else { spec.image.network.as_deref() }
}

/// Finds a zone by name or id, or explains why there is none. One call.
///
/// # Errors
/// The API keys are rejected, or the zones cannot be listed.
pub async fn find_zone(client: &Client, wanted: &str) -> Result<Result<ResourceRef, Obstacle>, Error> {
    let zones = list_all(client, ListZones::new()).await?;
    let zones = zones.iter().map(|zone| resource_ref(&zone.id, &zone.name)).collect::<Vec<_>>();
    Ok(find_only("cloud.zone", "zone", wanted, &zones))
}

/// Finds a zone by name or id in the templates, which saves a call that lists the zones.
pub fn zone_in_templates(wanted: &str, templates: &[Template]) -> Option<ResourceRef> {
    let zones = templates.iter().filter(|template| !template.zone_id.is_empty());
    let zones = zones.map(|template| resource_ref(&template.zone_id, &template.zone_name));
    find_only("cloud.zone", "zone", wanted, &zones.collect::<Vec<_>>()).ok()
}

impl Catalogue {
    pub(super) fn look_up_zone(&mut self, spec: &config::Spec, zones: &[Zone]) {
        let wanted = spec.cloud.zone.as_str();
        let zone_problem = |zone: &Zone| zone_problem_for(&spec.network, zone);
        let names = zones.iter().map(|zone| resource_ref(&zone.id, &zone.name)).collect::<Vec<_>>();
        self.zone = self.look_up("cloud.zone", "zone", wanted, &names);
        let found = zones.iter().find(|zone| self.zone.as_ref().is_some_and(|found| found.id == zone.id));
        if let Some(why) = found.and_then(zone_problem) {
            let suitable = zones.iter().filter(|zone| zone_problem(zone).is_none());
            let suitable = suitable.map(|zone| resource_ref(&zone.id, &zone.name)).collect::<Vec<_>>();
            self.problems.push(unsuitable("cloud.zone", "zone", wanted, why, &suitable));
        }
    }

    /// Returns true if the zone exists and cannot have the file's network.
    pub(super) fn is_zone_unsuitable(&self) -> bool {
        self.zone.is_some() && self.problems.iter().any(|absent| absent.path == "cloud.zone")
    }

    pub(super) fn look_up_network_offering(
        &mut self,
        network: &config::Network,
        offerings: &[NetworkOffering],
    ) {
        if network.existing {
            return;
        }
        let site = Site::in_zone(self.zone.as_ref());
        let mut offerings = offerings.to_vec();
        offerings.retain(|offering| site.is_among(&offering.zone_ids));
        let wanted = network.offering.as_str();
        let needed = if network.vpc.is_some() { TIER_SERVICES } else { ISOLATED_SERVICES };
        let suits = |offering: &&NetworkOffering| network_offering_problem(offering, needed).is_none();
        // Of several offerings with the same name, only those count that can be used.
        let mut named = offerings
            .iter()
            .filter(|offering| resource_ref(&offering.id, &offering.name).matches(wanted))
            .peekable();
        let is_unusable = named.peek().is_some() && !named.any(|offering| suits(&offering));
        let among = offerings.iter().filter(|offering| is_unusable || suits(offering));
        let chosen = suitable::find_offering(wanted, among, needed);
        let Some(chosen) = self.or_add_problem(chosen) else { return };
        if chosen.is_persistent && network.public_address.is_some() && network.vpc.is_none() {
            self.problems.push(CatalogueObstacle::PersistentOffering { wanted }.into());
        }
        self.network_offering = Some(resource_ref(&chosen.id, &chosen.name));
        self.egress_allowed = chosen.egress_default_policy.unwrap_or(false);
    }

    pub(super) fn look_up_node_offerings(&mut self, spec: &config::Spec, offerings: &[ServiceOffering]) {
        self.look_up_offering("cluster.master_offering", &spec.cluster.master_offering, offerings);
        for (path, offering) in spec.cluster.agent_offerings() {
            self.look_up_offering(&path, offering, offerings);
        }
    }

    fn look_up_offering(&mut self, path: &str, wanted: &str, offerings: &[ServiceOffering]) {
        let chosen = Site::in_zone(self.zone.as_ref()).find_offering(path, wanted, offerings);
        let Some(chosen) = self.or_add_problem(chosen) else { return };
        if let Some(offering) = offerings.iter().find(|offering| offering.id == chosen.id) {
            let size = Size {
                processors: offering.cpu_number.unwrap_or_default(),
                processor_mhz: offering.cpu_speed.unwrap_or_default(),
                memory_mib: offering.memory.unwrap_or_default(),
                root_disk_gib: offering.root_disk_size.unwrap_or_default(),
            };
            self.sizes.insert(wanted.to_owned(), size);
            self.offered_sizes.insert(wanted.to_owned(), OfferedSizes::of(offering));
        }
        self.offerings.insert(wanted.to_owned(), chosen);
    }

    /// Looks up the image of new machines: the one that the command names, or else the one that an upgrade chose, or else
    /// the file's.
    pub(super) fn look_up_chosen_image(
        &mut self,
        desired: &Desired,
        observed: &Observed,
        templates: &[Template],
    ) {
        let name = &desired.spec.image.name;
        let find = |wanted: &str| {
            let mut trial = Self { zone: self.zone.clone(), ..Self::default() };
            trial.look_up_image(wanted, templates, |_| true);
            let found = trial.template?;
            templates.iter().find(|template| template.id == found.id && self.in_zone(template))
        };
        let newest = find(name).map(|template| (&template.id, template.created.unwrap_or_default()));
        let target = newest.and_then(|(_, created)| observed.record().upgrade_target(name, created));
        let target = target.map(Id::as_str).filter(|image| find(image).is_some());
        let in_use = |template: &Id| observed.machines.iter().any(|machine| machine.template.id == *template);
        self.look_up_image(desired.changes.image.as_deref().or(target).unwrap_or(name), templates, in_use);
        let is_passed_over = |newest: &Id| self.template.as_ref().is_some_and(|chosen| chosen.id != *newest);
        self.passed_over = newest.filter(|(id, _)| is_passed_over(id)).map(|(_, created)| created);
    }

    /// Looks up an image: the newest ready template with that name, or the one with that id. A
    /// template that mesostack did not build is refused, unless machines of the cluster use it already.
    pub(super) fn look_up_image(
        &mut self,
        wanted: &str,
        templates: &[Template],
        in_use: impl Fn(&Id) -> bool,
    ) {
        self.note_properties(templates);
        let chosen = self.find_image(wanted, templates);
        let Some(image) = self.or_add_problem(chosen) else { return };
        if !in_use(&image.id) && is_unmanaged(image) {
            self.problems.push(CatalogueObstacle::UnmanagedTemplate { wanted }.into());
        }
        self.template = Some(resource_ref(&image.id, &image.name));
    }

    /// Notes the sizes of all templates, and what their tags say.
    fn note_properties(&mut self, templates: &[Template]) {
        let sizes =
            templates.iter().filter_map(|template| Some((template.id.clone(), bytes_to_gib(template.size?))));
        self.template_sizes = sizes.collect();
        let fixed = templates.iter().filter(|template| can_grow(template) == Some(false));
        self.fixed_sizes = fixed.map(|template| (template.id.clone(), only_size(template))).collect();
        let features =
            templates.iter().filter_map(|template| Some((template.id.clone(), task_features(template)?)));
        self.task_features = features.collect();
        let versions =
            templates.iter().filter_map(|template| Some((template.id.clone(), marathon_version(template)?)));
        self.marathon_versions = versions.collect();
        let earlier = templates.iter().filter(|template| lacks_wireguard(template));
        self.without_wireguard = earlier.map(|template| template.id.clone()).collect();
    }

    fn find_image<'a>(&self, wanted: &str, templates: &'a [Template]) -> Result<&'a Template, Obstacle> {
        let is_wanted = |template: &&Template| resource_ref(&template.id, &template.name).matches(wanted);
        let here = templates.iter().filter(|template| self.in_zone(template));
        let named = here.filter(is_wanted).collect::<Vec<_>>();
        if named.is_empty() {
            let simulated = templates
                .iter()
                .find(|template| self.in_zone(template) && is_simulator(&template.hypervisor));
            let obstacle = match simulated {
                Some(template) => {
                    CatalogueObstacle::NoImageInSimulatedZone { wanted, template: &template.name }
                }
                None => CatalogueObstacle::NoImage { wanted },
            };
            return Err(obstacle.into());
        }
        let ready = named.iter().copied().filter(|template| template.is_ready).collect::<Vec<_>>();
        if ready.is_empty() {
            let status = named[0].status.as_deref().unwrap_or_default();
            return Err(CatalogueObstacle::ImageNotReady { wanted, status }.into());
        }
        // Another account can publish a template with this name at any time. It does not replace the own image. Only the
        // owner sees a template's status.
        let own = ready.iter().copied().filter(|template| template.status.is_some()).collect::<Vec<_>>();
        find_newest("image.name", "template", wanted, if own.is_empty() { ready } else { own })
    }

    /// Looks up the base of an image.
    fn look_up_base<'a>(&mut self, wanted: &str, templates: &'a [Template]) -> Option<&'a Template> {
        let found = self.base_among(wanted, templates);
        self.or_add_problem(found)
    }

    /// Finds the base of an image among the zone's ready templates.
    pub(super) fn base_among<'a>(
        &self,
        wanted: &str,
        templates: &'a [Template],
    ) -> Result<&'a Template, Obstacle> {
        find_base(wanted, templates.iter().filter(|template| template.is_ready && self.in_zone(template)))
    }

    fn look_up_build_network(&mut self, wanted: &str, networks: &[Network]) {
        let in_zone = |network: &&Network| {
            self.zone.as_ref().is_none_or(|zone| network.zone_id.is_empty() || network.zone_id == zone.id)
        };
        let networks = networks.iter().filter(in_zone);
        let networks = networks.map(|network| resource_ref(&network.id, &network.name)).collect::<Vec<_>>();
        self.look_up("image.network", "network", wanted, &networks);
    }

    /// Adds each problem with the processors and the memory of the nodes and of the build machine once.
    fn check_sizes(&mut self, desired: &Desired, build_size: Option<Result<config::CustomSize, Obstacle>>) {
        let sizes = desired.machines.iter().map(|wanted| wanted.requested_size(self));
        let problems = sizes.chain(build_size).filter_map(Result::err).collect::<Vec<_>>();
        for problem in problems {
            if !self.problems.contains(&problem) {
                self.problems.push(problem);
            }
        }
    }

    fn in_zone(&self, template: &Template) -> bool {
        // A template for all zones can be listed without a zone.
        self.zone.as_ref().is_none_or(|zone| template.zone_id.is_empty() || template.zone_id == zone.id)
    }

    /// Finds a resource by name or id, or adds a problem.
    fn look_up(
        &mut self,
        path: &str,
        kind: &str,
        wanted: &str,
        existing: &[ResourceRef],
    ) -> Option<ResourceRef> {
        self.or_add_problem(find_only(path, kind, wanted, existing))
    }

    /// Returns the value of a lookup that has succeeded, or adds the lookup's problem.
    fn or_add_problem<T>(&mut self, lookup: Result<T, Obstacle>) -> Option<T> {
        match lookup {
            Ok(value) => Some(value),
            Err(problem) => {
                self.problems.push(problem);
                None
            }
        }
    }
}

/// Converts bytes to GiB, rounded up.
pub(super) fn bytes_to_gib(bytes: u64) -> u64 {
    bytes.div_ceil(1 << 30)
}

/// The reason why the file's network offering or image cannot be used.
#[derive(Debug, thiserror::Error)]
enum CatalogueObstacle<'a> {
    #[error("networks of the offering {wanted} are persistent, and get another public address at once")]
    PersistentOffering { wanted: &'a str },
    #[error("there is no image called {wanted} in this zone")]
    NoImage { wanted: &'a str },
    #[error("there is no image called {wanted} in this zone")]
    NoImageInSimulatedZone { wanted: &'a str, template: &'a str },
    #[error("the image {wanted} is not ready: {status}")]
    ImageNotReady { wanted: &'a str, status: &'a str },
    #[error("template {wanted} was not built by mesostack")]
    UnmanagedTemplate { wanted: &'a str },
}

impl CatalogueObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::PersistentOffering { .. } => "network.offering",
            Self::NoImage { .. }
            | Self::NoImageInSimulatedZone { .. }
            | Self::ImageNotReady { .. }
            | Self::UnmanagedTemplate { .. } => "image.name",
        }
    }

    fn help(&self) -> String {
        match self {
            Self::PersistentOffering { .. } => {
                "choose an offering that is not persistent, or remove `network.public_address`".to_owned()
            }
            Self::NoImage { .. } => "build it with `mesostack image build`".to_owned(),
            Self::NoImageInSimulatedZone { template, .. } => {
                format!("a simulated zone builds no image: {}", simulated_zone_help(template))
            }
            Self::ImageNotReady { .. } => "run the command again when it is ready".to_owned(),
            Self::UnmanagedTemplate { .. } => {
                "build an image with `mesostack image build`. If this template is a copy of one, its \
                 owner can add the tag mesostack.image"
                    .to_owned()
            }
        }
    }
}

impl From<CatalogueObstacle<'_>> for Obstacle {
    fn from(obstacle: CatalogueObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_that_is_not_ready_or_not_tagged_is_refused_with_advice() {
        for (is_ready, words, advice) in [
            (false, "is not ready", "when it is ready"),
            (true, "was not built by mesostack", "add the tag mesostack.image"),
        ] {
            let template = Template { name: "copy".to_owned(), is_ready, ..Template::default() };
            let mut catalogue = Catalogue::default();
            catalogue.look_up_image("copy", &[template], |_| false);
            let problem = &catalogue.problems[0];
            assert!(problem.message.contains(words), "{}", problem.message);
            assert!(problem.help.as_deref().is_some_and(|help| help.contains(advice)), "{words}");
        }
    }
}
