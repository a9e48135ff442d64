//! Reads the agents' data disks, and chooses the disk offering of new ones.

use std::{collections::BTreeSet, ops::RangeInclusive};

use cloudstack::{
    Client, Id,
    resource::{DiskOffering, ListCapabilities, ListDiskOfferings, ListVolumes, ListZones, Template},
};
use mesostack_config::Role;
use mesostack_node::host_name_of;

use super::{find_only, resource_ref, unsuitable};
use crate::{
    desired::Desired,
    record::TagKind,
    state::{DataDisks, DiskOfferingChoice, Hazard, Observed, Obstacle, Site, hazards::is_local_disk},
};

const OFFERING_KEY: &str = "cluster.data_disk_offering";

impl Observed {
    /// Reads the disks in one call, and the snapshots if a disk is lost. Makes no call unless the file, the cluster or the command has to do with data disks.
    pub(super) async fn read_data_disks(
        &mut self,
        client: &Client,
        desired: &Desired,
    ) -> Result<(), cloudstack::Error> {
        let is_needed = desired.spec.cluster.has_data_disks()
            || desired.changes.delete_data_disks
            || self.record().has(TagKind::DataDisk)
            || self.record().app_restore.is_some();
        if !is_needed {
            return Ok(());
        }
        let Some(zone) = self.cluster_zone() else { return Ok(()) };
        let mut volumes = client.list(&ListVolumes::new().type_("DATADISK").zone_id(&zone.id)).await?;
        self.changes_of_others.untagged_disks = self.record().add_deleted_disk_tags(&mut volumes);
        let protected =
            volumes.iter().filter(|volume| volume.delete_protection).map(|volume| volume.id.clone());
        self.data_disks =
            DataDisks { protected: protected.collect(), ..DataDisks::among(desired.cluster(), &volumes) };
        self.snapshots.add_volumes(desired.cluster(), &volumes);
        let agents = self.roster(desired.cluster(), Role::Agent);
        if agents.iter().any(|agent| self.lost_data_disk(&host_name_of(&desired.spec, agent.name)).is_some())
        {
            self.read_snapshots(client).await?;
        }
        Ok(())
    }

    /// Returns the first reason why the zone has no offering for a disk that an agent lacks.
    pub fn obstacle_to_new_disks(&self) -> Option<&Obstacle> {
        self.data_disks.offerings.values().find_map(|choice| choice.as_ref().err())
    }

    /// Reads the disks, and in three more calls the disk offerings, their limits and the snapshots if an agent lacks its disk.
    pub(super) async fn read_data_disks_and_offerings(
        &mut self,
        client: &Client,
        desired: &Desired,
        templates: &[Template],
    ) -> Result<(), cloudstack::Error> {
        self.read_data_disks(client, desired).await?;
        let desired = desired.with_existing_agents(self);
        let lacking = desired
            .machines
            .iter()
            .filter(|wanted| !self.data_disks.by_agent.contains_key(&wanted.host_name));
        let sizes = lacking.filter_map(|wanted| desired.data_disk_gib(&wanted.node)).collect::<BTreeSet<_>>();
        if let Some(zone) = self.catalogue.zone.as_ref()
            && !sizes.is_empty()
        {
            let offerings = ListDiskOfferings::new().zone_id(&zone.id);
            let capabilities = ListCapabilities::new();
            let (offerings, limits) =
                futures::try_join!(client.list(&offerings), client.call(&capabilities))?;
            let custom = limits.custom_disk_offering_min_size.unwrap_or(1)
                ..=limits.custom_disk_offering_max_size.unwrap_or(u64::MAX);
            let named = desired.spec.cluster.data_disk_offering.as_deref();
            // An offering with local storage is chosen only by its name.
            let needs_zones = named.is_some() && offerings.iter().any(is_local_disk);
            let zones = if needs_zones { client.list(&ListZones::new()).await? } else { Vec::new() };
            let hypervisor = self.hypervisor(&desired.spec, templates);
            let site = Site { zone: Some(&zone.id), zones: &zones, hypervisor };
            let key = |gib| {
                let agent =
                    desired.machines.iter().find(|wanted| desired.data_disk_gib(&wanted.node) == Some(gib));
                desired.spec.cluster.agent_data_disk_of(agent.and_then(|agent| agent.node.group.as_deref())).0
            };
            let chosen = |gib| choose_within(&offerings, site, named, &key(gib), gib, &custom);
            self.data_disks.offerings = sizes.into_iter().map(|gib| (gib, chosen(gib))).collect();
            let is_chosen = |id: &Id| {
                self.data_disks.offerings.values().flatten().any(|choice| choice.reference.id == *id)
            };
            if let Some(local) =
                offerings.iter().find(|offering| is_local_disk(offering) && is_chosen(&offering.id))
            {
                self.surroundings.remarks.push(LocalStorageRemark { offering: &local.name }.to_string());
            }
            self.snapshots.encrypted.extend(
                offerings.iter().filter(|offering| offering.encrypt).map(|offering| offering.id.clone()),
            );
            self.read_snapshots(client).await?;
        }
        Ok(())
    }
}

/// Chooses an offering for the size that the key `path` gives. A custom offering counts only for the sizes in `custom`.
fn choose_within(
    offerings: &[DiskOffering],
    site: Site<'_>,
    named: Option<&str>,
    path: &str,
    gib: u64,
    custom: &RangeInclusive<u64>,
) -> Result<DiskOfferingChoice, Obstacle> {
    let choice = choose(offerings, site, named, gib)?;
    if !choice.is_custom || custom.contains(&gib) {
        return Ok(choice);
    }
    let fixed = offerings.iter().filter(|offering| !offering.is_customized).cloned().collect::<Vec<_>>();
    choose(&fixed, site, named, gib).map_err(|_| {
        DiskOfferingObstacle::SizeOutOfRange { path, gib, least: *custom.start(), most: *custom.end() }.into()
    })
}

/// Returns the named offering. Without a name it chooses one with shared storage and without a hazard, and prefers a custom size.
fn choose(
    offerings: &[DiskOffering],
    site: Site<'_>,
    named: Option<&str>,
    gib: u64,
) -> Result<DiskOfferingChoice, Obstacle> {
    let reference = |offering: &DiskOffering| resource_ref(&offering.id, &offering.name);
    let fitting = offerings.iter().filter(|offering| offering.is_customized || offering.disk_size == gib);
    let hazard = |offering: &DiskOffering| Hazard::of_disk_offering(offering, site);
    let choice = |offering: &DiskOffering| match hazard(offering) {
        Some(hazard) => Err(hazard.obstacle(OFFERING_KEY)),
        None => Ok(DiskOfferingChoice { reference: reference(offering), is_custom: offering.is_customized }),
    };
    let Some(named) = named else {
        // A disk on local storage is lost with its host.
        let shared = fitting.filter(|offering| !is_local_disk(offering));
        let best = shared.min_by_key(|offering| {
            (
                hazard(offering).is_some(),
                // An encrypted disk never gets snapshots.
                offering.encrypt,
                offering.has_custom_iops,
                !offering.is_customized,
                &offering.name,
                &offering.id,
            )
        });
        return choice(best.ok_or(DiskOfferingObstacle::NoSharedOffering { gib })?);
    };
    let all = offerings.iter().map(reference).collect::<Vec<_>>();
    let found = find_only(OFFERING_KEY, "disk offering", named, &all)?;
    let offering = fitting.clone().find(|offering| offering.id == found.id).ok_or_else(|| {
        let why = format!("has another size than {gib}GB");
        unsuitable(OFFERING_KEY, "disk offering", named, &why, &fitting.map(reference).collect::<Vec<_>>())
    })?;
    choice(offering)
}

#[derive(Debug, thiserror::Error)]
#[error(
    "! the disk offering {offering} has local storage. Such a disk is lost with its host, and a new machine on another host \
     cannot get the disk, so `upgrade`, `replace`, `heal` and `restore` can fail. Prefer an offering with shared storage"
)]
struct LocalStorageRemark<'a> {
    offering: &'a str,
}

/// The reason why no disk offering gives a data disk its size.
#[derive(Debug, thiserror::Error)]
enum DiskOfferingObstacle<'a> {
    #[error("a data disk cannot have {gib}GB: this cloud allows custom sizes from {least}GB to {most}GB")]
    SizeOutOfRange { path: &'a str, gib: u64, least: u64, most: u64 },
    #[error("the zone has no disk offering with shared storage and a custom size or {gib}GB")]
    NoSharedOffering { gib: u64 },
}

impl DiskOfferingObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::SizeOutOfRange { path, .. } => path,
            Self::NoSharedOffering { .. } => OFFERING_KEY,
        }
    }

    fn help(&self) -> String {
        match self {
            Self::SizeOutOfRange { .. } => {
                "choose a size in that range, or ask the cloud's administrator for a disk offering with \
                 this size"
                    .to_owned()
            }
            Self::NoSharedOffering { .. } => {
                "write the size of one of its disk offerings, or name one in cluster.data_disk_offering"
                    .to_owned()
            }
        }
    }
}

impl From<DiskOfferingObstacle<'_>> for Obstacle {
    fn from(obstacle: DiskOfferingObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_chosen_offering_has_shared_storage_and_the_size() {
        let offerings: Vec<DiskOffering> = serde_json::from_value(json!([
            { "id": "1", "name": "A local", "iscustomized": true, "storagetype": "local" },
            { "id": "2", "name": "Fixed", "disksize": 20, "storagetype": "shared" },
            { "id": "3", "name": "Own IOPS", "iscustomized": true, "iscustomizediops": true, "storagetype": "shared" },
            { "id": "4", "name": "Plain", "iscustomized": true, "storagetype": "shared" },
        ]))
        .unwrap();
        let chosen = |among: usize, named, gib| match choose(&offerings[..among], Site::default(), named, gib)
        {
            Ok(choice) => choice.reference.name,
            Err(obstacle) => obstacle.message,
        };
        assert_eq!(chosen(4, None, 20), "Plain");
        assert_eq!(chosen(2, None, 20), "Fixed");
        assert!(chosen(2, None, 30).starts_with("the zone has no disk offering"));
        assert_eq!(chosen(4, Some("a local"), 30), "A local");
        assert_eq!(chosen(4, Some("Fixed"), 30), "the disk offering Fixed has another size than 30GB");
    }

    #[test]
    fn an_encrypted_offering_is_the_last_choice_and_needs_a_hypervisor_that_takes_its_disks() {
        let offerings: Vec<DiskOffering> = serde_json::from_value(json!([
            { "id": "1", "name": "Encrypted", "iscustomized": true, "encrypt": true },
            { "id": "2", "name": "Fixed", "disksize": 20 },
        ]))
        .unwrap();
        let chosen = |hypervisor, named, gib| {
            let site = Site { hypervisor: Some(hypervisor), ..Site::default() };
            choose(&offerings, site, named, gib).map(|choice| choice.reference.name)
        };
        for hypervisor in ["KVM", "LXC", "VMware"] {
            assert_eq!(chosen(hypervisor, None, 20).unwrap(), "Fixed");
        }
        for hypervisor in ["KVM", "LXC"] {
            assert_eq!(chosen(hypervisor, None, 30).unwrap(), "Encrypted");
            assert_eq!(chosen(hypervisor, Some("Encrypted"), 20).unwrap(), "Encrypted");
        }
        for (named, gib) in [(Some("Encrypted"), 20), (None, 30)] {
            assert!(chosen("VMware", named, gib).unwrap_err().message.contains("needs KVM"));
        }
    }
}
