//! The waits of `mesostack apps` for the changes in which the masters give an application new volumes with the same data.

use std::time::Duration;

use jiff::Timestamp;
use mesostack_apps::{Client, PlannedCalls};
use mesostack_messages::wait::{Check, Deadline, try_poll};
use mesostack_node::volume_changes::{GivenUp, Patience, Phase, VolumeReport};

use super::{TIMEOUT, print_deploying};
use crate::cli::{
    arguments::ChangeOptions,
    run::Run,
    terminal::report::{Interrupted, UserError},
};

const INTERVAL: Duration = Duration::from_millis(300);
const CONTINUES: &str = "the masters continue the change of the persistent volumes, and `mesostack status` says if it needs your help";

/// Waits for the changes that earlier commands have begun for these ids. Returns false if the user has declined a question.
///
/// `--force` cancels a change that still copies. With `destroy_volumes`, it offers to give up the data that an overdue change waits for.
pub(super) async fn await_earlier(
    run: &Run,
    client: &mut Client,
    ids: &[String],
    options: ChangeOptions,
    destroy_volumes: bool,
) -> miette::Result<bool> {
    for mut change in run.until_interrupted(client.unfinished_volume_changes(ids)).await? {
        if change.phase == Phase::Copying && run.is_dry_run {
            continue;
        }
        run.print_note(&format!(
            "an earlier command changes the persistent volumes of {}: {change}",
            change.id
        ));
        if options.force && !run.is_dry_run {
            let gives_up_data = destroy_volumes && change.is_overdue(Timestamp::now());
            let question = format!(
                "Give each instance of {} whose agent does not answer with its data empty volumes?",
                change.id
            );
            if gives_up_data && !options.confirmation.confirm(run, &question).await? {
                return Ok(false);
            }
            let what = if gives_up_data { GivenUp::LostInstances } else { GivenUp::Copy };
            change = run.within(TIMEOUT, client.give_up_volume_change(&change.id, what)).await?;
        }
        follow(run, client, change).await?;
    }
    Ok(true)
}

/// Carries out the part of a plan that is the masters' work, one application after another.
pub(super) async fn carry_out(run: &Run, client: &mut Client, planned: &PlannedCalls) -> miette::Result<()> {
    for id in &planned.given_up {
        let change = run.run_to_completion(client.give_up_volume_change(id, GivenUp::Application)).await??;
        follow(run, client, change).await?;
    }
    for plan in planned.new_reservations() {
        let change = run.run_to_completion(client.begin_volume_change(plan)).await??;
        if let Some(failure) = follow(run, client, change).await?.failure() {
            let help = format!(
                "the masters have kept or brought back its earlier definition with its data, unless somebody has removed it. \
                 `mesostack apps show {}` shows its tasks",
                plan.id
            );
            return Err(UserError::new(
                format!("{} has not got the new definition: {failure}", plan.id),
                help,
            )
            .into());
        }
    }
    Ok(())
}

/// Waits until a change is finished, or for Ctrl-C. Returns the last report.
async fn follow(run: &Run, client: &mut Client, mut change: VolumeReport) -> miette::Result<VolumeReport> {
    let limit = run.options.deadline.map(|given| run.deadline(given));
    let mut patience = Patience::default();
    let mut shown = String::new();
    let check = async || -> miette::Result<_> {
        match client.volume_changes().await {
            Ok(all) => {
                let own = all.into_iter().find(|one| one.run == change.run);
                change = own.ok_or_else(|| replaced(&change.id))?;
            }
            Err(_) => client.reconnect().await,
        }
        if change.phase.is_finished() {
            return Ok(Check::Done(change.clone()));
        }
        let line = format!("{}: {change}", change.id);
        if line != shown {
            print_deploying(run, &line)?;
            shown = line;
        }
        let late = UserError::new(format!("the change has not ended in time: {shown}"), CONTINUES);
        let time = limit.unwrap_or(patience.after(&change));
        Ok(Check::Again {
            pause: INTERVAL,
            waits_for: String::new(),
            deadline: Deadline::At { time, result: Err(late.into()) },
        })
    };
    let followed = run.stop.run_until_cancelled(try_poll(check)).await;
    followed.ok_or_else(|| Interrupted::with_advice(CONTINUES))?
}

fn replaced(id: &str) -> UserError {
    UserError::new(
        format!("somebody else has changed the persistent volumes of {id} meanwhile"),
        "run the command again",
    )
}
