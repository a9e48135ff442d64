//! Egress firewall rules: allowed traffic out of a network, or denied traffic if the offering allows egress by default.

use super::firewall_rule::{
    RULE, create_rule, delete_rule, list_direction, matcher, network_owner, parse_ranges, update,
};
use super::{AcceptedJob, Call, Command, Entity, JobKind, Parameter};
use crate::error::ApiError;
use crate::model::{Direction, FirewallRule, RuleState};

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createEgressFirewallRule",
        "Creates an exception to a network's egress policy",
        JobKind::new("user.firewall.CreateEgressFirewallRuleCmd"),
        &[
            Parameter::id("networkid", Entity::Network).required(),
            Parameter::text("protocol").required(),
            Parameter::integer("startport"),
            Parameter::integer("endport"),
            Parameter::texts("cidrlist"),
            Parameter::texts("destcidrlist"),
            Parameter::integer("icmptype"),
            Parameter::integer("icmpcode"),
            Parameter::boolean("fordisplay"),
            Parameter::text("type"),
        ],
        create,
    )
    .with_response(&RULE),
    Command::list(
        "listEgressFirewallRules",
        "Lists egress firewall rules",
        &[
            Parameter::id("id", Entity::FirewallRule),
            Parameter::id("networkid", Entity::Network),
            Parameter::id("ipaddressid", Entity::PublicIpAddress),
            Parameter::boolean("fordisplay"),
        ],
        |call| list_direction(call, Direction::Egress),
    )
    .with_response(&RULE),
    Command::job(
        "updateEgressFirewallRule",
        "Changes whether an egress firewall rule is shown",
        JobKind::new("user.firewall.UpdateEgressFirewallRuleCmd"),
        &[Parameter::id("id", Entity::FirewallRule).required(), Parameter::boolean("fordisplay")],
        update,
    )
    .with_response(&RULE),
    Command::job(
        "deleteEgressFirewallRule",
        "Deletes an egress firewall rule",
        JobKind::new("user.firewall.DeleteEgressFirewallRuleCmd"),
        &[Parameter::id("id", Entity::FirewallRule).required()],
        |call| delete_rule(call, Direction::Egress),
    ),
];

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("networkid")?;
    let network =
        call.model.networks.get(id).ok_or_else(|| ApiError::invalid("Unable to find network by id"))?;
    if network.vpc.is_some() {
        return Err(ApiError::invalid(format!(
            "Unable to create firewall rule for the network id=[{}] as firewall egress rule can be created only for non \
             VPC networks.",
            network.number
        )));
    }
    if network.shared.is_some() {
        return Err(ApiError::internal(format!(
            "Service Firewall is not supported in the network id={}",
            network.number
        )));
    }
    let guests = network.range;
    let matcher = matcher(call.arguments)?;
    let sources = parse_ranges(call.arguments, "cidrlist")?.unwrap_or_else(|| vec![guests]);
    let sources = sources
        .into_iter()
        .map(|source| match source {
            // The server stores 0.0.0.0/0 as the guest range.
            source if source.prefix_len() == 0 => Ok(guests),
            source if guests.contains(&source) => Ok(source),
            source => {
                Err(ApiError::parameter(format!("[{source}] is not within the guest CIDR [{guests}]. ")))
            }
        })
        .collect::<Result<_, _>>()?;
    let destinations = parse_ranges(call.arguments, "destcidrlist")?.unwrap_or_default();
    let rule = FirewallRule {
        number: call.model.next_number(),
        id: call.model.next_id(),
        account: network_owner(call, id),
        network: id,
        direction: Direction::Egress,
        address: None,
        matcher,
        sources,
        destinations,
        state: RuleState::Staged,
        opened_for: None,
    };
    create_rule(call, rule)
}
