//! Snapshots of data disks, and the policies by which the cloud takes them.

use std::time::Duration;

use cloudstack::{
    Id, JobLength,
    resource::{
        self, CreateSnapshot, CreateSnapshotPolicy, DeleteSnapshotPolicies, ListSnapshotPolicies,
        ListSnapshots,
    },
};
use mesostack_config::SnapshotInterval;
use mesostack_messages::events::Work;
use serde::Serialize;
use tokio::time::Instant;

use super::{Check, Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    engine::{COPY_TIMEOUT, ConcurrencyGroup, OnDuplicate, StepError, absent_as_found, accept_not_found},
    record::snapshots,
    state::{ResourceRef, Snapshot, SnapshotOrigin},
};

/// Creates or overwrites a snapshot policy of an agent's data disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SetSnapshotPolicy {
    pub agent: String,
    pub interval: SnapshotInterval,
    /// The number of snapshots that the cloud keeps.
    pub keep: u32,
    /// The number that the present policy keeps.
    pub kept: Option<u32>,
}

impl StepKind for SetSnapshotPolicy {
    const KIND: &'static str = "set_snapshot_policy";
    const EFFECT: Effect = Effect::ReducesPolicy;

    fn effect(&self) -> Effect {
        if self.kept > Some(self.keep) { Self::EFFECT } else { Effect::ChangesResources }
    }

    fn name(&self) -> String {
        format!("set the {} snapshot policy of {}", self.interval.name(), self.agent)
    }

    fn line(&self) -> Option<Line> {
        let line = format!("{} snapshot policy of {}: keep {}", self.interval.name(), self.agent, self.keep);
        Some(match self.kept {
            None => Line::add(line),
            Some(kept) => Line::change(format!("{line} instead of {kept}")),
        })
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let disk = run.mounted_data_disk(&self.agent).ok_or_else(|| StepError::unknown("the data disk"))?;
        let client = &run.engine.client;
        let interval = self.interval;
        let command = CreateSnapshotPolicy::new(
            disk,
            interval.name().to_uppercase(),
            self.keep,
            interval.schedule(),
            "UTC",
        )
        .tags(snapshots::tags_of_policy(&self.agent, client.now()));
        // A repeated call overwrites the policy, so nothing has to be looked up.
        run.engine
            .create_once(work, async || Ok(None), async || client.call(&command).await.map(|_| None))
            .await
    }
}

/// Deletes a snapshot policy. Its snapshots stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeleteSnapshotPolicy {
    pub disk: ResourceRef,
    pub interval: SnapshotInterval,
    pub policy: Id,
}

impl StepKind for DeleteSnapshotPolicy {
    const KIND: &'static str = "delete_snapshot_policy";
    const EFFECT: Effect = Effect::ReducesPolicy;

    fn name(&self) -> String {
        format!("delete the snapshot policy {}", self.policy)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!(
            "{} snapshot policy of {}; its snapshots stay",
            self.interval.name(),
            self.disk.name
        )))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let client = &run.engine.client;
        let find = async || {
            let listed = client.list(&ListSnapshotPolicies::new().volume_id(&self.disk.id)).await;
            absent_as_found(listed.map(|all| all.iter().all(|policy| policy.id != self.policy)))
        };
        let delete = async || accept_not_found(client.call(&DeleteSnapshotPolicies::new(&self.policy)).await);
        run.engine.create_once(work, find, delete).await?;
        Ok(None)
    }
}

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
        let engine = &run.engine;
        let began = Instant::now();
        let list = async || engine.client.list(&ListSnapshots::new().volume_id(&self.disk.id)).await;
        // CloudStack takes one snapshot of a volume at a time. A policy or a killed run can have begun another snapshot.
        let is_idle = async || {
            let busy = list()
                .await?
                .into_iter()
                .find(|listed| matches!(listed.state.as_str(), "Creating" | "BackingUp"));
            Ok(match busy {
                None => Check::Done(()),
                Some(busy) => {
                    Check::in_state(&format!("snapshot {}", busy.name), &busy.state, began, COPY_TIMEOUT)
                }
            })
        };
        let await_idle = async || run.wait(work, None).until(&is_idle).await;
        let tags = match self.origin {
            SnapshotOrigin::Restore => snapshots::tags_for_kept_disk(&self.agent),
            _ => snapshots::tags_for_backup(&self.agent),
        };
        let command = CreateSnapshot::new(&self.disk.id).name(&self.snapshot).tags(tags);
        let find = async || {
            await_idle().await?;
            Ok::<_, StepError>(
                list()
                    .await?
                    .into_iter()
                    .find(|listed| listed.name == self.snapshot && listed.state == snapshots::FINISHED),
            )
        };
        // Only a restore uses the name of an earlier run.
        if self.origin == SnapshotOrigin::Restore
            && let Some(taken) = find().await?
        {
            return Ok(Some(taken.id.to_string()));
        }
        let create = async || engine.run_copy_job(&command).await;
        let taken = engine.create_once_if(work, &await_idle, OnDuplicate::Created, find, create).await?;
        Ok(Some(taken.id.to_string()))
    }
}

/// Records in a snapshot's tag that the file of its backup is written, and lacks no part.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MarkBackupFinished {
    pub agent: String,
    /// The name of the snapshot.
    pub snapshot: String,
}

impl StepKind for MarkBackupFinished {
    const KIND: &'static str = "mark_backup_finished";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        format!("mark the backup of {} as finished", self.agent)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let taken = run.observed.snapshots.of(&self.agent).iter().find(|listed| listed.name == self.snapshot);
        let taken = taken.ok_or_else(|| StepError::unknown("the snapshot"))?;
        snapshots::mark_backup_finished(&run.engine, work, &self.agent, taken).await?;
        Ok(None)
    }
}

/// Deletes a snapshot that a policy, a backup or a restore of mesostack has taken.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeleteSnapshot {
    pub agent: String,
    pub snapshot: Snapshot,
}

impl StepKind for DeleteSnapshot {
    const KIND: &'static str = "delete_snapshot";
    const EFFECT: Effect = Effect::DeletesSnapshot;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("delete the snapshot {}", self.snapshot.id)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("snapshot of {} from {}", self.agent, self.snapshot.time())))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let engine = &run.engine;
        let id = &self.snapshot.id;
        let find = async || {
            absent_as_found(engine.client.list(&ListSnapshots::new().id(id)).await.map(|all| all.is_empty()))
        };
        let delete = async || {
            accept_not_found(engine.run_job(&resource::DeleteSnapshot::new(id), JobLength::Long).await)
        };
        engine.create_once(work, find, delete).await?;
        Ok(None)
    }
}
