//! Two applications with persistent volumes on the first agent, and the rules about saved volumes and `restore --app`.
//!
//! The applications keep the ids of their volumes for the whole year, also on a new disk.

use std::collections::BTreeSet;

use mesostack_cluster::Saving;

use super::{
    Checked, Rule,
    cloud::field,
    data::{copies, source_of},
    program::Exit,
    world::{Finished, World},
};
use crate::one_application::{
    disks::{Folders, Place},
    marathon::definition,
};

/// The agent of the applications.
pub(super) const AGENT: &str = "agent-1";
/// An application that has its volume on an agent of the range, on the days with load.
pub(super) const UPLOADS: &str = "/uploads";
const HOST: &str = "mesos-agent-1";

fn all_data(folders: &Folders) -> BTreeSet<&String> {
    folders.volumes.values().chain(folders.replaced.values()).collect()
}

impl World {
    pub(super) async fn deploy_applications(&self) {
        for id in ["/db", "/copy"] {
            self.cluster.deploy_resident(definition(id, 1, &["data"]), &[HOST]).await;
        }
    }

    /// Tells the fake agents about the zone's disks and snapshots.
    pub(super) fn update_disks_of_agents(&self) {
        let disks = &mut self.cluster.nodes.residents().disks;
        for copy in copies(&self.cloud) {
            disks.notice(field(copy, "id"), source_of(copy));
        }
        let serving = self.cloud.serving_disks().into_iter();
        disks.mounted = serving.map(|(agent, disk)| (format!("mesos-{agent}"), disk.to_owned())).collect();
    }

    pub(super) fn folders(&self) -> Folders {
        self.cluster.nodes.residents().disks.of_agent(HOST).cloned().unwrap_or_default()
    }

    pub(super) fn volume_of(&self, application: &str) -> String {
        self.cluster.nodes.residents().volumes(application).pop().map(|volume| volume.id).unwrap_or_default()
    }

    /// Checks that each volume is in the snapshot that `status` names, waits on a data disk for its next snapshot, or has a finding.
    pub(super) async fn check_saved_volumes(&self) -> Checked {
        let judged = self.cluster.saved_volumes(&self.cron_file.text(&self.cluster.key)).await;
        let residents = self.cluster.nodes.residents();
        let has_snapshots = self
            .cloud
            .serving_disks()
            .values()
            .any(|disk| self.cloud.snapshots.iter().any(|one| one["volumeid"] == *disk));
        for volume in ["/db", "/copy", UPLOADS].iter().flat_map(|id| residents.volumes(id)) {
            let found = judged.iter().find(|one| one.volume == volume);
            let is_on_data_disk = residents.disks.mounted.contains_key(&volume.agent);
            let is_right = found.is_some_and(|one| match (one.state, &one.snapshot) {
                (Saving::Saved, Some(snapshot)) => {
                    is_on_data_disk
                        && residents.disks.by_id[snapshot.id.as_str()].volumes.contains_key(&volume.id)
                }
                (Saving::Pending, _) => is_on_data_disk,
                (Saving::NoSnapshots, _) => is_on_data_disk || !has_snapshots,
                _ => !is_on_data_disk && one.problem().is_some(),
            });
            if !is_right {
                return Rule::NoVolumeIsUnsavedWithoutFinding
                    .broken(format!("the {volume} counts as {found:?}"));
            }
        }
        Ok(())
    }

    /// Checks a run of `restore --app`. `earlier` has the folders before that run.
    pub(super) fn check_applications(&self, finished: &Finished<'_>, earlier: &Folders) -> Checked {
        let Finished { run, output, before, after } = finished;
        let Some(application) = run.value("--app") else { return Ok(()) };
        if output.exit == Exit::Done && after.has_unfinished_app_restore() {
            return Rule::RestoreLeavesNothingBehind.broken("a temporary disk or the record is left");
        }
        // `heal` can have replaced the disk meanwhile.
        if before.serving_disks().get(AGENT) != after.serving_disks().get(AGENT) {
            return Ok(());
        }
        let mut now = self.folders();
        if !run.has("--delete-replaced") && !all_data(earlier).is_subset(&all_data(&now)) {
            return Rule::LastCopyEndsOnlyOnRequest.broken(format!("{earlier:?} has become {now:?}"));
        }
        let mut unchanged = earlier.volumes.clone();
        if !run.has("--cancel") && !run.has("--delete-replaced") {
            let target = self.volume_of(run.value("--into").unwrap_or(application));
            unchanged.remove(&target);
            let data = now.volumes.remove(&target).unwrap_or_default();
            // An interrupted restore is finished with the data that it has chosen.
            let only_finishes = before.tags.keys().any(|key| key.starts_with("mesostack.app-switch."));
            if output.exit == Exit::Done
                && !only_finishes
                && !self.allowed_data(finished, earlier, application).contains(&data)
            {
                return Rule::RestoreBringsChosenData.broken(format!("{target} has {data:?}"));
            }
        }
        if now.volumes != unchanged {
            return Rule::RestoreBringsChosenData.broken(format!("other volumes have changed: {now:?}"));
        }
        Ok(())
    }

    /// Lists the data of an application that a run may bring back.
    fn allowed_data(
        &self,
        Finished { run, before, .. }: &Finished<'_>,
        earlier: &Folders,
        application: &str,
    ) -> Vec<String> {
        let volume = self.volume_of(application);
        if let Some(undone) = run.value("--undo") {
            return Vec::from_iter(earlier.replaced.get(&Place::new(undone, &volume)).cloned());
        }
        let disks = &self.cluster.nodes.residents().disks;
        let snapshots = before.snapshots.iter().map(|snapshot| field(snapshot, "id"));
        let chosen = snapshots.filter(|id| run.value("--snapshot").is_none_or(|named| named == *id));
        chosen.filter_map(|id| disks.by_id[id].volumes.get(&volume).cloned()).collect()
    }
}
