//! IP forwarding rules: open ports of an address with static NAT.

use std::fmt::Display;

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, merge_objects};
use super::firewall_rule::{anywhere, network_owner, open_firewall_for, parse_ranges, port_range};
use super::port_forwarding_rule::{RULE, matcher, protocol};
use super::rule_lifecycle::{self, Rule, rule_accessors};
use super::{AcceptedJob, Call, Command, CommonParameters, Entity, JobContext, JobKind, Listing, Parameter};
use crate::driver::Protocol;
use crate::error::ApiError;
use crate::model::{IpForwardingRule, RuleState};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createIpForwardingRule",
        "Opens ports of an address with static NAT",
        JobKind::new("user.nat.CreateIpForwardingRuleCmd"),
        &[
            Parameter::id("ipaddressid", Entity::PublicIpAddress).required(),
            Parameter::text("protocol").required(),
            Parameter::integer("startport").required(),
            Parameter::integer("endport"),
            Parameter::texts("cidrlist"),
            Parameter::boolean("openfirewall")
                .with_description("also opens the firewall for the ports (the default)"),
        ],
        create,
    )
    .locking_address("ipaddressid")
    .with_response(&RULE),
    Command::list(
        "listIpForwardingRules",
        "Lists IP forwarding rules",
        &[
            Parameter::id("id", Entity::IpForwardingRule),
            Parameter::id("ipaddressid", Entity::PublicIpAddress),
            Parameter::id("virtualmachineid", Entity::VirtualMachine),
        ],
        list,
    )
    .with_response(&RULE)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::job(
        "deleteIpForwardingRule",
        "Deletes an IP forwarding rule",
        JobKind::new("user.nat.DeleteIpForwardingRuleCmd"),
        &[Parameter::id("id", Entity::IpForwardingRule).required()],
        delete,
    ),
];

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let address = arguments.required_id("ipaddressid")?;
    let network = super::public_ip_address::network_of(call, address)?;
    let machine = call.model.public_ip_addresses.get(address).and_then(|address| address.static_nat.clone());
    let machine = machine
        .ok_or_else(|| {
            ApiError::conflict("Can't do static nat on ip address: static NAT is not enabled on it")
        })?
        .virtual_machine;
    let first = arguments.integer("startport").unwrap_or_default();
    let ports = port_range(first, arguments.integer("endport").unwrap_or(first))?;
    let protocol = protocol(call)?;
    let old = call.model.ip_forwarding_rules.iter().find(|old| {
        old.address == address
            && old.protocol == protocol
            && old.state != RuleState::Revoked
            && old.ports.overlaps(ports)
    });
    if let Some(old) = old {
        return Err(ApiError::conflict(format!(
            "The range specified, {ports}, conflicts with rule {} which has {}",
            old.id, old.ports
        )));
    }
    let id = call.model.next_id();
    let opens = super::vpc_address::opens_firewall(call, address)?;
    if opens {
        let allowed = parse_ranges(arguments, "cidrlist")?.unwrap_or_else(|| vec![anywhere()]);
        open_firewall_for(call, id, (network, address), matcher(protocol, ports), allowed)?;
    }
    let rule = IpForwardingRule {
        number: call.model.next_number(),
        id,
        account: network_owner(call, network),
        network,
        address,
        virtual_machine: machine,
        protocol,
        ports,
        state: RuleState::Staged,
    };
    call.model.ip_forwarding_rules.insert(rule);
    let job = AcceptedJob::creating(id, "FirewallRule", OperationQueue::Network(network), move |job| {
        apply(job, id, network)
    });
    Ok(job.opening_firewall(opens))
}

impl Rule for IpForwardingRule {
    const DELETED_EARLY: &'static str = "The IP forwarding rule is gone";
    const REFUSED: &'static str = "Error in creating ip forwarding rule on the domr";

    fn not_deleted(error: &dyn Display) -> String {
        format!("Failed to delete IP forwarding rule: {error}")
    }

    rule_accessors!(ip_forwarding_rules);
}

async fn apply(job: JobContext, id: Uuid, network: Uuid) -> Result<Value, ApiError> {
    let active = rule_lifecycle::apply::<IpForwardingRule>(&job, id, network).await?;
    job.render("ipforwardingrule", |model| model.ip_forwarding_rules.get(id).filter(|_| active), view)
        .ok_or_else(|| ApiError::internal("The IP forwarding rule is gone"))
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    let found = call.model.ip_forwarding_rules.iter().filter(|rule| {
        scope.includes(rule.account)
            && call.id_matches(rule.id)
            && arguments.id("ipaddressid").is_none_or(|address| rule.address == address)
            && arguments.id("virtualmachineid").is_none_or(|machine| rule.virtual_machine == machine)
    });
    Listing::of("ipforwardingrule", arguments, found, |rule| view(call.view(), rule))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let rule = call.model.ip_forwarding_rules.get(id).cloned();
    let rule = rule.ok_or_else(|| ApiError::invalid(format!("Unable to find rule by id {id}")))?;
    Ok(rule_lifecycle::delete(call, rule))
}

fn view(view: View<'_>, rule: &IpForwardingRule) -> Value {
    let address = view.model.public_ip_addresses.get(rule.address);
    let machine = view.model.virtual_machines.get(rule.virtual_machine);
    let guest = address.and_then(|address| address.static_nat.as_ref()).map(|nat| nat.guest.to_string());
    let (first, last) = (rule.ports.first.to_string(), rule.ports.last.to_string());
    merge_objects([json!({
        "id": rule.id,
        "privateport": first,
        "privateendport": last,
        "protocol": if rule.protocol == Protocol::Udp { "udp" } else { "tcp" },
        "publicport": first,
        "publicendport": last,
        "virtualmachineid": rule.virtual_machine,
        "virtualmachinename": machine.map(|machine| &machine.name),
        "virtualmachinedisplayname": machine.map(|machine| &machine.display_name),
        "ipaddressid": rule.address,
        "ipaddress": address.map(|address| address.address.to_string()),
        "state": rule.state.name(),
        "cidrlist": "",
        "tags": view.tags(rule.id),
        "vmguestip": guest,
        "networkid": rule.network,
        "fordisplay": view.root_admin.then_some(true),
    })])
}
