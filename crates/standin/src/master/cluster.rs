//! The agents and frameworks of the leading master, and the rules for their registration and removal. This module uses
//! no clock and no network: all times are parameters (Unix time in seconds).

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use super::maintenance::{Machine, Maintenance};
use crate::protocol::{
    AgentAvailability, AgentInfo, Assignment, KnownAgent, Ping, Registration, Subscription,
};
use crate::resources;
use crate::task::{Status, Statuses, Task};

/// The state of the leading master.
#[derive(Debug, Clone, Default)]
pub(super) struct Cluster {
    master_id: String,
    next_agent: u64,
    next_framework: u64,
    next_link: u64,
    pub(super) agents: BTreeMap<String, Agent>,
    /// Agents from the registry that have not registered with this leader yet.
    pub(super) recovered: BTreeMap<String, Entry>,
    /// Unreachable agents, with the time at which they were lost.
    pub(super) unreachable: BTreeMap<String, f64>,
    /// The ids of agents that are marked as gone, which cannot register again.
    pub(super) gone: BTreeSet<String>,
    pub(super) frameworks: BTreeMap<String, Framework>,
    pub(super) maintenance: Maintenance,
}

/// A registered agent.
#[derive(Debug, Clone)]
pub(super) struct Agent {
    pub(super) entry: Entry,
    pub(super) connected: bool,
    pub(super) registered: f64,
    pub(super) reregistered: Option<f64>,
    /// The agent's last report.
    pub(super) statuses: Statuses,
    link: u64,
}

/// An agent's entry in the registry.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) id: String,
    pub(super) info: AgentInfo,
    pub(super) deactivated: bool,
    pub(super) drain: Option<Drain>,
}

impl Entry {
    /// The agent's address, and the message that it is no longer registered. It registers again then, and is refused.
    pub(super) fn dismissal(&self) -> Option<Notification> {
        Some((self.info.socket()?, Ping { id: self.id.clone(), connected: false }))
    }
}

/// A request to drain an agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Drain {
    pub(super) max_grace_seconds: Option<i64>,
    pub(super) mark_gone: bool,
    pub(super) started: f64,
}

/// A registered framework.
#[derive(Debug, Clone)]
pub(super) struct Framework {
    pub(super) id: String,
    pub(super) subscription: Subscription,
    pub(super) connected: bool,
    pub(super) registered: f64,
    pub(super) reregistered: Option<f64>,
    /// Set for a framework that gets all offers and never answers.
    silent: bool,
    link: u64,
}

/// The registry, which the next leader reads.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Registry {
    pub(super) agents: Vec<Entry>,
    pub(super) unreachable: BTreeMap<String, f64>,
    pub(super) gone: BTreeSet<String>,
    pub(super) maintenance: Maintenance,
}

/// The reason why an operator's call is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Refused {
    #[error("Unknown agent")]
    UnknownAgent,
    #[error("Agent '{0}' not found")]
    NotFound(String),
    #[error("Agent is not deactivated")]
    NotDeactivated,
    #[error("Agent is still in the DRAINING state")]
    StillDraining,
    #[error("Agent has been marked gone")]
    Gone,
    #[error("Machine is `DOWN`")]
    MachineDown,
    #[error("{0}")]
    Maintenance(String),
}

/// Identifies the monitor of a peer. Events of an older monitor are ignored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Link {
    pub(super) id: String,
    number: u64,
}

/// The address of an agent or a framework, and the message for it.
pub(super) type Notification = (SocketAddr, Ping);

impl Cluster {
    pub(super) fn new(master_id: String) -> Self {
        Self { master_id, ..Self::default() }
    }

    /// Takes over the registry of an earlier leader.
    pub(super) fn recover(&mut self, registry: Registry) {
        self.recovered = registry.agents.into_iter().map(|entry| (entry.id.clone(), entry)).collect();
        self.unreachable = registry.unreachable;
        self.gone = registry.gone;
        self.maintenance = registry.maintenance;
    }

    pub(super) fn registry(&self) -> Registry {
        let registered = self.agents.values().map(|agent| &agent.entry);
        Registry {
            agents: registered.chain(self.recovered.values()).cloned().collect(),
            unreachable: self.unreachable.clone(),
            gone: self.gone.clone(),
            maintenance: self.maintenance.clone(),
        }
    }

    fn new_link(&mut self, id: &str) -> Link {
        self.next_link += 1;
        Link { id: id.to_owned(), number: self.next_link }
    }

    /// Registers an agent, also again.
    pub(super) fn register(&mut self, registration: Registration, now: f64) -> Result<Link, Refused> {
        let Registration { id, info, statuses } = registration;
        if id.as_ref().is_some_and(|id| self.gone.contains(id)) {
            return Err(Refused::Gone);
        }
        if self.maintenance.is_down(&Machine::of(&info)) {
            return Err(Refused::MachineDown);
        }
        let id = match id {
            Some(id) => id,
            None => self.id_for_new_agent(&info),
        };
        let link = self.new_link(&id);
        let before = self.agents.remove(&id);
        let recovered = self.recovered.remove(&id);
        let returned = self.unreachable.remove(&id).is_some();
        let known = before.is_some() || recovered.is_some() || returned;
        let registered = before.as_ref().map_or(now, |agent| agent.registered);
        let marks = before.map(|agent| agent.entry).or(recovered);
        let (deactivated, drain) = marks.map_or((false, None), |entry| (entry.deactivated, entry.drain));
        self.agents.insert(
            id.clone(),
            Agent {
                entry: Entry { id, info, deactivated, drain },
                connected: true,
                registered,
                reregistered: known.then_some(now),
                statuses,
                link: link.number,
            },
        );
        Ok(link)
    }

    /// The id for an agent that has none. If a connected agent has the same address, the registration is a repetition
    /// and gets the same id. A disconnected agent at this address is replaced.
    fn id_for_new_agent(&mut self, info: &AgentInfo) -> String {
        let same_address = self
            .agents
            .values()
            .find(|agent| agent.entry.info.pid() == info.pid())
            .map(|agent| (agent.entry.id.clone(), agent.connected));
        match same_address {
            Some((id, true)) => return id,
            Some((id, false)) => drop(self.agents.remove(&id)),
            None => {}
        }
        let id = format!("{}-S{}", self.master_id, self.next_agent);
        self.next_agent += 1;
        id
    }

    /// Removes an agent that unregisters.
    pub(super) fn unregister(&mut self, id: &str) -> bool {
        self.agents.remove(id).is_some()
    }

    pub(super) fn agent_connected(&self, link: &Link) -> bool {
        self.agents.get(&link.id).is_some_and(|agent| agent.link == link.number && agent.connected)
    }

    /// Marks an agent as disconnected. Returns false if the link is not the current one.
    pub(super) fn agent_silent(&mut self, link: &Link) -> bool {
        let current = self.agents.get_mut(&link.id).filter(|agent| agent.link == link.number);
        current.map(|agent| agent.connected = false).is_some()
    }

    /// Returns true if the link is the agent's current one.
    pub(super) fn is_current_link(&self, link: &Link) -> bool {
        self.agents.get(&link.id).is_some_and(|agent| agent.link == link.number)
    }

    /// Marks an agent as unreachable.
    pub(super) fn agent_lost(&mut self, link: &Link, now: f64) -> bool {
        if !self.is_current_link(link) {
            return false;
        }
        self.agents.remove(&link.id);
        self.unreachable.insert(link.id.clone(), now);
        true
    }

    /// Marks agents as unreachable that have not registered with this leader in time.
    pub(super) fn give_up_recovered(&mut self, now: f64) -> usize {
        let late = std::mem::take(&mut self.recovered);
        let count = late.len();
        self.unreachable.extend(late.into_keys().map(|id| (id, now)));
        count
    }

    /// Subscribes a framework, or updates its subscription. Returns a link if the framework was not connected.
    pub(super) fn subscribe(&mut self, subscription: Subscription, now: f64) -> (String, Option<Link>) {
        let id = subscription.id.clone().unwrap_or_else(|| {
            let id = format!("{}-{:04}", self.master_id, self.next_framework);
            self.next_framework += 1;
            id
        });
        if let Some(framework) = self.frameworks.get_mut(&id).filter(|framework| {
            let before = (&framework.subscription.ip, framework.subscription.port);
            framework.connected && before == (&subscription.ip, subscription.port)
        }) {
            framework.subscription = subscription;
            return (id, None);
        }
        let link = self.new_link(&id);
        let before = self.frameworks.get(&id).map(|framework| framework.registered);
        let framework = Framework {
            id: id.clone(),
            subscription,
            connected: true,
            registered: before.unwrap_or(now),
            reregistered: before.map(|_| now),
            silent: false,
            link: link.number,
        };
        self.frameworks.insert(id.clone(), framework);
        (id, Some(link))
    }

    /// Registers a framework that this master's replies do not reach. It gets all offers from now on.
    pub(super) fn subscribe_silent(&mut self, pid: &str, now: f64) {
        let (name, address) = pid.split_once('@').unwrap_or((pid, ""));
        let (ip, port) = address.rsplit_once(':').unwrap_or((address, ""));
        if self.frameworks.values().any(|framework| framework.silent && framework.subscription.name == name) {
            return;
        }
        let subscription = Subscription {
            id: None,
            name: name.to_owned(),
            user: String::new(),
            role: None,
            hostname: String::new(),
            ip: ip.to_owned(),
            port: port.parse().unwrap_or_default(),
            webui_url: String::new(),
            failover_timeout: 0.0,
            tasks: Vec::new(),
        };
        let (id, _) = self.subscribe(subscription, now);
        if let Some(framework) = self.frameworks.get_mut(&id) {
            framework.silent = true;
        }
    }

    pub(super) fn framework_connected(&self, link: &Link) -> bool {
        self.frameworks
            .get(&link.id)
            .is_some_and(|framework| framework.link == link.number && framework.connected)
    }

    pub(super) fn framework_silent(&mut self, link: &Link) -> bool {
        let current = self.frameworks.get_mut(&link.id).filter(|framework| framework.link == link.number);
        current.map(|framework| framework.connected = false).is_some()
    }

    /// The agents, in the format for frameworks.
    pub(super) fn known_agents(&self) -> Vec<KnownAgent> {
        // While a silent framework gets all offers, the others cannot place tasks.
        let offered = !self.frameworks.values().any(|framework| framework.silent);
        let registered = self.agents.values().map(|agent| (&agent.entry, agent.connected && offered));
        let recovered = self.recovered.values().map(|entry| (entry, false));
        registered
            .chain(recovered)
            .map(|(entry, connected)| KnownAgent {
                id: entry.id.clone(),
                hostname: entry.info.hostname.clone(),
                cpus: entry.info.resources.cpus,
                mem: entry.info.resources.mem,
                attributes: entry.info.attributes.clone(),
                ip: entry.info.ip.clone(),
                ports: resources::ranges(&entry.info.resources.ports).unwrap_or_default(),
                availability: match () {
                    () if entry.drain.is_some() => AgentAvailability::Draining,
                    () if connected && !entry.deactivated => AgentAvailability::Open,
                    () => AgentAvailability::Closed,
                },
            })
            .collect()
    }

    /// The tasks on an agent, with their frameworks.
    pub(super) fn tasks_on<'a>(
        &'a self,
        agent_id: &'a str,
    ) -> impl Iterator<Item = (&'a Framework, &'a Task)> {
        self.frameworks.values().flat_map(move |framework| {
            let tasks = framework.subscription.tasks.iter();
            tasks.filter(move |task| task.agent_id == agent_id).map(move |task| (framework, task))
        })
    }

    /// The tasks that should run on an agent. Returns none until a framework has subscribed, so that tasks continue
    /// after a change of the leader.
    pub(super) fn assignments(&self, agent_id: &str) -> Option<Vec<Assignment>> {
        let assignment = |(framework, task): (&Framework, &Task)| Assignment {
            framework_id: framework.id.clone(),
            framework: framework.subscription.name.clone(),
            user: framework.subscription.user.clone(),
            task: task.clone(),
        };
        let known = self.frameworks.values().any(|framework| !framework.silent);
        known.then(|| self.tasks_on(agent_id).map(assignment).collect())
    }

    /// The status that a task's agent has reported.
    pub(super) fn status(&self, task: &Task) -> Status {
        let reported = self.agents.get(&task.agent_id).and_then(|agent| agent.statuses.get(&task.id));
        reported.cloned().unwrap_or_default()
    }

    /// Stores an agent's report. Returns the pings that tell the frameworks of a change, or none for an unknown agent.
    pub(super) fn report(&mut self, agent_id: &str, statuses: Statuses) -> Option<Vec<Notification>> {
        let agent = self.agents.get_mut(agent_id)?;
        let changed = agent.statuses != statuses;
        agent.statuses = statuses;
        let told =
            self.frameworks.values().filter(|framework| changed && framework.connected && !framework.silent);
        let ping = |framework: &Framework| {
            let Subscription { ip, port, .. } = &framework.subscription;
            Some((
                SocketAddr::new(ip.parse().ok()?, *port),
                Ping { id: framework.id.clone(), connected: true },
            ))
        };
        Some(told.filter_map(ping).collect())
    }

    /// An agent's address, and the next ping for it.
    pub(super) fn ping(&self, agent_id: &str) -> Option<Notification> {
        let agent = self.agents.get(agent_id)?;
        Some((agent.entry.info.socket()?, Ping { id: agent_id.to_owned(), connected: agent.connected }))
    }

    /// Returns true if no task should run on an agent, and none still does.
    fn is_empty(&self, agent_id: &str) -> bool {
        let mut reported = self.agents.get(agent_id).into_iter().flat_map(|agent| agent.statuses.values());
        self.tasks_on(agent_id).next().is_none() && reported.all(|status| status.state.is_terminal())
    }

    /// Returns true if an agent is drained, which means that it has no tasks left.
    pub(super) fn drained(&self, agent: &Agent) -> bool {
        agent.entry.drain.is_some() && self.is_empty(&agent.entry.id)
    }

    /// Marks drained agents as gone if `mark_gone` was requested. Returns the messages for them.
    pub(super) fn settle_drains(&mut self) -> Vec<Notification> {
        let leaving: Vec<String> = self
            .agents
            .values()
            .filter(|agent| agent.entry.drain.as_ref().is_some_and(|drain| drain.mark_gone))
            .filter(|agent| self.drained(agent))
            .map(|agent| agent.entry.id.clone())
            .collect();
        leaving.iter().filter_map(|id| self.mark_gone(id).ok()?).collect()
    }

    fn agent(&mut self, id: &str) -> Result<&mut Entry, Refused> {
        match self.agents.get_mut(id) {
            Some(agent) => Ok(&mut agent.entry),
            None => self.recovered.get_mut(id).ok_or(Refused::UnknownAgent),
        }
    }

    pub(super) fn drain(&mut self, id: &str, drain: Drain) -> Result<(), Refused> {
        let info = self.agent(id)?.info.clone();
        self.maintenance.check_drain(id, &info)?;
        let entry = self.agent(id)?;
        entry.deactivated = true;
        entry.drain = Some(drain);
        Ok(())
    }

    pub(super) fn deactivate(&mut self, id: &str) -> Result<(), Refused> {
        self.agent(id)?.deactivated = true;
        Ok(())
    }

    /// Reactivates an agent. Draining cannot be cancelled, so a draining agent is refused until it has no tasks.
    pub(super) fn reactivate(&mut self, id: &str) -> Result<(), Refused> {
        let empty = self.is_empty(id);
        let entry = self.agent(id).map_err(|_| Refused::NotDeactivated)?;
        if !entry.deactivated {
            return Err(Refused::NotDeactivated);
        }
        if entry.drain.is_some() && !empty {
            return Err(Refused::StillDraining);
        }
        entry.deactivated = false;
        entry.drain = None;
        Ok(())
    }

    /// Marks an agent as gone. Can be repeated. Returns the message for the agent, if it was registered.
    pub(super) fn mark_gone(&mut self, id: &str) -> Result<Option<Notification>, Refused> {
        let agent = self.agents.remove(id);
        let known =
            agent.is_some() | self.recovered.remove(id).is_some() | self.unreachable.remove(id).is_some();
        if !known && !self.gone.contains(id) {
            return Err(Refused::NotFound(id.to_owned()));
        }
        self.gone.insert(id.to_owned());
        Ok(agent.and_then(|agent| agent.entry.dismissal()))
    }
}

#[cfg(test)]
mod tests;
