//! The deletion of snapshots by `apply` and `destroy`, and what prevents new snapshots.

use std::collections::BTreeSet;

use mesostack_config::Role;
use mesostack_messages::counted;
use mesostack_node::host_name_of;

use super::limits::shortage;
use crate::{
    desired::{Desired, WantedMachine},
    plan::{Plan, Step},
    state::{Observed, Obstacle, Snapshot, SnapshotOrigin, identity, join_first_few},
    steps::{Action, DeleteSnapshot},
    storage::retention::{self, CleanUp, JudgedSnapshot, Owner},
};

const PATH: &str = "snapshots";

/// Reports why the cloud cannot take `count` further snapshots of the disks of these agents, after the deletion of `deleted`.
pub(super) fn check(
    (desired, observed): (&Desired, &Observed),
    agents: &[&WantedMachine],
    count: u64,
    deleted: &[&JudgedSnapshot],
) -> Vec<Obstacle> {
    let known = &observed.snapshots;
    let mut obstacles = Vec::new();
    if known.needs_stopped_machines {
        let message = "this cloud takes no snapshots of the disks of running KVM machines";
        obstacles.push(
            Obstacle::new(PATH, message)
                .with_help("ask the cloud's administrator to turn on kvm.snapshot.enabled"),
        );
    }
    let disks = &observed.data_disks;
    let mut encrypted = Vec::new();
    let mut largest = 0;
    for wanted in agents {
        let disk = disks.by_agent.get(&wanted.host_name);
        let gib = desired.data_disk_gib(&wanted.node);
        let offering = || Some(&disks.offerings.get(&gib?)?.as_ref().ok()?.reference.id);
        if disk
            .map(|disk| &disk.reference.id)
            .or_else(offering)
            .is_some_and(|id| known.encrypted.contains(id))
        {
            encrypted.push(wanted.node.name());
        }
        largest = largest.max(disk.map(|disk| disk.size_gib).or(gib).unwrap_or_default());
    }
    if !encrypted.is_empty() {
        let message = format!(
            "CloudStack cannot restore the encrypted data disks of {} from snapshots",
            join_first_few(encrypted)
        );
        let help = "do without snapshots, or name an offering without encryption in cluster.data_disk_offering for new disks";
        obstacles.push(Obstacle::new(PATH, message).with_help(help));
    }
    let count = count.saturating_sub(deleted.len() as u64);
    // A snapshot frees at most the size of its disk. If it frees too little, the cloud refuses the new snapshot.
    let largest = largest.saturating_sub(deleted.iter().map(|one| one.snapshot.size_gib).sum());
    let (allowance, owners) = &known.limits;
    for (index, owner) in owners.iter().enumerate() {
        // CloudStack asks for room for the whole volume, and then counts only the bytes that it has stored.
        let limits = [
            (("snapshots", "snapshot"), owner.snapshots(), count),
            (("GiB of secondary storage", "secondary_storage"), owner.secondary_storage_gib(), largest),
        ];
        obstacles.extend(limits.into_iter().filter_map(|(names, limit, more)| {
            let (limit, used) = limit.filter(|_| more > 0)?;
            Some(Obstacle {
                path: PATH.to_owned(),
                ..shortage((allowance, index > 0), names, [limit, used, used + more])?
            })
        }));
    }
    let is_obsolete = |one: &JudgedSnapshot| CleanUp::Apply.deletes(one.reason) && !deleted.contains(&one);
    for obstacle in obstacles.iter_mut().filter(|obstacle| obstacle.is_limit) {
        let obsolete = judge(desired, observed, &[]).into_iter().filter(is_obsolete).count();
        if let Some(help) = obstacle.help.as_mut().filter(|_| obsolete > 0) {
            *help += &format!(
                ". `mesostack apply --delete-snapshots` would delete {}",
                counted(obsolete, "snapshot")
            );
        }
    }
    obstacles
}

/// Judges the snapshots for the cluster after these steps. An agent that the file lacks stays unless a step removes that agent.
pub(super) fn judge(desired: &Desired, observed: &Observed, steps: &[Step]) -> Vec<JudgedSnapshot> {
    let recorded =
        observed.roster(desired.cluster(), Role::Agent).into_iter().filter(|agent| !agent.is_leaving());
    let mut agents = recorded.map(|agent| host_name_of(&desired.spec, agent.name)).collect::<BTreeSet<_>>();
    for step in steps {
        if let Action::RemoveNodeTags(removal) = &step.action {
            for name in &removal.host_names {
                agents.remove(name);
            }
        }
    }
    agents.extend(desired.machines.iter().map(|wanted| wanted.host_name.clone()));
    retention::judge(
        &Owner { cluster: desired.cluster(), agents, policies: &desired.spec.snapshots },
        observed,
    )
}

/// Lists the snapshots that the policies and the backups of a cluster have taken.
fn own<'a>(cluster: &'a str, observed: &'a Observed) -> impl Iterator<Item = (&'a String, &'a Snapshot)> {
    let agents =
        observed.snapshots.by_agent.iter().filter(move |(agent, _)| identity::is_node_name(cluster, agent));
    let all = agents.flat_map(|(agent, all)| all.iter().map(move |one| (agent, one)));
    all.filter(|(_, one)| one.origin != SnapshotOrigin::Others)
}

impl Plan {
    /// Adds the deletion of the cluster's own snapshots: of all if the plan `destroys` the cluster, and otherwise of the snapshots of
    /// earlier disks, earlier policies and unfinished backups that nothing needs.
    pub fn delete_snapshots(&mut self, desired: &Desired, observed: &Observed, destroys: bool) {
        let clean_up = if destroys { CleanUp::Destroy } else { CleanUp::Apply };
        let mut obsolete = judge(&desired.with_existing_agents(observed), observed, &self.steps);
        obsolete.retain(|one| clean_up.deletes(one.reason));
        if obsolete.is_empty() || self.obstacles.iter().any(|one| !one.is_limit || one.path != PATH) {
            return;
        }
        for obstacle in std::mem::take(&mut self.obstacles) {
            self.add_unresolved(obstacle.message, "this run only deletes snapshots; apply again afterwards");
        }
        let others = 0..self.steps.len();
        let of_backups = obsolete.iter().map(|one| &one.snapshot).filter(|one| {
            one.origin == SnapshotOrigin::Backup
                && !observed.snapshots.of_unfinished_backups.contains(&one.id)
        });
        let backups =
            of_backups.map(|one| one.backup_name().escape_debug().to_string()).collect::<BTreeSet<_>>();
        if !backups.is_empty() {
            self.remarks.push(format!(
                "! the backups of these times lose snapshots, and cannot be restored whole afterwards: {}",
                join_first_few(backups)
            ));
        }
        for JudgedSnapshot { agent, snapshot, .. } in obsolete {
            self.add(DeleteSnapshot { agent, snapshot }, others.clone(), []);
        }
    }

    /// Describes each disk and each snapshot that the plan deletes, and that has data of which no other copy stays.
    pub fn last_copies(&self, observed: &Observed) -> Vec<String> {
        let mut deleted = BTreeSet::new();
        for step in &self.steps {
            match &step.action {
                Action::DeleteDataDisk(step) => deleted.insert(&step.disk.id),
                Action::DeleteSnapshot(step) => deleted.insert(&step.snapshot.id),
                _ => continue,
            };
        }
        let known = &observed.snapshots;
        let mut texts = Vec::new();
        let mut staying = Vec::new();
        for (agent, disk) in
            observed.all_data_disks().chain(known.unused_copies.iter().map(|(agent, disk)| (agent, disk)))
        {
            let id = &disk.reference.id;
            if !deleted.contains(id) {
                staying.push(disk);
            } else if !disk.is_new {
                let data = match known
                    .of(agent)
                    .iter()
                    .find(|one| one.volume == *id && !deleted.contains(&one.id))
                {
                    Some(newest) => format!("the writes since {}", newest.time()),
                    None => "all of its data that no snapshot has".to_owned(),
                };
                texts.push(format!("! the data disk {id} of {agent} is the last copy of {data}"));
            }
        }
        let last = retention::last_copies(known.by_agent.values().flatten(), &staying);
        for (agent, snapshot) in own(&self.cluster, observed) {
            if deleted.contains(&snapshot.id) && last.contains(snapshot.id.as_str()) {
                texts.push(format!(
                    "! the snapshot {} is the last copy of the data that {agent} had at {}",
                    snapshot.id,
                    snapshot.time()
                ));
            }
        }
        texts
    }

    /// Says how many snapshots outlast the cluster.
    pub fn remark_on_kept_snapshots(&mut self, observed: &Observed) {
        let count = own(&self.cluster, observed).count();
        let remark = format!(
            "kept: {} of data disks. `mesostack list` shows them, and --delete-snapshots deletes them",
            counted(count, "snapshot")
        );
        if count > 0 {
            self.remarks.push(remark);
        }
    }
}
