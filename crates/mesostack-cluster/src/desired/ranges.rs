//! The sizes of groups with a range. No target size is stored: a group keeps the agents that it has, within its range.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::{AgentRanges, NodeName, Role};

use super::{Desired, Request, RequestedChanges};
use crate::state::Observed;

/// The agents that a step of scaling adds or removes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Resize {
    /// The new agents, each with its group.
    pub added: BTreeMap<NodeName, Option<String>>,
    pub removed: BTreeSet<NodeName>,
}

impl Resize {
    /// Lists the added and the removed agents.
    pub fn agents(&self) -> impl Iterator<Item = NodeName> {
        self.added.keys().chain(&self.removed).copied()
    }
}

impl Desired {
    /// Returns the cluster with the file's ranges in place of the applied ranges, as `apply` makes it.
    #[must_use]
    pub fn with_ranges_of_file(&self) -> Self {
        self.clone().with_request(Request::MatchFileAndRanges)
    }

    /// Returns the existing cluster with more or fewer agents. Its plan changes no other node.
    #[must_use]
    pub fn resized(&self, observed: &Observed, resize: Resize) -> Self {
        let only = Some(resize.agents().collect());
        let desired =
            self.existing(observed).with_changes(RequestedChanges { only, ..RequestedChanges::default() });
        desired.with_request(Request::Scale(resize)).with_existing_agents(observed)
    }

    /// Returns true if this command records the file's ranges.
    pub(crate) fn applies_ranges(&self) -> bool {
        self.request().applies_ranges()
    }

    /// Returns the ranges that the cluster has after this command.
    pub(crate) fn agent_ranges(&self, observed: &Observed) -> AgentRanges {
        if self.applies_ranges() {
            self.spec.agent_ranges.clone()
        } else {
            observed.record().agent_ranges.clone()
        }
    }

    pub(crate) fn resize(&self) -> Option<&Resize> {
        match self.request() {
            Request::Scale(resize) => Some(resize),
            _ => None,
        }
    }

    /// Returns true if this is a step of scaling that adds the agent.
    pub(crate) fn grows_by(&self, host_name: &str) -> bool {
        let agent = NodeName::of_host(self.cluster(), host_name);
        self.resize().zip(agent).is_some_and(|(resize, agent)| resize.added.contains_key(&agent))
    }

    /// Returns true if this is a step of scaling that removes the agent.
    pub(crate) fn shrinks_by(&self, host_name: &str) -> bool {
        let agent = NodeName::of_host(self.cluster(), host_name);
        self.resize().zip(agent).is_some_and(|(resize, agent)| resize.removed.contains(&agent))
    }

    /// Returns true if this command may remove a node that the cluster no longer needs. A limited plan removes only what scaling names.
    pub(crate) fn may_remove(&self, host_name: &str) -> bool {
        self.changes.only.is_none() || self.shrinks_by(host_name)
    }

    /// Returns the number of all agents when each range has its maximum. Returns `None` for a cluster without ranges.
    pub(crate) fn most_agents(&self, observed: &Observed) -> Option<u16> {
        let ranges = self.agent_ranges(observed);
        let maxima = ranges.values().map(|range| range.max).reduce(u16::saturating_add)?;
        let fixed = self
            .spec
            .cluster
            .agent_counts()
            .filter(|(group, _)| !ranges.contains_key(&group.map(str::to_owned)));
        Some(fixed.map(|(_, count)| count).fold(maxima, u16::saturating_add))
    }

    /// Returns the same as [`Self::most_agents`] for the cluster as the record has it, whatever the file says.
    pub(crate) fn most_recorded_agents(&self, observed: &Observed) -> Option<u16> {
        let record = observed.record();
        let ranges = &record.agent_ranges;
        let maxima = ranges.values().map(|range| range.max).reduce(u16::saturating_add)?;
        let mut fixed = observed.roster(self.cluster(), Role::Agent);
        fixed.retain(|agent| !ranges.contains_key(&agent.group.map(str::to_owned)));
        fixed.retain(|agent| !record.node(&agent.name.host_name(self.cluster())).is_extra);
        Some(maxima.saturating_add(fixed.len().try_into().unwrap_or(u16::MAX)))
    }

    /// Opens the SSH ports of all agents that the ranges allow. So scaling changes no firewall rule, and needs no `access.allow`.
    pub(super) fn open_ports_of_ranges(&mut self, observed: &Observed) {
        let last_agent = self.most_agents(observed).and_then(|most| self.spec.node(Role::Agent, most));
        let Some(last) = last_agent.and_then(|agent| agent.ssh_port) else { return };
        let first = self.spec.access.first_agent_port;
        if let Some(ports) = self.open_ports.iter_mut().find(|ports| ports.first == first) {
            ports.last = ports.last.max(last);
        }
    }

    /// Returns true if the retired machine with this name stays, so that a later growth can reinstall the machine.
    pub(crate) fn keeps_for_growth(&self, observed: &Observed, host_name: &str) -> bool {
        let can_return =
            |node: NodeName| node.role == Role::Agent && Some(node.number) <= self.most_agents(observed);
        NodeName::of_host(self.cluster(), host_name).is_some_and(can_return)
    }
}
