//! The nodes of a cluster, as its machines and the tags of its network describe them together.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use cloudstack::Id;
use mesostack_config::{NodeName, Role};

use super::{Entry, PendingRemoval, Tag, TagKind, entry::end_of_host_key};
use crate::state::{DataDisk, MachineState, Observed, VirtualMachine};

/// A node that the cluster has, had until recently, or is about to get.
#[derive(Clone, Copy, Debug)]
pub struct RecordedNode<'a> {
    pub(crate) name: NodeName,
    /// The node's machine, in whatever state. A retired machine is no node's.
    pub(crate) machine: Option<&'a VirtualMachine>,
    /// The group in which an agent was created.
    pub(crate) group: Option<&'a str>,
    /// The id of the disk that an agent's machine mounts as its work directory, or did before the machine was lost.
    pub data_disk: Option<&'a Id>,
    /// The public host key of the node's present or next machine.
    pub(crate) host_key: Option<&'a str>,
    pub(crate) state: NodeState,
}

/// The state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeState {
    /// The node's machine was never set up, or is still to be created.
    New,
    /// The node's machine was set up, and runs.
    Serving,
    /// The node's machine was set up, and does not run.
    Stopped,
    /// The machine that was set up is gone, although no run has removed it.
    Lost,
    /// A run has started to remove the node for good. The machine may be gone already.
    Leaving,
    /// A run has started to give the node another machine, which does not exist yet.
    BeingReplaced,
    /// The node's machine is retired, and waits to be reinstalled or destroyed.
    Retired,
}

impl RecordedNode<'_> {
    /// Returns true if the node has a machine that is not being destroyed.
    pub(crate) fn exists(&self) -> bool {
        self.machine.is_some_and(|machine| machine.state != MachineState::BeingDestroyed)
    }

    /// Returns true if a run has started to remove the node for good.
    pub fn is_leaving(&self) -> bool {
        self.state == NodeState::Leaving
    }

    /// Returns true if an agent without a machine has had a disk, or a machine that was set up.
    pub fn has_served(&self) -> bool {
        self.data_disk.is_some()
            || self.name.role == Role::Agent
                && matches!(self.state, NodeState::Lost | NodeState::BeingReplaced)
    }

    /// Returns true if the node has no machine, although no run has started to remove or to replace the node.
    pub fn is_missing(&self) -> bool {
        !self.exists() && !matches!(self.state, NodeState::Leaving | NodeState::BeingReplaced)
    }
}

impl Observed {
    /// Lists the nodes of a role that have a machine or a tag, by their numbers.
    pub(crate) fn roster(&self, cluster: &str, role: Role) -> Vec<RecordedNode<'_>> {
        let recorded = self.record().nodes.keys().map(String::as_str);
        let machines = self.machines.iter().map(|machine| machine.reference.name.as_str());
        let host_names = recorded.chain(machines).collect::<BTreeSet<_>>();
        let nodes = host_names.into_iter().filter_map(|host_name| self.node(cluster, host_name));
        let mut nodes = nodes.filter(|node| node.name.role == role).collect::<Vec<_>>();
        nodes.sort_by_key(|node| node.name.number);
        nodes
    }

    /// Returns the node with this host name. Returns `None` if the name is not that of a node of the cluster.
    pub fn node(&self, cluster: &str, host_name: &str) -> Option<RecordedNode<'_>> {
        let recorded = self.record().node(host_name);
        Some(RecordedNode {
            name: NodeName::of_host(cluster, host_name)?,
            machine: self.machine(host_name),
            group: recorded.group.as_deref(),
            data_disk: recorded.data_disk.as_ref(),
            host_key: recorded.host_key.as_deref(),
            state: self.node_state(host_name),
        })
    }

    pub(crate) fn node_state(&self, host_name: &str) -> NodeState {
        let machine = self.machine(host_name).filter(|machine| machine.state != MachineState::BeingDestroyed);
        let recorded = self.record().node(host_name);
        let removal = match machine {
            Some(machine) => self.pending_removal(machine),
            None => recorded.removal.as_ref().map(|removal| removal.kind),
        };
        let has_served = || recorded.set_up_mark.as_ref().is_some_and(|mark| !mark.is_empty_replica());
        match (removal, machine) {
            (Some(PendingRemoval::Permanent), _) => NodeState::Leaving,
            (Some(PendingRemoval::Replacement), _) => NodeState::BeingReplaced,
            (None, Some(_)) if !self.was_set_up(host_name) => NodeState::New,
            (None, Some(machine)) if machine.state == MachineState::Running => NodeState::Serving,
            (None, Some(_)) => NodeState::Stopped,
            (None, None) if self.removed.retired.contains_key(host_name) => NodeState::Retired,
            (None, None) if has_served() => NodeState::Lost,
            (None, None) => NodeState::New,
        }
    }

    /// Returns the removal that an earlier run started for exactly this machine.
    pub fn pending_removal(&self, machine: &VirtualMachine) -> Option<PendingRemoval> {
        let node = self.record().node(&machine.reference.name);
        let removal = node.removal.as_ref().filter(|removal| removal.machine == machine.reference.id)?;
        let present = end_of_host_key(node.host_key.as_deref());
        removal.end_of_host_key.as_ref().is_none_or(|end| end == present).then_some(removal.kind)
    }

    /// Returns the tag that says that this machine is being removed.
    pub(crate) fn removal_tag(&self, machine: &VirtualMachine, kind: PendingRemoval) -> Tag {
        let name = &machine.reference.name;
        let id = &machine.reference.id;
        match kind {
            PendingRemoval::Permanent => Entry::Removal(name, id).tag(),
            PendingRemoval::Replacement => {
                let host_key = self.record().node(name).host_key.as_deref();
                Entry::Replacement { node: name, machine: id, host_key }.tag()
            }
        }
    }

    /// Returns true if the machine runs and its set-up was finished once, with whatever configuration. The node may be leaving.
    pub fn is_in_service(&self, host_name: &str) -> bool {
        self.runs(host_name) && self.was_set_up(host_name)
    }

    /// Returns true if the cluster has no machine, and no node of it was ever set up.
    pub fn is_new_cluster(&self) -> bool {
        self.machines.is_empty() && !self.record().has(TagKind::SetUp)
    }

    /// Returns true if a node's present machine was set up, whether or not it runs.
    pub fn was_set_up(&self, host_name: &str) -> bool {
        let marked = self.machine(host_name).zip(self.record().node(host_name).set_up_mark.as_ref());
        marked.is_some_and(|(machine, mark)| mark.is_of(&machine.reference.id))
    }

    /// Returns true if a node's machine runs and its set-up was never finished. Masters that are reconfigured can have no mark
    /// either.
    pub fn lacks_set_up(&self, role: Role, host_name: &str) -> bool {
        let may_be_reconfigured = role == Role::Master && self.record().is_reconfiguring_masters;
        self.runs(host_name) && !self.was_set_up(host_name) && !may_be_reconfigured
    }

    /// Returns true if a node's root disk is newer than its set-up. A run that leaves such a node out records that with the node's
    /// mark and its first host key.
    pub fn may_be_reinstalled(&self, host_name: &str) -> bool {
        let record = self.record();
        let is_recorded =
            record.node(host_name).set_up_mark.as_ref().is_some_and(|mark| mark.is_reconfiguring())
                && record.is_changing_host_key(host_name)
                && record.trusts_first_host_key(host_name);
        is_recorded || self.changes_of_others.reinstalled.contains(host_name)
    }

    /// Returns true if others set this machine up, and no machine of mesostack's has replaced it.
    pub fn is_adopted(&self, machine: &VirtualMachine) -> bool {
        let mark = self.record().node(&machine.reference.name).set_up_mark.as_ref();
        mark.is_some_and(|mark| mark.is_adopted() && mark.is_of(&machine.reference.id))
    }

    /// Returns true if any machine [is adopted](Self::is_adopted).
    pub fn has_adopted_nodes(&self) -> bool {
        self.machines.iter().any(|machine| self.is_adopted(machine))
    }

    /// Returns the node that a machine is already, if the network was adopted.
    pub fn known_node(&self, cluster: &str, machine: &VirtualMachine) -> Option<NodeName> {
        let node = self.node(cluster, &machine.reference.name)?;
        (self.record().is_adopted && node.host_key.is_some()).then_some(node.name)
    }

    /// Returns the disk that the agent's machine mounts as its work directory, or did before it was lost.
    pub fn mounted_data_disk(&self, host_name: &str) -> Option<&DataDisk> {
        let id = self.record().node(host_name).data_disk.as_ref()?;
        self.data_disks.by_agent.get(host_name).filter(|disk| disk.reference.id == *id)
    }

    /// Returns the id of the disk that the agent has mounted, if the cloud has neither that disk nor another disk for the agent.
    pub fn lost_data_disk(&self, host_name: &str) -> Option<&str> {
        if self.data_disks.by_agent.contains_key(host_name) {
            None
        } else {
            self.record().node(host_name).data_disk.as_ref().map(Id::as_str)
        }
    }

    /// Returns true if the agent's machine mounts a disk that is attached to no machine.
    pub fn has_detached_disk(&self, host_name: &str) -> bool {
        self.machine(host_name).is_some_and(|machine| machine.state.is_usable())
            && self
                .mounted_data_disk(host_name)
                .is_some_and(|disk| disk.machine.is_none() || disk.is_machine_destroyed)
    }

    /// Returns the address of a node's machine, if that is a substitute.
    pub(crate) fn substitute_address(&self, host_name: &str) -> Option<Ipv4Addr> {
        // In a shared network, every machine has another name, and a node's address does not depend on its machine.
        let machine = self.machine(host_name).filter(|_| self.shared_network.is_none())?;
        let is_substitute = machine.name_in_cloud.is_some() && !self.is_adopted(machine);
        if is_substitute { machine.address } else { None }
    }

    /// Returns the addresses of the substitutes by their nodes' host names. An adopted machine that has its node's host name counts
    /// too, since that name would otherwise lead to the address of the file.
    pub(crate) fn substitutes(&self) -> BTreeMap<String, Ipv4Addr> {
        let usable = self.machines.iter().filter(|machine| machine.state != MachineState::Failed);
        let address = |machine: &VirtualMachine| {
            if self.is_adopted(machine) {
                if machine.name_in_cloud.is_none() { machine.address } else { None }
            } else {
                self.substitute_address(&machine.reference.name)
            }
        };
        usable.filter_map(|machine| Some((machine.reference.name.clone(), address(machine)?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_model::{complete_cluster, desired};

    #[test]
    fn the_roster_has_the_state_of_each_node() {
        let mut observed = complete_cluster(&desired(1, 10));
        let name = |number: u16| format!("mesos-agent-{number}");
        let machine = |number| observed.machine(&name(number)).expect("a machine").clone();
        let retired = machine(9);
        let set = [
            observed.removal_tag(&machine(5), PendingRemoval::Permanent),
            observed.removal_tag(&machine(6), PendingRemoval::Permanent),
            observed.removal_tag(&machine(7), PendingRemoval::Replacement),
            observed.removal_tag(&machine(8), PendingRemoval::Replacement),
            Entry::HostKey(&name(11), "ssh-ed25519 AAAA").tag(),
            // The tag is about an earlier machine.
            Entry::Removal(&name(10), &"other".into()).tag(),
        ];
        let drop = [TagKind::SetUp.key_for(name(2))];
        observed.network.as_mut().expect("a network").change_record(&set, &drop);
        observed.machines.retain(|machine| ![4, 6, 8, 9].map(name).contains(&machine.reference.name));
        observed.removed.retired.insert(name(9), retired);
        let stopped = observed.machines.iter_mut().find(|machine| machine.reference.name == name(3));
        stopped.expect("a machine").state = MachineState::Stopped;

        let roster = observed.roster("mesos", Role::Agent);
        let states = roster.iter().map(|node| format!("{} {:?}", node.name.number, node.state));
        assert_eq!(
            states.collect::<Vec<_>>().join(", "),
            "1 Serving, 2 New, 3 Stopped, 4 Lost, 5 Leaving, 6 Leaving, 7 BeingReplaced, 8 BeingReplaced, 9 Retired, \
             10 Serving, 11 New"
        );
        let missing = roster.iter().filter(|node| node.is_missing()).map(|node| node.name.number);
        assert_eq!(missing.collect::<Vec<_>>(), [4, 9, 11]);
    }
}
