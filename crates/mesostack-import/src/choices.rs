//! Lists what a cloud has for the keys of `mesostack.toml`, the best value first.

use cloudstack::{
    Id, is_same_name,
    resource::{Network, NetworkOffering, ServiceOffering, Template, Vpc, Zone},
};
pub use mesostack_cluster::is_network_of;
use mesostack_cluster::{
    Hazard, ISOLATED_SERVICES, Record, TIER_SERVICES, basic_zone_problem, fitting_offerings,
    network_offering_problem, network_problem, offering_size, resource_ref, templates::is_own_image,
    zone_problem,
};
use mesostack_config::{self as config, login_of};
use mesostack_image::Release;

/// A possible value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    id: Id,
    /// Name in the cloud.
    pub name: String,
    /// Details, such as the size of an offering.
    pub details: String,
}

impl Choice {
    /// Returns the id in the cloud.
    pub fn id(&self) -> &Id {
        &self.id
    }
}

/// The possible values of a key.
#[derive(Clone, Debug)]
pub struct Question {
    /// The key, such as `cloud.zone`.
    pub key: &'static str,
    /// Name of the kind of thing, such as "zone".
    pub kind: &'static str,
    /// Possible values, the best first.
    pub choices: Vec<Choice>,
    /// True if the first choice can be taken without asking.
    pub has_best: bool,
}

impl Question {
    /// Returns the choice with this name or id.
    pub fn find(&self, wanted: &str) -> Option<&Choice> {
        self.choices.iter().find(|choice| resource_ref(&choice.id, &choice.name).matches(wanted))
    }

    /// Returns what the file has for a choice: its name, or its id if several have the name.
    pub fn value_of(&self, choice: &Choice) -> String {
        let same = self.choices.iter().filter(|other| is_same_name(&other.name, &choice.name));
        // The newest one of several templates with a name is used.
        if same.count() > 1 && self.key != "image.base" { choice.id.to_string() } else { choice.name.clone() }
    }

    /// Removes the base templates for which ClusterD has no packages. Returns their names.
    pub fn remove_without_clusterd(&mut self) -> Vec<String> {
        let has_packages = |choice: &Choice| {
            let release = Release::of(&choice.name).or_else(|| Release::of(&choice.details));
            release.is_none_or(|release| !release.lacks_clusterd())
        };
        let (kept, removed) = std::mem::take(&mut self.choices).into_iter().partition(has_packages);
        self.choices = kept;
        self.has_best = !self.choices.is_empty();
        let removed: Vec<Choice> = removed;
        removed.into_iter().map(|choice| choice.name).collect()
    }

    /// Lists the names of all choices but one.
    pub fn others(&self, chosen: &str) -> Vec<String> {
        let mut names = self.choices.iter().map(|choice| choice.name.clone()).collect::<Vec<_>>();
        names.retain(|name| !is_same_name(name, chosen));
        names.dedup();
        names
    }
}

/// Lists the zones that can have a cluster, those with isolated networks first. Several of those have no best one.
pub fn zones(zones: &[Zone]) -> Question {
    let usable = zones.iter().filter(|zone| basic_zone_problem(zone).is_none());
    let (isolated, shared): (Vec<_>, Vec<_>) = usable.partition(|zone| zone_problem(zone).is_none());
    let has_best = isolated.len() == 1 || isolated.len() + shared.len() == 1;
    let isolated = isolated.iter().map(|zone| choice(&zone.id, &zone.name, String::new()));
    let shared = shared.iter().map(|zone| choice(&zone.id, &zone.name, "only shared networks".to_owned()));
    Question { key: "cloud.zone", kind: "zone", has_best, choices: isolated.chain(shared).collect() }
}

/// Lists the offerings for an isolated network that a cluster can use, CloudStack's own one first.
pub fn network_offerings(offerings: &[NetworkOffering]) -> Question {
    offerings_of_kind(offerings, false)
}

/// Lists the offerings for a tier of a VPC that a cluster can use, CloudStack's own one first.
pub fn tier_offerings(offerings: &[NetworkOffering]) -> Question {
    offerings_of_kind(offerings, true)
}

fn offerings_of_kind(offerings: &[NetworkOffering], is_tier: bool) -> Question {
    let needed = if is_tier { TIER_SERVICES } else { ISOLATED_SERVICES };
    let usable = offerings.iter().filter(|offering| network_offering_problem(offering, needed).is_none());
    let mut choices =
        usable.map(|offering| choice(&offering.id, &offering.name, String::new())).collect::<Vec<_>>();
    choices.sort_by_key(|choice| choice.name != config::Network::default_offering(is_tier));
    Question { key: "network.offering", kind: "network offering", has_best: !choices.is_empty(), choices }
}

/// Lists the VPCs of a zone, each with its range.
pub fn vpcs(vpcs: &[Vpc], zone: &str) -> Question {
    let here = vpcs.iter().filter(|vpc| resource_ref(&vpc.zone_id, &vpc.zone_name).matches(zone));
    let choices = here.map(|vpc| choice(&vpc.id, &vpc.name, vpc.cidr.clone())).collect();
    Question { key: "network.vpc", kind: "VPC", has_best: false, choices }
}

/// Lists the networks and tiers of a zone that a cluster can join or has joined, each with its range.
pub fn existing_networks(networks: &[Network], zone: &str, cluster: &str) -> Question {
    let usable = networks.iter().filter(|network| {
        let record = Record::of_network(network);
        resource_ref(&network.zone_id, &network.zone_name).matches(zone)
            && network_problem(network).is_none()
            && record.cluster.as_deref().is_none_or(|other| other == cluster && record.is_existing)
    });
    let choices = usable.map(|network| choice(&network.id, &network.name, network.cidr.clone())).collect();
    Question { key: "network.name", kind: "network", has_best: false, choices }
}

/// Returns the range of the cluster's tier in this VPC. Without such a tier, returns the first free range of 256 addresses, or a
/// smaller one.
pub fn tier_range(vpc: &Choice, vpcs: &[Vpc], networks: &[Network], cluster: &str) -> Option<String> {
    let vpc = vpcs.iter().find(|other| other.id == vpc.id)?;
    let own = networks
        .iter()
        .find(|network| network.vpc_id.as_ref() == Some(&vpc.id) && is_network_of(network, cluster));
    let free = || {
        (24..=27).find_map(|prefix| {
            mesostack_cluster::networks::tier::free_ranges(vpc, networks, prefix, None).next()
        })
    };
    own.map(|tier| tier.cidr.clone()).or_else(|| Some(free()?.to_string()))
}

/// Returns a tier of this VPC whose offering a cluster's tier has to have too, since both have a load balancer.
pub fn balancing_tier<'a>(vpc: &'a Choice, networks: &'a [Network]) -> Option<&'a Network> {
    mesostack_cluster::networks::tier::balancing_tiers(&vpc.id, networks).next()
}

/// Lists the service offerings with a fixed size. The best is `t1.medium`, the default, or else the smallest that is enough.
pub fn service_offerings(key: &'static str, offerings: &[ServiceOffering]) -> Question {
    let fitting = fitting_offerings(offerings).into_iter();
    let choices = fitting
        .map(|offering| choice(&offering.id, &offering.name, offering_size(offering)))
        .collect::<Vec<_>>();
    Question { key, kind: "service offering", has_best: !choices.is_empty(), choices }
}

/// Lists the usable templates of a zone that look like a release of Debian or Ubuntu with packages for Mesos.
pub fn base_templates(templates: &[Template], zone: &str) -> Question {
    let here = templates.iter().filter(|template| {
        let place = resource_ref(&template.zone_id, &template.zone_name);
        template.is_ready && !is_own_image(template) && (template.zone_id.is_empty() || place.matches(zone))
    });
    let mut known = here
        .filter_map(|template| {
            let release = Release::of(&template.name).or_else(|| Release::of(&template.os_type_name))?;
            let hazards = Hazard::of_base(template, templates);
            let rank = (hazards.len(), rank(release)?);
            (!hazards.iter().any(Hazard::is_unusable)).then_some((rank, template))
        })
        .collect::<Vec<_>>();
    known.sort_by_key(|(rank, template)| (*rank, std::cmp::Reverse(template.created)));
    let choices = known
        .into_iter()
        .map(|(_, template)| choice(&template.id, &template.name, template.os_type_name.clone()));
    let choices = choices.collect::<Vec<_>>();
    Question { key: "image.base", kind: "base template", has_best: !choices.is_empty(), choices }
}

/// Returns the login name that cloud-init makes on a base template.
pub fn default_login(base: &Choice) -> &'static str {
    login_of(if Release::of(&base.name).is_some() { &base.name } else { &base.details })
}

fn choice(id: &Id, name: &str, details: String) -> Choice {
    Choice { id: id.clone(), name: name.to_owned(), details }
}

/// Returns the order of preference. Returns `None` for a release without packages for Mesos.
fn rank(release: Release) -> Option<u8> {
    match release {
        Release::Debian(Some(12)) => Some(0),
        Release::Ubuntu(Some(2404)) => Some(1),
        Release::Ubuntu(Some(2204)) => Some(2),
        Release::Debian(Some(13)) => Some(3),
        Release::Debian(None) | Release::Ubuntu(None) => Some(4),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn bases_are_ready_templates_of_supported_releases() {
        let template = |name: &str, change: serde_json::Value| {
            let mut template =
                json!({ "id": name, "name": name, "isready": true, "zoneid": "z", "zonename": "zone-1" });
            template.as_object_mut().unwrap().extend(change.as_object().unwrap().clone());
            serde_json::from_value::<Template>(template).unwrap()
        };
        let templates = [
            template("jammy-server-cloudimg-amd64", json!({ "ostypename": "Other Linux (64-bit)" })),
            template("Ubuntu 14.04", json!({})),
            template("Debian 12", json!({})),
            template("Debian 12 soon", json!({ "isready": false })),
            template("Debian 12 elsewhere", json!({ "zoneid": "y", "zonename": "zone-2" })),
            template("debian-mesos", json!({ "tags": [{ "key": "mesostack.image", "value": "mesos" }] })),
            template("Windows", json!({ "ostypename": "Windows 10" })),
            template("cloud image", json!({ "ostypename": "Ubuntu 24.04 LTS" })),
            template("debian-trixie", json!({})),
            template("Debian 12 closed", json!({ "userdatapolicy": "DENYOVERRIDE" })),
        ];
        let mut question = base_templates(&templates, "zone-1");
        assert_eq!(question.choices.last().map(|choice| choice.name.as_str()), Some("debian-trixie"));
        assert_eq!(question.remove_without_clusterd(), ["debian-trixie"]);
        let names = question.choices.iter().map(|choice| choice.name.as_str()).collect::<Vec<_>>();
        assert_eq!(names, ["Debian 12", "cloud image", "jammy-server-cloudimg-amd64"]);
        assert_eq!(
            question.choices.iter().map(default_login).collect::<Vec<_>>(),
            ["debian", "ubuntu", "ubuntu"]
        );
        assert_eq!(question.others("debian 12"), ["cloud image", "jammy-server-cloudimg-amd64"]);
    }

    #[test]
    fn the_smallest_offering_that_is_enough_comes_first() {
        let offering = |name: &str, memory: u64, custom: bool| {
            let offering =
                json!({ "id": name, "name": name, "cpunumber": 2, "memory": memory, "iscustomized": custom });
            serde_json::from_value::<ServiceOffering>(offering).unwrap()
        };
        let first = |offerings: &[ServiceOffering]| {
            service_offerings("cluster.master_offering", offerings)
                .choices
                .first()
                .map(|choice| choice.name.clone())
        };
        let mut offerings =
            vec![offering("tiny", 512, false), offering("own", 0, true), offering("large", 8192, false)];
        assert_eq!(first(&offerings[..2]).as_deref(), Some("tiny"));
        offerings.push(offering("fits", 4096, false));
        assert_eq!(first(&offerings).as_deref(), Some("fits"));
        offerings.push(offering("t1.medium", 1024, false));
        assert_eq!(first(&offerings).as_deref(), Some("t1.medium"));
        assert!(service_offerings("image.offering", &offerings).find("OWN").is_none());
        offerings[4].lease_duration = Some(7);
        offerings[3].is_volatile = true;
        assert_eq!(first(&offerings).as_deref(), Some("large"));
        assert_eq!(first(&offerings[4..]), None);
    }

    #[test]
    fn a_name_that_two_things_have_is_written_as_an_id() {
        let zone = |id: &str, name: &str| {
            serde_json::from_value::<Zone>(json!({ "id": id, "name": name, "networktype": "Advanced" }))
                .unwrap()
        };
        let question = zones(&[zone("1", "a"), zone("2", "A"), zone("3", "b")]);
        let values = question.choices.iter().map(|choice| question.value_of(choice)).collect::<Vec<_>>();
        assert_eq!(values, ["1", "2", "b"]);
        assert!(!question.has_best && zones(&[zone("1", "a")]).has_best);
    }
}
