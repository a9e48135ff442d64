//! The changes that the cloud and other people make. A fault of something that does not exist has no effect.

use cloudstack::{
    Id, JobLength,
    resource::{
        CreateSnapshot, DeleteTags, DeleteVolume, DestroyVirtualMachine, DetachVolume, StartVirtualMachine,
        StopVirtualMachine,
    },
};
use devcloud::Storage;
use tokio::time::{Instant, sleep};

use super::{
    cloud::{field, list},
    world::World,
};
use crate::{account_limits::Limit, storage::zone::MINUTE};

/// CloudStack's default.
pub(super) const SNAPSHOT_LIMIT: i64 = 20;

#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    MachineLost(&'static str),
    MachineStopped(&'static str),
    DiskLost(&'static str),
    AgentAndDiskLost(&'static str),
    DiskDetached(&'static str),
    MostMastersLost,
    SnapshotLimitReached,
    VolumeLimitReached,
    TagsDeleted,
    /// The zone's storage gets these settings.
    Storage(Storage),
    /// Somebody begins a snapshot of an agent's disk that takes longer than the time limit of a job.
    SlowSnapshotBegun(&'static str),
    /// The restart of the management server removes stuck snapshots.
    ServerRestarted,
    /// The monthly `image build` has made a template.
    NewImage,
}

/// Returns the deadline of a job that can have to wait for a snapshot.
fn after_copies() -> Instant {
    Instant::now() + 90 * MINUTE
}

impl World {
    pub(super) async fn suffer(&mut self, fault: Fault) {
        let client = self.cluster.client();
        match fault {
            Fault::MachineLost(node) => self.lose_machine(node).await,
            Fault::MachineStopped(node) => {
                if let Some(machine) = self.cloud.serving_machine(node) {
                    client
                        .run(&StopVirtualMachine::new(Id::from(machine)), JobLength::Long, after_copies())
                        .await
                        .expect("stopped");
                }
            }
            Fault::DiskLost(agent) => self.lose_disk(agent).await,
            Fault::AgentAndDiskLost(agent) => {
                self.lose_disk(agent).await;
                self.lose_machine(agent).await;
            }
            Fault::DiskDetached(agent) => drop(self.detach_disk(agent).await),
            Fault::MostMastersLost => {
                self.lose_machine("master-2").await;
                self.lose_machine("master-3").await;
            }
            Fault::SnapshotLimitReached => {
                let used = i64::try_from(self.cloud.snapshots.len()).expect("a small number");
                // CloudStack refuses a policy that alone exceeds the limit.
                self.snapshot_limit = used.max(2);
                self.cluster.set_account_limit(Limit::Snapshots, self.snapshot_limit).await;
            }
            Fault::VolumeLimitReached => {
                let used = list(&self.cluster, "listVolumes", &[]).await.len();
                self.cluster
                    .set_account_limit(Limit::Volumes, used.try_into().expect("a small number"))
                    .await;
            }
            Fault::TagsDeleted => {
                // Only a cluster that a run has finished has a complete copy of its tags.
                if let Some((id, kind)) =
                    self.cloud.holder.as_ref().filter(|_| self.healthy_state == self.cloud.state())
                {
                    let command = DeleteTags::new(vec![Id::from(id.as_str())], kind);
                    client.run(&command, JobLength::Short, after_copies()).await.expect("deleted");
                }
            }
            Fault::NewImage => self.cluster.register_image().await,
            Fault::Storage(storage) => self.cluster.zone.set_storage(storage),
            Fault::SlowSnapshotBegun(agent) => self.begin_slow_snapshot(agent).await,
            Fault::ServerRestarted => *self = self.fork().await,
        }
    }

    async fn begin_slow_snapshot(&self, agent: &str) {
        let Some(disk) = self.cloud.serving_disks().remove(agent) else { return };
        let usual = self.cluster.zone.storage();
        self.cluster.set_copy_minutes(20);
        // The cloud refuses at a limit, and during another snapshot.
        drop(self.cluster.client().start(&CreateSnapshot::new(Id::from(disk))).await);
        sleep(MINUTE).await;
        self.cluster.zone.set_storage(usual);
    }

    pub(super) async fn start_masters(&self) {
        for master in self
            .cloud
            .machines
            .iter()
            .filter(|one| one["state"] == "Stopped" && field(one, "name").contains("-master-"))
        {
            let command = StartVirtualMachine::new(Id::from(field(master, "id")));
            self.cluster.client().run(&command, JobLength::Long, after_copies()).await.expect("started");
        }
    }

    async fn lose_machine(&self, node: &str) {
        let Some(machine) = self.cloud.serving_machine(node) else { return };
        let command = DestroyVirtualMachine::new(Id::from(machine)).expunge(true);
        self.cluster
            .client_for_account("admin")
            .run(&command, JobLength::Long, after_copies())
            .await
            .expect("destroyed");
    }

    async fn lose_disk(&self, agent: &str) {
        if let Some(disk) = self.detach_disk(agent).await {
            self.cluster.client().call(&DeleteVolume::new(&disk)).await.expect("deleted");
        }
    }

    async fn detach_disk(&self, agent: &str) -> Option<Id> {
        let disk = self.cloud.disk(self.cloud.tag_of("disk", agent)?)?;
        self.cloud.machines.iter().find(|machine| machine["id"] == disk["virtualmachineid"])?;
        let disk = Id::from(field(disk, "id"));
        self.cluster
            .client()
            .run(&DetachVolume::new(&disk), JobLength::Long, after_copies())
            .await
            .expect("detached");
        Some(disk)
    }
}
