//! Checks whether a cluster can use a zone or a network offering. CloudStack lists unusable ones too, and
//! refuses them only when the network is created or its first machine starts.

use cloudstack::resource::{NetworkOffering, Zone};

use crate::config::BuildAccess;

/// Services that a cluster needs from its network's router: CloudStack's name and the one for messages.
pub(crate) const CLUSTER_SERVICES: &[(&str, &str)] = &[
    ("Dhcp", "DHCP"),
    ("Dns", "DNS"),
    ("UserData", "user-data"),
    ("SourceNat", "source NAT"),
    ("Firewall", "a firewall"),
    ("PortForwarding", "port forwarding"),
    ("Lb", "load balancing"),
];

/// Services that the build machine of an image needs.
const IMAGE_BUILD_SERVICES: &[(&str, &str)] = CLUSTER_SERVICES.split_at(6).0;

/// Returns the services that a build needs. Only one kind of access has a port forwarding rule.
pub(crate) fn build_services(access: BuildAccess) -> &'static [(&'static str, &'static str)] {
    &IMAGE_BUILD_SERVICES[..IMAGE_BUILD_SERVICES.len() - usize::from(access != BuildAccess::PortForwarding)]
}

/// Returns the reason if a zone has no isolated networks.
pub(crate) fn zone_problem(zone: &Zone) -> Option<&'static str> {
    if zone.network_type.eq_ignore_ascii_case("Basic") {
        return Some("is of type Basic, which has no isolated networks");
    }
    zone.security_groups_enabled.then_some("has security groups and no isolated networks")
}

/// Returns the reason if an offering cannot be used. An offering without a list of services may have all of
/// them.
pub(crate) fn network_offering_problem(
    offering: &NetworkOffering,
    needed: &[(&str, &str)],
) -> Option<String> {
    if !offering.state.is_empty() && !offering.state.eq_ignore_ascii_case("Enabled") {
        return Some("is disabled".to_owned());
    }
    let kind = &offering.guest_ip_type;
    if !kind.is_empty() && !kind.eq_ignore_ascii_case("Isolated") {
        return Some(format!("is for {kind} networks, not isolated ones"));
    }
    if offering.for_vpc {
        return Some("is only for tiers of VPCs".to_owned());
    }
    if offering.specify_vlan {
        return Some("needs a VLAN, which only administrators can name".to_owned());
    }
    let has = |name: &str| offering.service.iter().any(|service| service.name.eq_ignore_ascii_case(name));
    let lacking = needed.iter().filter(|(service, _)| !has(service)).map(|(_, called)| *called);
    let lacking = lacking.collect::<Vec<_>>();
    if !offering.service.is_empty() && !lacking.is_empty() {
        return Some(format!("lacks {}", lacking.join(", ")));
    }
    let why =
        "has conserve mode off, so the source NAT address cannot have port forwarding or load balancer rules";
    let has_rules = needed.iter().any(|(service, _)| *service == "PortForwarding");
    (has_rules && offering.conserve_mode == Some(false)).then(|| why.to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn offering(changes: &serde_json::Value) -> NetworkOffering {
        let services = CLUSTER_SERVICES.iter().map(|(name, _)| json!({ "name": name })).collect::<Vec<_>>();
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
            |changes| network_offering_problem(&offering(&changes), CLUSTER_SERVICES).unwrap_or_default();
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
            IMAGE_BUILD_SERVICES.iter().map(|(name, _)| json!({ "name": name })).collect::<Vec<_>>();
        let offering = offering(&json!({ "service": services }));
        assert_eq!(network_offering_problem(&offering, IMAGE_BUILD_SERVICES), None);
        assert_eq!(
            network_offering_problem(&offering, CLUSTER_SERVICES).as_deref(),
            Some("lacks load balancing")
        );
    }

    #[test]
    fn a_build_without_a_rule_needs_no_conserve_mode() {
        let offering = offering(&json!({ "conservemode": false }));
        assert_eq!(network_offering_problem(&offering, build_services(BuildAccess::None)), None);
        assert!(network_offering_problem(&offering, build_services(BuildAccess::PortForwarding)).is_some());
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
