//! Instances that Marathon does not launch on an empty agent, although the forecast has room there.
//!
//! Such instances get no further agent of that group, and do not keep the empty agent. The agent shows the decline as long as
//! it exists. Before its removal, the decline becomes a tag.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use mesos::QueueEntry;
use mesostack_node::{ApplicationCause, is_job, nodes::Load, placement::Room};

use super::{
    demand::Demand,
    groups::{Group, Stage},
    situation::Situation,
};
use crate::record::Decline;

/// The time for which an instance has to wait beside an agent. Marathon declines an offer for this time by default.
const DECLINE_TIME: SignedDuration = SignedDuration::from_mins(2);

/// Returns the declines of a group's agents, by the id of the application or pod.
pub(super) fn declines<'a>(
    situation: &Situation<'_>,
    load: &Load,
    group: &Group<'_>,
    demand: &Demand<'a>,
    room: &Room<'a>,
) -> BTreeMap<String, Decline> {
    let now = load.launches.queue.read_at;
    let is_long_ago = |time: Timestamp| now.duration_since(time) >= DECLINE_TIME;
    let empty = empty_agents(load, group);
    let room = room.without(|agent| {
        !empty.contains(agent.agent.id.as_str()) || !agent.registered_at.is_some_and(is_long_ago)
    });
    let mut declines = BTreeMap::new();
    for waiting in &demand.waiting {
        let spec = waiting.spec;
        // A recorded decline holds for its version, since a new leader of Marathon begins each wait again.
        if let Some(recorded) = situation.observed.record().decline(group.name.as_deref(), spec) {
            declines.insert(spec.id.clone(), recorded.clone());
        } else if is_long_ago(waiting.entry.waits_since) && room.fits(&room.request(spec)) {
            let decline = Decline::new(group.name.as_deref(), spec, now, reason(waiting.entry).to_string());
            declines.insert(spec.id.clone(), decline);
        }
    }
    declines
}

/// Returns the ids of a group's agents on which Marathon runs at most jobs.
fn empty_agents<'a>(load: &Load, group: &Group<'a>) -> BTreeSet<&'a str> {
    let listed = group.in_stage(Stage::Member).filter_map(|agent| agent.registered);
    let mut ids = listed.map(|listed| listed.agent.id.as_str()).collect::<BTreeSet<_>>();
    let instances = load.run_specs.iter().filter(|spec| !is_job(spec)).flat_map(|spec| &spec.instances);
    for instance in instances.filter(|instance| instance.is_active) {
        ids.remove(instance.agent_id.as_str());
    }
    ids
}

fn reason(entry: &QueueEntry) -> ApplicationCause {
    if entry.declined.is_empty() {
        ApplicationCause::NoOffer
    } else {
        ApplicationCause::NoFittingOffer(entry.declined.clone())
    }
}
