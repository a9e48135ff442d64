//! The cluster without what the file adds or removes: repairs change only nodes that existed.

use mesostack_config::{AgentGroup, DiskSize, Spec};
use mesostack_node::host_name_of;

use super::Desired;
use crate::{
    record::{NodeState, RecordedNode},
    state::Observed,
};

impl Desired {
    /// Returns the cluster with the masters, the agents and the snapshot policies that it had, whatever the file says now. A node
    /// has existed if the roster has it.
    #[must_use]
    pub fn existing(&self, observed: &Observed) -> Self {
        let mut spec = self.with_recorded_agents(observed).spec;
        // While the number of masters changes, there are several tags.
        let mut masters = observed.record().master_counts.iter();
        if let (Some(only), None) = (masters.next(), masters.next()) {
            spec.cluster.masters = *only;
        }
        let mut desired = self.with_recorded_spec(&spec).with_existing_agents(observed);
        // `observed` can lack the rules. So the choice of `ingress.client_addresses` is left to the plan.
        desired.spec.ingress = spec.ingress;
        desired
    }

    /// Returns the cluster with the file's masters, and with the agents and the snapshot policies that the cloud has recorded.
    ///
    /// A group that the file lacks gets default settings. These are enough to reach its agents, but not to set them up.
    #[must_use]
    pub fn with_recorded_agents(&self, observed: &Observed) -> Self {
        let mut spec = self.spec.clone();
        let choice = self.agent_choice(observed);
        let kept = choice.kept();
        let has_served = |agent: &&RecordedNode<'_>| {
            let is_extra = observed.record().node(&host_name_of(&self.spec, agent.name)).is_extra;
            !is_extra && agent.has_served()
        };
        let lost = choice.missing().filter(has_served).map(|agent| agent.group);
        let groups = Vec::from_iter(kept.values().copied().chain(lost));
        for name in groups.iter().flatten() {
            if spec.cluster.group(name).is_none() {
                // A repaired master has to keep new volumes away from the groups without data disks.
                let agents = || choice.agents.iter().filter(|agent| agent.group == Some(*name));
                let has_no_data_disk = agents().all(|agent| agent.data_disk.is_none());
                let disk = agents()
                    .find_map(|agent| observed.mounted_data_disk(&host_name_of(&self.spec, agent.name)));
                // The size of lost disks is unknown. No disk is created for a group that the file lacks.
                let size = DiskSize::from_gib(disk.map_or(1, |disk| disk.size_gib));
                let data_disk = size.filter(|_| disk.is_some() || !has_no_data_disk);
                spec.cluster.groups.push(AgentGroup {
                    data_disk,
                    has_no_data_disk,
                    ..AgentGroup::with_defaults(name)
                });
            }
        }
        let ranges = &observed.record().agent_ranges;
        // An agent that a run has only begun to create counts if the file has a place for that agent.
        let count = |group: Option<&str>, wanted: u16| {
            let wanted = ranges.get(&group.map(str::to_owned)).map_or(wanted, |range| range.min);
            let served = groups.iter().filter(|other| **other == group).count();
            let known = choice
                .agents
                .iter()
                .filter(|agent| agent.group == group && agent.state != NodeState::Leaving)
                .count();
            u16::try_from(usize::from(wanted).min(known).max(served)).unwrap_or(u16::MAX)
        };
        spec.cluster.agents = count(None, spec.cluster.agents);
        for group in &mut spec.cluster.groups {
            group.agents = count(Some(group.name.as_str()), group.agents);
        }
        if let Some(policies) = observed.applied_policies() {
            spec.snapshots = policies;
            spec.has_default_snapshots = false;
        }
        self.with_recorded_spec(&spec)
    }

    fn with_recorded_spec(&self, spec: &Spec) -> Self {
        let recorded = Self::of(spec, self.key.clone());
        Self {
            request: self.request.clone(),
            changes: self.changes.clone(),
            moves: self.moves.clone(),
            ..recorded
        }
        .with_recorded_sizes()
    }
}
