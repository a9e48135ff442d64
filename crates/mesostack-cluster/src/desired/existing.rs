//! The cluster without what the file adds or removes: repairs change only nodes that existed.

use super::Desired;
use crate::{record::NodeState, state::Observed};

impl Desired {
    /// Returns the cluster with the numbers of masters and agents that it had, whatever the file says now. A node
    /// has existed if the roster has it.
    #[must_use]
    pub fn existing(&self, observed: &Observed) -> Self {
        let mut spec = self.spec.clone();
        // While the number of masters changes, there are several tags.
        let mut masters = observed.record().master_counts();
        if let (Some(only), None) = (masters.next(), masters.next()) {
            spec.cluster.masters = only;
        }
        let agents = self.agent_choice(observed);
        let kept = agents.kept();
        let count = |group: Option<&str>, wanted: u16| {
            let there = kept.values().filter(|other| **other == group).count();
            let known = agents
                .agents
                .iter()
                .filter(|agent| agent.group == group && agent.state != NodeState::Leaving)
                .count();
            u16::try_from(usize::from(wanted).min(known).max(there)).unwrap_or(u16::MAX)
        };
        spec.cluster.agents = count(None, spec.cluster.agents);
        for group in &mut spec.cluster.groups {
            group.agents = count(Some(group.name.as_str()), group.agents);
        }
        let desired = Self::of(&spec, self.key.clone()).with_changes(self.changes.clone());
        let mut desired = desired.with_moves(self.moves.clone()).with_existing_agents(observed);
        // `observed` can lack the rules. So the choice of `ingress.client_addresses` is left to the plan.
        desired.spec.ingress = spec.ingress;
        desired
    }
}
