//! Takes the snapshots of policies, and removes the oldest ones.

use jiff::{SignedDuration, Timestamp};
use uuid::Uuid;

use crate::error::ApiError;
use crate::model::{Entity as _, Snapshot, SnapshotPolicy, Volume};
use crate::queues::OperationQueue;
use crate::zone_core::Core;

/// Time after which a refused snapshot is tried again (`snapshot.poll.interval`).
const RETRY: SignedDuration = SignedDuration::from_secs(300);

fn queues_of(volume: &Volume) -> [OperationQueue; 2] {
    let machine = volume.virtual_machine.map_or(OperationQueue::Unqueued, OperationQueue::Machine);
    [machine, OperationQueue::Volume(volume.id)]
}

impl Core {
    /// Takes one snapshot for each due policy. A volume with a job waits for a later round.
    pub(super) async fn take_due_snapshots(&self) -> Result<(), ApiError> {
        let is_idle = |volume: &Volume| !queues_of(volume).iter().any(|queue| self.queues().is_busy(*queue));
        let due = self.read(|model| {
            model.snapshot_policies.ids_where(|policy| {
                let volume = model.volumes.get(policy.volume).filter(|volume| !volume.destroyed);
                policy.due <= self.now() && volume.is_some_and(is_idle)
            })
        });
        futures::future::join_all(due.into_iter().map(|id| self.run_policy(id))).await.into_iter().collect()
    }

    async fn run_policy(&self, id: Uuid) -> Result<(), ApiError> {
        let settings = self.settings();
        let begun = self.change(|model, now| {
            let Some(policy) = model.snapshot_policies.get(id).cloned() else { return Ok(None) };
            let Some(volume) = model.volumes.get(policy.volume).cloned() else { return Ok(None) };
            let begun = model.begin_snapshot(&settings, &volume, None, Some(policy.schedule.interval), now);
            let begun = begun.inspect_err(|error| tracing::info!(%id, %error, "a policy took no snapshot"));
            let due =
                if begun.is_ok() { policy.schedule.next_after(now) } else { now.checked_add(RETRY).ok() };
            if let Some(stored) = model.snapshot_policies.edit(id) {
                stored.due = due.unwrap_or(Timestamp::MAX);
            }
            let Ok(snapshot) = begun else { return Ok(None) };
            let tags = model.tags.get(id).map(|set| set.tags.clone()).unwrap_or_default();
            Ok(Some((policy, snapshot, tags, queues_of(&volume).map(|queue| self.queues().enqueue(queue)))))
        });
        let Some((policy, snapshot, tags, [machine, volume])) = begun.await? else { return Ok(()) };
        let _turns = (machine.wait().await, volume.wait().await);
        if let Err(error) = self.finish_snapshot(snapshot, tags).await {
            tracing::warn!(%id, %error, "the snapshot of a policy failed");
            return Ok(());
        }
        self.prune_snapshots(&policy).await
    }

    /// Removes the oldest snapshots of the policy's volume and interval, whichever policy took them.
    async fn prune_snapshots(&self, policy: &SnapshotPolicy) -> Result<(), ApiError> {
        let layers = self.change(|model, _| {
            let series = (policy.volume, Some(policy.schedule.interval));
            let all = model.snapshots.ids_where(|snapshot| (snapshot.volume, snapshot.interval) == series);
            let mut layers = Vec::new();
            for id in all.into_iter().rev().skip(policy.max_snaps) {
                layers.extend(model.snapshots.remove(id).into_iter().flat_map(|snapshot| snapshot.layers));
                model.mark_removed(id, Snapshot::KIND);
            }
            Ok(layers)
        });
        self.remove_unused_layers(layers.await?).await;
        Ok(())
    }
}
