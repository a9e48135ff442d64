//! Moves of Marathon's tasks before an agent is drained. All steps of a run share one [`Mover`], and take turns at asking for it.

use std::{
    collections::BTreeSet,
    net::Ipv4Addr,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use mesos::RoleQuotas;
use mesostack_config::{Node, Role};
use mesostack_messages::events::{Event, Work};
use mesostack_node::{
    NodeEndpoint,
    nodes::{IngressRoutes, Workloads},
    placement::Rules,
};
use serde::Serialize;
use tokio::{sync::Mutex as AsyncMutex, time::Instant};

use super::{Action, Check, Deadline, Effect, Line, Phase, RunContext, StepKind, StepResult, Wait};
use crate::{
    desired::Desired,
    engine::{Limits, StepError},
    moves::{Departure, Jobs, MoveFailure, Mover, PortAnswer, address_of, settled_workloads},
    record::{MoveRecord, TagKind},
    state::Observed,
};

#[cfg(test)]
use crate::test_model::TestCloud;

/// The pause between two questions to Mesos and Marathon.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Takes back what an interrupted run has changed to move tasks: numbers of instances, and deactivated agents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RestoreInstances {}

impl StepKind for RestoreInstances {
    const KIND: &'static str = "restore_instances";
    const EFFECT: Effect = Effect::MovesTasks;
    const TYPICAL_DURATION: Duration = Duration::from_secs(5);
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "restore the numbers of instances".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change(
            "applications and agents: take back what an interrupted run has changed to move tasks".to_owned(),
        ))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.moves.mover().resume(Instant::now());
        run.take_back_moves(work, None).await?;
        let mover = run.moves.mover();
        if mover.can_rest() {
            Ok(None)
        } else {
            Err(StepError::InstancesNotRestored { waits_for: mover.waits_for().to_owned() })
        }
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.remove_tags(TagKind::Move);
    }
}

/// The moves of a run.
#[derive(Debug)]
pub(crate) struct Moves {
    mover: Mutex<Mover>,
    /// The end of the last question. Locked by the step that asks.
    asked_at: AsyncMutex<Option<Instant>>,
    /// The tasks that were taken out of the ingress.
    drained_tasks: Mutex<BTreeSet<String>>,
}

impl Moves {
    pub(crate) fn new(desired: &Desired, observed: &Observed, actions: &[&Action], limits: &Limits) -> Self {
        let now = Instant::now();
        let mut mover = Mover::new(observed.record().moves.iter().cloned().collect(), limits.health, now);
        if !desired.restore().disks.is_empty() {
            mover.expect_other_disks();
        }
        let is_upgrade = actions.iter().any(|action| matches!(action, Action::Leave(_)));
        if is_upgrade {
            mover.avoid(agents_with_another_image(desired, observed));
        } else {
            let mut drained = BTreeSet::new();
            for action in actions {
                if let Action::Drain(step) = action {
                    mover.plan(step.node.address, marked_departure(desired, &step.host_name));
                    drained.insert(step.host_name.as_str());
                }
            }
            mover.expect(coming_agents(actions, &drained), now + limits.long_job + limits.set_up);
        }
        Self { mover: Mutex::new(mover), asked_at: AsyncMutex::default(), drained_tasks: Mutex::default() }
    }

    /// Counts tasks as taken out of the ingress. Returns false if all of them were.
    pub(crate) fn note_drained_tasks(&self, tasks: &[String]) -> bool {
        let mut drained = self.drained_tasks.lock().unwrap_or_else(PoisonError::into_inner);
        let before = drained.len();
        drained.extend(tasks.iter().cloned());
        drained.len() > before
    }

    /// Returns the state of the moves. The lock must not be held across an `await`.
    pub(crate) fn mover(&self) -> MutexGuard<'_, Mover> {
        self.mover.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the departure of an agent that has its tag already.
pub(super) fn marked_departure(desired: &Desired, host_name: &str) -> Departure {
    Departure {
        returns: desired.machine(host_name).is_some(),
        is_marked: true,
        stays_for_jobs: desired.shrinks_by(host_name),
    }
}

/// Returns the addresses of the agents whose machines do not have the image of new machines.
fn agents_with_another_image(desired: &Desired, observed: &Observed) -> BTreeSet<Ipv4Addr> {
    let image = observed.catalogue.template.as_ref().map(|image| &image.id);
    let agents = desired.machines.iter().filter(|wanted| wanted.node.role == Role::Agent);
    agents
        .filter_map(|wanted| observed.machine(&wanted.host_name))
        .filter(|machine| Some(&machine.template.id) != image)
        .filter_map(|machine| machine.address)
        .collect()
}

/// Returns the addresses of the agents that the steps set up. An agent that is `drained` first is still registered, and is left out.
fn coming_agents(actions: &[&Action], drained: &BTreeSet<&str>) -> BTreeSet<Ipv4Addr> {
    let mut coming = BTreeSet::new();
    for action in actions {
        if let Action::SetUp(step) = action
            && step.node.role == Role::Agent
            && !drained.contains(step.host_name.as_str())
        {
            coming.insert(step.node.address);
        }
    }
    coming
}

/// The treatment of tags for which the mover no longer has a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ObsoleteTags {
    Keep,
    Remove,
}

impl RunContext<'_> {
    /// Returns true if applications keep their instances in this run.
    pub(super) fn protects_applications(&self) -> bool {
        !self.desired.moves.allows_outage
    }

    /// Moves Marathon's tasks from an agent, until it may be drained. After a failure, the agent is in service as before.
    pub(super) async fn move_tasks(
        &self,
        work: &Work,
        agent: &Node,
        departure: Departure,
    ) -> Result<(), StepError> {
        if !self.protects_applications() {
            return Ok(());
        }
        let address = agent.address;
        self.moves.mover().depart(address, departure, Instant::now());
        // After another step's failure, an agent that this one waits for may never return.
        let is_cancelled = || !departure.is_marked && self.engine.departures.is_closed();
        let has_ended = |mover: &Mover| {
            if mover.is_free(address) {
                mover.can_rest() || mover.failure().is_some()
            } else {
                mover.failure().is_some() || is_cancelled()
            }
        };
        self.follow_moves(work, Some(agent), has_ended).await?;
        if self.moves.mover().is_free(address) {
            return Ok(());
        }
        self.keep_agent(work, agent).await?;
        let failure = self.moves.mover().failure().cloned();
        Err(match failure {
            Some(MoveFailure::NoRoom(application)) => {
                StepError::NoRoomForApplication { node: agent.name(), application }
            }
            Some(MoveFailure::Other(why)) => StepError::MoveFailed { node: agent.name(), why },
            None => StepError::NothingToDo { why: "the run was stopped before its tasks were moved" },
        })
    }

    /// Returns an agent that was not drained to service.
    pub(super) async fn keep_agent(&self, work: &Work, agent: &Node) -> Result<(), StepError> {
        self.moves.mover().keep(agent.address);
        self.take_back_moves(work, Some(agent.address)).await
    }

    /// Removes the tag of an agent that was to leave, if Mesos has it in service.
    pub(super) async fn cancel_removal(
        &self,
        work: &Work,
        host_name: &str,
        agent: &Node,
    ) -> Result<(), StepError> {
        let workloads = self.nodes()?.workloads(&self.reachable_masters()).await;
        let mut agents = workloads.iter().flat_map(|workloads| &workloads.capacity.agents);
        if agents.any(|listed| address_of(listed) == Some(agent.address) && listed.agent.takes_tasks()) {
            self.update_tags(work, &[], &[TagKind::Removal.key_for(host_name)]).await?;
        }
        Ok(())
    }

    /// Notes that an agent was drained, and is not to be reactivated by a later run.
    pub(super) async fn note_drained(&self, work: &Work, agent: Ipv4Addr) -> Result<(), StepError> {
        let _turn = self.moves.asked_at.lock().await;
        self.moves.mover().note_drained(agent);
        self.write_move_tags(work, ObsoleteTags::Remove).await.map(drop)
    }

    /// Waits until applications have the instances again that they have lost with agents that are back.
    pub(crate) async fn await_applications(&self, work: &Work) -> Result<(), StepError> {
        let has_ended =
            |mover: &Mover| mover.failure().is_some() || !mover.awaits_recovery() && mover.can_rest();
        if !self.protects_applications() || has_ended(&self.moves.mover()) {
            return Ok(());
        }
        self.moves.mover().resume(Instant::now());
        self.follow_moves(work, None, has_ended).await?;
        match self.moves.mover().failure() {
            Some(MoveFailure::Other(why)) => Err(StepError::NotRecovered { why: why.clone() }),
            _ => Ok(()),
        }
    }

    /// Lowers raised numbers and reactivates agents. An application first has its time to become ready, and then that to shrink.
    /// The steps of other agents may go on with that, but not with the reactivation of the agent that is `kept`.
    pub(super) async fn take_back_moves(&self, work: &Work, kept: Option<Ipv4Addr>) -> Result<(), StepError> {
        let phases = if self.moves.mover().failure().is_some() { 1 } else { 2 };
        let until = Instant::now() + phases * self.engine.limits.health;
        let record = kept.map(MoveRecord::Deactivated);
        let is_done = |mover: &Mover| {
            mover.can_rest() && record.as_ref().is_none_or(|own| !mover.records().contains(own))
        };
        self.follow_moves(work, None, |mover| is_done(mover) || Instant::now() >= until).await?;
        let _turn = self.moves.asked_at.lock().await;
        self.write_move_tags(work, ObsoleteTags::Remove).await.map(drop)
    }

    /// Carries out the mover's decisions until `has_ended`.
    pub(super) async fn follow_moves(
        &self,
        work: &Work,
        agent: Option<&Node>,
        has_ended: impl Fn(&Mover) -> bool,
    ) -> Result<(), StepError> {
        let wait = Wait { when_stopped: "the run was stopped while tasks moved", ..self.wait(work, agent) };
        let check = async || {
            if has_ended(&self.moves.mover()) {
                return Ok(Check::Done(()));
            }
            wait.check_not_stopped()?;
            let was_due = self.decide_if_due(work).await.inspect_err(|error| {
                self.moves.mover().fail(MoveFailure::Other(error.to_string()), Instant::now());
            })?;
            let pause = if was_due { POLL_INTERVAL } else { POLL_INTERVAL / 4 };
            Ok(match self.moves.mover() {
                mover if has_ended(&mover) => Check::Done(()),
                mover => Check::Again {
                    pause,
                    waits_for: agent
                        .and_then(|agent| mover.awaited_jobs(agent.address))
                        .unwrap_or(mover.waits_for())
                        .to_owned(),
                    deadline: Deadline::OfOthers,
                },
            })
        };
        wait.until(check).await
    }

    /// Asks Mesos and Marathon, and sends the requests that follow. Returns false if another step has just done that.
    async fn decide_if_due(&self, work: &Work) -> Result<bool, StepError> {
        let mut asked_at = self.moves.asked_at.lock().await;
        if asked_at.is_some_and(|at| at.elapsed() < POLL_INTERVAL) {
            return Ok(false);
        }
        let nodes = self.nodes()?;
        let masters = self.reachable_masters();
        let mut workloads = settled_workloads(nodes, &masters).await;
        if let Some(workloads) = &mut workloads {
            self.try_routed_ports(nodes, &masters, workloads).await;
            self.moves.mover().note_jobs(Jobs::take_from(workloads));
        }
        if self.engine.departures.is_closed() {
            // After a failure, new agents may never come.
            self.moves.mover().expect(BTreeSet::new(), Instant::now());
        }
        let no_quotas = RoleQuotas::new();
        let quotas = workloads.as_ref().map_or(&no_quotas, |workloads| &workloads.quotas);
        let rules = Rules::new(quotas, &self.desired.spec);
        let changes = self.moves.mover().decide(workloads.as_ref(), rules, Instant::now());
        let warnings = self.moves.mover().take_warnings();
        for message in warnings {
            self.engine.emit(Event::Warning { message });
        }
        let obsolete_tags = if changes.is_empty() { ObsoleteTags::Remove } else { ObsoleteTags::Keep };
        // A user can change a number, and a task can fail, while tags are written or connections end. So the requests follow from the next answer.
        let has_written = self.write_move_tags(work, obsolete_tags).await?;
        if let Some(workloads) = workloads
            && !changes.is_empty()
            && !has_written
            && !self.drain_killed_tasks(work, &masters, &workloads, &changes).await
        {
            let outcomes = nodes.change_workloads(&masters, &changes).await;
            let mut mover = self.moves.mover();
            for (change, outcome) in changes.iter().zip(outcomes) {
                mover.note_outcome(&workloads, change, outcome, Instant::now());
            }
        }
        *asked_at = Some(Instant::now());
        Ok(true)
    }

    /// Connects to the routed ports of instances without a health check. If no master can, the applications count as unknown.
    async fn try_routed_ports(
        &self,
        nodes: &dyn IngressRoutes,
        masters: &[NodeEndpoint],
        workloads: &mut Workloads,
    ) {
        let Some(ingress) = &self.desired.spec.ingress else { return };
        let ports = self.moves.mover().ports_to_try(workloads, ingress);
        let addresses = ports.iter().map(|port| port.address).collect::<Vec<_>>();
        let accepted = if addresses.is_empty() {
            Some(Vec::new())
        } else {
            nodes.accept_connections(masters, &addresses).await
        };
        match (&mut workloads.run_specs, accepted) {
            (Some(run_specs), Some(accepted)) => {
                let answers =
                    ports.into_iter().zip(accepted).map(|(port, accepts)| PortAnswer { port, accepts });
                self.moves.mover().judge_ports(run_specs, answers.collect());
            }
            (run_specs, _) => *run_specs = None,
        }
    }

    /// Writes the tags of the mover's records. Returns false if no tag had to change.
    async fn write_move_tags(&self, work: &Work, obsolete_tags: ObsoleteTags) -> Result<bool, StepError> {
        let tags = self.moves.mover().records().iter().map(MoveRecord::tag).collect::<Vec<_>>();
        let is_missing = self.record.read(|record| !tags.iter().all(|tag| record.has_tag(tag)));
        let mut obsolete = match obsolete_tags {
            ObsoleteTags::Keep => Vec::new(),
            ObsoleteTags::Remove => self.record.keys(TagKind::Move),
        };
        obsolete.retain(|key| tags.iter().all(|(wanted, _)| wanted != key));
        if is_missing || !obsolete.is_empty() {
            self.update_tags(work, &tags, &obsolete).await?;
            Ok(true)
        } else {
            Ok(false)
        }
    }
}
