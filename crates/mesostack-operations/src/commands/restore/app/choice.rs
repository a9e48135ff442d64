//! The choice of the snapshots, and of the saved data for each volume. Pure functions.
//!
//! CloudStack does not know which volumes a snapshot has. But the id of a volume has the time of its creation, so a snapshot of the
//! volume's agent that is newer than that time is expected to have the volume. Other volumes have to be searched for in the snapshots.

use std::collections::BTreeSet;

use jiff::Timestamp;
use mesostack_cluster::{Observed, PersistentVolume, Reading, Snapshot};
use mesostack_config::NodeName;
use mesostack_messages::time_text;
use serde::Serialize;

use super::{
    refusal::Refused,
    request::{BackupData, SavedData},
};
use crate::commands::restore::named_snapshot;

/// A snapshot with the host name of the agent whose disk it has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct AgentSnapshot {
    pub(super) agent: String,
    #[serde(flatten)]
    pub(super) snapshot: Snapshot,
}

/// The volumes that one instance had in a snapshot.
#[derive(Clone, Debug)]
pub(super) struct SavedInstance {
    pub(super) snapshot: Snapshot,
    pub(super) volumes: Vec<PersistentVolume>,
}

/// A saved volume, and the present volume that gets its data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Transfer {
    pub(super) snapshot: Snapshot,
    pub(super) from: PersistentVolume,
    pub(super) to: PersistentVolume,
}

/// The snapshots that a restore reads.
#[derive(Debug)]
pub(super) struct Sources {
    pub(super) snapshots: Vec<AgentSnapshot>,
    /// The instances that these snapshots are expected to have. It is `None` if only a search can tell.
    pub(super) expected: Option<Vec<SavedInstance>>,
}

/// Sorts volumes by the instances that they belong to, the oldest instance first.
///
/// Marathon creates all volumes of an instance at once. So on each agent, the oldest volumes of all names belong together.
pub(super) fn by_instance(volumes: &[PersistentVolume]) -> Vec<Vec<PersistentVolume>> {
    let mut sorted = Vec::from_iter(volumes);
    sorted.sort_by_key(|volume| (&volume.agent, volume.created(), &volume.id));
    let mut instances: Vec<Vec<PersistentVolume>> = Vec::new();
    for volume in sorted {
        let goes_with =
            |other: &PersistentVolume| other.agent == volume.agent && other.name() != volume.name();
        match instances.last_mut() {
            Some(instance) if instance.iter().all(goes_with) => instance.push(volume.clone()),
            _ => instances.push(vec![volume.clone()]),
        }
    }
    instances.sort_by_key(|instance| instance[0].created());
    instances
}

/// Chooses the snapshots. `present` has the volumes that the saved application has now.
///
/// A repeated restore ignores the snapshots since its first run `began`, which have the damaged data or the empty volumes.
pub(super) fn sources(
    cluster: &str,
    observed: &Observed,
    saved: &SavedData<'_>,
    present: &[PersistentVolume],
    began: Option<Timestamp>,
) -> Result<Sources, Refused> {
    if observed.snapshots.listed_at == Reading::Forbidden {
        return Err(Refused::SnapshotsForbidden);
    }
    let mut snapshots = if !saved.snapshots.is_empty() {
        named_snapshots(observed, &saved.snapshots)?
    } else if let Some(backup) = saved.backup.as_ref().filter(|_| saved.before.is_none()) {
        snapshots_of_backup(cluster, observed, backup)?
    } else {
        newest_snapshots(cluster, observed, saved.before, began)
    };
    if snapshots.is_empty() {
        return Err(Refused::NoSnapshot);
    }
    let expected = if saved.volumes.is_empty() { expected_instances(&snapshots, present) } else { None };
    if expected.is_some() && saved.snapshots.is_empty() {
        snapshots.retain(|source| present.iter().any(|volume| volume.agent == source.agent));
    }
    Ok(Sources { snapshots, expected })
}

/// Returns the newest snapshot of each agent. A removed agent counts only if its snapshot is as new as that of a present agent.
fn newest_snapshots(
    cluster: &str,
    observed: &Observed,
    before: Option<Timestamp>,
    began: Option<Timestamp>,
) -> Vec<AgentSnapshot> {
    let mut newest = Vec::new();
    for (agent, all) in &observed.snapshots.by_agent {
        let newest_until = |limit| all.iter().find(|snapshot| snapshot.created <= limit);
        let mut snapshot = match before {
            Some(limit) => newest_until(limit),
            None => observed.snapshot_to_restore(agent),
        };
        if let Some(began) = began
            && snapshot.is_some_and(|snapshot| snapshot.created > began)
        {
            snapshot = newest_until(began);
        }
        if let Some(snapshot) = snapshot
            && NodeName::of_host(cluster, agent).is_some()
        {
            newest.push(AgentSnapshot { agent: agent.clone(), snapshot: snapshot.clone() });
        }
    }
    let of_present_agents = newest.iter().filter(|source| observed.machine(&source.agent).is_some());
    if let Some(oldest) = of_present_agents.map(|source| source.snapshot.created).min() {
        // The snapshots of one round can begin up to an hour apart.
        newest.retain(|source| oldest.duration_since(source.snapshot.created).as_hours() < 1);
    }
    newest
}

/// Returns the snapshots that a backup has taken, or else the newest snapshots that existed at its time.
fn snapshots_of_backup(
    cluster: &str,
    observed: &Observed,
    backup: &BackupData,
) -> Result<Vec<AgentSnapshot>, Refused> {
    let snapshots = if backup.snapshots.is_empty() {
        newest_snapshots(cluster, observed, Some(backup.created), None)
    } else {
        // The snapshot of an agent without the application may be deleted. A missing instance is refused later.
        let all = observed.snapshots.by_agent.values().flatten();
        let mut ids = backup.snapshots.clone();
        ids.retain(|id| all.clone().any(|snapshot| snapshot.has_id_or_name(id)));
        named_snapshots(observed, &ids)?
    };
    if snapshots.is_empty() {
        return Err(Refused::NoSnapshotOfBackup { time: time_text(backup.created) });
    }
    Ok(snapshots)
}

fn named_snapshots(observed: &Observed, names: &[String]) -> Result<Vec<AgentSnapshot>, Refused> {
    let mut named = Vec::new();
    for name in names {
        let agents = observed.snapshots.by_agent.keys().map(String::as_str);
        let (agent, snapshot) = named_snapshot::find(observed, agents, name)?
            .ok_or_else(|| Refused::UnknownSnapshot { name: name.clone() })?;
        let found = AgentSnapshot { agent: agent.to_owned(), snapshot: snapshot.clone() };
        if !named.contains(&found) {
            named.push(found);
        }
    }
    Ok(named)
}

/// Returns the present instances as the snapshots should have them, if each instance is older than a snapshot of its agent.
fn expected_instances(
    snapshots: &[AgentSnapshot],
    present: &[PersistentVolume],
) -> Option<Vec<SavedInstance>> {
    let mut expected = Vec::new();
    for volumes in by_instance(present) {
        let source = snapshots.iter().find(|source| source.agent == volumes[0].agent)?;
        if volumes[0].created()? > source.snapshot.created {
            return None;
        }
        expected.push(SavedInstance { snapshot: source.snapshot.clone(), volumes });
    }
    (!expected.is_empty()).then_some(expected)
}

/// Decides which saved data goes into which of the `targets`.
///
/// An instance gets its own earlier data. The other instances get the other data only if there is exactly one candidate for each.
pub(super) fn transfers(
    saved: &SavedData<'_>,
    candidates: &[SavedInstance],
    targets: &[PersistentVolume],
) -> Result<Vec<Transfer>, Refused> {
    let mut candidates = named_candidates(saved, candidates)?;
    let different = candidates.iter().map(|candidate| &candidate.volumes[0].id).collect::<BTreeSet<_>>();
    if different.len() < candidates.len() {
        return Err(several(&candidates));
    }
    let mut instances = by_instance(targets);
    let mut transfers = take_pairs(&mut candidates, &mut instances, |from, to| from.id == to.id)?;
    if instances.is_empty() || candidates.is_empty() && saved.is_named() {
        return Ok(transfers);
    }
    if candidates.len() > instances.len() {
        return Err(several(&candidates));
    }
    if let Some(without_data) = instances.get(candidates.len()) {
        return Err(Refused::TooFewInstances { volume: without_data[0].clone() });
    }
    // Instances of one definition are alike, so each candidate can go anywhere. Data stays on its agent where that is possible.
    transfers.extend(take_pairs(&mut candidates, &mut instances, |from, to| from.agent == to.agent)?);
    transfers.extend(take_pairs(&mut candidates, &mut instances, |_, _| true)?);
    Ok(transfers)
}

/// Checks that a definition that is not deployed yet asks for one instance for each candidate, and returns their number.
pub(super) fn check_instances(
    saved: &SavedData<'_>,
    candidates: &[SavedInstance],
    definition: &serde_json::Value,
) -> Result<u64, Refused> {
    let candidates = named_candidates(saved, candidates)?;
    let wanted =
        definition["instances"].as_u64().or(definition["scaling"]["instances"].as_u64()).unwrap_or(1);
    let found = candidates.len() as u64;
    if wanted == 0 || found < wanted {
        return Err(Refused::OtherNumberOfInstances { wanted, found });
    }
    if found > wanted {
        return Err(several(&candidates));
    }
    Ok(wanted)
}

/// Returns the candidates that `--volume` names, or all candidates without that option, the oldest first.
fn named_candidates<'a>(
    saved: &SavedData<'_>,
    all: &'a [SavedInstance],
) -> Result<Vec<&'a SavedInstance>, Refused> {
    if all.is_empty() {
        return Err(Refused::NotInSnapshots { application: saved.application.clone() });
    }
    let has =
        |candidate: &SavedInstance, id: &String| candidate.volumes.iter().any(|volume| volume.id == *id);
    if let Some(id) = saved.volumes.iter().find(|id| !all.iter().any(|candidate| has(candidate, id))) {
        return Err(Refused::UnknownVolume { id: id.clone() });
    }
    let mut named = Vec::from_iter(all);
    named.retain(|candidate| saved.volumes.is_empty() || saved.volumes.iter().any(|id| has(candidate, id)));
    named.sort_by_key(|candidate| (candidate.volumes[0].created(), &candidate.volumes[0].id));
    Ok(named)
}

/// Gives each instance the first candidate that `fits`, and removes both from their lists.
fn take_pairs(
    candidates: &mut Vec<&SavedInstance>,
    instances: &mut Vec<Vec<PersistentVolume>>,
    fits: impl Fn(&PersistentVolume, &PersistentVolume) -> bool,
) -> Result<Vec<Transfer>, Refused> {
    let mut transfers = Vec::new();
    for instance in std::mem::take(instances) {
        match candidates.iter().position(|candidate| fits(&candidate.volumes[0], &instance[0])) {
            Some(at) => transfers.extend(by_name(candidates.remove(at), &instance)?),
            None => instances.push(instance),
        }
    }
    Ok(transfers)
}

/// Gives each volume of an instance the saved volume of the same name. The names of single volumes may differ.
fn by_name(saved: &SavedInstance, instance: &[PersistentVolume]) -> Result<Vec<Transfer>, Refused> {
    let are_single = saved.volumes.len() == 1 && instance.len() == 1;
    let mut transfers = Vec::new();
    for to in instance {
        let Some(from) = saved.volumes.iter().find(|from| are_single || from.name() == to.name()) else {
            let saved = saved.volumes.iter().filter_map(PersistentVolume::name).map(str::to_owned).collect();
            return Err(Refused::OtherNames { volume: to.clone(), saved });
        };
        transfers.push(Transfer { snapshot: saved.snapshot.clone(), from: from.clone(), to: to.clone() });
    }
    Ok(transfers)
}

fn several(candidates: &[&SavedInstance]) -> Refused {
    let describe = |SavedInstance { snapshot, volumes }: &SavedInstance| {
        let volume = &volumes[0];
        let created = volume.created().unwrap_or_default();
        let id = mesostack_node::quote(&printable_id(volume));
        format!(
            "created on {} at {created:.0}, saved at {}: --snapshot {} --volume {id}",
            volume.agent,
            snapshot.time(),
            snapshot.id
        )
    };
    Refused::SeveralCandidates { candidates: candidates.iter().copied().map(describe).collect() }
}

/// Returns the id of a volume as `--volume` takes it. Mesos allows no control characters in an id, but a folder's name can have them.
pub(super) fn printable_id(volume: &PersistentVolume) -> String {
    volume.id.replace(char::is_control, "?")
}

#[cfg(test)]
mod tests;
