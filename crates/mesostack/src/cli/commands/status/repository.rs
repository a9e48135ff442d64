//! The lines about the copies in the repository.

use std::fmt::Write;

use jiff::Timestamp;
use mesostack_messages::counted;
use mesostack_node::{one_line, repository::RepositoryReport};

use crate::cli::terminal::progress::{readable, size};

/// Largest number of instances in the text.
const MAX_INSTANCES: usize = 20;

/// Formats a line for the cluster's folder, and a line for each instance. The oldest copies come first.
pub(in crate::cli) fn repository_text(report: &RepositoryReport, now: Timestamp) -> String {
    if report.folder.is_empty() {
        return "repository no run has begun\n".to_owned();
    }
    let work = report.note.as_ref().map(|note| format!("; a run {}", one_line(note))).unwrap_or_default();
    let mut text = format!("repository folder {}{work}\n", one_line(&report.folder));
    let mut instances = Vec::from_iter(&report.instances);
    instances.sort_by_key(|instance| instance.copy.as_ref().map(|copy| copy.time));
    for instance in instances.iter().take(MAX_INSTANCES) {
        let copy = instance.copy.as_ref().map_or("no copy yet".to_owned(), |copy| {
            let age = std::time::Duration::from_secs(
                (now.as_second() - copy.time.as_second()).max(0).cast_unsigned(),
            );
            format!("{}, {} old", size(copy.bytes()), readable(age))
        });
        let failure =
            instance.failure.as_ref().map(|reason| format!("; the last attempt has failed: {reason}"));
        let line =
            format!("{} on {}: {copy}{}", instance.application, instance.agent, failure.unwrap_or_default());
        let _ = writeln!(text, "           {}", one_line(&line));
    }
    if let Some(further) = instances.len().checked_sub(MAX_INSTANCES).filter(|count| *count > 0) {
        let _ =
            writeln!(text, "           {} with newer copies; --json lists all", counted(further, "instance"));
    }
    if let Some(reason) = &report.thinning_failure {
        let _ = writeln!(text, "           old copies stay: {}", one_line(reason));
    }
    text
}
