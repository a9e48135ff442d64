//! Checks whether a cluster can use a zone, a network offering or a network. CloudStack lists unusable ones too, and
//! refuses them only when the network is created or its first machine starts.

use cloudstack::resource::{Network, NetworkOffering, NetworkService, Zone};
use mesostack_config::BuildAccess;

use crate::state::{
    Obstacle,
    names::{find_suitable, resource_ref},
};

/// Services of a network: CloudStack's name of each service, and the name for messages.
type Services = &'static [(&'static str, &'static str)];

/// The service that a tier has instead of a firewall.
const ACL: &str = "NetworkACL";

/// Returns the services that a cluster needs from the router of an isolated network or of a tier.
pub fn cluster_services(is_tier: bool) -> Services {
    const fn with(guard: (&'static str, &'static str)) -> [(&'static str, &'static str); 7] {
        [
            ("Dhcp", "DHCP"),
            ("Dns", "DNS"),
            ("UserData", "user-data"),
            ("SourceNat", "source NAT"),
            guard,
            ("PortForwarding", "port forwarding"),
            ("Lb", "load balancing"),
        ]
    }
    if is_tier { const { &with((ACL, "ACL lists")) } } else { const { &with(("Firewall", "a firewall")) } }
}

/// Returns the services that a build needs. No build has a load balancer rule, and only one kind of access has a port
/// forwarding rule.
pub(super) fn build_services(access: BuildAccess, is_tier: bool) -> Services {
    let all = cluster_services(is_tier);
    &all[..all.len() - 1 - usize::from(access != BuildAccess::PortForwarding)]
}

/// Returns the reason if a zone has no isolated networks.
pub fn zone_problem(zone: &Zone) -> Option<&'static str> {
    if zone.network_type.eq_ignore_ascii_case("Basic") {
        return Some("is of type Basic, which has no isolated networks");
    }
    zone.security_groups_enabled.then_some("has security groups and no isolated networks")
}

/// Finds the offering that `network.offering` names, and refuses an offering without the needed services.
pub(crate) fn find_offering<'a>(
    wanted: &str,
    offerings: impl Iterator<Item = &'a NetworkOffering> + Clone,
    needed: Services,
) -> Result<&'a NetworkOffering, Obstacle> {
    let problem = |offering: &NetworkOffering| network_offering_problem(offering, needed);
    let named = ("network.offering", "network offering", wanted);
    find_suitable(named, offerings, |offering| resource_ref(&offering.id, &offering.name), problem)
}

/// Returns the reason if an offering cannot be used.
pub fn network_offering_problem(offering: &NetworkOffering, needed: Services) -> Option<String> {
    let needs = |name: &str| needed.iter().any(|(service, _)| *service == name);
    if !offering.state.is_empty() && !offering.state.eq_ignore_ascii_case("Enabled") {
        return Some("is disabled".to_owned());
    }
    let kind = &offering.guest_ip_type;
    if !kind.is_empty() && !kind.eq_ignore_ascii_case("Isolated") {
        return Some(format!("is for {kind} networks, not isolated ones"));
    }
    if offering.for_vpc != needs(ACL) {
        return Some(format!("is {} for tiers of VPCs", if offering.for_vpc { "only" } else { "not" }));
    }
    if offering.specify_vlan {
        return Some("needs a VLAN, which only administrators can name".to_owned());
    }
    if let Some(lacking) = lacking_services(&offering.service, needed) {
        return Some(format!("lacks {lacking}"));
    }
    // In a tier, no rule is on the source NAT address.
    let shares_address = needs(if offering.for_vpc { "Lb" } else { "PortForwarding" });
    let why = "has conserve mode off, so one public address cannot serve several kinds of rules";
    (shares_address && offering.conserve_mode == Some(false)).then(|| why.to_owned())
}

/// Returns the reason if a cluster cannot be in a network that exists.
pub fn network_problem(network: &Network) -> Option<String> {
    if !network.type_.eq_ignore_ascii_case("Isolated") {
        return Some(format!("is of type {}, and neither isolated nor a tier of a VPC", network.type_));
    }
    if network.can_use_for_deploy == Some(false) {
        return Some("takes no machines of this account, or has no free address".to_owned());
    }
    let offering = NetworkOffering {
        for_vpc: network.vpc_id.is_some(),
        conserve_mode: network.conserve_mode,
        service: network.service.clone(),
        ..NetworkOffering::default()
    };
    network_offering_problem(&offering, cluster_services(offering.for_vpc))
}

/// Names the needed services that are not among `present`. A resource without a list of services may have all of them.
pub(super) fn lacking_services(present: &[NetworkService], needed: Services) -> Option<String> {
    // An internal load balancer serves no public address.
    let is_public = |service: &NetworkService| {
        service.providers.is_empty() || service.providers.iter().any(|one| one.name != "InternalLbVm")
    };
    let has = |name: &str| present.iter().any(|one| one.name.eq_ignore_ascii_case(name) && is_public(one));
    let lacking = needed.iter().filter(|(service, _)| !has(service)).map(|(_, called)| *called);
    let lacking = lacking.collect::<Vec<_>>();
    (!present.is_empty() && !lacking.is_empty()).then(|| lacking.join(", "))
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
        build_services(BuildAccess::PortForwarding, false)
    }

    fn offering(changes: &serde_json::Value) -> NetworkOffering {
        let services =
            cluster_services(false).iter().map(|(name, _)| json!({ "name": name })).collect::<Vec<_>>();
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
        let lacks = |changes| {
            network_offering_problem(&offering(&changes), cluster_services(false)).unwrap_or_default()
        };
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
        let services = for_build().iter().map(|(name, _)| json!({ "name": name })).collect::<Vec<_>>();
        let offering = offering(&json!({ "service": services }));
        assert_eq!(network_offering_problem(&offering, for_build()), None);
        assert_eq!(
            network_offering_problem(&offering, cluster_services(false)).as_deref(),
            Some("lacks load balancing")
        );
    }

    #[test]
    fn a_build_without_a_rule_needs_no_conserve_mode() {
        let offering = offering(&json!({ "conservemode": false }));
        assert_eq!(network_offering_problem(&offering, build_services(BuildAccess::None, false)), None);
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
            let services = cluster_services(true)
                .iter()
                .map(|(name, _)| json!({ "name": name, "provider": provider(name) }));
            let offering = offering(&json!({ "forvpc": true, "service": services.collect::<Vec<_>>() }));
            network_offering_problem(&offering, cluster_services(true))
        };
        assert_eq!(problem("VpcVirtualRouter"), None);
        assert_eq!(problem("InternalLbVm").as_deref(), Some("lacks load balancing"));
        let isolated = network_offering_problem(&offering(&json!({})), cluster_services(true));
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
