//! Rules of ACL lists.

use ipnet::IpNet;
use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, merge_objects};
use super::network_acl_list::{self, queue_of};
use super::response_fields::ResponseFields;
use super::{AcceptedJob, Arguments, Call, Command, Entity, JobContext, JobKind, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{AclRule, Direction, Model, PortRange, RuleState};

/// Lists the parameters of a command, and then those that describe a rule.
macro_rules! with_rule_parameters {
    ($($own:expr),+ $(,)?) => {
        &[
            $($own,)+
            Parameter::text("action"),
            Parameter::text("traffictype"),
            Parameter::integer("startport"),
            Parameter::integer("endport"),
            Parameter::integer("icmptype"),
            Parameter::integer("icmpcode"),
            Parameter::texts("cidrlist"),
            Parameter::text("reason"),
            Parameter::boolean("fordisplay"),
        ]
    };
}

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createNetworkACL",
        "Adds a rule to an ACL list",
        JobKind::new("user.network.CreateNetworkACLCmd"),
        with_rule_parameters![
            Parameter::text("protocol").required(),
            Parameter::id("aclid", Entity::AclList),
            Parameter::id("networkid", Entity::Network).with_description("a tier, instead of its list"),
            Parameter::integer("number").with_description("after the last rule by default"),
        ],
        create,
    )
    .with_response(&RULE),
    Command::list(
        "listNetworkACLs",
        "Lists rules of ACL lists, the newest first",
        &[
            Parameter::id("id", Entity::AclRule),
            Parameter::id("aclid", Entity::AclList),
            Parameter::id("networkid", Entity::Network),
            Parameter::text("traffictype"),
            Parameter::text("protocol"),
            Parameter::text("action"),
        ],
        list,
    )
    .with_response(&RULE),
    Command::job(
        "updateNetworkACLItem",
        "Changes a rule of an ACL list",
        JobKind::new("user.network.UpdateNetworkACLItemCmd"),
        with_rule_parameters![
            Parameter::id("id", Entity::AclRule).required(),
            Parameter::boolean("partialupgrade")
                .with_description("false: omitted parameters get their defaults"),
            Parameter::text("protocol"),
            Parameter::integer("number"),
        ],
        update,
    )
    .refusing_parameters(&["customid"])
    .with_response(&RULE),
    Command::job(
        "deleteNetworkACL",
        "Deletes a rule of an ACL list",
        JobKind::new("user.network.DeleteNetworkACLCmd"),
        &[Parameter::id("id", Entity::AclRule).required()],
        delete,
    ),
];

const RULE: ResponseFields = ResponseFields::of(&[
    &["id", "aclid", "aclname", "number", "action", "traffictype", "protocol", "startport:string"],
    &["endport:string", "icmptype", "icmpcode", "cidrlist", "reason", "state", "tags:list", "fordisplay"],
])
.with_nested(&[("tags", &super::tag::TAG)]);

const KIND: &str = "NetworkAclItem";
const BUILT_IN: &str = "Default ACL cannot be modified";

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let list = requested_list(call)?;
    call.model.owner_of_acl_list(list).ok_or_else(|| ApiError::invalid(BUILT_IN))?;
    let last = call.model.acl_rules_of(list).map(|rule| rule.place).max().unwrap_or(0);
    let (number, id) = (call.model.next_number(), call.model.next_id());
    let defaults = AclRule {
        ranges: vec!["0.0.0.0/0".to_owned(), "::/0".to_owned()],
        state: RuleState::Adding,
        ..AclRule::allowing_all(number, id, list, last.saturating_add(1))
    };
    let rule = with_arguments(call.model, defaults, call.arguments)?;
    call.model.acl_rules.insert(rule);
    Ok(AcceptedJob::creating(id, KIND, queue_of(call.model, list), move |job| async move {
        let failure = "Failed to create network ACL Item";
        let rule = job.core.read(|model| model.acl_rules.get(id).cloned());
        let rule = rule.ok_or_else(|| ApiError::internal(failure))?;
        job.apply_acl_rule(rule, None, failure).await?;
        job.acl_rule_answer(id)
    }))
}

/// Returns the list `aclid`, or the list of the tier `networkid`. A tier without a list gets a new list.
fn requested_list(call: &mut Call<'_>) -> Result<Uuid, ApiError> {
    if let Some(list) = call.arguments.id("aclid") {
        return Ok(list);
    }
    let tier = call.arguments.id("networkid").and_then(|tier| call.model.networks.get(tier));
    let tier = tier.ok_or_else(|| {
        ApiError::invalid("Cannot create Network ACL Item. ACL Id or network Id is required")
    })?;
    let vpc = call.model.vpc_of(tier.id);
    let vpc = vpc.ok_or_else(|| ApiError::invalid(format!("Network: {} does not belong to VPC", tier.id)))?;
    if let Some(list) = tier.acl {
        return Ok(list);
    }
    let name = format!("VPC_{}_Tier_{}_ACL_{}", vpc.name, tier.name, tier.id);
    let (tier, vpc, description) = (tier.id, vpc.id, format!("ACL for {name}"));
    let list = network_acl_list::insert(call.model, vpc, name, Some(description));
    network_acl_list::set_list(call.model, tier, Some(list));
    Ok(list)
}

/// Returns a rule with the values that a call names, and checks the result.
fn with_arguments(model: &Model, mut rule: AclRule, arguments: &Arguments) -> Result<AclRule, ApiError> {
    let text = |name| arguments.text(name).map(str::trim).filter(|text| !text.is_empty());
    rule.place = arguments.integer("number").unwrap_or(rule.place);
    if rule.place < 1 {
        return Err(ApiError::invalid(format!("Invalid number [{}]. Number cannot be < 1", rule.place)));
    }
    if model.acl_rules_of(rule.list).any(|other| other.place == rule.place && other.id != rule.id) {
        let text = format!("ACL item with number {} already exists in ACL: {}", rule.place, rule.list);
        return Err(ApiError::invalid(text));
    }
    rule.allows = match text("action") {
        None => rule.allows,
        Some(action) if action.eq_ignore_ascii_case("allow") => true,
        Some(action) if action.eq_ignore_ascii_case("deny") => false,
        Some(action) => {
            let text = format!("Invalid action [{action}]. Permitted actions are Allow and Deny");
            return Err(ApiError::invalid(text));
        }
    };
    if let Some(name) = text("traffictype") {
        let mut directions = [Direction::Ingress, Direction::Egress].into_iter();
        let direction = directions.find(|direction| direction.name().eq_ignore_ascii_case(name));
        rule.direction =
            direction.ok_or_else(|| ApiError::invalid(format!("Invalid traffic type {name}")))?;
    }
    if let Some(ranges) = arguments.texts("cidrlist").filter(|ranges| !ranges.is_empty()) {
        if let Some(wrong) = ranges.iter().find(|range| range.parse::<IpNet>().is_err()) {
            return Err(ApiError::parameter(format!("Source cidrs formatting error {wrong}")));
        }
        rule.ranges = ranges.to_vec();
    }
    if let Some(protocol) = text("protocol") {
        rule.protocol = if protocol == "1" { "icmp" } else { protocol }.to_owned();
    }
    if rule.protocol_number() != Some(AclRule::ICMP) {
        (rule.icmp_type, rule.icmp_code) = (None, None);
    }
    rule.icmp_type = icmp_value(arguments, "type", 255)?.or(rule.icmp_type);
    rule.icmp_code = icmp_value(arguments, "code", 16)?.or(rule.icmp_code);
    rule.ports = requested_ports(arguments, rule.ports)?;
    rule.reason = text("reason").map(str::to_owned).or(rule.reason);
    check_protocol(&rule)?;
    Ok(rule)
}

/// Parses `icmptype` or `icmpcode`; `-1` means any.
fn icmp_value(arguments: &Arguments, what: &str, highest: i16) -> Result<Option<i16>, ApiError> {
    let Some(value) = arguments.integer(&format!("icmp{what}")) else { return Ok(None) };
    let valid = i16::try_from(value).ok().filter(|value| (-1..=highest).contains(value));
    valid.map(Some).ok_or_else(|| {
        ApiError::invalid(format!("Invalid icmp {what} [{value}]. It should belong to [0-{highest}] range"))
    })
}

fn requested_ports(arguments: &Arguments, before: Option<PortRange>) -> Result<Option<PortRange>, ApiError> {
    let port = |name: &str, shown: &str| {
        let invalid = |port| ApiError::invalid(format!("{shown} public port is an invalid value: {port}"));
        arguments.integer(name).map(|port| u16::try_from(port).map_err(|_| invalid(port))).transpose()
    };
    let first = port("startport", "Start")?.or(before.map(|ports| ports.first));
    let last = port("endport", "End")?.or(before.map(|ports| ports.last));
    let (Some(first), Some(last)) = (first.or(last), last.or(first)) else { return Ok(None) };
    PortRange::new(first, last).map(Some).ok_or_else(|| {
        ApiError::invalid(format!(
            "Start port can't be bigger than end port [startport={first},endport={last}]"
        ))
    })
}

/// Checks that the protocol is known, and fits the ports and the ICMP values.
fn check_protocol(rule: &AclRule) -> Result<(), ApiError> {
    let all = rule.protocol.eq_ignore_ascii_case("all");
    let icmp = rule.protocol_number() == Some(AclRule::ICMP);
    Err(ApiError::invalid(if !all && rule.protocol_number().is_none() {
        format!("Invalid protocol [{}]. Expected one of: [tcp,udp,icmp,all]", rule.protocol)
    } else if all && rule.ports.is_some() {
        "start port and end port must be null if protocol = 'all'".to_owned()
    } else if !icmp && rule.icmp_type.or(rule.icmp_code).is_some() {
        "Can specify icmpCode and icmpType for ICMP protocol only".to_owned()
    } else if icmp && rule.ports.is_some() {
        "Can't specify start/end port when protocol is ICMP".to_owned()
    } else {
        return Ok(());
    }))
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let (arguments, model) = (call.arguments, &*call.model);
    let scope = call.scope()?;
    let tier = arguments.id("networkid").map(|tier| model.networks.get(tier));
    // The inner `None` stands for a network without a list.
    let wanted = tier.map(|tier| tier.and_then(|tier| tier.acl)).or(arguments.id("aclid").map(Some));
    let owners = [
        tier.flatten().map(|tier| tier.account),
        wanted.flatten().and_then(|list| model.owner_of_acl_list(list)),
    ];
    owners.into_iter().flatten().try_for_each(|owner| call.check_may_use(owner))?;
    let found = model.acl_rules.iter().rev().filter(|rule| {
        let seen = match wanted {
            Some(list) => list == Some(rule.list),
            None => model.owner_of_acl_list(rule.list).is_none_or(|owner| scope.includes(owner)),
        };
        seen && call.id_matches(rule.id)
            && call.tags_match(rule.id)
            && call.keyword_matches(&[&rule.protocol, rule.reason.as_deref().unwrap_or_default()])
            && call.text_matches("traffictype", rule.direction.name())
            && call.text_matches("protocol", &rule.protocol)
            && call.text_matches("action", action(rule))
    });
    Listing::of("networkacl", arguments, found, |rule| view(call.view(), rule))
}

fn not_found(id: Uuid) -> ApiError {
    ApiError::invalid(format!("Unable to find ACL rule with ID [{id}]"))
}

/// Returns a rule that a job may change. `refusal` is the error text for a rule of a built-in list.
fn changeable(model: &Model, id: Uuid, refusal: &str) -> Result<AclRule, ApiError> {
    let rule = model.acl_rules.get(id).ok_or_else(|| not_found(id))?;
    model.owner_of_acl_list(rule.list).ok_or_else(|| ApiError::invalid(refusal))?;
    Ok(rule.clone())
}

fn update(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let list = call.model.acl_rules.get(id).ok_or_else(|| not_found(id))?.list;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some((KIND, Some(id))), queue_of(call.model, list), move |job| async move {
        let before = job.core.read(|model| changeable(model, id, BUILT_IN))?;
        let kept = match arguments.boolean("partialupgrade") {
            Some(false) => AclRule::allowing_all(before.number, id, list, before.place),
            _ => before.clone(),
        };
        let rule = job.core.read(|model| with_arguments(model, kept, &arguments))?;
        job.apply_acl_rule(rule, Some(before), "Failed to update network ACL item").await?;
        job.acl_rule_answer(id)
    }))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let list = call.model.acl_rules.get(id).ok_or_else(|| not_found(id))?.list;
    Ok(AcceptedJob::new(Some((KIND, Some(id))), queue_of(call.model, list), move |job| async move {
        let before =
            job.core.read(|model| changeable(model, id, "ACL Items in default ACL cannot be deleted"))?;
        let rule = AclRule { state: RuleState::Revoked, ..before.clone() };
        job.apply_acl_rule(rule, Some(before), "Failed to delete network ACL item").await?;
        Ok(json!({ "success": true }))
    }))
}

/// Replaces a rule, or removes it without a new value. Does nothing if the rule is gone with its list.
fn store(model: &mut Model, id: Uuid, rule: Option<AclRule>) {
    match (model.acl_rules.edit(id), rule) {
        (Some(stored), Some(rule)) => *stored = rule,
        _ => {
            model.acl_rules.remove(id);
            model.tags.remove(id);
        }
    }
}

impl JobContext {
    /// Stores a new, changed or revoked rule, and updates the routers of the tiers that have its list. If a router
    /// refuses, restores `before` and fails with the text `failure`.
    async fn apply_acl_rule(
        &self,
        rule: AclRule,
        before: Option<AclRule>,
        failure: &str,
    ) -> Result<(), ApiError> {
        let (id, list) = (rule.id, rule.list);
        let store_for_routers = |rule: Option<AclRule>| {
            self.core.change(move |model, _| {
                store(model, id, rule);
                let tiers = model.tiers_with(list);
                tiers.iter().for_each(|tier| model.router_changed(*tier));
                Ok(tiers)
            })
        };
        let done = rule.state.is_programmed().then(|| AclRule { state: RuleState::Active, ..rule.clone() });
        let tiers = store_for_routers(Some(rule)).await?;
        if let Err(error) = self.core.apply_acl(&tiers).await {
            tracing::info!(%error, rule = %id, "an ACL rule was not applied");
            for tier in store_for_routers(before).await? {
                self.core.try_refresh_router(tier).await;
            }
            return Err(ApiError::internal(failure));
        }
        self.core
            .change(|model, _| {
                store(model, id, done);
                Ok(())
            })
            .await
    }

    fn acl_rule_answer(&self, id: Uuid) -> Result<Value, ApiError> {
        self.render("networkacl", |model| model.acl_rules.get(id), view).ok_or_else(|| not_found(id))
    }
}

fn action(rule: &AclRule) -> &'static str {
    if rule.allows { "Allow" } else { "Deny" }
}

fn view(view: View<'_>, rule: &AclRule) -> Value {
    merge_objects([json!({
        "id": rule.id,
        "aclid": rule.list,
        "aclname": view.model.acl_lists.get(rule.list).map(|list| &list.name),
        "number": rule.place,
        "action": action(rule),
        "traffictype": rule.direction.name(),
        "protocol": rule.protocol,
        "startport": rule.ports.map(|ports| ports.first.to_string()),
        "endport": rule.ports.map(|ports| ports.last.to_string()),
        "icmptype": rule.icmp_type,
        "icmpcode": rule.icmp_code,
        "cidrlist": rule.ranges.join(","),
        "reason": rule.reason,
        "state": rule.state.name(),
        "tags": view.tags(rule.id),
        "fordisplay": view.root_admin.then_some(true),
    })])
}
