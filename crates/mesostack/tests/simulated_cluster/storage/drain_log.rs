//! The drains of agents, with the snapshots that the zone was taking at those moments.

use cloudstack::{
    Client,
    resource::{ListSnapshots, ListVolumes},
};
use jiff::{SignedDuration, Timestamp};
use mesostack_config::Node;

use crate::{nodes::FakeNodes, test_cluster::TestCluster};

#[derive(Debug, Default)]
pub(crate) struct DrainLog {
    cloud: Option<Client>,
    drains: Vec<Drain>,
}

#[derive(Debug)]
pub(crate) struct Drain {
    pub(crate) agent: String,
    pub(crate) time: Timestamp,
    /// True if the job of a snapshot was in the queue of the agent's machine.
    pub(crate) was_blocked: bool,
}

impl FakeNodes {
    pub(crate) async fn log_drain(&self, node: &Node) {
        let Some(cloud) = self.drain_log.lock().expect("no panic").cloud.clone() else { return };
        let time = cloud.now();
        let agent = node.name();
        let mut snapshots = cloud.list(&ListSnapshots::new()).await.expect("a list");
        snapshots
            .retain(|snapshot| ["Allocated", "Creating", "BackingUp"].contains(&snapshot.state.as_str()));
        // The zone ends each job after an hour.
        snapshots.retain(|snapshot| snapshot.created > Some(time - SignedDuration::from_hours(1)));
        let mut disks = cloud.list(&ListVolumes::new().type_("DATADISK")).await.expect("a list");
        disks.retain(|disk| disk.vm_name.as_ref().is_some_and(|name| name.contains(&agent)));
        let was_blocked =
            disks.iter().any(|disk| snapshots.iter().any(|snapshot| snapshot.volume_id == disk.id));
        self.drain_log.lock().expect("no panic").drains.push(Drain { agent, time, was_blocked });
    }
}

impl TestCluster {
    pub(crate) fn watch_drains(&self) {
        self.nodes.drain_log.lock().expect("no panic").cloud = Some(self.client());
    }

    /// Returns the drains since the last call.
    pub(crate) fn take_drains(&self) -> Vec<Drain> {
        std::mem::take(&mut self.nodes.drain_log.lock().expect("no panic").drains)
    }
}
