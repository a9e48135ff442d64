//! `mesostack zone logs`, `snapshot` and `reset`.

use std::time::Instant;

use devcloud::host::{self, SnapshotName, ZoneName};
use serde_json::json;

use super::{Zone, host_folders};
use crate::cli::{
    run::Run,
    terminal::{progress::readable, report::ErrorContext},
    usage::exit::Exit,
};

/// Prints the last lines of the zone's log.
pub(super) fn logs(run: &Run, zone: &ZoneName, lines: usize) -> miette::Result<Exit> {
    let path = host::log(&host_folders()?, zone).context("could not find the log of the zone")?;
    let text = std::fs::read(&path).context(format!("could not read {}", path.display()))?;
    let text = String::from_utf8_lossy(&text);
    let all: Vec<&str> = text.lines().collect();
    let last = &all[all.len().saturating_sub(lines)..];
    run.print_answer(&json!({ "file": path, "lines": last }), || last.join("\n"))?;
    Ok(Exit::Done)
}

/// Saves the state of a zone.
pub(super) async fn snapshot(run: &Run, zone: &ZoneName, snapshot: &SnapshotName) -> miette::Result<Exit> {
    let kept = run.run_to_completion(host::snapshot(&host_folders()?, zone, snapshot)).await?;
    kept.context(format!("the snapshot of zone {zone} was not saved"))?;
    run.print_result(&json!({ "zone": zone.as_str(), "snapshot": snapshot.to_string() }), || {
        format!("saved snapshot {snapshot} of zone {zone}; `mesostack zone reset --name {zone} {snapshot}` restores it")
    })?;
    Ok(Exit::Done)
}

/// Resets a zone to a snapshot, or to its first state.
pub(super) async fn reset(
    run: &Run,
    zone: &ZoneName,
    snapshot: Option<&SnapshotName>,
) -> miette::Result<Exit> {
    let started = Instant::now();
    let places = host_folders()?;
    // An interrupted reset could leave the zone without its process, so it always runs to its end.
    let reset = run.run_to_completion(host::reset(&places, zone, snapshot)).await?;
    let status = reset.context(format!("zone {zone} was not reset"))?;
    run.print_result(&Zone::of(&places, status)?, || {
        let now = match snapshot {
            None => "reset to its first state, with the same keys".to_owned(),
            Some(snapshot) => format!("reset to snapshot {snapshot}, including its keys"),
        };
        format!("zone {zone} is {now} ({})", readable(started.elapsed()))
    })?;
    Ok(Exit::Done)
}
