//! The choice of the snapshot or the volume that an agent's disk returns from. Pure functions.

use std::collections::BTreeMap;

use mesostack_backup::Manifest;
use mesostack_cluster::{Desired, DiskSource, Observed, ResourceRef, Snapshot, name_of_copy};
use mesostack_messages::UserError;

/// The user's choice for the disks of a restore.
#[derive(Clone, Debug, Default)]
pub struct DiskChoice {
    /// Ids or names of snapshots, in place of the newest snapshots or those of the backup.
    pub snapshots: Vec<String>,
    /// The id of a disk that an earlier restore has kept.
    pub kept_disk: Option<String>,
    /// True if an agent without a disk may get an empty disk.
    pub empty: bool,
}

fn is_named(snapshot: &Snapshot, text: &str) -> bool {
    snapshot.id.as_str().eq_ignore_ascii_case(text) || snapshot.name == text
}

fn refused<T>(message: String, help: &str) -> Result<T, UserError> {
    Err(UserError::new(message, format!("nothing was changed. {help}")))
}

const LIST: &str = "`mesostack list` shows the snapshots and the kept disks";

impl DiskChoice {
    /// Chooses the source for an agent of a running cluster.
    pub(super) fn for_agent(&self, observed: &Observed, agent: &str) -> Result<DiskSource, UserError> {
        let present = observed.data_disks.by_agent.get(agent);
        // An interrupted restore has changed the disk, and has not set up the machine for that disk.
        let unfinished =
            present.filter(|_| observed.mounted_data_disk(agent).is_none() || !observed.was_set_up(agent));
        if self.snapshots.len() + usize::from(self.empty) > 1 {
            return refused("a disk has only one source".to_owned(), "Give either one --snapshot or --empty");
        }
        if self.empty {
            // Only a disk that no machine has used is known to be the empty disk of an interrupted restore.
            if observed.lost_data_disk(agent).is_some() || unfinished.is_some_and(|disk| disk.is_new) {
                return Ok(DiskSource::Empty);
            }
            let help = match unfinished {
                Some(_) => "`mesostack apply` finishes the agent's set-up with its present disk",
                None => "--empty is only for a lost disk",
            };
            return refused(format!("the data disk of {agent} is not lost"), help);
        }
        if let Some(id) = &self.kept_disk {
            let former = observed
                .snapshots
                .former_disks
                .iter()
                .filter(|(owner, disk)| owner == agent && disk.machine.is_none());
            return match former
                .map(|(_, disk)| disk)
                .chain(present)
                .find(|disk| disk.reference.id.as_str().eq_ignore_ascii_case(id))
            {
                Some(disk) => Ok(DiskSource::Disk(disk.reference.clone())),
                None => refused(
                    format!("{agent} has no kept disk {id:?}, or that disk is attached to a machine"),
                    LIST,
                ),
            };
        }
        let named = self.snapshots.first();
        let all = observed.snapshots.of(agent);
        let is_copy_of =
            |one: &Snapshot| present.is_some_and(|disk| disk.reference.name == name_of_copy(agent, &one.id));
        let chosen = match named {
            Some(text) => all.iter().find(|one| is_named(one, text)),
            None => observed.snapshot_to_restore(agent),
        };
        let Some(snapshot) = chosen else {
            return refused(
                format!(
                    "{agent} has no finished snapshot{}",
                    named.map(|text| format!(" {text:?}")).unwrap_or_default()
                ),
                LIST,
            );
        };
        match (is_copy_of(snapshot), unfinished, named) {
            (true, Some(copy), _) => Ok(DiskSource::Disk(copy.reference.clone())),
            // A restore that was killed in its last wait must not go back a second time.
            (true, None, None) => refused(
                format!(
                    "the restore of {agent} from its newest snapshot, of {}, has finished already",
                    snapshot.time()
                ),
                &format!("To give up the writes since that restore, add --snapshot {}", snapshot.id),
            ),
            _ => Ok(DiskSource::Snapshot(snapshot.clone())),
        }
    }

    /// Chooses the sources for the agents of a backup, by their host names in the new cluster. The backup's own disk has
    /// the newest data, and so counts before its snapshot. Another kept disk may be from a mistaken `apply` or an earlier rehearsal.
    pub(super) fn for_cluster(
        &self,
        desired: &Desired,
        observed: &Observed,
        manifest: &Manifest,
    ) -> Result<BTreeMap<String, DiskSource>, UserError> {
        let desired = desired.with_existing_agents(observed);
        let mut sources = BTreeMap::new();
        let mut unused = self.snapshots.clone();
        for saved in manifest.of_cluster.agents.iter().filter(|saved| saved.data_disk.is_some()) {
            let [earlier, agent] = [&manifest.cluster, desired.cluster()]
                .map(|cluster| format!("{cluster}-agent-{}", saved.number));
            if desired.machine(&agent).is_none_or(|wanted| {
                wanted.node.group != saved.group || desired.data_disk_gib(&wanted.node).is_none()
            }) {
                let group =
                    saved.group.as_ref().map(|group| format!(" in the group {group:?}")).unwrap_or_default();
                let message = format!(
                    "the backup has agent-{} with a data disk{group}, and mesostack.toml has no place for such an agent",
                    saved.number
                );
                return refused(message, "Give the file the agents and the data disks that the cluster had");
            }
            let all = observed.snapshots.of(&earlier);
            let named = all.iter().find(|one| self.snapshots.iter().any(|text| is_named(one, text)));
            unused.retain(|text| named.is_none_or(|one| !is_named(one, text)));
            let of_backup = match &saved.snapshot {
                Some(id) => all.iter().find(|one| one.id.as_str() == id),
                None => observed.snapshots.newest(&earlier, saved.data_disk.as_deref()),
            };
            let present = observed
                .data_disks
                .by_agent
                .get(&agent)
                .filter(|disk| disk.is_tagged)
                .map(|disk| &disk.reference);
            if let Some((named, disk)) = named.zip(present)
                && observed.machine(&agent).is_some()
                && disk.name != name_of_copy(&agent, &named.id)
            {
                let message = format!(
                    "the snapshot {} cannot be used, since the interrupted restore has given {agent} the disk {}",
                    named.id, disk.name
                );
                let help = "Finish the restore without that option, and then use `mesostack restore --disk`. Or remove the unfinished cluster \
                            with `mesostack destroy`, which keeps disks and snapshots, and begin again";
                return refused(message, help);
            }
            let snapshot = named.or(of_backup);
            let is_chosen = |disk: &&ResourceRef| {
                let is_of_backup = saved.data_disk.as_deref() == Some(disk.id.as_str())
                    || snapshot.is_none() && (self.empty || earlier == agent);
                observed.machine(&agent).is_some()
                    || snapshot.is_some_and(|one| disk.name == name_of_copy(&agent, &one.id))
                    || named.is_none() && is_of_backup
            };
            let source = match (present.filter(is_chosen), snapshot) {
                (Some(disk), _) => DiskSource::Disk(disk.clone()),
                (_, Some(snapshot)) => DiskSource::Snapshot(snapshot.clone()),
                _ if self.empty => DiskSource::Empty,
                _ => {
                    let id = saved.snapshot.as_ref().map(|id| format!(" {id:?}")).unwrap_or_default();
                    let message = format!(
                        "the zone has no finished snapshot{id} of the data disk of {}",
                        earlier.escape_debug()
                    );
                    return refused(
                        message,
                        &format!(
                            "--snapshot names another snapshot, and --empty gives the agent an empty disk. {LIST}"
                        ),
                    );
                }
            };
            sources.insert(agent, source);
        }
        match unused.first() {
            Some(text) => refused(
                format!(
                    "{text:?} is no finished snapshot of an agent of the backup, or is the second for its agent"
                ),
                LIST,
            ),
            None => Ok(sources),
        }
    }
}

/// Describes the time of the data that a source has.
pub(super) fn state_text(observed: &Observed, source: &DiskSource) -> String {
    match source {
        DiskSource::Snapshot(snapshot) => format!("returns to {}", observed.snapshots.time_and_age(snapshot)),
        DiskSource::Disk(disk) => format!("gets the data of the existing disk {}", disk.name),
        DiskSource::Empty => "gets no data".to_owned(),
    }
}
