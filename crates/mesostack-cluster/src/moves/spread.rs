//! Applications that have all their instances on one agent. Marathon puts up to five instances on the first offer that fits, so a
//! move often ends that way.

use std::net::Ipv4Addr;

use mesos::{Health, Instance, RunSpec};
use mesostack_config::Spec;
use mesostack_node::{
    nodes::Workloads,
    placement::{Room, Rules},
};

use super::room::{ExtraInstances, address_of, by_id, reserve};

/// An application or a pod whose instances are all on one agent, although another agent has room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Crowded {
    pub(crate) id: String,
    pub(crate) agent: Ipv4Addr,
    /// True if a new instance can start before an old one ends.
    pub(crate) can_spread: bool,
}

/// Returns half of the instances if all are on one agent, and otherwise none.
pub(super) fn half_of_one_agent<'a>(instances: impl Iterator<Item = &'a Instance>) -> Vec<&'a Instance> {
    let mut all = instances.collect::<Vec<_>>();
    let is_one_agent = all.windows(2).all(|pair| pair[0].agent_id == pair[1].agent_id);
    all.truncate(if is_one_agent { all.len() / 2 } else { 0 });
    all
}

/// Lists the crowded applications. Those that have a persistent volume, lack instances or are being deployed are left out.
pub fn crowded_applications(workloads: &Workloads, file: &Spec) -> Vec<Crowded> {
    let rules = Rules::new(&workloads.quotas, file);
    let by_id = by_id(&workloads.capacity.agents);
    // A Marathon that has just begun to lead has no results of health checks yet.
    let is_settled = |spec: &&RunSpec| {
        let running = spec
            .instances
            .iter()
            .filter(|instance| instance.is_running && instance.health != Some(Health::Failing));
        !spec.is_deploying && running.count() == spec.wanted as usize
    };
    let room = Room::new(&workloads.capacity.agents, rules.for_moves(), |agent| agent.agent.takes_tasks());
    let crowded = workloads.run_specs.iter().flatten().filter(is_settled).filter_map(|spec| {
        let leaving = half_of_one_agent(spec.instances.iter().filter(|instance| instance.is_active));
        let own = by_id.get(leaving.first()?.agent_id.as_str())?;
        let mut room = room.without(|other| other.agent.id == own.agent.id);
        let moved = reserve(&mut room, spec, &leaving[..1], ExtraInstances::Allowed);
        let crowded = Crowded { id: spec.id.clone(), agent: address_of(own)?, can_spread: moved.extra > 0 };
        (moved.unplaced == 0).then_some(crowded)
    });
    crowded.collect()
}

/// Returns true if a pod with an extra instance is still on two agents after Marathon has ended the first of these instances.
/// `is_old` tells those on the agent that had all.
pub(super) fn stays_spread(instances: &[&Instance], is_old: impl Fn(&Instance) -> bool) -> bool {
    instances.iter().skip(1).any(|instance| !is_old(instance))
}
