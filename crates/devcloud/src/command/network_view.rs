//! Rendering of networks.

use serde_json::{Value, json};

use super::call::{View, format_time, merge_objects, without_fields};
use super::response_fields::{OWNER_FIELDS, ResponseFields, ZONE_FIELDS};
use crate::model::{GuestType, Model, Network, NetworkOffering, NetworkState, Service};

/// Response fields of a network.
pub(super) const NETWORK: ResponseFields = ResponseFields::of(&[
    OWNER_FIELDS,
    ZONE_FIELDS,
    &["id", "name", "displaytext", "broadcastdomaintype", "traffictype", "gateway", "netmask", "cidr"],
    &[
        "networkofferingid",
        "networkofferingname",
        "networkofferingdisplaytext",
        "networkofferingconservemode",
    ],
    &["networkofferingavailability", "issystem", "state", "related", "dns1", "type", "acltype", "service"],
    &["networkdomain", "physicalnetworkid", "restartrequired", "specifyipranges", "canusefordeploy"],
    &["ispersistent", "tags:list", "strechedl2subnet", "redundantrouter", "supportsvmautoscaling", "created"],
    &["receivedbytes", "sentbytes", "displaynetwork", "egressdefaultpolicy", "publicmtu", "privatemtu"],
    &["hasannotations", "details", "specifyvlan", "vlan", "broadcasturi", "keepmacaddressonpublicnic"],
    &["vpcid", "vpcname", "aclid", "aclname", "subdomainaccess", "ip4routing"],
])
.with_nested(&[("service", &SERVICE), ("tags", &super::tag::TAG)]);

/// Response fields of a network service.
pub(super) const SERVICE: ResponseFields = ResponseFields::of(&[&["name", "provider:list", "capability"]])
    .with_nested(&[("provider", &PROVIDER), ("capability", &CAPABILITY)]);

const PROVIDER: ResponseFields = ResponseFields::of(&[&["name"]]);

const CAPABILITY: ResponseFields = ResponseFields::of(&[&["name", "value", "canchooseservicecapability"]]);

/// Capabilities of the virtual router for a service.
fn capabilities(service: Service) -> &'static [(&'static str, &'static str)] {
    match service {
        Service::SourceNat => &[("SupportedSourceNatTypes", "peraccount"), ("RedundantRouter", "false")],
        Service::Dns => &[("AllowDnsSuffixModification", "false")],
        Service::Firewall => &[
            ("SupportedProtocols", "tcp,udp,icmp"),
            ("SupportedEgressProtocols", "tcp,udp,icmp, all"),
            ("MultipleIps", "true"),
            ("SupportedTrafficDirection", "ingress, egress"),
        ],
        Service::Lb => &[
            ("SupportedLbAlgorithms", "roundrobin,leastconn,source"),
            ("SupportedProtocols", "tcp, tcp-proxy"),
            ("SupportedLBIsolation", "dedicated"),
            ("LbSchemes", "Public"),
        ],
        Service::PortForwarding => &[("SupportedProtocols", "tcp,udp")],
        Service::StaticNat => &[("ElasticIp", "false"), ("AssociatePublicIP", "true")],
        Service::NetworkAcl => &[("SupportedProtocols", "tcp,udp,icmp")],
        Service::Dhcp => &[("DhcpAccrossMultipleSubnets", "true")],
        // These services have no capabilities.
        Service::Vpn | Service::UserData | Service::SecurityGroup | Service::Gateway => &[],
    }
}

/// Capabilities that an offering selects for a service, in the order of the response.
fn chosen_capabilities(service: Service) -> &'static [(&'static str, &'static str)] {
    match service {
        Service::SourceNat | Service::StaticNat => capabilities(service),
        Service::Lb => &[
            ("SupportedLBIsolation", "dedicated"),
            ("ElasticLb", "false"),
            ("InlineMode", "false"),
            ("VmAutoScaling", "false"),
        ],
        _ => &[],
    }
}

/// Renders the services of an offering, with the selected capabilities.
pub(super) fn chosen_services(offering: &NetworkOffering) -> Value {
    reported_services(offering)
        .map(|service| {
            let of_offering = |&(name, value): &(&'static str, &'static str)| match name {
                "RedundantRouter" if offering.redundant_router => capability((name, "true"), false),
                _ => capability((name, value), false),
            };
            let chosen: Vec<Value> = chosen_capabilities(service).iter().map(of_offering).collect();
            merge_objects([
                service_fields(service, offering.for_vpc),
                json!({ "capability": (!chosen.is_empty()).then_some(chosen) }),
            ])
        })
        .collect()
}

/// Renders the services of a network, with all capabilities of the router.
pub(super) fn services(offering: &NetworkOffering) -> Value {
    reported_services(offering)
        .map(|service| {
            let can = capabilities(service).iter().map(|ability| {
                let to_choose = service == Service::SourceNat || ability.0 == "SupportedLBIsolation";
                capability(*ability, to_choose)
            });
            merge_objects([
                service_fields(service, offering.for_vpc),
                json!({ "capability": can.collect::<Vec<_>>() }),
            ])
        })
        .collect()
}

fn reported_services(offering: &NetworkOffering) -> impl Iterator<Item = Service> {
    offering.services.iter().copied().filter(|service| *service != Service::Gateway)
}

/// Renders a service with its provider.
pub(super) fn service_fields(service: Service, in_vpc: bool) -> Value {
    let provider = match service {
        Service::SecurityGroup => "SecurityGroupProvider",
        _ if in_vpc => "VpcVirtualRouter",
        _ => "VirtualRouter",
    };
    json!({ "name": service.name(), "provider": [{ "name": provider }] })
}

fn capability((name, value): (&str, &str), to_choose: bool) -> Value {
    json!({ "name": name, "value": value, "canchooseservicecapability": to_choose })
}

/// Number of VLANs for guest networks. The first one is 100.
pub(super) const VLAN_COUNT: usize = 3900;

/// VLAN of a shared or an implemented network.
pub(super) fn vlan(network: &Network) -> Option<u64> {
    if let Some(shared) = network.shared {
        return Some(shared.vlan.into());
    }
    (network.state == NetworkState::Implemented).then(|| 100 + network.number % VLAN_COUNT as u64)
}

pub(super) fn acl_type(network: &Network) -> &'static str {
    if network.sharing_domain().is_some() { "Domain" } else { "Account" }
}

/// Returns false for a shared network whose pool is used up.
pub(super) fn has_room(model: &Model, network: &Network) -> bool {
    network.shared.is_none() || model.pool_address(network, None).is_some()
}

pub(super) fn view(view: View<'_>, network: &Network) -> Value {
    let catalogue = &view.settings.catalogue;
    let vlan = vlan(network);
    let offering = view.model.network_offerings.get(network.offering);
    let (guest_type, is_shared) = (view.model.type_of(network.id), network.shared.is_some());
    let has_firewall = network.vpc.is_none() && guest_type == GuestType::Isolated;
    let fields = merge_objects([
        json!({
            "id": network.id,
            "name": network.name,
            "displaytext": network.display_text,
            "broadcastdomaintype": "Vlan",
            "traffictype": "Guest",
            "gateway": network.gateway.to_string(),
            "netmask": network.range.netmask().to_string(),
            "cidr": network.range.to_string(),
            "networkofferingid": network.offering,
            "networkofferingname": offering.map(|offering| &offering.name),
            "networkofferingdisplaytext": offering.map(|offering| &offering.display_text),
            "networkofferingconservemode": offering.is_none_or(|offering| offering.conserve_mode),
            "networkofferingavailability": offering.map(NetworkOffering::availability),
            "issystem": false,
            "state": if is_shared { "Setup" } else { network.state.name() },
            "related": network.id,
            "dns1": view.settings.config.dns.to_string(),
            "type": guest_type.name(),
            "acltype": acl_type(network),
            "service": offering.map(services),
            "networkdomain": network.domain,
            "physicalnetworkid": catalogue.physical_network,
            "restartrequired": false,
            "specifyvlan": is_shared,
            "specifyipranges": is_shared,
            "canusefordeploy": has_room(view.model, network),
            "ispersistent": false,
            "tags": view.tags(network.id),
        }),
        json!({
            "strechedl2subnet": false,
            "redundantrouter": offering.is_some_and(|offering| offering.redundant_router),
            "supportsvmautoscaling": false,
            "created": format_time(network.created),
            "receivedbytes": 0,
            "sentbytes": 0,
            "displaynetwork": view.root_admin.then_some(true),
            "details": view.root_admin.then(|| json!({})),
            "vlan": vlan.filter(|_| view.root_admin).map(|vlan| vlan.to_string()),
            "broadcasturi": vlan.filter(|_| view.root_admin).map(|vlan| format!("vlan://{vlan}")),
            "keepmacaddressonpublicnic": true,
            "egressdefaultpolicy": has_firewall.then(|| offering.is_some_and(|offering| offering.egress_allowed)),
            "publicmtu": 1500,
            "privatemtu": network.mtu.unwrap_or_else(|| view.model.guest_mtu()),
            "hasannotations": false,
            "ip4routing": offering.filter(|offering| offering.routed).map(|_| "Static"),
            "subdomainaccess": network.sharing_domain().map(|domain| domain.subdomains),
            "vpcid": network.vpc,
            "vpcname": view.model.vpc_of(network.id).map(|vpc| &vpc.name),
            "aclid": network.acl,
            "aclname": network.acl.and_then(|list| view.model.acl_lists.get(list)).map(|list| &list.name),
        }),
        view.zone(),
        network.sharing_domain().map_or_else(|| view.ownership(network.account), |with| view.domain(with.id)),
    ]);
    match guest_type {
        GuestType::L2 => without_fields(fields, &["gateway", "netmask", "cidr", "networkdomain"]),
        GuestType::Isolated | GuestType::Shared => fields,
    }
}
