//! The machines' root disks: their sizes, and the disks that others have replaced. Lists of machines show neither.

use std::collections::BTreeMap;

use cloudstack::{
    Client, Id,
    resource::{ListVolumes, Volume},
};
use jiff::{SignedDuration, Timestamp};

use super::{Error, catalogue::bytes_to_gib};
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
    /// Reads the root disks for a plan, which sets reinstalled nodes up again. At most 1 call.
    pub(super) async fn read_root_disks(&mut self, client: &Client, desired: &Desired) -> Result<(), Error> {
        let has_size = desired.machines.iter().any(|wanted| wanted.root_disk.is_some());
        if has_size && !self.machines.is_empty() {
            let roots = self.list_root_disks(client).await?;
            self.set_root_disks(&roots);
            self.note_reinstalled(&roots);
        } else {
            self.find_reinstalled(client).await?;
        }
        self.forget_set_up_of_reinstalled();
        Ok(())
    }

    /// Finds the nodes whose root disks are newer than their set-up. The record stays as it is, so no further host key is trusted.
    /// Makes a call only if a machine was stopped, started or migrated since the last set-up.
    ///
    /// # Errors
    /// The call fails.
    pub async fn find_reinstalled(&mut self, client: &Client) -> Result<(), Error> {
        if !self.restarted_nodes().is_empty() {
            let roots = self.list_root_disks(client).await?;
            self.note_reinstalled(&roots);
        }
        Ok(())
    }

    /// Lists the nodes that can have been reinstalled, by their machines' ids. A machine is stopped while it is reinstalled.
    fn restarted_nodes(&self) -> BTreeMap<Id, RestartedNode> {
        let last_set_up = self.last_set_up();
        let marked = self.record().marked_host_names();
        let restarted = self.machine_times.iter().filter_map(|(id, times)| {
            let last_set_up = last_set_up.filter(|time| times.updated > *time)?;
            let first_disk = times.created.checked_add(FIRST_DISK_DELAY).ok()?;
            let host_name = (*marked.get(id.as_str())?).to_owned();
            Some((id.clone(), RestartedNode { host_name, own_disk_until: last_set_up.max(first_disk) }))
        });
        restarted.collect()
    }

    async fn list_root_disks(&self, client: &Client) -> Result<Vec<Volume>, Error> {
        let Some(network) = &self.network else { return Ok(Vec::new()) };
        let roots = ListVolumes::new().type_("ROOT").zone_id(&network.zone.id);
        Ok(client.list_with_size_hint(&roots, self.machines.len()).await?)
    }

    /// Notes the nodes whose disks among `roots` are newer than their set-up by mesostack.
    fn note_reinstalled(&mut self, roots: &[Volume]) {
        let restarted = self.restarted_nodes();
        for root in roots {
            if let Some(node) = root.virtual_machine_id.as_ref().and_then(|id| restarted.get(id))
                && root.created > Some(node.own_disk_until)
                && let Some(mark) = &self.record().node(&node.host_name).set_up_mark
                && !mark.is_adopted()
            {
                self.changes_of_others.reinstalled.insert(node.host_name.clone());
                self.record_copy.newest_root_disk = self.record_copy.newest_root_disk.max(root.created);
            }
        }
    }

    /// Marks the configurations of the reinstalled nodes as unknown.
    ///
    /// A migration to other storage also gives a disk a later time. So the node still counts as one that has its data, and a
    /// set-up that finds nothing to change does no harm. Until that set-up, the node may show its own host key or the key of its
    /// user-data.
    fn forget_set_up_of_reinstalled(&mut self) {
        let mut tags = Vec::new();
        let record = self.record();
        for host_name in &self.changes_of_others.reinstalled {
            let mark = record.node(host_name).set_up_mark.as_ref();
            tags.extend(mark.map(|mark| Entry::SetUp(host_name, &mark.reconfiguring()).tag()));
            tags.extend(record.first_host_key_tag(host_name));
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
