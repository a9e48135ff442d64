//! Verification of a running cluster with small applications, the probes.
//!
//! `placement` chooses agents, `probe` has the definitions, and `judge` decides each check. These are pure.
//! `watch` starts and observes a probe, and `removal` removes it. All requests go through a master's gateway.

mod judge;
mod observe;
mod placement;
mod probe;
mod removal;

use std::{fmt, sync::Arc, time::Duration};

use futures::future::join_all;
use mesos::Connect;
use mesostack_config::{Node, Packages, Spec, lengthened};
use mesostack_node::{Gateway, read_problems};
use miette::Diagnostic;
use serde::Serialize;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::{
    observe::request_deadline,
    placement::{Place, Placement},
    probe::{Kind, Probe},
};

/// Image of the Docker checks, unless the user names another. Newer tags have OCI manifests, which Mesos' own containerizer cannot read.
pub const DEFAULT_IMAGE: &str = "busybox:1.31.1";
/// Shortest time limit for the removal, which starts after the checks.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(60);

/// Cluster, agents and limits of a verification.
#[derive(Clone, Copy, Debug)]
pub struct VerifyRequest<'a> {
    pub spec: &'a Spec,
    /// Agents among which the probes are placed.
    pub agents: &'a [Node],
    /// True to make all checks on each of them.
    pub every_agent: bool,
    /// Image of BusyBox for the Docker checks.
    pub image: &'a str,
    /// End of the checks. The removal gets a third of their time in addition, and at least a minute.
    pub deadline: Instant,
}

/// Result of a verification.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Report {
    /// True if no check has failed, and nothing is left.
    pub passed: bool,
    pub checks: Vec<Check>,
    /// Ids of the probes that earlier runs had left.
    pub removed: Vec<String>,
    /// Probes, tasks and volumes that could not be removed.
    pub left: Vec<String>,
}

/// A check on an agent, with its result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Check {
    pub name: CheckName,
    pub node: String,
    pub group: Option<String>,
    pub outcome: CheckOutcome,
    /// Observation, cause of the failure, or reason why the check was not made.
    pub message: String,
    /// Advice after a failure.
    pub next_step: Option<String>,
}

/// Subject of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckName {
    Task,
    HealthCheck,
    Log,
    User,
    ProcessorLimit,
    Pod,
    MemoryLimit,
    Volume,
    DockerHost,
    DockerBridge,
    MesosImage,
    MesosBridge,
    Route,
    Name,
}

/// Result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckOutcome {
    Passed,
    Failed,
    NotChecked,
}

/// Error before the first probe was made.
#[derive(Debug, thiserror::Error, Diagnostic)]
pub enum Error {
    #[error("could not start the checks")]
    #[diagnostic(help("`mesostack status` shows the health of the cluster"))]
    Request(#[from] mesos::Error),
    #[error("could not start the checks: no Mesos master leads")]
    #[diagnostic(help("`mesostack status` shows the health of the cluster"))]
    NoLeader,
    #[error("the cluster has no agents")]
    #[diagnostic(help("set `cluster.agents` in mesostack.toml, and run `mesostack apply`"))]
    NoAgents,
}

/// Runs all probes at the same time, and removes them. `connect` makes connections from a master.
///
/// After `stop`, the probes are removed at once, and the results of the checks mean nothing.
///
/// # Errors
/// Fails if the cluster has no agents, or if Mesos or Marathon does not answer at the start.
pub async fn verify(
    connect: Arc<dyn Connect>,
    request: VerifyRequest<'_>,
    stop: &CancellationToken,
) -> Result<Report, Error> {
    if request.agents.is_empty() {
        return Err(Error::NoAgents);
    }
    let removal_timeout =
        lengthened(REMOVAL_TIMEOUT).max(request.deadline.saturating_duration_since(Instant::now()) / 3);
    let gateway = Gateway::new(connect);
    let removed = removal::remove_earlier(&gateway).await?;
    let (registered, problems) = tokio::try_join!(
        gateway.master.agent_resources(request_deadline()),
        read_problems(&gateway.marathon, request_deadline())
    )?;
    let placement = placement::choose(&request, &registered.leading().ok_or(Error::NoLeader)?);
    let PlannedChecks { mut probes, mut checks } = plan(&request, &placement);
    if let Some(problem) = problems.iter().find(|problem| problem.is_marathon_stopped()) {
        probes.clear();
        checks.extend(
            placement
                .places
                .iter()
                .filter(|place| place.gets_all)
                .map(|place| Check::failed_task(&place.node, problem.to_string(), problem.next_step())),
        );
    }
    if stop.is_cancelled() {
        probes.clear();
    }
    let late = observe::Problems::new();
    let running = probes.iter().map(async |probe| {
        let checks = observe::check(&gateway, probe, request.deadline, stop, &late).await;
        // Other probes may wait for its resources.
        let still_defined = removal::definition(&gateway, probe).await.map(|_| probe);
        (checks, still_defined)
    });
    let mut defined = Vec::new();
    for (of_probe, still_defined) in join_all(running).await {
        checks.extend(of_probe);
        defined.extend(still_defined);
    }
    let left = removal::remove(&gateway, &probes, defined, Instant::now() + removal_timeout).await;
    checks.sort_by_key(|check| (check.node.len(), check.node.clone(), check.name as u8));
    let passed = left.is_empty() && checks.iter().all(|check| check.outcome != CheckOutcome::Failed);
    Ok(Report { passed, checks, removed, left })
}

struct PlannedChecks {
    probes: Vec<Probe>,
    checks: Vec<Check>,
}

/// Returns the probes to run, and the results that are known without one.
fn plan(request: &VerifyRequest<'_>, placement: &Placement) -> PlannedChecks {
    let packages = &request.spec.image.packages;
    let promised = request.spec.tasks.as_ref();
    let effective = promised.map(|tasks| tasks.effective(packages));
    // The memory controller of ClusterD 0.9 refuses the container in which such a check runs.
    let checks_pod = !(matches!(packages, Packages::ClusterD { .. }) && request.spec.task_features().limits);
    let run = format!("{:06x}", rand::random_range(0..1_u32 << 24));
    let mut probes = Vec::new();
    let mut checks = Vec::new();
    for place @ Place { node, gets_all, .. } in &placement.places {
        for kind in Kind::all(promised).into_iter().filter(|kind| *gets_all || *kind == Kind::Web) {
            let runs = kind == Kind::Web || *packages != Packages::StandIn;
            let probe = runs.then(|| Probe {
                checks_pod,
                ..Probe::new(&run, kind, place, effective.as_ref(), request.image)
            });
            let is_made = |name: &CheckName| probe.as_ref().is_some_and(|probe| probe.checks.contains(name));
            if *gets_all {
                for name in kind.checks(promised).into_iter().filter(|name| !is_made(name)) {
                    let reason = "the stand-ins cannot do this".to_owned();
                    checks.push(Check::of(name, node, CheckOutcome::NotChecked, reason, None));
                }
            }
            let Some(probe) = probe else { continue };
            let has_route = *gets_all && kind == Kind::Web;
            probes.push(if has_route { probe.with_ingress(request.spec) } else { probe });
        }
    }
    checks.extend(placement.inactive.iter().map(|node| {
        let others = if request.every_agent { "" } else { ", and no other agent of its group is" };
        let next_step = "`mesostack status` shows why".to_owned();
        Check::failed_task(node, format!("the agent is not active{others}"), next_step)
    }));
    PlannedChecks { probes, checks }
}

impl Check {
    fn of(
        name: CheckName,
        node: &Node,
        outcome: CheckOutcome,
        message: String,
        next_step: Option<String>,
    ) -> Self {
        Self { name, node: node.name(), group: node.group.clone(), outcome, message, next_step }
    }

    /// Returns the failed check of an agent on which no task can be started.
    fn failed_task(node: &Node, message: String, next_step: String) -> Self {
        Self::of(CheckName::Task, node, CheckOutcome::Failed, message, Some(next_step))
    }
}

impl fmt::Display for CheckName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Task => "task",
            Self::HealthCheck => "health check",
            Self::Log => "log",
            Self::User => "user",
            Self::ProcessorLimit => "processor limit",
            Self::Pod => "pod",
            Self::MemoryLimit => "memory limit",
            Self::Volume => "volume",
            Self::DockerHost => "Docker host",
            Self::DockerBridge => "Docker bridge",
            Self::MesosImage => "Mesos image",
            Self::MesosBridge => "Mesos bridge",
            Self::Route => "route",
            Self::Name => "name",
        })
    }
}

#[cfg(test)]
mod tests;
