//! Networks. A new network is only a record. Its router starts with the first machine.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use serde_json::{Value, json};
use uuid::Uuid;

use super::call::Scope;
use super::network_view::{NETWORK, acl_type, has_room, view, vlan};
use super::security_group::membership;
use super::{AcceptedJob, Call, Command, Entity, JobKind, Listing, Parameter, shared_network};
use crate::catalogue::range_of;
use crate::config::Networking;
use crate::driver::NetworkDomain;
use crate::error::ApiError;
use crate::model::{GuestType, Network, NetworkState, Resource, Service, Shared};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::change(
        "createNetwork",
        "Creates a network; its router starts with the first machine",
        &[
            Parameter::text("name").required(),
            Parameter::id("networkofferingid", Entity::NetworkOffering).required(),
            Parameter::id("zoneid", Entity::Zone).required(),
            Parameter::text("displaytext"),
            Parameter::text("gateway"),
            Parameter::text("netmask"),
            Parameter::text("startip"),
            Parameter::text("endip"),
            Parameter::text("vlan"),
            Parameter::text("networkdomain"),
            Parameter::id("vpcid", Entity::Vpc),
            Parameter::id("aclid", Entity::AclList).with_description("ACL list of a tier"),
            Parameter::text("acltype")
                .with_description("Account; for a shared network also Domain, its default"),
            Parameter::boolean("subdomainaccess"),
            Parameter::id("physicalnetworkid", Entity::Infrastructure),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        create,
    )
    .refusing_parameters(&[
        "dns1",
        "dns2",
        "associatednetworkid",
        "cidrsize",
        "externalid",
        "ip6cidr",
        "ip6dns1",
        "ip6dns2",
        "ip6gateway",
        "isolatedpvlan",
        "privatemtu",
        "publicmtu",
        "routerip",
        "routeripv6",
        "sourcenatipaddress",
        "startipv6",
        "endipv6",
    ])
    .with_response(&NETWORK),
    Command::list(
        "listNetworks",
        "Lists networks",
        &[
            Parameter::id("id", Entity::Network),
            Parameter::text("name"),
            Parameter::text("type"),
            Parameter::text("traffictype"),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::id("networkofferingid", Entity::NetworkOffering),
            Parameter::boolean("canusefordeploy"),
            Parameter::boolean("issystem"),
            Parameter::boolean("restartrequired"),
            Parameter::boolean("forvpc"),
            Parameter::boolean("specifyipranges"),
            Parameter::text("acltype"),
            Parameter::text("vlan"),
            Parameter::id("physicalnetworkid", Entity::Infrastructure),
            Parameter::id("vpcid", Entity::Vpc),
            Parameter::texts("supportedservices"),
            Parameter::boolean("displaynetwork"),
            Parameter::text("networkfilter")
                .with_description("Account, Domain, AccountDomain, Shared or All"),
            Parameter::boolean("retrieveonlyresourcecount"),
        ],
        list,
    )
    .with_response(&NETWORK),
    Command::job(
        "restartNetwork",
        "Reapplies the configuration of a network's router",
        JobKind::new("user.network.RestartNetworkCmd"),
        &[
            Parameter::id("id", Entity::Network).required(),
            Parameter::boolean("cleanup")
                .with_description("replaces the router instead of only reconfiguring it"),
        ],
        restart,
    ),
    Command::job(
        "deleteNetwork",
        "Deletes a network without machines, with its addresses and rules",
        JobKind::new("user.network.DeleteNetworkCmd"),
        &[Parameter::id("id", Entity::Network).required(), Parameter::boolean("forced")],
        delete,
    ),
];

fn create(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let name = call.arguments.required_text("name")?.to_owned();
    let offering = call.arguments.required_id("networkofferingid")?;
    let vpc = call.arguments.id("vpcid");
    let is_shared =
        call.model.network_offerings.get(offering).is_some_and(|it| it.guest_type == GuestType::Shared);
    let (account, (gateway, range), shared) = if is_shared {
        super::network_offering::check_usable(call, offering, vpc.is_some())?;
        let request = shared_network::request(call)?;
        (request.owner, (request.gateway, request.range), Some(request.shared))
    } else {
        let account = call.owner()?;
        check_no_shared_parameters(call)?;
        super::network_offering::check_usable(call, offering, vpc.is_some())?;
        (account, chosen_range(call)?, None)
    };
    let display_text = call.arguments.text("displaytext").unwrap_or(&name).to_owned();
    let domain = call.arguments.network_domain()?;
    let wanted = NewNetwork { name, display_text, offering, gateway, range, domain, vpc, shared };
    let network = insert_network(call, account, wanted)?;
    let network =
        call.model.networks.get(network).ok_or_else(|| ApiError::internal("The network is gone"))?;
    Ok(json!({ "network": view(call.view(), network) }))
}

/// Checks that the call has no parameter that only a shared network takes.
fn check_no_shared_parameters(call: &Call<'_>) -> Result<(), ApiError> {
    if call.arguments.text("vlan").is_some() {
        return Err(ApiError::invalid(
            "Only support L2, Shared or Isolated networks with specifyVlan: this offering has it not",
        ));
    }
    if !call.text_matches("acltype", "Account") {
        return Err(ApiError::invalid("AclType should be Account for network of type Isolated"));
    }
    Ok(())
}

struct NewNetwork {
    name: String,
    display_text: String,
    offering: Uuid,
    gateway: Ipv4Addr,
    range: Ipv4Net,
    domain: Option<NetworkDomain>,
    vpc: Option<Uuid>,
    shared: Option<Shared>,
}

/// Checks that the zone has isolated networks.
pub(super) fn has_isolated_networks(networking: Networking) -> Result<(), ApiError> {
    match networking {
        Networking::Advanced => Ok(()),
        Networking::SecurityGroups => Err(ApiError::invalid(
            "Only shared or L2 guest network can be created in security group enabled zone",
        )),
        Networking::Basic => Err(ApiError::invalid(
            "For zone of type Basic only offerings of guestType Shared with disabled SourceNat service are allowed",
        )),
    }
}

fn insert_network(call: &mut Call<'_>, account: Uuid, wanted: NewNetwork) -> Result<Uuid, ApiError> {
    let networking = call.settings.config.networking;
    let is_l2 =
        call.model.network_offerings.get(wanted.offering).is_some_and(|it| it.guest_type == GuestType::L2);
    if wanted.shared.is_none() {
        if !(is_l2 && networking == Networking::SecurityGroups) {
            has_isolated_networks(networking)?;
        }
        call.check_limit(account, Resource::Networks, 1)?;
    }
    let vpc = wanted.vpc.and_then(|vpc| call.model.vpcs.get(vpc)).cloned();
    let domain = match wanted.domain.or_else(|| Some(vpc.as_ref()?.domain.clone())) {
        Some(domain) => domain,
        None => call.model.default_network_domain(account)?,
    };
    let id = call.model.next_id();
    let number = call.model.next_number();
    let network = Network {
        number,
        id,
        account,
        name: wanted.name,
        display_text: wanted.display_text,
        offering: wanted.offering,
        range: wanted.range,
        gateway: wanted.gateway,
        domain,
        state: NetworkState::Allocated,
        created: call.now,
        revision: 0,
        vpc: wanted.vpc,
        acl: wanted.vpc.and(call.arguments.id("aclid")),
        router_addresses: Vec::new(),
        mtu: Some(call.model.guest_mtu()),
        shared: wanted.shared,
    };
    if let Some(vpc) = &vpc {
        super::tier::check_new(call, vpc, &network)?;
    }
    call.model.networks.insert(network);
    Ok(id)
}

/// Returns an account's isolated networks, including tiers.
pub(super) fn isolated_networks<'a>(call: &'a Call<'_>, account: Uuid) -> impl Iterator<Item = &'a Network> {
    let own = call.model.networks.iter().filter(move |network| network.account == account);
    own.filter(|network| call.model.type_of(network.id) == GuestType::Isolated)
}

/// Returns the network for a machine without `networkids`. That is a network with security groups if the zone or the
/// call has groups, and otherwise the account's only isolated network, or a new one.
pub(super) fn default_network(call: &mut Call<'_>, account: Uuid) -> Result<Uuid, ApiError> {
    let needs_groups = call.settings.config.networking == Networking::SecurityGroups;
    if needs_groups || membership::names_ids(call) {
        let found = call.model.networks.iter().find(|network| {
            call.model.has_security_groups(network.id)
                && call.model.may_join(account, network)
                && has_room(call.model, network)
        });
        if found.is_some() || needs_groups {
            let zone = call.catalogue().zone_id;
            return found.map(|network| network.id).ok_or_else(|| {
                ApiError::invalid(format!("No network with security enabled is found in zone id={zone}"))
            });
        }
    }
    let mine: Vec<Uuid> = isolated_networks(call, account).map(|network| network.id).collect();
    match mine.as_slice() {
        [only] => Ok(*only),
        [] => {
            let offerings = &call.model.network_offerings;
            let offering = offerings.iter().find(|offering| offering.required && offering.enabled);
            let offering = offering.map(|offering| offering.id).ok_or_else(|| {
                ApiError::invalid(
                    "Unable to find network offering with availability=Required to create a network",
                )
            })?;
            let name =
                call.model.accounts.get(account).map(|account| account.name.clone()).unwrap_or_default();
            let (gateway, range) = default_range(call);
            let name = format!("{name}-network");
            insert_network(
                call,
                account,
                NewNetwork {
                    display_text: name.clone(),
                    name,
                    offering,
                    gateway,
                    range,
                    domain: None,
                    vpc: None,
                    shared: None,
                },
            )
        }
        _ => {
            let owner = call.model.accounts.get(account);
            let (name, number) = owner.map_or(("", 0), |owner| (owner.name.as_str(), owner.number));
            let shown = json!({ "accountName": name, "id": number, "uuid": account });
            Err(ApiError::invalid(format!(
                "More than 1 default Isolated networks are found for account Account [{shown}]; please specify networkIds"
            )))
        }
    }
}

fn default_range(call: &Call<'_>) -> (Ipv4Addr, Ipv4Net) {
    let range = call.settings.config.guest_range;
    (range.hosts().next().unwrap_or(range.network()), range)
}

/// Parses `gateway` and `netmask`; `None` if the call names no range.
pub(super) fn named_range(call: &Call<'_>) -> Result<Option<(Ipv4Addr, Ipv4Net)>, ApiError> {
    let arguments = call.arguments;
    let (gateway, netmask) = match (arguments.text("gateway"), arguments.text("netmask")) {
        (None, None) if arguments.text("startip").is_none() => return Ok(None),
        (Some(gateway), Some(netmask)) => (gateway, netmask),
        _ => {
            return Err(ApiError::invalid(
                "StartIp/endIp/gateway/netmask are required when create network: gateway and netmask go together",
            ));
        }
    };
    let gateway: Ipv4Addr = gateway.parse().map_err(|_| ApiError::invalid("Invalid gateway"))?;
    let netmask: Ipv4Addr = netmask.parse().map_err(|_| ApiError::invalid("Invalid netmask"))?;
    // CloudStack refuses an invalid netmask with the same text as a network or broadcast address.
    let edge = || ApiError::invalid("Invalid gateway IP provided. Either the IP is broadcast or network IP.");
    let range = range_of(gateway, netmask).ok_or_else(edge)?;
    if gateway == range.network() || gateway == range.broadcast() {
        return Err(edge());
    }
    Ok(Some((gateway, range)))
}

/// Returns the gateway and the range of a new isolated network.
fn chosen_range(call: &Call<'_>) -> Result<(Ipv4Addr, Ipv4Net), ApiError> {
    let Some((gateway, range)) = named_range(call)? else { return Ok(default_range(call)) };
    if !is_private(range) {
        return Err(ApiError::invalid(format!(
            "Virtual Guest Cidr {range} is not RFC 1918 or 6598 compliant"
        )));
    }
    let shortest = call.settings.config.shortest_guest_prefix;
    if range.prefix_len() < shortest && !call.caller.root_admin {
        return Err(ApiError::invalid(format!("Cidr size can't be less than {shortest}")));
    }
    Ok((gateway, range))
}

pub(super) fn is_private(range: Ipv4Net) -> bool {
    [
        (Ipv4Addr::new(10, 0, 0, 0), 8),
        (Ipv4Addr::new(172, 16, 0, 0), 12),
        (Ipv4Addr::new(192, 168, 0, 0), 16),
        (Ipv4Addr::new(100, 64, 0, 0), 10),
    ]
    .into_iter()
    .any(|(network, prefix)| Ipv4Net::new_assert(network, prefix).contains(&range))
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    let by_name = call.settings.differences().finds_networks_by_name;
    let found = call.model.networks.iter().rev().filter(|network| {
        is_listed(call, &scope, network)
            && call.id_matches(network.id)
            && (!by_name || call.name_matches(&network.name))
            && call.keyword_matches(&[&network.name])
            && call.tags_match(network.id)
            && (call.text_matches("type", call.model.type_of(network.id).name())
                || call.text_matches("type", "all"))
            && call.text_matches("traffictype", "Guest")
            && arguments.id("networkofferingid").is_none_or(|offering| offering == network.offering)
            && arguments.boolean("issystem") != Some(true)
            && arguments.boolean("restartrequired") != Some(true)
            && arguments.boolean("forvpc").is_none_or(|wanted| wanted == network.vpc.is_some())
            && arguments.id("vpcid").is_none_or(|vpc| network.vpc == Some(vpc))
            && arguments.boolean("specifyipranges").is_none_or(|wanted| wanted == network.shared.is_some())
            && call.text_matches("acltype", acl_type(network))
            && arguments.boolean("displaynetwork") != Some(false)
            && [acl_type(network), "AccountDomain", "All"]
                .iter()
                .any(|kind| call.text_matches("networkfilter", kind))
            && arguments.text("vlan").is_none_or(|wanted| has_vlan(network, wanted))
            && arguments
                .id("physicalnetworkid")
                .is_none_or(|physical| physical == call.catalogue().physical_network)
            && arguments
                .boolean("canusefordeploy")
                .is_none_or(|wanted| wanted == has_room(call.model, network))
            && arguments.texts("supportedservices").is_none_or(|wanted| has_services(call, network, wanted))
    });
    Listing::of("network", arguments, found, |network| view(call.view(), network))
}

/// Returns true if a list for these accounts shows the network: it is their own, or their domain shares it.
fn is_listed(call: &Call<'_>, scope: &Scope, network: &Network) -> bool {
    let may_join = |account: &Uuid| call.model.may_join(*account, network);
    match scope {
        _ if network.sharing_domain().is_none() => scope.includes(network.account),
        Scope::Account(account) => may_join(account),
        Scope::Several(accounts) => {
            call.caller.root_admin || accounts.iter().chain([&call.caller.account]).any(may_join)
        }
        Scope::Everyone => true,
    }
}

fn has_vlan(network: &Network, wanted: &str) -> bool {
    vlan(network).is_some_and(|own| own.to_string() == wanted)
}

fn has_services(call: &Call<'_>, network: &Network, wanted: &[String]) -> bool {
    let services = call.model.network_offerings.get(network.offering).map(|offering| &offering.services);
    let has = |service| services.is_some_and(|services| services.contains(&service));
    wanted.iter().all(|wanted| Service::named(wanted).is_some_and(has))
}

fn restart(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let cleanup = call.arguments.boolean("cleanup") == Some(true);
    Ok(AcceptedJob::new(Some(("Network", None)), OperationQueue::Network(id), move |job| async move {
        let is_ready =
            |network: &Network| network.state == NetworkState::Implemented || network.shared.is_some();
        if !job.core.read(|model| model.networks.get(id).is_some_and(is_ready)) {
            return Err(ApiError::invalid(
                "Network is not in the right state to be restarted. Correct states are: Implemented, Setup",
            ));
        }
        job.core
            .restart_router(id, cleanup)
            .await
            .map_err(|error| ApiError::internal(format!("Failed to restart network: {error}")))?;
        Ok(json!({ "success": true }))
    }))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let forced = call.arguments.boolean("forced") == Some(true);
    Ok(AcceptedJob::new(Some(("Network", None)), OperationQueue::Network(id), move |job| async move {
        if forced && !job.caller.root_admin {
            return Err(ApiError::invalid(
                "Delete network with 'forced' option can only be called by root admins",
            ));
        }
        job.core.remove_network(id).await?;
        Ok(json!({ "success": true }))
    }))
}
