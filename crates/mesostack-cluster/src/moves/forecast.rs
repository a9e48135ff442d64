//! The instances that applications lose when agents leave, from where their tasks run now.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fmt,
    net::Ipv4Addr,
};

use mesos::{Address, AgentCapacity, Instance, RoleQuotas, RunSpec};
use mesostack_config::Node;
use mesostack_node::{
    AGENT_PORT,
    placement::{Room, Rules, release_quota},
};
use serde::Serialize;

use super::{
    applications::is_complete,
    room::{ExtraInstances, Move, address_of, largest_first, reserve},
};
use crate::{
    record::{MoveRecord, digest},
    state::join_first_few,
};

/// An application or a pod that runs with fewer instances for a while.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct InstanceLoss {
    /// Id of the application or the pod.
    pub application: String,
    pub cause: LossCause,
    /// The most instances that are missing at the same time.
    pub instances: u32,
    /// Short names of the agents that they run on.
    pub agents: Vec<String>,
}

/// The reason why an instance ends before its replacement is ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LossCause {
    /// The other agents lack resources, or don't meet its constraints.
    NoRoom,
    /// The instance is bound to its agent by a persistent volume.
    PersistentVolume,
    /// The definition allows no extra instance.
    NoExtraInstance,
    /// The application lacks instances already, or is being deployed.
    Incomplete,
    /// The quota of the role allows no extra instance.
    Quota,
}

impl LossCause {
    fn of(spec: &RunSpec, moved: Move) -> Self {
        if spec.needs.is_resident {
            Self::PersistentVolume
        } else if !is_complete(spec) {
            Self::Incomplete
        } else if moved.unplaced == 0 && spec.needs.forbids_extra_instances {
            Self::NoExtraInstance
        } else if moved.unplaced == 0 && moved.is_at_quota {
            Self::Quota
        } else {
            Self::NoRoom
        }
    }
}

impl fmt::Display for InstanceLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let instances = match self.instances {
            1 => "one instance".to_owned(),
            more => format!("{more} instances"),
        };
        let cause = match self.cause {
            LossCause::NoRoom => "the other agents have no room for it within its constraints",
            LossCause::Quota => "the quota of its role allows no extra instance",
            LossCause::PersistentVolume => "it has a persistent volume",
            LossCause::NoExtraInstance => "its definition allows no extra instance",
            LossCause::Incomplete => "it lacks healthy instances already, or is being deployed",
        };
        let agents = join_first_few(&self.agents);
        write!(f, "{} loses {instances} at a time on {agents}, since {cause}", self.application)
    }
}

/// The effects of a command on Marathon's applications.
#[derive(Debug, Default)]
pub(crate) struct Forecast {
    pub(crate) losses: Vec<InstanceLoss>,
    /// Applications whose tasks cannot move, each with an agent that they run on.
    pub(crate) unmovable: BTreeMap<String, String>,
    /// The groups of the agents whose tasks have no room.
    full_groups: BTreeSet<Option<String>>,
}

/// The ready instances by agent, and the room beside them. One layout serves for many forecasts.
pub(crate) struct Layout<'a> {
    /// The applications and pods, with the largest instances first.
    run_specs: Vec<&'a RunSpec>,
    by_address: HashMap<Ipv4Addr, AgentTasks<'a>>,
    room: Room<'a>,
}

#[derive(Default)]
struct AgentTasks<'a> {
    /// The ids of the agents that have registered with the address.
    ids: Vec<&'a str>,
    /// The instances by the index of their application or pod.
    instances: BTreeMap<usize, Vec<&'a Instance>>,
}

/// The instances of one application or pod on the agents that leave.
#[derive(Default)]
struct LeavingInstances<'a> {
    instances: Vec<&'a Instance>,
    nodes: Vec<&'a Node>,
}

impl<'a> Layout<'a> {
    pub(crate) fn new(agents: &'a [AgentCapacity], run_specs: &'a [RunSpec], rules: Rules<'a>) -> Self {
        let run_specs = largest_first(run_specs);
        let addresses = agents.iter().filter_map(|agent| Some((agent.agent.id.as_str(), address_of(agent)?)));
        let addresses = addresses.collect::<HashMap<_, _>>();
        let mut by_address = HashMap::<_, AgentTasks<'_>>::new();
        for (id, address) in &addresses {
            by_address.entry(*address).or_default().ids.push(id);
        }
        for (index, spec) in run_specs.iter().enumerate() {
            for instance in spec.instances.iter().filter(|instance| instance.is_ready) {
                let Some(address) = addresses.get(instance.agent_id.as_str()) else { continue };
                by_address.entry(*address).or_default().instances.entry(index).or_default().push(instance);
            }
        }
        let room = Room::new(agents, rules.for_moves(), |agent| {
            agent.agent.takes_tasks() && address_of(agent).is_some()
        });
        Self { run_specs, by_address, room }
    }

    /// Finds the effects of removing `removed` together, and of replacing `replaced` one after another.
    pub(crate) fn forecast(&self, removed: &[Node], replaced: &[Node]) -> Forecast {
        let mut forecast = Forecast::default();
        let room = self.vacate(&self.room, removed, Absence::Permanent, &mut forecast);
        for node in replaced.chunks(1) {
            self.vacate(&room, node, Absence::Temporary, &mut forecast);
        }
        forecast
    }

    /// Returns true if Mesos can meet the guarantees of all quotas without these agents.
    pub(crate) fn meets_guarantees_without(&self, removed: &[Node]) -> bool {
        let agents = removed.iter().filter_map(|node| self.by_address.get(&node.address));
        self.room.meets_guarantees_without(agents.flat_map(|agent| agent.ids.iter().copied()))
    }

    /// Moves the instances of these agents to the other agents, and notes the losses. Returns the room that is left.
    fn vacate(&self, room: &Room<'a>, nodes: &[Node], absence: Absence, forecast: &mut Forecast) -> Room<'a> {
        let mut closed = BTreeSet::<&str>::new();
        let mut by_spec = BTreeMap::<usize, LeavingInstances<'_>>::new();
        for node in nodes {
            let Some(tasks) = self.by_address.get(&node.address) else { continue };
            closed.extend(&tasks.ids);
            for (index, instances) in &tasks.instances {
                let leaving = by_spec.entry(*index).or_default();
                leaving.instances.extend(instances);
                leaving.nodes.push(node);
            }
        }
        let mut room = room.without(|agent| closed.contains(agent.agent.id.as_str()));
        for (index, leaving) in by_spec {
            let spec = self.run_specs[index];
            let moved = reserve(&mut room, spec, &leaving.instances, ExtraInstances::if_complete(spec));
            forecast.add(spec, moved, &leaving.nodes, absence);
        }
        room
    }

    /// Returns the groups in which another agent would give room; `None` stands for the agents without a group.
    ///
    /// Assumes the worst order, in which the removed agents leave first. [`Self::forecast`] must not assume that order, since a run can
    /// also replace an agent while a removed agent still holds tasks. The `apply` after a killed `upgrade --surge` needs that room.
    pub(crate) fn full_groups(&self, removed: &[Node], replaced: &[Node]) -> BTreeSet<Option<String>> {
        let mut groups = self.forecast(removed, replaced).full_groups;
        if removed.is_empty() {
            return groups;
        }
        // Tasks of removed agents can move to an agent that is replaced later. A group's agents are alike, so one is checked for each.
        let one_of_each = replaced.iter().map(|node| (&node.group, node)).collect::<BTreeMap<_, _>>();
        for node in one_of_each.into_values() {
            let together = removed.iter().chain([node]).cloned().collect::<Vec<_>>();
            groups.extend(self.forecast(&together, &[]).full_groups);
        }
        groups
    }
}

/// The duration for which an agent leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Absence {
    Permanent,
    /// Another agent comes back in its place.
    Temporary,
}

/// Returns true if a complete application would lose more than one instance, or one for good.
pub(super) fn is_unmovable(spec: &RunSpec, moved: Move, absence: Absence) -> bool {
    let tolerated = match absence {
        Absence::Permanent => 0,
        Absence::Temporary => 1,
    };
    !spec.needs.is_resident && moved.unplaced > tolerated
}

impl Forecast {
    fn add(&mut self, spec: &RunSpec, moved: Move, nodes: &[&Node], absence: Absence) {
        if moved.one_at_a_time + moved.unplaced == 0 {
            return;
        }
        let cause = LossCause::of(spec, moved);
        if cause == LossCause::NoRoom {
            self.full_groups.extend(nodes.iter().map(|node| node.group.clone()));
        }
        let names = nodes.iter().map(|node| node.name());
        if is_complete(spec) && is_unmovable(spec, moved, absence) {
            self.unmovable.entry(spec.id.clone()).or_insert_with(|| join_first_few(names));
            return;
        }
        let instances = moved.unplaced.max(1);
        match self.losses.iter_mut().find(|loss| loss.application == spec.id && loss.cause == cause) {
            Some(loss) => {
                loss.instances = loss.instances.max(instances);
                loss.agents.extend(names);
            }
            None => self.losses.push(InstanceLoss {
                application: spec.id.clone(),
                cause,
                instances,
                agents: names.collect(),
            }),
        }
    }
}

/// Returns an agent like `model` without Marathon's tasks, as `new` would register.
/// Returns `None` if `new` has registered.
pub(crate) fn empty_copy(
    agents: &[AgentCapacity],
    run_specs: &[RunSpec],
    model: &Node,
    new: &Node,
) -> Option<AgentCapacity> {
    let find = |node: &Node| agents.iter().find(|agent| address_of(agent) == Some(node.address));
    if find(new).is_some() {
        return None;
    }
    let mut copy = find(model)?.clone().without_dynamic_reservations();
    for spec in run_specs.iter().filter(|spec| !spec.needs.is_resident) {
        let count = spec
            .instances
            .iter()
            .filter(|instance| instance.is_active && instance.agent_id == copy.agent.id)
            .count();
        give_back(&mut copy, spec, count);
    }
    copy.used_ports.clear();
    copy.agent.hostname = copy.agent.hostname.replace(&model.name(), &new.name());
    copy.agent.address = Some(Address::new(new.address.to_string(), AGENT_PORT));
    copy.agent.id = new.name();
    copy.agent.active = true;
    copy.agent.deactivated = false;
    Some(copy)
}

/// Takes back in an answer what an interrupted run has changed: its extra instances end, and its deactivated agents are active.
pub(crate) fn take_back(
    records: &[MoveRecord],
    agents: &mut [AgentCapacity],
    run_specs: &mut [RunSpec],
    quotas: &mut RoleQuotas,
) {
    let mut deactivated = BTreeSet::new();
    for agent in agents.iter_mut().filter(|agent| agent.agent.deactivated) {
        if address_of(agent).is_some_and(|address| records.contains(&MoveRecord::Deactivated(address))) {
            agent.agent.active = true;
            agent.agent.deactivated = false;
            deactivated.insert(agent.agent.id.clone());
        }
    }
    for record in records {
        let MoveRecord::Raised { application, raised, own } = record else { continue };
        let is_raised = |spec: &&mut RunSpec| spec.wanted == *raised && digest(&spec.id) == *application;
        let Some(spec) = run_specs.iter_mut().find(is_raised) else { continue };
        spec.wanted = *own;
        spec.is_deploying = false;
        spec.instances.retain(|instance| instance.is_active);
        spec.instances.sort_by_key(|instance| (!instance.is_ready, deactivated.contains(&instance.agent_id)));
        for extra in spec.instances.split_off(spec.instances.len().min(*own as usize)) {
            release_quota(quotas, agents, spec, &extra);
            for agent in agents.iter_mut().filter(|agent| agent.agent.id == extra.agent_id) {
                give_back(agent, spec, 1);
            }
        }
    }
}

/// Adds the resources of some instances to an agent's unused ones.
pub(super) fn give_back(agent: &mut AgentCapacity, spec: &RunSpec, instances: usize) {
    let role = spec.needs.roles.iter().find(|role| agent.unused.contains_key(*role));
    if let Some(unused) = role.and_then(|role| agent.unused.get_mut(role)) {
        *unused = *unused + std::iter::repeat_n(spec.needs.amounts, instances).sum();
    }
}
