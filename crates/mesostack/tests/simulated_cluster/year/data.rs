//! The model of what each disk, snapshot and backup holds, and the rules about data. Applications only add rows.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use serde_json::Value;

use super::{
    Checked, Rule,
    cloud::{Cloud, field},
    program::{Exit, read_backup},
    world::Finished,
};

/// The number of nodes in a ZooKeeper that has the applications' data.
const FILLED_ZOOKEEPER: u64 = 11;

#[derive(Clone, Debug, Default)]
pub(super) struct Data {
    /// All disks and snapshots that have ever existed, by their ids.
    copies: BTreeMap<String, Contents>,
    rows_written: u32,
    /// The backups with snapshots that have exited with 0 and are still kept, the oldest first.
    pub(super) backups: Vec<KeptBackup>,
}

#[derive(Clone, Debug, Default)]
struct Contents {
    rows: BTreeSet<u32>,
    /// The disk of a snapshot, or the snapshot from which a disk was made.
    source: String,
}

#[derive(Clone, Debug)]
pub(super) struct KeptBackup {
    pub(super) file: String,
    /// The ids of the snapshots, by the names of their agents.
    snapshots: BTreeMap<String, String>,
    /// The number of complete files that were written later.
    later: usize,
}

pub(super) fn copies(cloud: &Cloud) -> impl Iterator<Item = &Value> {
    cloud.disks.iter().chain(&cloud.snapshots)
}

/// Returns the disk of a snapshot, the snapshot from which a data disk was made, or an empty text.
pub(super) fn source_of(copy: &Value) -> &str {
    // `listVolumes` does not name the snapshot of a disk.
    let of_disk = field(copy, "name").split("-data-from-").nth(1);
    copy["volumeid"].as_str().or(of_disk).unwrap_or_default()
}

impl Data {
    /// Gives each new disk and snapshot the rows of its source.
    pub(super) fn notice(&mut self, cloud: &Cloud) {
        for copy in copies(cloud) {
            let source = source_of(copy).to_owned();
            let rows = self.copies.get(&source).map(|source| source.rows.clone()).unwrap_or_default();
            self.copies.entry(field(copy, "id").to_owned()).or_insert(Contents { rows, source });
        }
    }

    /// Writes a new row to each disk that serves.
    pub(super) fn write(&mut self, cloud: &Cloud) {
        for disk in cloud.serving_disks().into_values() {
            self.rows_written += 1;
            self.copies.get_mut(disk).expect("a noticed disk").rows.insert(self.rows_written);
        }
    }

    fn rows(&self, id: &str) -> &BTreeSet<u32> {
        &self.copies[id].rows
    }

    /// Returns the snapshot with the latest state of a disk: an own snapshot, or else the snapshot from which the disk was made.
    fn latest_snapshot<'a>(&self, cloud: &'a Cloud, disk: &str) -> Option<&'a str> {
        let source = &self.copies.get(disk)?.source;
        let found = cloud.snapshots.iter().rfind(|one| one["volumeid"] == disk || one["id"] == *source)?;
        Some(field(found, "id"))
    }

    pub(super) fn check(&mut self, finished: &Finished<'_>, new_backup: &Path) -> Checked {
        self.check_last_copies(finished)?;
        self.check_snapshots_to_return_to(finished)?;
        self.check_restore(finished)?;
        self.add_backup(finished, new_backup)?;
        self.give_up_backups(finished.after, |disk| finished.announces_end_of_snapshots(disk));
        self.check_kept_backups(finished)
    }

    /// Forgets the backups with a snapshot that has ended together with one of the chosen disks.
    pub(super) fn give_up_backups(&mut self, cloud: &Cloud, is_chosen: impl Fn(&str) -> bool) {
        let has_ended = |id: &String| !cloud.has_snapshot(id) && is_chosen(&self.copies[id].source);
        self.backups.retain(|backup| !backup.snapshots.values().any(has_ended));
    }

    fn check_last_copies(&self, Finished { run, output, before, after, .. }: &Finished<'_>) -> Checked {
        let is_announced = |copy: &&Value| {
            let option =
                if copy["volumeid"].is_null() { "--delete-data-disks" } else { "--delete-snapshots" };
            let names_it = |line: &str| line.contains("last copy") && line.contains(field(copy, "id"));
            run.has(option) && output.text.lines().any(names_it)
        };
        let accounted = copies(after).chain(copies(before).filter(is_announced));
        let accounted = BTreeSet::from_iter(accounted.flat_map(|copy| self.rows(field(copy, "id"))).copied());
        match copies(before).find(|copy| !self.rows(field(copy, "id")).is_subset(&accounted)) {
            Some(copy) => {
                Rule::LastCopyEndsOnlyOnRequest.broken(format!("{} had the last copy of rows", copy["name"]))
            }
            None => Ok(()),
        }
    }

    fn check_snapshots_to_return_to(&self, finished: &Finished<'_>) -> Checked {
        let Finished { run, before, after, .. } = finished;
        let has_to_stay =
            |snapshot: &str| !finished.announces_end_of_snapshots(&self.copies[snapshot].source);
        for (agent, disk) in after.by_node("disk") {
            let has_lost_all = self.latest_snapshot(before, disk).is_some_and(has_to_stay)
                && self.latest_snapshot(after, disk).is_none();
            if has_lost_all && run.word(0) != "destroy" {
                return Rule::DiskKeepsSnapshotToReturnTo
                    .broken(format!("the disk of {agent} has lost its last snapshot"));
            }
        }
        Ok(())
    }

    fn check_restore(&self, Finished { run, output, before, after }: &Finished<'_>) -> Checked {
        if run.word(0) != "restore" || output.exit != Exit::Done {
            return Ok(());
        }
        let rows_of = |agent: &str| self.rows(after.tag_of("disk", agent).expect("a disk"));
        if let Some(agent) = run.value("--disk") {
            let earlier = before.tag_of("disk", agent).unwrap_or_default();
            // Without an option, the command also continues an interrupted restore, whatever source that restore had.
            let is_new = before.disk(after.tag_of("disk", agent).expect("a disk")).is_none();
            let latest = self.latest_snapshot(before, earlier).filter(|_| is_new);
            let is_right = match run.value("--snapshot").or(run.value("--kept-disk")).or(latest) {
                _ if run.has("--empty") => rows_of(agent).is_empty(),
                Some(source) => rows_of(agent) == self.rows(source),
                None => true,
            };
            if !is_right {
                return Rule::RestoreBringsChosenData
                    .broken(format!("{agent} has the rows {:?}", rows_of(agent)));
            }
        }
        let restored =
            self.backups.iter().filter(|backup| backup.file == run.word(1) && before.machines.is_empty());
        for (agent, snapshot) in restored.flat_map(|backup| &backup.snapshots) {
            if !rows_of(agent).is_superset(self.rows(snapshot)) {
                return Rule::BackupIsWhole.broken(format!("{agent} lacks rows of the restored backup"));
            }
        }
        Ok(())
    }

    fn add_backup(&mut self, Finished { run, output, before, .. }: &Finished<'_>, file: &Path) -> Checked {
        if run.word(0) != "backup" {
            return Ok(());
        }
        if run.has("--snapshots") && file.exists() && output.exit != Exit::Unhealthy {
            self.backups.iter_mut().for_each(|backup| backup.later += 1);
        }
        if let Some(keep) = run.value("--keep") {
            self.backups.retain(|backup| backup.later < keep.parse().expect("a number"));
        }
        if output.exit != Exit::Done {
            return Ok(());
        }
        let manifest = read_backup(file).expect("a backup").manifest;
        if manifest.zookeeper.nodes != FILLED_ZOOKEEPER || manifest.of_cluster.secrets.is_none() {
            return Rule::BackupIsWhole.broken("the backup lacks ZooKeeper's data or the secrets");
        }
        let mut snapshots = BTreeMap::new();
        for (agent, disk) in before.by_node("disk") {
            let Some(saved) =
                manifest.of_cluster.agents.iter().find(|saved| format!("agent-{}", saved.number) == agent)
            else {
                return Rule::BackupIsWhole.broken(format!("the backup lacks {agent}"));
            };
            // `heal` can have replaced a lost disk right before the backup.
            let has_rows = |id: &&String| before.disk(disk).is_none() || self.rows(id) == self.rows(disk);
            match saved.snapshot.as_ref().filter(has_rows) {
                Some(id) => drop(snapshots.insert(agent.to_owned(), id.clone())),
                None if run.has("--snapshots") => {
                    return Rule::BackupIsWhole.broken(format!("the backup lacks the disk of {agent}"));
                }
                None => {}
            }
        }
        if run.has("--snapshots") {
            let file = file.file_name().expect("a name").to_string_lossy().into_owned();
            self.backups.push(KeptBackup { file, snapshots, later: 0 });
        }
        Ok(())
    }

    fn check_kept_backups(&mut self, Finished { run, after, .. }: &Finished<'_>) -> Checked {
        let is_whole = |backup: &KeptBackup| backup.snapshots.values().all(|id| after.has_snapshot(id));
        // With this option, `destroy` gives up all backups, and `apply` all but the newest.
        if run.has("--delete-snapshots") {
            self.backups.retain(|backup| is_whole(backup) || run.word(0) == "apply" && backup.later == 0);
        }
        match self.backups.iter().find(|backup| !is_whole(backup)) {
            Some(backup) => Rule::BackupIsWhole.broken(format!("{} has lost a snapshot", backup.file)),
            None => Ok(()),
        }
    }
}
