//! The waits for the cloud's copies of disks: snapshots, and migrations to another primary storage.
//!
//! Such a copy is a job in the queue of the disk's machine. The machine's other jobs wait behind that job, which can take hours.

use std::{future::pending, time::Duration};

use cloudstack::{
    AsyncCommand, Id, JobLength, Started,
    resource::{self, ListSnapshotPolicies, ListSnapshots, ListVolumes, Volume},
};
use futures::future::try_join_all;
use jiff::Timestamp;
use mesostack_messages::events::Work;
use tokio::time::{Instant, sleep};

use super::{Check, RunContext};
use crate::{
    engine::{OnDuplicate, StepError},
    state::{
        SnapshotPolicy,
        snapshot_progress::{COPY_TIMEOUT, POLICY_DELAY, blocks_machine, imminent_time, is_running},
    },
    steps::wait,
};

/// The pause before the disks of a machine with an unfinished job are listed.
const WATCH_INTERVAL: Duration = Duration::from_secs(60);
/// The time after which a failed copy is not repeated. By default, CloudStack ends the job of a copy after an hour.
const LATE_FAILURE: Duration = Duration::from_secs(55 * 60);

/// A function that returns true if a step has to wait for a snapshot at a time.
type IsAwaited = fn(&resource::Snapshot, Timestamp) -> bool;

/// An end of a copy's job after which the job is not repeated.
enum CopyJob<T> {
    Succeeded(T),
    FailedLate(StepError),
}

/// Returns true if CloudStack copies the volume, and so refuses to change the volume.
fn is_copied(volume: &Volume) -> bool {
    matches!(volume.state.as_str(), "Snapshotting" | "Migrating")
}

impl RunContext<'_> {
    /// Waits until the agents' data disks have no running snapshot, and no policy is about to start a snapshot.
    ///
    /// A step calls this before it ends tasks, since the tasks could not return until the snapshot has ended.
    pub(in crate::steps) async fn await_snapshots(
        &self,
        work: &Work,
        host_names: &[String],
    ) -> Result<(), StepError> {
        let mounted = host_names.iter().filter_map(|agent| self.observed.mounted_data_disk(agent));
        let disks = mounted.map(|disk| &disk.reference.id).collect::<Vec<_>>();
        let waiting = async {
            self.await_idle_disks(work, &disks, blocks_machine).await?;
            let times = try_join_all(disks.iter().map(|disk| self.await_policy(work, disk))).await?;
            if times.iter().any(Option::is_some) {
                self.await_idle_disks(work, &disks, blocks_machine).await?;
            }
            Ok(())
        };
        match Box::pin(waiting).await {
            // A cluster without `[snapshots]` needs no role that may list snapshots.
            Err(StepError::Cloud(error)) if error.is_forbidden() || error.is_not_found() => Ok(()),
            result => result,
        }
    }

    /// Waits until none of the disks has an awaited snapshot.
    pub(super) async fn await_idle_disks(
        &self,
        work: &Work,
        disks: &[&Id],
        is_awaited: IsAwaited,
    ) -> Result<(), StepError> {
        let began = Instant::now();
        let check = async || {
            Ok(match self.end_of_running_snapshot(disks, is_awaited).await? {
                Some(waits_for) => wait::during_copy(waits_for, began),
                None => Check::Done(()),
            })
        };
        self.wait(work, None).until(&check).await
    }

    /// Describes the wait for a running snapshot of one of the disks, if there is such a snapshot.
    async fn end_of_running_snapshot(
        &self,
        disks: &[&Id],
        is_awaited: IsAwaited,
    ) -> Result<Option<String>, StepError> {
        let command = match disks {
            [] => return Ok(None),
            [only] => ListSnapshots::new().volume_id(*only),
            _ => ListSnapshots::new(),
        };
        let client = &self.engine.client;
        let listed = client.list(&command).await?;
        let snapshot = listed
            .iter()
            .find(|snapshot| disks.contains(&&snapshot.volume_id) && is_awaited(snapshot, client.now()));
        Ok(snapshot
            .map(|snapshot| format!("the cloud to finish the snapshot {}", snapshot.name.escape_debug())))
    }

    /// Waits until an imminent snapshot of the disk's policies has begun, or is no longer expected. Returns the time of that snapshot.
    async fn await_policy(&self, work: &Work, disk: &Id) -> Result<Option<Timestamp>, StepError> {
        let client = &self.engine.client;
        let policies = client.list(&ListSnapshotPolicies::new().volume_id(disk)).await?;
        let times = policies.iter().filter_map(|policy| {
            let set_at = SnapshotPolicy::of(policy).and_then(|policy| policy.own_since);
            imminent_time(policy, client.now()).filter(|time| set_at < Some(*time))
        });
        let Some(time) = times.max() else { return Ok(None) };
        let began = Instant::now();
        let longest_wait = (time + POLICY_DELAY).duration_since(client.now()).unsigned_abs();
        let check = async || {
            let listed = client.list(&ListSnapshots::new().volume_id(disk)).await?;
            let has_begun = listed
                .iter()
                .any(|snapshot| snapshot.interval_type != "MANUAL" && snapshot.created >= Some(time));
            if has_begun || began.elapsed() >= longest_wait {
                return Ok(Check::Done(Some(time)));
            }
            Ok(wait::during_copy(
                format!("the snapshot that a policy takes at {}", time.strftime("%H:%M UTC")),
                began,
            ))
        };
        self.wait(work, None).until(&check).await
    }

    /// Awaits a long job of a machine. While the cloud copies a disk of the machine, reports the copy, and renews the job's time limit.
    ///
    /// `resources` has the id of the machine, and the id of a disk that the job attaches.
    pub(super) async fn behind_copies<T>(
        &self,
        work: &Work,
        resources: &[&Id],
        job: impl Future<Output = T>,
    ) -> T {
        let watching = async {
            if !self.observed.data_disks.by_agent.is_empty() || !self.known().data_disks.is_empty() {
                self.watch_copies(work, resources).await;
            }
            pending().await
        };
        tokio::select! {
            biased;
            result = Box::pin(job) => result,
            never = Box::pin(watching) => never,
        }
    }

    async fn watch_copies(&self, work: &Work, resources: &[&Id]) {
        let began = Instant::now();
        let mut reported = String::new();
        while !resources.is_empty() && began.elapsed() < COPY_TIMEOUT {
            sleep(WATCH_INTERVAL.min(self.engine.limits.long_job / 2)).await;
            // A list that fails says nothing about the job.
            let Ok(Some(waits_for)) = self.end_of_running_copy(resources).await else { continue };
            self.engine.renew_long_jobs();
            if waits_for != reported {
                self.engine.emit_waiting(work, &waits_for);
                reported = waits_for;
            }
        }
    }

    /// Describes the wait for a copy of one of these disks, or of a disk of one of these machines.
    async fn end_of_running_copy(&self, resources: &[&Id]) -> Result<Option<String>, StepError> {
        let mut disks = self.engine.client.poll_list(&ListVolumes::new().type_("DATADISK")).await?;
        disks.retain(|disk| {
            resources.iter().any(|id| disk.id == **id || disk.virtual_machine_id.as_ref() == Some(id))
        });
        if let Some(disk) = disks.iter().find(|disk| disk.state == "Migrating") {
            return Ok(Some(format!(
                "the cloud to copy the disk {} to another primary storage",
                disk.name.escape_debug()
            )));
        }
        self.end_of_running_snapshot(&Vec::from_iter(disks.iter().map(|disk| &disk.id)), is_running).await
    }

    /// Changes a disk. If the cloud refuses during a copy of the disk, repeats the change after that copy.
    pub(super) async fn change_between_copies<T>(
        &self,
        work: &Work,
        disk: &Id,
        change: impl AsyncFn() -> Result<T, StepError>,
    ) -> Result<T, StepError> {
        let copied = async || {
            Ok::<_, StepError>(
                self.engine.client.list(&ListVolumes::new().id(disk)).await?.pop().filter(is_copied),
            )
        };
        let result = Box::pin(change()).await;
        let refusal = match &result {
            Err(StepError::Cloud(error)) if error.code().is_some() => error,
            _ => return result,
        };
        // With Ceph, the volume is `Ready` again after seconds.
        if !refusal.is_volume_busy() && !matches!(copied().await, Ok(Some(_))) {
            return result;
        }
        let began = Instant::now();
        let check = async || {
            Ok(copied().await?.map_or(Check::Done(()), |volume| wait::with_busy_volume(&volume, began)))
        };
        self.wait(work, None).until(&check).await?;
        Box::pin(change()).await
    }

    /// Makes a copy of a disk or of a snapshot. `find` waits for the end of a running copy, and returns a finished copy.
    ///
    /// A job that fails after an hour is not repeated. With some storages the copy goes on without its job, and `find` returns that copy.
    pub(super) async fn copy_once<C: AsyncCommand>(
        &self,
        work: &Work,
        find: impl AsyncFn() -> Result<Option<C::Outcome>, StepError>,
        start: impl AsyncFn() -> Result<Started, cloudstack::Error>,
    ) -> Result<C::Outcome, StepError> {
        let copy = async || {
            let started = start().await?;
            let began = Instant::now();
            match self.engine.client.wait::<C>(&started, JobLength::Long, began + COPY_TIMEOUT).await {
                Err(error @ cloudstack::Error::Job { .. }) if began.elapsed() >= LATE_FAILURE => {
                    let minutes = began.elapsed().as_secs() / 60;
                    Ok(CopyJob::FailedLate(StepError::CopyTooSlow { minutes, source: Box::new(error) }))
                }
                result => result.map(CopyJob::Succeeded),
            }
        };
        let find_job = async || Ok(find().await?.map(CopyJob::Succeeded));
        match Box::pin(self.engine.create_once_if(
            work,
            async || Ok(()),
            OnDuplicate::Created,
            find_job,
            copy,
        ))
        .await?
        {
            CopyJob::Succeeded(copy) => Ok(copy),
            CopyJob::FailedLate(error) => Box::pin(find()).await?.ok_or(error),
        }
    }
}
