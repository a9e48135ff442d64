//! The problems of schedules among the problems of applications.

use std::collections::{BTreeMap, BTreeSet};

use super::problem::{ApplicationCause, ApplicationProblem, ApplicationReading};
use crate::{
    actions::gateway_pages::PageError,
    actions::schedules::{Report, ScheduleProblem},
    data::schedules::{RUN_OF_LABEL, is_schedule},
};

/// Adds the problems of schedules. Removes the runs that only start, since a strict check at a due time would otherwise fail.
pub(super) fn with_schedules(
    reading: ApplicationReading,
    report: &Result<Report, PageError>,
) -> Vec<ApplicationProblem> {
    let ApplicationReading { run_specs, mut problems } = reading;
    let runs = run_specs.iter().filter(|spec| spec.labels.contains_key(RUN_OF_LABEL));
    let runs = runs.map(|spec| &spec.id).collect::<BTreeSet<_>>();
    problems.retain(|one| one.cause != ApplicationCause::Starting || !runs.contains(&one.id));
    let reported = report.iter().flat_map(|report| &report.schedules);
    let reported = reported.map(|one| (&one.id, &one.problem)).collect::<BTreeMap<_, _>>();
    let of_schedules = run_specs.iter().filter(|spec| is_schedule(spec)).filter_map(|spec| {
        let problem = match report {
            Ok(_) => reported.get(&spec.id)?.as_ref()?.clone(),
            Err(error) => ScheduleProblem::unreported(error),
        };
        Some(ApplicationProblem {
            kind: spec.kind,
            id: spec.id.clone(),
            running: 0,
            healthy: 0,
            wanted: 0,
            cause: ApplicationCause::Schedule(problem),
        })
    });
    problems.extend(of_schedules);
    problems.sort_by_key(|one| one.cause == ApplicationCause::Starting);
    problems
}
