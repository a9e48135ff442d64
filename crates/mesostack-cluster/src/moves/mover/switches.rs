//! The requests that stop and resume the offers of agents.

use std::collections::BTreeSet;

use mesostack_node::WorkloadChange;

use super::{Mover, Stage, decision::View};
use crate::{moves::room::address_of, record::MoveRecord};

impl Mover {
    /// Returns the requests that deactivate the agents that leave, and that reactivate the others.
    pub(super) fn switch_agents(&mut self, view: &View<'_>) -> Vec<WorkloadChange> {
        // No task starts while Marathon does not answer.
        let is_busy = view.marathon_answers && self.is_busy();
        let mut switches = Vec::new();
        let mut deactivated = BTreeSet::new();
        for (agent, address) in
            view.agents.iter().filter_map(|agent| Some((&agent.agent, address_of(agent)?)))
        {
            let record = MoveRecord::Deactivated(address);
            let is_avoided = self.steers_until.is_some() && self.outdated.contains(&address);
            let takes_no_task = self.is_closed(address) || is_avoided;
            if self.stage(address) == Some(Stage::Away) {
                continue;
            }
            if takes_no_task && is_busy && agent.takes_tasks() {
                switches.push(WorkloadChange::Deactivate(agent.id.clone()));
                self.records.insert(record);
                deactivated.insert(address);
            } else if agent.deactivated && self.records.contains(&record) {
                if !takes_no_task {
                    switches.push(WorkloadChange::Reactivate(agent.id.clone()));
                }
                deactivated.insert(address);
            }
        }
        // The next move may need the same tags.
        if !is_busy {
            self.records.retain(
                |record| !matches!(record, MoveRecord::Deactivated(agent) if !deactivated.contains(agent)),
            );
        }
        switches
    }
}
