//! Plans the steps from the observed cluster to the desired one. Pure functions: no clock, no network, no
//! randomness.
//!
//! While the network is `Allocated`, it has no router. CloudStack then only stores addresses, rules and machines, which
//! takes a fraction of a second. On a running router each rule takes seconds. So a first plan creates all rules and
//! machines before it starts the machines, and the router starts a single time with everything in place.
//! `steps/machines/first_start.rs` has the order of these starts. A running router accepts rules at any time but while
//! it restarts; there each new machine starts as soon as it is ready.

mod absent_masters;
mod acl_denials;
mod admitted_sources;
mod adopted_nodes;
mod adopted_rules;
mod adoption;
mod affinity_group;
mod agent_groups;
mod agent_replacements;
mod agents;
mod app_restores;
mod backups;
mod blocked_nodes;
pub(crate) mod choices;
mod client_addresses;
mod data_disk_drift;
mod data_disks;
mod delete_protection;
mod destroy_protection;
mod destruction;
mod disk_restores;
mod drift;
mod encryption;
mod ensemble;
mod expected_routines;
mod firewall;
mod former_masters;
mod future_agents;
mod given_address;
mod hazards;
mod host_keys;
mod hosts;
mod image_builds;
mod insertions;
mod kept_disk_snapshot;
mod key_pairs;
mod keys;
mod last_steps;
mod limited;
pub(super) mod limits;
pub(super) mod machine_differences;
mod machine_sizes;
mod machines;
mod marathon;
mod moves;
mod network;
mod obsolete_agent_rules;
mod operators;
mod ranges;
mod reasons;
mod record_repair;
mod recovery;
mod removal;
mod replacement_advice;
mod request;
mod revocation;
mod root_disks;
mod rules;
mod set_up;
mod shortage;
mod snapshot_policies;
mod snapshots;
mod step_order;
mod stop;
mod tags;
mod task_features;
#[cfg(test)]
mod tests;
mod unmanaged;
mod unmanaged_rules;
mod upgrade_tags;

use std::{collections::BTreeMap, path::Path};

use cloudstack::Id;
use mesostack_config::AntiAffinity;
use mesostack_node as node;

use self::{delete_protection::protection_obstacle, ensemble::EnsembleState};
use crate::{
    desired::Desired,
    networks::shared::{warning_of_freed_addresses, warnings_of_neighbours},
    plan::{ObstacleEntry, Plan, Remark},
    planner::machines::MachineChanges,
    state::{Observed, Obstacle},
    steps::DeleteNetwork,
};

pub use self::{
    adoption::{AdoptedNode, after_adoption, plan_adoption},
    agent_replacements::plan_agent_replacements,
    app_restores::{
        plan_app_restore_record, plan_policies_pause, plan_policies_return, plan_temporary_disk,
        plan_temporary_disk_attachment, plan_temporary_disks_release, temporary_disk_obstacles,
    },
    backups::{BackupPlans, plan_backup_snapshots},
    choices::{
        LocalConditions, choices_of_file, missing_defaults_of_logins, missing_safe_defaults,
        new_cluster_obstacles, open_choices,
    },
    destruction::plan_destruction,
    encryption::encryption_obstacle,
    host_keys::{HostKeyChoice, plan_host_keys},
    kept_disk_snapshot::KeptDiskSnapshot,
    last_steps::plan_last_steps,
    marathon::plan_marathon,
    moves::plan_spreading,
    ranges::{plan_declines, plan_growth_results, plan_keeping_agents},
    record_repair::plan_record_repair,
    recovery::{
        after_masters_removal, has_lost_masters, plan_masters_removal, plan_recovery_end, plan_restored_mark,
    },
    replacement_advice::replacement_refusal,
    request::plan_request,
    revocation::{plan_revocation_end, plan_revocation_start},
    shortage::{LimitHolder, Shortage},
    stop::{StopMode, plan_start, plan_stop, stop_obstacle},
    upgrade_tags::{plan_upgrade_tags, upgrade_target_remark},
};
pub(super) use self::{reasons::new_id_reason, replacement_advice::check_replacements};

/// Plans the steps that make the cluster as the file says, or reports what prevents that.
pub fn plan(desired: &Desired, observed: &Observed) -> Plan {
    let desired = &desired.with_existing_agents(observed);
    let mut plan = empty_plan(desired, observed);
    if !check_state(observed, &mut plan) {
        return plan;
    }
    let mut obstacles = Vec::new();
    network::check(desired, observed, &mut obstacles);
    recovery::check(desired, observed, &mut obstacles);
    affinity_group::check(desired, observed, &mut obstacles);
    given_address::check(desired, observed, &mut obstacles);
    agents::check(desired, observed, &mut obstacles);
    let mut machines = machines::classify(desired, observed, &mut obstacles).limited_to(desired);
    let ensemble_state = EnsembleState::of(desired, observed);
    ensemble::check(desired, observed, &machines.blocked, &ensemble_state, &mut obstacles);
    limited::check(desired, observed, &mut obstacles);
    absent_masters::check(desired, observed, &mut obstacles);
    ensemble::check_fewer(desired, observed, &machines, &ensemble_state, &mut obstacles);
    ensemble::remove_others_at_once(desired, &mut machines, &ensemble_state);
    key_pairs::check(desired, observed, &machines, &mut obstacles);
    obstacles.extend(operators::check(desired, observed, &machines));
    obstacles.extend(missing_certificate(desired));
    network::check_taken(desired, observed, &machines, &mut obstacles);
    check_catalogue(observed, &machines, &mut obstacles);
    obstacles.extend(hazards::obstacles(desired, observed, &machines.to_create));
    root_disks::check(&machines.to_create, &observed.catalogue, &mut obstacles);
    let needs = limits::Needs::of(observed, &machines.to_create).with_data_disks(
        desired,
        observed,
        &machines.to_create,
    );
    limits::check(&needs, &desired.restore().allowance_after_copies(observed), &mut obstacles);
    let leftovers = obsolete_agent_rules::ObsoleteAgentRules::of(desired, observed);
    rules::check(desired, observed, &machines, &leftovers, &mut obstacles);
    client_addresses::check(desired, observed, &mut obstacles);
    adopted_nodes::check(desired, observed, &ensemble_state, &mut obstacles);
    plan.add_obstacles(obstacles);
    plan.obstacles.extend(data_disks::check(desired, observed, &machines.to_create));
    plan.add_obstacles(encryption::check(desired, observed, &machines));
    add_remarks(desired, observed, &machines, &mut plan);
    let unmanaged = describe_drift(desired, observed, &machines, &leftovers, &mut plan);
    if plan.obstacles.is_empty() {
        plan.resources = needs.resources();
        let comparison =
            Comparison { desired, observed, machines: &machines, ensemble_state: &ensemble_state };
        let announced = step_order::add_steps(comparison, &leftovers, &unmanaged, &mut plan);
        data_disks::insert_steps(desired, observed, &mut plan);
        hosts::add_step(desired, observed, &mut plan);
        encryption::add_step(desired, observed, &mut plan);
        if desired.changes.only.is_none() {
            ranges::add_steps(desired, observed, &mut plan);
            record_repair::add_step(desired, observed, &mut plan);
        }
        host_keys::add_step(desired, observed, &mut plan);
        operators::add_step(desired, observed, &machines, &mut plan);
        snapshot_policies::add_steps(desired, observed, &mut plan);
        firewall::add_remark_on_reopened_ports(observed, &announced, &mut plan);
        acl_denials::check(desired, observed, &mut plan);
        delete_protection::refuse(observed, &mut plan);
        task_features::add_drift(&mut plan);
    }
    plan
}

/// Reports a lost record and a stopped cluster. Returns true if the cluster can be compared with the file.
fn check_state(observed: &Observed, plan: &mut Plan) -> bool {
    plan.add_obstacles(observed.changes_of_others.lost_record.clone());
    if observed.record().own_keys().next().is_none() && plan.has_obstacles() {
        // Without the record, all other findings would be wrong.
        return false;
    }
    if let Some(stopped) = stop_obstacle(observed) {
        plan.add_obstacle(stopped);
        return false;
    }
    true
}

/// Adds the remarks that do not depend on the plan's steps.
fn add_remarks(desired: &Desired, observed: &Observed, machines: &MachineChanges<'_>, plan: &mut Plan) {
    plan.add_worded_remarks(observed.known_allowance().remarks.iter().cloned());
    plan.add_worded_remarks(observed.surroundings.remarks.iter().cloned());
    if desired.spec.cluster.anti_affinity == AntiAffinity::Strict {
        plan.add_worded_remarks(observed.masters_on_one_host(desired.cluster()));
    }
    if !machines.to_create.is_empty() {
        plan.add_worded_remarks(warnings_of_neighbours(&desired.spec, observed));
    }
    plan.add_worded_remarks(warning_of_freed_addresses(
        desired,
        observed,
        machines.leaving_masters.iter().copied(),
    ));
    hazards::add_remarks(desired, observed, &machines.to_create, plan);
    machine_sizes::add_memory_remarks(desired, &observed.catalogue, plan);
    for difference in machine_sizes::unlike_other_nodes(desired, observed, &machines.to_create) {
        plan.add_remark(Remark::NewMachine { difference });
    }
    if observed.network.is_none()
        && let Some(zone) = &observed.zone_with_same_cluster_name
    {
        plan.add_remark(Remark::SameClusterInOtherZone {
            zone: zone.name.clone(),
            cluster: desired.cluster().to_owned(),
        });
    }
    if let Some(remark) = upgrade_tags::chosen_image(desired, observed) {
        plan.add_remark(remark);
    }
    adopted_rules::add_remark(desired, observed, plan);
    agent_groups::add_remark(desired, observed, machines, plan);
    future_agents::add_remarks(desired, observed, plan);
    task_features::add_remarks(desired, observed, machines, plan);
    plan.add_worded_remarks(node::replaced_flags(&desired.spec));
}

/// The desired and the observed cluster, with the resulting changes of machines and the state of the masters.
#[derive(Clone, Copy)]
struct Comparison<'a> {
    desired: &'a Desired,
    observed: &'a Observed,
    machines: &'a MachineChanges<'a>,
    ensemble_state: &'a EnsembleState,
}

/// Steps that many others depend on.
#[derive(Clone, Debug, Default)]
struct Prerequisites {
    /// After these, the network exists and its router is not changing.
    network: Vec<usize>,
    /// After these, the network has its public address.
    address: Vec<usize>,
    /// After these, machines can be created: host keys, key pair and affinity group exist.
    deploy: Vec<usize>,
    /// The step that updates the network's tags. No node may be configured before it.
    tags: Option<usize>,
    /// The steps that remove machines, by the machines' names.
    discarded: BTreeMap<String, usize>,
}

/// Adds steps that delete networks which a repeated API call has created.
pub(super) fn delete_duplicate_networks(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    for network in &observed.duplicate_networks {
        let name = format!("{} ({network})", desired.spec.network.name);
        plan.add(DeleteNetwork::new(name, network.clone()), [], []);
    }
}

/// Creates a plan without steps. Each plan starts from it, so a deleted or unreadable record is an obstacle to each.
fn empty_plan(desired: &Desired, observed: &Observed) -> Plan {
    Plan {
        cluster: desired.cluster().to_owned(),
        public_address: observed.public_address().map(|address| address.address),
        names_in_cloud: observed
            .machines
            .iter()
            .filter_map(|machine| Some((machine.reference.name.clone(), machine.name_in_cloud.clone()?)))
            .collect(),
        obstacles: observed.record_obstacles().into_iter().map(ObstacleEntry::Other).collect(),
        ..Plan::default()
    }
}

/// Refuses a plan for masters if a certificate is missing here, and no master has handed out its copy.
fn missing_certificate(desired: &Desired) -> Option<Obstacle> {
    let (key, file) = desired.spec.missing_certificate()?;

    let has_master = desired.masters().any(|master| desired.changes.include(&master.node));
    has_master.then(|| CertificateObstacle::Missing { key, file }.into())
}

/// Reports problems of offerings and templates only if something is created from them.
fn check_catalogue(observed: &Observed, machines: &MachineChanges<'_>, obstacles: &mut Vec<Obstacle>) {
    let needed = |path: &str| match path {
        keys::ZONE | keys::NETWORK_OFFERING => observed.present_network().is_none(),
        keys::IMAGE_NAME => !machines.to_create.is_empty(),
        offering => machines.to_create.iter().any(|machine| machine.offering_path == offering),
    };
    let absent = observed.catalogue.problems.iter().filter(|absent| needed(&absent.path)).cloned();
    obstacles.extend(absent);
}

/// Reports what differs from the file and is not changed.
fn describe_drift(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    leftovers: &obsolete_agent_rules::ObsoleteAgentRules<'_>,
    plan: &mut Plan,
) -> unmanaged::Unmanaged {
    let mut unmanaged = unmanaged::Unmanaged::default();
    machines.blocked.describe(plan);
    for change in &observed.changes_of_others.unresolved {
        plan.add_unresolved(&change.what, &change.remedy);
    }
    let builds = image_builds::ImageBuilds::of(observed);
    drift::describe_machines(desired, observed, machines, &builds, &mut unmanaged, plan);
    data_disk_drift::describe(desired, observed, machines, plan);
    adopted_nodes::describe(desired, observed, plan);
    adopted_rules::describe(desired, observed, plan);
    unmanaged_rules::collect(desired, observed, machines, leftovers, &builds, &mut unmanaged);
    unmanaged.add_addresses(observed, &builds);
    unmanaged.describe(desired, plan);
    if let Some(network) = observed.own_network() {
        if !network.offering.matches(&desired.spec.network.offering) {
            let note = format!("the file says {}; not changed", desired.spec.network.offering);
            plan.add_changed(
                format!("network {}: offering {}", network.reference.name, network.offering.name),
                note,
            );
        }
        for id in &observed.networks_of_same_name {
            plan.add_unmanaged(
                format!("network {id}"),
                format!(
                    "has the name {} too, but does not belong to this cluster; kept",
                    network.reference.name
                ),
            );
        }
    }
    unmanaged
}

/// Returns the public address that the cluster's rules are on.
fn public_address_id(observed: &Observed) -> Option<&Id> {
    observed.public_address().map(|address| &address.id)
}

/// A certificate that the masters cannot get.
#[derive(Debug, thiserror::Error)]
enum CertificateObstacle<'a> {
    #[error("{file} does not exist, and no copy of the masters can take its place")]
    Missing { key: &'a str, file: &'a Path },
}

impl From<CertificateObstacle<'_>> for Obstacle {
    fn from(obstacle: CertificateObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            CertificateObstacle::Missing { key, .. } => Self::new(key, message).with_help(
                "copy the file to this computer. A copy counts if a master answers, if all masters agree, \
                 and if it is clear which copy is meant: after a change of the list, that needs the file \
                 with the certificate, though not its key",
            ),
        }
    }
}
