//! Nodes that a plan cannot change at present. Their machine has another address than the file says, or its
//! host key is unknown, or another machine still has the address that theirs needs.
//!
//! A plan shows each of them with the remedy. They prevent only steps that depend on them.

use std::{collections::BTreeMap, net::Ipv4Addr};

use mesostack_config::{NodeName, Role, majority};

use super::replacement_advice::{Refusal, checked, refusal};
use crate::{
    desired::{Desired, WantedMachine},
    plan::{Drift, DriftEntry, Plan},
    record::host_key_tag,
    state::{Observed, Obstacle, VirtualMachine, removed::KEPT_UNTIL},
    storage::lost_disks::{DiskLoss, LostDisk},
};

const EXPUNGE_HELP: &str = "ask the cloud's administrator to expunge it, or wait; then run the command again";

/// Blocked nodes by machine name, with the reasons.
#[derive(Debug, Default)]
pub(super) struct BlockedNodes<'a> {
    nodes: BTreeMap<&'a str, Vec<DriftEntry>>,
    blocked_masters: u16,
    /// Masters that cannot have the address that the file says, as obstacles.
    moved_masters: Vec<Obstacle>,
}

/// Describes a problem of a machine, and its solution.
fn blocker(what: String, remedy: String) -> DriftEntry {
    DriftEntry::Other(Drift::unresolved(what, remedy))
}

impl<'a> BlockedNodes<'a> {
    /// Returns true if the node can be changed. Otherwise adds the reasons.
    pub(super) fn check(
        &mut self,
        wanted: &'a WantedMachine,
        machine: &VirtualMachine,
        desired: &Desired,
        observed: &Observed,
    ) -> bool {
        let node = wanted.node.name();
        let advice = || checked(desired, observed, &[wanted], &format!("or run `mesostack replace {node}`"));
        let mut can_change = true;
        if let Some(address) = machine.address.filter(|address| *address != wanted.node.address) {
            can_change = false;
            self.add_other_address(wanted, address, &advice());
        }
        let name = &wanted.host_name;
        // The host key is recorded before the machine is created. Without a record, anyone could have created
        // the machine.
        if observed.record().node(name).host_key.is_none() {
            let tag = host_key_tag(name);
            can_change = false;
            let what = format!("virtual machine {name}: host key unknown");
            let remedy = format!(
                "not changed, because its identity cannot be verified. In CloudStack, write the host key that its console shows into the \
                 network tag {tag}; {}",
                advice()
            );
            self.add(wanted, blocker(what, remedy));
        }
        can_change
    }

    fn add_other_address(&mut self, wanted: &'a WantedMachine, address: Ipv4Addr, advice: &str) {
        let right = wanted.node.address;
        let remedy = format!(
            "not changed, because a machine keeps its address. Restore the address in the file or in CloudStack; {advice}"
        );
        let name = &wanted.host_name;
        self.add(wanted, blocker(format!("virtual machine {name}: {address} instead of {right}"), remedy));
        if wanted.is_master() {
            self.moved_masters.push(AddressObstacle::MasterMoved { name, address, right }.into());
        }
    }

    /// Adds a node whose address another machine has.
    ///
    /// If that machine belongs to the cluster, it will be removed or replaced, and the node only has to wait.
    /// Any other machine is an obstacle. So is each machine if the command asks to replace just this node.
    pub(super) fn add_taken_address(
        &mut self,
        desired: &Desired,
        observed: &Observed,
        wanted: &'a WantedMachine,
        holder: &VirtualMachine,
        obstacles: &mut Vec<Obstacle>,
    ) {
        let address = wanted.node.address;
        let taken_by = &holder.reference.name;
        let name = &wanted.host_name;
        let conflict = AddressConflict { taken_by, address, name, role: wanted.node.role };
        let Some(node) = NodeName::of_host(desired.cluster(), taken_by) else {
            obstacles.push(AddressObstacle::TakenByOthers { conflict }.into());
            return;
        };
        if desired.changes.replaces(&wanted.node) {
            let obstacle = match desired.machine(taken_by) {
                Some(other) => AddressObstacle::TakenByNode {
                    conflict,
                    node,
                    refusal: refusal(desired, observed, &[other]),
                },
                None => AddressObstacle::TakenBySurplusNode { conflict, node },
            };
            obstacles.push(obstacle.into());
            return;
        }
        let frees = match desired.machine(taken_by) {
            Some(other) if wanted_address(desired, node) != Some(address) => checked(
                desired,
                observed,
                &[other],
                &format!("run `mesostack replace {node}` to free the address"),
            ),
            _ => "run `mesostack apply` again when that machine is gone".to_owned(),
        };
        let what = format!("virtual machine {name}: {taken_by} has its address {address}");
        self.add(wanted, blocker(what, format!("not created; {frees}")));
    }

    /// Adds an agent that waits for the restore of its disk.
    pub(super) fn add_lost_disk(&mut self, wanted: &'a WantedMachine, lost: &LostDisk) {
        self.add(
            wanted,
            DriftEntry::LostDisk { loss: DiskLoss::InCloud(lost.clone()), remedy: lost.remedy() },
        );
    }

    /// Adds a master whose address a destroyed machine keeps. It is an obstacle unless the other masters can serve meanwhile.
    pub(super) fn add_kept_address(
        &mut self,
        desired: &Desired,
        observed: &Observed,
        wanted: &'a WantedMachine,
        obstacles: &mut Vec<Obstacle>,
    ) {
        let name = &wanted.host_name;
        let address = wanted.node.address;

        let has_served = observed.record().node(name).set_up_mark.is_some();
        let changes = &desired.changes;
        let are_all_new = changes.recovers
            || desired.spec.cluster.masters == 1
            || !has_served && observed.machines.is_empty();

        // `destroy` removes the masters' tags first, and its last step lets `apply` create another network.
        let may_follow_destruction =
            !changes.recovers && observed.record().keys_of_ensemble(desired.cluster()).is_empty();
        let remedies = KeptAddressRemedies { are_all_new, may_follow_destruction };
        let obstacle = Obstacle::from(AddressObstacle::KeptByDestroyedMachine { name, address, remedies });
        let what = obstacle.message.clone();
        let is_requested =
            changes.replaces(&wanted.node) || changes.only.is_some() && changes.include(&wanted.node);
        if is_requested || changes.recovers || !has_served && changes.only.is_none() {
            obstacles.push(obstacle)
        } else {
            self.moved_masters.push(obstacle)
        }
        self.add(wanted, blocker(what, format!("not created; {EXPUNGE_HELP}")));
    }

    fn add(&mut self, wanted: &'a WantedMachine, blocker: DriftEntry) {
        let reasons = self.nodes.entry(&wanted.host_name).or_default();
        self.blocked_masters += u16::from(wanted.is_master() && reasons.is_empty());
        reasons.push(blocker);
    }

    /// Reports the masters with wrong addresses if they are a majority. All nodes would be configured for
    /// masters that do not exist.
    pub(super) fn check_masters(&mut self, desired: &Desired, obstacles: &mut Vec<Obstacle>) {
        if self.usable_masters(desired) < majority(desired.spec.cluster.masters) {
            obstacles.append(&mut self.moved_masters);
        }
    }

    pub(super) fn contains(&self, host_name: &str) -> bool {
        self.nodes.contains_key(host_name)
    }

    /// Returns the number of masters that can be asked and configured.
    pub(super) fn usable_masters(&self, desired: &Desired) -> u16 {
        desired.spec.cluster.masters - self.blocked_masters
    }

    /// Returns true if a usable master can be restarted without losing the quorum, even if all blocked
    /// masters are down.
    pub(super) fn can_restart_a_master(&self, desired: &Desired) -> bool {
        self.blocked_masters == 0 || self.usable_masters(desired) > majority(desired.spec.cluster.masters)
    }

    /// Reports the nodes and their remedies.
    pub(super) fn describe(&self, plan: &mut Plan) {
        plan.drift.extend(self.nodes.values().flatten().cloned());
    }
}

/// Returns the address that the file gives to a node.
fn wanted_address(desired: &Desired, node: NodeName) -> Option<Ipv4Addr> {
    desired.spec.node(node.role, node.number).map(|node| node.address)
}

/// Returns the machine that has the address which another one needs.
pub(super) fn holder_of_address<'a>(
    wanted: &WantedMachine,
    observed: &'a Observed,
) -> Option<&'a VirtualMachine> {
    let others = observed.machines.iter().filter(|machine| machine.reference.name != wanted.host_name);
    others.into_iter().find(|machine| machine.address == Some(wanted.node.address))
}

/// The reason why a node cannot have its address.
#[derive(Debug, thiserror::Error)]
enum AddressObstacle<'a> {
    #[error("{name} has the address {address}, but the file says {right}")]
    MasterMoved { name: &'a str, address: Ipv4Addr, right: Ipv4Addr },
    #[error("{conflict}")]
    TakenByOthers { conflict: AddressConflict<'a> },
    #[error("{conflict}")]
    TakenByNode { conflict: AddressConflict<'a>, node: NodeName, refusal: Option<Refusal> },
    #[error("{conflict}")]
    TakenBySurplusNode { conflict: AddressConflict<'a>, node: NodeName },
    #[error("virtual machine {name}: a destroyed one keeps its address {address} {KEPT_UNTIL}")]
    KeptByDestroyedMachine { name: &'a str, address: Ipv4Addr, remedies: KeptAddressRemedies },
}

impl From<AddressObstacle<'_>> for Obstacle {
    fn from(obstacle: AddressObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            AddressObstacle::MasterMoved { .. } => Self::new("cluster.first_master", message).with_help(
                "a machine keeps its address, and every node needs the masters' addresses: restore the \
                 old ones in the file or in CloudStack",
            ),
            AddressObstacle::TakenByOthers { conflict } => Self::new(conflict.key(), message)
                .with_help("give the other machine another address, or remove that machine"),
            AddressObstacle::TakenByNode { conflict, node, refusal } => Self::new(conflict.key(), message)
                .with_help(match refusal {
                    Some(refusal) => refusal.to_string(),
                    None => format!("run `mesostack replace {node}` first to free the address"),
                }),
            AddressObstacle::TakenBySurplusNode { conflict, node } => Self::new(conflict.key(), message)
                .with_help(format!(
                    "the file has no place for {node}: run `mesostack apply` first to remove that node"
                )),
            AddressObstacle::KeptByDestroyedMachine { remedies, .. } => {
                Self::new("cluster.first_master", message).with_help(remedies.help())
            }
        }
    }
}

/// An address that the machine `taken_by` has, and that the machine `name` needs.
#[derive(Debug, thiserror::Error)]
#[error("{taken_by} has the address {address}, which {name} needs")]
struct AddressConflict<'a> {
    taken_by: &'a str,
    address: Ipv4Addr,
    name: &'a str,
    role: Role,
}

impl AddressConflict<'_> {
    fn key(&self) -> &'static str {
        match self.role {
            Role::Master => "cluster.first_master",
            Role::Agent => "cluster.first_agent",
        }
    }
}

/// The facts that allow further remedies for an address that a destroyed master keeps.
#[derive(Debug)]
struct KeptAddressRemedies {
    /// True if all masters get new machines.
    are_all_new: bool,
    /// True if the record looks as after an interrupted `destroy`.
    may_follow_destruction: bool,
}

impl KeptAddressRemedies {
    fn help(&self) -> String {
        let mut help = EXPUNGE_HELP.to_owned();
        if self.are_all_new {
            help += ". Or give all masters unused addresses with `cluster.first_master`";
        }
        if self.may_follow_destruction {
            help += ". If `mesostack destroy` was interrupted, run `mesostack destroy` again to free the \
                 addresses";
        }
        help
    }
}
