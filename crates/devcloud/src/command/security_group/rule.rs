//! Rules of security groups. As in CloudStack, the job checks the parameters of a new rule.

use serde_json::{Value, json};
use uuid::Uuid;

use super::{outline, requested_group};
use crate::command::call::{View, merge_objects};
use crate::command::response_fields::ResponseFields;
use crate::command::{AcceptedJob, Arguments, Call, Command, Entity, JobKind, Parameter};
use crate::driver::Ports;
use crate::error::ApiError;
use crate::model::{Direction, Peer, SecurityGroup, SecurityGroupRule, Traffic};
use crate::queues::OperationQueue;

pub(in crate::command) const COMMANDS: &[Command] = &[
    Command::job(
        "authorizeSecurityGroupIngress",
        "Lets the members of a security group accept traffic from ranges or from the members of groups",
        JobKind::new("user.securitygroup.AuthorizeSecurityGroupIngressCmd"),
        NEW_RULE,
        |call| authorize(call, Direction::Ingress),
    )
    .with_response(&RULE),
    Command::job(
        "authorizeSecurityGroupEgress",
        "Lets the members of a security group send traffic; the first such rule forbids all other traffic",
        JobKind::new("user.securitygroup.AuthorizeSecurityGroupEgressCmd"),
        NEW_RULE,
        |call| authorize(call, Direction::Egress),
    )
    .with_response(&RULE),
    Command::job(
        "revokeSecurityGroupIngress",
        "Removes an ingress rule of a security group",
        JobKind::new("user.securitygroup.RevokeSecurityGroupIngressCmd"),
        &[Parameter::id("id", Entity::SecurityGroupRule).required()],
        |call| revoke(call, Direction::Ingress),
    ),
    Command::job(
        "revokeSecurityGroupEgress",
        "Removes an egress rule of a security group",
        JobKind::new("user.securitygroup.RevokeSecurityGroupEgressCmd"),
        &[Parameter::id("id", Entity::SecurityGroupRule).required()],
        |call| revoke(call, Direction::Egress),
    ),
];

const NEW_RULE: &[Parameter] = &[
    Parameter::id("securitygroupid", Entity::SecurityGroup),
    Parameter::text("securitygroupname"),
    Parameter::text("protocol").with_description("tcp, udp, icmp, all or a number; all by default"),
    Parameter::integer("startport"),
    Parameter::integer("endport"),
    Parameter::integer("icmptype"),
    Parameter::integer("icmpcode"),
    Parameter::texts("cidrlist"),
    Parameter::map("usersecuritygrouplist").with_description("groups, each with account and group"),
    Parameter::text("account"),
    Parameter::id("domainid", Entity::Domain),
    Parameter::project(),
];

/// Response fields of a rule.
pub(super) const RULE: ResponseFields = ResponseFields::of(&[
    &["ruleid", "protocol", "startport", "endport", "icmptype", "icmpcode"],
    &["cidr", "securitygroupname", "account", "tags"],
])
.with_nested(&[("tags", &crate::command::tag::TAG)]);

/// Returns the word for a direction in field names and texts.
fn word(direction: Direction) -> &'static str {
    match direction {
        Direction::Ingress => "ingress",
        Direction::Egress => "egress",
    }
}

fn authorize(call: &mut Call<'_>, direction: Direction) -> Result<AcceptedJob, ApiError> {
    let group = requested_group(call, "securitygroupid", "securitygroupname")?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(
        Some(("SecurityGroup", Some(group))),
        OperationQueue::Unqueued,
        move |job| async move {
            let answer = job.change_as_caller(&arguments, |call| add_rules(call, group, direction)).await?;
            job.core.try_refresh_filters().await;
            Ok(answer)
        },
    ))
}

/// Adds the rules that the group lacks, and renders the group with only these rules.
fn add_rules(call: &mut Call<'_>, id: Uuid, direction: Direction) -> Result<Value, ApiError> {
    let group = call.model.security_groups.get(id).cloned();
    let group =
        group.ok_or_else(|| ApiError::invalid(format!("Unable to find security group by id {id}")))?;
    let peers = requested_peers(call, &group)?;
    let traffic = requested_traffic(call.arguments)?;
    let mut added = Vec::new();
    for peer in peers {
        let wanted = (direction, traffic, peer);
        if call.model.rules_of_group(id).any(|rule| (rule.direction, rule.traffic, rule.peer) == wanted) {
            continue;
        }
        let (number, rule_id) = (call.model.next_number(), call.model.next_id());
        let rule = SecurityGroupRule { number, id: rule_id, group: id, direction, traffic, peer };
        added.push(view(call.view(), &rule));
        call.model.security_group_rules.insert(rule);
    }
    let word = word(direction);
    if added.is_empty() {
        return Err(ApiError::internal(format!("Failed to authorize security group {word} rule(s)")));
    }
    let rules = json!({ format!("{word}rule"): added });
    Ok(json!({ "securitygroup": merge_objects([outline(call.view(), &group), rules]) }))
}

/// Returns the groups and the ranges that the call names. The groups have to be in the domain of `own`.
fn requested_peers(call: &Call<'_>, own: &SecurityGroup) -> Result<Vec<Peer>, ApiError> {
    let (ranges, groups) = (call.arguments.texts("cidrlist"), call.arguments.map("usersecuritygrouplist"));
    if ranges.is_none() && groups.is_empty() {
        return Err(ApiError::invalid(
            "At least one cidr or at least one security group needs to be specified",
        ));
    }
    let domain = call.model.accounts.get(own.account).and_then(|owner| owner.domain);
    let groups = groups.iter().map(|entry| {
        let (Some(account), Some(group)) = (entry.get("account"), entry.get("group")) else {
            return Err(ApiError::invalid(
                "Invalid user group specified, fields 'group' and 'account' cannot be null",
            ));
        };
        let owner = call.model.account_in(domain, account).ok_or_else(|| {
            ApiError::invalid(format!(
                "Nonexistent account: {account} when trying to authorize security group rule"
            ))
        })?;
        let found = call.model.security_group_named(owner.id, group).ok_or_else(|| {
            let domain = domain.and_then(|id| call.model.domains.get(id)).map_or(1, |domain| domain.number);
            ApiError::invalid(format!(
                "Nonexistent group {group} for account {account}/{domain} is given, unable to authorize security \
                 group rule."
            ))
        })?;
        Ok(Peer::Group(found.id))
    });
    let ranges = ranges.unwrap_or_default().iter().map(|text| {
        text.parse().map(Peer::Range).map_err(|_| ApiError::invalid(format!("Invalid cidr {text}")))
    });
    groups.chain(ranges).collect()
}

fn requested_traffic(arguments: &Arguments) -> Result<Traffic, ApiError> {
    let protocol = arguments.text("protocol").unwrap_or("all").trim().to_lowercase();
    let ports = (arguments.integer("startport"), arguments.integer("endport"));
    let (kind, code) = (arguments.integer("icmptype"), arguments.integer("icmpcode"));
    match protocol.as_str() {
        "all" if ports == (None, None) => Ok(Traffic::All),
        "all" => Err(ApiError::invalid("Cannot specify startPort or endPort without specifying protocol")),
        "tcp" => port_range(ports).map(Traffic::Tcp),
        "udp" => port_range(ports).map(Traffic::Udp),
        "icmp" => icmp(kind, code),
        other => match other.parse() {
            Ok(1) => icmp(kind.or(Some(-1)), code.or(Some(-1))),
            Ok(number) => Ok(Traffic::Numbered(number)),
            Err(_) => Err(ApiError::invalid(format!("Invalid protocol {other}"))),
        },
    }
}

/// Formats an optional number as CloudStack's texts do.
fn shown(number: Option<i64>) -> String {
    number.map_or("null".to_owned(), |number| number.to_string())
}

fn port_range(ports: (Option<i64>, Option<i64>)) -> Result<Ports, ApiError> {
    let (Some(start), Some(end)) = ports else {
        return Err(ApiError::invalid(format!(
            "Invalid port range specified, startPort = {}, endPort = {}",
            shown(ports.0),
            shown(ports.1)
        )));
    };
    match (u16::try_from(start), u16::try_from(end)) {
        (Ok(0), Ok(0)) => Ok(Ports { first: 0, last: u16::MAX }),
        (Ok(first), Ok(last)) if first <= last => Ok(Ports { first, last }),
        _ => Err(ApiError::invalid(format!("Invalid port range {start}:{end}"))),
    }
}

/// Checks an ICMP type and code. Either both are `-1`, or neither is.
fn icmp(kind: Option<i64>, code: Option<i64>) -> Result<Traffic, ApiError> {
    let byte = |number: Option<i64>| u8::try_from(number?).ok().map(i16::from);
    match (byte(kind), byte(code)) {
        (Some(kind), Some(code)) => Ok(Traffic::Icmp(kind, code)),
        _ if (kind, code) == (Some(-1), Some(-1)) => Ok(Traffic::Icmp(-1, -1)),
        _ => Err(ApiError::internal(format!(
            "Invalid ICMP type/code specified, icmpType = {}, icmpCode = {}",
            shown(kind),
            shown(code)
        ))),
    }
}

fn revoke(call: &mut Call<'_>, direction: Direction) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let group = call.model.security_group_rules.get(id).map(|rule| rule.group);
    Ok(AcceptedJob::new(Some(("SecurityGroup", group)), OperationQueue::Unqueued, move |job| async move {
        let removing = job.core.change(|model, _| {
            let rule = model.security_group_rules.remove(id);
            let rule =
                rule.ok_or_else(|| ApiError::invalid(format!("Unable to find security rule with id {id}")))?;
            if rule.direction != direction {
                return Err(ApiError::invalid(format!("Mismatch in rule type for security rule {id}")));
            }
            model.tags.remove(id);
            Ok(())
        });
        removing.await?;
        job.core.try_refresh_filters().await;
        Ok(json!({ "success": true }))
    }))
}

/// Renders a rule without its tags.
pub(super) fn view(view: View<'_>, rule: &SecurityGroupRule) -> Value {
    let with_ports = |protocol: &str, first: u16, last: u16| json!({ "protocol": protocol, "startport": first, "endport": last });
    let traffic = match rule.traffic {
        Traffic::All => with_ports("all", 0, 0),
        Traffic::Tcp(ports) => with_ports("tcp", ports.first, ports.last),
        Traffic::Udp(ports) => with_ports("udp", ports.first, ports.last),
        Traffic::Icmp(kind, code) => json!({ "protocol": "icmp", "icmptype": kind, "icmpcode": code }),
        Traffic::Numbered(number) => with_ports(&number.to_string(), 0, 0),
    };
    let peer = match rule.peer {
        Peer::Range(range) => json!({ "cidr": range }),
        Peer::Group(group) => {
            let group = view.model.security_groups.get(group);
            let owner = group.and_then(|group| view.model.accounts.get(group.account));
            json!({ "securitygroupname": group.map(|it| &it.name), "account": owner.map(|it| &it.name) })
        }
    };
    merge_objects([json!({ "ruleid": rule.id }), traffic, peer])
}
