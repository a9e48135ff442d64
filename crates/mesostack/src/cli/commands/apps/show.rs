//! `mesostack apps show`: the state, the tasks and the versions of an application or a pod.

use std::fmt::Write;

use mesos::RunSpec;
use mesostack_apps::{Client, Task, Version, yaml_text};
use mesostack_messages::first_few;
use serde_json::json;

use super::{Opened, TIMEOUT, list, schedules, snapshots::SavedVolumes, tasks};
use crate::cli::{run::Run, terminal::table::table, usage::exit::Exit};

/// Largest number of ended tasks, and of versions, in the text.
const MAX_EARLIER: usize = 5;
/// The text that `group_filter/variables.py` puts in place of a value.
const HIDDEN_VALUE: &str = "(hidden)";

pub(super) async fn show_definition(run: &Run, client: &Client, of: &RunSpec) -> miette::Result<Exit> {
    let definition = run.within(TIMEOUT, client.definition(of)).await?;
    run.print_answer(&definition, || format!("{definition:#}"))?;
    warn_of_hidden_values(run, &definition);
    Ok(Exit::Done)
}

pub(super) async fn show_yaml(run: &Run, client: &Client, of: &RunSpec) -> miette::Result<Exit> {
    let (definition, differences) = run.within(TIMEOUT, client.short_definition(of)).await?;
    run.print_answer(&definition, || yaml_text(&definition))?;
    warn_of_hidden_values(run, &definition);
    for difference in differences {
        run.warn(format!("if this definition is deployed by itself, Marathon changes {difference}"));
    }
    Ok(Exit::Done)
}

fn warn_of_hidden_values(run: &Run, definition: &serde_json::Value) {
    if definition.to_string().contains(HIDDEN_VALUE) {
        run.warn(format!(
            "a read-only login gets {HIDDEN_VALUE} for the values of variables, so do not deploy this text"
        ));
    }
}

pub(super) async fn show(run: &Run, opened: &Opened, of: &RunSpec) -> miette::Result<Exit> {
    let client = &opened.client;
    let (listed, tasks, versions, problem) = tokio::try_join!(
        list::read(run, opened, Some(of)),
        tasks(run, client, of, None),
        run.within(TIMEOUT, client.versions(of, |_, _| false)),
        run.within(TIMEOUT, client.problem(of)),
    )?;
    let saved = if of.needs.is_resident { SavedVolumes::read(run, opened).await? } else { None };
    let points = saved.as_ref().and_then(|saved| saved.restore_points(&of.id));
    let known = tasks.iter().map(|Task { name, host, on_agent, .. }| json!({ "name": name, "id": on_agent.id, "host": host, "state": on_agent.state }));
    let answer = json!({
        "application": listed.first(), "problem": problem, "tasks": known.collect::<Vec<_>>(), "versions": versions,
        "snapshots": points, "volumes": saved.as_ref().map(|saved| saved.of(&of.id)),
    });
    run.print_answer(&answer, || {
        let mut text = list::text(&listed);
        if let Some(problem) = &problem {
            let _ = write!(text, "\n! {problem}\n  next: {}", problem.next_step());
        }
        let schedule = listed.first().and_then(|one| one.schedule.as_ref());
        let mut parts = vec![
            text,
            schedule.map_or_else(|| tasks_text(&tasks), schedules::runs_text),
            versions_text(&versions),
        ];
        parts.extend(saved.as_ref().map(|saved| saved.text(&of.id)));
        parts.join("\n\n")
    })?;
    Ok(Exit::Done)
}

/// Formats the tasks that run, and then those that have ended last.
fn tasks_text(tasks: &[Task]) -> String {
    let ended = tasks.iter().rev().filter(|task| !task.on_agent.is_active).take(MAX_EARLIER);
    let rows = tasks.iter().filter(|task| task.on_agent.is_active).chain(ended).map(|task| {
        [task.name.clone(), task.host.clone(), task.on_agent.state.trim_start_matches("TASK_").to_lowercase()]
    });
    table(["TASK", "AGENT", "STATE"], &rows.collect::<Vec<_>>())
}

/// Formats the newest version of each definition.
fn versions_text(versions: &[Version]) -> String {
    let newest = versions.chunk_by(|one, other| one.json == other.json).map(|same| &same[0]);
    let rows = newest.take(MAX_EARLIER).map(|Version { version, differences, .. }| {
        let fields = differences.iter().map(|one| super::logs::printable(&one.field)).collect::<Vec<_>>();
        [version.clone(), if fields.is_empty() { "nothing".to_owned() } else { first_few(&fields, 4) }]
    });
    table(["VERSION", "DIFFERS FROM THE PRESENT DEFINITION IN"], &rows.collect::<Vec<_>>())
}
