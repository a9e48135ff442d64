//! The findings in the masters' report about the repository.

use jiff::Timestamp;
use mesostack_messages::time_text;

use super::problem::{Problem, cause::Cause};
use crate::{actions::repository::RepositoryReport, data::one_line::one_line};

/// Lists a store that fails, data that cannot be read back, and each instance whose copy is overdue.
pub fn repository_problems(report: &RepositoryReport, now: Timestamp) -> Vec<Problem> {
    let failure = report.failure.as_deref().map(one_line).map(Cause::RepositoryFails);
    let damage = report.check_failure.as_deref().map(one_line).map(Cause::RepositoryCheckFailed);
    let overdue = report.overdue(now).map(|instance| Cause::CopyOverdue {
        application: one_line(&instance.application),
        agent: one_line(&instance.agent),
        last: instance.copy.as_ref().map(|copy| time_text(copy.time)),
        failure: instance.failure.as_deref().map(one_line),
    });
    failure.into_iter().chain(damage).chain(overdue).map(|cause| Problem { node: None, cause }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_of_format_1_names_a_failing_store_and_a_copy_that_has_missed_a_run() {
        let report =
            serde_json::from_str(include_str!("../../python/tests/repository-report-1.json")).unwrap();
        let texts = |second| {
            let problems = repository_problems(&report, Timestamp::from_second(second).unwrap());
            Vec::from_iter(problems.iter().map(ToString::to_string))
        };
        let store =
            "the last run has not saved the cluster in the repository: the store is full (no space left)";
        assert_eq!(texts(1_800_007_200), [store]);
        let overdue = "the newest copy of /shop/db on mesos-agent-1 in the repository is from 2027-01-15 08:00:00 UTC: \
                       mesos-agent-1 does not answer";
        assert_eq!(texts(1_800_007_201), [store, overdue]);
    }
}
