//! The zone and the storage of snapshots.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::{
    Client, Error, Id,
    resource::{self, ListCapabilities, ListSnapshots, Volume},
};
use mesostack_config::HostName;

use crate::{
    record::{data_disks::tagged_agent, snapshots::agent_of},
    state::{Observed, SnapshotLocation, cloud_version},
};

/// Returns the snapshots that belong to a zone. `volumes` has the data disks of all zones.
///
/// CloudStack lists a snapshot with the zone of its storage, and S3 and Swift are in no zone. So the zone of the disk counts first.
pub(crate) fn of_zone(
    listed: &[resource::Snapshot],
    zone: &Id,
    volumes: &[Volume],
) -> Vec<resource::Snapshot> {
    let zones = volumes.iter().map(|volume| (&volume.id, &volume.zone_id)).collect::<BTreeMap<_, _>>();
    let elsewhere = volumes.iter().filter(|volume| volume.zone_id != *zone);
    let clusters_elsewhere =
        elsewhere.filter_map(tagged_agent).filter_map(HostName::cluster_of_agent).collect::<BTreeSet<_>>();
    let mut own = Vec::new();
    for snapshot in listed {
        let known_zone = zones.get(&snapshot.volume_id).copied().unwrap_or(&snapshot.zone_id);
        if known_zone == zone {
            own.push(snapshot.clone());
        } else if known_zone.is_empty() {
            let cluster = agent_of(snapshot).and_then(HostName::cluster_of_agent);
            let mut snapshot = snapshot.clone();
            // The snapshot can belong to the cluster of the same name in another zone. Without its tags, no plan deletes it.
            if cluster.is_some_and(|cluster| clusters_elsewhere.contains(cluster)) {
                snapshot.tags.clear();
            }
            own.push(snapshot);
        }
    }
    own
}

impl Observed {
    /// Notes the finished snapshots that secondary storage lacks, and forgets the snapshots that have ended with their disks.
    pub(crate) async fn read_snapshot_locations(&mut self, client: &Client) -> Result<(), Error> {
        if self.snapshots.by_agent.is_empty() {
            return Ok(());
        }
        let on_secondary = ids_on(client, "secondary").await?;
        let all = self.snapshots.by_agent.values().flatten();
        let others = all.filter(|snapshot| !on_secondary.contains(&snapshot.id)).collect::<Vec<_>>();
        if others.is_empty() {
            return Ok(());
        }
        let on_primary = ids_on(client, "primary").await?;
        let mut ended = BTreeSet::new();
        for snapshot in others {
            if on_primary.contains(&snapshot.id) {
                self.snapshots.locations.insert(snapshot.id.clone(), SnapshotLocation::OnlyPrimary);
            } else if self.all_data_disks().all(|(_, disk)| disk.reference.id != snapshot.volume) {
                // CloudStack 4.21 still lists such a snapshot as finished.
                ended.insert(snapshot.id.clone());
            }
        }
        for of_agent in self.snapshots.by_agent.values_mut() {
            of_agent.retain(|snapshot| !ended.contains(&snapshot.id));
        }
        Ok(())
    }

    /// Reads the snapshots for a plan that deletes disks, and notes if the server cannot tell which snapshots outlast their disks.
    ///
    /// # Errors
    /// A call fails.
    pub(crate) async fn read_snapshots_before_deletion(&mut self, client: &Client) -> Result<(), Error> {
        self.read_snapshots(client).await?;
        if self.snapshots.by_agent.is_empty() {
            return Ok(());
        }
        let version = client.call(&ListCapabilities::new()).await?.cloudstack_version;
        if cloud_version::is_before(&version, [4, 19, 0]) {
            let all = self.snapshots.by_agent.values().flatten();
            self.snapshots.locations =
                all.map(|snapshot| (snapshot.id.clone(), SnapshotLocation::Unknown)).collect();
        }
        Ok(())
    }
}

async fn ids_on(client: &Client, storage: &str) -> Result<BTreeSet<Id>, Error> {
    let listed = client.list(&ListSnapshots::new().show_unique(false).location_type(storage)).await?;
    Ok(listed.into_iter().map(|snapshot| snapshot.id).collect())
}
