//! The snapshots that a backup or a restore takes.

use std::time::Duration;

use cloudstack::{
    Started, TagList,
    resource::{self, CreateSnapshot, ListSnapshots},
};
use mesostack_messages::{events::Work, wait::Waiter};
use serde::Serialize;
use tokio::time::Instant;

use super::{Check, Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    engine::{ConcurrencyGroup, StepError},
    record::snapshots,
    state::{
        ResourceRef, SnapshotOrigin,
        snapshot_progress::{Progress, is_running},
    },
    steps::wait,
};

/// The time between the end of a snapshot and the correction of the account's used storage.
const ACCOUNTING_DELAY: Duration = Duration::from_secs(5);

/// Takes a snapshot of an agent's data disk for a backup, or of a kept disk for a restore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TakeSnapshot {
    pub agent: String,
    pub disk: ResourceRef,
    /// The name of the new snapshot.
    pub snapshot: String,
    #[serde(skip)]
    pub origin: SnapshotOrigin,
}

impl StepKind for TakeSnapshot {
    const KIND: &'static str = "take_snapshot";
    const EFFECT: Effect = Effect::TakesSnapshot;
    const TYPICAL_DURATION: Duration = Duration::from_secs(60);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("take a snapshot of the data disk of {}", self.agent)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::add(match self.origin {
            SnapshotOrigin::Restore => format!(
                "snapshot {} of the kept disk; deleted again if Marathon knows all volumes on that disk",
                self.snapshot
            ),
            _ => format!("snapshot {}", self.snapshot),
        }))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let find = async || self.adopt(run, work).await;
        // Only a restore uses the name of an earlier run.
        if self.origin == SnapshotOrigin::Restore
            && let Some(taken) = find().await?
        {
            return Ok(Some(taken.id.to_string()));
        }
        let tags = TagList::from_iter([(snapshots::first_tag_key(self.origin), self.agent.as_str())]);
        let command = CreateSnapshot::new(&self.disk.id).name(&self.snapshot).tags(tags);
        let start = async || run.start_when_it_fits(work, &command).await;
        let take = async || {
            // CloudStack takes one snapshot of a volume at a time. A policy or a killed run can have begun another snapshot.
            run.await_idle_disks(work, &[&self.disk.id], is_running).await?;
            run.copy_once::<CreateSnapshot>(work, &find, &start).await
        };
        match run.change_between_copies(work, &self.disk.id, take).await {
            // The state in the job's result can be outdated.
            Ok(taken) => Ok(Some(taken.id.to_string())),
            Err(error @ StepError::Cloud(_)) => Err(self.stuck_snapshot(run).await.unwrap_or(error)),
            Err(error) => Err(error),
        }
    }
}

impl TakeSnapshot {
    /// Returns the error for a stuck snapshot of the disk. KVM and VMware then get no other snapshot, and CloudStack only asks to try later.
    async fn stuck_snapshot(&self, run: &RunContext<'_>) -> Option<StepError> {
        let client = &run.engine.client;
        let listed = client.list(&ListSnapshots::new().volume_id(&self.disk.id)).await.ok()?;
        let stuck =
            listed.into_iter().find(|listed| Progress::of(listed, client.now()) == Progress::Stuck)?;
        Some(StepError::SnapshotStuck { id: stuck.id })
    }

    /// Waits for the snapshot of an earlier attempt, and returns that snapshot if it has succeeded.
    async fn adopt(
        &self,
        run: &RunContext<'_>,
        work: &Work,
    ) -> Result<Option<resource::Snapshot>, StepError> {
        let client = &run.engine.client;
        run.await_idle_disks(work, &[&self.disk.id], is_running).await?;
        let listed = client.list(&ListSnapshots::new().volume_id(&self.disk.id)).await?;
        let own = |progress| {
            listed
                .iter()
                .find(|listed| listed.name == self.snapshot && Progress::of(listed, client.now()) == progress)
        };
        // Another attempt could hold the lease for another six hours.
        if let Some(stuck) = own(Progress::Stuck) {
            return Err(StepError::SnapshotStuck { id: stuck.id.clone() });
        }
        let taken = own(Progress::Finished).cloned();
        // CloudStack writes the tags only if the snapshot's job has succeeded.
        if let Some(untagged) = taken.as_ref().filter(|taken| taken.tags.is_empty()) {
            snapshots::add_tag(
                &run.engine,
                work,
                &untagged.id,
                snapshots::first_tag_key(self.origin),
                &self.agent,
            )
            .await?;
        }
        Ok(taken)
    }
}

impl RunContext<'_> {
    /// Starts a snapshot's job. At a limit, tries again after the end of each running snapshot of the account.
    ///
    /// CloudStack counts the whole size of a disk during its snapshot, and afterwards only the stored bytes. Nobody knows these bytes
    /// in advance, so the cloud's refusals decide how many snapshots run at the same time.
    async fn start_when_it_fits(
        &self,
        work: &Work,
        command: &CreateSnapshot,
    ) -> Result<Started, cloudstack::Error> {
        let client = &self.engine.client;
        let _turn = self.snapshot_start.lock().await;
        let began = Instant::now();
        let mut is_last_attempt = false;
        loop {
            let refusal = match client.start(command).await {
                Err(error) if error.is_limit() && !is_last_attempt => error,
                result => return result,
            };
            let running = self.count_running_snapshots().await?;
            is_last_attempt = running == 0;
            if self.await_room(work, running, began).await.is_err() {
                return Err(refusal);
            }
        }
    }

    async fn count_running_snapshots(&self) -> Result<usize, cloudstack::Error> {
        let client = &self.engine.client;
        let listed = client.list(&ListSnapshots::new()).await?;
        Ok(listed.iter().filter(|snapshot| is_running(snapshot, client.now())).count())
    }

    /// Waits until fewer snapshots than `running` run, and the cloud has counted the storage that is free again.
    async fn await_room(&self, work: &Work, running: usize, began: Instant) -> Result<(), StepError> {
        let check = async || {
            if running == 0 || self.count_running_snapshots().await? < running {
                return Ok(Check::Done(()));
            }
            Ok(wait::during_copy(
                "another snapshot to end, since the account's limits have no room for both".to_owned(),
                began,
            ))
        };
        let wait = self.wait(work, None);
        wait.until(&check).await?;
        wait.pause(ACCOUNTING_DELAY).await
    }
}
