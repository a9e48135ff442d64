//! Plans for a cluster that has lost most of its masters.
//!
//! The saved data of the lost masters comes back after new ones were created. A tag names its file until then, so that an
//! interrupted recovery is continued, and nothing else is changed meanwhile.

use mesostack_config::Role;

use super::{empty_plan, ensemble::EnsembleState};
use crate::{
    desired::Desired,
    plan::Plan,
    record::{Entry, TagKind},
    state::{ClusterState, MachineState, Observed, Obstacle, VirtualMachine},
    steps::{Destroy, PreventDestruction, RemoveMasterTags, WriteTags},
};

/// Returns true if most masters are lost with their data, so that `apply` refuses to go on.
pub fn has_lost_masters(desired: &Desired, observed: &Observed) -> bool {
    EnsembleState::of(desired, observed).lost_majority().is_some()
}

/// Refuses other changes while the data of the lost masters is not back.
pub(super) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let state = observed.state();
    let is_waiting = match state {
        ClusterState::Restoring { backup } => {
            desired.restore().cluster.as_ref().is_none_or(|restore| restore.backup != backup)
        }
        ClusterState::Recovering { .. } => !desired.changes.recovers,
        ClusterState::InService | ClusterState::Stopped { .. } => false,
    };
    if is_waiting {
        obstacles.extend(state.obstacle());
    }
}

/// Plans the removal of all masters of a cluster that has lost most of them. An apply then creates new ones.
///
/// `saved` is the file with their data. The tags about the masters are removed last, so that an interrupted run leaves a cluster
/// that still counts as lost.
pub fn plan_masters_removal(desired: &Desired, observed: &Observed, saved: Option<&str>) -> Plan {
    let mut plan = empty_plan(desired, observed);
    let written = saved.map(|file| plan.add(WriteTags::setting(vec![Entry::Recovering(file).tag()]), [], []));
    let masters = observed.machines.iter().filter(|machine| is_removed(desired, machine));
    let gone = masters.map(|machine| plan.add(Destroy::of(machine), written, [])).collect::<Vec<_>>();
    let tags = observed.record().keys_of_ensemble(desired.cluster());
    plan.add(RemoveMasterTags { tags }, gone.into_iter().chain(written), []);
    super::delete_protection::refuse(observed, &mut plan);
    plan
}

fn is_removed(desired: &Desired, machine: &VirtualMachine) -> bool {
    desired.role_of(machine) == Some(Role::Master) && machine.state != MachineState::BeingDestroyed
}

/// Returns the cluster as it is after the steps of [`plan_masters_removal`].
pub fn after_masters_removal(desired: &Desired, observed: &Observed) -> Observed {
    let mut after = observed.clone();
    let (removed, others): (Vec<_>, Vec<_>) =
        observed.machines.iter().partition(|machine| is_removed(desired, machine));
    after.machines = others.into_iter().cloned().collect();
    // CloudStack removes the rules of an expunged machine.
    after
        .port_forwarding_rules
        .retain(|rule| removed.iter().all(|machine| machine.reference.id != rule.machine));
    // The new machines take the place of the old ones in the account's limits.
    let replaced = removed.into_iter().filter(|machine| desired.machine(&machine.reference.name).is_some());
    after.removed.retired.extend(replaced.map(|machine| (machine.reference.name.clone(), machine.clone())));
    if let Some(network) = &mut after.network {
        network.change_record(&[], &observed.record().keys_of_ensemble(desired.cluster()));
    }
    after
}

/// Plans the end of a recovery, or of the creation from a backup: the data is back, or given up. Otherwise the plan is empty.
pub fn plan_recovery_end(desired: &Desired, observed: &Observed) -> Plan {
    let mut plan = empty_plan(desired, observed);
    let keys = Vec::from_iter(
        [TagKind::Recovering, TagKind::Restoring, TagKind::DataRestored]
            .into_iter()
            .flat_map(|kind| observed.record().keys(kind)),
    );
    if !keys.is_empty() {
        let is_protected =
            desired.spec.prevents_destroy == Some(true) && observed.record().interrupted_restore.is_some();
        let protection = is_protected.then(|| plan.add(PreventDestruction, [], []));
        plan.add(WriteTags::removing(keys), protection, []);
    }
    plan
}

/// Plans the record that the masters of a cluster that is being created have got the backup's data.
pub fn plan_restored_mark(desired: &Desired, observed: &Observed) -> Plan {
    let mut plan = empty_plan(desired, observed);
    plan.add(WriteTags::setting(vec![Entry::DataRestored.tag()]), [], []);
    plan
}
