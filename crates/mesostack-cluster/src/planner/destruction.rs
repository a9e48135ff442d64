//! Plan that removes the cluster.

use super::{
    delete_duplicate_networks, delete_protection, empty_plan, given_address, key_pairs, keys, network,
};
use crate::{
    desired::Desired,
    networks::shared::warning_of_freed_addresses,
    plan::{Plan, Remark},
    state::{MachineState, Observed, Obstacle, VirtualMachine, identity, join_first_few},
    steps::{
        Action, DeleteAffinityGroup, DeleteKeyPair, DeleteNetwork, DeleteTemporaryDisk, Destroy,
        RemoveMasterTags,
    },
};

/// Plans the removal of everything that belongs to the cluster. A pure function.
///
/// The network is removed last: its tags say what else belongs to the cluster, so that an interrupted run can
/// be continued. Tags about the masters are removed first: after an interrupted removal, an apply creates a
/// new cluster instead of reporting lost masters.
pub fn plan_destruction(desired: &Desired, observed: &Observed) -> Plan {
    let mut plan = empty_plan(desired, observed);

    let (ours, unmanaged): (Vec<_>, Vec<_>) = observed
        .machines
        .iter()
        .partition(|machine| identity::is_node_name(desired.cluster(), &machine.reference.name));
    check(desired, observed, &unmanaged, &mut plan);
    if !plan.obstacles.is_empty() {
        return plan;
    }
    plan.add_worded_remarks(warning_of_freed_addresses(desired, observed, ours.iter().copied()));
    delete_duplicate_networks(desired, observed, &mut plan);
    for network in &observed.removed.networks {
        let name = format!("{} ({})", network.name, network.id);
        plan.add(DeleteNetwork::new(name, network.id.clone()), [], []);
    }
    let tags = observed.record().keys_of_ensemble(desired.cluster());
    let disbanded = (!tags.is_empty()).then(|| plan.add(RemoveMasterTags { tags }, [], []));
    let machines = ours.into_iter().chain(observed.removed.retired.values());
    let machines = machines.filter(|machine| machine.state != MachineState::BeingDestroyed);
    let gone = machines.map(|machine| plan.add(Destroy::of(machine), [], disbanded)).collect::<Vec<_>>();
    let mut before = gone.clone();
    if let Some(group) = observed.affinity_group.as_ref().filter(|group| group.managed) {
        let name = group.name.clone();
        let group = group.id.clone();
        match &observed.zone_with_same_cluster_name {
            // Affinity groups have no zone. The masters of the other cluster may be members.
            Some(zone) => {
                let note = format!("the cluster of the same name in zone {} uses it too; kept", zone.name);
                plan.add_unmanaged(format!("affinity group {name}"), note);
            }
            None => before.push(plan.add(DeleteAffinityGroup { name, group, why: None }, gone.clone(), [])),
        }
    }
    // Earlier key pairs of the file were registered for the cluster too.
    let earlier = key_pairs::earlier(desired, observed).into_keys().map(str::to_owned);
    for name in key_pair_to_delete(desired, observed, &mut plan).into_iter().chain(earlier) {
        before.push(plan.add(DeleteKeyPair { name, tag: None }, gone.clone(), []));
    }
    for temporary in &observed.snapshots.temporary_disks {
        before.push(plan.add(
            DeleteTemporaryDisk { disk: temporary.disk.reference.clone() },
            gone.clone(),
            [],
        ));
    }
    network::removal_steps(desired, observed, before, disbanded, &mut plan);
    given_address::reserve_step(desired, observed, &mut plan);
    super::data_disks::insert_destruction(desired, observed, &mut plan);
    if plan.obstacles.is_empty() {
        super::snapshot_policies::insert_deletions(observed, &mut plan, |_, _, _| true);
    }
    delete_protection::refuse(observed, &mut plan);
    plan
}

/// Reports what prevents the destruction. `unmanaged` has the network's machines that are no nodes.
fn check(desired: &Desired, observed: &Observed, unmanaged: &[&VirtualMachine], plan: &mut Plan) {
    plan.add_obstacles(super::destroy_protection::obstacle(desired, observed));
    for machine in unmanaged {
        let name = &machine.reference.name;
        plan.add_obstacle(DestructionObstacle::MachineOfOthers { name });
    }
    // The cluster may exist in another zone than the file names.
    plan.add_obstacles(
        observed.catalogue.problems.iter().filter(|problem| problem.path == keys::ZONE).cloned(),
    );
    if observed.network.is_none() && !observed.networks_of_same_name.is_empty() {
        let name = &desired.spec.network.name;
        plan.add_unmanaged(format!("network {name}"), "not part of this cluster; kept");
        let machines = &observed.changes_of_others.machines_in_named_network;
        if !machines.is_empty() && plan.obstacles.is_empty() {
            plan.add_obstacle(DestructionObstacle::UntaggedNetwork { name, machines });
        }
    }
    plan.add_obstacles(observed.network_kind_obstacle(desired));
    plan.add_obstacles(network::taken_ports(observed, |_| true));
    plan.check(|obstacles| given_address::check_destruction(desired, observed, obstacles));
}

impl Plan {
    /// Makes a plan of [`plan_destruction`] say what stays in an account that may not expunge machines. The steps stay the same.
    pub(crate) fn describe_without_expunge(&mut self, observed: &Observed) {
        let has_machines = self.steps.iter().any(|step| matches!(step.action, Action::Destroy(_)));
        let own = observed.network.as_ref().map(|network| &network.reference.id);
        let mut remarks = Vec::new();
        for step in &mut self.steps {
            let Action::DeleteNetwork(DeleteNetwork { name, network, leaves_network }) = &mut step.action
            else {
                continue;
            };
            if has_machines && own == Some(&*network) {
                let kept = observed.network_kind().kept_by_network();
                remarks.push(Remark::NetworkStays { kept });
                *leaves_network = true;
                step.reason = Some("this account may not expunge the destroyed machines in it".to_owned());
            } else if !observed.duplicate_networks.contains(network) {
                // Users do not see destroyed machines.
                remarks.push(Remark::NetworkMayStay { name: name.clone() });
            }
        }
        for remark in remarks {
            self.add_remark(remark);
        }
    }
}

/// Returns the file's key pair if it was registered for the cluster and still contains the operator's key.
fn key_pair_to_delete(desired: &Desired, observed: &Observed, plan: &mut Plan) -> Option<String> {
    let name = desired.spec.access.used_key_pair()?;
    let registered = observed.key_pair.as_ref()?;
    let same = desired.key.as_ref().is_none_or(|key| key.fingerprint == *registered);
    if observed.record().key_pairs.iter().all(|ours| ours.name != name) || !same {
        plan.add_unmanaged(format!("key pair {name}"), "not registered for this cluster; kept");
        return None;
    }
    Some(name.to_owned())
}

/// Machines that a destruction must not remove.
#[derive(Debug, thiserror::Error)]
enum DestructionObstacle<'a> {
    #[error("{name} is in the network but not part of this cluster: the network cannot be removed")]
    MachineOfOthers { name: &'a str },
    #[error(
        "network {name} has no tags of a cluster, but it has virtual machines: {}",
        join_first_few(*.machines)
    )]
    UntaggedNetwork { name: &'a str, machines: &'a [String] },
}

impl From<DestructionObstacle<'_>> for Obstacle {
    fn from(obstacle: DestructionObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            DestructionObstacle::MachineOfOthers { name } => {
                Self::new("network.name", message).with_help(format!("move or destroy {name} first"))
            }
            DestructionObstacle::UntaggedNetwork { .. } => Self::new("network.name", message).with_help(
                "if these machines are an adopted cluster whose tags somebody has deleted, run `mesostack \
                 adopt` first. Otherwise there is no cluster to destroy",
            ),
        }
    }
}
