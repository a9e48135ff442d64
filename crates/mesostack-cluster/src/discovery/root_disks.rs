//! The machines' root disks: their sizes, and the disks that others have replaced. Lists of machines show neither.

use std::collections::BTreeMap;

use cloudstack::{
    Client, Error, Id,
    resource::{ListVolumes, VirtualMachine, Volume},
};
use jiff::{SignedDuration, Timestamp};

use super::catalogue::bytes_to_gib;
use crate::{desired::Desired, record::Entry, state::Observed};

/// The longest time between the creation of a machine and the creation of its first root disk.
const FIRST_DISK_DELAY: SignedDuration = SignedDuration::from_secs(5);

/// A node whose machine was stopped, started or migrated since the last set-up.
struct RestartedNode {
    host_name: String,
    /// The latest time at which the root disk that was set up can have been created.
    own_disk_until: Timestamp,
}

impl Observed {
    /// Reads the root disks if the file has a size to compare them with, or if a machine was stopped, started or migrated since the
    /// last set-up. At most 1 call.
    pub(super) async fn read_root_disks(
        &mut self,
        client: &Client,
        desired: &Desired,
        machines: &[VirtualMachine],
    ) -> Result<(), Error> {
        let has_size = desired.machines.iter().any(|wanted| wanted.root_disk.is_some());
        let restarted = self.restarted_nodes(machines);
        if (has_size || !restarted.is_empty()) && !self.machines.is_empty() {
            let volumes = self.list_root_disks(client).await?;
            if has_size {
                self.set_root_disks(&volumes);
            }
            self.note_reinstalled(&volumes, &restarted);
        }
        Ok(())
    }

    /// Finds the nodes whose root disks are newer than their set-up, for commands that set no node up. The record stays as it is,
    /// so that these commands trust no further host key. At most 1 call.
    pub(super) async fn find_new_root_disks(
        &mut self,
        client: &Client,
        machines: &[VirtualMachine],
    ) -> Result<(), Error> {
        let restarted = self.restarted_nodes(machines);
        if !restarted.is_empty() {
            let roots = self.list_root_disks(client).await?;
            let found = self.with_new_root_disks(&roots, &restarted);
            self.changes_of_others
                .with_new_root_disk
                .extend(found.into_iter().map(|(host_name, _)| host_name.to_owned()));
        }
        Ok(())
    }

    fn restarted_nodes<'a>(&self, machines: &'a [VirtualMachine]) -> BTreeMap<&'a Id, RestartedNode> {
        let last_set_up = self.last_set_up();
        let marked = self.record().marked_host_names();
        // A machine that is reinstalled is stopped meanwhile.
        let restarted = machines.iter().filter_map(|machine| {
            let last_set_up = last_set_up.filter(|time| machine.last_updated > Some(*time))?;
            let first_disk = machine.created?.checked_add(FIRST_DISK_DELAY).ok()?;
            let host_name = (*marked.get(machine.id.as_str())?).to_owned();
            Some((&machine.id, RestartedNode { host_name, own_disk_until: last_set_up.max(first_disk) }))
        });
        restarted.collect()
    }

    async fn list_root_disks(&self, client: &Client) -> Result<Vec<Volume>, Error> {
        let Some(network) = &self.network else { return Ok(Vec::new()) };
        client
            .list_with_size_hint(
                &ListVolumes::new().type_("ROOT").zone_id(&network.zone.id),
                self.machines.len(),
            )
            .await
    }

    /// Lists the host names and the root disks of those nodes whose disks are newer than their set-up by mesostack.
    fn with_new_root_disks<'a>(
        &self,
        roots: &'a [Volume],
        nodes: &'a BTreeMap<&Id, RestartedNode>,
    ) -> Vec<(&'a str, &'a Volume)> {
        let with_new_disk = |root: &'a Volume| {
            let RestartedNode { host_name, own_disk_until } = nodes.get(root.virtual_machine_id.as_ref()?)?;
            let mark = self.record().node(host_name).set_up_mark.as_ref()?;
            (root.created > Some(*own_disk_until) && !mark.is_adopted()).then_some((host_name.as_str(), root))
        };
        roots.iter().filter_map(with_new_disk).collect()
    }

    /// Marks the configuration of a node as unknown if its root disk was created after the given time.
    ///
    /// A migration to other storage also gives a disk a later time. So the node still counts as one that has its data, and a
    /// set-up that finds nothing to change does no harm. Until that set-up, the node may show its own host key or the key of its
    /// user-data.
    fn note_reinstalled(&mut self, roots: &[Volume], nodes: &BTreeMap<&Id, RestartedNode>) {
        let mut tags = Vec::new();
        for (host_name, root) in self.with_new_root_disks(roots, nodes) {
            let record = self.record();
            let mark = record.node(host_name).set_up_mark.as_ref();
            tags.extend(mark.map(|mark| Entry::SetUp(host_name, &mark.reconfiguring()).tag()));
            tags.extend(record.first_host_key_tag(host_name));
            self.changes_of_others.reinstalled.insert(host_name.to_owned());
            self.record_copy.newest_root_disk = self.record_copy.newest_root_disk.max(root.created);
        }
        if let Some(network) = self.network.as_mut().filter(|_| !tags.is_empty()) {
            network.change_record(&tags, &[]);
        }
    }

    /// Gives each machine the size of its root volume, if that is among `volumes`.
    pub(super) fn set_root_disks(&mut self, volumes: &[Volume]) {
        let roots = volumes.iter().filter(|volume| volume.type_ == "ROOT");
        let sizes = roots.filter_map(|volume| Some((volume.virtual_machine_id.as_ref()?, volume.size)));
        let sizes = sizes.collect::<BTreeMap<_, _>>();
        for machine in self.machines.iter_mut() {
            machine.size.root_disk_gib = sizes.get(&machine.reference.id).copied().map_or(0, bytes_to_gib);
        }
    }
}
