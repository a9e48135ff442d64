//! The moves of a run: from each answer of Mesos and Marathon to the next requests, and to the agents that may be drained.

mod admission;
mod decision;
mod job_waits;
mod progress;
mod starts;
mod switches;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    time::Duration,
};

use mesos::RunSpec;
use mesostack_config::Ingress;
use mesostack_node::{ChangeOutcome, WorkloadChange, nodes::Workloads};
use tokio::time::Instant;

use self::job_waits::JobWaits;
use super::{
    Crowded, PortAnswer,
    applications::{Application, Launch},
    room::address_of,
    routed_ports::{RoutedPort, RoutedPorts},
};
use crate::record::{MoveRecord, digest};

/// The reason why no further agent leaves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum MoveFailure {
    /// The tasks of this application have no place.
    NoRoom(String),
    /// Anything else, as a clause.
    Other(String),
}

/// An agent that is to leave.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Departure {
    /// True if an agent comes back in its place.
    pub(crate) returns: bool,
    /// True if it has its tag already, and so leaves together with the others that have one.
    pub(crate) is_marked: bool,
    /// True if a job keeps the agent in the cluster, so that the moves need not wait for the job.
    pub(crate) stays_for_jobs: bool,
}

/// The progress of an agent that leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// The agent's step has not begun.
    Planned,
    /// The agent waits for room.
    Waiting,
    /// The agent's tasks move, after any wait for jobs.
    Moving,
    /// The agent may be drained.
    Free,
    /// The agent was drained, and has not returned.
    Away,
}

/// A departure with its progress.
#[derive(Clone, Copy, Debug)]
struct LeavingAgent {
    departure: Departure,
    stage: Stage,
}

/// The state of the moves.
#[derive(Debug)]
pub(crate) struct Mover {
    /// The time that an application or a daemon has for each step.
    time_limit: Duration,
    departures: BTreeMap<Ipv4Addr, LeavingAgent>,
    applications: BTreeMap<String, Application>,
    ports: RoutedPorts,
    job_waits: JobWaits,
    /// The tags that have to exist before the requests are sent.
    records: BTreeSet<MoveRecord>,
    /// Agents that leave later. Tasks go there only if the others have no room.
    outdated: BTreeSet<Ipv4Addr>,
    /// The applications to spread. While there are some, the agents that depart stay, and only half of these instances leave them.
    spreading: BTreeSet<String>,
    /// The time until which the outdated agents stay deactivated.
    steers_until: Option<Instant>,
    /// True if agents return with other data disks, which can lack the volumes of their tasks.
    changes_disks: bool,
    /// Agents that this run creates.
    coming: BTreeSet<Ipv4Addr>,
    /// The time until which the room of new and replaced agents is awaited.
    awaits_room_until: Instant,
    /// The start of the wait for a daemon, or for its consent.
    blocked_since: Option<Instant>,
    /// The start of the wait for agents to register with a new leader.
    registering_since: Option<Instant>,
    waits_for: String,
    /// Warnings that the user has not got yet.
    warnings: Vec<String>,
    failure: Option<MoveFailure>,
}

impl Mover {
    /// Continues from the records of earlier runs.
    pub(crate) fn new(records: BTreeSet<MoveRecord>, time_limit: Duration, now: Instant) -> Self {
        Self {
            time_limit,
            departures: BTreeMap::new(),
            applications: BTreeMap::new(),
            ports: RoutedPorts::default(),
            job_waits: JobWaits::default(),
            records,
            outdated: BTreeSet::new(),
            spreading: BTreeSet::new(),
            steers_until: None,
            changes_disks: false,
            coming: BTreeSet::new(),
            awaits_room_until: now,
            blocked_since: None,
            registering_since: None,
            waits_for: String::new(),
            warnings: Vec::new(),
            failure: None,
        }
    }

    /// Leaves the wait for tasks with volumes to the restore, which knows the volumes of the restored disks.
    pub(crate) fn expect_other_disks(&mut self) {
        self.changes_disks = true;
    }

    /// Prefers other agents to these.
    pub(crate) fn avoid(&mut self, agents: BTreeSet<Ipv4Addr>) {
        self.outdated = agents;
    }

    /// Lets agents without room for their tasks wait for these new ones, and for those that are replaced.
    pub(crate) fn expect(&mut self, agents: BTreeSet<Ipv4Addr>, until: Instant) {
        self.coming = agents;
        self.awaits_room_until = until;
    }

    /// Gives the expected agents more time, since the run was delayed.
    pub(crate) fn expect_later(&mut self, delay: Duration) {
        self.awaits_room_until += delay;
    }

    /// Keeps new tasks from a marked agent whose step has not begun.
    pub(crate) fn plan(&mut self, agent: Ipv4Addr, departure: Departure) {
        self.departures.insert(agent, LeavingAgent { departure, stage: Stage::Planned });
    }

    /// Begins the departure of an agent, unless that has begun.
    pub(crate) fn depart(&mut self, agent: Ipv4Addr, departure: Departure, now: Instant) {
        self.resume(now);
        if self.failure.is_none()
            && self.departures.get(&agent).is_none_or(|leaving| leaving.stage == Stage::Planned)
        {
            self.departures.insert(agent, LeavingAgent { departure, stage: Stage::Waiting });
        }
    }

    /// Begins to move half of the instances of these applications from their agents, which are free afterwards. No other departure may
    /// be under way.
    pub(crate) fn spread(&mut self, crowded: &[Crowded], now: Instant) {
        self.resume(now);
        self.spreading = crowded.iter().map(|application| application.id.clone()).collect();
        let departure = Departure { returns: true, is_marked: false, stays_for_jobs: false };
        let moving = LeavingAgent { departure, stage: Stage::Moving };
        self.departures.extend(crowded.iter().map(|application| (application.agent, moving)));
    }

    /// Lets an agent stay, or counts it as being back.
    pub(crate) fn keep(&mut self, agent: Ipv4Addr) {
        self.departures.remove(&agent);
        self.outdated.remove(&agent);
    }

    /// Counts all drained and all new agents as being there.
    pub(crate) fn keep_drained(&mut self) {
        self.coming.clear();
        self.departures.retain(|_, leaving| leaving.stage != Stage::Away);
    }

    /// Counts an agent as drained. It is not reactivated any more.
    pub(crate) fn note_drained(&mut self, agent: Ipv4Addr) {
        self.set_stage(agent, Stage::Away);
        self.records.remove(&MoveRecord::Deactivated(agent));
    }

    /// Stops all departures that are not free yet. The next requests take their changes back.
    pub(crate) fn fail(&mut self, failure: MoveFailure, now: Instant) {
        if self.failure.is_none() {
            self.failure = Some(failure);
            self.departures.retain(|_, leaving| leaving.stage >= Stage::Free);
            for application in self.applications.values_mut() {
                application.progressed_at = now;
            }
        }
    }

    pub(crate) fn failure(&self) -> Option<&MoveFailure> {
        self.failure.as_ref()
    }

    pub(crate) fn records(&self) -> &BTreeSet<MoveRecord> {
        &self.records
    }

    /// Describes what the last decision waits for.
    pub(crate) fn waits_for(&self) -> &str {
        &self.waits_for
    }

    /// Takes the warnings of the decisions so far.
    pub(crate) fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.warnings)
    }

    /// Returns true if the agent may be drained.
    pub(crate) fn is_free(&self, agent: Ipv4Addr) -> bool {
        self.stage(agent) >= Some(Stage::Free)
    }

    /// Returns true if no change is left to take back, or if the step of another agent goes on with them.
    pub(crate) fn can_rest(&self) -> bool {
        let stays =
            |record: &MoveRecord| matches!(record, MoveRecord::Deactivated(agent) if self.is_closed(*agent));
        self.has_stage(Stage::Waiting) || self.has_stage(Stage::Moving) || self.records.iter().all(stays)
    }

    /// Returns true if an application lacks instances that an agent, which is back by now, has taken along.
    pub(crate) fn awaits_recovery(&self) -> bool {
        let is_back = |agent| self.stage(agent) < Some(Stage::Free);
        self.failure.is_none()
            && self.applications.values().any(|application| application.awaited_agent.is_some_and(is_back))
    }

    /// Lets all time limits begin now, unless another departure is under way. Nobody has asked in between.
    pub(crate) fn resume(&mut self, now: Instant) {
        if !self.has_stage(Stage::Waiting) && !self.has_stage(Stage::Moving) {
            self.blocked_since = None;
            for application in self.applications.values_mut() {
                application.progressed_at = now;
            }
        }
    }

    /// Lists the routed ports of instances without a health check that have not accepted a connection yet.
    pub(crate) fn ports_to_try(&self, workloads: &Workloads, ingress: &Ingress) -> Vec<RoutedPort> {
        self.ports.unsettled(workloads, ingress)
    }

    /// Notes whether these ports accept connections. New instances count as ready only when theirs do.
    pub(crate) fn judge_ports(&mut self, run_specs: &mut [RunSpec], answers: Vec<PortAnswer>) {
        let is_raised = |id: &str| {
            let own = digest(id);
            self.records
                .iter()
                .any(|record| matches!(record, MoveRecord::Raised { application, .. } if *application == own))
        };
        self.ports.judge(run_specs, answers, is_raised);
    }

    /// Notes the answer to a request that [`Self::decide`] has returned for `workloads`.
    pub(crate) fn note_outcome(
        &mut self,
        workloads: &Workloads,
        change: &WorkloadChange,
        outcome: ChangeOutcome,
        now: Instant,
    ) {
        let address = |id: &String| {
            workloads.capacity.agents.iter().find(|agent| agent.agent.id == *id).and_then(address_of)
        };
        match change {
            WorkloadChange::Deactivate(id) => {
                // A free agent can be gone by now.
                if let ChangeOutcome::Refused(why) = outcome
                    && !address(id).is_some_and(|agent| self.is_free(agent))
                {
                    self.fail(MoveFailure::Other(format!("Mesos does not deactivate an agent: {why}")), now);
                }
            }
            WorkloadChange::Reactivate(id) => {
                // A refusal means that the agent drains.
                if let ChangeOutcome::Refused(_) = outcome
                    && let Some(agent) = address(id)
                {
                    self.records.remove(&MoveRecord::Deactivated(agent));
                }
            }
            WorkloadChange::ResetDelay(_) => {}
            WorkloadChange::Scale { id, .. }
            | WorkloadChange::KillAndScale { id, .. }
            | WorkloadChange::Kill { id, .. } => {
                if let Some(spec) = workloads.run_specs.iter().flatten().find(|spec| spec.id == *id) {
                    self.note_marathon_outcome(spec, change, outcome, now);
                }
            }
        }
    }

    /// Notes Marathon's answer to a request about an application or a pod.
    fn note_marathon_outcome(
        &mut self,
        spec: &RunSpec,
        change: &WorkloadChange,
        outcome: ChangeOutcome,
        now: Instant,
    ) {
        let id = &spec.id;
        let Some(application) = self.applications.get_mut(id) else { return };
        // A request without an answer may have been carried out.
        application.is_recovering = true;
        match outcome {
            ChangeOutcome::Accepted => {
                let killed =
                    spec.instances.iter().filter(|instance| killed_ids(change).contains(&instance.id));
                application.ended.extend(killed.map(Launch::of));
                application.progressed_at = now;
                application.error = None;
            }
            ChangeOutcome::Refused(why) if matches!(change, WorkloadChange::Scale { instances, .. } if *instances > spec.wanted) =>
            {
                self.fail(MoveFailure::Other(format!("Marathon gives {id} no further instance: {why}")), now);
            }
            ChangeOutcome::Refused(why) | ChangeOutcome::Failed(why) => application.error = Some(why),
        }
    }

    fn stage(&self, agent: Ipv4Addr) -> Option<Stage> {
        self.departures.get(&agent).map(|leaving| leaving.stage)
    }

    fn set_stage(&mut self, agent: Ipv4Addr, stage: Stage) {
        if let Some(leaving) = self.departures.get_mut(&agent) {
            leaving.stage = stage;
        }
    }

    /// Returns the departures that are in this stage, by the addresses of their agents.
    fn departures_in(&self, stage: Stage) -> BTreeMap<Ipv4Addr, Departure> {
        let in_stage = self.departures.iter().filter(|(_, leaving)| leaving.stage == stage);
        in_stage.map(|(agent, leaving)| (*agent, leaving.departure)).collect()
    }

    fn has_stage(&self, wanted: Stage) -> bool {
        self.departures.values().any(|leaving| leaving.stage == wanted)
    }

    /// Returns true if no task may start on the agent.
    fn is_closed(&self, agent: Ipv4Addr) -> bool {
        self.departures
            .get(&agent)
            .is_some_and(|leaving| leaving.departure.is_marked || leaving.stage >= Stage::Moving)
    }
}

/// Returns the ids of the tasks or instances that a request names for a kill.
fn killed_ids(change: &WorkloadChange) -> &[String] {
    match change {
        WorkloadChange::KillAndScale { tasks, .. } => tasks,
        WorkloadChange::Kill { instance, .. } => std::slice::from_ref(instance),
        _ => &[],
    }
}
