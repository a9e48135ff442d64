//! Snapshots that a command takes or deletes, and what prevents snapshots.

use jiff::Timestamp;
use mesostack_messages::counted;

use super::{empty_plan, limits::shortage};
use crate::{
    desired::{Desired, WantedMachine},
    plan::Plan,
    state::{Observed, Obstacle, Snapshot, SnapshotOrigin, identity, join_first_few},
    steps::{DeleteSnapshot, TakeSnapshot},
};

const PATH: &str = "snapshots";

/// Reports why the cloud cannot take `count` further snapshots of the disks of these agents.
pub(super) fn check(
    (desired, observed): (&Desired, &Observed),
    agents: &[&WantedMachine],
    count: u64,
) -> Vec<Obstacle> {
    let (known, disks, mut obstacles) = (&observed.snapshots, &observed.data_disks, Vec::new());
    if known.needs_stopped_machines {
        let message = "this cloud takes no snapshots of the disks of running KVM machines";
        obstacles.push(
            Obstacle::new(PATH, message)
                .with_help("ask the cloud's administrator to turn on kvm.snapshot.enabled"),
        );
    }
    let (mut encrypted, mut largest) = (Vec::new(), 0);
    for wanted in agents {
        let (disk, gib) = (disks.by_agent.get(&wanted.host_name), desired.data_disk_gib(&wanted.node));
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
    let (allowance, owners) = &known.limits;
    for (index, owner) in owners.iter().enumerate() {
        // CloudStack asks for room for the whole volume, and then counts only the bytes that it has stored.
        let limits = [
            (("snapshots", "snapshot"), owner.snapshots(), count),
            (("GiB of secondary storage", "secondary_storage"), owner.secondary_storage_gib(), largest),
        ];
        obstacles.extend(limits.into_iter().filter_map(|(names, limit, more)| {
            let (limit, used) = limit?;
            Some(Obstacle {
                path: PATH.to_owned(),
                ..shortage((allowance, index > 0), names, [limit, used, used + more])?
            })
        }));
    }
    obstacles
}

/// Plans a snapshot of each mounted data disk. With `keep`, an agent keeps only this many snapshots of backups, with the new one.
pub fn plan_backup_snapshots(
    desired: &Desired,
    observed: &Observed,
    now: Timestamp,
    keep: Option<usize>,
) -> Plan {
    let (desired, mut agents) = (&desired.existing(observed), Vec::new());
    let mut plan = empty_plan(desired, observed);
    for wanted in &desired.machines {
        let agent = &wanted.host_name;
        let Some(disk) = observed.mounted_data_disk(agent).filter(|disk| !disk.is_new) else { continue };
        let snapshot = format!("{agent}-backup-{}", now.strftime("%Y%m%dT%H%M%SZ"));
        plan.add(TakeSnapshot { agent: agent.clone(), disk: disk.reference.clone(), snapshot }, [], []);
        let earlier = observed.snapshots.of(agent).iter().filter(|one| one.origin == SnapshotOrigin::Backup);
        for snapshot in earlier.skip(keep.map_or(usize::MAX, |keep| keep.saturating_sub(1))) {
            plan.add(DeleteSnapshot { agent: agent.clone(), snapshot: snapshot.clone() }, [], []);
        }
        agents.push(wanted);
    }
    plan.obstacles.extend(match agents.len() {
        0 => vec![
            Obstacle::new("cluster", "no agent has a data disk, so no snapshot can be taken")
                .with_help("leave out --snapshots"),
        ],
        count => check((desired, observed), &agents, count as u64),
    });
    plan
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
    /// earlier disks and policies. An agent of the file keeps its newest snapshot, and all snapshots while it has no disk.
    pub fn delete_snapshots(&mut self, desired: &Desired, observed: &Observed, destroys: bool) {
        let desired = &desired.with_existing_agents(observed);
        let is_obsolete = |(agent, snapshot): &(&String, &Snapshot)| {
            let disk = observed.mounted_data_disk(agent).map(|disk| disk.reference.id.as_str());
            let is_outdated = disk != Some(snapshot.volume.as_str())
                || snapshot.origin == SnapshotOrigin::Policy && !desired.has_policy_of(snapshot);
            let is_needed =
                disk.is_none() || !is_outdated || observed.snapshots.newest(agent, disk) == Some(snapshot);
            destroys || desired.machine(agent).is_none() || !is_needed
        };
        let obsolete = own(desired.cluster(), observed).filter(is_obsolete).collect::<Vec<_>>();
        if obsolete.is_empty() || self.obstacles.iter().any(|one| !one.is_limit || one.path != PATH) {
            return;
        }
        for obstacle in std::mem::take(&mut self.obstacles) {
            self.add_unresolved(obstacle.message, "this run only deletes snapshots; apply again afterwards");
        }
        let others = 0..self.steps.len();
        for (agent, snapshot) in obsolete {
            self.add(DeleteSnapshot { agent: agent.clone(), snapshot: snapshot.clone() }, others.clone(), []);
        }
    }

    /// Says how many snapshots outlast the cluster.
    pub fn remark_on_kept_snapshots(&mut self, observed: &Observed) {
        let count = own(&self.cluster, observed).count();
        let remark = format!(
            "kept: {} of data disks. `mesostack list` shows them, and --delete-snapshots deletes them",
            counted(count, "snapshot")
        );
        self.remarks.extend((count > 0).then_some(remark));
    }
}
