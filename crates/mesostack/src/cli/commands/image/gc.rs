//! `mesostack image gc`: removes resources of interrupted builds.

use std::fmt::Write;

use cloudstack::Client;
use jiff::Timestamp;
use mesostack_image::{
    build::BuildId,
    leftover::{self, Leftovers, Selection},
};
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
    let builds = leftover::find_in_zone(&client, &document.spec.cloud.zone)
        .await
        .context("could not search for resources of earlier builds")?;
    if builds.is_empty() {
        check_zone(&client, &document).await?;
    }
    let Selection { to_remove, maybe_running } = Selection::of(builds, build.as_ref(), now);
    for left in &maybe_running {
        run.print_note(&format!("kept: {}", kept_reason(left)));
    }
    if run.is_dry_run {
        let builds = to_remove.iter().map(|left| {
            json!({ "id": left.build, "resources": left.things.iter().map(ToString::to_string).collect::<Vec<_>>() })
        });
        run.print_answer(&json!({ "builds": builds.collect::<Vec<_>>() }), || {
            if to_remove.is_empty() { "nothing to remove".to_owned() } else { describe(&to_remove) }
        })?;
        return Ok(Exit::of_preview(!to_remove.is_empty()));
    }
    if to_remove.is_empty() {
        run.print_result(&json!({ "removed": [], "later": [] }), || "nothing to remove".to_owned())?;
        return Ok(Exit::Done);
    }
    run.print_note(&describe(&to_remove));
    if !confirmation.confirm(run, "Remove all of these?").await? {
        run.print_note("nothing was removed");
        return Ok(Exit::Failed);
    }
    let later = remove_all(run, &client, &to_remove, deadline).await?;
    let removed: Vec<_> = to_remove.iter().map(|left| &left.build).collect();
    run.print_result(&json!({ "removed": removed, "later": later }), || {
        let rest = if later.is_empty() { "" } else { ", except for resources that are removed later" };
        format!("removed the resources of {}{rest}", counted(to_remove.len(), "build"))
    })?;
    Ok(Exit::Done)
}

/// Removes the resources of builds, and shows the progress. Returns the remarks on resources that can only be removed later.
async fn remove_all(
    run: &Run,
    client: &Client,
    builds: &[Leftovers],
    deadline: Instant,
) -> miette::Result<Vec<String>> {
    let listener = run.progress.listener();
    listener.on_event(Event::PhaseStarted { phase: PHASE.to_owned(), steps: builds.len() });
    let mut later = Vec::new();
    for left in builds {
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
        let removed = run.until_interrupted(leftover::remove(client, &left.build, deadline, waits)).await?;
        let removed = removed.context("could not remove everything")?;
        if let Err(error) = left.build.forget_key(&key_directory(&run.options)) {
            run.print_note(&format!("the key of build {} could not be removed: {error}", left.build));
        }
        let detail = removed.remark();
        later.extend(detail.clone());
        listener.on_event(Event::Done { work, detail, took: started.elapsed() });
    }
    Ok(later)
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

fn describe(to_remove: &[Leftovers]) -> String {
    let mut text = String::new();
    for left in to_remove {
        let _ = writeln!(text, "resources of {}:", title(left));
        for thing in &left.things {
            let _ = writeln!(text, "  - {thing}");
        }
    }
    text.trim_end().to_owned()
}
