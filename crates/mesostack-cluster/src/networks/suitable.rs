//! Checks whether a cluster can use a zone, a network offering or a network. CloudStack lists unusable ones too, and
//! refuses them only when the network is created or its first machine starts.

use cloudstack::resource::{Network, NetworkOffering, NetworkService, Zone};
use mesostack_config::{self as config, BuildAccess};

use crate::{
    convert,
    state::{
        Obstacle,
        names::{NamedResource, find_suitable, resource_ref},
    },
};

/// The end of the reasons for which a whole kind of network is refused.
const ASK_FOR_NETWORK: &str = "Ask the cloud's administrator for a shared network with DHCP and user-data in an Advanced zone, or \
    for an isolated network with source NAT";

/// A service of a network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Service {
    /// CloudStack's name.
    name: &'static str,
    in_messages: &'static str,
}

pub(super) type Services = &'static [Service];

const DHCP: Service = Service { name: "Dhcp", in_messages: "DHCP" };
const DNS: Service = Service { name: "Dns", in_messages: "DNS" };
const USER_DATA: Service = Service { name: "UserData", in_messages: "user-data" };
const SOURCE_NAT: Service = Service { name: "SourceNat", in_messages: "source NAT" };
const FIREWALL: Service = Service { name: "Firewall", in_messages: "a firewall" };
const ACL: Service = Service { name: "NetworkACL", in_messages: "ACL lists" };
const PORT_FORWARDING: Service = Service { name: "PortForwarding", in_messages: "port forwarding" };
pub(super) const LOAD_BALANCING: Service = Service { name: "Lb", in_messages: "load balancing" };

/// The services that a cluster needs in an isolated network. `build_services` relies on the places of the last two.
pub const ISOLATED_SERVICES: Services =
    &[DHCP, DNS, USER_DATA, SOURCE_NAT, FIREWALL, PORT_FORWARDING, LOAD_BALANCING];
/// The same services for a tier, which has ACL lists instead of a firewall.
pub const TIER_SERVICES: Services = &[DHCP, DNS, USER_DATA, SOURCE_NAT, ACL, PORT_FORWARDING, LOAD_BALANCING];

/// The services that a cluster needs in a shared network.
const SHARED_SERVICES: Services = &[DHCP, USER_DATA];

/// Returns the services that a build needs. No build has a load balancer rule, and only one kind of access has a port
/// forwarding rule.
pub(super) fn build_services(access: BuildAccess, of_cluster: Services) -> Services {
    let unneeded = if access == BuildAccess::PortForwarding { 1 } else { 2 };
    &of_cluster[..of_cluster.len() - unneeded]
}

/// Returns the reason if a zone has no isolated networks.
pub fn zone_problem(zone: &Zone) -> Option<&'static str> {
    let only_shared = "has security groups and no isolated networks. Use one of its shared networks: write `existing = true` \
        and the network's `name` into [network]";
    basic_zone_problem(zone).or(zone.security_groups_enabled.then_some(only_shared))
}

/// Returns the reason if no cluster can be in a zone.
pub fn basic_zone_problem(zone: &Zone) -> Option<&'static str> {
    let reason = "is of type Basic, which has no isolated networks, and in which a machine does not keep its address. Ask the \
        cloud's administrator for access to an Advanced zone";
    zone.network_type.eq_ignore_ascii_case("Basic").then_some(reason)
}

/// Returns the reason if a zone cannot have the file's network.
pub fn zone_problem_for(network: &config::Network, zone: &Zone) -> Option<&'static str> {
    if network.existing { basic_zone_problem(zone) } else { zone_problem(zone) }
}

/// Finds the offering that `network.offering` names, and refuses an offering without the needed services.
pub(crate) fn find_offering<'a>(
    wanted: &str,
    offerings: impl Iterator<Item = &'a NetworkOffering> + Clone,
    needed: Services,
) -> Result<&'a NetworkOffering, Obstacle> {
    let problem = |offering: &NetworkOffering| network_offering_problem(offering, needed);
    let named = NamedResource { path: "network.offering", kind: "network offering", wanted };
    find_suitable(named, offerings, |offering| resource_ref(&offering.id, &offering.name), problem)
}

/// Returns the reason if an offering cannot be used.
pub fn network_offering_problem(offering: &NetworkOffering, needed: Services) -> Option<String> {
    check_offering(offering, needed).err().map(|problem| problem.to_string())
}

/// The reason why a network offering cannot be used. The text continues a sentence about the offering or its network.
#[derive(Debug, thiserror::Error)]
enum OfferingProblem<'a> {
    #[error("is disabled")]
    Disabled,
    #[error("is for {kind} networks, not isolated ones")]
    NotIsolated { kind: &'a str },
    #[error("is only for tiers of VPCs")]
    OnlyForTiers,
    #[error("is not for tiers of VPCs")]
    NotForTiers,
    #[error("needs a VLAN, which only administrators can name")]
    NeedsVlan,
    #[error("lacks {}", .lacking.join(", "))]
    LacksServices { lacking: Vec<&'static str> },
    #[error("has conserve mode off, so one public address cannot serve several kinds of rules")]
    ConserveModeOff,
}

fn check_offering(offering: &NetworkOffering, needed: Services) -> Result<(), OfferingProblem<'_>> {
    if !offering.state.is_empty() && !offering.state.eq_ignore_ascii_case("Enabled") {
        return Err(OfferingProblem::Disabled);
    }
    let kind = &offering.guest_ip_type;
    if !kind.is_empty() && !kind.eq_ignore_ascii_case("Isolated") {
        return Err(OfferingProblem::NotIsolated { kind });
    }
    if offering.for_vpc != needed.contains(&ACL) {
        return Err(if offering.for_vpc {
            OfferingProblem::OnlyForTiers
        } else {
            OfferingProblem::NotForTiers
        });
    }
    if offering.specify_vlan {
        return Err(OfferingProblem::NeedsVlan);
    }
    let lacking = lacking_services(&offering.service, needed);
    if !lacking.is_empty() {
        return Err(OfferingProblem::LacksServices { lacking });
    }
    // In a tier, no rule is on the source NAT address.
    let shares_address = needed.contains(if offering.for_vpc { &LOAD_BALANCING } else { &PORT_FORWARDING });
    if shares_address && offering.conserve_mode == Some(false) {
        return Err(OfferingProblem::ConserveModeOff);
    }
    Ok(())
}

/// Returns the reason if a cluster cannot be in a network that exists.
pub fn network_problem(network: &Network) -> Option<String> {
    if let Some(kind) = refused_kind(network) {
        return Some(format!("{kind}. {ASK_FOR_NETWORK}"));
    }
    if network.can_use_for_deploy == Some(false) {
        return Some("takes no machines of this account, or has no free address".to_owned());
    }
    if network.service.is_empty() {
        return lack_of_user_data(network);
    }
    if convert::is_shared(network) {
        let lacking = lacking_services(&network.service, SHARED_SERVICES);
        return (!lacking.is_empty()).then(|| format!("lacks {}. {ASK_FOR_NETWORK}", lacking.join(", ")));
    }
    let offering = NetworkOffering {
        for_vpc: network.vpc_id.is_some(),
        conserve_mode: network.conserve_mode,
        service: network.service.clone(),
        ..NetworkOffering::default()
    };
    let needed = if offering.for_vpc { TIER_SERVICES } else { ISOLATED_SERVICES };
    network_offering_problem(&offering, needed)
}

/// Returns the reason if no machine in a network gets its user-data.
pub(super) fn lack_of_user_data(network: &Network) -> Option<String> {
    let lacks_it = network.service.is_empty() || !lacking_services(&network.service, &[USER_DATA]).is_empty();
    lacks_it.then(|| format!("lacks user-data. {ASK_FOR_NETWORK}"))
}

/// Describes the kind of a network if no cluster can be in any network of that kind.
fn refused_kind(network: &Network) -> Option<String> {
    if convert::is_shared(network) {
        let has_range = network.cidr.parse::<ipnet::Ipv4Net>().is_ok();
        (!has_range).then(|| "has no range of IPv4 addresses, like the network of a Basic zone".to_owned())
    } else if !network.type_.eq_ignore_ascii_case("Isolated") {
        Some(format!("is of type {}, in which CloudStack gives the machines no addresses", network.type_))
    } else {
        network
            .ip4_routing
            .as_ref()
            .map(|_| "is routed, and has neither public addresses nor a load balancer".to_owned())
    }
}

/// Names the needed services that are not among `present`. A resource without a list of services may have all of them.
pub(super) fn lacking_services(present: &[NetworkService], needed: Services) -> Vec<&'static str> {
    if present.is_empty() {
        return Vec::new();
    }
    // An internal load balancer serves no public address.
    let is_public = |service: &NetworkService| {
        service.providers.is_empty()
            || service.providers.iter().any(|provider| provider.name != "InternalLbVm")
    };
    let has = |name: &str| {
        present.iter().any(|service| service.name.eq_ignore_ascii_case(name) && is_public(service))
    };
    needed.iter().filter(|service| !has(service.name)).map(|service| service.in_messages).collect()
}

/// Returns true if the load balancer is known to be no virtual router. Offerings list providers, but no protocols, and of
/// CloudStack's providers only the virtual routers have `tcp-proxy`.
pub(crate) fn lacks_tcp_proxy(services: &[NetworkService]) -> bool {
    let balancers = services.iter().filter(|service| service.name.eq_ignore_ascii_case("Lb"));
    let mut providers = balancers.flat_map(|service| &service.providers).peekable();
    providers.peek().is_some() && !providers.any(|provider| provider.name.ends_with("VirtualRouter"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn for_build() -> Services {
        build_services(BuildAccess::PortForwarding, ISOLATED_SERVICES)
    }

    fn offering(changes: &serde_json::Value) -> NetworkOffering {
        let services =
            ISOLATED_SERVICES.iter().map(|Service { name, .. }| json!({ "name": name })).collect::<Vec<_>>();
        let mut offering = json!({
            "id": "o", "name": "isolated", "state": "Enabled", "guestiptype": "Isolated", "service": services
        });
        for (name, value) in changes.as_object().expect("changes") {
            offering[name] = value.clone();
        }
        serde_json::from_value(offering).expect("an offering")
    }

    #[test]
    fn unusable_network_offerings_are_explained() {
        let lacks =
            |changes| network_offering_problem(&offering(&changes), ISOLATED_SERVICES).unwrap_or_default();
        assert_eq!(lacks(json!({})), "");
        assert_eq!(lacks(json!({ "service": [] })), "", "a server that lists no services");
        for (changes, word) in [
            (json!({ "state": "Disabled" }), "disabled"),
            (json!({ "guestiptype": "Shared" }), "Shared"),
            (json!({ "forvpc": true }), "VPCs"),
            (json!({ "conservemode": false }), "conserve mode off"),
            (json!({ "specifyvlan": true }), "VLAN"),
            (
                json!({ "service": [{ "name": "Dhcp" }, { "name": "UserData" }, { "name": "Firewall" }] }),
                "lacks DNS, source NAT, port forwarding, load balancing",
            ),
        ] {
            let problem = lacks(changes);
            assert!(problem.contains(word), "{problem}");
        }
    }

    #[test]
    fn an_image_can_be_built_without_load_balancing() {
        let services =
            for_build().iter().map(|Service { name, .. }| json!({ "name": name })).collect::<Vec<_>>();
        let offering = offering(&json!({ "service": services }));
        assert_eq!(network_offering_problem(&offering, for_build()), None);
        assert_eq!(
            network_offering_problem(&offering, ISOLATED_SERVICES).as_deref(),
            Some("lacks load balancing")
        );
    }

    #[test]
    fn a_build_without_a_rule_needs_no_conserve_mode() {
        let offering = offering(&json!({ "conservemode": false }));
        assert_eq!(
            network_offering_problem(&offering, build_services(BuildAccess::None, ISOLATED_SERVICES)),
            None
        );
        assert!(network_offering_problem(&offering, for_build()).is_some());
    }

    #[test]
    fn only_virtual_routers_have_tcp_proxy() {
        let lacks = |provider: &str| {
            let service = json!([{ "name": "Lb", "provider": [{ "name": provider }] }]);
            lacks_tcp_proxy(&offering(&json!({ "service": service })).service)
        };
        assert_eq!(["VirtualRouter", "VpcVirtualRouter", "Netscaler"].map(lacks), [false, false, true]);
        assert!(!lacks_tcp_proxy(&offering(&json!({})).service), "a server that lists no providers");
    }

    #[test]
    fn a_tier_needs_acl_lists_and_a_public_load_balancer() {
        let problem = |balancer: &str| {
            let provider =
                |name: &str| json!([{ "name": if name == "Lb" { balancer } else { "VpcVirtualRouter" } }]);
            let services = TIER_SERVICES
                .iter()
                .map(|Service { name, .. }| json!({ "name": name, "provider": provider(name) }));
            let offering = offering(&json!({ "forvpc": true, "service": services.collect::<Vec<_>>() }));
            network_offering_problem(&offering, TIER_SERVICES)
        };
        assert_eq!(problem("VpcVirtualRouter"), None);
        assert_eq!(problem("InternalLbVm").as_deref(), Some("lacks load balancing"));
        let isolated = network_offering_problem(&offering(&json!({})), TIER_SERVICES);
        assert_eq!(isolated.as_deref(), Some("is not for tiers of VPCs"));
    }

    #[test]
    fn zones_with_security_groups_and_basic_ones_have_no_isolated_networks() {
        let zone = |kind: &str, groups: bool| {
            let zone =
                json!({ "id": "z", "name": "z", "networktype": kind, "securitygroupsenabled": groups });
            zone_problem(&serde_json::from_value(zone).expect("a zone"))
        };
        assert_eq!(zone("Advanced", false), None);
        assert!(zone("Basic", true).is_some_and(|why| why.contains("Basic")));
        assert!(zone("Advanced", true).is_some_and(|why| why.contains("security groups")));
    }
}
