//! The choice of the snapshot or the volume that an agent's disk returns from. Pure functions.

use std::collections::BTreeMap;

use mesostack_backup::{Manifest, SavedAgent};
use mesostack_cluster::{DataDisk, Desired, DiskSource, Observed, Snapshot, name_of_copy};
use mesostack_config::NodeName;
use mesostack_messages::UserError;

use super::named_snapshot;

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

fn refused<T>(message: String, help: &str) -> Result<T, UserError> {
    Err(UserError::new(message, format!("nothing was changed. {help}")))
}

const LIST: &str = "`mesostack list` shows the snapshots and the kept disks";

impl DiskChoice {
    /// Chooses the source for an agent of a running cluster.
    pub(super) fn for_agent(&self, observed: &Observed, agent: &str) -> Result<DiskSource, UserError> {
        if self.snapshots.len() + usize::from(self.empty) > 1 {
            return refused("a disk has only one source".to_owned(), "Give either one --snapshot or --empty");
        }
        if self.empty {
            empty_disk(observed, agent)
        } else if let Some(id) = &self.kept_disk {
            kept_disk(observed, agent, id)
        } else {
            from_snapshot(observed, agent, self.snapshots.first().map(String::as_str))
        }
    }

    /// Chooses the sources for the agents of a backup, by their host names in the new cluster.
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
            let node = NodeName::agent(saved.number);
            let agent = ReturningAgent {
                saved,
                host_name: node.host_name(desired.cluster()),
                earlier_host_name: node.host_name(&manifest.cluster),
            };
            agent.check_place(&desired)?;
            let named = self.named_for(observed, &agent.earlier_host_name)?;
            if let Some(named) = named {
                unused.retain(|text| !named.has_id_or_name(text));
            }
            let source = self.for_returning_agent(observed, &agent, named)?;
            sources.insert(agent.host_name, source);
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

    /// Finds the first snapshot of this agent that the user has named. One name can stand for a snapshot of each agent.
    fn named_for<'a>(
        &self,
        observed: &'a Observed,
        agent: &'a str,
    ) -> Result<Option<&'a Snapshot>, UserError> {
        for text in &self.snapshots {
            if let Some((_, snapshot)) = named_snapshot::find(observed, [agent], text)? {
                return Ok(Some(snapshot));
            }
        }
        Ok(None)
    }

    /// Chooses the source for one agent of a backup. `named` is the snapshot that the user has named for the agent.
    ///
    /// The backup's own disk has the newest data, and so counts before its snapshot. Another kept disk may be from a mistaken `apply`
    /// or an earlier rehearsal.
    fn for_returning_agent(
        &self,
        observed: &Observed,
        returning: &ReturningAgent<'_>,
        named: Option<&Snapshot>,
    ) -> Result<DiskSource, UserError> {
        let ReturningAgent { saved, host_name: agent, earlier_host_name } = returning;
        let snapshot = named.or_else(|| returning.snapshot_of_backup(observed));

        if let Some(present) = observed.data_disks.by_agent.get(agent)
            && present.is_tagged
        {
            let disk = &present.reference;
            let has_machine = observed.machine(agent).is_some();
            let is_copy_of_snapshot =
                snapshot.is_some_and(|snapshot| disk.name == name_of_copy(agent, &snapshot.id));
            if has_machine
                && !is_copy_of_snapshot
                && let Some(named) = named
            {
                let message = format!(
                    "the snapshot {} cannot be used, since the interrupted restore has given {agent} the disk {}",
                    named.id, disk.name
                );
                let help = "Finish the restore without that option, and then use `mesostack restore --disk`. Or remove the unfinished cluster \
                            with `mesostack destroy`, which keeps disks and snapshots, and begin again";
                return refused(message, help);
            }
            let is_of_backup = saved.data_disk.as_deref() == Some(disk.id.as_str());
            let is_only_source = snapshot.is_none() && (self.empty || earlier_host_name == agent);
            if has_machine || is_copy_of_snapshot || (is_of_backup && named.is_none()) || is_only_source {
                return Ok(DiskSource::Disk(disk.clone()));
            }
        }
        if let Some(snapshot) = snapshot {
            return Ok(DiskSource::Snapshot(snapshot.clone()));
        }
        if self.empty {
            return Ok(DiskSource::Empty);
        }
        let id = saved.snapshot.as_ref().map(|id| format!(" {id:?}")).unwrap_or_default();
        refused(
            format!(
                "the zone has no finished snapshot{id} of the data disk of {}",
                earlier_host_name.escape_debug()
            ),
            &format!("--snapshot names another snapshot, and --empty gives the agent an empty disk. {LIST}"),
        )
    }
}

/// An agent that had a data disk at the time of a backup.
struct ReturningAgent<'a> {
    saved: &'a SavedAgent,
    /// The name in the new cluster.
    host_name: String,
    /// The name in the backup's cluster, under which the snapshots are listed.
    earlier_host_name: String,
}

impl ReturningAgent<'_> {
    /// Checks that the file has this agent in the same group, and with a data disk.
    fn check_place(&self, desired: &Desired) -> Result<(), UserError> {
        let saved = self.saved;
        if let Some(wanted) = desired.machine(&self.host_name)
            && wanted.node.group == saved.group
            && desired.data_disk_gib(&wanted.node).is_some()
        {
            return Ok(());
        }
        let group = saved.group.as_ref().map(|group| format!(" in the group {group:?}")).unwrap_or_default();
        let message = format!(
            "the backup has {} with a data disk{group}, and mesostack.toml has no place for such an agent",
            NodeName::agent(saved.number)
        );
        refused(message, "Give the file the agents and the data disks that the cluster had")
    }

    /// Finds the snapshot that the backup names. If the backup names none, finds the newest snapshot.
    fn snapshot_of_backup<'a>(&self, observed: &'a Observed) -> Option<&'a Snapshot> {
        let agent = &self.earlier_host_name;
        match &self.saved.snapshot {
            Some(id) => observed.snapshots.of(agent).iter().find(|snapshot| snapshot.id.as_str() == id),
            None => observed.snapshots.newest(agent, self.saved.data_disk.as_deref()),
        }
    }
}

/// Returns the agent's disk if an interrupted restore has changed the disk, and has not set up the machine for that disk.
fn unfinished_disk<'a>(observed: &'a Observed, agent: &str) -> Option<&'a DataDisk> {
    if observed.mounted_data_disk(agent).is_some() && observed.was_set_up(agent) {
        return None;
    }
    observed.data_disks.by_agent.get(agent)
}

/// Chooses an empty disk, unless the agent still has its data.
fn empty_disk(observed: &Observed, agent: &str) -> Result<DiskSource, UserError> {
    let unfinished = unfinished_disk(observed, agent);
    // Only a disk that no machine has used is known to be the empty disk of an interrupted restore.
    if observed.lost_data_disk(agent).is_some() || unfinished.is_some_and(|disk| disk.is_new) {
        return Ok(DiskSource::Empty);
    }
    let help = match unfinished {
        Some(_) => "`mesostack apply` finishes the agent's set-up with its present disk",
        None => "--empty is only for a lost disk",
    };
    refused(format!("the data disk of {agent} is not lost"), help)
}

/// Chooses the disk with this id among the agent's detached former disks and its present disk.
fn kept_disk(observed: &Observed, agent: &str, id: &str) -> Result<DiskSource, UserError> {
    let former = observed
        .snapshots
        .former_disks
        .iter()
        .filter(|(owner, disk)| owner == agent && disk.machine.is_none());
    let mut disks = former.map(|(_, disk)| disk).chain(observed.data_disks.by_agent.get(agent));
    match disks.find(|disk| disk.reference.id.as_str().eq_ignore_ascii_case(id)) {
        Some(disk) => Ok(DiskSource::Disk(disk.reference.clone())),
        None => {
            refused(format!("{agent} has no kept disk {id:?}, or that disk is attached to a machine"), LIST)
        }
    }
}

/// Chooses the `named` snapshot, or else the newest snapshot. An interrupted restore continues with its copy of that snapshot.
fn from_snapshot(observed: &Observed, agent: &str, named: Option<&str>) -> Result<DiskSource, UserError> {
    let chosen = match named {
        Some(text) => named_snapshot::find(observed, [agent], text)?.map(|(_, snapshot)| snapshot),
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
    let present = observed.data_disks.by_agent.get(agent);
    let has_copy = present.is_some_and(|disk| disk.reference.name == name_of_copy(agent, &snapshot.id));
    // A copy that an interrupted undo has returned has later writes than its snapshot.
    if has_copy
        && let Some(copy) = unfinished_disk(observed, agent)
        && !observed.snapshots.returned_disks.contains(&copy.reference.id)
    {
        return Ok(DiskSource::Disk(copy.reference.clone()));
    }
    // A restore that was killed in its last wait must not go back a second time.
    if has_copy && named.is_none() {
        return refused(
            format!(
                "the restore of {agent} from its newest snapshot, of {}, has finished already",
                snapshot.time()
            ),
            &format!("To give up the writes since that restore, add --snapshot {}", snapshot.id),
        );
    }
    Ok(DiskSource::Snapshot(snapshot.clone()))
}

/// Describes the time of the data that a source has.
pub(super) fn state_text(observed: &Observed, source: &DiskSource) -> String {
    match source {
        DiskSource::Snapshot(snapshot) => format!("returns to {}", observed.snapshots.time_and_age(snapshot)),
        DiskSource::Disk(disk) => format!("gets the data of the existing disk {}", disk.name),
        DiskSource::Empty => "gets no data".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use mesostack_cluster::SnapshotOrigin;

    use super::*;

    #[test]
    fn a_name_is_refused_only_if_one_agent_has_it_twice() {
        let snapshot = |id: &str| Snapshot {
            id: id.into(),
            name: "good".to_owned(),
            volume: "disk".into(),
            created: jiff::Timestamp::UNIX_EPOCH,
            size_gib: 10,
            origin: SnapshotOrigin::Others,
            interval: None,
        };
        let mut observed = Observed::default();
        observed.snapshots.by_agent.insert("agent-1".to_owned(), vec![snapshot("new"), snapshot("old")]);
        observed.snapshots.by_agent.insert("agent-2".to_owned(), vec![snapshot("only")]);
        let choice = |text: &str| DiskChoice { snapshots: vec![text.to_owned()], ..DiskChoice::default() };
        let by_name = choice("good");
        for error in
            [by_name.for_agent(&observed, "agent-1").err(), by_name.named_for(&observed, "agent-1").err()]
        {
            let said = error.unwrap().to_string();
            assert!(said.contains("new (agent-1, 1970-01-01 00:00:00 UTC), old (agent-1"), "{said}");
        }
        assert_eq!(by_name.named_for(&observed, "agent-2").unwrap(), Some(&snapshot("only")));
        assert_eq!(choice("old").named_for(&observed, "agent-1").unwrap(), Some(&snapshot("old")));
    }
}
