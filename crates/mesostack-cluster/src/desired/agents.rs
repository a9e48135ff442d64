//! Choice of the agents' names.
//!
//! The file gives a number or a range for each group. Existing agents stay in their group while they are needed. The ones with
//! the highest numbers are removed first, unless the command names others. A lost agent returns under its own number. Other new agents get the
//! lowest free numbers.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::{AgentRanges, Node, NodeName, Role, SafeDefault};
use mesostack_node::protection::Protection;

use super::{
    Desired,
    numbers::{Groups, KnownNumbers, choose_numbers},
};
use crate::{
    record::{NodeState, RecordedNode},
    state::Observed,
};

/// Changes that a command requests in addition to the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RequestedChanges {
    /// Agents to remove instead of the ones with the highest numbers.
    pub remove: BTreeSet<NodeName>,
    /// Nodes whose machines are to be replaced: agents, or one master.
    pub replace: BTreeSet<NodeName>,
    /// True if unmanaged resources are to be removed from the network.
    pub prune: bool,
    /// True if the data disks of agents that are removed, or were, are to be deleted.
    pub delete_data_disks: bool,
    /// Next state of the services' protection.
    pub protection: Option<Protection>,
    /// Safe defaults that an existing cluster is to get.
    pub safe_defaults: BTreeSet<SafeDefault>,
    /// True if the cluster's own rules are to replace those that others made for an adopted cluster.
    pub replace_rules: bool,
    /// True if the command continues a recovery. All others wait for its end.
    pub recovers: bool,
    /// Nodes that the command is limited to; none if it changes the whole cluster.
    pub only: Option<BTreeSet<NodeName>>,
    /// Host names of the masters that are down while a login is removed. `only` has the other masters.
    pub absent_masters: BTreeSet<String>,
    /// Name or id of the image that an upgrade chooses instead of the file's.
    pub image: Option<String>,
}

impl RequestedChanges {
    /// Returns true if the command may change this node.
    pub fn include(&self, node: &Node) -> bool {
        let name = NodeName::from(node);
        self.only.as_ref().is_none_or(|only| only.contains(&name))
    }

    /// Returns true if this node's machine is to be replaced.
    pub(crate) fn replaces(&self, node: &Node) -> bool {
        self.replace.contains(&NodeName::from(node))
    }
}

/// Input of the choice of agents.
#[derive(Clone, Debug)]
pub(crate) struct AgentChoice<'a> {
    pub(super) desired: &'a Desired,
    pub(super) observed: &'a Observed,
    /// The agents of the roster, by their numbers.
    pub(crate) agents: Vec<RecordedNode<'a>>,
}

impl<'a> AgentChoice<'a> {
    /// Returns the agents that the cluster is to have.
    pub(super) fn nodes(&self) -> Vec<Node> {
        let node = |(number, group)| Some(self.desired.spec.node(Role::Agent, number)?.in_group(group));
        self.numbers().into_iter().filter_map(node).collect()
    }

    /// Returns the numbers of the agents that the cluster is to have, with their groups.
    pub(crate) fn numbers(&self) -> Groups<'a> {
        let mut missing = self.missing().collect::<Vec<_>>();
        // Where a group has fewer places than missing agents, data counts first, and then having served.
        missing.sort_by_key(|agent| (agent.data_disk.is_none(), agent.state != NodeState::Lost));
        let mut kept = self.kept();
        let ranges = self.ranges();
        // In a range, an extra agent of an interrupted run need not have the highest number.
        kept.retain(|number, group| {
            !(ranges.contains_key(&group.map(str::to_owned)) && self.was_extra(*number))
        });
        // A later agent without a data disk can be an extra agent of an interrupted run. It must not take the place of a missing
        // agent with a disk, whose volumes would stay unused.
        let without_disk = self.staying().filter(|agent| !agent.is_missing() && agent.data_disk.is_none());
        let last_without_disk =
            without_disk.map(|agent| (agent.group, agent.name.number)).collect::<BTreeMap<_, _>>();
        kept.extend(groups(missing.iter().copied().filter(|agent| {
            agent.data_disk.is_some() && last_without_disk.get(&agent.group) > Some(&agent.name.number)
        })));
        let missing = missing.into_iter().filter(|agent| !kept.contains_key(&agent.name.number));
        let missing = missing.map(|agent| (agent.name.number, agent.group)).collect();
        let mut chosen = choose_numbers(&self.counts(), &KnownNumbers { kept, missing, taken: self.taken() });
        chosen.extend(self.desired.moves.extra_agents());
        if let Some(resize) = self.desired.resize() {
            chosen.extend(resize.added.iter().map(|(agent, group)| (agent.number, group.as_deref())));
            chosen.retain(|number, _| !resize.removed.contains(&NodeName::agent(*number)));
        }
        chosen
    }

    /// Lists the number of agents that each group is to have. A group with a range keeps its size, as far as the range allows.
    pub(crate) fn counts(&self) -> Vec<(Option<&'a str>, u16)> {
        let ranges = self.ranges();
        let count = |group: Option<&str>, of_file| match ranges.get(&group.map(str::to_owned)) {
            Some(range) => self.size_of(group).clamp(range.min, range.max),
            None => of_file,
        };
        self.desired
            .spec
            .cluster
            .agent_counts()
            .map(|(group, of_file)| (group, count(group, of_file)))
            .collect()
    }

    /// Returns the ranges that take the place of the groups' numbers. There are none if the numbers are those of the record.
    pub(crate) fn ranges(&self) -> AgentRanges {
        if self.desired.has_recorded_sizes {
            return AgentRanges::new();
        }
        // The minimum of a range that has yet to be applied is no fixed size either.
        let mut ranges = self.desired.spec.agent_ranges.clone();
        ranges.extend(self.desired.agent_ranges(self.observed));
        ranges
    }

    /// Counts the agents of a group that exist, are lost, or return from a backup.
    fn size_of(&self, group: Option<&str>) -> u16 {
        let is_restore = self.desired.restore().cluster.is_some();
        let own = self.staying().filter(|agent| agent.group == group && !self.was_extra(agent.name.number));
        own.filter(|agent| !agent.is_missing() || agent.has_served() || is_restore).map(|_| 1).sum()
    }

    /// Returns true for an extra agent of an earlier run.
    fn was_extra(&self, number: u16) -> bool {
        self.observed.record().node(&NodeName::agent(number).host_name(self.desired.cluster())).is_extra
    }

    /// Returns the agents that exist or are being replaced, without extra ones and those that are removed.
    pub(crate) fn kept(&self) -> Groups<'a> {
        groups(self.staying().filter(|agent| !agent.is_missing()))
    }

    /// Lists the agents that are lost or were never created, without extra ones and those that are removed.
    pub(crate) fn missing(&self) -> impl Iterator<Item = &RecordedNode<'a>> {
        self.staying().filter(|agent| agent.is_missing())
    }

    /// Returns the numbers that no agent of another group may get: those of machines, and those of agents with a data disk.
    pub(super) fn taken(&self) -> Groups<'a> {
        groups(
            self.agents
                .iter()
                .filter(|agent| agent.machine.is_some() || agent.is_missing() && agent.data_disk.is_some()),
        )
    }

    /// Returns the group in which the agent was created.
    pub(crate) fn group(&self, number: u16) -> Option<&'a str> {
        self.agents[self.agents.binary_search_by_key(&number, |agent| agent.name.number).ok()?].group
    }

    /// Lists the agents that neither this command nor an earlier run removes, without extra ones.
    fn staying(&self) -> impl Iterator<Item = &RecordedNode<'a>> {
        let Desired { changes, moves, .. } = self.desired;
        self.agents.iter().filter(|agent| {
            agent.state != NodeState::Leaving
                && !moves.is_extra(agent.name)
                && !changes.remove.contains(&agent.name)
        })
    }
}

fn groups<'a: 'b, 'b>(agents: impl Iterator<Item = &'b RecordedNode<'a>>) -> Groups<'a> {
    agents.map(|agent| (agent.name.number, agent.group)).collect()
}
