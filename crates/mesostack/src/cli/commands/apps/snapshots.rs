//! The snapshots to which an application's volumes can return, for `apps show` and `apps remove`.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use mesostack_cluster::{PersistentVolume, Snapshot, VolumeSearch};
use mesostack_config::lengthened;
use serde::Serialize;
use tokio::time::timeout;

use super::{ObservedCluster, Opened};
use crate::cli::{run::Run, terminal::table::table};

/// Time after which a command goes on without the snapshots.
const TIMEOUT: Duration = Duration::from_secs(15);

/// Marathon's volumes, and the snapshots of all agents.
pub(super) struct SavedVolumes {
    volumes: Vec<PersistentVolume>,
    /// The snapshots by the host names of their agents.
    snapshots: BTreeMap<String, Vec<Snapshot>>,
}

/// A snapshot that is newer than a volume on the snapshot's agent.
#[derive(Serialize)]
pub(super) struct RestorePoint<'a> {
    agent: &'a str,
    #[serde(flatten)]
    snapshot: &'a Snapshot,
}

impl SavedVolumes {
    /// Asks Marathon and the cloud. Returns `None` for a login, and after a failed call.
    pub(super) async fn read(run: &Run, opened: &Opened) -> miette::Result<Option<Self>> {
        let reading = async {
            let ObservedCluster { cluster, observed } = opened.of_operator.as_ref()?;
            let mut observed = observed.clone();
            observed.read_snapshots(&cluster.client).await.ok()?;
            if observed.snapshots.is_forbidden {
                return None;
            }
            let nodes = cluster.nodes().ok()?;
            let volumes = VolumeSearch::new(&cluster.desired, &observed, Some(&nodes)).of_marathon().await?;
            Some(Self { volumes, snapshots: observed.snapshots.by_agent })
        };
        let read = run.until_interrupted(timeout(lengthened(TIMEOUT), Box::pin(reading))).await?;
        Ok(read.ok().flatten())
    }

    fn volumes_of(&self, application: &str) -> impl Iterator<Item = &PersistentVolume> {
        self.volumes.iter().filter(move |volume| volume.application.as_deref() == Some(application))
    }

    /// Lists the snapshots that are expected to have a present volume of the application, the newest first.
    pub(super) fn restore_points(&self, application: &str) -> Vec<RestorePoint<'_>> {
        let mut points = Vec::new();
        for (agent, snapshots) in &self.snapshots {
            let on_agent = self.volumes_of(application).filter(|volume| volume.agent == *agent);
            let Some(oldest) = on_agent.filter_map(PersistentVolume::created).min() else { continue };
            let newer = snapshots.iter().filter(|snapshot| snapshot.created >= oldest);
            points.extend(newer.map(|snapshot| RestorePoint { agent, snapshot }));
        }
        points.sort_by_key(|point| Reverse(point.snapshot.created));
        points
    }

    /// Returns a line for each agent with volumes of the application, which names the newest snapshot.
    pub(super) fn newest_lines(&self, application: &str) -> Vec<String> {
        let points = self.restore_points(application);
        let agents = BTreeSet::from_iter(self.volumes_of(application).map(|volume| volume.agent.as_str()));
        let line = |agent: &str| match points.iter().find(|point| point.agent == agent) {
            Some(RestorePoint { snapshot, .. }) => format!(
                "the newest snapshot of {application} on {agent} is {}, of {}",
                snapshot.id,
                snapshot.time()
            ),
            None => format!(
                "the volumes of {application} on {agent} have no snapshot, so their data cannot be restored"
            ),
        };
        agents.into_iter().map(line).collect()
    }
}

/// Formats the times to which an application can return.
pub(super) fn text(application: &str, points: &[RestorePoint<'_>]) -> String {
    const OLDER: &str = "Older snapshots may have an earlier volume; see `mesostack list --snapshots`";
    if points.is_empty() {
        return format!("the present volumes have no snapshot. {OLDER}");
    }
    let rows = points
        .iter()
        .map(|point| [point.snapshot.time(), point.agent.to_owned(), point.snapshot.id.to_string()]);
    let table = table(["CAN RETURN TO", "AGENT", "SNAPSHOT"], &rows.collect::<Vec<_>>());
    format!("{table}\n`mesostack restore --app {application} --snapshot ID` restores the volumes. {OLDER}")
}

#[cfg(test)]
mod tests {
    use mesostack_cluster::SnapshotOrigin;

    use super::*;

    fn snapshot(year: &str) -> Snapshot {
        Snapshot {
            id: year.into(),
            name: String::new(),
            volume: "disk".into(),
            created: format!("{year}-01-01T00:00Z").parse().unwrap(),
            size_gib: 1,
            origin: SnapshotOrigin::Policy,
            interval: None,
        }
    }

    /// Returns volumes from December 2026.
    fn saved() -> SavedVolumes {
        let volume = |agent, name| {
            PersistentVolume::new(agent, &format!("{name}#95feff6a-005a-11f2-ba20-0200000002ab"))
        };
        SavedVolumes {
            volumes: vec![
                volume("a", "db#data"),
                volume("a", "db#log"),
                volume("b", "db#data"),
                volume("c", "db_copy#data"),
            ],
            snapshots: BTreeMap::from([
                ("a".to_owned(), vec![snapshot("2028"), snapshot("2027"), snapshot("2026")]),
                ("b".to_owned(), vec![snapshot("2025")]),
                ("c".to_owned(), vec![snapshot("2029")]),
            ]),
        }
    }

    #[test]
    fn only_newer_snapshots_of_the_own_agents_count() {
        let saved = saved();
        let points = saved.restore_points("/db");
        assert_eq!(Vec::from_iter(points.iter().map(|point| point.snapshot.id.as_str())), ["2028", "2027"]);
        assert!(text("/db", &points).contains("2027-01-01 00:00:00 UTC"));
        assert!(saved.restore_points("/web").is_empty());
    }

    #[test]
    fn a_removal_names_the_newest_snapshot_of_each_agent_or_its_lack() {
        assert_eq!(
            saved().newest_lines("/db"),
            [
                "the newest snapshot of /db on a is 2028, of 2028-01-01 00:00:00 UTC",
                "the volumes of /db on b have no snapshot, so their data cannot be restored"
            ]
        );
    }
}
