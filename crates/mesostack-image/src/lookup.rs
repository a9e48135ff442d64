//! Finds the resources that the specification names. Reports all unknown names at once, each with the most
//! similar existing name.

use cloudstack::{
    Client, Id,
    resource::{
        ListServiceOfferings, ListTemplates, ListZones, ServiceOffering, Template, TemplateFilter, Zone,
    },
};
use mesostack_cluster::{
    BuildDisk, Hazard, NamedResource, Obstacle, OfferedSizes, ResourceRef, Site, find_base, find_suitable,
    has_local_storage,
    networks::image_build::{self, BuildNetwork},
    resource_ref,
    templates::is_simulator,
    zone_in_templates, zone_problem_for,
};
use mesostack_config::{BuildAccess, CustomSize, Spec};

use super::{
    error::{Error, Result},
    kept::{self, KeepingImage, NewImage},
    obstacle::{BuildObstacle, UnattendedObstacle},
};

/// Resources that a build starts from.
#[derive(Clone, Debug)]
pub(super) struct BuildInputs {
    pub(super) zone: ResourceRef,
    pub(super) offering: ServiceOffering,
    /// Processors and memory that the deployments send.
    pub(super) size: CustomSize,
    pub(super) base: Template,
    pub(super) disk: BuildDisk,
    pub(super) network: BuildNetwork,
    /// The images of the account and the zone that keep packages.
    pub(super) keeping: Vec<KeepingImage>,
}

impl BuildInputs {
    pub(super) fn new_image<'a>(&'a self, spec: &'a Spec) -> NewImage<'a> {
        NewImage { name: &spec.image.name, base_id: self.base.id.as_str(), base_name: &self.base.name }
    }

    /// Returns an obstacle if the zone only simulates machines. They neither answer nor power themselves off.
    pub(super) fn simulation_obstacle(&self) -> Option<Obstacle> {
        if !is_simulator(&self.base.hypervisor) {
            return None;
        }
        Some(BuildObstacle::SimulatedZone { base: self.base.name.clone() }.into())
    }
}

/// The work for which a machine is started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MachineUse {
    /// The machine's disk becomes an image, which passes a lease of the machine on to all nodes.
    Build,
    /// Packages are copied from the machine, which is then removed.
    Export,
}

/// Looks up all names concurrently. Makes four calls, or three with an existing network, shared storage and a template that names the zone.
/// A VPC or an existing network of the cluster takes up to five more, and an image with kept packages and a base with a lease one more each.
///
/// # Errors
/// [`Error::Obstacles`] with every problem, or the first call that failed.
pub(super) async fn look_up(client: &Client, spec: &Spec, machine_use: MachineUse) -> Result<BuildInputs> {
    let image = &spec.image;
    let offerings = ListServiceOfferings::new();
    let templates = ListTemplates::new(TemplateFilter::Executable);
    let zones = async {
        match image.network {
            Some(_) => Ok(None),
            None => client.list(&ListZones::new()).await.map(Some),
        }
    };
    let failed =
        |source| Error::Cloud { doing: "look up the names in the file".to_owned(), source: Box::new(source) };
    let found = tokio::try_join!(
        client.list(&offerings),
        client.list(&templates),
        zones,
        image_build::choose(client, spec)
    );
    let (offerings, templates, zones, network) = found.map_err(failed)?;

    let mut obstacles = Obstacles::default();
    let wanted = &spec.cloud.zone;
    let zone = match (&zones, zone_in_templates(wanted, &templates)) {
        (Some(zones), _) => obstacles.record(find_zone(spec, zones, ZoneNeeds::NetworkOfFile)),
        (None, Some(zone)) => Some(zone),
        (None, None) => {
            let zones = client.list(&ListZones::new()).await.map_err(failed)?;
            obstacles.record(find_zone(spec, &zones, ZoneNeeds::Nothing))
        }
    };
    let in_zone = |id: &Id| zone.as_ref().is_none_or(|zone| id.is_empty() || *id == zone.id);
    let site = Site::in_zone(zone.as_ref());
    let offering = obstacles.record(site.find_offering("image.offering", &image.offering, &offerings));
    let offering = offering.and_then(|found| offerings.iter().find(|it| it.id == found.id)).cloned();
    let size =
        offering.as_ref().and_then(|it| obstacles.record(OfferedSizes::of(it).request("image.", image.size)));
    // The list also contains templates that are not ready.
    let ready = templates.iter().filter(|it| it.is_ready && in_zone(&it.zone_id));
    let base = obstacles.record(find_base(&image.base, ready)).cloned();
    let build = offering.as_ref().zip(base.as_ref());
    if let Some((offering, base)) = build {
        let zones = match zones {
            None if has_local_storage(offering) => client.list(&ListZones::new()).await.map_err(failed)?,
            listed => listed.unwrap_or_default(),
        };
        let site = Site { zones: &zones, ..site };
        obstacles.record_hazards("image.offering", Hazard::of_offering(offering, site), machine_use);
        let of_base = Hazard::of_base(base, &templates).into_iter();
        let with_key = [("image.offering".to_owned(), offering)];
        let of_base = of_base.map(|hazard| hazard.at_time(client.now(), &with_key)).collect();
        let of_base = Hazard::with_lease_setting(client, of_base).await.map_err(failed)?;
        obstacles.record_hazards("image.base", of_base, machine_use);
    }
    let offerings = site.own_offerings(&offerings);
    let disk = build
        .and_then(|(offering, base)| obstacles.record(BuildDisk::choose(spec, offering, base, &offerings)));
    if image.access == BuildAccess::None
        && let Some((offering, base)) = build
    {
        obstacles.0.extend(restart_obstacle(offering, base));
    }
    // In an unknown zone, no network and no VPC is found. That would say nothing more.
    let is_of_zone = |problem: &Obstacle| zone.is_none() && problem.path != "network.offering";
    let network = if network.as_ref().is_err_and(is_of_zone) { None } else { obstacles.record(network) };
    match (zone, offering.zip(size), base, disk, network) {
        (Some(zone), Some((offering, size)), Some(base), Some(disk), Some(network))
            if obstacles.0.is_empty() =>
        {
            let keeping = if templates.iter().any(kept::has_kept_packages) {
                kept::list(client, zone.id.as_str()).await?
            } else {
                Vec::new()
            };
            Ok(BuildInputs { zone, offering, size, base, disk, network, keeping })
        }
        _ => Err(Error::Obstacles { obstacles: obstacles.0 }),
    }
}

/// Returns an obstacle if CloudStack would start a machine again that has powered itself off. It leaves that to VMware and Hyper-V.
fn restart_obstacle(offering: &ServiceOffering, base: &Template) -> Option<Obstacle> {
    let is_left_to_hypervisor =
        ["VMware", "Hyperv"].iter().any(|name| base.hypervisor.eq_ignore_ascii_case(name));
    if !offering.offers_ha || is_left_to_hypervisor {
        return None;
    }
    Some(UnattendedObstacle::HighAvailability { offering: offering.name.clone() }.into())
}

#[derive(Default)]
struct Obstacles(Vec<Obstacle>);

impl Obstacles {
    fn record_hazards(
        &mut self,
        key: &str,
        hazards: impl IntoIterator<Item = Hazard>,
        machine_use: MachineUse,
    ) {
        let prevents = |hazard: &Hazard| {
            hazard.is_unusable() && (machine_use == MachineUse::Build || !hazard.is_running_lease())
        };
        self.0.extend(hazards.into_iter().filter(prevents).map(|hazard| hazard.obstacle(key)));
    }

    fn record<T>(&mut self, outcome: std::result::Result<T, Obstacle>) -> Option<T> {
        outcome.map_err(|obstacle| self.0.push(obstacle)).ok()
    }
}

/// The features that a build needs of its zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ZoneNeeds {
    /// The build uses the cluster's network, or a temporary one.
    NetworkOfFile,
    /// The build uses the network of `image.network`.
    Nothing,
}

/// Finds the zone with this name. Refuses a zone that cannot have the network that the build needs.
fn find_zone(spec: &Spec, zones: &[Zone], needs: ZoneNeeds) -> std::result::Result<ResourceRef, Obstacle> {
    let reference = |zone: &Zone| resource_ref(&zone.id, &zone.name);
    let problem = |zone: &Zone| match needs {
        ZoneNeeds::NetworkOfFile => zone_problem_for(&spec.network, zone).map(str::to_owned),
        ZoneNeeds::Nothing => None,
    };
    let named = NamedResource { path: "cloud.zone", kind: "zone", wanted: spec.cloud.zone.as_str() };
    find_suitable(named, zones.iter(), reference, problem).map(reference)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use mesostack_cluster::obstacles_error;
    use mesostack_config::{Document, Mistake};
    use proptest::prelude::*;

    use super::*;
    use crate::testing::{CallFault, SimulatedCloud};

    #[test]
    fn high_availability_is_an_obstacle_where_cloudstack_restarts_machines() {
        let offering = ServiceOffering { offers_ha: true, ..ServiceOffering::default() };
        let base = |hypervisor: &str| Template { hypervisor: hypervisor.to_owned(), ..Template::default() };
        let obstacle = restart_obstacle(&offering, &base("KVM")).unwrap();
        assert!(obstacle.message.contains("has high availability"), "{}", obstacle.message);
        assert!(restart_obstacle(&offering, &base("VMware")).is_none());
    }

    fn things() -> Vec<(Id, String)> {
        [("1", "Medium Instance"), ("2", "Small Instance"), ("3", "twice"), ("4", "twice")]
            .map(|(id, name)| (Id::from(id), name.to_owned()))
            .to_vec()
    }

    fn picked(wanted: &str) -> std::result::Result<String, Obstacle> {
        let things = things();
        let named = NamedResource { path: "image.offering", kind: "service offering", wanted };
        find_suitable(named, things.iter(), |(id, name)| resource_ref(id, name), |_| None)
            .map(|(id, _)| id.to_string())
    }

    #[test]
    fn a_thing_is_found_by_id_and_by_name() {
        assert_eq!(picked("2").as_deref(), Ok("2"));
        assert_eq!(picked("small instance").as_deref(), Ok("2"));
    }

    #[test]
    fn a_zone_without_isolated_networks_is_refused_where_the_build_makes_one() {
        let zone = |name: &str, kind: &str| {
            let zone = serde_json::json!({ "id": name, "name": name, "networktype": kind });
            serde_json::from_value::<Zone>(zone).expect("a zone")
        };
        let pick = |wanted: &str| {
            let mut spec = crate::testing::spec();
            spec.cloud.zone = wanted.to_owned();
            find_zone(&spec, &[zone("old", "Basic"), zone("new", "Advanced")], ZoneNeeds::NetworkOfFile)
        };
        assert_eq!(pick("new").map(|zone| zone.name).as_deref(), Ok("new"));
        let obstacle = pick("old").unwrap_err();
        assert!(obstacle.message.contains("Basic"), "{obstacle:?}");
        assert!(obstacle.help.is_some_and(|help| help.contains("new")));
    }

    #[test]
    fn a_machine_that_builds_itself_cannot_have_high_availability() {
        let is_refused = |offers_ha, hypervisor: &str| {
            let base = Template { hypervisor: hypervisor.to_owned(), ..Template::default() };
            restart_obstacle(&ServiceOffering { offers_ha, ..ServiceOffering::default() }, &base).is_some()
        };
        assert_eq!(
            [is_refused(true, "KVM"), is_refused(false, "KVM"), is_refused(true, "VMware")],
            [true, false, false]
        );
    }

    #[test]
    fn an_ambiguous_name_is_refused() {
        let obstacle = picked("twice").unwrap_err();
        assert!(obstacle.message.contains("2 service offerings are called twice"), "{obstacle:?}");
        assert!(obstacle.help.unwrap().ends_with("3, 4"));
    }

    /// Keys of the file that are looked up, with valid values for the test zone.
    const KEYS: [(&str, &str); 4] = [
        ("zone", "devcloud"),
        ("offering", "t1.medium"),
        ("base", "Debian 12"),
        ("network_offering", "DefaultIsolatedNetworkOfferingWithSourceNatService"),
    ];

    fn file(names: [&str; 4]) -> (Document, String) {
        let [zone, offering, base, network_offering] = names.map(|name| toml::Value::from(name).to_string());
        let text = format!(
            "[cloud]\nzone = {zone}\n[access]\nallow = [\"192.0.2.1\"]\n[network]\noffering = {network_offering}\n\
             [image]\noffering = {offering}\nbase = {base}\n"
        );
        (Document::parse(&text, "mesostack.toml", Path::new("/")).unwrap(), text)
    }

    /// Problems reported for a file with these names, each with the underlined text.
    fn reported_problems((document, text): &(Document, String)) -> Vec<(Mistake, String)> {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let outcome = runtime.block_on(async {
            let cloud = SimulatedCloud::start().await;
            look_up(&cloud.client, &document.spec, MachineUse::Build).await.map(|_| ())
        });
        let Err(Error::Obstacles { obstacles }) = outcome else { return Vec::new() };
        let refused = obstacles_error(&obstacles, &document.source).unwrap();
        let underlined = |problem: &Mistake| {
            text[problem.span.offset()..problem.span.offset() + problem.span.len()].to_owned()
        };
        refused.problems().iter().map(|problem| (problem.clone(), underlined(problem))).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn offerings_and_templates_of_another_zone_with_the_same_names_do_not_count() {
        let cloud = SimulatedCloud::start().await;
        let (document, _) = file(KEYS.map(|(_, name)| name));
        let [_, (_, offering), (_, base), (_, network_offering)] = KEYS;
        let lists =
            [("serviceoffering", offering), ("template", base), ("networkoffering", network_offering)];
        for (list, name) in lists {
            let row = serde_json::json!({
                "id": "twin", "name": name, "zoneid": "other", "isready": true, "rootdisksize": 1,
            });
            cloud.transport.set_fault(CallFault::FirstRow(list, row));
            let inputs = look_up(&cloud.client, &document.spec, MachineUse::Build).await.unwrap();
            assert!(!format!("{inputs:?}").contains("twin"), "{inputs:?}");
        }
    }

    #[test]
    fn correct_names_are_found_without_problems() {
        assert_eq!(reported_problems(&file(KEYS.map(|(_, name)| name))), []);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(24))]

        /// Introduces one typing error into one of the names: a letter dropped, doubled or swapped with the
        /// next.
        #[test]
        fn a_typing_error_is_underlined_and_the_right_name_suggested(key in 0usize..4, at in 1usize..100, slip in 0u8..3) {
            let mut names = KEYS.map(|(_, name)| name.to_owned());
            let right = names[key].clone();
            let mut letters: Vec<char> = right.chars().collect();
            let at = at % (letters.len() - 1);
            match slip {
                0 => drop(letters.remove(at)),
                1 => letters.insert(at, letters[at]),
                _ => letters.swap(at, at + 1),
            }
            let wrong: String = letters.into_iter().collect();
            prop_assume!(!wrong.eq_ignore_ascii_case(&right));
            names[key].clone_from(&wrong);
            let problems = reported_problems(&file(names.each_ref().map(String::as_str)));
            prop_assert_eq!(problems.len(), 1, "{:?}", problems);
            let (problem, underlined) = &problems[0];
            prop_assert!(underlined.contains(&wrong), "{} is underlined for {}", underlined, wrong);
            prop_assert!(problem.message.contains(&wrong));
            let help = problem.help.clone().unwrap_or_default();
            prop_assert!(help.starts_with(&format!("did you mean {right}?")), "{}", help);
        }
    }
}
