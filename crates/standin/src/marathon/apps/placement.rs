//! Decides which tasks an application has, from the agents and statuses that the master reports.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use super::definition::Definition;
use super::{App, Apps, Placed, Waiting, constraints};
use crate::protocol::{AgentAvailability, KnownAgent};
use crate::task::{State, Status, Statuses};

/// Marathon's reasons for declining an offer, in the order in which it checks them.
pub(super) const REASONS: [&str; 10] = [
    "UnfulfilledRole",
    "UnfulfilledConstraint",
    "NoCorrespondingReservationFound",
    "AgentMaintenance",
    "InsufficientCpus",
    "InsufficientMemory",
    "InsufficientDisk",
    "InsufficientGpus",
    "InsufficientPorts",
    "DeclinedScarceResources",
];

/// The unused resources of an agent.
struct Offer<'a> {
    agent: &'a KnownAgent,
    cpus: f64,
    mem: f64,
    used_ports: BTreeSet<u16>,
    tasks: usize,
}

impl Apps {
    /// Applies the statuses, removes and places tasks, and ends finished deployments. Returns true if anything changed.
    pub(in crate::marathon) fn place(
        &mut self,
        agents: &[KnownAgent],
        statuses: &Statuses,
        now: f64,
        mut new_id: impl FnMut() -> String,
    ) -> bool {
        let before = self.clone();
        for app in self.apps.values_mut() {
            // An earlier image has stored definitions that cannot run.
            let Ok(definition) = Definition::read(&app.definition) else {
                app.tasks.clear();
                continue;
            };
            app.apply_statuses(&definition, statuses, now);
            app.remove_tasks(&definition, agents);
        }
        let open = agents.iter().filter(|agent| agent.availability == AgentAvailability::Open);
        let mut offers: Vec<Offer<'_>> = open.map(|agent| self.offer_of(agent)).collect();
        for (id, app) in &mut self.apps {
            let name = id.trim_start_matches('/').replace('/', "_");
            app.launch(agents, &mut offers, now, || format!("{name}.instance-{}._app.1", new_id()));
        }
        let apps = &self.apps;
        self.deployments.retain(|deployment| apps.get(&deployment.app).is_some_and(|app| !app.is_deployed()));
        *self != before
    }

    /// Returns true if an application waits for the end of its delay.
    pub(in crate::marathon) fn is_delayed(&self, now: f64) -> bool {
        self.apps.values().any(|app| app.missing() > 0 && app.delay_left(now) > 0.0)
    }

    fn offer_of<'a>(&self, agent: &'a KnownAgent) -> Offer<'a> {
        let mut offer =
            Offer { agent, cpus: agent.cpus, mem: agent.mem, used_ports: BTreeSet::new(), tasks: 0 };
        for app in self.apps.values() {
            for task in app.tasks.iter().filter(|task| task.agent_id == agent.id) {
                offer.take(app.cpus, app.mem, &task.ports);
            }
        }
        offer
    }
}

impl App {
    /// The number of tasks that are still to be placed.
    pub(super) fn missing(&self) -> usize {
        self.instances.saturating_sub(self.tasks.iter().filter(|task| !task.outdated).count())
    }

    pub(super) fn delay_left(&self, now: f64) -> f64 {
        self.delay.map_or(0.0, |(since, seconds)| (since + seconds - now).max(0.0))
    }

    fn is_deployed(&self) -> bool {
        self.missing() == 0 && self.tasks.iter().all(|task| !task.outdated && task.status.is_ready())
    }

    /// Removes the tasks that have ended. Each that ended by itself increases the delay before the next launch.
    fn apply_statuses(&mut self, definition: &Definition, statuses: &Statuses, now: f64) {
        let (first, factor, longest) = definition.backoff;
        for task in &mut self.tasks {
            let Some(status) = statuses.get(&task.id) else { continue };
            task.status = status.clone();
            if matches!(status.state, State::Failed | State::KilledByMarathon) {
                self.last_failure = Some(task.clone());
            }
            if matches!(status.state, State::Failed | State::Finished) && !task.outdated {
                let recent = self.delay.filter(|(since, seconds)| now <= since + seconds + longest);
                self.delay = Some((now, recent.map_or(first, |(_, seconds)| seconds * factor).min(longest)));
            }
        }
        self.tasks.retain(|task| !task.status.state.is_terminal());
    }

    /// Removes the tasks on lost and draining agents, surplus ones, and outdated ones that are no longer needed.
    fn remove_tasks(&mut self, definition: &Definition, agents: &[KnownAgent]) {
        let stays = |task: &Placed| {
            let is_usable = |agent: &KnownAgent| agent.availability != AgentAvailability::Draining;
            agents.iter().any(|agent| agent.id == task.agent_id && is_usable(agent))
        };
        let (mut outdated, mut current): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.tasks).into_iter().filter(stays).partition(|task| task.outdated);
        current.truncate(self.instances);
        let ready = current.iter().filter(|task| task.status.is_ready()).count();
        let needed = (self.instances as f64 * definition.minimum_capacity).ceil() as usize;
        outdated.retain(|task| task.status.state == State::Running);
        outdated.truncate(needed.saturating_sub(ready));
        self.tasks = [outdated, current].concat();
    }

    /// Places the missing tasks, and records why the agents take no more of them.
    fn launch(
        &mut self,
        agents: &[KnownAgent],
        offers: &mut [Offer<'_>],
        now: f64,
        mut new_id: impl FnMut() -> String,
    ) {
        let Ok(definition) = Definition::read(&self.definition) else { return };
        let mut declined = Vec::new();
        while self.missing() > 0 && self.delay_left(now) == 0.0 {
            let id = new_id();
            let current = self.tasks.iter().filter(|task| !task.outdated);
            let others: Vec<_> =
                current.filter_map(|task| agents.iter().find(|agent| agent.id == task.agent_id)).collect();
            declined.clear();
            let fitting = offers.iter_mut().filter_map(|offer| {
                let allowed = constraints::allow(self.definition.get("constraints"), offer.agent, &others);
                let ports =
                    if allowed { offer.ports_for(&definition, &id) } else { Err("UnfulfilledConstraint") };
                ports.map(|ports| (offer, ports)).map_err(|reason| declined.push(reason.to_owned())).ok()
            });
            let Some((offer, ports)) = fitting.min_by_key(|(offer, _)| offer.tasks) else { break };
            offer.take(self.cpus, self.mem, &ports);
            self.tasks.push(Placed {
                id,
                agent_id: offer.agent.id.clone(),
                host: offer.agent.hostname.clone(),
                ip: offer.agent.ip.clone(),
                ports,
                since: now,
                version: self.version.clone(),
                outdated: false,
                status: Status::default(),
            });
        }
        let since = self.waiting.as_ref().map_or(now, |waiting| waiting.since);
        self.waiting = (self.missing() > 0).then_some(Waiting { since, declined });
    }
}

impl Offer<'_> {
    fn take(&mut self, cpus: f64, mem: f64, ports: &[u16]) {
        self.cpus -= cpus;
        self.mem -= mem;
        self.used_ports.extend(ports);
        self.tasks += 1;
    }

    /// Returns the host ports of a task, or the reason why it does not fit. The choice depends on the task's id, so
    /// that a new task seldom gets the port of one that is still being killed.
    fn ports_for(&self, definition: &Definition, task_id: &str) -> Result<Vec<u16>, &'static str> {
        // Mesos counts resources in thousandths.
        let lacks = |has: f64, needs: f64| has + 0.0005 < needs;
        if lacks(self.cpus, definition.cpus) {
            return Err("InsufficientCpus");
        }
        if lacks(self.mem, definition.mem) {
            return Err("InsufficientMemory");
        }
        let all = self.agent.ports.iter().flat_map(|(first, last)| *first..=*last);
        let mut free: Vec<u16> = all.filter(|port| !self.used_ports.contains(port)).collect();
        let mut hasher = DefaultHasher::new();
        task_id.hash(&mut hasher);
        let ports = definition.ports.iter().map(|wanted| {
            let index = match wanted.port {
                port if port != 0 && definition.require_ports => free.iter().position(|free| *free == port),
                _ => (hasher.finish() as usize).checked_rem(free.len()),
            };
            index.map(|index| free.swap_remove(index)).ok_or("InsufficientPorts")
        });
        ports.collect()
    }
}
