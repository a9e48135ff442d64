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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_change_that_waits_is_reported_in_place_of_its_placeholder() {
        let change = json!({
            "id": "/db", "kind": "application", "run": "1", "phase": "stopping", "since": 0, "instances": 1, "volumes": [],
            "note": "waits for the end of the tasks",
        });
        let changes = [serde_json::from_value::<VolumeReport>(change).unwrap()];
        let mut problems = Vec::new();
        add_volume_changes(&mut problems, &changes, Timestamp::from_second(5).unwrap());
        assert_eq!(problems[0].cause, ApplicationCause::Starting);
        add_volume_changes(&mut problems, &changes, Timestamp::from_second(100).unwrap());
        assert_eq!(
            Vec::from_iter(problems.iter().map(ToString::to_string)),
            [
                "application /db (0 of 1 running): it is stopped for a change of its persistent volumes: its tasks stop; \
              the change waits for the end of the tasks"
            ]
        );
    }
}
