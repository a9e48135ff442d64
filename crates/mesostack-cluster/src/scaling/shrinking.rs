//! The agents that the cluster can do without, and the reason why each other agent stays.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, HashMap},
    slice,
    time::Duration,
};

use jiff::SignedDuration;
use mesos::{AgentCapacity, Amounts, Instance, RunSpec};
use mesostack_config::{Node, NodeName};
use mesostack_node::{
    is_job,
    nodes::Load,
    placement::{Rules, release_quota},
};

use super::{
    groups::{Agent, Group, Stage},
    growth::Growth,
    situation::Situation,
    verdict::Need,
};
use crate::moves::{InstanceLoss, Layout, LossCause};

/// The longest time for which a job only postpones the removal of its agent. After that time, another agent can be chosen.
const SHORT_JOB_TIME: SignedDuration = SignedDuration::from_mins(10);
/// The number of a group's agents that are tried after the first agent that cannot leave together with the others.
/// Each try moves the tasks of all leaving agents. The next decision begins with the agents that were found, and tries further ones.
const FURTHER_TRIES: usize = 8;

#[derive(Default)]
pub(super) struct Shrinking {
    pub(super) unneeded: BTreeSet<NodeName>,
    /// The agents that have been unneeded for the time of their range, and whose removal no job postpones.
    pub(super) due: BTreeSet<NodeName>,
    pub(super) needs: BTreeMap<NodeName, Need>,
}

impl Shrinking {
    /// Takes agents away, as long as the tasks of all these agents fit on the remaining agents.
    pub(super) fn of(situation: &Situation<'_>, load: &Load, groups: &[Group<'_>], growth: &Growth) -> Self {
        let run_specs = with_movable_jobs(&load.run_specs);
        // A removal waits for the end of jobs, which frees their quota.
        let mut quotas = load.quotas.clone();
        for job in run_specs.iter().filter(|spec| is_job(spec)) {
            for instance in job.instances.iter().filter(|one| one.is_active) {
                release_quota(&mut quotas, &load.capacity.agents, job, instance);
            }
        }
        let rules = Rules::new(&quotas, &situation.desired.spec);
        let layout = Layout::new(&load.capacity.agents, &run_specs, rules);
        let tasks = tasks_by_agent(&run_specs);
        let mut shrinking = Self::default();
        let mut removed = Vec::new();
        for (group, growth) in groups.iter().zip(&growth.by_group) {
            if growth.is_in_demand || group.range.never_shrinks() {
                continue;
            }
            let mut members = shrinking.working_agents(situation, group, &tasks);
            let surplus = members.len().saturating_sub(group.range.min.into());
            if surplus == 0 {
                continue;
            }
            members.retain(|member| {
                let need = member
                    .need(situation, load)
                    .or_else(|| loss_without(&layout, slice::from_ref(&member.node)));
                let Some(need) = need else { return true };
                shrinking.needs.insert(member.agent.recorded.name, need);
                false
            });
            for member in shrinking.choose_removable(&layout, &mut removed, &members, surplus) {
                let name = member.agent.recorded.name;
                let is_postponed = !growth.awaited_by.is_empty() || member.jobs().next().is_some();
                shrinking.unneeded.insert(name);
                if member.unneeded_for >= group.range.shrink_after && !is_postponed {
                    shrinking.due.insert(name);
                }
            }
        }
        shrinking
    }

    /// Lists the agents of a group that take tasks, in the order in which they should leave.
    fn working_agents<'a>(
        &mut self,
        situation: &Situation<'_>,
        group: &'a Group<'a>,
        tasks: &'a TasksByAgent<'a>,
    ) -> Vec<WorkingAgent<'a>> {
        let mut members = Vec::new();
        for agent in group.in_stage(Stage::Member) {
            match WorkingAgent::of(situation, agent, tasks) {
                Some(working) => members.push(working),
                None => drop(self.needs.insert(agent.recorded.name, Need::OutOfService)),
            }
        }
        // The earlier choice comes first, so that small changes of the load do not start its time again.
        members.sort_by_key(|one| (Reverse(one.unneeded_for), one.listed.used, Reverse(one.node.number)));
        members
    }

    /// Chooses up to `surplus` of the `members` that can leave together with the `removed` agents, and adds them to these agents.
    fn choose_removable<'a>(
        &mut self,
        layout: &Layout<'_>,
        removed: &mut Vec<Node>,
        members: &'a [WorkingAgent<'a>],
        surplus: usize,
    ) -> Vec<&'a WorkingAgent<'a>> {
        let count = self.count_removable(layout, removed, &members[..surplus.min(members.len())]);
        let mut chosen = Vec::from_iter(&members[..count]);
        removed.extend(chosen.iter().map(|member| member.node.clone()));
        for member in members.iter().skip(count + 1).take(FURTHER_TRIES) {
            if chosen.len() == surplus {
                break;
            }
            removed.push(member.node.clone());
            if let Some(need) = loss_without(layout, removed) {
                removed.pop();
                self.needs.insert(member.agent.recorded.name, need);
            } else {
                self.needs.remove(&member.agent.recorded.name);
                chosen.push(member);
            }
        }
        chosen
    }

    /// Counts the first `members` that can leave together with the `removed` agents, by a binary search.
    fn count_removable(
        &mut self,
        layout: &Layout<'_>,
        removed: &[Node],
        members: &[WorkingAgent<'_>],
    ) -> usize {
        let nodes = Vec::from_iter(removed.iter().chain(members.iter().map(|member| &member.node)).cloned());
        let mut possible = 0;
        let mut most = members.len();
        while possible < most {
            let count = (possible + most).div_ceil(2);
            match loss_without(layout, &nodes[..removed.len() + count]) {
                None => possible = count,
                Some(need) => {
                    most = count - 1;
                    self.needs.insert(members[most].agent.recorded.name, need);
                }
            }
        }
        possible
    }
}

/// Lets each job count as an application that can move. An agent is needed if the job's next run would have no room elsewhere.
fn with_movable_jobs(run_specs: &[RunSpec]) -> Vec<RunSpec> {
    let mut run_specs = run_specs.to_vec();
    for job in run_specs.iter_mut().filter(|spec| is_job(spec)) {
        job.is_deploying = false;
        job.needs.forbids_extra_instances = false;
        for instance in &mut job.instances {
            instance.is_ready = instance.is_active;
        }
    }
    run_specs
}

/// An instance that starts or runs.
struct Task<'a> {
    spec: &'a RunSpec,
    instance: &'a Instance,
}

/// The tasks by the id of their agent.
type TasksByAgent<'a> = HashMap<&'a str, Vec<Task<'a>>>;

/// An agent that takes tasks. Only such agents count for the minimum.
struct WorkingAgent<'a> {
    agent: &'a Agent<'a>,
    listed: &'a AgentCapacity,
    node: Node,
    tasks: &'a [Task<'a>],
    unneeded_for: Option<Duration>,
}

impl<'a> WorkingAgent<'a> {
    fn of(situation: &Situation<'_>, agent: &'a Agent<'a>, tasks: &'a TasksByAgent<'a>) -> Option<Self> {
        let listed = agent.registered.filter(|listed| listed.agent.takes_tasks())?;
        let machine = agent
            .recorded
            .machine
            .filter(|machine| situation.observed.is_in_service(&machine.reference.name))?;
        Some(Self {
            agent,
            listed,
            node: situation.desired.node_of(machine)?,
            tasks: tasks_on(listed, tasks),
            unneeded_for: situation.unneeded_for.get(&agent.recorded.name).copied(),
        })
    }

    fn jobs(&self) -> impl Iterator<Item = &Task<'a>> {
        self.tasks.iter().filter(|task| is_job(task.spec))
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
        } else if let Some(task) = self.tasks.iter().find(|task| task.spec.is_deploying) {
            Some(Need::Deployment(task.spec.id.clone()))
        } else {
            self.lasting_job(load)
                .or_else(|| other_framework(self.listed, self.tasks))
                .or_else(|| self.unready_task())
        }
    }

    /// Looks for a job that is not short, or that began before the agent was unneeded.
    fn lasting_job(&self, load: &Load) -> Option<Need> {
        let is_long = |job: &Task<'_>| {
            let start = job.instance.started_at;
            start.is_some_and(|start| load.launches.queue.read_at.duration_since(start) > SHORT_JOB_TIME)
        };
        let job = self.jobs().find(|job| self.unneeded_for.is_none() || is_long(job))?;
        Some(Need::Job(job.spec.id.clone()))
    }

    /// Looks for an instance that is not ready. The forecast finds no room for such an instance, and a drain would end it.
    fn unready_task(&self) -> Option<Need> {
        let task = self.tasks.iter().find(|task| !task.instance.is_ready)?;
        Some(Need::Instance { application: task.spec.id.clone(), cause: LossCause::Incomplete })
    }
}

fn tasks_by_agent(run_specs: &[RunSpec]) -> TasksByAgent<'_> {
    let mut tasks = TasksByAgent::new();
    for spec in run_specs {
        for instance in spec.instances.iter().filter(|instance| instance.is_active) {
            tasks.entry(&instance.agent_id).or_default().push(Task { spec, instance });
        }
    }
    tasks
}

fn tasks_on<'a>(agent: &AgentCapacity, tasks: &'a TasksByAgent<'a>) -> &'a [Task<'a>] {
    tasks.get(agent.agent.id.as_str()).map_or(&[], Vec::as_slice)
}

/// Looks for another framework's task. All used resources beyond Marathon's tasks count as such a task.
fn other_framework(agent: &AgentCapacity, tasks: &[Task<'_>]) -> Option<Need> {
    let of_marathon = tasks.iter().map(|task| task.spec.needs.amounts).sum::<Amounts>();
    (!of_marathon.covers(agent.used)).then_some(Need::OtherFramework)
}

/// Looks for a job or another framework's task on an agent.
fn unmovable_task(agent: &AgentCapacity, run_specs: &[RunSpec]) -> Option<Need> {
    let all = tasks_by_agent(run_specs);
    let tasks = tasks_on(agent, &all);
    let job = tasks.iter().find(|task| is_job(task.spec));
    job.map(|job| Need::Job(job.spec.id.clone())).or_else(|| other_framework(agent, tasks))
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
fn loss_without(layout: &Layout<'_>, removed: &[Node]) -> Option<Need> {
    if !layout.meets_guarantees_without(removed) {
        return Some(Need::Guarantee);
    }
    let expected = layout.forecast(removed, &[]);
    if let Some(application) = expected.unmovable.into_keys().next() {
        return Some(Need::Instance { application, cause: LossCause::NoRoom });
    }
    let InstanceLoss { application, cause, .. } = expected.losses.into_iter().next()?;
    Some(Need::Instance { application, cause })
}
