//! Load balancer rules.

use std::fmt::Display;

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, merge_objects};
use super::firewall_rule::{anywhere, network_owner, open_firewall_for, parse_ranges, update_opened_rules};
use super::port_forwarding_rule::conflict;
use super::response_fields::{OWNER_FIELDS, ResponseFields, ZONE_FIELDS};
use super::rule_lifecycle::{self, Rule, rule_accessors};
use super::vpc_address::{network_for_rule, opens_firewall};
use super::{AcceptedJob, Arguments, Call, Command, Entity, JobContext, JobKind, Listing, Parameter};
use crate::driver::{Algorithm, Protocol};
use crate::error::ApiError;
use crate::model::{LoadBalancerRule, Matcher, Model, PortRange, RuleState, Service};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createLoadBalancerRule",
        "Distributes the traffic to a public port over several machines",
        JobKind::new("user.loadbalancer.CreateLoadBalancerRuleCmd"),
        &[
            Parameter::text("algorithm").required(),
            Parameter::text("name").required(),
            Parameter::integer("privateport").required(),
            Parameter::integer("publicport").required(),
            Parameter::id("publicipid", Entity::PublicIpAddress),
            Parameter::id("networkid", Entity::Network),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::text("protocol"),
            Parameter::text("description").length(4096),
            Parameter::boolean("openfirewall").with_description(
                "also opens the firewall for the public port (the default outside of VPCs)",
            ),
            Parameter::texts("cidrlist"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::boolean("fordisplay"),
        ],
        create,
    )
    .locking_address("publicipid")
    .with_response(&RULE),
    Command::list(
        "listLoadBalancerRules",
        "Lists load balancer rules",
        &[
            Parameter::id("id", Entity::LoadBalancerRule),
            Parameter::text("name"),
            Parameter::id("publicipid", Entity::PublicIpAddress),
            Parameter::id("networkid", Entity::Network),
            Parameter::id("virtualmachineid", Entity::VirtualMachine),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::boolean("fordisplay"),
        ],
        list,
    )
    .with_response(&RULE),
    Command::job(
        "updateLoadBalancerRule",
        "Changes a load balancer rule",
        JobKind::new("user.loadbalancer.UpdateLoadBalancerRuleCmd"),
        &[
            Parameter::id("id", Entity::LoadBalancerRule).required(),
            Parameter::text("name"),
            Parameter::text("algorithm"),
            Parameter::text("description").length(4096),
            Parameter::text("protocol"),
            Parameter::texts("cidrlist"),
        ],
        update,
    )
    .with_response(&RULE),
    Command::job(
        "deleteLoadBalancerRule",
        "Deletes a load balancer rule",
        JobKind::new("user.loadbalancer.DeleteLoadBalancerRuleCmd"),
        &[Parameter::id("id", Entity::LoadBalancerRule).required()],
        delete,
    ),
];

const RULE: ResponseFields = ResponseFields::of(&[
    OWNER_FIELDS,
    ZONE_FIELDS,
    &["id", "name", "description", "publicipid", "publicip", "publicport", "privateport", "algorithm"],
    &["networkid", "cidrlist", "state", "protocol", "tags:list", "fordisplay"],
])
.with_nested(&[("tags", &super::tag::TAG)]);

fn algorithm(name: &str) -> Result<Algorithm, ApiError> {
    match name {
        "roundrobin" => Ok(Algorithm::RoundRobin),
        "leastconn" => Ok(Algorithm::LeastConn),
        "source" => Ok(Algorithm::Source),
        other => Err(ApiError::parameter(format!("Invalid algorithm: {other}"))),
    }
}

/// Parses a protocol in lower case. The router's load balancer supports only TCP.
fn load_balancer_protocol(name: &str) -> Result<Protocol, ApiError> {
    match name {
        "tcp" | "tcp-proxy" => Ok(Protocol::Tcp),
        "udp" | "ssl" => Err(ApiError::invalid(format!(
            "Protocol {name} is not supported by this zone's load balancer; use tcp or tcp-proxy"
        ))),
        other => Err(ApiError::invalid(format!("Protocol {other} is not supported by LB Provider"))),
    }
}

/// Joins the checked ranges of `cidrlist` for storage.
fn source_list(arguments: &Arguments) -> Option<String> {
    arguments.texts("cidrlist").filter(|list| !list.is_empty()).map(|list| list.join(" "))
}

fn port(call: &Call<'_>, name: &str, shown: &str) -> Result<u16, ApiError> {
    let port = call.arguments.integer(name).unwrap_or_default();
    let legal = u16::try_from(port).ok().filter(|port| *port > 0);
    legal.ok_or_else(|| ApiError::invalid(format!("{shown} is an invalid value: {port}")))
}

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let algorithm = algorithm(arguments.required_text("algorithm")?)?;
    let Some(address) = arguments.id("publicipid") else {
        return Err(ApiError::invalid(
            "publicipid is required: this zone does not allocate addresses for load balancers automatically",
        ));
    };
    let opens = opens_firewall(call, address)?;
    let network = network_for_rule(call, address, "load balancer rule")?;
    super::network_offering::check_serves(call, network, address, Service::Lb)?;
    if call.model.public_ip_addresses.get(address).is_some_and(|address| address.static_nat.is_some()) {
        return Err(ApiError::invalid("Can't use ip with static nat enabled for load balancing"));
    }
    let named_protocol = arguments.text("protocol").map(str::to_lowercase);
    let protocol = named_protocol.as_deref().map_or(Ok(Protocol::Tcp), load_balancer_protocol)?;
    let (public_port, private_port) =
        (port(call, "publicport", "publicPort")?, port(call, "privateport", "privatePort")?);
    let wanted = PortRange { first: public_port, last: public_port };
    if let Some(holder) = call.model.port_user(address, protocol, wanted, None) {
        return Err(conflict(call, network, wanted, &holder).with_cs_code(9999));
    }
    let id = call.model.next_id();
    let allowed = parse_ranges(arguments, "cidrlist")?;
    if opens {
        let allowed = allowed.unwrap_or_else(|| vec![anywhere()]);
        open_firewall_for(call, id, (network, address), Matcher::Tcp(Some(wanted)), allowed)?;
    }
    let rule = LoadBalancerRule {
        number: call.model.next_number(),
        id,
        account: network_owner(call, network),
        network,
        address,
        name: arguments.required_text("name")?.to_owned(),
        description: arguments.text("description").map(str::to_owned),
        public_port,
        private_port,
        algorithm,
        protocol,
        named_protocol,
        source_list: source_list(arguments),
        members: Vec::new(),
        stickiness: Vec::new(),
        state: RuleState::Staged,
        assigned: false,
    };
    call.model.load_balancer_rules.insert(rule);
    let job =
        AcceptedJob::creating(id, "FirewallRule", OperationQueue::Network(network), move |job| async move {
            rule_lifecycle::apply::<LoadBalancerRule>(&job, id, network).await?;
            job.load_balancer_answer(id)
        });
    Ok(job.opening_firewall(opens))
}

impl Rule for LoadBalancerRule {
    const DELETED_EARLY: &'static str = "Failed to create load balancer rule";

    fn not_deleted(error: &dyn Display) -> String {
        format!("Failed to delete load balancer: {error}")
    }

    rule_accessors!(load_balancer_rules);

    fn restore(self, model: &mut Model) {
        let id = self.id;
        if let Some(rule) = model.load_balancer_rules.edit(id) {
            *rule = self;
        }
        update_opened_rules(model, id, Some(RuleState::Active));
    }
}

impl JobContext {
    fn load_balancer_answer(&self, id: Uuid) -> Result<Value, ApiError> {
        self.render("loadbalancer", |model| model.load_balancer_rules.get(id), view)
            .ok_or_else(|| ApiError::internal("The load balancer rule is gone"))
    }
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    let found = call.model.load_balancer_rules.iter().filter(|rule| {
        scope.includes(rule.account)
            && call.id_matches(rule.id)
            && call.name_matches(&rule.name)
            && call.keyword_matches(&[&rule.name])
            && call.tags_match(rule.id)
            && arguments.boolean("fordisplay") != Some(false)
            && arguments.id("publicipid").is_none_or(|address| rule.address == address)
            && arguments.id("networkid").is_none_or(|network| rule.network == network)
            && arguments
                .id("virtualmachineid")
                .is_none_or(|machine| rule.members.iter().any(|member| member.virtual_machine == machine))
    });
    Listing::of("loadbalancerrule", arguments, found, |rule| view(call.view(), rule))
}

pub(super) fn network_of(call: &Call<'_>, id: Uuid) -> Result<Uuid, ApiError> {
    let rule = call.model.load_balancer_rules.get(id);
    rule.map(|rule| rule.network)
        .ok_or_else(|| ApiError::invalid(format!("Unable to find load balancer rule: {id}")))
}

/// Changes a rule and its router. If the router refuses the change, restores the rule and returns an error that begins with
/// `failure`.
pub(super) async fn change_rule(
    job: &JobContext,
    id: Uuid,
    network: Uuid,
    failure: &str,
    change: impl FnOnce(&mut Model) -> Result<(), ApiError>,
) -> Result<(), ApiError> {
    let core = &job.core;
    let before = core.read(|model| model.load_balancer_rules.get(id).cloned());
    core.change(|model, _| {
        change(model)?;
        model.router_changed(network);
        Ok(())
    })
    .await?;
    let Err(error) = core.apply_rules(network).await else { return Ok(()) };
    core.change(|model, _| {
        if let (Some(rule), Some(before)) = (model.load_balancer_rules.edit(id), before) {
            *rule = before;
        }
        model.router_changed(network);
        Ok(())
    })
    .await?;
    Err(ApiError::internal(format!("{failure}: {error}")))
}

fn update(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let id = arguments.required_id("id")?;
    let network = network_of(call, id)?;
    let new_algorithm = arguments.text("algorithm").map(algorithm).transpose()?;
    let text = |name: &str| arguments.text(name).map(str::to_owned);
    let (name, description) = (text("name"), text("description"));
    let named_protocol = text("protocol").map(|name| name.to_lowercase());
    let protocol = named_protocol.as_deref().map(load_balancer_protocol).transpose()?;
    parse_ranges(arguments, "cidrlist")?;
    let allowed = source_list(arguments).filter(|_| call.settings.differences().updates_balancer_sources);
    Ok(AcceptedJob::changing_rule(id, network, move |job| async move {
        change_rule(&job, id, network, "Failed to update load balancer rule", |model| {
            let not_found = || ApiError::invalid(format!("Unable to find load balancer rule: {id}"));
            let rule = model.load_balancer_rules.edit(id).ok_or_else(not_found)?;
            rule.algorithm = new_algorithm.unwrap_or(rule.algorithm);
            if let Some(name) = name {
                rule.name = name;
            }
            rule.description = description.or(rule.description.take());
            rule.protocol = protocol.unwrap_or(rule.protocol);
            rule.named_protocol = named_protocol.or(rule.named_protocol.take());
            rule.source_list = allowed.or(rule.source_list.take());
            Ok(())
        })
        .await?;
        job.load_balancer_answer(id)
    }))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let rule = call.model.load_balancer_rules.get(id).cloned();
    let rule = rule.ok_or_else(|| ApiError::invalid(format!("Unable to find load balancer rule: {id}")))?;
    Ok(rule_lifecycle::delete(call, rule))
}

fn view(view: View<'_>, rule: &LoadBalancerRule) -> Value {
    let address = view.model.public_ip_addresses.get(rule.address);
    merge_objects([
        json!({
            "id": rule.id,
            "name": rule.name,
            "description": rule.description,
            "publicipid": rule.address,
            "publicip": address.map(|address| address.address.to_string()),
            "publicport": rule.public_port.to_string(),
            "privateport": rule.private_port.to_string(),
            "algorithm": match rule.algorithm {
                Algorithm::RoundRobin => "roundrobin",
                Algorithm::LeastConn => "leastconn",
                Algorithm::Source => "source",
            },
            "networkid": rule.network,
            "cidrlist": rule.source_list,
            "state": rule.state_name(),
            "protocol": rule.named_protocol,
            "tags": view.tags(rule.id),
            "fordisplay": view.root_admin.then_some(true),
        }),
        view.zone(),
        view.ownership(rule.account),
    ])
}
