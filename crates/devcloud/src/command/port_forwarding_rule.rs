//! Port forwarding rules.

use std::fmt::Display;

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, merge_objects};
use super::firewall_rule::{anywhere, join_ranges, network_owner, open_firewall_for, parse_ranges};
use super::response_fields::ResponseFields;
use super::rule_lifecycle::{self, Rule, rule_accessors};
use super::vpc_address::{network_for_rule, opens_firewall};
use super::{AcceptedJob, Call, Command, Entity, JobContext, JobKind, Listing, Parameter};
use crate::driver::Protocol;
use crate::error::ApiError;
use crate::model::{MachineState, Matcher, PortForwardingRule, PortRange, PortUser, RuleState, Service};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createPortForwardingRule",
        "Forwards ports of a public address to a machine",
        JobKind::new("user.firewall.CreatePortForwardingRuleCmd"),
        &[
            Parameter::id("ipaddressid", Entity::PublicIpAddress).required(),
            Parameter::integer("privateport").required(),
            Parameter::text("protocol").required(),
            Parameter::integer("publicport").required(),
            Parameter::id("virtualmachineid", Entity::VirtualMachine).required(),
            Parameter::integer("privateendport"),
            Parameter::integer("publicendport"),
            Parameter::id("networkid", Entity::Network),
            Parameter::text("vmguestip"),
            Parameter::texts("cidrlist"),
            Parameter::boolean("openfirewall").with_description(
                "also opens the firewall for the public ports (the default outside of VPCs)",
            ),
            Parameter::boolean("fordisplay"),
        ],
        create,
    )
    .locking_address("ipaddressid")
    .with_response(&RULE),
    Command::list(
        "listPortForwardingRules",
        "Lists port forwarding rules",
        &[
            Parameter::id("id", Entity::PortForwardingRule),
            Parameter::id("ipaddressid", Entity::PublicIpAddress),
            Parameter::id("networkid", Entity::Network),
            Parameter::boolean("fordisplay"),
        ],
        list,
    )
    .with_response(&RULE),
    Command::job(
        "updatePortForwardingRule",
        "Changes the target or the sources of a port forwarding rule",
        JobKind::new("user.firewall.UpdatePortForwardingRuleCmd"),
        &[
            Parameter::id("id", Entity::PortForwardingRule).required(),
            Parameter::integer("privateport"),
            Parameter::integer("privateendport"),
            Parameter::id("virtualmachineid", Entity::VirtualMachine),
            Parameter::text("vmguestip"),
            Parameter::texts("cidrlist"),
            Parameter::boolean("fordisplay"),
        ],
        update,
    )
    .with_response(&RULE),
    Command::job(
        "deletePortForwardingRule",
        "Deletes a port forwarding rule",
        JobKind::new("user.firewall.DeletePortForwardingRuleCmd"),
        &[Parameter::id("id", Entity::PortForwardingRule).required()],
        delete,
    ),
];

/// Response fields of a port forwarding rule or an IP forwarding rule.
pub(super) const RULE: ResponseFields = ResponseFields::of(&[
    &["id", "privateport", "privateendport", "protocol", "publicport", "publicendport", "virtualmachineid"],
    &["virtualmachinename", "virtualmachinedisplayname", "ipaddressid", "ipaddress", "state", "cidrlist"],
    &["tags:list", "vmguestip", "networkid", "fordisplay"],
])
.with_nested(&[("tags", &super::tag::TAG)]);

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let address = arguments.required_id("ipaddressid")?;
    if arguments.texts("cidrlist").is_some() && !call.settings.differences().forwards_have_sources {
        return Err(ApiError::invalid(
            "Parameter cidrList is deprecated; if you need to open firewall rule for the specific cidr, please refer to \
             createFirewallRule command",
        ));
    }
    let opens = opens_firewall(call, address)?;
    let network = network_for_rule(call, address, "port forwarding rule")?;
    super::network_offering::check_serves(call, network, address, Service::PortForwarding)?;
    if call.model.public_ip_addresses.get(address).is_some_and(|address| address.static_nat.is_some()) {
        return Err(ApiError::invalid("Unable to create port forwarding rule; ip has static nat enabled"));
    }
    let protocol = protocol(call)?;
    let public = requested_ports(call, "publicport", "publicendport", "publicPort")?;
    let private = requested_ports(call, "privateport", "privateendport", "privatePort")?;
    if public.len() != private.len() {
        return Err(ApiError::invalid("Source port and destination port ranges should be of equal sizes."));
    }
    if public.len() > 1 && public.first != private.first {
        return Err(ApiError::invalid("Private port start should be equal to public port start"));
    }
    let machine_id = arguments.required_id("virtualmachineid")?;
    let machine = call.model.virtual_machines.get(machine_id);
    let machine = machine.ok_or_else(|| ApiError::invalid("Invalid user vm"))?;
    if matches!(machine.state, MachineState::Destroyed | MachineState::Expunging) {
        return Err(ApiError::invalid(format!(
            "Invalid user vm: {}",
            call.model.describe_machine(machine_id)
        )));
    }
    let guest = guest_address(machine, network, arguments.text("vmguestip"))?;
    let allowed = parse_ranges(arguments, "cidrlist")?;
    let wanted = allowed.as_deref().unwrap_or_default();
    if let Some(holder) = call.model.port_user(address, protocol, public, Some(wanted)) {
        return Err(conflict(call, network, public, &holder));
    }
    let id = call.model.next_id();
    if opens {
        let matcher = matcher(protocol, public);
        open_firewall_for(
            call,
            id,
            (network, address),
            matcher,
            allowed.clone().unwrap_or_else(|| vec![anywhere()]),
        )?;
    }
    let rule = PortForwardingRule {
        number: call.model.next_number(),
        id,
        account: network_owner(call, network),
        network,
        address,
        protocol,
        public,
        private,
        virtual_machine: machine_id,
        guest,
        sources: allowed.unwrap_or_default(),
        state: RuleState::Staged,
    };
    call.model.port_forwarding_rules.insert(rule);
    let job =
        AcceptedJob::creating(id, "FirewallRule", OperationQueue::Network(network), move |job| async move {
            rule_lifecycle::apply::<PortForwardingRule>(&job, id, network).await?;
            job.port_forwarding_answer(id)
        });
    Ok(job.opening_firewall(opens))
}

/// Parses `protocol`, which is `tcp` or `udp`.
pub(super) fn protocol(call: &Call<'_>) -> Result<Protocol, ApiError> {
    match call.arguments.required_text("protocol")?.to_lowercase().as_str() {
        "tcp" => Ok(Protocol::Tcp),
        "udp" => Ok(Protocol::Udp),
        other => Err(ApiError::invalid(format!("Protocol {other} is not supported in zone 1"))),
    }
}

/// Traffic that the firewall has to allow for a forwarding rule.
pub(super) fn matcher(protocol: Protocol, ports: PortRange) -> Matcher {
    match protocol {
        Protocol::Udp => Matcher::Udp(Some(ports)),
        _ => Matcher::Tcp(Some(ports)),
    }
}

/// Finds the guest address that receives the traffic: the NIC's primary address, or the secondary one that the call
/// names.
fn guest_address(
    machine: &crate::model::VirtualMachine,
    network: Uuid,
    wanted: Option<&str>,
) -> Result<std::net::Ipv4Addr, ApiError> {
    let nic = machine
        .nic_in(network)
        .ok_or_else(|| ApiError::invalid("Vm doesn't belong to network associated with ipAddress"))?;
    let Some(text) = wanted else { return Ok(nic.address) };
    nic.addresses().find(|address| address.to_string() == text).ok_or_else(|| {
        ApiError::invalid(format!("Invalid ip address {text}, it is not the machine's in this network"))
    })
}

/// Parses a port range from two parameters. The second one defaults to the first. Port 0 is valid, as in CloudStack.
fn requested_ports(call: &Call<'_>, first: &str, last: &str, shown: &str) -> Result<PortRange, ApiError> {
    let port = |port: i64| {
        u16::try_from(port).map_err(|_| ApiError::invalid(format!("{shown} is an invalid value: {port}")))
    };
    let first = call.arguments.integer(first).unwrap_or_default();
    let last = call.arguments.integer(last).unwrap_or(first);
    PortRange::new(port(first)?, port(last)?)
        .ok_or_else(|| ApiError::invalid("Start port can't be bigger than end port"))
}

/// Error 537, with CloudStack's description of the rule that uses the port.
pub(super) fn conflict(call: &Call<'_>, network: Uuid, wanted: PortRange, holder: &PortUser) -> ApiError {
    ApiError::conflict(format!(
        "The range specified, {wanted}, conflicts with rule FirewallRule \
         {{\"id\":{},\"networkId\":{},\"purpose\":\"{}\",\"state\":\"{}\",\"uuid\":\"{}\"}} which has {}",
        holder.number,
        call.model.networks.get(network).map_or(0, |network| network.number),
        holder.purpose,
        holder.state,
        holder.id,
        holder.ports
    ))
}

impl Rule for PortForwardingRule {
    const DELETED_EARLY: &'static str = "Failed to apply port forwarding rule";

    fn not_deleted(_: &dyn Display) -> String {
        "Failed to delete port forwarding rule".to_owned()
    }

    rule_accessors!(port_forwarding_rules);
}

impl JobContext {
    fn port_forwarding_answer(&self, id: Uuid) -> Result<Value, ApiError> {
        self.render("portforwardingrule", |model| model.port_forwarding_rules.get(id), view)
            .ok_or_else(|| ApiError::internal("Failed to apply port forwarding rule"))
    }
}

// Newest first, like the server.
fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    super::public_ip_address::check_ready_for(call, "port forwarding")?;
    let found = call.model.port_forwarding_rules.iter().rev().filter(|rule| {
        scope.includes(rule.account)
            && call.id_matches(rule.id)
            && call.tags_match(rule.id)
            && arguments.boolean("fordisplay") != Some(false)
            && call.keyword_matches(&[&rule.id.to_string()])
            && arguments.id("ipaddressid").is_none_or(|address| rule.address == address)
            && arguments.id("networkid").is_none_or(|network| rule.network == network)
    });
    Listing::of("portforwardingrule", arguments, found, |rule| view(call.view(), rule))
}

fn update(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let id = arguments.required_id("id")?;
    let not_found = move || ApiError::invalid(format!("Unable to find port forwarding rule by id {id}"));
    let before = call.model.port_forwarding_rules.get(id).cloned().ok_or_else(not_found)?;
    let mut changed = before.clone();
    if arguments.integer("privateport").is_some() {
        changed.private = requested_ports(call, "privateport", "privateendport", "privatePort")?;
        if arguments.integer("privateendport").is_none() {
            let last = changed.private.first.saturating_add(before.public.last - before.public.first);
            changed.private = PortRange { last, ..changed.private };
        }
        if changed.private.len() != changed.public.len() {
            return Err(ApiError::invalid(
                "Source port and destination port ranges should be of equal sizes.",
            ));
        }
    }
    let machine_id = arguments.id("virtualmachineid").unwrap_or(before.virtual_machine);
    if arguments.id("virtualmachineid").is_some() || arguments.text("vmguestip").is_some() {
        let machine = call.model.virtual_machines.get(machine_id);
        let machine = machine.ok_or_else(|| ApiError::invalid("Invalid user vm"))?;
        changed.virtual_machine = machine.id;
        changed.guest = guest_address(machine, before.network, arguments.text("vmguestip"))?;
    }
    if call.settings.differences().forwards_have_sources
        && let Some(sources) = parse_ranges(arguments, "cidrlist")?
    {
        changed.sources = sources;
    }
    let network = before.network;
    Ok(AcceptedJob::new(None, OperationQueue::Network(network), move |job| async move {
        let core = &job.core;
        let put = |rule: PortForwardingRule| {
            core.change(move |model, _| {
                let state = model.port_forwarding_rules.get(id).ok_or_else(not_found)?.state;
                *model.port_forwarding_rules.edit(id).ok_or_else(not_found)? =
                    PortForwardingRule { state, ..rule };
                model.router_changed(network);
                Ok(())
            })
        };
        put(changed).await?;
        if let Err(error) = core.apply_rules(network).await {
            put(before).await?;
            return Err(ApiError::internal(format!("Failed to update port forwarding rule: {error}")));
        }
        job.port_forwarding_answer(id)
    }))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let rule = call.model.port_forwarding_rules.get(id).cloned();
    let rule = rule.ok_or_else(|| ApiError::invalid(format!("Unable to find rule by id {id}")))?;
    Ok(rule_lifecycle::delete(call, rule))
}

fn view(view: View<'_>, rule: &PortForwardingRule) -> Value {
    let address = view.model.public_ip_addresses.get(rule.address);
    let machine = view.model.virtual_machines.get(rule.virtual_machine);
    let network = view.model.networks.get(rule.network);
    merge_objects([json!({
        "id": rule.id,
        "privateport": rule.private.first.to_string(),
        "privateendport": rule.private.last.to_string(),
        "protocol": match rule.protocol {
            Protocol::Udp => "udp",
            _ => "tcp",
        },
        "publicport": rule.public.first.to_string(),
        "publicendport": rule.public.last.to_string(),
        "virtualmachineid": rule.virtual_machine,
        "virtualmachinename": machine.map(|machine| &machine.name),
        "virtualmachinedisplayname": machine.map(|machine| &machine.display_name),
        "ipaddressid": rule.address,
        "ipaddress": address.map(|address| address.address.to_string()),
        "state": rule.state.name(),
        "cidrlist": join_ranges(&rule.sources),
        "tags": view.tags(rule.id),
        "vmguestip": rule.guest.to_string(),
        "networkid": rule.network,
        "networkname": network.map(|network| &network.name),
        "fordisplay": view.root_admin.then_some(true),
    })])
}
