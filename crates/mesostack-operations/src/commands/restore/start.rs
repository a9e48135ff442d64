//! The start of the applications and schedules that a restore holds, and the start on empty disks.

use std::collections::BTreeSet;

use futures::FutureExt;
use mesostack_backup::{Change, held};
use mesostack_cluster::{Observed, Plan};
use mesostack_config::lengthened;
use mesostack_messages::{ErrorContext, events::Steps};
use mesostack_node::MARATHON_TIMEOUT;
use miette::Result;
use serde::Serialize;
use serde_json::Value;
use tokio::time::Instant;

use super::{
    LONGEST, agents::volumes_of_all_agents, definitions::RunningMarathon, volumes::await_applications,
};
use crate::{
    change::{Confirmed, Planned, Proposal, permit},
    operation::Operation,
};

/// The applications, pods and schedules that start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Started {
    /// Name of the cluster.
    pub cluster: String,
    pub started: Vec<String>,
}

/// Starts all that a restore holds. Returns `None` if the user does not want that.
///
/// # Errors
/// Marathon does not answer, or an application with volumes does not run. The same command continues.
pub async fn start_held(operation: &Operation<'_>) -> Result<Option<Started>> {
    let starting = operation.run(&permit::RESTORE_APPLICATIONS, async |operation| {
        let observed = operation.observe_existing().await?;
        permit::RESTORE_APPLICATIONS.check_state(&observed, &operation.source)?;
        let marathon = RunningMarathon::read(operation, &observed).await?;
        let changes = starts(operation, &marathon);
        let started = Started {
            cluster: operation.desired.cluster().to_owned(),
            started: changes.iter().map(|change| change.id.clone()).collect(),
        };
        if changes.is_empty() {
            return Ok(Proposal::Done(started));
        }
        let lines = started.started.iter().map(|id| format!("  ~ {id} starts\n")).collect::<String>();
        operation.show(
            "restore_start",
            &started,
            &format!("{lines}! they have the original's secrets, so the original should no longer run"),
        )?;
        let planned = Planned::new(&operation.desired, observed, Plan::default());
        Ok(Proposal::ask(
            "Start these applications and schedules?",
            planned,
            async move |confirmed, planned| start(confirmed, &planned.observed).await.map(|()| started),
        ))
    });
    starting.await
}

fn starts(operation: &Operation<'_>, marathon: &RunningMarathon) -> Vec<Change> {
    marathon.replacements(&held::started(&marathon.present, operation.desired.cluster()))
}

/// Starts the held definitions, and waits for those with volumes.
pub(super) async fn start(confirmed: &Confirmed<'_>, observed: &Observed) -> Result<()> {
    let operation = confirmed.operation;
    let marathon = RunningMarathon::read(operation, observed).await?;
    let changes = starts(operation, &marathon);
    let sending = async |listener| {
        operation.cancellable(LONGEST, marathon.send(&Steps { phase: "restore", listener }, &changes)).await
    };
    confirmed.with_journal(sending).await?;
    await_applications(confirmed, observed, &changes.into_iter().map(|change| change.id).collect(), None)
        .await
}

/// Pauses the schedules, which could save the empty data in place of the lost data. Then lets Marathon give up each instance
/// whose volume no agent has, so that another instance starts.
pub(super) async fn start_without_data(confirmed: &Confirmed<'_>, observed: &Observed) -> Result<()> {
    let operation = confirmed.operation;
    let running = RunningMarathon::read(operation, observed).await?;
    let RunningMarathon { marathon, nodes, masters, present, .. } = &running;
    let pauses = running.replacements(&held::with_paused_schedules(present, operation.desired.cluster()));
    let soon = || Instant::now() + lengthened(MARATHON_TIMEOUT);
    let giving_up = async {
        let expected =
            marathon.instance_volumes(soon()).await.context("could not read Marathon's volumes")?;
        let agents = volumes_of_all_agents(operation, observed, &**nodes, masters).await?;
        let present = BTreeSet::from_iter(agents.iter().flat_map(|agent| &agent.volumes));
        let (kept, lost): (Vec<_>, Vec<_>) =
            expected.into_iter().partition(|volume| present.contains(&volume.id));
        let lost =
            lost.into_iter().filter(|volume| kept.iter().all(|other| other.wipe_path != volume.wipe_path));
        for path in BTreeSet::from_iter(lost.map(|volume| volume.wipe_path)) {
            marathon
                .delete_at_page::<Value>(&path, soon())
                .await
                .context("Marathon has not given up a lost volume")?;
        }
        Ok::<_, miette::Report>(())
    };
    let working = async |listener| {
        let steps = Steps { phase: "restore", listener };
        operation.cancellable(LONGEST, running.send(&steps, &pauses)).await?;
        steps
            .run("give up the lost volumes", operation.cancellable(LONGEST, giving_up).boxed_local(), |()| {
                None
            })
            .await
    };
    confirmed.with_journal(working).await?;
    if !pauses.is_empty() {
        operation.command.note("the schedules are paused. `mesostack apps resume ID` ends the pause of one");
    }
    Ok(())
}
