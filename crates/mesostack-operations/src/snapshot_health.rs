//! The findings of `status` about snapshots. None of them makes a cluster unhealthy.

use cloudstack::Client;
use mesostack_cluster::{DataDisk, Desired, ONLY_PRIMARY_STORAGE, Observed};
use mesostack_config::NodeName;
use mesostack_messages::{counted, time_text};
use mesostack_node::{Cause, Problem};

use crate::{inventory::Inventory, strict::Strictness};

/// Reads the snapshots and the policies of the data disks. Both count as unknown after a failed call.
pub async fn read_snapshot_health(
    observed: &mut Observed,
    client: &Client,
    desired: &Desired,
    strictness: Strictness,
) {
    if observed.data_disks.by_agent.is_empty() {
        return;
    }
    let needs_policies =
        strictness == Strictness::Strict || Inventory { desired, observed }.may_have_policies();
    if needs_policies && observed.read_all_policies(client).await.is_err() {
        return;
    }
    observed.read_snapshots(client).await.ok();
}

impl Inventory<'_> {
    fn may_have_policies(self) -> bool {
        !self.desired.spec().snapshots.is_empty() || self.observed.has_had_snapshot_policies()
    }

    /// Returns true if there are data disks, and the cloud has not listed their snapshots or their policies.
    pub(crate) fn has_unknown_snapshots(self) -> bool {
        let Observed { snapshots, data_disks, .. } = self.observed;
        // The snapshots are read without their policies if a disk is lost.
        let lacks_policies = self.may_have_policies() && !snapshots.has_listed_policies();
        !data_disks.by_agent.is_empty() && (lacks_policies || !snapshots.are_known())
    }

    /// Lists the agents whose disks lack a snapshot: it has failed, is stuck, is overdue, or has no policy.
    /// The agents are those of the cloud, since the file can be outdated.
    pub fn overdue_snapshots(self) -> Vec<Problem> {
        // `stop` has paused the policies.
        if self.has_unknown_snapshots() || self.observed.record().stopped_since.is_some() {
            return Vec::new();
        }
        let problems = self.observed.data_disks.by_agent.keys().filter_map(|host_name| {
            let agent = NodeName::of_host(self.desired.cluster(), host_name)?;
            let cause = self.lacking_snapshot(host_name, self.observed.mounted_data_disk(host_name)?)?;
            Some(Problem::of(&agent.to_string(), cause))
        });
        problems.collect()
    }

    /// Judges a disk by the shortest interval of its policies and of the file.
    fn lacking_snapshot(self, host_name: &str, disk: &DataDisk) -> Option<Cause> {
        let snapshots = &self.observed.snapshots;
        let newest = snapshots.of(host_name).iter().find(|snapshot| snapshot.volume == disk.reference.id);
        if let Some(since) = snapshots.stuck_since(disk) {
            return Some(Cause::SnapshotStuck { since: time_text(since) });
        }
        if let Some(&failed) = snapshots.failures(disk).first()
            && newest.is_none_or(|newest| newest.created < failed)
        {
            return Some(Cause::SnapshotFailed(time_text(failed)));
        }
        let of_file = self.desired.spec().snapshots.keys().copied();
        let Some(interval) = of_file.chain(snapshots.shortest_interval(disk)).min() else {
            let mut disks = self.observed.data_disks.by_agent.values();
            // Policies that are not known are no sign of a missing policy.
            return disks
                .any(|other| snapshots.own_policy_exists(other) == Some(true))
                .then_some(Cause::SnapshotPolicyMissing);
        };
        if !snapshots.is_overdue(host_name, disk, interval) {
            return None;
        }
        Some(Cause::SnapshotOverdue(newest.map(|snapshot| snapshots.time_and_age(snapshot))))
    }

    /// Reports a restore of an application that is running, or was interrupted.
    pub fn unfinished_app_restore(self) -> Option<Problem> {
        let restore = self.observed.record().app_restore.as_ref()?;
        let application = restore.application.escape_debug().to_string();
        let cause = match restore.switch {
            Some(_) => Cause::AppSwitchUnfinished { application },
            None => Cause::AppCopyUnfinished { application },
        };
        Some(Problem { node: None, cause })
    }

    /// Says that a restore has not finished, or why a later restore could lack a snapshot.
    pub fn notes_on_restores(self) -> impl Iterator<Item = String> {
        let mut notes = Vec::new();
        if let Some(backup) = &self.observed.record().interrupted_restore {
            notes.push(format!(
                "the restore from the backup of {backup} has not finished. If it was interrupted, run the same `mesostack restore` again"
            ));
        }
        if self.may_have_policies() && self.has_unknown_snapshots() {
            notes.push(
                "the cloud has not listed the snapshots or their policies, so a snapshot may be overdue"
                    .to_owned(),
            );
        }
        let Observed { snapshots, data_disks, .. } = self.observed;
        if snapshots.stay_on_primary_storage() {
            notes.push(ONLY_PRIMARY_STORAGE.to_owned());
        }
        for (agent, disk) in &data_disks.by_agent {
            let failed = snapshots.failures(disk).len();
            if failed > 0 && snapshots.shortest_interval(disk).is_some() {
                notes.push(format!(
                    "the data disk of {agent} has {}. A policy counts its failed snapshots too, and deletes usable snapshots for them. \
                     Delete the snapshots with the state Error in CloudStack", counted(failed, "failed snapshot")));
            }
        }
        notes.into_iter()
    }
}
