//! Reads the snapshots of data disks, their policies, and what the cloud allows.

use std::{cmp::Reverse, collections::BTreeMap};

use cloudstack::{
    Client, Error,
    resource::{self, ListCapabilities, ListSnapshotPolicies, ListSnapshots, ListVolumes, Volume},
};
use futures::future::try_join_all;
use jiff::Timestamp;
use mesostack_config::{HostName, Role};

use super::{list_all, read_allowance, snapshot_locations::of_zone};
use crate::{
    desired::Desired,
    record::{app_restore::source_of_temporary_disk, data_disks, snapshots},
    state::{DataDisk, Observed, Reading, Snapshot, SnapshotPolicy, Snapshots, TemporaryDisk, identity},
};

impl Snapshots {
    /// Adds what the zone's volumes say about snapshots and restores.
    pub(crate) fn add_volumes(&mut self, cluster: &str, volumes: &[Volume]) {
        let is_own = |agent: &&str| identity::is_node_name(cluster, agent);
        for volume in volumes {
            if data_disks::tagged_agent(volume).is_some() {
                if data_disks::former_agent(volume).is_some() {
                    self.returned_disks.insert(volume.id.clone());
                }
                if volume.encrypt_format.is_some() {
                    self.encrypted.insert(volume.id.clone());
                }
            } else if let Some(agent) = data_disks::former_agent(volume).filter(is_own) {
                if volume.encrypt_format.is_some() {
                    self.encrypted.insert(volume.id.clone());
                }
                self.former_disks.push((agent.to_owned(), DataDisk::of(volume)));
            } else if let Some(agent) = data_disks::agent_of_unused_copy(volume).filter(is_own) {
                self.unused_copies.push((agent.to_owned(), DataDisk::of(volume)));
            } else if let Some(snapshot) = source_of_temporary_disk(cluster, volume) {
                self.temporary_disks.push(TemporaryDisk { snapshot, disk: DataDisk::of(volume) });
            }
        }
    }
}

/// Reads the policies in one call, if the file has or had some. A server before 4.22 needs a call for each disk.
///
/// # Errors
/// A call fails.
pub async fn read_snapshot_policies(
    observed: &mut Observed,
    client: &Client,
    desired: &Desired,
) -> Result<(), Error> {
    let has_disks = observed.all_data_disks().next().is_some();
    let needs_answer = if desired.spec.has_default_snapshots {
        // Before the first disk, the answer tells whether the account may have policies.
        has_disks || desired.spec.cluster.has_data_disks()
    } else {
        has_disks && (!desired.spec.snapshots.is_empty() || observed.has_had_snapshot_policies())
    };
    if !needs_answer {
        return Ok(());
    }
    match observed.read_all_policies(client).await {
        Err(error)
            if error.is_forbidden()
                && (desired.spec.snapshots.is_empty() || desired.spec.has_default_snapshots) =>
        {
            observed.snapshots.policies = Reading::Forbidden;
            Ok(())
        }
        read => read,
    }
}

impl Observed {
    /// Reads the snapshots of all data disks of the zone and their locations, unless they were read.
    ///
    /// # Errors
    /// A call fails.
    pub async fn read_snapshots(&mut self, client: &Client) -> Result<(), Error> {
        if self.snapshots.listed_at != Reading::NotRead {
            return Ok(());
        }
        let Some(zone) = self.cluster_zone().map(|zone| zone.id.clone()) else { return Ok(()) };
        // A filter by the zone would hide the snapshots on S3 and Swift.
        match client.list(&ListSnapshots::new()).await {
            Err(error) if error.is_forbidden() => self.snapshots.listed_at = Reading::Forbidden,
            listed => {
                let listed = listed?;
                let mut volumes = Vec::new();
                if listed.iter().any(|snapshot| snapshot.zone_id != zone) {
                    volumes = client.list(&ListVolumes::new().type_("DATADISK")).await?;
                }
                self.add_snapshots(of_zone(&listed, &zone, &volumes), client.now());
                Box::pin(self.read_snapshot_locations(client)).await?;
                self.snapshots.listed_at = Reading::Known(client.now());
            }
        }
        Ok(())
    }

    /// Sorts the snapshots of the zone by their agents. The id of a disk counts before tags and names.
    pub(crate) fn add_snapshots(&mut self, mut listed: Vec<resource::Snapshot>, now: Timestamp) {
        let cluster = self.record().cluster.as_deref().unwrap_or_default();
        let agents = self.roster(cluster, Role::Agent).into_iter();
        let mounted =
            agents.filter_map(|agent| Some((agent.data_disk?.as_str(), agent.name.host_name(cluster))));
        let existing = self.all_data_disks().map(|(agent, disk)| (disk.reference.id.as_str(), agent.clone()));
        let agents =
            mounted.chain(existing).map(|(disk, agent)| (disk.to_owned(), agent)).collect::<BTreeMap<_, _>>();
        listed.sort_by_key(|snapshot| Reverse(snapshot.created));
        self.snapshots.by_agent.clear();
        self.snapshots.failed.clear();
        self.snapshots.stuck.clear();
        self.snapshots.booked_gib = 0;
        for row in &listed {
            self.snapshots.note_progress(row, now);
            if snapshots::is_of_unfinished_backup(row) {
                self.snapshots.of_unfinished_backups.insert(row.id.clone());
            }
            let named = snapshots::agent_of(row).filter(|name| HostName::cluster_of_agent(name).is_some());
            let agent = agents.get(row.volume_id.as_str()).map(String::as_str).or(named);
            if let Some((agent, snapshot)) = agent.zip(Snapshot::of(row)) {
                self.snapshots.by_agent.entry(agent.to_owned()).or_default().push(snapshot);
            }
        }
    }

    /// Reads the policies, whatever the file has.
    ///
    /// # Errors
    /// A call fails, or the account's role lacks the command.
    pub async fn read_all_policies(&mut self, client: &Client) -> Result<(), Error> {
        let of_disk = |(_, disk): (_, &DataDisk)| {
            list_all(client, ListSnapshotPolicies::new().volume_id(&disk.reference.id))
        };
        let listed = match list_all(client, ListSnapshotPolicies::new()).await {
            Err(error) if matches!(error.code(), Some(431 | 530)) => {
                try_join_all(self.all_data_disks().map(of_disk)).await?.concat()
            }
            listed => listed?,
        };
        let mut by_disk = BTreeMap::<_, Vec<_>>::new();
        for policy in listed {
            by_disk.entry(policy.volume_id.clone()).or_default().extend(SnapshotPolicy::of(&policy));
        }
        self.snapshots.policies = Reading::Known(by_disk);
        Ok(())
    }

    /// Reads the snapshots, and the limits and settings that can prevent further snapshots.
    ///
    /// # Errors
    /// A call fails.
    pub async fn read_snapshot_limits(&mut self, client: &Client) -> Result<(), Error> {
        let (limits, ()) = futures::try_join!(read_allowance(client), self.read_snapshots(client))?;
        self.snapshots.limits = Reading::Known(limits);
        self.snapshots.needs_stopped_machines = self.snapshots.is_kvm
            && client.call(&ListCapabilities::new()).await?.kvm_snapshot_enabled == Some(false);
        Ok(())
    }

    /// Reads what a plan needs for the file's policies.
    pub(super) async fn read_for_policies(
        &mut self,
        client: &Client,
        desired: &Desired,
    ) -> Result<(), Error> {
        read_snapshot_policies(self, client, desired).await?;
        if !desired.spec.has_default_snapshots && desired.spec.snapshots.is_empty() {
            return Ok(());
        }
        let desired = desired.with_existing_agents(self);
        let lacks = desired.machines.iter().any(|wanted| !desired.lacking_policies(wanted, self).is_empty());
        if lacks || desired.refits_snapshots() && !desired.spec.snapshots.is_empty() {
            self.read_snapshot_limits(client).await?;
        }
        Ok(())
    }

    /// Lists the present and the former disks with the host names of their agents.
    pub(crate) fn all_data_disks(&self) -> impl Iterator<Item = (&String, &DataDisk)> {
        self.data_disks
            .by_agent
            .iter()
            .chain(self.snapshots.former_disks.iter().map(|(agent, disk)| (agent, disk)))
    }
}
