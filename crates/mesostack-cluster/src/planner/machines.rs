//! Decides for each node whether its machine is created, started or replaced.

use std::collections::BTreeMap;

use mesostack_config::{Bootstrap, NodeName, Role};

use super::{Comparison, Prerequisites, blocked_nodes, reasons};
use crate::{
    desired::{Desired, WantedMachine},
    plan::Plan,
    state::{MachineState, Observed, Obstacle, VirtualMachine},
    steps::{Action, Deploy, Launch, Start},
    storage::lost_disks::LostDisk,
};

/// Wanted and existing machines by what has to happen to them.
#[derive(Debug, Default)]
pub(super) struct MachineChanges<'a> {
    /// Machines to create. Where one with that name exists, it is removed first.
    pub(super) to_create: Vec<&'a WantedMachine>,
    /// Machines to replace because their first start failed.
    pub(super) failed: BTreeMap<&'a str, &'a VirtualMachine>,
    /// Machines to replace for other reasons.
    pub(super) replaced: BTreeMap<&'a str, &'a VirtualMachine>,
    /// Existing machines to start.
    pub(super) stopped: Vec<&'a WantedMachine>,
    /// Agents to remove, and masters that are not part of the ensemble.
    pub(super) to_remove: Vec<&'a VirtualMachine>,
    /// Masters that have to leave the ensemble before they are removed.
    pub(super) leaving_masters: Vec<&'a VirtualMachine>,
    /// Nodes that cannot be changed at present.
    pub(super) blocked: blocked_nodes::BlockedNodes<'a>,
}

impl MachineChanges<'_> {
    /// Returns true if the plan destroys the machine with that name, be it for good or for a replacement.
    pub(super) fn destroys(&self, host_name: &str) -> bool {
        self.replaced.contains_key(host_name)
            || self.failed.contains_key(host_name)
            || self
                .to_remove
                .iter()
                .chain(&self.leaving_masters)
                .any(|machine| machine.reference.name == host_name)
    }

    pub(super) fn any_to_start(&self) -> bool {
        !self.to_create.is_empty() || !self.stopped.is_empty()
    }
}

/// Sorts the machines, and reports obstacles.
pub(super) fn classify<'a>(
    desired: &'a Desired,
    observed: &'a Observed,
    obstacles: &mut Vec<Obstacle>,
) -> MachineChanges<'a> {
    let mut sorted = MachineChanges::default();
    for wanted in &desired.machines {
        let machine = observed.machine(&wanted.host_name);
        let state = machine.map(|machine| machine.state);
        let is_replaced = machine.is_some_and(|machine| {
            machine.state != MachineState::BeingDestroyed && desired.must_replace(wanted, observed, machine)
        });
        let needs_machine = matches!(state, None | Some(MachineState::Failed)) || is_replaced;
        if needs_machine && let Some(holder) = blocked_nodes::holder_of_address(wanted, observed) {
            sorted.blocked.add_taken_address(desired, observed, wanted, holder, obstacles);
            continue;
        }
        // The restore of a disk needs the masters, so their recovery does without this agent.
        if needs_machine
            && desired.changes.recovers
            && let Some(lost) = LostDisk::of(desired, wanted, observed).filter(|lost| lost.needs_decision)
        {
            sorted.blocked.add_lost_disk(wanted, &lost);
            continue;
        }
        // An agent gets another address instead.
        if machine.is_none()
            && wanted.is_master()
            && observed.removed.kept_addresses.contains(&wanted.node.address)
        {
            sorted.blocked.add_kept_address(desired, observed, wanted, obstacles);
            continue;
        }
        let Some(machine) = machine else {
            sorted.to_create.push(wanted);
            continue;
        };
        if is_replaced {
            sorted.to_create.push(wanted);
            sorted.replaced.insert(&wanted.host_name, machine);
            continue;
        }

        match machine.state {
            MachineState::Running => {
                sorted.blocked.check(wanted, machine, desired, observed);
            }
            MachineState::Stopped | MachineState::Changing => {
                let can_change = sorted.blocked.check(wanted, machine, desired, observed);
                // The configuration of an adopted machine is not known, so the machine may be stopped on purpose.
                if can_change && !observed.is_adopted(machine) {
                    sorted.stopped.push(wanted);
                }
            }
            MachineState::Failed => {
                sorted.to_create.push(wanted);
                sorted.failed.insert(&wanted.host_name, machine);
            }
            MachineState::BeingDestroyed => {
                obstacles.push(MachineObstacle::BeingDestroyed { host_name: &wanted.host_name }.into());
            }
        }
    }
    sorted.blocked.check_masters(desired, obstacles);
    for machine in observed.machines.iter().filter(|machine| machine.state != MachineState::BeingDestroyed) {
        let name = &machine.reference.name;
        if desired.machine(name).is_some() {
            continue;
        }
        match NodeName::of_host(desired.cluster(), name) {
            Some(node) if node.role == Role::Agent => sorted.to_remove.push(machine),
            Some(_) => sorted.leaving_masters.push(machine),
            None => {}
        }
    }
    sorted
}

/// Returns true if one job can create and start the machine. That works if no rule leads to it, since nothing
/// has to be done in between.
///
/// In a full zone, such a job leaves a machine in the state `Error`, which can keep its name and address for days. So scaling,
/// which tries again and again, starts its machines separately.
fn can_launch(desired: &Desired, wanted: &WantedMachine) -> bool {
    !wanted.is_master() && wanted.node.ssh_port.is_none() && !desired.grows_by(&wanted.host_name)
}

/// Adds steps that create machines without starting them; returns them by machine name. Machines that are
/// created and started by one job are not among them.
pub(super) fn deploy(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    before: &Prerequisites,

    plan: &mut Plan,
) -> BTreeMap<String, usize> {
    let mut deployed = BTreeMap::new();
    for wanted in machines.to_create.iter().filter(|wanted| !can_launch(desired, wanted)) {
        let Some(action) = creation(desired, wanted, observed) else { continue };
        let after = steps_before_creation(desired, wanted, before);
        let step = plan.add(action, after, []);
        plan.set_reason(step, reasons::for_creating(wanted, observed, machines));
        deployed.insert(wanted.host_name.clone(), step);
    }
    deployed
}

/// Adds steps that start machines; returns them by machine name. In a network without a router, they wait for
/// the step `written`, after which all rules exist.
pub(super) fn start(
    comparison: Comparison<'_>,
    before: &Prerequisites,
    deployed: &BTreeMap<String, usize>,
    written: Option<usize>,
    plan: &mut Plan,
) -> BTreeMap<String, usize> {
    let Comparison { desired, observed, machines, .. } = comparison;
    let mut started = BTreeMap::new();
    let (launched, started_separately): (Vec<_>, Vec<_>) =
        machines.to_create.iter().copied().partition(|wanted| can_launch(desired, wanted));
    let fresh = started_separately.into_iter().map(|wanted| (wanted, true));
    let old = machines.stopped.iter().map(|wanted| (*wanted, false));
    for (wanted, fresh) in fresh.chain(old) {
        let host_name = wanted.host_name.clone();
        let after = deployed.get(&host_name).copied().into_iter().chain(written);
        let action = Start { host_name: host_name.clone(), fresh };
        let step = plan.add(action, after.chain(before.network.iter().copied()).collect::<Vec<_>>(), []);
        if !fresh {
            plan.set_reason(step, reasons::for_starting(wanted, observed));
        }
        started.insert(host_name, step);
    }
    for wanted in launched {
        let Some(action) = creation(desired, wanted, observed) else { continue };
        let mut after = steps_before_creation(desired, wanted, before);
        after.extend(written);
        let step = plan.add(action, after, []);
        plan.set_reason(step, reasons::for_creating(wanted, observed, machines));
        started.insert(wanted.host_name.clone(), step);
    }
    started
}

/// Returns the step that creates a machine. The step also starts the machine if [`can_launch`] allows that.
pub(super) fn creation(desired: &Desired, wanted: &WantedMachine, observed: &Observed) -> Option<Action> {
    let catalogue = &observed.catalogue;
    let size = wanted.requested_size(catalogue).ok()?;
    let offering = catalogue.offerings.get(&wanted.offering)?.clone();
    let template = catalogue.template.clone()?;
    let host_name = wanted.host_name.clone();
    let node = wanted.node.clone();
    Some(if can_launch(desired, wanted) {
        Action::Launch(Launch { host_name, node, offering, size, template })
    } else {
        let apart = desired.is_in_affinity_group(&node);
        Action::Deploy(Deploy { host_name, node, offering, size, template, apart })
    })
}

/// Returns the steps that must finish before a machine is created, with the one that removes its predecessor.
fn steps_before_creation(desired: &Desired, wanted: &WantedMachine, before: &Prerequisites) -> Vec<usize> {
    // The configuration in the user-data contains the public address.
    let address = match desired.spec.access.bootstrap {
        Bootstrap::UserData => before.address.as_slice(),
        Bootstrap::Ssh => &[],
    };
    before.deploy.iter().chain(address).chain(before.discarded.get(&wanted.host_name)).copied().collect()
}

/// A machine whose state allows no plan.
#[derive(Debug, thiserror::Error)]
enum MachineObstacle<'a> {
    #[error("{host_name} is being destroyed")]
    BeingDestroyed { host_name: &'a str },
}

impl From<MachineObstacle<'_>> for Obstacle {
    fn from(obstacle: MachineObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            MachineObstacle::BeingDestroyed { .. } => {
                Self::new("cluster", message).with_help("run the command again when it is gone")
            }
        }
    }
}
