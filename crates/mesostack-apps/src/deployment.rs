//! The judgement of a deployment, from one observation after another.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use jiff::Timestamp;
use mesos::{Health, RunSpec};
use mesostack_config::lengthened;
use mesostack_node::{
    ApplicationCause, ApplicationProblem, MAX_TASK_FAILURES, Stability, explain_quotas, read_applications,
};
use tokio::time::Instant;

use super::{Change, Client, client::soon};

/// Time after which any other problem ends the wait.
const PROBLEM_TIME: Duration = Duration::from_secs(30);

/// The state of the deployments of a command.
#[derive(Clone, Debug, PartialEq)]
pub enum DeploymentState {
    /// With a line for each application or pod that is not done.
    Waiting(Vec<String>),
    Done,
    Failed(ApplicationProblem),
    /// Somebody else has changed or removed the application or pod with this id meanwhile.
    Replaced(String),
}

/// The results of earlier observations.
#[derive(Debug, Default)]
pub struct Observations {
    failures: BTreeMap<String, BTreeSet<Timestamp>>,
    /// The first and the last time at which each problem was seen.
    problems: BTreeMap<String, ProblemTimes>,
    /// The versions at the first observation.
    versions: BTreeMap<String, Option<Timestamp>>,
    stability: Stability,
    /// The first problem of the last observation.
    pub last_problem: Option<ApplicationProblem>,
}

#[derive(Debug)]
struct ProblemTimes {
    first: Instant,
    last: Instant,
}

impl Observations {
    /// Asks Marathon, and judges its answers.
    ///
    /// # Errors
    /// Marathon does not answer.
    pub async fn observe(
        &mut self,
        client: &Client,
        changes: &[Change],
    ) -> Result<DeploymentState, mesos::Error> {
        let locked = client.gateway.marathon.locked(soon()).await?;
        let mut reading = read_applications(&client.gateway.marathon, &locked, soon()).await?;
        explain_quotas(&client.gateway, &mut reading.problems, soon()).await;
        Ok(self.judge(changes, &reading.run_specs, &reading.problems, &locked, Instant::now()))
    }

    /// Gives the problem of an application or a pod its whole time again, since its cause is about to end.
    pub fn wait_longer_for(&mut self, id: &str) {
        self.problems.remove(id);
    }

    fn judge(
        &mut self,
        changes: &[Change],
        all: &[RunSpec],
        problems: &[ApplicationProblem],
        locked: &BTreeSet<String>,
        now: Instant,
    ) -> DeploymentState {
        let all = all.iter().map(|one| (&one.id, one)).collect::<BTreeMap<_, _>>();
        let own = changes
            .iter()
            .filter(|change| !change.is_removal() && !change.is_of_group())
            .map(|change| (&change.id, change))
            .collect::<BTreeMap<_, _>>();
        for id in own.keys().copied() {
            if all.get(id).is_none_or(|one| {
                *self.versions.entry(id.clone()).or_insert(one.changed_at) != one.changed_at
            }) {
                return DeploymentState::Replaced(id.clone());
            }
        }
        let problems = problems.iter().filter(|problem| own.contains_key(&problem.id));
        self.last_problem = problems.clone().next().cloned();
        for problem in problems {
            if self.has_failed(own[&problem.id], all[&problem.id], problem, now) {
                return DeploymentState::Failed(problem.clone());
            }
        }
        self.progress(changes, &all, locked, now)
    }

    /// Takes note of a problem. Returns true if the deployment of the change has failed.
    fn has_failed(
        &mut self,
        change: &Change,
        spec: &RunSpec,
        problem: &ApplicationProblem,
        now: Instant,
    ) -> bool {
        match &problem.cause {
            ApplicationCause::Starting => false,
            // An instance with a volume counts the launches of earlier deployments too, so a slow start looks like a repeated one.
            ApplicationCause::Unhealthy(_)
                if spec.needs.is_resident
                    && spec.instances.iter().all(|one| one.health != Some(Health::Failing)) =>
            {
                false
            }
            // Without a change, Marathon keeps its delay between launches, which can have grown to minutes.
            ApplicationCause::Failed(failure) if change.has_effect() => {
                let failures = self.failures.entry(problem.id.clone()).or_default();
                failures.insert(failure.at);
                failures.len() >= MAX_TASK_FAILURES
            }
            _ => self.lasts(problem, now),
        }
    }

    /// Returns the state of deployments that have not failed.
    fn progress(
        &mut self,
        changes: &[Change],
        all: &BTreeMap<&String, &RunSpec>,
        locked: &BTreeSet<String>,
        now: Instant,
    ) -> DeploymentState {
        let mut waiting = Vec::new();
        let mut instances = Vec::new();
        for Change { id, .. } in changes {
            match all.get(id) {
                Some(one) => {
                    let healthy = one.instances.iter().filter(|instance| instance.is_ready).count();
                    instances.extend(&one.instances);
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
        let is_done = self.stability.observe(instances, waiting.is_empty(), now);
        if is_done { DeploymentState::Done } else { DeploymentState::Waiting(waiting) }
    }

    /// Returns true if a problem has lasted too long. A short pause does not end it: a task that fails starts again.
    fn lasts(&mut self, problem: &ApplicationProblem, now: Instant) -> bool {
        let ProblemTimes { first, last } =
            self.problems.entry(problem.id.clone()).or_insert(ProblemTimes { first: now, last: now });
        if now - *last > lengthened(PROBLEM_TIME) / 2 {
            *first = now;
        }
        *last = now;
        now - *first >= lengthened(PROBLEM_TIME)
    }
}

#[cfg(test)]
mod tests {
    use mesos::{DefinitionKind, Instance, TaskFailure};

    use super::*;
    use crate::Action;

    /// Judges /web at these seconds, each with the launches of its healthy task and the cause of a problem. With no launches, it has another version.
    fn verdicts(observations: Vec<(u64, u32, Option<ApplicationCause>)>) -> Vec<&'static str> {
        let kind = DefinitionKind::App;
        let id = "/web".to_owned();
        let changes = [Change {
            id: id.clone(),
            kind: "application",
            action: Action::Create,
            differences: vec![],
            remarks: vec![],
            destroys_volumes: false,
            new_reservation: None,
        }];
        let mut progress = Observations::default();
        let start = Instant::now();
        let judge = |(second, launches, cause): (u64, u32, Option<ApplicationCause>)| {
            let instances =
                vec![Instance { launches: Some(launches), is_ready: cause.is_none(), ..Instance::default() }];
            let spec = RunSpec {
                kind,
                id: id.clone(),
                labels: BTreeMap::new(),
                wanted: 1,
                instances,
                is_deploying: false,
                changed_at: (launches == 0).then_some(Timestamp::UNIX_EPOCH),
                last_failure: None,
                versions: Default::default(),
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
                &[spec],
                &problems,
                &BTreeSet::new(),
                start + Duration::from_secs(second),
            ) {
                DeploymentState::Waiting(_) => "waits",
                DeploymentState::Done => "done",
                DeploymentState::Failed(_) => "failed",
                DeploymentState::Replaced(_) => "replaced",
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
        let starting = Some(ApplicationCause::Starting);
        assert_eq!(verdicts(vec![(0, 1, starting.clone()), (500, 1, starting)]), ["waits", "waits"]);
        let no_offer = |seconds: [u64; 3]| {
            verdicts(seconds.map(|second| (second, 1, Some(ApplicationCause::NoOffer))).into())[2]
        };
        assert_eq!((no_offer([0, 15, 30]), no_offer([0, 60, 70])), ("failed", "waits"));
    }

    #[test]
    fn a_deployment_that_another_one_replaces_is_no_success() {
        assert_eq!(verdicts(vec![(0, 1, None), (9, 0, None)]), ["waits", "replaced"]);
    }
}
