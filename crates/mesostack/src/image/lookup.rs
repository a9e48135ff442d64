//! Finds the resources that the specification names. Reports all unknown names at once, each with the most
//! similar existing name.

use cloudstack::{
    Client, Id,
    resource::{
        ListNetworkOfferings, ListNetworks, ListServiceOfferings, ListTemplates, ListZones, Network,
        NetworkOffering, ServiceOffering, Template, TemplateFilter, Zone,
    },
};

use super::error::{Error, Result};
use crate::{
    cluster::{
        BuildDisk, Obstacle, OfferedSizes, ResourceRef, build_services, find_newest, find_only,
        network_offering_problem, resource_ref,
        templates::{is_simulator, simulated_zone_help},
        unsuitable, zone_in_templates, zone_problem,
    },
    config::{CustomSize, Spec},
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
}

impl BuildInputs {
    /// Returns an obstacle if the zone only simulates machines. They neither answer nor power themselves off.
    pub(super) fn simulation_obstacle(&self) -> Option<Obstacle> {
        let message = "this zone's virtual machines are simulated: no image can be built";
        is_simulator(&self.base.hypervisor)
            .then(|| Obstacle::new("cloud.zone", message).with_help(simulated_zone_help(&self.base.name)))
    }
}

/// Network of the build machine.
#[derive(Clone, Debug)]
pub(super) enum BuildNetwork {
    /// A temporary network for this build.
    Temporary { offering: Id },
    /// A network that exists and stays.
    Existing { id: Id },
}

/// Looks up all names concurrently. Makes four calls, or three if the network exists and a template contains the zone.
///
/// # Errors
/// [`Error::Obstacles`] with every problem, or the first call that failed.
pub(super) async fn look_up(client: &Client, spec: &Spec) -> Result<BuildInputs> {
    let image = &spec.image;
    let (offerings, templates) =
        (ListServiceOfferings::new(), ListTemplates::new(TemplateFilter::Executable));
    let surroundings = async {
        match &image.network {
            Some(_) => client.list(&ListNetworks::new()).await.map(Networks::Existing),
            None => {
                let (offerings, zones) = (ListNetworkOfferings::new().state("Enabled"), ListZones::new());
                let found = tokio::try_join!(client.list(&offerings), client.list(&zones));
                found.map(|(offerings, zones)| Networks::Offerings { offerings, zones })
            }
        }
    };
    let failed =
        |source| Error::Cloud { doing: "look up the names in the file".to_owned(), source: Box::new(source) };
    let found = tokio::try_join!(client.list(&offerings), client.list(&templates), surroundings);
    let (offerings, templates, networks) = found.map_err(failed)?;

    let mut obstacles = Obstacles::default();
    let wanted = &spec.cloud.zone;
    let zone = match (&networks, zone_in_templates(wanted, &templates)) {
        (Networks::Offerings { zones, .. }, _) => {
            obstacles.record(pick_with_isolated_networks(wanted, zones.clone()))
        }
        (Networks::Existing(_), Some(zone)) => Some(zone),
        (Networks::Existing(_), None) => {
            let zones = client.list(&ListZones::new()).await.map_err(failed)?;
            let zone = find_by_id_or_name("cloud.zone", "zone", wanted, zones, |it| (&it.id, &it.name));
            obstacles.record(zone.map(|zone| resource_ref(&zone.id, &zone.name)))
        }
    };
    let in_zone = |id: &Id| zone.as_ref().is_none_or(|zone| id.is_empty() || *id == zone.id);
    let offering =
        find_by_id_or_name("image.offering", "service offering", &image.offering, offerings.clone(), |it| {
            (&it.id, &it.name)
        });
    let offering = obstacles.record(offering);
    let size =
        offering.as_ref().and_then(|it| obstacles.record(OfferedSizes::of(it).request("image.", image.size)));
    // The list also contains templates that are not ready.
    let ready = templates.iter().filter(|it| it.is_ready && in_zone(&it.zone_id));
    let base = obstacles.record(find_newest("image.base", "ready template", &image.base, ready)).cloned();
    let build = offering.as_ref().zip(base.as_ref());
    let disk = build.and_then(|build| obstacles.record(BuildDisk::choose(spec, build, &offerings)));
    let network = match networks {
        Networks::Existing(networks) => {
            let wanted = image.network.as_deref().unwrap_or_default();
            let here = networks.into_iter().filter(|it| in_zone(&it.zone_id)).collect();
            obstacles
                .record(find_by_id_or_name("image.network", "network", wanted, here, |it: &Network| {
                    (&it.id, &it.name)
                }))
                .map(|it| BuildNetwork::Existing { id: it.id })
        }
        Networks::Offerings { offerings, .. } => {
            let wanted = &spec.network.offering;
            let suitable = offerings
                .iter()
                .filter(|it| network_offering_problem(it, build_services(image.access)).is_none());
            let suitable = suitable.map(|it| resource_ref(&it.id, &it.name)).collect::<Vec<_>>();
            let found = find_by_id_or_name("network.offering", "network offering", wanted, offerings, |it| {
                (&it.id, &it.name)
            });
            // The build machine is reached through the router, which also provides its user-data.
            let found =
                found.and_then(|it| match network_offering_problem(&it, build_services(image.access)) {
                    None => Ok(it),
                    Some(why) => {
                        Err(unsuitable("network.offering", "network offering", wanted, &why, &suitable))
                    }
                });
            obstacles.record(found).map(|it| BuildNetwork::Temporary { offering: it.id })
        }
    };
    match (zone, offering.zip(size), base, disk, network) {
        (Some(zone), Some((offering, size)), Some(base), Some(disk), Some(network))
            if obstacles.0.is_empty() =>
        {
            Ok(BuildInputs { zone, offering, size, base, disk, network })
        }
        _ => Err(Error::Obstacles { obstacles: obstacles.0 }),
    }
}

enum Networks {
    Existing(Vec<Network>),
    Offerings { offerings: Vec<NetworkOffering>, zones: Vec<Zone> },
}

#[derive(Default)]
struct Obstacles(Vec<Obstacle>);

impl Obstacles {
    fn record<T>(&mut self, outcome: std::result::Result<T, Obstacle>) -> Option<T> {
        outcome.map_err(|obstacle| self.0.push(obstacle)).ok()
    }
}

/// Finds the only resource whose id or name is `wanted`.
fn find_by_id_or_name<T>(
    path: &str,
    kind: &str,
    wanted: &str,
    things: Vec<T>,
    id_and_name: impl Fn(&T) -> (&Id, &String),
) -> std::result::Result<T, Obstacle> {
    let names = things.iter().map(&id_and_name).map(|(id, name)| resource_ref(id, name)).collect::<Vec<_>>();
    let found = find_only(path, kind, wanted, &names)?;
    let is_found = |thing: &T| *id_and_name(thing).0 == found.id;
    things
        .into_iter()
        .find(is_found)
        .ok_or_else(|| Obstacle::new(path, format!("there is no {kind} {wanted}")))
}

/// Finds the zone with this name. Refuses a zone without isolated networks, which a build needs.
fn pick_with_isolated_networks(wanted: &str, zones: Vec<Zone>) -> std::result::Result<ResourceRef, Obstacle> {
    let suitable = zones.iter().filter(|zone| zone_problem(zone).is_none());
    let suitable = suitable.map(|zone| resource_ref(&zone.id, &zone.name)).collect::<Vec<_>>();
    let zone = find_by_id_or_name("cloud.zone", "zone", wanted, zones, |it| (&it.id, &it.name))?;
    match zone_problem(&zone) {
        None => Ok(resource_ref(&zone.id, &zone.name)),
        Some(why) => Err(unsuitable("cloud.zone", "zone", wanted, why, &suitable)),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use proptest::prelude::*;

    use super::*;
    use crate::{
        cluster::obstacles_error,
        config::{Document, Problem},
        image::testing::SimulatedCloud,
    };

    fn things() -> Vec<(Id, String)> {
        [("1", "Medium Instance"), ("2", "Small Instance"), ("3", "twice"), ("4", "twice")]
            .map(|(id, name)| (Id::from(id), name.to_owned()))
            .to_vec()
    }

    fn picked(wanted: &str) -> std::result::Result<String, Obstacle> {
        find_by_id_or_name("image.offering", "service offering", wanted, things(), |it| (&it.0, &it.1))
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
        let pick =
            |wanted| pick_with_isolated_networks(wanted, vec![zone("old", "Basic"), zone("new", "Advanced")]);
        assert_eq!(pick("new").map(|zone| zone.name).as_deref(), Ok("new"));
        let obstacle = pick("old").unwrap_err();
        assert!(obstacle.message.contains("Basic"), "{obstacle:?}");
        assert!(obstacle.help.is_some_and(|help| help.contains("new")));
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
    fn reported_problems((document, text): &(Document, String)) -> Vec<(Problem, String)> {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let outcome = runtime.block_on(async {
            let cloud = SimulatedCloud::start().await;
            look_up(&cloud.client, &document.spec).await.map(|_| ())
        });
        let Err(Error::Obstacles { obstacles }) = outcome else { return Vec::new() };
        let refused = obstacles_error(&obstacles, &document.source).unwrap();
        let underlined = |problem: &Problem| {
            text[problem.span.offset()..problem.span.offset() + problem.span.len()].to_owned()
        };
        refused.problems().iter().map(|problem| (problem.clone(), underlined(problem))).collect()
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
