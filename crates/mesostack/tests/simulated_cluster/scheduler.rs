//! Marathon's placement and scaling on the simulated agents. It counts the fewest ready instances of each application.
//!
//! The rules are those of Marathon 1.11.24: a deployment locks its application until all instances are ready, and a lower number
//! kills running instances before those that wait for an agent.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{Ipv4Addr, SocketAddrV4},
    time::Duration,
};

use jiff::Timestamp;
use mesos::{
    Address, AgentCapacity, AgentResources, AgentVolumes, Amounts, Capacity, Constraint, CountedQueue,
    DefinitionKind, Instance, Needs, Queue, QueueEntry, RegisteredAgent, RoleQuotas, RunSpec,
};
use mesostack_node::{
    ChangeOutcome, NodeEndpoint, WorkloadChange,
    nodes::{Load, Workloads},
};
use tokio::time::Instant;

use crate::host_keys::machine_of;

/// The processors of each agent. Each instance takes one.
const PROCESSORS: usize = 4;
/// The time from a launch until the instance is ready.
const START: Duration = Duration::from_secs(20);

/// The agents and the applications.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scheduler {
    /// Set if drained agents return with the same machines.
    pub(crate) keeps_drained_agents: bool,
    agents: BTreeMap<String, Agent>,
    pub(crate) applications: BTreeMap<String, Application>,
    /// The number of ids that were given out. It also varies the placement.
    ids: usize,
    /// Agents on which no new instance becomes ready.
    pub(crate) bad_agents: BTreeSet<String>,
    /// The last failure of each application's tasks.
    pub(crate) failures: BTreeMap<String, mesos::TaskFailure>,
    /// Every request with a multiple of this number fails, in turn before and after it is carried out. 0 for none.
    pub(crate) failing_requests: usize,
    requests: usize,
    /// Agents on which no task accepts connections.
    pub(crate) closed_agents: BTreeSet<String>,
    /// True if the first agent with room gets each instance, as the first offer does in Marathon.
    pub(crate) fills_agents: bool,
    pub(crate) is_silent: bool,
    /// The applications that Marathon no longer lists, while Mesos still counts their tasks.
    pub(crate) unlisted: BTreeSet<String>,
    /// True if the masters report the resources of these agents. An upgrade of agents needs that, or the model of upgrades.
    pub(crate) reports_resources: bool,
    /// Agents on which another framework has a task.
    pub(crate) other_tasks: BTreeSet<String>,
    /// Agents whose new machines do not register.
    pub(crate) unregistered: BTreeSet<String>,
    /// Agents that Mesos has marked as unreachable, and whose tasks keep running.
    pub(crate) unreachable: BTreeSet<String>,
    /// Agents whose offers Marathon declines.
    pub(crate) declined_agents: BTreeSet<String>,
    /// The limit for the processors of all instances.
    pub(crate) quota: Option<usize>,
    /// The first question for the load, at which Marathon's clock starts.
    first_load: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Agent {
    id: String,
    /// The host key of its machine.
    machine: String,
    address: Ipv4Addr,
    deactivated: bool,
    registered_at: Instant,
}

/// An application or a pod.
#[derive(Clone, Debug)]
pub(crate) struct Application {
    pub(crate) kind: DefinitionKind,
    pub(crate) wanted: u32,
    /// True for the constraint `hostname:UNIQUE`.
    is_unique: bool,
    /// Further constraints, which Marathon lists, and which the placement ignores.
    pub(crate) constraints: Vec<Constraint>,
    forbids_extra_instances: bool,
    /// The labels of an application without a health check. Marathon calls its tasks ready at once.
    unchecked: Option<BTreeMap<String, String>>,
    /// The instance with a volume that a restored Marathon lists instead of the tasks, until Marathon restarts.
    restored_instance: Option<Instance>,
    /// The fewest ready instances after a kill or a drain.
    pub(crate) fewest: u32,
    /// The number of launches.
    pub(crate) launches: u32,
    tasks: Vec<Task>,
    is_deploying: bool,
    /// The later of the last launch, and the time at which the first waiting instance entered the queue.
    waits_since: Option<Instant>,
    /// The time of the last change, for the tests that need versions.
    pub(crate) changed_at: Option<Timestamp>,
}

#[derive(Clone, Debug)]
struct Task {
    id: String,
    launches: u32,
    /// The agent's name; none while it waits for one.
    agent: Option<String>,
    ready_at: Option<Instant>,
}

impl Task {
    fn port(&self) -> u16 {
        let number = self.id.trim_start_matches("task-").parse::<usize>().expect("a number");
        u16::try_from(number % 60_000).expect("a port")
    }

    fn is_ready(&self) -> bool {
        self.agent.is_some() && self.ready_at.is_some_and(|at| at <= Instant::now())
    }
}

impl Application {
    pub(crate) fn new(kind: DefinitionKind, wanted: u32) -> Self {
        let is_unique = false;
        let forbids_extra_instances = false;
        let tasks = Vec::new();
        Self {
            kind,
            wanted,
            is_unique,
            constraints: Vec::new(),
            forbids_extra_instances,
            unchecked: None,
            restored_instance: None,
            fewest: u32::MAX,
            launches: 0,
            tasks,
            is_deploying: true,
            waits_since: None,
            changed_at: None,
        }
    }

    pub(crate) fn unique(self) -> Self {
        Self { is_unique: true, ..self }
    }

    pub(crate) fn restored(self, instance: Instance) -> Self {
        Self { restored_instance: Some(instance), ..self }
    }

    pub(crate) fn without_extra_instances(self) -> Self {
        Self { forbids_extra_instances: true, ..self }
    }

    /// Removes the health check, and asks for a route in this group.
    pub(crate) fn unchecked_in_group(self, group: &str) -> Self {
        let labels = [("HAPROXY_GROUP", group), ("HAPROXY_0_VHOST", "web.example")];
        Self { unchecked: Some(labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into()), ..self }
    }

    /// Removes the health check, and sets one label.
    pub(crate) fn labelled(self, key: &str, value: &str) -> Self {
        Self { unchecked: Some([(key.to_owned(), value.to_owned())].into()), ..self }
    }

    /// Adds a task that runs on this agent.
    pub(crate) fn running_on(mut self, agent: &str) -> Self {
        self.launches += 1;
        self.tasks.push(Task {
            id: "task-0".to_owned(),
            launches: 1,
            agent: Some(agent.to_owned()),
            ready_at: Some(Instant::now()),
        });
        self
    }

    /// Returns the agent of its first task.
    pub(crate) fn first_agent(&self) -> Option<String> {
        self.tasks.first()?.agent.clone()
    }

    /// Counts the agents that have its tasks.
    pub(crate) fn agents(&self) -> usize {
        self.tasks.iter().filter_map(|task| task.agent.as_ref()).collect::<BTreeSet<_>>().len()
    }

    pub(crate) fn ready(&self) -> u32 {
        self.tasks.iter().filter(|task| task.is_ready()).map(|_| 1).sum()
    }

    fn waiting(&self) -> u32 {
        self.tasks.iter().filter(|task| task.agent.is_none()).map(|_| 1).sum()
    }

    fn note_loss(&mut self) {
        self.fewest = self.fewest.min(self.ready());
    }

    /// Sets the number of instances. Starting tasks end first, then the youngest running ones.
    pub(crate) fn scale(&mut self, wanted: u32) {
        self.wanted = wanted;
        self.is_deploying = true;
        if self.tasks.len() > wanted as usize {
            self.tasks.sort_by_key(|task| (task.agent.is_some(), !task.is_ready(), task.ready_at));
            self.tasks.truncate(wanted as usize);
            self.note_loss();
        }
    }
}

impl Scheduler {
    /// Registers an agent. A new machine has none of the old one's tasks.
    pub(crate) fn set_up(&mut self, at: &NodeEndpoint) {
        let name = at.node.name();
        let machine = machine_of(at);
        if self.agents.get(&name).is_none_or(|agent| agent.machine != machine)
            && !self.unregistered.contains(&name)
        {
            self.end_tasks(&name, |_| ());
            self.ids += 1;
            let agent = Agent {
                id: format!("S{}", self.ids),
                machine,
                address: at.node.address,
                deactivated: false,
                registered_at: Instant::now(),
            };
            self.agents.insert(name, agent);
        }
        self.place();
    }

    pub(crate) fn has_restored_instances(&self) -> bool {
        self.applications.values().any(|application| application.restored_instance.is_some())
    }

    /// Lets Marathon ask Mesos for its tasks and begin its queue again, as a new leader does.
    pub(crate) fn reconcile(&mut self) {
        for application in self.applications.values_mut() {
            application.restored_instance = None;
            application.waits_since = None;
        }
    }

    pub(crate) fn drain(&mut self, name: &str) {
        self.agents.remove(name);
        self.end_tasks(name, Application::note_loss);
        self.place();
    }

    /// Ends the tasks of an agent that stays registered. Returns false, and does nothing, unless the test stops the cluster.
    pub(crate) fn drain_for_stop(&mut self, name: &str) -> bool {
        let Some(agent) = self.agents.get_mut(name).filter(|_| self.keeps_drained_agents) else {
            return false;
        };
        agent.deactivated = true;
        self.end_tasks(name, Application::note_loss);
        self.place();
        true
    }

    fn end_tasks(&mut self, agent: &str, after_loss: fn(&mut Application)) {
        for application in self.applications.values_mut() {
            let own = application.tasks.iter_mut().filter(|task| task.agent.as_deref() == Some(agent));
            if own.map(|task| task.agent = None).count() > 0 {
                after_loss(application);
            }
        }
    }

    pub(crate) fn deactivated_agents(&self) -> Vec<&str> {
        self.agents.iter().filter(|(_, agent)| agent.deactivated).map(|(name, _)| name.as_str()).collect()
    }

    fn tasks_on(&self, agent: &str) -> usize {
        let tasks = self.applications.values().flat_map(|application| &application.tasks);
        tasks.filter(|task| task.agent.as_deref() == Some(agent)).count()
            + usize::from(self.other_tasks.contains(agent))
    }

    fn all_tasks(&self) -> usize {
        self.agents.keys().map(|agent| self.tasks_on(agent)).sum()
    }

    fn quotas(&self) -> RoleQuotas {
        let mut quotas = RoleQuotas::new();
        if let Some(limit) = self.quota {
            let quota = quotas.entry("*".to_owned()).or_default();
            quota.limit = Amounts::of("cpus", limit as f64);
            quota.consumed = Amounts::of("cpus", self.all_tasks() as f64);
        }
        quotas
    }

    /// Launches the instances that have room, each on one of the agents with the fewest tasks. Ends finished deployments.
    pub(crate) fn place(&mut self) {
        for id in self.applications.keys().cloned().collect::<Vec<_>>() {
            for at in 0..self.applications[&id].wanted as usize {
                let application = &self.applications[&id];
                if application.tasks.get(at).is_some_and(|task| task.agent.is_some()) {
                    continue;
                }
                let is_taken = |name: &str| {
                    application.is_unique
                        && application.tasks.iter().any(|task| task.agent.as_deref() == Some(name))
                };
                let open = self.agents.iter().filter(|(name, agent)| {
                    !agent.deactivated
                        && self.quota.is_none_or(|limit| self.all_tasks() < limit)
                        && self.tasks_on(name) < PROCESSORS
                        && !is_taken(name)
                        && !self.declined_agents.contains(*name)
                });
                let agent = open.map(|(name, _)| name).zip(0..).min_by_key(|(name, at)| {
                    if self.fills_agents { (0, *at) } else { (self.tasks_on(name), (at + self.ids) % 3) }
                });
                let agent = agent.map(|(name, _)| name.clone());
                self.ids += 1;
                let application = self.applications.get_mut(&id).expect("it is listed");
                if at == application.tasks.len() {
                    application.tasks.push(Task {
                        id: format!("task-{}", self.ids),
                        launches: 0,
                        agent: None,
                        ready_at: None,
                    });
                }
                if let Some(agent) = agent {
                    let task = &mut application.tasks[at];
                    task.ready_at = (!self.bad_agents.contains(&agent)).then(|| Instant::now() + START);
                    task.agent = Some(agent);
                    task.launches += 1;
                    application.launches += 1;
                    application.waits_since = None;
                }
            }
            let application = self.applications.get_mut(&id).expect("it is listed");
            application.waits_since =
                (application.waiting() > 0).then(|| application.waits_since.unwrap_or_else(Instant::now));
            application.is_deploying &=
                application.unchecked.is_none() && application.ready() < application.wanted;
        }
    }

    pub(crate) fn workloads(&mut self) -> Workloads {
        self.place();
        let processors = |count: usize| Amounts::of("cpus", count as f64);
        let reachable = self.agents.iter().filter(|(name, _)| !self.unreachable.contains(*name));
        let agents = reachable.map(|(name, agent)| AgentCapacity {
            agent: RegisteredAgent {
                id: agent.id.clone(),
                hostname: name.clone(),
                address: Some(Address::new(agent.address.to_string(), 5051)),
                active: !agent.deactivated,
                deactivated: agent.deactivated,
                version: "1.11.0".to_owned(),
            },
            attributes: BTreeMap::new(),
            unused: [("*".to_owned(), processors(PROCESSORS - self.tasks_on(name)))].into(),
            used: processors(self.tasks_on(name)),
            ports: Vec::new(),
            used_ports: Vec::new(),
            ..AgentCapacity::default()
        });
        let instance = |application: &Application, task: &Task| {
            let agent = task.agent.as_ref()?;
            let agent_id = self.agents[agent].id.clone();
            let is_unreachable = self.unreachable.contains(agent);
            let id = task.id.clone();
            let launches = Some(task.launches);
            let is_ready = !is_unreachable && (task.is_ready() || application.unchecked.is_some());
            Some(Instance {
                id,
                agent_id,
                launches,
                is_ready,
                defined_ports: vec![Some(task.port())],
                host: format!("mesos-{agent}"),
                is_running: !is_unreachable,
                is_active: !is_unreachable,
                is_unreachable,
                ..Instance::default()
            })
        };
        let unique = || Constraint {
            field: "hostname".to_owned(),
            operator: "UNIQUE".to_owned(),
            value: String::new(),
        };
        let youngest_first = |application: &Application| {
            let mut tasks = application.tasks.clone();
            if application.kind == DefinitionKind::Pod {
                tasks.sort_by_key(|task| task.ready_at);
                tasks.reverse();
            }
            tasks
        };
        let run_specs = self.applications.iter().map(|(id, application)| RunSpec {
            kind: application.kind,
            id: id.clone(),
            labels: application.unchecked.clone().unwrap_or_default(),
            wanted: application.wanted,
            instances: match &application.restored_instance {
                Some(restored) => vec![restored.clone()],
                None => youngest_first(application)
                    .iter()
                    .filter_map(|task| instance(application, task))
                    .collect(),
            },
            is_deploying: application.is_deploying && application.kind == DefinitionKind::App,
            changed_at: application.changed_at,
            last_failure: self.failures.get(id).cloned(),
            versions: Default::default(),
            needs: Needs {
                amounts: processors(1),
                constraints: application
                    .is_unique
                    .then(unique)
                    .into_iter()
                    .chain(application.constraints.clone())
                    .collect(),
                roles: vec!["*".to_owned()],
                forbids_extra_instances: application.forbids_extra_instances,
                is_resident: application.restored_instance.is_some(),
                ..Needs::default()
            },
        });
        let capacity = Capacity { agents: agents.collect(), expects_agents: false };
        Workloads {
            capacity,
            run_specs: (!self.is_silent)
                .then(|| run_specs.filter(|spec| !self.unlisted.contains(&spec.id)).collect()),
            quotas: self.quotas(),
        }
    }

    /// Returns the workloads with the queue. Mesos makes no offer for a full agent, so the queue has no reason against it.
    pub(crate) fn load(&mut self, volumes: Vec<AgentVolumes>) -> Option<Load> {
        let Workloads { mut capacity, run_specs, quotas } = self.workloads();
        let empty = |agent: &AgentCapacity| AgentCapacity {
            unused: [("*".to_owned(), agent.unused["*"] + agent.used)].into(),
            used: Amounts::default(),
            ..agent.clone()
        };
        let read_at = Timestamp::UNIX_EPOCH + self.first_load.get_or_insert_with(Instant::now).elapsed();
        for listed in &mut capacity.agents {
            listed.registered_at =
                Some(read_at - self.agents[&listed.agent.hostname].registered_at.elapsed());
        }
        let declined = self.declined_agents.iter().filter(|name| self.agents.contains_key(*name));
        let declined = Vec::from_iter(declined.map(|_| ("AgentMaintenance".to_owned(), 1)));
        let mut launches =
            CountedQueue { queue: Queue { read_at, entries: Vec::new() }, counts: BTreeMap::new() };
        for (id, application) in &self.applications {
            let Some(since) = application.waits_since else { continue };
            launches.counts.insert(id.clone(), application.waiting());
            launches.queue.entries.push(QueueEntry {
                id: id.clone(),
                constraints: Vec::new(),
                waits_since: read_at - since.elapsed(),
                delay: Duration::ZERO,
                declined: declined.clone(),
            });
        }
        let empty_agents = capacity.agents.iter().map(empty).collect();
        let mut run_specs = run_specs?;
        for spec in &mut run_specs {
            let tasks = self.applications.get(&spec.id).map_or(&[][..], |application| &application.tasks);
            for instance in &mut spec.instances {
                let task = tasks.iter().find(|task| task.id == instance.id);
                instance.started_at = task.and_then(|task| Some(read_at - task.ready_at?.elapsed()));
            }
        }
        Some(Load { capacity, empty_agents, volumes, run_specs, launches, quotas })
    }

    /// Removes the agents whose machines are gone, as the leading master does after a while.
    pub(crate) fn keep_agents(&mut self, exists: impl Fn(&str) -> bool) {
        for name in Vec::from_iter(self.agents.keys().filter(|name| !exists(name)).cloned()) {
            self.drain(&name);
        }
    }

    pub(crate) fn agent_resources(&mut self) -> Option<Vec<AgentResources>> {
        let cpus = |count: usize| BTreeMap::from([("cpus".to_owned(), count.to_string())]);
        let agents = self.reports_resources.then(|| self.workloads())?.capacity.agents;
        let resources = agents.into_iter().map(|listed| AgentResources {
            used: cpus(self.tasks_on(&listed.agent.hostname)),
            total: cpus(PROCESSORS),
            attributes: BTreeMap::new(),
            agent: listed.agent,
        });
        Some(resources.collect())
    }

    /// Returns true if a ready task has this address.
    pub(crate) fn accepts(&self, address: SocketAddrV4) -> bool {
        let is_open =
            |name: &String| self.agents[name].address == *address.ip() && !self.closed_agents.contains(name);
        let mut tasks = self.applications.values().flat_map(|application| &application.tasks);
        tasks.any(|task| {
            task.is_ready() && task.port() == address.port() && task.agent.as_ref().is_some_and(is_open)
        })
    }

    pub(crate) fn change(&mut self, change: &WorkloadChange) -> ChangeOutcome {
        self.requests += 1;
        let failure = self
            .requests
            .is_multiple_of(self.failing_requests)
            .then(|| self.requests / self.failing_requests % 2);
        let outcome = if failure == Some(0) { ChangeOutcome::Accepted } else { self.carry_out(change) };
        self.place();
        if failure.is_some() { ChangeOutcome::Failed("the connection broke".to_owned()) } else { outcome }
    }

    fn carry_out(&mut self, change: &WorkloadChange) -> ChangeOutcome {
        match change {
            WorkloadChange::Deactivate(id) | WorkloadChange::Reactivate(id) => {
                let Some(agent) = self.agents.values_mut().find(|agent| agent.id == *id) else {
                    return ChangeOutcome::Refused("Unknown agent".to_owned());
                };
                agent.deactivated = matches!(change, WorkloadChange::Deactivate(_));
            }
            WorkloadChange::Scale { id, force: false, .. }
            | WorkloadChange::KillAndScale { id, force: false, .. }
                if self.applications[id].is_deploying =>
            {
                return ChangeOutcome::Failed("App is locked by one or more deployments".to_owned());
            }
            WorkloadChange::Scale { id, instances, .. } => self.application(id).scale(*instances),
            WorkloadChange::KillAndScale { id, tasks, .. } => {
                let application = self.application(id);
                assert_eq!(application.kind, DefinitionKind::App, "Marathon scales no pod by a kill");
                application.tasks.retain(|task| !tasks.contains(&task.id));
                application.wanted = application.tasks.iter().map(|_| 1).sum();
                application.note_loss();
            }
            WorkloadChange::Kill { id, instance, .. } => {
                let application = self.application(id);
                application
                    .tasks
                    .iter_mut()
                    .filter(|task| task.id == *instance)
                    .for_each(|task| task.agent = None);
                application.note_loss();
            }
            WorkloadChange::ResetDelay(_) => {}
        }
        ChangeOutcome::Accepted
    }

    pub(crate) fn application(&mut self, id: &str) -> &mut Application {
        self.applications.get_mut(id).expect("an application")
    }
}
