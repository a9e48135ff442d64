//! The applications that a change of their volumes has stopped, among the problems of applications.

use jiff::Timestamp;

use super::problem::{ApplicationCause, ApplicationProblem};
use crate::actions::volume_changes::report::VolumeReport;

/// Replaces the problems of placeholders, whose launches fail on purpose. Adds a problem for each change that takes too long.
pub(super) fn add_volume_changes(
    problems: &mut Vec<ApplicationProblem>,
    changes: &[VolumeReport],
    now: Timestamp,
) {
    for change in changes.iter().filter(|change| change.phase.is_switching()) {
        problems.retain(|problem| problem.id != change.id);
        let cause = if change.is_overdue(now) {
            ApplicationCause::VolumeChange(change.clone())
        } else {
            ApplicationCause::Starting
        };
        let VolumeReport { kind, id, instances, .. } = change;
        problems.push(ApplicationProblem {
            kind: *kind,
            id: id.clone(),
            running: 0,
            healthy: 0,
            wanted: *instances,
            cause,
        });
    }
    problems.sort_by_key(|one| one.cause == ApplicationCause::Starting);
}
