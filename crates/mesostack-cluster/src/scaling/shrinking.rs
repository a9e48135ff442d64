//! The agents that the cluster can do without, and the reason why each other agent stays.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use mesos::{AgentCapacity, Amounts, Instance, RunSpec};
use mesostack_config::{Node, NodeName};
use mesostack_node::{Load, is_job};

use super::{
    Situation,
    groups::{Agent, Group, Stage},
    verdict::Need,
};
use crate::moves::{InstanceLoss, LossCause, forecast};

#[derive(Default)]
pub(super) struct Shrinking {
    pub(super) unneeded: BTreeSet<NodeName>,
    /// The agents that have been unneeded for the time of their range.
    pub(super) due: BTreeSet<NodeName>,
    pub(super) needs: BTreeMap<NodeName, Need>,
}

impl Shrinking {
    /// Takes one agent after another away, as long as the tasks of all these agents fit on the remaining agents.
    pub(super) fn of<'a>(
        situation: &Situation<'_>,
        load: &Load,
        groups: impl Iterator<Item = &'a Group<'a>>,
    ) -> Self {
        let unneeded_for = |agent: &Agent<'_>| situation.unneeded_for.get(&agent.recorded.name).copied();
        let mut shrinking = Self::default();
        let mut removed = Vec::new();
        for group in groups {
            let mut members = Vec::new();
            for agent in group.in_stage(Stage::Member) {
                match WorkingAgent::of(situation, agent) {
                    Some(working) => members.push(working),
                    None => drop(shrinking.needs.insert(agent.recorded.name, Need::OutOfService)),
                }
            }
            // The earlier choice comes first, so that small changes of the load do not start its time again.
            members.sort_by_key(|one| {
                (Reverse(unneeded_for(one.agent)), one.listed.used, Reverse(one.node.number))
            });
            let most_removed = removed.len() + members.len().saturating_sub(group.range.min.into());
            for member in members {
                if removed.len() == most_removed {
                    break;
                }
                let name = member.agent.recorded.name;
                removed.push(member.node.clone());
                if let Some(need) = member.need(situation, load).or_else(|| loss_without(load, &removed)) {
                    removed.pop();
                    shrinking.needs.insert(name, need);
                    continue;
                }
                shrinking.unneeded.insert(name);
                if unneeded_for(member.agent) >= Some(group.range.shrink_after) {
                    shrinking.due.insert(name);
                }
            }
        }
        shrinking
    }
}

/// An agent that takes tasks. Only such agents count for the minimum.
struct WorkingAgent<'a> {
    agent: &'a Agent<'a>,
    listed: &'a AgentCapacity,
    node: Node,
}

impl<'a> WorkingAgent<'a> {
    fn of(situation: &Situation<'_>, agent: &'a Agent<'a>) -> Option<Self> {
        let listed = agent.registered.filter(|listed| listed.agent.takes_tasks())?;
        let machine = agent
            .recorded
            .machine
            .filter(|machine| situation.observed.is_in_service(&machine.reference.name))?;
        Some(Self { agent, listed, node: situation.desired.node_of(machine)? })
    }

    /// Returns the reason why the agent stays, whatever room the other agents have.
    fn need(&self, situation: &Situation<'_>, load: &Load) -> Option<Need> {
        let observed = situation.observed;
        let machine = self.agent.recorded.machine?;
        let has_volume = load
            .volumes
            .iter()
            .any(|of| of.agent.address == self.listed.agent.address && !of.volumes.is_empty());
        if has_volume {
            Some(Need::PersistentVolume)
        } else if self.agent.recorded.data_disk.is_some() {
            Some(Need::DataDisk)
        } else if observed.is_adopted(machine) || observed.protected_machines.contains(&machine.reference.id)
        {
            Some(Need::ProtectedMachine)
        } else if let Some(spec) = tasks_on(self.listed, &load.run_specs).find(|spec| spec.is_deploying) {
            Some(Need::Deployment(spec.id.clone()))
        } else {
            unmovable_task(self.listed, &load.run_specs).or_else(|| self.unready_task(load))
        }
    }

    /// Looks for an instance that is not ready. The forecast finds no room for such an instance, and a drain would end it.
    fn unready_task(&self, load: &Load) -> Option<Need> {
        let spec = load.run_specs.iter().find(|spec| {
            spec.instances
                .iter()
                .any(|one| one.is_active && !one.is_ready && one.agent_id == self.listed.agent.id)
        })?;
        Some(Need::Instance { application: spec.id.clone(), cause: LossCause::Incomplete })
    }
}

/// Lists the application or pod of each instance that starts or runs on an agent.
fn tasks_on<'a>(agent: &AgentCapacity, run_specs: &'a [RunSpec]) -> impl Iterator<Item = &'a RunSpec> {
    run_specs.iter().flat_map(move |spec| {
        spec.instances
            .iter()
            .filter(move |one| one.is_active && one.agent_id == agent.agent.id)
            .map(move |_| spec)
    })
}

/// Looks for a job or another framework's task on an agent. All used resources beyond Marathon's tasks count as such a task.
fn unmovable_task(agent: &AgentCapacity, run_specs: &[RunSpec]) -> Option<Need> {
    if let Some(job) = tasks_on(agent, run_specs).find(|spec| is_job(spec)) {
        return Some(Need::Job(job.id.clone()));
    }
    let of_marathon = tasks_on(agent, run_specs).map(|spec| spec.needs.amounts).sum::<Amounts>();
    (!of_marathon.covers(agent.used)).then_some(Need::OtherFramework)
}

/// Looks for an [`unmovable_task`] on the agents that Mesos has `listed` at a machine's address, and for a job by the machine's host name.
/// Mesos does not list an unreachable agent, but Marathon still lists that agent's job.
pub(crate) fn unmovable_task_on_host<'a>(
    host_name: &str,
    listed: impl IntoIterator<Item = &'a AgentCapacity>,
    run_specs: &[RunSpec],
) -> Option<Need> {
    let may_run = |one: &Instance| one.host == host_name && (one.is_active || one.is_unreachable);
    match run_specs.iter().find(|spec| is_job(spec) && spec.instances.iter().any(may_run)) {
        Some(job) => Some(Need::Job(job.id.clone())),
        None => listed.into_iter().find_map(|agent| unmovable_task(agent, run_specs)),
    }
}

/// Returns the first application that would lose an instance, if only for a moment, when these agents leave together.
fn loss_without(load: &Load, removed: &[Node]) -> Option<Need> {
    let expected = forecast(&load.capacity.agents, &load.run_specs, removed, &[]);
    if let Some(application) = expected.unmovable.into_keys().next() {
        return Some(Need::Instance { application, cause: LossCause::NoRoom });
    }
    let InstanceLoss { application, cause, .. } = expected.losses.into_iter().next()?;
    Some(Need::Instance { application, cause })
}
