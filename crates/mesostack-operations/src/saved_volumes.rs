//! The reading of all persistent volumes, for the decision whether each volume is saved.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use mesos::{AgentVolumes, InstanceVolume};
use mesostack_cluster::{JudgedVolume, KnownVolume, PersistentVolume, Presence, Saving, has_snapshots};
use mesostack_config::{Risk, lengthened};
use mesostack_messages::first_few;
use mesostack_node::{
    MARATHON_TIMEOUT, has_role, host_name,
    volume_placement::{ClosedAgents, has_cache_volumes},
};
use tokio::time::{Instant, sleep};

use crate::{inventory::Inventory, node_requests::Services};

/// Time in which Mesos creates a volume that Marathon has just asked for.
const CREATION_TIME: Duration = Duration::from_secs(1);

impl Inventory<'_> {
    /// Says of each persistent volume whether it is saved. Returns `None` if Mesos or Marathon does not answer.
    ///
    /// The caller reads the snapshots and their policies first.
    pub async fn saved_volumes(self, nodes: &dyn Services) -> Option<Vec<JudgedVolume>> {
        let known = self.known_volumes(nodes).await?;
        Some(known.into_iter().map(|one| one.judge(self.desired, self.observed)).collect())
    }

    /// Lists the volumes, apart from those that Mesos is just creating.
    pub(crate) async fn known_volumes(self, nodes: &dyn Services) -> Option<Vec<KnownVolume>> {
        let mut known = Box::pin(self.listed_volumes(nodes)).await?;
        if known.iter().any(|one| one.presence == Presence::Missing) {
            sleep(lengthened(CREATION_TIME)).await;
            let earlier = std::mem::replace(&mut known, Box::pin(self.listed_volumes(nodes)).await?);
            known.retain(|one| one.presence != Presence::Missing || earlier.contains(one));
        }
        Some(known)
    }

    /// Names the agents without data disks that Marathon's plugin does not exclude, although other agents have data disks.
    pub fn note_on_volume_placement(self) -> Option<String> {
        let Self { desired, observed } = self;
        if !has_role(desired.spec()) {
            return None;
        }
        let desired = &desired.clone().with_safe_defaults(observed);
        let closed = ClosedAgents::of(desired.spec());
        let agents = desired.agents(observed);
        let (with_disk, mut without): (Vec<_>, Vec<_>) = agents
            .iter()
            .filter(|agent| observed.is_in_service(&host_name(desired.spec(), agent)))
            .partition(|agent| observed.record().node(&host_name(desired.spec(), agent)).data_disk.is_some());
        without.retain(|agent| !closed.contains(&host_name(desired.spec(), agent), agent.group.as_deref()));
        if with_disk.is_empty() || without.is_empty() {
            return None;
        }
        let names = first_few(&Vec::from_iter(without.iter().map(|agent| agent.name())), 5);
        let advice = "The file asks for no data disks or has its own `plugin_dir`, so give applications with volumes a constraint with UNLIKE";
        Some(format!("a new persistent volume can land on the root disk of {names}. {advice}"))
    }

    /// Returns true if a volume can fail `status --strict`.
    pub fn expects_saved_volumes(self) -> bool {
        let spec = self.desired.spec();
        let can_have_unasked = has_role(spec) && !spec.accepts(Risk::VolumesOnRootDisks);
        can_have_unasked || has_snapshots(self.desired, self.observed)
    }

    /// Returns true if the cluster has snapshots, and an agent without a data disk.
    pub(crate) fn can_leave_volumes_out(self) -> bool {
        let Self { desired, observed } = self;
        let lacks_disk = |agent| observed.mounted_data_disk(&host_name(desired.spec(), agent)).is_none();
        has_snapshots(desired, observed) && desired.agents(observed).iter().any(lacks_disk)
    }

    /// Asks Marathon before Mesos, in the order in which they learn of a new volume.
    async fn listed_volumes(self, nodes: &dyn Services) -> Option<Vec<KnownVolume>> {
        let masters = self.masters_in_service();
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        let expected = nodes.marathon(&masters, deadline).await?.instance_volumes(deadline).await.ok()?;
        let agents = nodes.registered_volumes(&masters).await?;
        Some(self.merged(expected, &agents))
    }

    fn merged(self, expected: Vec<InstanceVolume>, agents: &[AgentVolumes]) -> Vec<KnownVolume> {
        // Mesos lists the agent of a lost machine as inactive for a while, with its volumes.
        let mut on_active_agents = BTreeMap::<&str, BTreeSet<&String>>::new();
        for AgentVolumes { agent, volumes } in agents.iter().filter(|one| one.agent.active) {
            on_active_agents.entry(&agent.hostname).or_default().extend(volumes);
        }
        let mut known = BTreeMap::new();
        for (host, ids) in &on_active_agents {
            // Marathon destroys those of its volumes that it does not expect.
            for volume in ids.iter().map(|id| self.volume(host, id)).filter(|one| one.application.is_none()) {
                let of_others = KnownVolume {
                    volume: volume.clone(),
                    is_cache: false,
                    presence: Presence::Present,
                    wipe_path: None,
                };
                known.insert(volume, of_others);
            }
        }
        for InstanceVolume { id, host, labels, wipe_path, .. } in expected {
            let volume = self.volume(&host, &id);
            let of_marathon = KnownVolume {
                volume: volume.clone(),
                is_cache: has_cache_volumes(&labels),
                presence: match on_active_agents.get(host.as_str()) {
                    Some(ids) if ids.contains(&id) => Presence::Present,
                    Some(_) => Presence::Missing,
                    None => Presence::Unknown,
                },
                wipe_path: Some(wipe_path),
            };
            known.insert(volume, of_marathon);
        }
        known.into_values().collect()
    }

    /// Describes a volume by the name of its machine. An adopted agent can have another host name in Mesos.
    fn volume(self, host: &str, id: &str) -> PersistentVolume {
        let machine = self.observed.machines.iter().find(|machine| machine.has_host(host));
        PersistentVolume::new(machine.map_or(host, |machine| &machine.reference.name), id)
    }
}

/// Returns the remark on the volumes of whose disks nothing takes snapshots.
pub fn no_snapshots_note(volumes: &[JudgedVolume]) -> Option<String> {
    let unsaved = volumes.iter().filter(|one| one.state == Saving::NoSnapshots).map(|one| &one.volume);
    let owners = unsaved.map(|volume| {
        let owner = volume.application.as_deref().unwrap_or("another framework");
        format!("{owner} on {}", volume.agent)
    });
    let owners = Vec::from_iter(owners.collect::<BTreeSet<_>>());
    (!owners.is_empty()).then(|| {
        format!(
            "the persistent volumes of {} have no snapshots. With data disks and `daily = 3` in [snapshots], the cloud takes some",
            first_few(&owners, 5).escape_debug()
        )
    })
}
