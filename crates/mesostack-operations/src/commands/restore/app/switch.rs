//! The second half of a restore: the application stops, the complete copies take the place of its volumes, and the application starts.
//!
//! This half needs only the record and the folders on the agents, so any later run can finish it.

use futures::{FutureExt, future::try_join_all};
use mesos::RunSpec;
use mesostack_backup::Change;
use mesostack_cluster::{AppRestore, PersistentVolume, VolumeSwitch};
use mesostack_messages::events::Steps;
use mesostack_node::marathon_definition::cleaned;
use mesostack_node::{MAX_TASK_FAILURES, Stability, VolumeChange};
use miette::{Diagnostic, Result};
use tokio::time::Instant;

use super::{
    awaiting,
    cluster::{Cluster, agents_of, with_steps},
    launches::Launches,
    marathon::Application,
};
use crate::change::Confirmed;

/// A restore that has begun to change the application, and has not reached its goal.
#[derive(Debug, thiserror::Error, Diagnostic)]
enum Failure {
    #[error("the tasks of {application} have not ended in time, so the restore is unfinished")]
    #[diagnostic(help("`mesostack status` shows whether an agent is away. Then run the same command again"))]
    NotStopped { application: String },

    #[error("the restore of {application} was given up, since Marathon no longer has that application")]
    #[diagnostic(help("run the command again for a new restore"))]
    Removed { application: String },

    #[error(
        "only {restored} of {planned} volumes of {application} have got their data, since a volume or its disk was replaced meanwhile"
    )]
    #[diagnostic(help("run the command again for a new restore"))]
    Incomplete { application: String, restored: usize, planned: usize },

    #[error(
        "the volumes of {application} have got the data, but Marathon has started an instance on a new, empty volume"
    )]
    #[diagnostic(help(
        "`mesostack apps show {application}` shows the tasks. With one more instance, Marathon uses the restored volume too"
    ))]
    NewVolume { application: String },
}

/// A finished restore after which the application does not run.
#[derive(Debug, thiserror::Error, Diagnostic)]
#[error("{application} has got the data, but its tasks are not ready")]
#[diagnostic(help("`mesostack restore --app {application} --undo {run}` puts the earlier data back"))]
pub struct NotReady {
    pub application: String,
    /// The id of the restore.
    pub run: String,
}

/// Finishes a restore whose copies are complete, and removes its record. Returns the volumes that have got other data.
pub(super) async fn finish(
    cluster: &Cluster<'_>,
    confirmed: &Confirmed<'_>,
    restore: &AppRestore,
    switch: VolumeSwitch,
) -> Result<Vec<PersistentVolume>> {
    let application = restore.application.clone();
    let Some(before) = cluster.find_application(&application).await? else {
        cluster.change_where_possible(&cluster.agents(), VolumeChange::DiscardCopies).await;
        cluster.end_record(confirmed).await?;
        return Err(Failure::Removed { application }.into());
    };
    let agents = agents_of(&before.volumes);
    let switching = with_steps(confirmed, async |steps| {
        swap(cluster, steps, restore, &agents).await?;
        let starting = start(cluster, &application, switch.instances).boxed_local();
        steps
            .run(&format!("start {application}"), starting, |ready| {
                ready.is_none().then(|| "not ready".to_owned())
            })
            .await
    });
    let ready = switching.await?;
    let replaced = cluster.replaced_data(&application, &agents).await?;
    cluster.change_where_possible(&agents, VolumeChange::DiscardCopies).await;
    cluster.end_record(confirmed).await?;

    let Some(Application { mut volumes, .. }) = ready else {
        return Err(NotReady { application, run: restore.run.clone() }.into());
    };
    if volumes.iter().any(|volume| !before.volumes.contains(volume)) {
        return Err(Failure::NewVolume { application }.into());
    }
    volumes
        .retain(|volume| replaced.iter().any(|data| data.restore == restore.run && data.volume == *volume));
    if volumes.len() < switch.volumes {
        return Err(
            Failure::Incomplete { application, restored: volumes.len(), planned: switch.volumes }.into()
        );
    }
    Ok(volumes)
}

/// Stops the application and puts the copies into its volumes, unless an interrupted run has done that.
async fn swap(cluster: &Cluster<'_>, steps: &Steps, restore: &AppRestore, agents: &[String]) -> Result<()> {
    let AppRestore { run, application, .. } = restore;
    let directories =
        try_join_all(agents.iter().map(|agent| cluster.work_directory(agent, application))).await?;
    if directories.iter().flat_map(|directory| &directory.copies).all(|copy| copy.run != *run) {
        return Ok(());
    }
    steps.run(&format!("stop {application}"), stop(cluster, application).boxed_local(), |()| None).await?;
    let swapping = async {
        try_join_all(agents.iter().map(|agent| cluster.change_volumes(agent, VolumeChange::Swap { run })))
            .await?;
        // A task that somebody has started in the last moments would still use the replaced data.
        stop(cluster, application).await
    };
    steps.run("put the data into the volumes", swapping.boxed_local(), |()| None).await
}

async fn stop(cluster: &Cluster<'_>, id: &str) -> Result<()> {
    cluster.scale(&cluster.application(id).await?, 0).await?;
    match cluster.await_application(id, Application::is_stopped).await? {
        Some(_) => Ok(()),
        None => Err(Failure::NotStopped { application: id.to_owned() }.into()),
    }
}

/// Gives the application its instances back, unless it has some. Returns `None` if the tasks do not stay ready.
async fn start(cluster: &Cluster<'_>, id: &str, instances: u32) -> Result<Option<Application>> {
    let application = cluster.application(id).await?;
    if awaiting::awaited_instances(&application.spec).is_some() {
        let RunSpec { kind, id, .. } = application.spec.clone();
        let present = cleaned(cluster.definition(&application.spec).await?);
        let definition = awaiting::started(&present, instances);
        cluster.send(&Change { kind, id, replaces: true, definition }).await?;
    } else if application.spec.wanted == 0 {
        cluster.scale(&application, instances).await?;
    }
    let mut launches = Launches::default();
    launches.observe(&application.spec);
    let mut stability = Stability::default();
    let mut is_stable = false;
    let has_ended = |now: &Application| {
        is_stable = stability.observe(&now.spec.instances, now.is_ready(), Instant::now());
        is_stable || launches.observe(&now.spec) >= instances as usize + MAX_TASK_FAILURES
    };
    let last = cluster.await_application(id, has_ended).await?;
    Ok(last.filter(|_| is_stable))
}
