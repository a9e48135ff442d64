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
mod adopted_nodes;
mod adopted_rules;
mod adoption;
mod affinity_group;
mod agent_groups;
mod agent_replacements;
mod agents;
mod backups;
mod blocked_nodes;
mod client_addresses;
mod data_disks;
mod delete_protection;
mod destroy_protection;
mod destruction;
mod disk_restores;
mod drift;
mod encryption;
mod ensemble;
mod former_masters;
mod given_address;
mod hosts;
mod image_builds;
mod insertions;
mod key_pairs;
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
mod reasons;
mod record_repair;
mod recovery;
mod removal;
mod replacement_advice;
mod root_disks;
mod rules;
mod snapshot_policies;
mod snapshots;
mod stop;
mod task_features;
#[cfg(test)]
pub(crate) mod test_model;
#[cfg(test)]
mod tests;
mod unmanaged;
mod upgrade_tags;

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::Id;
use mesostack_config::{AntiAffinity, Measures};
use mesostack_node::{self as node, protection::Protection};

use self::{delete_protection::protection_obstacle, ensemble::EnsembleState};
use crate::{
    desired::Desired,
    plan::Plan,
    record::{Entry, SetUpMark, Tag, TagKind},
    state::{Observed, Obstacle},
    steps::{DeleteNetwork, RecordsWritten, RegisterKeyPair, WriteTags},
};

pub(super) use self::reasons::new_id_reason;
pub use self::{
    adoption::{AdoptedNode, after_adoption, plan_adoption},
    agent_replacements::plan_agent_replacements,
    backups::{BackupPlans, plan_backup_snapshots},
    destruction::plan_destruction,
    disk_restores::plan_disk_restores,
    encryption::encryption_obstacle,
    marathon::{plan_keeping_marathon, plan_marathon},
    moves::{plan_spreading, spread_after_replacement},
    record_repair::plan_record_repair,
    recovery::{
        after_masters_removal, has_lost_masters, plan_masters_removal, plan_recovery_end, plan_restored_mark,
    },
    replacement_advice::{replacement_obstacles, replacement_refusal},
    stop::{plan_start, plan_stop, stop_obstacle},
    upgrade_tags::{plan_upgrade_tags, upgrade_target_remark},
};

/// Plans the steps that make the cluster as the file says, or reports what prevents that.
pub fn plan(desired: &Desired, observed: &Observed) -> Plan {
    let desired = &desired.with_existing_agents(observed);
    let mut plan = empty_plan(desired, observed);
    plan.obstacles.extend(observed.changes_of_others.lost_record.clone());
    if observed.record().own_keys().next().is_none() && !plan.obstacles.is_empty() {
        // Without the record, all other findings would be wrong.
        return plan;
    }
    if let Some(stopped) = stop_obstacle(observed) {
        plan.obstacles.push(stopped);
        return plan;
    }
    let mut obstacles = std::mem::take(&mut plan.obstacles);
    network::check(desired, observed, &mut obstacles);
    recovery::check(desired, observed, &mut obstacles);
    affinity_group::check(desired, observed, &mut obstacles);
    given_address::check(desired, observed, &mut obstacles);
    agents::check(desired, observed, &mut obstacles);
    let mut machines = machines::classify(desired, observed, &mut obstacles).limited_to(&desired.changes);
    let ensemble_state = EnsembleState::of(desired, observed);
    ensemble::check(desired, observed, (&machines.blocked, &ensemble_state), &mut obstacles);
    limited::check(desired, observed, &mut obstacles);
    absent_masters::check(desired, observed, &mut obstacles);
    ensemble::check_fewer(desired, observed, (&machines, &ensemble_state), &mut obstacles);
    ensemble::remove_others_at_once(desired, &mut machines, &ensemble_state);
    key_pairs::check(desired, observed, &machines, &mut obstacles);
    obstacles.extend(operators::check(desired, observed, &machines));
    obstacles.extend(missing_certificate(desired));
    network::check_taken(desired, observed, &machines, &mut obstacles);
    check_catalogue(observed, &machines, &mut obstacles);
    root_disks::check(&machines.to_create, &observed.catalogue, &mut obstacles);
    let needs = limits::Needs::of(observed, &machines.to_create).with_data_disks(
        desired,
        observed,
        &machines.to_create,
    );
    limits::check(&needs, &desired.restore().allowance_after_copies(observed), &mut obstacles);
    let leftovers = obsolete_agent_rules::ObsoleteAgentRules::of(desired, observed);
    rules::check(desired, observed, (&machines, &leftovers), &mut obstacles);
    client_addresses::check(desired, observed, &mut obstacles);
    adopted_nodes::check(desired, observed, &ensemble_state, &mut obstacles);
    data_disks::check(desired, observed, &machines.to_create, &mut obstacles);
    obstacles.extend(encryption::check(desired, observed, &machines));
    plan.obstacles = obstacles;
    plan.remarks.clone_from(&observed.allowance.remarks);
    plan.remarks.extend(observed.surroundings.remarks.iter().cloned());
    if desired.spec.cluster.anti_affinity == AntiAffinity::Strict {
        plan.remarks.extend(observed.masters_on_one_host(desired.cluster()));
    }
    plan.remarks.extend(machine_sizes::remarks(desired, &observed.catalogue));
    plan.remarks.extend(machine_sizes::unlike_other_nodes(desired, observed, &machines.to_create));
    plan.remarks.extend(same_cluster_remark(desired, observed));
    plan.remarks.extend(protection_remark(desired, observed));
    plan.remarks.extend(upgrade_target_remark(desired, observed));
    plan.remarks.extend(adopted_rules::remark(desired, observed));
    plan.remarks.extend(agent_groups::remark(desired, observed, &machines));
    plan.remarks.extend(task_features::remarks(desired, observed, &machines));
    plan.remarks.extend(node::replaced_flags(&desired.spec));
    let unmanaged = describe_drift(desired, observed, &machines, &leftovers, &mut plan);
    if plan.obstacles.is_empty() {
        plan.resources = needs.resources();
        add_steps(desired, observed, (&machines, &ensemble_state), &leftovers, &unmanaged, &mut plan);
        data_disks::insert_steps(desired, observed, &mut plan);
        hosts::add_step(desired, observed, &mut plan);
        encryption::add_step(desired, observed, &mut plan);
        if desired.changes.only.is_none() {
            record_repair::add_step(desired, observed, &mut plan);
        }
        operators::add_step(desired, observed, &machines, &mut plan);
        snapshot_policies::add_steps(desired, observed, &mut plan);
        plan.remarks.extend(rules::closed_for_a_moment(observed, &plan));
        acl_denials::check(desired, observed, &mut plan);
        delete_protection::refuse(observed, &mut plan);
    }
    plan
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
}

fn add_steps(
    desired: &Desired,
    observed: &Observed,
    (machines, ensemble_state): (&machines::MachineChanges<'_>, &EnsembleState),
    leftovers: &obsolete_agent_rules::ObsoleteAgentRules<'_>,
    unmanaged: &unmanaged::Unmanaged,
    plan: &mut Plan,
) {
    let nothing_runs = observed.nothing_runs();
    delete_duplicate_networks(desired, observed, plan);
    let mut before =
        Prerequisites { network: network::steps(desired, observed, plan), ..Prerequisites::default() };
    absent_masters::exclude(desired, observed, &before.network, plan);
    // No master may start while a group of another type has it.
    let ungrouped = affinity_group::delete_step((desired, observed), machines, plan);
    before.network.extend(ungrouped);
    let discarded = removal::discard_steps(desired, observed, machines, &before, plan);
    let to_configure = machines::NodesToConfigure::of(desired, observed, (machines, ensemble_state));
    to_configure.describe_postponed(plan);
    let marks = machines::reconfiguration_marks(desired, observed, &to_configure);
    (before.deploy, before.tags) =
        tag_and_key_steps(desired, observed, (machines, ensemble_state), marks, (&before, &discarded), plan);
    before.deploy.extend(affinity_group::create_step((desired, observed), machines, ungrouped, plan));
    let given = desired.spec.network.public_address;
    before.address = network::address_steps(desired, observed, before.network.clone(), plan);
    let pruned = unmanaged.remove_rules(desired, &before, plan);
    let ports = rules::firewall_steps(desired, observed, leftovers, (&before, &pruned), plan);
    let (changing, staying) = client_addresses::split_rules(desired, observed, &machines.blocked);
    let balancers = rules::load_balancer_steps((desired, observed), &staying, (&before, &discarded), plan);
    let deployed = machines::deploy(desired, observed, machines, &before, &discarded, plan);
    rules::member_steps((desired, observed), &staying, &machines.blocked, (&balancers, &deployed), plan);
    let forwards =
        rules::port_forwarding_steps(desired, observed, &machines.blocked, (&before, &deployed), plan);
    let own_rules =
        adopted_rules::OwnRulesSteps { opened: &ports.opened, closed: &ports.closed, forwards: &forwards };
    own_rules.add((desired, observed), (&before, &deployed), plan);
    let unforwarded = leftovers.remove(&before, &ports.closed, plan);
    unmanaged.remove_others(desired, &before, &pruned.rules, plan);
    let written = (nothing_runs && machines.any_to_start()).then(|| {
        let everything = 0..plan.steps.len();
        // A router that starts without an address takes any free one.
        plan.add(RecordsWritten, before.address.iter().copied().filter(|_| given.is_some()), everything)
    });
    let started =
        machines::start((desired, observed), machines, (&before, &discarded), &deployed, written, plan);
    let gone = discarded.values().copied().collect::<Vec<_>>();
    key_pairs::delete_earlier(desired, observed, machines, &gone, plan);
    let create_masters = machines::master_creation_steps(desired, &deployed);
    let mut access_steps = machines::AccessSteps {
        start_machine: started,
        port_forwarding: forwards,
        open_ports: ports.opened,
        create_masters,
        update_marks: before.tags,
        discard_masters: removal::discarded_masters(desired, &discarded),
    };
    let removed = ensemble::removal_steps(desired, (machines, ensemble_state), &access_steps, plan);
    let gone = [&access_steps.discard_masters[..], &removed.discarded].concat();
    let range = former_masters::close_ports(desired, observed, (leftovers, &gone), plan);
    access_steps.open_ports.extend(range.opened);
    machines::set_up(
        (desired, observed),
        (&to_configure, ensemble_state),
        (&access_steps, removed.left),
        plan,
    );
    let over = ports.closed.into_iter().chain(unforwarded).chain(discarded.into_values());
    let over = over.chain(removed.discarded).chain(range.closed);
    removal::forget_step(desired, observed, machines, over.collect(), plan);
    client_addresses::replace_rules((desired, observed), &changing, (&machines.blocked, &deployed), plan);
    moves::restore_instances(desired, observed, plan);
}

/// Adds steps that delete networks which a repeated API call has created.
pub(super) fn delete_duplicate_networks(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    for network in &observed.duplicate_networks {
        let name = format!("{} ({network})", desired.spec.network.name);
        plan.add(DeleteNetwork { name, network: network.clone() }, [], []);
    }
}

/// Adds the steps for tags and key pair, which must exist before machines are created.
fn tag_and_key_steps(
    desired: &Desired,
    observed: &Observed,
    (machines, ensemble_state): (&machines::MachineChanges<'_>, &EnsembleState),
    marks: Vec<Tag>,
    (before, discarded): (&Prerequisites, &BTreeMap<String, usize>),
    plan: &mut Plan,
) -> (Vec<usize>, Option<usize>) {
    let mut ready = before.network.clone();
    let key_pair = &desired.spec.access.key_pair;
    let register = key_pairs::registers(desired, observed, machines);
    let masters = match ensemble_state.masters {
        0 => desired.spec.cluster.masters,
        written => written,
    };
    let record = observed.record();
    let masters = Entry::Masters(masters).tag();
    let host_keys = machines.to_create.iter().map(|machine| machine.host_name.clone()).collect::<Vec<_>>();
    // The tags of the replaced machines. The tag that marks a machine as being removed stays until the new machine is set
    // up: it alone says that the node is to exist again.
    let old =
        host_keys.iter().flat_map(|name| [TagKind::HostKey, TagKind::SetUp].map(|kind| kind.key_for(name)));
    let old = old.collect::<BTreeSet<_>>();
    let new = machines
        .to_create
        .iter()
        .filter(|machine| machine.is_master() && ensemble_state.is_replacement(machine.node.number));
    let recorded = observed.protection();
    let protection = desired.protection(observed).filter(|wanted| recorded != Some(*wanted));
    let rotation = observed.is_new_cluster().then_some(Entry::RotatesOutput);
    let policies = snapshot_policies::entry(desired, observed, &machines.to_create);
    let restore = desired.restore().cluster.as_ref().map(|restore| Entry::Restoring(&restore.backup));
    let entries = [
        observed.name_entry(desired.cluster()),
        protection.map(Entry::Protection),
        rotation,
        policies,
        restore,
    ];
    let set = entries
        .into_iter()
        .flatten()
        .chain(agent_groups::entries(&machines.to_create))
        .chain(moves::extra_entries(desired, &machines.to_create))
        .map(Entry::tag)
        .chain([masters.clone()])
        .chain(register.then(|| record.key_pair_tag(key_pair)))
        .chain(marks.into_iter().filter(|(key, _)| !old.contains(key)))
        .chain(new.map(|machine| Entry::SetUp(&machine.host_name, &SetUpMark::empty_replica()).tag()))
        .filter(|tag| !record.has_tag(tag))
        .collect::<BTreeMap<_, _>>();
    // Tags are removed before others are written, and the newest state has to be known at any time.
    let earlier = record.protections().filter(|state| {
        !set.is_empty() && recorded.is_some_and(|recorded| state.revision < recorded.revision)
    });
    let drop = old
        .into_iter()
        .chain(record.keys(TagKind::Masters).filter(|key| *key != masters.0))
        .chain(ensemble_state.obsolete_initializer_tags(observed))
        .chain(earlier.map(|state| TagKind::Protection.key_for(state)))
        .chain(
            observed
                .changes_of_others
                .reinstalled
                .iter()
                .map(|name| TagKind::AdmittedOperators.key_for(name)),
        )
        .chain(agent_groups::obsolete_tags(&machines.to_create))
        .chain(moves::obsolete_extra_tags(desired, observed))
        .filter(|key| record.has_key(key) && !set.contains_key(key))
        .collect::<BTreeSet<_>>();
    let set = Vec::from_iter(set);
    let drop = Vec::from_iter(drop);
    let tags = (!set.is_empty() || !host_keys.is_empty() || !drop.is_empty()).then(|| {
        // The host key tag is needed as long as the old machine exists.
        let failed = machines.failed.keys().filter(|_| observed.knows_machines_only_by_tags());
        let replaced = machines.replaced.keys().chain(failed).filter_map(|name| discarded.get(*name));
        let after = before.network.iter().chain(replaced).copied().collect::<Vec<_>>();
        plan.add(WriteTags { set, host_keys, drop }, after, [])
    });
    ready.extend(tags);
    if register {
        // The tag is written first: the key pair is deleted with the cluster only if the tag says so.
        ready.push(plan.add(RegisterKeyPair { name: key_pair.clone() }, tags, []));
    }
    (ready, tags)
}

/// Describes how the protection of an existing cluster differs from the file. `apply` changes it only on request.
fn protection_remark(desired: &Desired, observed: &Observed) -> Option<String> {
    let runs = observed.record().own_keys().next().is_some() && !observed.machines.is_empty();
    if observed.record().is_adopted() || !runs || desired.changes.protection.is_some() {
        return None;
    }
    let current = observed.protection().unwrap_or_else(Protection::none);
    let wanted = desired.spec.security.measures;
    let missing = wanted.without(current.required);
    let surplus = current.accepted.without(wanted);
    let said = |measures: Measures, what| {
        (!measures.is_empty()).then(|| format!("{what}: {}", measures.names().join(", ")))
    };
    let differences = [said(missing, "not protected by"), said(surplus, "still protected by")];
    let differences = differences.into_iter().flatten().collect::<Vec<_>>().join("; ");
    (!differences.is_empty()).then(|| {
        format!(
            "the services are {differences}. `mesostack apply --secure` changes the protection in steps, while the \
             cluster stays in service"
        )
    })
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
        obstacles: observed.record_obstacles(),
        ..Plan::default()
    }
}

/// Refuses a plan for masters if a certificate is missing here, and no master has handed out its copy.
fn missing_certificate(desired: &Desired) -> Option<Obstacle> {
    let (path, file) = desired.spec.missing_certificate()?;
    let message = format!("{} does not exist, and no copy of the masters can take its place", file.display());
    let help = "copy the file to this computer. A copy counts if a master runs, if all masters agree, and if it is clear which \
                copy is meant: after a change of the list, that needs the file with the certificate, though not its key";
    let has_master = desired.masters().any(|master| desired.changes.include(&master.node));
    has_master.then(|| Obstacle::new(path, message).with_help(help))
}

/// Reports problems of offerings and templates only if something is created from them.
fn check_catalogue(
    observed: &Observed,
    machines: &machines::MachineChanges<'_>,
    obstacles: &mut Vec<Obstacle>,
) {
    let needed = |path: &str| match path {
        "cloud.zone" | "network.offering" => observed.present_network().is_none(),
        "image.name" => !machines.to_create.is_empty(),
        offering => machines.to_create.iter().any(|machine| machine.offering_path == offering),
    };
    let absent = observed.catalogue.problems.iter().filter(|absent| needed(&absent.path)).cloned();
    obstacles.extend(absent);
}

/// Reports what differs from the file and is not changed.
fn describe_drift(
    desired: &Desired,
    observed: &Observed,
    machines: &machines::MachineChanges<'_>,
    leftovers: &obsolete_agent_rules::ObsoleteAgentRules<'_>,
    plan: &mut Plan,
) -> unmanaged::Unmanaged {
    let mut unmanaged = unmanaged::Unmanaged::default();
    machines.blocked.describe(plan);
    for (what, remedy) in &observed.changes_of_others.unresolved {
        plan.add_unresolved(what, remedy);
    }
    let builds = image_builds::ImageBuilds::of(observed);
    drift::describe_machines(desired, observed, machines, &builds, &mut unmanaged, plan);
    data_disks::describe(desired, observed, machines, plan);
    adopted_nodes::describe(desired, observed, plan);
    adopted_rules::describe(desired, observed, plan);
    rules::add_unmanaged_rules(desired, observed, machines, leftovers, &builds, &mut unmanaged);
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

/// Warns before the first apply if another zone has a cluster of the same name.
fn same_cluster_remark(desired: &Desired, observed: &Observed) -> Option<String> {
    let zone = observed.zone_with_same_cluster_name.as_ref().filter(|_| observed.network.is_none())?;
    Some(format!(
        "zone {} has a cluster {} too. If the cloud requires unique host names beyond a network \
         (vm.distinct.hostname.scope), it refuses this cluster's machines; another cluster.name avoids that",
        zone.name,
        desired.cluster()
    ))
}

/// Returns the public address that the cluster's rules are on.
fn public_address_id(observed: &Observed) -> Option<&Id> {
    observed.public_address().map(|address| &address.id)
}
