//! Reads the health of the cluster, once or again and again. The cloud is asked seldom, and the nodes often.

use std::{
    mem::{Discriminant, discriminant},
    time::Duration,
};

use mesostack::{
    cluster::Observed,
    node::{
        self, ApplicationProblem, Cause, Condition, FailingService, NodeEndpoint, Problem, SshNodes, Status,
        condition_problems, image_problem,
    },
    transfer::NodeSelection,
};
use serde::Serialize;
use tokio::time::Instant;

use super::{cluster::Cluster, report::Interrupted, run::Run};

/// Time limit for the cloud and all nodes together. A lost node does not answer at all.
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);
/// Interval between two readings of a cluster that is watched.
pub(super) const INTERVAL: Duration = Duration::from_secs(5);

/// Largest number of agents whose disks and clocks are always read. `--deep` reads those of all agents.
const FEW_AGENTS: usize = 20;
/// Largest number of broken agents that are asked in a larger cluster.
const MAX_BROKEN_AGENTS: usize = 5;
/// Interval for reading disks and clocks.
const CONDITION_INTERVAL: Duration = Duration::from_secs(60);

/// Time limit for Marathon's lists of applications.
const APPLICATIONS_TIMEOUT: Duration = Duration::from_secs(10);

/// Health of a cluster, with what is worth knowing besides.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct HealthReport {
    #[serde(flatten)]
    pub(super) status: Status,
    pub(super) failing: Vec<FailingService>,
    /// Texts about a cluster that can still be healthy: those of warnings, and the notes.
    pub(super) remarks: Vec<String>,
    /// The problems and the warnings, each with its next step.
    pub(super) advice: Vec<Problem>,
    /// Remarks without a next step of their own.
    #[serde(skip)]
    pub(super) notes: Vec<String>,
}

impl HealthReport {
    fn new(status: Status, failing: Vec<FailingService>, warnings: Vec<Problem>, notes: Vec<String>) -> Self {
        let remarks = warnings.iter().map(ToString::to_string).chain(notes.iter().cloned()).collect();
        let advice = status.problems.iter().cloned().chain(warnings).collect();
        Self { status, failing, remarks, advice, notes }
    }
}

/// Reads the health of a cluster repeatedly. Keeps the connections to the nodes and the state of the cloud.
#[derive(Debug)]
pub(super) struct HealthReader<'a> {
    run: &'a Run,
    nodes: SshNodes,
    /// True to read the disks and clocks of all agents.
    deep: bool,
    cloud: KnownCloud,
    conditions: Option<KnownConditions>,
}

/// Disks and clocks, as they were read last.
#[derive(Debug)]
struct KnownConditions {
    all: Vec<Condition>,
    /// Nodes that did not answer.
    silent: Vec<String>,
    read_at: Instant,
}

/// State of the cloud, as it was read last.
#[derive(Debug, Default)]
struct KnownCloud {
    observed: Option<Observed>,
    asked_at: Option<Instant>,
    /// Error of the last reading.
    error: Option<String>,
    /// Problems of the cluster at that time; none if the cluster could not be asked.
    problems: Option<Vec<(Option<String>, Discriminant<Cause>)>>,
    /// True if the cluster has had other problems since.
    has_changed: bool,
}

impl KnownCloud {
    /// Returns the time between two readings. Problems can have their cause in the cloud, and end there.
    fn interval(&self) -> Duration {
        let lost = Cause::MastersLost(Box::new(Cause::MachineMissing));
        let absent = [Cause::MachineStopped, Cause::MachineMissing, lost].map(|cause| discriminant(&cause));
        let is_absent = |(_, cause): &(_, Discriminant<Cause>)| absent.contains(cause);
        Duration::from_secs(match &self.problems {
            _ if self.has_changed || self.error.is_some() => 15,
            None => 15,
            Some(problems) if problems.is_empty() => 300,
            Some(problems) if problems.iter().any(is_absent) => 15,
            Some(_) => 60,
        })
    }

    fn is_due(&self) -> bool {
        self.asked_at.is_none_or(|at| at.elapsed() >= self.interval())
    }

    fn note_reading(&mut self, read: miette::Result<Observed>) -> miette::Result<()> {
        (self.asked_at, self.has_changed) = (Some(Instant::now()), false);
        match read {
            Ok(observed) => (self.observed, self.error) = (Some(observed), None),
            // The nodes can still be asked.
            Err(error) if self.observed.is_some() && !error.is::<Interrupted>() => {
                self.error = Some(error.to_string());
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Takes note of the problems that the nodes have; none if they could not be asked.
    fn note_problems(&mut self, problems: Option<&[Problem]>) {
        let kinds = |problems: &[Problem]| {
            problems.iter().map(|one| (one.node.clone(), discriminant(&one.cause))).collect::<Vec<_>>()
        };
        let problems = problems.map(kinds);
        self.has_changed |= self.problems.is_some() && self.problems != problems;
        self.problems = problems;
    }
}

impl<'a> HealthReader<'a> {
    pub(super) fn new(run: &'a Run, cluster: &Cluster, deep: bool) -> miette::Result<Self> {
        let (cloud, conditions) = (KnownCloud::default(), None);
        Ok(Self { run, nodes: cluster.nodes()?, deep, cloud, conditions })
    }

    /// Returns the connections to the nodes.
    pub(super) fn nodes(&self) -> &SshNodes {
        &self.nodes
    }

    /// Makes the next reading ask the cloud.
    pub(super) fn expect_changes(&mut self) {
        self.cloud.asked_at = None;
    }

    /// Reads the health of the cluster, and the last log lines of failing services.
    pub(super) async fn read(&mut self, cluster: &Cluster) -> miette::Result<HealthReport> {
        let (run, deadline) = (self.run, self.run.deadline(TIMEOUT));
        let observed = self.observe(cluster, deadline).await?;
        let read = run.run_cancellable(deadline, self.ask_nodes(cluster, &observed, deadline)).await;
        let problems = read.as_ref().ok().map(|report| report.status.problems.as_slice());
        self.cloud.note_problems(problems);
        self.cloud.observed = Some(observed);
        read
    }

    /// Reads which applications do not start, after [`read`](Self::read) has found the leading Marathon.
    /// The inner error says why they are not known.
    pub(super) async fn read_applications(
        &self,
        cluster: &Cluster,
        leader: &str,
    ) -> miette::Result<Result<Vec<ApplicationProblem>, String>> {
        let observed = self.cloud.observed.as_ref().ok_or_else(Interrupted::default)?;
        let leader = cluster.select_endpoints(observed, &NodeSelection::One(leader.to_owned()))?.remove(0);
        let read = node::application_problems(&self.nodes, &leader, self.run.deadline(APPLICATIONS_TIMEOUT));
        Ok(self.run.stop.run_until_cancelled(read).await.ok_or_else(Interrupted::default)?)
    }

    /// Reads only the status, for the nodes that the cluster had, whatever the file says now. Returns the state of the cloud
    /// with it.
    pub(super) async fn read_existing(&mut self, cluster: &Cluster) -> miette::Result<(Observed, Status)> {
        let deadline = self.run.deadline(TIMEOUT);
        let observed = self.observe(cluster, deadline).await?;
        let existing = cluster.existing(&observed);
        let status = existing.status(&self.nodes, &observed, deadline);
        let status = self.run.run_cancellable(deadline, status).await;
        self.cloud.note_problems(status.as_ref().ok().map(|status| status.problems.as_slice()));
        self.cloud.observed = Some(observed.clone());
        let mut status = status?;
        if status.leading_master.is_none() {
            let asked = async {
                Ok(read_conditions(&existing, &self.nodes, (&observed, &status, false), deadline).await)
            };
            let conditions = self.run.run_cancellable(deadline, asked).await?;
            status.explain_unfinished_restore(&conditions.all);
        }
        Ok((observed, status))
    }

    /// Returns the state of the cloud, and reads it first if that is due. The caller gives it back.
    async fn observe(&mut self, cluster: &Cluster, deadline: Instant) -> miette::Result<Observed> {
        if self.cloud.is_due() {
            let read = self.run.run_cancellable(deadline, cluster.observe_existing()).await;
            self.cloud.note_reading(read)?;
        }
        Ok(self.cloud.observed.take().ok_or_else(Interrupted::default)?)
    }

    async fn ask_nodes(
        &mut self,
        cluster: &Cluster,
        observed: &Observed,
        deadline: Instant,
    ) -> miette::Result<HealthReport> {
        let mut status = cluster.status(&self.nodes, observed, deadline).await?;
        // The details get a second less, so that the status is printed before the deadline.
        let deadline = deadline - Duration::from_secs(1);
        if self.conditions.as_ref().is_none_or(|known| known.read_at.elapsed() >= CONDITION_INTERVAL) {
            self.conditions = None;
        }
        let conditions = async {
            match self.conditions.take() {
                Some(known) => known,
                None => read_conditions(cluster, &self.nodes, (observed, &status, self.deep), deadline).await,
            }
        };
        let failing = cluster.failing_services(&self.nodes, observed, &status, deadline);
        let (conditions, failing) = tokio::join!(conditions, failing);
        status.explain_unfinished_restore(&conditions.all);
        if status.misses_agents()
            && let Some(leader) = &status.leading_master
            && let Ok(leader) = cluster.parse_node_name(leader)
            && let Some(leader) = cluster.desired.node(leader, observed)
            && let Some(registry) =
                node::registry(&self.nodes, &cluster.endpoint(observed, leader)?, deadline).await
        {
            status.explain_missing_agents(&conditions.all, &registry);
        }
        let name = &cluster.spec().cluster.name;
        let unexpected = status.unexpected_agents.iter();
        let unexpected =
            unexpected.map(|name| Problem { node: None, cause: Cause::UnexpectedAgent(name.clone()) });
        let warnings = condition_problems(&conditions.all).into_iter();
        let warnings = warnings.chain(image_problem(name, observed)).chain(unexpected).collect();
        let mut notes = observed.masters_on_one_host(name);
        if !conditions.silent.is_empty() {
            let names = conditions.silent.join(", ");
            notes.push(format!("no answer over SSH, so disk and clock are unknown: {names}"));
        }
        if let Some(error) = &self.cloud.error {
            notes.push(format!("the cloud could not be asked again, so machines may have changed: {error}"));
        }
        self.conditions = Some(conditions);
        Ok(HealthReport::new(status, failing, warnings, notes))
    }
}

/// Reads the disks and clocks of the masters, and of all agents if there are few. Otherwise only broken agents are
/// asked, unless `deep` is set.
async fn read_conditions(
    cluster: &Cluster,
    nodes: &SshNodes,
    (observed, status, deep): (&Observed, &Status, bool),
    deadline: Instant,
) -> KnownConditions {
    let absent = cluster.absent_nodes(observed);
    let agents = cluster.desired.agents(observed);
    let is_broken =
        |name: &str| status.agents.iter().any(|agent| agent.node == name && agent.state.is_broken());
    let limit = if deep || agents.len() <= FEW_AGENTS { usize::MAX } else { MAX_BROKEN_AGENTS };
    let agents = agents.into_iter().filter(|agent| limit == usize::MAX || is_broken(&agent.name()));
    let asked = cluster.spec().masters().into_iter().chain(agents.take(limit));
    let asked = asked.filter(|node| !absent.contains_key(&node.name()));
    let endpoints = asked.filter_map(|node| cluster.endpoint(observed, node).ok()).collect::<Vec<_>>();
    let all = node::conditions(nodes, &endpoints, deadline).await;
    let is_silent = |at: &&NodeEndpoint| !all.iter().any(|one| one.node == at.node.name());
    let silent = endpoints.iter().filter(is_silent).map(|at| at.node.name()).collect();
    KnownConditions { all, silent, read_at: Instant::now() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(causes: &[(&str, Cause)]) -> Vec<Problem> {
        causes.iter().map(|(node, cause)| Problem::of(node, cause.clone())).collect()
    }

    /// Counts the readings of the cloud while the nodes are asked for an hour.
    async fn count(problems_at: impl Fn(u64) -> Vec<Problem>) -> usize {
        let (mut cloud, mut readings) = (KnownCloud::default(), 0);
        for round in 0..720 {
            if cloud.is_due() {
                cloud.note_reading(Ok(Observed::default())).unwrap();
                readings += 1;
            }
            cloud.note_problems(Some(&problems_at(round)));
            tokio::time::advance(INTERVAL).await;
        }
        readings
    }

    #[tokio::test(start_paused = true)]
    async fn the_cloud_is_asked_seldom_while_nothing_changes() {
        assert_eq!(count(|_| Vec::new()).await, 12);
        let silent = |round: u64| problems(&[("a", Cause::MarathonSilent(format!("attempt {round}")))]);
        assert_eq!(count(silent).await, 60);
        let after_an_hour_half = |round| if round < 360 { Vec::new() } else { silent(0) };
        let readings = count(after_an_hour_half).await;
        assert!((36..=37).contains(&readings), "{readings}");
    }

    #[tokio::test(start_paused = true)]
    async fn new_problems_and_stopped_machines_make_it_ask_within_15_seconds() {
        let mut cloud = KnownCloud::default();
        cloud.note_reading(Ok(Observed::default())).unwrap();
        cloud.note_problems(Some(&[]));
        tokio::time::advance(Duration::from_secs(20)).await;
        assert!(!cloud.is_due());
        cloud.note_problems(Some(&problems(&[("a", Cause::AgentMissing)])));
        assert!(cloud.is_due());
        cloud.note_reading(Ok(Observed::default())).unwrap();
        cloud.note_problems(Some(&problems(&[("a", Cause::MachineStopped)])));
        tokio::time::advance(Duration::from_secs(15)).await;
        assert!(cloud.is_due());
    }

    #[tokio::test(start_paused = true)]
    async fn an_error_of_the_cloud_leaves_the_known_state() {
        let mut cloud = KnownCloud::default();
        let error = || Err(miette::miette!("no answer"));
        assert!(cloud.note_reading(error()).is_err(), "nothing is known");
        cloud.note_reading(Ok(Observed::default())).unwrap();
        cloud.note_reading(error()).unwrap();
        assert!(cloud.observed.is_some() && cloud.error.is_some());
        cloud.note_reading(Ok(Observed::default())).unwrap();
        assert_eq!(cloud.error, None);
    }
}
