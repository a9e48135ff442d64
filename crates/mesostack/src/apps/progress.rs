//! The judgement of a deployment, from one observation after another.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use jiff::Timestamp;
use mesos::RunSpec;
use tokio::time::Instant;

use super::{Change, Client, client::soon};
use crate::node::{ApplicationCause, ApplicationProblem, read_applications};

/// Time for which the same tasks have to be healthy. A task without a health check counts as healthy until it ends.
const STABLE_TIME: Duration = Duration::from_secs(3);
/// Number of failed tasks after which a deployment has failed. Marathon replaces a task that fails by chance.
const MAX_FAILURES: usize = 3;
/// Time after which any other problem ends the wait.
const PATIENCE: Duration = Duration::from_secs(30);

/// The state of the deployments of a command.
#[derive(Clone, Debug, PartialEq)]
pub enum Verdict {
    /// With a line for each application or pod that is not done.
    Waiting(Vec<String>),
    Done,
    Failed(ApplicationProblem),
}

/// What earlier observations have shown.
#[derive(Debug, Default)]
pub struct Progress {
    failures: BTreeMap<String, BTreeSet<Timestamp>>,
    problems_since: BTreeMap<String, Instant>,
    /// The instances with their numbers of launches, and the time since which all of them are healthy.
    stable: Option<(Vec<(String, u32)>, Instant)>,
    /// The first problem of the last observation.
    pub last_problem: Option<ApplicationProblem>,
}

impl Progress {
    /// Asks Marathon, and judges its answers.
    ///
    /// # Errors
    /// Marathon does not answer.
    pub async fn observe(&mut self, client: &Client, changes: &[Change]) -> Result<Verdict, mesos::Error> {
        let locked = client.gateway.marathon.locked(soon()).await?;
        let (all, problems) = read_applications(&client.gateway.marathon, soon()).await?;
        Ok(self.judge(changes, (&all, &problems, &locked), Instant::now()))
    }

    fn judge(
        &mut self,
        changes: &[Change],
        (all, problems, locked): (&[RunSpec], &[ApplicationProblem], &BTreeSet<String>),
        now: Instant,
    ) -> Verdict {
        let own = changes
            .iter()
            .filter(|change| !change.is_removal())
            .map(|change| &change.id)
            .collect::<BTreeSet<_>>();
        let problems = problems.iter().filter(|problem| own.contains(&problem.id));
        self.last_problem = problems.clone().next().cloned();
        for problem in problems {
            let has_failed = match &problem.cause {
                ApplicationCause::Starting => false,
                ApplicationCause::Failed(failure) => {
                    let failures = self.failures.entry(problem.id.clone()).or_default();
                    failures.insert(failure.at);
                    failures.len() >= MAX_FAILURES
                }
                _ => self.lasts(problem, now, PATIENCE),
            };
            if has_failed {
                return Verdict::Failed(problem.clone());
            }
        }
        let all = all.iter().map(|one| (&one.id, one)).collect::<BTreeMap<_, _>>();
        let (mut waiting, mut instances) = (Vec::new(), Vec::new());
        for Change { id, .. } in changes {
            match all.get(id) {
                Some(one) => {
                    let healthy = one.instances.iter().filter(|instance| instance.is_ready).count();
                    instances.extend(
                        one.instances.iter().map(|instance| (instance.id.clone(), instance.launches)),
                    );
                    if locked.contains(id) || healthy < one.wanted as usize {
                        waiting.push(format!(
                            "{id}: waiting for the deployment; {healthy} healthy, {} wanted",
                            one.wanted
                        ));
                    }
                }
                None if locked.contains(id) => waiting.push(format!("{id}: its tasks stop")),
                None => {}
            }
        }
        instances.sort();
        let since =
            self.stable.take().filter(|(before, _)| *before == instances).map_or(now, |(_, since)| since);
        let is_done = waiting.is_empty() && (instances.is_empty() || now - since >= STABLE_TIME);
        self.stable = waiting.is_empty().then_some((instances, since));
        if is_done { Verdict::Done } else { Verdict::Waiting(waiting) }
    }

    fn lasts(&mut self, problem: &ApplicationProblem, now: Instant, time: Duration) -> bool {
        now - *self.problems_since.entry(problem.id.clone()).or_insert(now) >= time
    }
}

#[cfg(test)]
mod tests {
    use mesos::{DefinitionKind, Instance, TaskFailure};

    use super::*;

    /// Judges /web at these seconds, each with the launches of its healthy task and the cause of a problem.
    fn verdicts(observations: Vec<(u64, u32, Option<ApplicationCause>)>) -> Vec<&'static str> {
        let (kind, id) = (DefinitionKind::App, "/web".to_owned());
        let changes = [Change {
            id: id.clone(),
            kind: "application",
            action: "create",
            differences: vec![],
            remarks: vec![],
            destroys_volumes: false,
        }];
        let (mut progress, start) = (Progress::default(), Instant::now());
        let judge = |(second, launches, cause): (u64, u32, Option<ApplicationCause>)| {
            let instances = vec![Instance { launches, is_ready: cause.is_none(), ..Instance::default() }];
            let spec = RunSpec {
                kind,
                id: id.clone(),
                labels: BTreeMap::new(),
                wanted: 1,
                instances,
                is_deploying: false,
                changed_at: None,
                last_failure: None,
                needs: Default::default(),
            };
            let problems = Vec::from_iter(cause.map(|cause| ApplicationProblem {
                kind,
                id: id.clone(),
                running: 1,
                healthy: 0,
                wanted: 1,
                cause,
            }));
            match progress.judge(
                &changes,
                (&[spec], &problems, &BTreeSet::new()),
                start + Duration::from_secs(second),
            ) {
                Verdict::Waiting(_) => "waits",
                Verdict::Done => "done",
                Verdict::Failed(_) => "failed",
            }
        };
        observations.into_iter().map(judge).collect()
    }

    #[test]
    fn a_deployment_is_done_when_the_same_tasks_stay_healthy() {
        assert_eq!(
            verdicts(vec![(0, 1, None), (3, 2, None), (5, 2, None), (6, 2, None)]),
            ["waits", "waits", "waits", "done"]
        );
    }

    #[test]
    fn three_failed_tasks_or_a_lasting_problem_end_the_wait_and_a_slow_start_does_not() {
        let failed = |at| {
            Some(ApplicationCause::Failed(TaskFailure {
                at: Timestamp::from_second(at).unwrap(),
                host: None,
                message: String::new(),
            }))
        };
        assert_eq!(
            verdicts(vec![(0, 1, failed(1)), (90, 2, failed(1)), (91, 2, failed(2)), (92, 3, failed(3))]),
            ["waits", "waits", "waits", "failed"]
        );
        let (starting, no_offer) = (Some(ApplicationCause::Starting), Some(ApplicationCause::NoOffer));
        assert_eq!(
            verdicts(vec![
                (0, 1, starting.clone()),
                (500, 1, starting),
                (501, 1, no_offer.clone()),
                (531, 1, no_offer)
            ]),
            ["waits", "waits", "waits", "failed"]
        );
    }
}
