//! Takes the snapshots of policies, and removes the oldest ones.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use uuid::Uuid;

use crate::driver::LayerId;
use crate::error::ApiError;
use crate::latency::Latency;
use crate::model::{MAX_SNAPS, Model, Volume};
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
    /// Waits for the snapshots only if the storage adds no time to them.
    pub(super) async fn take_due_snapshots(self: &Arc<Self>) -> Result<(), ApiError> {
        let is_idle = |volume: &Volume| !queues_of(volume).iter().any(|queue| self.queues().is_busy(*queue));
        let due = self.read(|model| {
            model.snapshot_policies.ids_where(|policy| {
                let volume = model.volumes.get(policy.volume).filter(|volume| !volume.destroyed);
                policy.due <= self.now() && volume.is_some_and(is_idle)
            })
        });
        futures::future::join_all(due.into_iter().map(|id| self.run_policy(id))).await.into_iter().collect()
    }

    async fn run_policy(self: &Arc<Self>, id: Uuid) -> Result<(), ApiError> {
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
            Ok(Some((snapshot, tags, queues_of(&volume).map(|queue| self.queues().enqueue(queue)))))
        });
        let Some((snapshot, tags, [machine, volume])) = begun.await? else { return Ok(()) };
        let core = Arc::clone(self);
        let job = async move {
            let _machine_slot = machine.wait().await;
            let finished = core.finish_snapshot(snapshot, tags, volume.wait().await).await;
            let planned = core.skip_missed_times(id).await;
            if let Err(error) = finished.and(planned) {
                tracing::warn!(%id, %error, "the snapshot of a policy failed");
            }
        };
        if settings.storage.copy == Latency::NONE {
            job.await;
        } else {
            self.spawn_background(job);
        }
        Ok(())
    }

    /// Skips the times of a policy that have passed during the policy's own job.
    async fn skip_missed_times(&self, id: Uuid) -> Result<(), ApiError> {
        self.change(|model, now| {
            if let Some(policy) = model.snapshot_policies.edit(id) {
                policy.due = policy.schedule.next_after(now).unwrap_or(Timestamp::MAX);
            }
            Ok(())
        })
        .await
    }
}

impl Model {
    /// Removes the oldest snapshots of a volume and interval, whichever policy took them, and returns their layers.
    ///
    /// As in CloudStack, snapshots of every state count, and a snapshot that cannot be deleted ends the rotation.
    pub(super) fn rotate_snapshots(&mut self, volume: Uuid, interval: usize) -> Vec<LayerId> {
        let policy = self
            .snapshot_policies
            .iter()
            .find(|policy| policy.volume == volume && policy.schedule.interval == interval);
        let kept = policy.map_or(MAX_SNAPS.into(), |policy| policy.max_snaps);
        let series = || {
            self.snapshots
                .iter()
                .filter(|snapshot| snapshot.volume == volume && snapshot.interval == Some(interval))
        };
        let oldest = series().take(series().count().saturating_sub(kept));
        let ids: Vec<Uuid> =
            oldest.take_while(|snapshot| !snapshot.is_being_copied()).map(|snapshot| snapshot.id).collect();
        self.remove_snapshots(&ids)
    }
}
