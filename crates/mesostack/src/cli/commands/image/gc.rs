//! `mesostack image gc`: removes resources of interrupted builds.

use std::fmt::Write;

use jiff::Timestamp;
use mesostack_image::{build::BuildId, leftover, leftover::Leftovers};
use mesostack_messages::{
    counted,
    events::{Event, Work},
};
use serde_json::json;
use tokio::time::Instant;

use super::{REMOVAL_TIMEOUT, key_directory};
use crate::cli::{
    arguments::Confirmation,
    cloud::{check_zone, connect},
    run::Run,
    terminal::report::ErrorContext,
    usage::exit::Exit,
};

const PHASE: &str = "gc";

pub(super) async fn gc(
    run: &Run,
    build: Option<BuildId>,
    confirmation: Confirmation,
) -> miette::Result<Exit> {
    let document = run.read_file()?;
    let deadline = run.deadline(REMOVAL_TIMEOUT);
    let client = connect(run, &document).await?;
    let now = Timestamp::now();
    let mut found =
        leftover::find(&client).await.context("could not search for resources of earlier builds")?;
    found.retain(|left| left.is_in(&document.spec.cloud.zone));
    if found.is_empty() {
        check_zone(&client, &document).await?;
    }
    let (dead, alive): (Vec<_>, Vec<_>) = match &build {
        Some(wanted) => (found.into_iter().filter(|left| left.build == *wanted).collect(), Vec::new()),
        None => found.into_iter().partition(|left| left.has_expired(now)),
    };
    for left in &alive {
        run.print_note(&format!("kept: {}", kept_reason(left)));
    }
    if run.is_dry_run {
        let builds = dead.iter().map(|left| {
            json!({ "id": left.build, "resources": left.things.iter().map(ToString::to_string).collect::<Vec<_>>() })
        });
        run.print_answer(&json!({ "builds": builds.collect::<Vec<_>>() }), || {
            if dead.is_empty() { "nothing to remove".to_owned() } else { describe(&dead) }
        })?;
        return Ok(Exit::of_preview(!dead.is_empty()));
    }
    if dead.is_empty() {
        run.print_result(&json!({ "removed": [], "later": [] }), || "nothing to remove".to_owned())?;
        return Ok(Exit::Done);
    }
    run.print_note(&describe(&dead));
    if !confirmation.confirm(run, "Remove all of these?").await? {
        run.print_note("nothing was removed");
        return Ok(Exit::Failed);
    }
    let listener = run.progress.listener();
    listener.on_event(Event::PhaseStarted { phase: PHASE.to_owned(), steps: dead.len() });
    let mut later = Vec::new();
    for left in &dead {
        let work = Work::new(format!("remove {}", title(left)));
        let started = Instant::now();
        listener.on_event(Event::Started { phase: PHASE.to_owned(), work: work.clone() });
        let waits = |thing: &leftover::LeftoverResource| {
            listener.on_event(Event::Waiting {
                work: work.clone(),
                node: None,
                waits_for: format!("the removal of {thing}"),
            });
        };
        // Each poll finds the remaining resources again, so the removal can be interrupted at any point.
        let removed = run.until_interrupted(leftover::remove(&client, &left.build, deadline, waits)).await?;
        let removed = removed.context("could not remove everything")?;
        if let Err(error) = left.build.forget_key(&key_directory(&run.options)) {
            run.print_note(&format!("the key of build {} could not be removed: {error}", left.build));
        }
        let detail = removed.remark();
        later.extend(detail.clone());
        listener.on_event(Event::Done { work, detail, took: started.elapsed() });
    }
    let removed: Vec<_> = dead.iter().map(|left| &left.build).collect();
    run.print_result(&json!({ "removed": removed, "later": later }), || {
        let rest = if later.is_empty() { "" } else { ", except for resources that are removed later" };
        format!("removed the resources of {}{rest}", counted(dead.len(), "build"))
    })?;
    Ok(Exit::Done)
}

fn kept_reason(left: &Leftovers) -> String {
    let until = match left.expires_at() {
        Some(dead_by) => format!("until {}", dead_by.strftime("%Y-%m-%d %H:%M UTC")),
        None => "its age is unknown".to_owned(),
    };
    let title = title(left);
    let build = &left.build;
    format!(
        "{title} may still be running ({until}). If it is not, remove its resources with `mesostack image gc --build {build}`"
    )
}

fn title(left: &Leftovers) -> String {
    let holder = left.holder.as_deref().map(|holder| format!(" of {holder}")).unwrap_or_default();
    format!("build {}{holder}", left.build)
}

fn describe(dead: &[Leftovers]) -> String {
    let mut text = String::new();
    for left in dead {
        let _ = writeln!(text, "resources of {}:", title(left));
        for thing in &left.things {
            let _ = writeln!(text, "  - {thing}");
        }
    }
    text.trim_end().to_owned()
}
