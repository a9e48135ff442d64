//! Converts networks and their public addresses.

use cloudstack::resource;

use crate::{
    record::Record,
    state::{Network, NetworkState, PublicAddress, ResourceRef, Tier, names::resource_ref},
};

/// Returns true if a network is in the zone with this name or id.
pub(crate) fn is_in_zone(network: &resource::Network, zone: &str) -> bool {
    resource_ref(&network.zone_id, &network.zone_name).matches(zone)
}

pub(crate) fn network(network: &resource::Network) -> Network {
    let record = Record::of_network(network);
    Network {
        reference: ResourceRef { id: network.id.clone(), name: network.name.clone() },
        state: NetworkState::of(network.state.as_str()),
        range: if is_shared(network) { record.nodes_range } else { network.cidr.parse().ok() },
        zone: ResourceRef { id: network.zone_id.clone(), name: network.zone_name.clone() },
        offering: ResourceRef {
            id: network.network_offering_id.clone(),
            name: network.network_offering_name.clone(),
        },
        // CloudStack omits the field where outgoing traffic is denied.
        egress_allowed: network.egress_default_policy.unwrap_or(false),
        tier: network.vpc_id.clone().map(|id| Tier {
            vpc: ResourceRef { name: network.vpc_name.clone().unwrap_or_else(|| id.to_string()), id },
            acl_list: network.acl_id.clone(),
        }),
        record: Box::new(record),
    }
}

/// Returns true for a network of the type `Shared`.
pub fn is_shared(network: &resource::Network) -> bool {
    network.type_.eq_ignore_ascii_case("Shared")
}

pub(crate) fn address(address: resource::PublicIpAddress) -> Option<PublicAddress> {
    Some(PublicAddress { address: address.ip_address?, id: address.id, source_nat: address.is_source_nat })
}
