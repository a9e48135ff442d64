//! `mesostack heal`: repairs the cluster, once or whenever a node breaks.

mod ping;
mod unit;

use mesostack_config::Document;
use mesostack_messages::{counted, events::Event};
use mesostack_node::Problem;
use mesostack_operations::commands::heal::{HealOverview, Healed, given_up_text, new_healer};
use serde::Serialize;

use crate::cli::{
    arguments::Heal,
    run::Run,
    terminal::{Terminal, advice::advice_text},
    usage::exit::Exit,
};

/// The result of the command.
#[derive(Serialize)]
struct Answer<'a> {
    #[serde(flatten)]
    healed: &'a Healed,
    lost_volumes: Option<&'a [Problem]>,
}

pub(super) async fn heal(run: &Run, arguments: Heal) -> miette::Result<Exit> {
    if arguments.unit {
        return unit::print_unit(run);
    }
    let receiver = if arguments.watch { ping::Receiver::of_environment()? } else { None };
    let terminal = Terminal::open(run, arguments.options).await?;
    let operation = terminal.operation("heal");
    let mut healer = terminal.cluster.explain_missing_key(run, new_healer(operation.clone())).await?;
    if arguments.watch {
        let question = "Watch the cluster, and repair it without further questions?";
        if !arguments.options.confirmation.confirm(run, question).await? {
            return Ok(Exit::Failed);
        }
        if let Some(receiver) = receiver {
            let listener = run.progress.listener();
            let warn = move |message| listener.on_event(Event::Warning { message });
            // The task ends with the healer.
            tokio::spawn(receiver.follow(healer.reports(), warn));
        }
        healer.watch(&|| Ok(Document::read(&run.options.file, run.local_files)?)).await?;
        return Ok(Exit::Done);
    }
    let preview = healer.preview().await?;
    let overview = &preview.overview;
    let preview_text =
        || text(overview, &preview.disks_to_restore) + &lost_text(preview.lost_volumes.as_deref());
    if run.is_dry_run {
        let scaling =
            preview.scaling.iter().map(|verdict| format!("\nscaling: {verdict}")).collect::<String>();
        run.print_answer(&preview, || preview_text() + &scaling)?;
        return Ok(if overview.repairs.is_empty() { exit(overview.healthy) } else { Exit::Changes });
    }
    run.print_event("repairs", &preview, preview_text)?;
    if !overview.repairs.is_empty() && !operation.confirm("Repair the cluster?").await? {
        return Ok(Exit::Failed);
    }
    let healed = match healer.without_work(overview) {
        Some(healed) => healed,
        None => healer.repair_all().await?,
    };
    let lost_volumes =
        if healed.repairs.is_empty() { preview.lost_volumes } else { healer.lost_volumes().await };
    let lost_volumes = lost_volumes.as_deref();
    run.print_result(&Answer { healed: &healed, lost_volumes }, || {
        match (healed.healthy, healed.repairs.len()) {
            (true, 0) => String::new(),
            (true, count) => format!(
                "the cluster is healthy after {}{}",
                counted(count, "repair"),
                lost_text(lost_volumes)
            ),
            (false, _) => {
                format!("the cluster is not healthy: `mesostack status` shows why{}", lost_text(lost_volumes))
            }
        }
    })?;
    Ok(exit(healed.healthy))
}

fn lost_text(volumes: Option<&[Problem]>) -> String {
    let Some(volumes @ [_, ..]) = volumes else { return String::new() };
    format!(
        "\n`heal` cannot bring these volumes back, so their instances stay down:\n{}",
        advice_text(volumes).trim_end()
    )
}

fn exit(is_healthy: bool) -> Exit {
    if is_healthy { Exit::Done } else { Exit::Unhealthy }
}

/// Formats the repairs. The `disks_to_restore` are shown only once, with the nodes that are not repaired.
fn text(overview: &HealOverview, disks_to_restore: &[Problem]) -> String {
    let mut lines = overview.repairs.iter().map(|repair| format!("  {repair}")).collect::<Vec<_>>();
    if !overview.repairs.is_empty() {
        let is_shared = overview.problems.iter().any(|problem| problem.cause.is_in_shared_data());
        let exception = if is_shared { ", unless the cause lies in the masters' data" } else { "" };
        lines.push(format!("A node that stays broken gets a new virtual machine{exception}."));
    }
    if !overview.given_up.is_empty() {
        lines.push(given_up_text(&overview.given_up));
    }
    let mut problems = overview.problems.clone();
    problems.retain(|problem| !disks_to_restore.contains(problem));
    // The repairs take the place of the problems that they can end.
    problems.retain(|problem| overview.repairs.is_empty() || problem.cause.is_in_shared_data());
    if !problems.is_empty() {
        lines.push(advice_text(&problems).trim_end().to_owned());
    }
    if lines.is_empty() {
        lines.push("the cluster is healthy".to_owned());
    }
    if overview.differs_from_file {
        lines.push(
            "The cluster differs from the file, and `heal` does not change that. `mesostack plan` shows the differences, \
             and `mesostack apply` makes the cluster match the file."
                .to_owned(),
        );
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use mesostack_node::{Cause, ExitReason, Exits, Unit};
    use mesostack_operations::commands::heal::Repair;

    use super::*;

    #[test]
    fn a_cause_in_the_masters_data_is_shown_beside_restarts() {
        let unit = Unit::Marathon.name().to_owned();
        let exits = Exits { unit, count: 1, minutes: 1, log_line: None, reason: ExitReason::TooManyVersions };
        let overview = HealOverview {
            repairs: vec![Repair::Restart([("master-1".parse().unwrap(), [Unit::Marathon].into())].into())],
            problems: vec![Problem::of("master-2", Cause::KeepsExiting(exits))],
            ..HealOverview::default()
        };
        let shown = text(&overview, &[]);
        assert!(
            shown.contains("`mesostack apply`") && shown.contains("new virtual machine, unless"),
            "{shown}"
        );
    }

    #[test]
    fn a_next_step_is_shown_once() {
        let problems = ["master-2", "master-3"].map(|node| Problem::of(node, Cause::MachineMissing));
        let overview = HealOverview { problems: problems.into(), ..HealOverview::default() };
        assert_eq!(
            text(&overview, &[]),
            "! master-2 has no virtual machine\n! master-3 has no virtual machine\n  \
             next: `mesostack heal` creates it again once the cloud has expunged its earlier machine"
        );
    }
}
