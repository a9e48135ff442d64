//! The tasks of a whole cluster: their end before a stop, and their return after a start.

use std::{cell::Cell, collections::BTreeMap, net::Ipv4Addr, time::Duration};

use futures::future::{join_all, try_join_all};
use mesos::{RegisteredAgent, RunSpec};
use mesostack_config::{Node, lengthened};
use mesostack_messages::{
    counted,
    events::{Event, Work},
};
use mesostack_node::{ChangeOutcome, DrainOutcome, WorkloadChange, is_job};
use serde::Serialize;
use tokio::time::Instant;

use super::{Check, Deadline, Effect, Line, Phase, RunContext, StepKind, StepResult, drain::Volumes};
use crate::{
    engine::StepError,
    record::TagKind,
    state::{MachineState, join_first_few},
};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Time for which the first agent waits for the other agents. Otherwise it would get all tasks that it has room for.
const TIME_FOR_OTHERS: Duration = Duration::from_secs(120);

/// Drains all agents. They keep their ids and their persistent volumes, and Marathon keeps its definitions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct EndTasks {
    pub agents: Vec<Node>,
    /// True if tasks that could not be ended are only a warning, and if jobs are not awaited.
    pub is_forced: bool,
}

impl StepKind for EndTasks {
    const KIND: &'static str = "end_tasks";
    const EFFECT: Effect = Effect::StopsNodes;
    const TYPICAL_DURATION: Duration = Duration::from_secs(15);
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "end all tasks".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change(format!("all tasks on {}: end", counted(self.agents.len(), "agent"))))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let agents = self.running_agents(run, work).await?;
        run.await_snapshots(work, &Vec::from_iter(agents.iter().map(|node| run.host_name(node)))).await?;
        // Otherwise Marathon would start the first tasks again on agents that are not draining yet. A drain deactivates its agent too.
        run.deactivate(&agents).await?;
        if !self.is_forced {
            run.await_jobs(work, &agents).await?;
        }
        let outcomes =
            try_join_all(agents.iter().map(|node| run.request_drain(work, node, Volumes::Kept))).await?;
        let failures = agents.iter().zip(outcomes).filter(|(_, outcome)| *outcome != DrainOutcome::Completed);
        let why = join_first_few(failures.map(|(node, outcome)| format!("{} ({outcome})", node.name())));
        if why.is_empty() {
            return Ok(None);
        }
        if !self.is_forced {
            return Err(StepError::TasksLeft { why });
        }
        let message = format!("tasks may end only with their machines on {why}");
        run.engine.emit(Event::Warning { message });
        Ok(None)
    }
}

impl EndTasks {
    async fn running_agents(&self, run: &RunContext<'_>, work: &Work) -> Result<Vec<&Node>, StepError> {
        let mut agents = Vec::new();
        for node in &self.agents {
            // The job of an interrupted run can still be stopping the machine.
            let name = run.host_name(node);
            if run.observed.runs(&name)
                || run.wait_for_stable_state(work, &run.machine_id(&name)?).await? == MachineState::Running
            {
                agents.push(node);
            }
        }
        Ok(agents)
    }
}

/// An agent of the cluster that the leading master lists.
struct ListedAgent<'a> {
    node: &'a Node,
    registration: &'a RegisteredAgent,
}

/// Waits until the agents have registered, lets them take tasks, and removes the tag of the stop.
///
/// The tag is removed also if a node does not return, so that `heal` and `recover` can work. It stays if the cloud starts no master.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ResumeTasks {
    pub agents: Vec<Node>,
}

impl StepKind for ResumeTasks {
    const KIND: &'static str = "resume_tasks";
    const EFFECT: Effect = Effect::StartsNodes;
    const TYPICAL_DURATION: Duration = Duration::from_secs(30);
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "reactivate the agents".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change("all drained and deactivated agents: take tasks again".to_owned()))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let masters = run.reachable_masters();
        if !masters.is_empty()
            && masters.iter().all(|at| run.known().failed.contains(&run.host_name(&at.node)))
        {
            return Err(StepError::NoMasterStarted);
        }
        let resumed = self.resume(run, work).await;
        run.wait(work, None).check_not_stopped()?;
        run.update_tags(work, &[], &[TagKind::Stopped.key()]).await.and(resumed)
    }
}

impl ResumeTasks {
    async fn resume(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let agents = self
            .agents
            .iter()
            .filter(|node| !run.known().failed.contains(&run.host_name(node)))
            .collect::<Vec<_>>();
        let deadline = Instant::now() + run.engine.limits.health;
        let first_seen = Cell::new(None);
        let check = async || {
            let registered = run.registered_agents().await?;
            let now = Instant::now();
            let mut listed = agents
                .iter()
                .filter_map(|node| Some(ListedAgent { node, registration: registered.get(&node.address)? }))
                .collect::<Vec<_>>();
            if first_seen.get().is_none() && !listed.is_empty() {
                first_seen.set(Some(now));
            }
            let others_are_late =
                first_seen.get().is_some_and(|at| now >= deadline.min(at + lengthened(TIME_FOR_OTHERS)));
            if listed.len() == agents.len() || others_are_late {
                listed.retain(|agent| agent.registration.deactivated);
                run.reactivate(work, &listed).await?;
            }
            let lacking = agents
                .iter()
                .filter(|node| !registered.get(&node.address).is_some_and(RegisteredAgent::takes_tasks));
            let names = join_first_few(lacking.map(|node| node.name()));
            if names.is_empty() {
                return Ok(Check::Done(None));
            }
            let error = StepError::NotBack { why: format!("Mesos gives no tasks to {names}") };
            Ok(Check::Again {
                pause: POLL_INTERVAL,
                waits_for: format!("{names} to take tasks"),
                deadline: Deadline::At { time: deadline + 2 * POLL_INTERVAL, result: Err(error) },
            })
        };
        run.wait(work, None).until(check).await
    }
}

/// Waits until the nodes are healthy, and each application and pod has its healthy instances.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AwaitService {
    pub nodes: Vec<Node>,
}

impl StepKind for AwaitService {
    const KIND: &'static str = "await_service";
    const EFFECT: Effect = Effect::Waits;
    const TYPICAL_DURATION: Duration = Duration::from_secs(30);
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "await the nodes and applications".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let missing = run.desired.machines.iter().filter(|wanted| run.machine_id(&wanted.host_name).is_err());
        let missing = join_first_few(missing.map(|wanted| wanted.node.name()));
        if !missing.is_empty() {
            return Err(StepError::NotBack { why: format!("there is no virtual machine for {missing}") });
        }
        let waits =
            self.nodes.iter().map(async |node| run.wait_until_healthy(work, &run.endpoint(node)?).await);
        join_all(waits).await.into_iter().collect::<Result<(), _>>()?;
        let deadline = Instant::now() + run.engine.limits.health;
        let check = async || {
            let workloads = run.nodes()?.workloads(&run.reachable_masters()).await;
            let waits_for = match workloads.and_then(|workloads| workloads.run_specs) {
                None => "Marathon's list of applications".to_owned(),
                Some(run_specs) => {
                    let incomplete = run_specs.iter().filter(|spec| lacks_instances(spec));
                    let ids = join_first_few(incomplete.map(|spec| &spec.id));
                    if ids.is_empty() {
                        return Ok(Check::Done(None));
                    }
                    format!("healthy instances of {ids}")
                }
            };
            let error = StepError::NotRecovered {
                why: format!("all nodes are healthy, but the wait for {waits_for} has timed out"),
            };
            Ok(Check::Again {
                pause: POLL_INTERVAL,
                waits_for,
                deadline: Deadline::At { time: deadline, result: Err(error) },
            })
        };
        run.wait(work, None).until(check).await
    }
}

impl RunContext<'_> {
    /// Returns the registered agents by their addresses. There are none while no master leads.
    async fn registered_agents(&self) -> Result<BTreeMap<Ipv4Addr, RegisteredAgent>, StepError> {
        let workloads = self.nodes()?.workloads(&self.reachable_masters()).await;
        let agents = workloads.into_iter().flat_map(|workloads| workloads.capacity.agents);
        Ok(agents.filter_map(|listed| Some((listed.agent.ip_address()?, listed.agent))).collect())
    }

    /// Deactivates those of the agents that take tasks.
    async fn deactivate(&self, agents: &[&Node]) -> Result<(), StepError> {
        let registered = self.registered_agents().await?;
        let changes = agents
            .iter()
            .filter_map(|node| registered.get(&node.address))
            .filter(|agent| agent.takes_tasks())
            .map(|agent| WorkloadChange::Deactivate(agent.id.clone()))
            .collect::<Vec<_>>();
        if !changes.is_empty() {
            self.nodes()?.change_workloads(&self.reachable_masters(), &changes).await;
        }
        Ok(())
    }

    /// Reactivates agents. Mesos refuses that during a drain, so the drain of a refused agent is finished for the next attempt.
    async fn reactivate(&self, work: &Work, agents: &[ListedAgent<'_>]) -> Result<(), StepError> {
        let changes = agents
            .iter()
            .map(|agent| WorkloadChange::Reactivate(agent.registration.id.clone()))
            .collect::<Vec<_>>();
        if changes.is_empty() {
            return Ok(());
        }
        let outcomes = self.nodes()?.change_workloads(&self.reachable_masters(), &changes).await;
        let mut drains = Vec::new();
        for (agent, outcome) in agents.iter().zip(outcomes) {
            if is_refused_during_drain(&outcome) {
                drains.push(self.request_drain(work, agent.node, Volumes::Kept));
            }
        }
        try_join_all(drains).await?;
        Ok(())
    }
}

/// Returns true if an application or a pod has fewer ready instances than wanted. A job does not run a second time.
fn lacks_instances(spec: &RunSpec) -> bool {
    let ready = spec.instances.iter().filter(|instance| instance.is_ready).count();
    ready < spec.wanted as usize && !is_job(spec)
}

/// Returns true if the text of Mesos' refusal says that the agent is draining.
fn is_refused_during_drain(outcome: &ChangeOutcome) -> bool {
    matches!(outcome, ChangeOutcome::Refused(why) if why.contains("DRAINING"))
}
