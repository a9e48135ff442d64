//! Jobs on agents that leave. A job runs at most once, so a job cannot move, and its end is awaited.

use std::{collections::BTreeSet, fmt, net::Ipv4Addr, time::Duration};

use mesos::{Amounts, Capacity, Instance, RunSpec};
use mesostack_config::lengthened;
use mesostack_messages::counted;
use mesostack_node::{
    NodeEndpoint, is_job,
    nodes::{Load, RunningTasks, Workloads},
    placement::release_quota,
    schedules::is_schedule,
};
use tokio::time::{Instant, sleep};

use super::{forecast::give_back, room::address_of};
use crate::state::join_first_few;

/// The longest wait for jobs.
pub(super) const JOB_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// The time in which Mesos ends the task of a job that Marathon no longer lists.
const REMOVAL_TIME: Duration = Duration::from_secs(3);

/// Returns the longest wait for jobs as a text.
pub(crate) fn job_timeout_text() -> String {
    counted(lengthened(JOB_TIMEOUT).as_secs() / 60, "minute")
}

/// A job whose task starts or runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RunningJob {
    id: String,
    pub(crate) agent: Ipv4Addr,
    host_name: String,
}

impl fmt::Display for RunningJob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", self.id, self.host_name)
    }
}

/// The jobs in an answer of Mesos and Marathon.
#[derive(Debug, Default)]
pub(crate) struct Jobs {
    pub(crate) running: Vec<RunningJob>,
    /// True if the cluster has a job or a schedule, so that any active agent can get a job's task at any time.
    pub(super) are_expected: bool,
    /// True if `running` lacks a job, since the job's agent has yet to register with a new leader.
    pub(crate) await_registration: bool,
    /// The agents with a task that has to end before its replacement starts, such as a database. Any job may need that task.
    needed_agents: BTreeSet<Ipv4Addr>,
}

impl Jobs {
    /// Takes the jobs out of an answer. Their resources then count as unused.
    pub(crate) fn take_from(workloads: &mut Workloads) -> Self {
        let agents = &mut workloads.capacity.agents;
        let Some(run_specs) = workloads.run_specs.as_mut().filter(|all| expects_jobs(all)) else {
            return Self::default();
        };
        let mut running = Vec::new();
        let mut await_registration = false;
        for job in run_specs.extract_if(.., |spec| is_job(spec)) {
            for instance in active(&job) {
                let agent = agents.iter_mut().find(|agent| agent.agent.id == instance.agent_id);
                await_registration |= agent.is_none() && workloads.capacity.expects_agents;
                if let Some(agent) = agent
                    && let Some(address) = address_of(agent)
                {
                    give_back(agent, &job, 1);
                    agent.used = agent.used - job.needs.amounts;
                    let host_name = agent.agent.hostname.clone();
                    running.push(RunningJob { id: job.id.clone(), agent: address, host_name });
                }
            }
        }
        let interrupted =
            run_specs.iter().filter(|spec| spec.needs.is_resident || spec.needs.forbids_extra_instances);
        let ids = interrupted.flat_map(active).map(|instance| &instance.agent_id).collect::<BTreeSet<_>>();
        let needed = agents.iter().filter(|agent| ids.contains(&agent.agent.id));
        Self {
            running,
            are_expected: true,
            await_registration,
            needed_agents: needed.filter_map(address_of).collect(),
        }
    }

    /// Returns true if the agent has the job's task, or a task that the job may need.
    pub(crate) fn depends_on(&self, job: &RunningJob, agent: Ipv4Addr) -> bool {
        job.agent == agent || self.needed_agents.contains(&agent)
    }
}

fn active(spec: &RunSpec) -> impl Iterator<Item = &Instance> {
    spec.instances.iter().filter(|instance| instance.is_active)
}

fn expects_jobs(run_specs: &[RunSpec]) -> bool {
    run_specs.iter().any(|spec| is_job(spec) || is_schedule(spec))
}

/// Asks Mesos and Marathon. Asks a second time if a job may be starting or ending, since Mesos then counts a task that Marathon
/// does not list. The room of that task would seem to be taken permanently.
///
/// The jobs consume no quota in the result, since a move waits for their end.
pub(crate) async fn settled_workloads(
    nodes: &dyn RunningTasks,
    masters: &[NodeEndpoint],
) -> Option<Workloads> {
    let mut answer = nodes.workloads(masters).await?;
    let Workloads { capacity, run_specs, .. } = &answer;
    if may_have_unlisted_job(capacity, run_specs.as_deref().unwrap_or_default()) {
        sleep(REMOVAL_TIME).await;
        answer = nodes.workloads(masters).await?;
    }
    for job in answer.run_specs.iter().flatten().filter(|spec| is_job(spec)) {
        active(job).for_each(|one| release_quota(&mut answer.quotas, &answer.capacity.agents, job, one));
    }
    // The quota of the instances that are ending after a lowered number is free soon too.
    for spec in answer.run_specs.iter().flatten().filter(|spec| !is_job(spec) && !spec.needs.is_resident) {
        let reachable = spec.instances.iter().filter(|instance| !instance.is_unreachable);
        reachable
            .skip(spec.wanted as usize)
            .for_each(|one| release_quota(&mut answer.quotas, &answer.capacity.agents, spec, one));
    }
    Some(answer)
}

/// Asks for the load, and a second time if a job may be starting or ending. That job would seem to be another framework's task.
pub async fn settled_load(nodes: &dyn RunningTasks, masters: &[NodeEndpoint]) -> Option<Load> {
    let answer = nodes.load(masters).await?;
    if !may_have_unlisted_job(&answer.capacity, &answer.run_specs) {
        return Some(answer);
    }
    sleep(REMOVAL_TIME).await;
    nodes.load(masters).await
}

fn may_have_unlisted_job(capacity: &Capacity, run_specs: &[RunSpec]) -> bool {
    let listed = run_specs.iter().flat_map(|spec| active(spec).map(|_| spec.needs.amounts)).sum::<Amounts>();
    let used = capacity.agents.iter().map(|agent| agent.used).sum::<Amounts>();
    expects_jobs(run_specs) && used.get("cpus") > listed.get("cpus")
}

/// The wait for jobs before the tasks of some deactivated agents end.
#[derive(Debug)]
pub(crate) struct JobWait {
    agents: BTreeSet<Ipv4Addr>,
    /// The jobs that depended on the agents at the start. Later jobs on other agents are not awaited, or the wait might never end.
    first_jobs: Vec<RunningJob>,
    /// The end of the wait. `None` after the warnings.
    until: Option<Instant>,
}

/// The state of a [`JobWait`].
pub(crate) enum JobProgress {
    Running {
        waits_for: String,
    },
    /// No job is awaited. Each job that has outlasted the wait gets one warning.
    Over {
        warnings: Vec<String>,
    },
}

impl JobWait {
    pub(crate) fn begin(agents: BTreeSet<Ipv4Addr>, jobs: &Jobs, now: Instant) -> Self {
        let mut first_jobs = jobs.running.clone();
        first_jobs.retain(|job| agents.iter().any(|agent| jobs.depends_on(job, *agent)));
        Self { agents, first_jobs, until: Some(now + lengthened(JOB_TIMEOUT)) }
    }

    pub(crate) fn check(&mut self, jobs: &Jobs, now: Instant) -> JobProgress {
        let is_awaited =
            |job: &&RunningJob| self.agents.contains(&job.agent) || self.first_jobs.contains(job);
        let awaited = jobs.running.iter().filter(is_awaited).collect::<Vec<_>>();
        let Some(until) = self.until.filter(|_| !awaited.is_empty()) else {
            return JobProgress::Over { warnings: Vec::new() };
        };
        if now < until {
            return JobProgress::Running { waits_for: describe_wait(&awaited) };
        }
        self.until = None;
        JobProgress::Over { warnings: awaited.into_iter().map(|job| self.warning(job)).collect() }
    }

    fn warning(&self, job: &RunningJob) -> String {
        let result = if self.agents.contains(&job.agent) {
            "is ended by the drain of its agent. The job may have done a part of its work, so check its result and run it again"
        } else {
            "may need a task that now ends on another agent. Check the job's result"
        };
        format!("the job {job} still runs after a wait of {}, and {result}", job_timeout_text())
    }
}

/// Returns the text of a progress line, which follows "waiting for".
pub(super) fn describe_wait(jobs: &[impl fmt::Display]) -> String {
    let noun = if jobs.len() == 1 { "job" } else { "jobs" };
    format!("the {noun} {} to end, for at most {}", join_first_few(jobs), job_timeout_text())
}
