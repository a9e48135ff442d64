//! The rule for unsafe conditions that the file does not name.
//!
//! A new cluster is refused. An existing cluster keeps such a condition as an open choice: only the plan of `apply` has these
//! choices, and they change none of its steps, so they block no work.

use super::HostKeyChoice;
use crate::{
    desired::Desired,
    plan::{OpenChoice, Plan},
    state::{Observed, Obstacle},
};

/// The conditions that only the computer of a run knows.
#[derive(Clone, Copy, Debug, Default)]
pub struct LocalConditions {
    /// True if calls to the cloud leave this computer without TLS.
    pub api_lacks_tls: bool,
    /// True if the operator's SSH key cannot decrypt a backup.
    pub lacks_key_for_backups: bool,
}

/// Lists the unsafe conditions that the file does not accept, and the differences in protection that `apply` leaves.
pub fn open_choices(desired: &Desired, observed: &Observed, local: LocalConditions) -> Vec<OpenChoice> {
    let desired = &desired.with_existing_agents(observed);
    let mut choices = Vec::new();
    if local.api_lacks_tls {
        choices.push(OpenChoice::ApiWithoutTls);
    }
    if let Some(shared) =
        observed.shared_network.as_ref().filter(|shared| shared.lets_neighbours_pose_as_nodes)
    {
        choices.push(OpenChoice::ForgingNeighbours { network: shared.name.clone() });
    }
    if local.lacks_key_for_backups {
        choices.push(OpenChoice::NoKeyForBackups);
    }
    if has_record(observed) && !observed.machines.is_empty() {
        choices.extend(of_services(desired, observed));
        choices.extend(of_host_keys(desired, observed));
    }
    choices.retain(|choice| !choice.risk().is_some_and(|risk| desired.spec.accepts(risk)));
    choices
}

/// Lists the reasons why no machine may be created for a cluster that does not exist yet.
pub fn new_cluster_obstacles(
    desired: &Desired,
    observed: &Observed,
    local: LocalConditions,
) -> Vec<Obstacle> {
    if has_record(observed) {
        return Vec::new();
    }
    open_choices(desired, observed, local).iter().map(OpenChoice::obstacle).collect()
}

/// Adds the obstacles of a new cluster, or the open choices of an existing cluster.
pub(crate) fn add_to(plan: &mut Plan, desired: &Desired, observed: &Observed, local: LocalConditions) {
    if has_record(observed) {
        plan.open_choices = open_choices(desired, observed, local);
        return;
    }
    plan.add_obstacles(new_cluster_obstacles(desired, observed, local));
    if plan.has_obstacles() {
        plan.steps.clear();
    }
}

fn has_record(observed: &Observed) -> bool {
    observed.record().own_keys().next().is_some()
}

fn of_services(desired: &Desired, observed: &Observed) -> Option<OpenChoice> {
    // The plan can be that of an interrupted first `apply`, which has not recorded its protection yet.
    let current = desired.protection(observed);
    if current.accepted != current.required {
        return Some(OpenChoice::UnfinishedProtection);
    }
    let wanted = desired.spec.security.measures;
    let missing = wanted.without(current.required);
    let surplus = current.accepted.without(wanted);
    if !missing.is_empty() || !surplus.is_empty() {
        let has_adopted_nodes = observed.machines.iter().any(|machine| observed.is_adopted(machine));
        return Some(OpenChoice::OtherProtection { missing, surplus, has_adopted_nodes });
    }
    let has_logins = observed.record().requires_zookeeper_logins || desired.adds_zookeeper_logins(observed);
    (wanted.authentication && !has_logins).then_some(OpenChoice::WritableZooKeeper)
}

fn of_host_keys(desired: &Desired, observed: &Observed) -> Option<OpenChoice> {
    let mut host_names = HostKeyChoice::FromUserData.host_names(desired, observed);
    // `apply` finishes such a change.
    host_names.retain(|name| !observed.record().is_changing_host_key(name));
    let is_open = !host_names.is_empty() && !desired.spec.security.measures.is_empty();
    is_open.then_some(OpenChoice::ReadableHostKeys { host_names })
}
