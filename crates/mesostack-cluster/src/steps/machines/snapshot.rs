//! Snapshots of data disks, and the policies by which the cloud takes them.

use cloudstack::{
    Id, JobLength,
    resource::{self, CreateSnapshotPolicy, DeleteSnapshotPolicies, ListSnapshotPolicies, ListSnapshots},
};
use mesostack_config::SnapshotInterval;
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    engine::{ConcurrencyGroup, StepError, absent_as_found, accept_not_found},
    record::snapshots,
    state::{ResourceRef, Snapshot},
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
            &disk,
            interval.name().to_uppercase(),
            self.keep,
            interval.schedule(),
            "UTC",
        )
        .tags(snapshots::tags_of_policy(&self.agent, client.now()));
        // A repeated call overwrites the policy, so nothing has to be looked up.
        let call = async || client.call(&command).await.map(|_| None);
        let set = async || run.engine.create_once(work, async || Ok(None), &call).await;
        run.change_between_copies(work, &disk, set).await.map_err(|error| match error {
            StepError::Cloud(refusal) if run.desired.spec.has_default_snapshots && is_lasting(&refusal) => {
                StepError::DefaultPolicyRefused(refusal)
            }
            other => other,
        })
    }
}

/// Returns true if the cloud would refuse the same policy again.
fn is_lasting(error: &cloudstack::Error) -> bool {
    let can_pass = error.is_transient() || error.is_unauthorized() || error.is_volume_busy();
    error.is_forbidden() || error.is_command_denied() || error.code().is_some() && !can_pass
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
        match engine.create_once(work, &find, delete).await {
            // CloudStack refuses to delete a snapshot that a policy has deleted, or that has ended with its disk.
            Err(error) if !matches!(find().await, Ok(Some(()))) => Err(error),
            _ => Ok(None),
        }
    }
}
