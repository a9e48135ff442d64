//! Sizes of the machines' root disks. CloudStack hides a machine's detail `rootdisksize` from users, so the volumes are listed.

use std::collections::BTreeMap;

use cloudstack::{
    Client, Error,
    resource::{ListVolumes, Volume},
};

use super::catalogue::bytes_to_gib;
use crate::cluster::{desired::Desired, state::Observed};

impl Observed {
    /// Reads the sizes if the file has one to compare them with. At most 1 call.
    pub(super) async fn read_root_disks(&mut self, client: &Client, desired: &Desired) -> Result<(), Error> {
        let has_size = desired.machines.iter().any(|wanted| wanted.root_disk.is_some());
        if let Some(network) = self.network.as_ref().filter(|_| has_size && !self.machines.is_empty()) {
            let roots = ListVolumes::new().type_("ROOT").zone_id(&network.zone.id);
            let volumes = client.list_with_size_hint(&roots, self.machines.len()).await?;
            self.set_root_disks(&volumes);
        }
        Ok(())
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
