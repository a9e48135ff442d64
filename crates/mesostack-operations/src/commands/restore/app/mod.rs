//! Gives the persistent volumes of one application earlier data, and leaves all other applications and all machines alone.
//!
//! ```text
//! record ─▶ temporary disks ─▶ copies beside the volumes ─▶ record ─▶ stop ─▶ swap ─▶ start ─▶ remove the record
//! └───────────── `copy`: the application runs ───────────┘  └──────────────────── `switch` ────────────────────┘
//! ```
//!
//! A run that ends before the second record has changed no volume, and the next run begins again. After the second record, all
//! copies are complete, and the next run finishes the restore. So an application never gets half-copied data.

mod awaiting;
mod choice;
mod cluster;
mod copy;
mod fetch;
mod launches;
mod marathon;
mod overview;
mod refusal;
mod replaced;
mod request;
mod switch;
mod targets;

use std::collections::BTreeSet;

use futures::FutureExt;
use mesostack_cluster::{AppRestore, PersistentVolume, Plan, VolumeSwitch};
use mesostack_node::{VolumeChange, volume_changes::PLACEHOLDER_LABEL};
use miette::Result;
use serde::Serialize;

use self::{
    cluster::{Cluster, with_steps},
    copy::CopyPlan,
    fetch::{Creation, FetchPlan},
    overview::Overview,
    refusal::Refused,
};
pub use self::{
    replaced::ReplacedData,
    request::{AppAction, AppRequest, BackupData, SavedData},
    switch::NotReady,
};
use crate::{
    change::{Confirmed, Planned, Proposal, permit},
    check_obstacles,
    operation::Operation,
};

/// The result of `mesostack restore --app`.
#[derive(Clone, Debug, Default, Serialize)]
pub struct RestoredApp {
    pub application: String,
    /// The id with which `--undo` puts the replaced data back, if volumes have got other data.
    pub restore: Option<String>,
    /// True if the command has only finished an interrupted restore, which had chosen the data.
    pub was_interrupted: bool,
    /// The volumes that have got other data.
    pub volumes: Vec<PersistentVolume>,
    /// The replaced data that was deleted.
    pub deleted: Vec<ReplacedData>,
}

/// The work that a request means in the present state of the cluster.
enum Task<'a> {
    Begin(NextData<'a>),
    Create(Creation<'a>),
    /// Finishes an interrupted restore whose copies are complete.
    Finish {
        restore: AppRestore,
        switch: VolumeSwitch,
    },
    /// Removes the leftovers of an interrupted restore, and deletes this replaced data.
    CleanUp(Vec<ReplacedData>),
}

/// The origin of the data that the volumes get.
enum NextData<'a> {
    Snapshots(CopyPlan<'a>),
    Repository(FetchPlan<'a>),
    Replaced(Vec<ReplacedData>),
}

/// Restores the volumes of an application, undoes such a restore, or cleans up. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same request continues it.
pub async fn restore_app(operation: &Operation<'_>, request: &AppRequest<'_>) -> Result<Option<RestoredApp>> {
    request.check()?;
    let restoring = operation.run(&permit::RESTORE_VOLUMES, async |operation| {
        let mut cluster = Cluster::read(operation).await?;
        if matches!(request.action, AppAction::Restore(_) | AppAction::Undo { .. }) {
            cluster.check_no_volume_change(&request.target).await?;
        }
        let task = Task::of(&mut cluster, request).boxed_local().await?;
        let overview = task.overview(&cluster, request);
        if !overview.removes_leftovers && matches!(&task, Task::CleanUp(data) if data.is_empty()) {
            return Ok(Proposal::Done(Some(RestoredApp {
                application: request.target.clone(),
                ..RestoredApp::default()
            })));
        }
        if let Some(other) = &cluster.observed.record().app_restore
            && other.application != request.target
        {
            operation.command.note(&format!(
                "this also cancels the interrupted restore of {}, which has changed no volume",
                other.application
            ));
        }
        overview.show(operation)?;
        let question = overview.question();
        let policies_pause = match &task {
            Task::Begin(NextData::Snapshots(plan)) => Plan::clone(&plan.policies_pause),
            _ => Plan::default(),
        };
        if !policies_pause.is_empty() {
            operation.command.note("a snapshot policy would soon delete a needed snapshot, so that policy is paused until the data is copied");
        }
        let planned = Planned::new(&cluster.desired, cluster.observed, policies_pause);
        Ok(Proposal::ask(question, planned, async move |confirmed, _| task.run(confirmed, request).await))
    });
    Ok(restoring.await?.flatten())
}

impl<'a> Task<'a> {
    async fn of(cluster: &mut Cluster<'_>, request: &'a AppRequest<'a>) -> Result<Self> {
        let target = &request.target;
        if let Some(restore) = &cluster.observed.record().app_restore
            && let Some(mut switch) = restore.switch
        {
            if !request.finishes(restore) {
                return Err(Refused::Unfinished { application: restore.application.clone() }.into());
            }
            // Somebody can have scaled the application since. With the recorded number, Marathon would choose among the volumes.
            if let Some(application) = cluster.find_application(target).await?
                && application.spec.wanted > 0
            {
                application.check_spare_volumes()?;
                switch.instances = application.spec.wanted;
            }
            return Ok(Self::Finish { restore: restore.clone(), switch });
        }
        Ok(match &request.action {
            AppAction::Restore(saved) => {
                let began = request.repeats(&cluster.observed).and_then(|restore| restore.began());
                let plan = CopyPlan::new(cluster, target, saved, began).await?;
                check_obstacles(&plan.obstacles(cluster), &cluster.operation.source)?;
                Self::Begin(NextData::Snapshots(plan))
            }
            AppAction::FromRepository { original, run } => match cluster.find_application(target).await? {
                // The masters go on with an interrupted creation, which has a placeholder in Marathon.
                Some(application) if !application.spec.labels.contains_key(PLACEHOLDER_LABEL) => {
                    cluster.check_no_volume_change(target).await?;
                    Self::Begin(NextData::Repository(
                        FetchPlan::new(cluster, &application, target, original, run).await?,
                    ))
                }
                _ => Self::Create(Creation::new(cluster, target, original, run).await?),
            },
            AppAction::Undo { run } => {
                Self::Begin(NextData::Replaced(cluster.data_for_undo(target, run).await?))
            }
            AppAction::Cancel => Self::CleanUp(Vec::new()),
            AppAction::DeleteReplaced => Self::CleanUp(cluster.data_for_deletion(target).await?),
        })
    }

    fn overview<'b>(&'b self, cluster: &Cluster<'_>, request: &'b AppRequest<'_>) -> Overview<'b> {
        let application = request.target.as_str();
        let removes_leftovers = cluster.has_leftovers() || matches!(request.action, AppAction::Cancel);
        let common = Overview { application, removes_leftovers, ..Overview::default() };
        match self {
            Self::Begin(NextData::Snapshots(plan)) => Overview { removes_leftovers, ..plan.overview() },
            Self::Begin(NextData::Repository(plan)) => Overview { removes_leftovers, ..plan.overview() },
            Self::Create(creation) => creation.overview(),
            Self::Begin(NextData::Replaced(returned)) => Overview { returned, ..common },
            Self::Finish { restore, .. } => {
                Overview { finishes: Some(&restore.run), removes_leftovers: false, ..common }
            }
            Self::CleanUp(deleted) => Overview { deleted, ..common },
        }
    }

    async fn run(self, confirmed: &Confirmed<'_>, request: &AppRequest<'_>) -> Result<Option<RestoredApp>> {
        let cluster = &mut Cluster::read(confirmed.operation).await?;
        match self {
            Self::Begin(data) => begin(cluster, confirmed, request, &data).boxed_local().await,
            Self::Create(creation) => {
                let volumes = creation.create(cluster, confirmed).boxed_local().await?;
                Ok(Some(RestoredApp {
                    application: request.target.clone(),
                    volumes,
                    ..RestoredApp::default()
                }))
            }
            Self::Finish { restore, switch } => {
                let restored = finish(cluster, confirmed, restore, switch).boxed_local().await?;
                Ok(Some(RestoredApp { was_interrupted: true, ..restored }))
            }
            Self::CleanUp(deleted) => {
                cancel(cluster, confirmed).boxed_local().await?;
                delete(cluster, confirmed, &deleted).await?;
                Ok(Some(RestoredApp {
                    application: request.target.clone(),
                    deleted,
                    ..RestoredApp::default()
                }))
            }
        }
    }
}

/// Runs a whole restore. If the copies cannot be made, removes all that the restore has made.
async fn begin(
    cluster: &mut Cluster<'_>,
    confirmed: &Confirmed<'_>,
    request: &AppRequest<'_>,
    data: &NextData<'_>,
) -> Result<Option<RestoredApp>> {
    let operation = confirmed.operation;
    let restore = request.repeats(&cluster.observed).unwrap_or_else(|| AppRestore {
        run: AppRestore::run_at(operation.client.now()),
        request: request.digest(),
        application: request.target.clone(),
        switch: None,
    });
    let prepared = prepare(cluster, confirmed, &restore, data).boxed_local().await;
    if let Ok(Some(switch)) = prepared {
        return finish(cluster, confirmed, restore, switch).boxed_local().await.map(Some);
    }
    let target = &request.target;
    operation.command.note("no application was stopped, and no volume was changed");
    if matches!(data, NextData::Snapshots(plan) if plan.overview().deploys)
        && matches!(cluster.find_application(target).await, Ok(Some(_)))
    {
        operation.command.note(&format!(
            "{target} stays deployed without instances, until the same command gives it its data"
        ));
    }
    if cancel(cluster, confirmed).boxed_local().await.is_err() {
        operation.command.note(&format!(
            "a temporary disk can be left. Run the same command again, or `mesostack restore --app {target} --cancel`"
        ));
    }
    prepared.map(|_| None)
}

/// Puts the next data beside the volumes. Returns `None` if the user does not want the data that was found.
async fn prepare(
    cluster: &mut Cluster<'_>,
    confirmed: &Confirmed<'_>,
    restore: &AppRestore,
    data: &NextData<'_>,
) -> Result<Option<VolumeSwitch>> {
    if cluster.has_leftovers() {
        let needed = match data {
            NextData::Snapshots(plan) => plan.snapshot_ids(),
            NextData::Repository(_) | NextData::Replaced(_) => BTreeSet::new(),
        };
        cluster.remove_leftovers(confirmed, &needed).await?;
    }
    cluster.record(confirmed, restore).await?;
    let run = &restore.run;
    let volumes: Vec<PersistentVolume> = match data {
        NextData::Snapshots(plan) => match plan.copy(cluster, confirmed, run).boxed_local().await? {
            Some(transfers) => transfers.into_iter().map(|transfer| transfer.to).collect(),
            None => return Ok(None),
        },
        NextData::Repository(plan) => plan.fetch(cluster, confirmed, run).boxed_local().await?,
        NextData::Replaced(replaced) => {
            for ReplacedData { restore: earlier_run, volume } in replaced {
                let change = VolumeChange::ChooseReplaced { run, volume: &volume.id, earlier_run };
                cluster.change_volumes(&volume.agent, change).await?;
            }
            replaced.iter().map(|data| data.volume.clone()).collect()
        }
    };
    cluster.resume_policies(confirmed).await?;
    // A copy can take hours, and the lease does not keep anybody from changing the application.
    cluster.check_no_volume_change(&restore.application).await?;
    let application = cluster.application(&restore.application).await?;
    application.check()?;
    if volumes.iter().any(|volume| !application.volumes.contains(volume)) {
        return Err(Refused::VolumesChanged { application: application.spec.id }.into());
    }
    let instances = awaiting::awaited_instances(&application.spec).unwrap_or(application.spec.wanted);
    Ok(Some(VolumeSwitch { instances, volumes: volumes.len() }))
}

/// Records that the copies are complete, and gives them to the application.
async fn finish(
    cluster: &mut Cluster<'_>,
    confirmed: &Confirmed<'_>,
    mut restore: AppRestore,
    switch: VolumeSwitch,
) -> Result<RestoredApp> {
    restore.switch = Some(switch);
    cluster.record(confirmed, &restore).await?;
    let AppRestore { run, application, .. } = restore.clone();
    confirmed.operation.command.note(&format!(
"the data of the restore {run} is ready. If this command is interrupted, {application} can stay stopped until you run it again"
));
    let finished = switch::finish(cluster, confirmed, &restore, switch).boxed_local().await;
    Ok(RestoredApp { application, restore: Some(run), volumes: finished?, ..RestoredApp::default() })
}

/// Removes the temporary disks, the copies and the record of a restore that has changed no volume.
async fn cancel(cluster: &mut Cluster<'_>, confirmed: &Confirmed<'_>) -> Result<()> {
    cluster.observed = confirmed.operation.observe_existing().await?;
    cluster.resume_policies(confirmed).await?;
    let had_leftovers = cluster.has_leftovers();
    cluster.remove_leftovers(confirmed, &BTreeSet::new()).await?;
    // An agent that still expects a temporary disk would not mount its data disk after a reboot. So the record stays until it answers.
    let mounts_disk = |agent: &&String| {
        cluster.observed.machine(agent).is_some() && cluster.observed.mounted_data_disk(agent).is_some()
    };
    for agent in cluster.agents().iter().filter(|agent| had_leftovers && mounts_disk(agent)) {
        cluster.change_volumes(agent, VolumeChange::ForgetDisk).await?;
    }
    cluster.end_record(confirmed).await
}

async fn delete(cluster: &Cluster<'_>, confirmed: &Confirmed<'_>, replaced: &[ReplacedData]) -> Result<()> {
    with_steps(confirmed, async |steps| {
        for ReplacedData { restore, volume } in replaced {
            let change = VolumeChange::DeleteReplaced { run: restore, volume: &volume.id };
            let step = format!("delete the data that {restore} has taken out of the {volume}");
            steps.run(&step, cluster.change_volumes(&volume.agent, change).boxed_local(), |()| None).await?;
        }
        Ok(())
    })
    .await
}
