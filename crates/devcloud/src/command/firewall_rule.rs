//! Firewall rules of public addresses. Egress rules share this code.

use std::fmt::Display;

use ipnet::Ipv4Net;
use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, merge_objects};
use super::response_fields::ResponseFields;
use super::rule_lifecycle::{self, Rule, rule_accessors};
use super::{AcceptedJob, Arguments, Call, Command, Entity, JobContext, JobKind, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{Direction, FirewallRule, Matcher, Model, PortRange, RuleConflict, RuleState, Service};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createFirewallRule",
        "Allows ingress traffic to a public address",
        JobKind::new("user.firewall.CreateFirewallRuleCmd"),
        &[
            Parameter::id("ipaddressid", Entity::PublicIpAddress).required(),
            Parameter::text("protocol").required(),
            Parameter::integer("startport"),
            Parameter::integer("endport"),
            Parameter::texts("cidrlist"),
            Parameter::integer("icmptype"),
            Parameter::integer("icmpcode"),
            Parameter::boolean("fordisplay"),
            Parameter::text("type"),
        ],
        create,
    )
    .locking_address("ipaddressid")
    .with_response(&RULE),
    Command::list(
        "listFirewallRules",
        "Lists firewall rules of public addresses",
        &[
            Parameter::id("id", Entity::FirewallRule),
            Parameter::id("ipaddressid", Entity::PublicIpAddress),
            Parameter::id("networkid", Entity::Network),
            Parameter::boolean("fordisplay"),
        ],
        |call| list_direction(call, Direction::Ingress),
    )
    .with_response(&RULE),
    Command::job(
        "updateFirewallRule",
        "Changes whether a firewall rule is shown",
        JobKind::new("user.firewall.UpdateFirewallRuleCmd"),
        &[Parameter::id("id", Entity::FirewallRule).required(), Parameter::boolean("fordisplay")],
        update,
    )
    .with_response(&RULE),
    Command::job(
        "deleteFirewallRule",
        "Deletes a firewall rule",
        JobKind::new("user.firewall.DeleteFirewallRuleCmd"),
        &[Parameter::id("id", Entity::FirewallRule).required()],
        |call| delete_rule(call, Direction::Ingress),
    ),
];

/// Response fields of a firewall rule, ingress or egress.
pub(super) const RULE: ResponseFields = ResponseFields::of(&[
    &["id", "protocol", "startport", "endport", "icmptype", "icmpcode", "ipaddressid", "ipaddress"],
    &["networkid", "state", "cidrlist", "destcidrlist", "traffictype", "tags:list", "fordisplay"],
])
.with_nested(&[("tags", &super::tag::TAG)]);

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let address = call.arguments.required_id("ipaddressid")?;
    let network = super::public_ip_address::network_of(call, address)?;
    if call.model.vpc_of(network).is_some() {
        super::network_offering::check_serves(call, network, address, Service::Firewall)?;
    }
    let matcher = matcher(call.arguments)?;
    if matcher == Matcher::All {
        return Err(ApiError::invalid("Protocol all is not supported in zone 1"));
    }
    let sources = parse_ranges(call.arguments, "cidrlist")?.unwrap_or_else(|| vec![anywhere()]);
    let rule = ingress_rule(call, (network, address), matcher, sources, None);
    Ok(create_rule(call, rule)?.opening_firewall(true))
}

/// Returns a new ingress rule, which is not saved yet. `opened_for` is the rule that it is created for, if any.
fn ingress_rule(
    call: &mut Call<'_>,
    (network, address): (Uuid, Uuid),
    matcher: Matcher,
    sources: Vec<Ipv4Net>,
    opened_for: Option<Uuid>,
) -> FirewallRule {
    FirewallRule {
        number: call.model.next_number(),
        id: call.model.next_id(),
        account: network_owner(call, network),
        network,
        direction: Direction::Ingress,
        address: Some(address),
        matcher,
        sources,
        destinations: Vec::new(),
        state: RuleState::Staged,
        opened_for,
    }
}

pub(super) fn network_owner(call: &Call<'_>, network: Uuid) -> Uuid {
    call.model.networks.get(network).map_or(call.caller.account, |network| network.account)
}

pub(super) fn anywhere() -> Ipv4Net {
    Ipv4Net::default()
}

/// Parses the traffic that a firewall rule matches from `protocol`, `startport`, `endport`, `icmptype` and `icmpcode`.
pub(super) fn matcher(arguments: &Arguments) -> Result<Matcher, ApiError> {
    let protocol = arguments.required_text("protocol")?.to_lowercase();
    let ports = match (arguments.integer("startport"), arguments.integer("endport")) {
        (None, None) => None,
        (first, last) => {
            let first = first.or(last).unwrap_or_default();
            Some(port_range(first, last.unwrap_or(first))?)
        }
    };
    let icmp = arguments.integer("icmptype").is_some() || arguments.integer("icmpcode").is_some();
    let icmp_value = |name: &str| -> Result<i16, ApiError> {
        let value = arguments.integer(name).unwrap_or(-1);
        let code = i16::try_from(value).ok().filter(|value| (-1..=255).contains(value));
        code.ok_or_else(|| ApiError::invalid(format!("Invalid {name}; should belong to [0-255] range")))
    };
    match protocol.as_str() {
        "tcp" | "udp" | "all" if icmp => {
            Err(ApiError::invalid("Can specify icmpCode and icmpType for ICMP protocol only"))
        }
        "tcp" => Ok(Matcher::Tcp(ports)),
        "udp" => Ok(Matcher::Udp(ports)),
        "icmp" if ports.is_some() => {
            Err(ApiError::invalid("Can't specify start/end port when protocol is ICMP"))
        }
        "icmp" => Ok(Matcher::Icmp { kind: icmp_value("icmptype")?, code: icmp_value("icmpcode")? }),
        "all" if ports.is_some() => {
            Err(ApiError::invalid("Can't specify start/end port when protocol is all"))
        }
        "all" => Ok(Matcher::All),
        other => Err(ApiError::invalid(format!("Protocol {other} is not supported in zone 1"))),
    }
}

pub(super) fn port_range(first: i64, last: i64) -> Result<PortRange, ApiError> {
    let port = |port: i64| {
        u16::try_from(port)
            .ok()
            .filter(|port| *port > 0)
            .ok_or_else(|| ApiError::invalid(format!("publicPort is an invalid value: {port}")))
    };
    let (first, last) = (port(first)?, port(last)?);
    PortRange::new(first, last).ok_or_else(|| ApiError::invalid("Start port can't be bigger than end port"))
}

/// Parses the address ranges of a list parameter. Returns `None` if it is absent or empty.
pub(super) fn parse_ranges(arguments: &Arguments, name: &str) -> Result<Option<Vec<Ipv4Net>>, ApiError> {
    let Some(texts) = arguments.texts(name).filter(|texts| !texts.is_empty()) else { return Ok(None) };
    let ranges = texts.iter().map(|text| {
        let address = text.parse::<std::net::Ipv4Addr>().map(Ipv4Net::from);
        address
            .or_else(|_| text.parse::<Ipv4Net>())
            .map(|range| range.trunc())
            .map_err(|_| ApiError::parameter(format!("Source CIDRs formatting error {text}")))
    });
    ranges.collect::<Result<_, _>>().map(Some)
}

impl Rule for FirewallRule {
    const DELETED_EARLY: &'static str = "Failed to create firewall rule";

    fn not_deleted(_: &dyn Display) -> String {
        "Failed to delete firewall rule".to_owned()
    }

    rule_accessors!(firewall_rules);
}

/// Saves a new rule unless it conflicts with another one, and returns the job that applies it.
pub(super) fn create_rule(call: &mut Call<'_>, rule: FirewallRule) -> Result<AcceptedJob, ApiError> {
    check_conflicts(call, &rule)?;
    let (id, network) = (rule.id, rule.network);
    call.model.firewall_rules.insert(rule);
    Ok(AcceptedJob::creating(id, "FirewallRule", OperationQueue::Network(network), move |job| async move {
        rule_lifecycle::apply::<FirewallRule>(&job, id, network).await?;
        job.firewall_rule_answer(id)
    }))
}

/// Checks that no other rule conflicts with this one.
pub(super) fn check_conflicts(call: &Call<'_>, rule: &FirewallRule) -> Result<(), ApiError> {
    let mut rules = call.model.firewall_rules.iter();
    let Some((old, clash)) = rules.find_map(|old| Some((old, rule.conflict_with(old)?))) else {
        return Ok(());
    };
    let protocol = rule.matcher.protocol();
    Err(match clash {
        RuleConflict::Ports(ports) => {
            let text = format!(
                "The range specified, {}, conflicts with rule FirewallRule \
                 {{\"id\":{},\"networkId\":{},\"purpose\":\"Firewall\",\"state\":\"{}\",\"uuid\":\"{}\"}} which has {ports}",
                rule.matcher.ports().map(|ports| ports.to_string()).unwrap_or_default(),
                old.number,
                call.model.networks.get(old.network).map_or(0, |network| network.number),
                old.state.name(),
                old.id
            );
            let error = ApiError::conflict(text);
            if rule.direction == Direction::Egress { error.with_cs_code(9999) } else { error }
        }
        RuleConflict::Everything => ApiError::conflict(format!(
            "There is already a firewall rule specified with protocol = {protocol} and no ports"
        )),
        RuleConflict::Icmp => ApiError::invalid(format!("New rule conflicts with existing rule: {}", old.id)),
    })
}

impl JobContext {
    fn firewall_rule_answer(&self, id: Uuid) -> Result<Value, ApiError> {
        self.render("firewallrule", |model| model.firewall_rules.get(id), view)
            .ok_or_else(|| ApiError::internal("Failed to create firewall rule"))
    }
}

pub(super) fn list_direction(call: &Call<'_>, direction: Direction) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    super::public_ip_address::check_ready_for(call, "firewall")?;
    let found = call.model.firewall_rules.iter().rev().filter(|rule| {
        rule.direction == direction
            && scope.includes(rule.account)
            && call.id_matches(rule.id)
            && call.tags_match(rule.id)
            && arguments.boolean("fordisplay") != Some(false)
            && call.keyword_matches(&[&rule.id.to_string(), rule.matcher.protocol()])
            && arguments.id("ipaddressid").is_none_or(|address| rule.address == Some(address))
            && arguments.id("networkid").is_none_or(|network| rule.network == network)
    });
    Listing::of("firewallrule", arguments, found, |rule| view(call.view(), rule))
}

// `fordisplay` is the only parameter, and rules are always shown here.
pub(super) fn update(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    Ok(AcceptedJob::new(
        None,
        OperationQueue::Unqueued,
        move |job| async move { job.firewall_rule_answer(id) },
    ))
}

pub(super) fn delete_rule(call: &mut Call<'_>, direction: Direction) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let rule = call.model.firewall_rules.get(id).filter(|rule| rule.direction == direction).cloned();
    let rule =
        rule.ok_or_else(|| ApiError::invalid(format!("Unable to find the firewall rule by id {id}")))?;
    Ok(rule_lifecycle::delete(call, rule))
}

/// Formats address ranges for a response.
pub(super) fn join_ranges(ranges: &[Ipv4Net]) -> String {
    ranges.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

fn view(view: View<'_>, rule: &FirewallRule) -> Value {
    let address = rule.address.and_then(|address| view.model.public_ip_addresses.get(address));
    let ports = rule.matcher.ports();
    let icmp = rule.matcher.icmp();
    merge_objects([json!({
        "id": rule.id,
        "protocol": rule.matcher.protocol(),
        "startport": ports.map(|ports| ports.first),
        "endport": ports.map(|ports| ports.last),
        "icmptype": icmp.map(|(kind, _)| kind),
        "icmpcode": icmp.map(|(_, code)| code),
        "ipaddressid": address.map(|address| address.id),
        "ipaddress": address.map(|address| address.address.to_string()),
        "networkid": rule.network,
        "state": rule.state.name(),
        "cidrlist": join_ranges(&rule.sources),
        "destcidrlist": join_ranges(&rule.destinations),
        "traffictype": rule.direction.name(),
        "tags": view.tags(rule.id),
        "fordisplay": view.root_admin.then_some(true),
    })])
}

/// Creates a firewall rule for a rule that has `openfirewall` set, unless an identical firewall rule exists.
pub(super) fn open_firewall_for(
    call: &mut Call<'_>,
    rule: Uuid,
    (network, address): (Uuid, Uuid),
    matcher: Matcher,
    sources: Vec<Ipv4Net>,
) -> Result<(), ApiError> {
    let identical = call.model.firewall_rules.iter().any(|old| {
        old.address == Some(address)
            && old.matcher == matcher
            && old.sources == sources
            && old.state != RuleState::Revoked
    });
    if identical {
        return Ok(());
    }
    let opened = ingress_rule(call, (network, address), matcher, sources, Some(rule));
    check_conflicts(call, &opened)?;
    call.model.firewall_rules.insert(opened);
    Ok(())
}

/// Sets the state of the firewall rules that were opened for another rule. Without a new state, removes them.
pub(super) fn update_opened_rules(model: &mut Model, rule: Uuid, state: Option<RuleState>) {
    let opened: Vec<Uuid> = model
        .firewall_rules
        .iter()
        .filter(|opened| opened.opened_for == Some(rule))
        .map(|opened| opened.id)
        .collect();
    for id in opened {
        match state {
            Some(state) => {
                if let Some(opened) = model.firewall_rules.edit(id) {
                    opened.state = state;
                }
            }
            None => {
                model.firewall_rules.remove(id);
                model.tags.remove(id);
            }
        }
    }
}
