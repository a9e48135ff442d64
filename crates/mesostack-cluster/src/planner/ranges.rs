//! The steps that record ranges and the results of a growth, and the plan that takes a removal back.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use mesostack_config::NodeName;

use super::empty_plan;
use crate::{
    desired::Desired,
    plan::Plan,
    record::{
        Decline, GrowthPause, TagKind,
        ranges::{GrowthFailure, pause_key, range_key, range_tag},
    },
    state::Observed,
    steps::{Action, RecordRange, RestoreInstances, WriteTags},
};

/// Adds a step for each range that differs from the file, or whose growth has ended after failures.
pub(super) fn add_steps(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    if !desired.applies_ranges() {
        return;
    }
    let record = observed.record();
    let applied = &record.agent_ranges;
    let wanted = &desired.spec.agent_ranges;
    // New agents need the open ports, and the earlier range says which ports are the cluster's own.
    let is_needed = |at: &usize| {
        matches!(plan.steps[*at].action, Action::WriteTags(_) | Action::OpenPorts(_) | Action::ClosePorts(_))
    };
    let needed = (0..plan.steps.len()).filter(is_needed).collect::<Vec<_>>();
    for group in applied.keys().chain(wanted.keys()).collect::<BTreeSet<_>>() {
        let name = group.as_deref();
        let has_given_up = record.growth_pauses.get(group).is_some_and(|pause| pause.needs_apply());
        if applied.get(group) == wanted.get(group) && !has_given_up {
            continue;
        }
        let declines = record.declines.iter().filter(|(_, decline)| decline.group == *group);
        let declines = declines.map(|(key, _)| key.clone());
        let step = RecordRange {
            group: group.clone(),
            from: applied.get(group).map(ToString::to_string),
            to: wanted.get(group).map(ToString::to_string),
            set: wanted.get(group).map(|range| range_tag(name, *range)),
            drop: [range_key(name), pause_key(name)].into_iter().chain(declines).collect(),
        };
        plan.add(step, needed.clone(), []);
    }
}

/// Plans the tags that follow a growth: a pause for each group with a failure, and no pause for the other groups.
pub fn plan_growth_results(
    desired: &Desired,
    observed: &Observed,
    results: &BTreeMap<Option<String>, Result<(), GrowthFailure>>,
    now: Timestamp,
) -> Plan {
    let mut tags = WriteTags::setting(Vec::new());
    for (group, result) in results {
        let earlier = observed.record().growth_pauses.get(group);
        let group = group.as_deref();
        match result {
            Err(failure) => tags.set.push(GrowthPause::after(failure, earlier, now).tag(group)),
            Ok(()) if earlier.is_some() => tags.drop.push(pause_key(group)),
            Ok(()) => {}
        }
    }
    plan_of_tags(desired, observed, tags)
}

/// Plans the tags after which the record has exactly these declines.
pub fn plan_declines(desired: &Desired, observed: &Observed, declines: &[Decline]) -> Plan {
    let recorded = &observed.record().declines;
    let wanted = declines.iter().map(Decline::tag).collect::<Vec<_>>();
    let present = recorded.values().map(Decline::tag).collect::<Vec<_>>();
    let mut tags = WriteTags::setting(wanted.iter().filter(|tag| !present.contains(tag)).cloned().collect());
    for (key, decline) in recorded {
        if !wanted.contains(&decline.tag()) {
            tags.drop.push(key.clone());
        }
    }
    plan_of_tags(desired, observed, tags)
}

fn plan_of_tags(desired: &Desired, observed: &Observed, tags: WriteTags) -> Plan {
    let mut plan = empty_plan(desired, observed);
    if !tags.set.is_empty() || !tags.drop.is_empty() {
        plan.add(tags, [], []);
    }
    plan
}

/// Plans the return to service of agents whose removal was interrupted before their drain.
pub fn plan_keeping_agents(desired: &Desired, observed: &Observed, agents: &BTreeSet<NodeName>) -> Plan {
    let mut plan = empty_plan(desired, observed);
    let has_moves = !observed.record().moves.is_empty();
    let restored = has_moves.then(|| plan.add(RestoreInstances {}, [], []));
    let marks = agents.iter().map(|agent| TagKind::Removal.key_for(agent.host_name(desired.cluster())));
    plan.add(WriteTags::removing(marks.collect()), restored, []);
    plan
}
