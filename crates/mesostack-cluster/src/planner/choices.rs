//! The rule for unsafe conditions that the file does not name.
//!
//! A new cluster is refused. An existing cluster keeps such a condition as an open choice: only the plan of `apply` has these
//! choices, and they change none of its steps, so they block no work.

use std::collections::BTreeSet;

use mesostack_config::{Risk, SafeDefault, Spec};
use mesostack_node::{
    has_role,
    volume_placement::{has_open_root_disks, has_own_plugins},
};

use super::{HostKeyChoice, snapshot_policies};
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
    choices.extend(of_neighbours(&desired.spec, observed));
    if local.lacks_key_for_backups {
        choices.push(OpenChoice::NoKeyForBackups);
    }
    if has_record(observed) && !observed.machines.is_empty() {
        choices.extend(of_services(desired, observed));
        choices.extend(of_mesos_ports(&desired.spec, observed));
        choices.extend(of_host_keys(desired, observed));
        choices.extend(has_unseparated_teams(&desired.spec).then_some(OpenChoice::UnseparatedTeams));
    }
    choices.extend(of_logins(&desired.spec, observed).into_iter().map(|(choice, _)| choice));
    if has_finished_removal_of_operator(desired, observed) {
        choices.push(OpenChoice::RemovedOperator);
    }
    if starts_new_applications_as_root(desired) {
        choices.push(OpenChoice::TasksRunAsRoot { has_adopted_nodes: observed.has_adopted_nodes() });
    }
    choices.extend(choices_of_file(&desired.spec));
    choices.extend(of_root_disks(&desired.spec));
    choices.extend(snapshot_policies::obstacle_to_default(desired, observed).map(OpenChoice::NoSnapshots));
    choices.retain(|choice| !is_accepted(choice, &desired.spec));
    choices
}

/// Lists the unsafe conditions that follow from the file alone, also those that the file accepts.
pub fn choices_of_file(spec: &Spec) -> Vec<OpenChoice> {
    let mut choices = Vec::new();
    let names = spec.task_users_with_system_rights();
    if !names.is_empty() {
        choices.push(OpenChoice::TaskUsersWithSystemRights { names });
    }
    let offers_ports = spec.agents().iter().any(|agent| spec.offers_executor_ports(agent));
    if offers_ports && spec.asks_for_closed_mesos_ports() {
        choices.push(OpenChoice::OfferedExecutorPorts);
    }
    choices
}

/// Lists the safe defaults that would decide open choices. `apply --secure` adds them.
pub fn missing_safe_defaults(desired: &Desired, observed: &Observed) -> BTreeSet<SafeDefault> {
    let desired = &desired.clone().with_safe_defaults(observed);
    let spec = &desired.spec;
    let mut missing = BTreeSet::new();
    // mesostack does not configure adopted masters.
    if observed.has_adopted_nodes() {
        return missing;
    }
    if starts_new_applications_as_root(desired) {
        missing.insert(SafeDefault::UnprivilegedNewApplications);
    }
    if has_open_root_disks(spec) && !has_own_plugins(spec) && !spec.accepts(Risk::VolumesOnRootDisks) {
        missing.insert(SafeDefault::ClosedRootDisks);
    }
    if has_open_mesos_ports(spec) {
        missing.insert(SafeDefault::ClosedMesosPorts);
    }
    if has_unseparated_teams(spec) && !spec.accepts(Risk::TeamsReachEachOther) {
        missing.insert(SafeDefault::SeparatedTeams);
    }
    let hidden = SafeDefault::HiddenVariables;
    if missing_defaults_of_logins(spec, observed).contains(&hidden) {
        missing.insert(hidden);
    }
    missing
}

/// Lists the defaults that a cluster with earlier logins lacks, and whose risks the file does not accept.
pub fn missing_defaults_of_logins(spec: &Spec, observed: &Observed) -> BTreeSet<SafeDefault> {
    let open = of_logins(spec, observed).into_iter().filter(|(choice, _)| !is_accepted(choice, spec));
    open.map(|(_, default)| default).collect()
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

/// Returns the way in which a neighbour can pose as a node. There is none in other networks.
fn of_neighbours(spec: &Spec, observed: &Observed) -> Option<OpenChoice> {
    let shared = observed.shared_network.as_ref()?;
    if shared.lets_neighbours_pose_as_nodes {
        return Some(OpenChoice::ForgingNeighbours { network: shared.name.clone() });
    }
    // Only the ingress gives tasks in bridge networks a resolver that knows the nodes.
    let has_bridges = spec.tasks.as_ref().is_some_and(|tasks| tasks.docker);
    (has_bridges && spec.ingress.is_none()).then_some(OpenChoice::NamesFromRouter)
}

/// Lists the choices about earlier logins, each with the default that ends the choice.
fn of_logins(spec: &Spec, observed: &Observed) -> Vec<(OpenChoice, SafeDefault)> {
    let mut choices = vec![
        (OpenChoice::UnconfinedLogins, SafeDefault::ConfinedLogins),
        (OpenChoice::VisibleVariables, SafeDefault::HiddenVariables),
    ];
    let protection = observed.protection();
    let has_logins = protection.logins.all > 0 && protection.required.password;
    choices.retain(|(_, default)| has_logins && !spec.safe_defaults.contains(default));
    choices
}

/// Returns true if the running nodes refuse a removed operator. The runs up to then succeed, so a script goes on to the revocation.
fn has_finished_removal_of_operator(desired: &Desired, observed: &Observed) -> bool {
    let record = observed.record();
    let names = desired.machines.iter().map(|wanted| wanted.host_name.as_str());
    let mut running = names.filter(|name| observed.runs(name));
    record.has_removed_operator && running.all(|name| observed.admits_only(name, &record.operators))
}

fn is_accepted(choice: &OpenChoice, spec: &Spec) -> bool {
    choice.risk().is_some_and(|risk| spec.accepts(risk))
}

fn has_record(observed: &Observed) -> bool {
    observed.record().own_keys().next().is_some()
}

fn starts_new_applications_as_root(desired: &Desired) -> bool {
    let spec = &desired.spec;
    spec.has_unasked_root() && !spec.safe_defaults.contains(&SafeDefault::UnprivilegedNewApplications)
}

fn of_root_disks(spec: &Spec) -> Option<OpenChoice> {
    if has_open_root_disks(spec) {
        return Some(OpenChoice::OpenRootDisks { has_own_plugins: has_own_plugins(spec) });
    }
    let host_names = spec.awaited_disks.host_names.clone();
    let are_closed = spec.closes_root_disks() && !has_own_plugins(spec);
    let is_open = !host_names.is_empty() && has_role(spec);
    is_open.then_some(OpenChoice::MissingDataDisks { host_names, are_closed })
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
        return Some(OpenChoice::OtherProtection {
            missing,
            surplus,
            has_adopted_nodes: observed.has_adopted_nodes(),
        });
    }
    let has_logins = observed.record().requires_zookeeper_logins || desired.adds_zookeeper_logins(observed);
    (wanted.authentication && !has_logins).then_some(OpenChoice::WritableZooKeeper)
}

/// Returns no choice while the nodes lack the filter's measures, or are to lose them: `of_services` has that choice.
fn of_mesos_ports(spec: &Spec, observed: &Observed) -> Option<OpenChoice> {
    let is_open = has_open_mesos_ports(spec) && observed.protection().required.can_close_mesos_ports();
    is_open.then_some(OpenChoice::OpenMesosPorts)
}

fn has_open_mesos_ports(spec: &Spec) -> bool {
    spec.asks_for_closed_mesos_ports() && !spec.safe_defaults.contains(&SafeDefault::ClosedMesosPorts)
}

fn has_unseparated_teams(spec: &Spec) -> bool {
    !spec.teams.is_empty() && !spec.separates_teams()
}

fn of_host_keys(desired: &Desired, observed: &Observed) -> Option<OpenChoice> {
    let mut host_names = HostKeyChoice::FromUserData.host_names(desired, observed);
    // `apply` finishes such a change.
    host_names.retain(|name| !observed.record().is_changing_host_key(name));
    let is_open = !host_names.is_empty() && !desired.spec.security.measures.is_empty();
    is_open.then_some(OpenChoice::ReadableHostKeys { host_names })
}
