//! Public IP addresses.

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, format_time, merge_objects};
use super::network::isolated_networks;
use super::response_fields::{OWNER_FIELDS, ResponseFields, ZONE_FIELDS};
use super::{AcceptedJob, Call, Command, Entity, JobKind, Listing, Parameter, vpc_address};
use crate::error::ApiError;
use crate::model::{AddressState, NetworkState, PublicIpAddress, Resource, Service};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "associateIpAddress",
        "Allocates a public address; the first one in a network or VPC is its source NAT address",
        JobKind::new("user.address.AssociateIPAddrCmd")
            .with_admin_class("admin.address.AssociateIPAddrCmdByAdmin"),
        &[
            Parameter::id("networkid", Entity::Network),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::id("vpcid", Entity::Vpc),
            Parameter::text("ipaddress"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        associate,
    )
    .with_response(&ADDRESS),
    Command::job(
        "disassociateIpAddress",
        "Releases a public address and deletes its rules",
        JobKind::new("user.address.DisassociateIPAddrCmd"),
        &[
            Parameter::id("id", Entity::PublicIpAddress),
            Parameter::text("ipaddress").with_description("the IP address, instead of the id"),
        ],
        disassociate,
    ),
    Command::change(
        "reserveIpAddress",
        "Reserves a free public address for an account",
        &[
            Parameter::id("id", Entity::PublicIpAddress).required().without_owner_check(),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        reserve,
    )
    .with_response(&ADDRESS),
    Command::change(
        "releaseIpAddress",
        "Ends the reservation of a public address",
        &[Parameter::id("id", Entity::PublicIpAddress).required()],
        release_reserved,
    ),
    Command::list(
        "listPublicIpAddresses",
        "Lists public addresses",
        &[
            Parameter::id("id", Entity::PublicIpAddress),
            Parameter::text("ipaddress"),
            Parameter::id("associatednetworkid", Entity::Network),
            Parameter::id("networkid", Entity::Nothing),
            Parameter::id("vpcid", Entity::Vpc),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::boolean("allocatedonly"),
            Parameter::boolean("issourcenat"),
            Parameter::boolean("isstaticnat"),
            Parameter::boolean("forloadbalancing"),
            Parameter::boolean("forvirtualnetwork"),
            Parameter::text("state"),
            Parameter::boolean("fordisplay"),
            Parameter::boolean("forprovider"),
            Parameter::boolean("forsystemvms"),
            Parameter::id("physicalnetworkid", Entity::Infrastructure),
            Parameter::boolean("retrieveonlyresourcecount"),
        ],
        list,
    )
    .with_response(&ADDRESS),
];

const ADDRESS: ResponseFields = ResponseFields::of(&[
    OWNER_FIELDS,
    ZONE_FIELDS,
    &["id", "ipaddress", "allocated", "issourcenat", "forvirtualnetwork", "isstaticnat", "issystem"],
    &["associatednetworkid", "associatednetworkname", "networkid", "state", "physicalnetworkid", "tags:list"],
    &["isportable", "hasrules", "forsystemvms", "hasannotations", "virtualmachineid", "virtualmachinename"],
    &[
        "virtualmachinedisplayname",
        "virtualmachinetype",
        "vmipaddress",
        "fordisplay",
        "forprovider",
        "vlanid",
        "vlanname",
        "vpcid",
        "vpcname",
    ],
])
.with_nested(&[("tags", &super::tag::TAG)]);

pub(super) fn no_free_address() -> ApiError {
    ApiError::capacity(4320, "Unable to find available public IP addresses: Insufficient address capacity")
}

fn associate(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let account = call.owner()?;
    let wanted = match arguments.text("ipaddress") {
        None => None,
        Some(text) => {
            let address =
                text.parse().map_err(|_| ApiError::invalid(format!("Invalid IP address {text}")))?;
            Some(address)
        }
    };
    if let Some(vpc) = arguments.id("vpcid") {
        return vpc_address::associate(call, vpc, wanted, false);
    }
    let network = match (arguments.id("networkid"), arguments.id("zoneid")) {
        (Some(network), _) => network,
        (None, Some(_)) => {
            let mut mine = isolated_networks(call, account);
            match (mine.next(), mine.next()) {
                (Some(only), None) => only.id,
                (Some(_), Some(_)) => {
                    return Err(ApiError::invalid("Account has more than one isolated Network in the zone"));
                }
                (None, _) => {
                    let owner = call.model.accounts.get(account);
                    return Err(ApiError::invalid(format!(
                        "Account name={} domain={} doesn't have virtual networks in zone={}",
                        owner.map_or("", |owner| &owner.name),
                        call.model.domain_name(owner.and_then(|owner| owner.domain)),
                        call.catalogue().zone_name
                    )));
                }
            }
        }
        (None, None) => {
            return Err(ApiError::invalid(
                "Unable to figure out zone to assign IP to. Please specify either zoneId, or networkId, or vpcId in the call",
            ));
        }
    };
    if let Some(vpc) = call.model.vpc_of(network).map(|vpc| vpc.id) {
        return vpc_address::associate(call, vpc, wanted, true);
    }
    let offering = call.model.offering_of(network);
    if offering.is_some_and(|offering| !offering.services.contains(&Service::SourceNat)) {
        return Err(ApiError::invalid(
            "In zone of type Advanced ip address can be associated only to the network of guest type Isolated with the SourceNat enabled",
        ));
    }
    let owner = call.model.networks.get(network).map_or(account, |network| network.account);
    call.check_limit(owner, Resource::PublicAddresses, 1)?;
    let taken = call.model.take_address(owner, Some(network), wanted, call.now);
    let id = taken.ok_or_else(no_free_address)?;
    Ok(AcceptedJob::creating(id, "IpAddress", OperationQueue::Network(network), move |job| async move {
        let settings = job.core.settings();
        let (admin, account) = (job.caller.root_admin, job.caller.account);
        // Rendered before the state changes, because CloudStack returns the state `Allocating` in the job's result.
        let answer = job
            .core
            .change(|model, _| {
                let context = View { model, settings: &settings, root_admin: admin, account };
                // The address may have been released with its network or account, and allocated to another one.
                let taken = |address: &&PublicIpAddress| {
                    address.state == AddressState::Allocating && address.network == Some(network)
                };
                let address = model.public_ip_addresses.get(id).filter(taken);
                let address = address
                    .ok_or_else(|| ApiError::internal("Failed to assign IP address: it was given back"))?;
                let answer = view(context, address);
                if let Some(address) = model.public_ip_addresses.edit(id) {
                    address.state = AddressState::Allocated;
                }
                model.router_changed(network);
                Ok(answer)
            })
            .await?;
        if let Err(error) = job.core.apply_rules(network).await {
            job.core
                .change(|model, _| {
                    let address = model.public_ip_addresses.get(id);
                    if address.is_some_and(|address| address.network == Some(network)) {
                        model.release(id);
                        model.router_changed(network);
                    }
                    Ok(())
                })
                .await?;
            return Err(ApiError::internal(format!("Failed to assign IP address: {error}")));
        }
        Ok(json!({ "ipaddress": answer }))
    }))
}

/// Finds an address by `id` or `ipaddress`. Addresses of other accounts are found only by `id`, and refused later.
fn requested_address(call: &Call<'_>) -> Result<Uuid, ApiError> {
    if let Some(id) = call.arguments.id("id") {
        return Ok(id);
    }
    let Some(wanted) = call.arguments.text("ipaddress") else {
        return Err(ApiError::invalid("Please specify the id or the ipaddress of the address"));
    };
    let mut all = call.model.public_ip_addresses.iter();
    let found = all.find(|address| {
        address.address.to_string() == wanted && address.account.is_some_and(|owner| call.may_use(owner))
    });
    found
        .map(|address| address.id)
        .ok_or_else(|| ApiError::invalid(format!("Unable to find ip address {wanted}")))
}

fn disassociate(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = requested_address(call)?;
    let address = call.model.public_ip_addresses.get(id);
    let address = address.ok_or_else(|| ApiError::invalid("Unable to find ip address by id"))?;
    if address.state == AddressState::Free {
        return Err(ApiError::internal("The address is not allocated"));
    }
    let (network, vpc, account) = (address.network, address.vpc, address.account);
    let queue = network.map_or(OperationQueue::Unqueued, OperationQueue::Network);
    Ok(AcceptedJob::new(Some(("IpAddress", Some(id))), queue, move |job| async move {
        let network = job
            .core
            .change(|model, _| {
                // The address may have been released while this job was queued, and allocated to another network.
                let address = model.public_ip_addresses.get(id).filter(|address| {
                    address.state != AddressState::Free
                        && address.vpc == vpc
                        && (vpc.is_some() || address.network == network)
                        && address.account == account
                });
                let address = address.ok_or_else(|| ApiError::internal("The address is not allocated"))?;
                let network = address.network.and_then(|network| model.networks.get(network));
                let raised = network.is_some_and(|network| network.state != NetworkState::Allocated);
                if address.source_nat && (raised || vpc.is_some()) {
                    return Err(ApiError::internal(
                        "ip address is used for source nat purposes and can not be disassociated.",
                    ));
                }
                let network = address.network;
                model.release(id);
                if let Some(network) = network {
                    model.router_changed(network);
                }
                Ok(network)
            })
            .await?;
        if let Some(network) = network {
            let applied = job.core.apply_rules(network).await;
            applied
                .map_err(|error| ApiError::internal(format!("Failed to disassociate IP address: {error}")))?;
        }
        Ok(json!({ "success": true }))
    }))
}

fn address_by_id<'a>(call: &'a Call<'_>, id: Uuid) -> Result<&'a PublicIpAddress, ApiError> {
    let address = call.model.public_ip_addresses.get(id);
    address.ok_or_else(|| ApiError::invalid(format!("Unable to find IP address by ID={id}")))
}

fn reserve(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let (id, owner) = (call.arguments.required_id("id")?, call.owner()?);
    let &PublicIpAddress { state, account, address, .. } = address_by_id(call, id)?;
    match state {
        AddressState::Reserved if account == Some(owner) => {}
        AddressState::Reserved => {
            return Err(ApiError::invalid(
                "Unable to reserve a IP because it has already been reserved for another account.",
            ));
        }
        AddressState::Free => {
            call.check_limit(owner, Resource::PublicAddresses, 1)?;
            call.model.take_address(owner, None, Some(address), call.now);
            if let Some(address) = call.model.public_ip_addresses.edit(id) {
                address.state = AddressState::Reserved;
            }
        }
        other => return Err(ApiError::invalid(format!("Unable to reserve a IP in {} state.", other.name()))),
    }
    Ok(json!({ "ipaddress": view(call.view(), address_by_id(call, id)?) }))
}

fn release_reserved(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = call.arguments.required_id("id")?;
    let address = address_by_id(call, id)?;
    if address.network.or(address.vpc).is_some() {
        return Err(ApiError::invalid(
            "Unable to release a public IP in Allocated state, please use disassociateIpAddress instead",
        ));
    }
    if let Some(owner) = address.account {
        call.check_may_use(owner)?;
        call.model.release(id);
    }
    Ok(json!({ "success": true }))
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    if let Some(network) =
        arguments.id("associatednetworkid").and_then(|network| call.model.networks.get(network))
    {
        call.check_may_use(network.account)?;
    }
    let state = arguments.text("state");
    let wants_free = state.is_some_and(|state| state.eq_ignore_ascii_case("Free"));
    let allocated_only = arguments.boolean("allocatedonly").unwrap_or(true) && !wants_free;
    let found = call.model.public_ip_addresses.iter().filter(|address| {
        let seen = match address.account {
            Some(_) if address.state == AddressState::Reserved && allocated_only && state.is_none() => false,
            Some(owner) => scope.includes(owner),
            None => !allocated_only && !address.is_hidden(),
        };
        let balanced = || call.model.load_balancer_rules.iter().any(|rule| rule.address == address.id);
        seen && call.id_matches(address.id)
            && call.tags_match(address.id)
            && call.keyword_matches(&[&address.address.to_string()])
            && arguments.text("ipaddress").is_none_or(|wanted| wanted == address.address.to_string())
            && arguments.id("associatednetworkid").is_none_or(|network| address.network == Some(network))
            && arguments.id("vpcid").is_none_or(|vpc| address.vpc == Some(vpc))
            && arguments.boolean("issourcenat").is_none_or(|wanted| wanted == address.source_nat)
            && arguments.boolean("isstaticnat").is_none_or(|wanted| wanted == address.static_nat.is_some())
            && arguments.boolean("forloadbalancing").is_none_or(|wanted| wanted == balanced())
            && state.is_none_or(|wanted| wanted.eq_ignore_ascii_case(address.state.name()))
            && arguments.boolean("fordisplay") != Some(false)
            && arguments.boolean("forprovider") != Some(true)
            && arguments.boolean("forsystemvms") != Some(true)
            && arguments
                .id("physicalnetworkid")
                .is_none_or(|wanted| wanted == call.catalogue().physical_network)
    });
    Listing::of("publicipaddress", arguments, found, |address| view(call.view(), address))
}

pub(super) fn view(view: View<'_>, address: &PublicIpAddress) -> Value {
    let catalogue = &view.settings.catalogue;
    let network = address.network.and_then(|network| view.model.networks.get(network));
    let machine = address
        .static_nat
        .as_ref()
        .and_then(|nat| Some((nat, view.model.virtual_machines.get(nat.virtual_machine)?)));
    merge_objects([
        json!({
            "id": address.id,
            "ipaddress": address.address.to_string(),
            "allocated": address.allocated.map(format_time),
            "issourcenat": address.source_nat,
            "forvirtualnetwork": true,
            "isstaticnat": address.static_nat.is_some(),
            "issystem": false,
            "associatednetworkid": network.map(|network| network.id),
            "associatednetworkname": network.map(|network| &network.name),
            "networkid": catalogue.public_network,
            "state": address.state.name(),
            "physicalnetworkid": catalogue.physical_network,
            "tags": view.tags(address.id),
            "isportable": false,
            "hasrules": view.model.has_rules(address.id),
            "vpcid": address.vpc,
            "vpcname": address.vpc.and_then(|vpc| view.model.vpcs.get(vpc)).map(|vpc| &vpc.name),
            "forsystemvms": false,
            "forprovider": false,
            "fordisplay": view.root_admin.then_some(true),
            "vlanid": view.root_admin.then(|| catalogue.built_in_id("public vlan", "1")),
            "vlanname": view.root_admin.then_some("vlan://untagged"),
            "hasannotations": false,
        }),
        machine.map_or(Value::Null, |(nat, machine)| {
            json!({
                "virtualmachineid": machine.id,
                "virtualmachinename": machine.name,
                "virtualmachinedisplayname": machine.display_name,
                "virtualmachinetype": "User",
                "vmipaddress": nat.guest.to_string(),
            })
        }),
        view.zone(),
        address.account.map_or(Value::Null, |account| view.ownership(account)),
    ])
}

/// Network of a public address, for rules on it.
pub(super) fn network_of(call: &Call<'_>, address: Uuid) -> Result<Uuid, ApiError> {
    let address =
        call.model.public_ip_addresses.get(address).filter(|address| address.state != AddressState::Free);
    let address = address.ok_or_else(ApiError::unknown_address)?;
    address.network.ok_or_else(|| {
        ApiError::invalid(
            "Unable to create firewall rule; IP is not associated with any network, or with a vpc",
        )
    })
}

/// Checks that the address in a list of rules is allocated, and that the caller may use it.
pub(super) fn check_ready_for(call: &Call<'_>, rules: &str) -> Result<(), ApiError> {
    let address = call.arguments.id("ipaddressid").and_then(|id| call.model.public_ip_addresses.get(id));
    let Some(address) = address else { return Ok(()) };
    match address.account.filter(|_| address.state == AddressState::Allocated) {
        Some(owner) => call.check_may_use(owner),
        None => Err(ApiError::invalid(format!(
            "Ip address id={} not ready for {rules} rules yet",
            address.number
        ))),
    }
}
