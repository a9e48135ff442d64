//! Choice of the agents' names.
//!
//! The file gives a number of agents for each group. Existing agents stay in their group while they are needed. The ones with
//! the highest numbers are removed first, unless the command names others. New agents get the lowest free numbers.

use std::collections::BTreeSet;

use super::{
    MoveOptions,
    numbers::{Groups, KnownNumbers, choose_numbers},
};
use crate::{
    cluster::state::{MachineState, Observed, PendingRemoval, identity},
    config::{Node, NodeName, Role, Spec},
    node,
    protection::Protection,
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
    /// True if the cluster's own rules are to replace those that others made for an adopted cluster.
    pub replace_rules: bool,
    /// True if the command continues a recovery. All others wait for its end.
    pub recovers: bool,
    /// Nodes that the command is limited to; none if it changes the whole cluster.
    pub only: Option<BTreeSet<NodeName>>,
    /// Name or id of the image that an upgrade chooses instead of the file's.
    pub image: Option<String>,
}

impl RequestedChanges {
    /// Returns true if the command may change this node.
    pub(crate) fn include(&self, node: &Node) -> bool {
        let name = NodeName { role: node.role, number: node.number };
        self.only.as_ref().is_none_or(|only| only.contains(&name))
    }

    /// Returns true if this node's machine is to be replaced.
    pub(crate) fn replaces(&self, node: &Node) -> bool {
        self.replace.contains(&NodeName { role: node.role, number: node.number })
    }
}

/// Input of the choice of agents.
#[derive(Clone, Copy, Debug)]
pub(in crate::cluster) struct AgentChoice<'a> {
    pub(super) spec: &'a Spec,
    pub(super) changes: &'a RequestedChanges,
    pub(super) moves: &'a MoveOptions,
    pub(super) observed: &'a Observed,
}

impl<'a> AgentChoice<'a> {
    /// Returns the agents that the cluster is to have.
    pub(super) fn nodes(self) -> Vec<Node> {
        let node =
            |(number, group): (u16, Option<&str>)| Some(self.spec.node(Role::Agent, number)?.in_group(group));
        self.numbers().into_iter().filter_map(node).collect()
    }

    /// Returns the numbers of the agents that the cluster is to have, with their groups.
    pub(in crate::cluster) fn numbers(self) -> Groups<'a> {
        let mut kept = self.kept();
        kept.extend(self.lost_with_data_disk(&kept));
        let tags = self.observed.tags().map(|(key, _)| key);
        let recorded = tags.filter_map(|key| identity::node_of_group_tag(&self.spec.cluster.name, key));
        let lost = recorded.map(|node| node.number).filter(|number| {
            !kept.contains_key(number)
                && !self.moves.is_extra(agent(*number))
                && !self.changes.remove.contains(&agent(*number))
                && self.observed.machine(&self.host_name(*number)).is_none()
        });
        let known = KnownNumbers {
            lost: self.with_groups(lost),
            machines: self.with_groups(self.machines().map(|(number, _)| number)),
            kept,
        };
        let mut chosen = choose_numbers(&self.spec.cluster.agent_counts().collect::<Vec<_>>(), &known);
        chosen.extend(self.moves.extra_agents());
        chosen
    }

    /// Returns the lost agents with a data disk whose group has a later agent without one.
    ///
    /// That can be an extra agent of an interrupted run. It must not take their place, since their volumes would stay unused.
    fn lost_with_data_disk(self, kept: &Groups<'a>) -> Groups<'a> {
        let has_disk = |number| self.observed.mounted_data_disk(&self.host_name(number)).is_some();
        let disks = self.observed.data_disks.by_agent.keys();
        let numbers = disks.filter_map(|name| Some(identity::node_of(&self.spec.cluster.name, name)?.number));
        let mut lost = self.with_groups(numbers.filter(|number| {
            !kept.contains_key(number)
                && has_disk(*number)
                && !self.changes.remove.contains(&agent(*number))
                && self.observed.tag(&identity::pending_removal_tag(&self.host_name(*number))).is_none()
        }));
        lost.retain(|number, group| {
            kept.range(*number..).any(|(later, other)| other == group && !has_disk(*later))
        });
        lost
    }

    /// Returns the agents that exist or are being replaced, without extra ones and those that the command removes.
    pub(in crate::cluster) fn kept(self) -> Groups<'a> {
        let existing = self.existing().filter(|number| !self.is_being_removed(*number));
        let numbers =
            existing.chain(self.being_replaced()).filter(|number| !self.moves.is_extra(agent(*number)));
        self.with_groups(numbers.filter(|number| !self.changes.remove.contains(&agent(*number))))
    }

    /// Returns the existing agents.
    pub(in crate::cluster) fn existing(self) -> impl Iterator<Item = u16> + use<'a> {
        let machines = self.machines().filter(|(_, state)| *state != MachineState::BeingDestroyed);
        machines.map(|(number, _)| number)
    }

    /// Returns the agents that have a virtual machine, in whatever state.
    fn machines(self) -> impl Iterator<Item = (u16, MachineState)> + use<'a> {
        self.observed.machines.iter().filter_map(move |machine| {
            let node = identity::node_of(&self.spec.cluster.name, &machine.reference.name)?;
            (node.role == Role::Agent).then_some((node.number, machine.state))
        })
    }

    /// Returns the group in which the agent was created.
    pub(in crate::cluster) fn group(self, number: u16) -> Option<&'a str> {
        self.observed.group_of(&self.host_name(number))
    }

    fn with_groups(self, numbers: impl Iterator<Item = u16>) -> Groups<'a> {
        numbers.map(|number| (number, self.group(number))).collect()
    }

    fn host_name(self, number: u16) -> String {
        node::host_name_of(self.spec, agent(number))
    }

    /// Returns true if an earlier run has started to remove this agent for good.
    pub(in crate::cluster) fn is_being_removed(self, number: u16) -> bool {
        let machine = self.observed.machine(&self.host_name(number));
        machine.and_then(|machine| self.observed.pending_removal(machine)) == Some(PendingRemoval::Permanent)
    }

    /// Returns the agents whose replacement an earlier run has started, even if their machine is gone.
    fn being_replaced(self) -> impl Iterator<Item = u16> + use<'a> {
        self.observed.tags().filter_map(move |(key, mark)| {
            let node = identity::node_of_tag(&self.spec.cluster.name, key)?;
            let name = node::host_name_of(self.spec, node);
            let replaced = *key == identity::pending_removal_tag(&name) && identity::marks_replacement(mark);
            (replaced && node.role == Role::Agent).then_some(node.number)
        })
    }
}

fn agent(number: u16) -> NodeName {
    NodeName { role: Role::Agent, number }
}
