//! The stages of agents that leave: when their tasks may move, and when the agents may be drained.

use std::{collections::BTreeSet, net::Ipv4Addr};

use mesos::{AgentCapacity, Amounts};

use super::{Mover, Stage, decision::View, progress::Leaving};
use crate::moves::{
    applications::{Completeness, Launch},
    room::{ExtraInstances, address_of, reserve},
};

impl Mover {
    /// Frees the waiting agents that have no connection, or no task of Marathon.
    pub(super) fn free_idle_agents(&mut self, view: &View<'_>) {
        let instances =
            view.run_specs.iter().flat_map(|spec| &spec.instances).filter(|instance| instance.is_active);
        let mut in_use = instances.filter_map(|instance| view.address(instance)).collect::<BTreeSet<_>>();
        let is_connected = |agent: &&AgentCapacity| agent.agent.active || agent.agent.deactivated;
        let connected = || view.agents.iter().filter(is_connected);
        if !view.marathon_answers {
            in_use
                .extend(connected().filter(|agent| agent.used != Amounts::default()).filter_map(address_of));
        }
        let connected = connected().filter_map(address_of).collect::<BTreeSet<_>>();
        let tasks_can_start = self.is_busy() || self.job_waits.jobs.are_expected;
        for agent in self.departures_in(Stage::Waiting).keys() {
            // While tasks start, an idle agent could get one before it is deactivated.
            if !connected.contains(agent) || !in_use.contains(agent) && !tasks_can_start {
                self.set_stage(*agent, Stage::Free);
            }
        }
    }

    /// Lets the tasks of waiting agents move, unless they lack room that other agents are about to give.
    pub(super) fn admit_agents(&mut self, view: &View<'_>) {
        let registered = view
            .agents
            .iter()
            .filter(|agent| agent.agent.active || agent.agent.deactivated)
            .filter_map(address_of);
        for address in registered {
            self.coming.remove(&address);
        }
        // The step that awaits the successor of a marked agent comes after all others.
        let offered = view.agents.iter().filter(|agent| agent.agent.takes_tasks());
        let offered = offered.filter_map(address_of).collect::<BTreeSet<_>>();
        self.departures.retain(|agent, leaving| {
            !(leaving.departure.is_marked && leaving.stage == Stage::Away && offered.contains(agent))
        });
        let are_coming = !self.coming.is_empty() && view.now < self.awaits_room_until;
        let are_replaced = self.departures.values().any(|other| other.departure.returns)
            && view.now < self.awaits_room_until;
        for (agent, departure) in self.departures_in(Stage::Waiting) {
            let will_return = self.departures.values().any(|other| {
                other.departure.returns
                    && other.stage >= Stage::Moving
                    && (!other.departure.is_marked || are_replaced)
            });
            // The new machines of a plan are created after all marked agents that it replaces are gone.
            let can_wait = if departure.is_marked {
                !departure.returns && (are_coming || are_replaced)
            } else {
                are_coming || will_return
            };
            if can_wait && self.lacks_room(view, agent) {
                "other agents to come, so that they can take its tasks".clone_into(&mut self.waits_for);
            } else {
                self.set_stage(agent, Stage::Moving);
            }
        }
    }

    /// Returns true if the tasks of this agent don't fit, beside those of the others that leave with it.
    fn lacks_room(&self, view: &View<'_>, agent: Ipv4Addr) -> bool {
        let mut room = self.room(view).without(|other| address_of(other) == Some(agent));
        let leaves =
            |address| address == agent || self.is_closed(address) && self.stage(address) < Some(Stage::Free);
        view.run_specs.iter().filter(|spec| !spec.needs.is_resident).any(|spec| {
            let leaving = spec
                .instances
                .iter()
                .filter(|instance| instance.is_ready && view.address(instance).is_some_and(leaves));
            let leaving = leaving.collect::<Vec<_>>();
            !leaving.is_empty() && reserve(&mut room, spec, &leaving, ExtraInstances::Allowed).unplaced > 0
        })
    }

    /// Frees the moving agents. Instances without a place end with their agent, but those of one application on one agent at a time.
    pub(super) fn free_moving_agents(&mut self, view: &View<'_>, unplaced: &[Leaving<'_>]) {
        let mut reduced = BTreeSet::new();
        for (agent, departure) in self.departures_in(Stage::Moving) {
            let on_agent =
                unplaced.iter().filter_map(|leaving| leaving.on_agent(view, agent)).collect::<Vec<_>>();
            if self.awaited_jobs(agent).is_some()
                || on_agent.iter().any(|leaving| reduced.contains(&leaving.spec.id))
            {
                continue;
            }
            for Leaving { spec, instances } in on_agent {
                let Some(application) = self.applications.get_mut(&spec.id) else { continue };
                application.ended.extend(instances.into_iter().map(Launch::of));
                let can_lose_volume = self.changes_disks && spec.needs.is_resident;
                if departure.returns && !can_lose_volume {
                    application.awaited_agent = Some(agent)
                } else {
                    application.completeness = Completeness::Incomplete { ready: application.ready(spec) }
                }
                reduced.insert(&spec.id);
            }
            self.set_stage(agent, Stage::Free);
        }
        // This drops the records of the agents that are active again.
        self.switch_agents(view);
    }
}
