//! Errors of steps.

use std::fmt;

use mesostack_messages::counted;
use mesostack_node as node;
use serde::Serialize;

use crate::state::{VolumesAtRisk, join_first_few, removed::KEPT_UNTIL};

/// The reason why a step failed.
#[derive(Debug, thiserror::Error)]
pub enum StepError {
    /// A call to the cloud failed.
    #[error(transparent)]
    Cloud(#[from] cloudstack::Error),
    /// The cloud refuses the snapshot policy of a file without `[snapshots]`.
    #[error(
        "{0}. Ask the cloud's administrator to allow daily snapshot policies. Or keep no snapshots, and write `daily = 0` into [snapshots]"
    )]
    DefaultPolicyRefused(cloudstack::Error),
    /// An operation on a node failed.
    #[error(transparent)]
    Node(#[from] node::Error),
    /// A resource exists and differs from what is wanted.
    #[error("{what} exists and differs from what is wanted: {problem}")]
    Conflict {
        /// The resource.
        what: String,
        /// The difference.
        problem: String,
    },
    /// Something did not happen in time.
    #[error("{what} within {seconds} s")]
    Timeout {
        /// The event that did not happen.
        what: String,
        /// The timeout.
        seconds: u64,
    },
    /// Nodes did not become healthy in time.
    #[error("{} of {}: {}", lacking.len(), counted(of, "node"), join_first_few(lacking.iter().map(|(node, lacks)| format!("{node}: {lacks}"))))]
    Unhealthy {
        /// The nodes, each with the reason.
        lacking: Vec<(String, String)>,
        /// The number of nodes that were waited for.
        of: usize,
    },
    /// Too few masters are set up to elect a leader.
    #[error(
        "the cluster cannot become healthy: {there} of {masters} masters are set up, and electing a leader takes {needed}"
    )]
    TooFewMasters {
        /// Masters that are set up.
        there: usize,
        /// Masters that are wanted.
        masters: usize,
        /// The number of masters that are needed.
        needed: usize,
    },
    /// No work is left, since everything that the step is about has failed before.
    #[error("skipped: {why}")]
    NothingToDo {
        /// The earlier failure.
        why: &'static str,
    },
    /// The quorum needs the master.
    #[error("{node} is left as it is: {why}; see `mesostack status`")]
    QuorumAtRisk {
        /// The master, by its short name.
        node: String,
        /// The effect on the quorum.
        why: String,
    },
    /// The agent is part of a maintenance schedule, and cannot be drained.
    #[error(
        "{node} is left as it is: {why}; remove its machine from the maintenance schedule, and apply again. `curl \
         http://{address}:5050/maintenance/schedule` shows the schedule; POST the schedule without the machine to the \
         same address"
    )]
    InMaintenanceSchedule {
        /// The agent, by its short name.
        node: String,
        /// The master's answer.
        why: String,
        /// The cluster's public address.
        address: String,
    },
    /// The agent's tasks could not be moved, so it keeps its configuration.
    #[error(
        "{node} keeps its tasks and its old configuration, since it was {why}; apply again when a master leads"
    )]
    TasksNotMoved {
        /// The agent, by its short name.
        node: String,
        /// The result of draining.
        why: String,
    },
    /// The agent's tasks would have to wait.
    #[error(
        "{node} is left as it is: the other agents have no room for its tasks; add an agent (`agents` in the file, `mesostack \
         apply`) or stop tasks"
    )]
    NoRoomForTasks {
        /// The agent, by its short name.
        node: String,
    },
    /// The tasks of an application have no place on the other agents.
    #[error(
        "{node} stays in service: the other agents have no room for the tasks of {application}; add --surge or an agent, or \
         lower the number of instances. --allow-outage ends the tasks all the same"
    )]
    NoRoomForApplication {
        /// The agent, by its short name.
        node: String,
        /// The id of the application.
        application: String,
    },
    /// Marathon's tasks did not move, or Mesos did not drain the agent.
    #[error(
        "{node} stays in service, since {why}; see `mesostack status`, and run the command again. --allow-outage removes the \
         agent all the same"
    )]
    MoveFailed {
        /// The agent, by its short name.
        node: String,
        /// The reason.
        why: String,
    },
    /// The persistent volumes of an application have not left their agent.
    #[error(
        "{node} stays in service, since the move of the persistent volumes of {id} has not succeeded: {why}. Remove the cause, and \
         run the command again. With --allow-outage, no volume moves"
    )]
    VolumesNotMoved {
        /// The agent, by its short name.
        node: String,
        /// The application or the pod.
        id: String,
        /// The reason.
        why: String,
    },
    /// `mesostack stop` could not end the tasks of some agents.
    #[error(
        "tasks may still run on {why}. `mesostack stop --force` stops the machines anyway, and `mesostack start` lets all tasks run again"
    )]
    TasksLeft {
        /// The agents, each with the reason.
        why: String,
    },
    /// `mesostack start` could not bring all nodes back.
    #[error("not all nodes are back: {why}. Run `mesostack heal`, and then `mesostack start` again")]
    NotBack {
        /// The nodes and their state.
        why: String,
    },
    /// `mesostack start` could start no master.
    #[error(
        "no master has started, so the cluster stays stopped. If the cloud can never start these machines, destroy them in \
         CloudStack and run `mesostack start` again. `mesostack status` then says how to get new masters"
    )]
    NoMasterStarted,
    /// An application lacks instances although the agent that they ran on is back.
    #[error("an application has not recovered: {why}; see `mesostack status`")]
    NotRecovered {
        /// The application and its state.
        why: String,
    },
    /// The changes of an interrupted move could not be taken back.
    #[error(
        "an application still has extra instances, or an agent is still deactivated: the run has waited in vain for {waits_for}; \
         see `mesostack status`, and apply again"
    )]
    InstancesNotRestored {
        /// The last condition that was awaited.
        waits_for: String,
    },
    /// The cluster did not become healthy in time for another agent to leave.
    #[error("{node} is left as it is, since the cluster is not healthy: {why}; see `mesostack status`")]
    ClusterUnhealthy {
        /// The agent, by its short name.
        node: String,
        /// Reason why the cluster is not healthy.
        why: String,
    },
    /// Too few masters answer to initialize the registry.
    #[error(
        "the masters' registry is not initialized: {there} of {masters} masters answer, but {needed} must answer; apply \
         again when the masters' machines run"
    )]
    TooFewMastersForRegistry {
        /// Masters that answer.
        there: usize,
        /// Masters that are wanted.
        masters: usize,
        /// The number of masters that are needed.
        needed: usize,
    },
    /// A new master does not answer.
    #[error(
        "{node} is not taken in: {source}; the other masters were not changed, and the cluster still has {masters}"
    )]
    MasterNotAdded {
        /// The master, by its short name.
        node: String,
        /// The number of masters in the cluster.
        masters: u16,
        /// The reason why it cannot be reached.
        source: Box<node::Error>,
    },
    /// Users may not expunge machines, and a destroyed one keeps what a new one needs.
    #[error(
        "{host_name} was not created: the cloud refuses its address. A destroyed machine keeps its address {KEPT_UNTIL}; ask \
         the cloud's administrator to expunge it, or wait; then run the command again"
    )]
    CannotExpunge {
        /// The machine.
        host_name: String,
    },
    /// A master's address is taken in a network with redundant routers.
    #[error(
        "{host_name} was not created: the cloud refuses its address {address}. If a destroyed machine had the address, ask the cloud's \
         administrator to expunge that machine. Otherwise one of the redundant routers has taken the address: restart the network, or \
         its VPC, in CloudStack with \"clean up\", which gives the routers other addresses. Then run the command again"
    )]
    AddressRefused {
        /// The master.
        host_name: String,
        /// The master's address.
        address: std::net::Ipv4Addr,
    },
    /// The cloud neither reinstalls a retired machine, nor allows a new one.
    #[error(
        "the machine stays stopped: it could not be reinstalled ({why}), and the cloud allows no new machine ({source})"
    )]
    NotReinstalled {
        /// The reason why the machine could not be reinstalled.
        why: String,
        /// The cloud's refusal of a new machine.
        source: Box<cloudstack::Error>,
    },
    /// No host takes a master of a strict anti-affinity group.
    #[error(
        "no host takes {host_name}: each master needs a host of its own with room, and the zone may have fewer such hosts than \
         masters. The cloud says: {source}"
    )]
    NoHostForMaster {
        /// The machine.
        host_name: String,
        /// The cloud's error.
        source: Box<cloudstack::Error>,
    },
    /// The master to replace is the only one that serves the routes of applications.
    #[error(
        "{node} stays, since no other master serves the routes of applications: `mesostack status` says why, and `mesostack \
         upgrade --back` returns to the earlier image"
    )]
    LastIngress {
        /// The master.
        node: String,
    },
    /// The step would destroy persistent volumes that the user has not given up.
    #[error(
        "{0}, so the agent is left as it is; run the command again to see its plan, and add --destroy-volumes"
    )]
    Volumes(VolumesAtRisk),
    /// The cloud has given up the copy of a disk at its own time limit.
    #[error(
        "the cloud has given up the copy after {minutes} minutes, and would give up another attempt too: by default, CloudStack allows a \
         copy one hour. Keep less data on each disk, or ask the cloud's administrator for more time. The cloud says: {source}"
    )]
    CopyTooSlow {
        /// The duration of the job.
        minutes: u64,
        /// The job's error.
        source: Box<cloudstack::Error>,
    },
    /// The cloud takes no snapshot of a disk that has an unfinished snapshot.
    #[error(
        "the disk gets no snapshot, since its snapshot {id} has never ended. Ask the cloud's administrator to remove that snapshot"
    )]
    SnapshotStuck {
        /// The id of the unfinished snapshot.
        id: cloudstack::Id,
    },
    /// The cluster's secrets cannot be read or made.
    #[error("the cluster's passwords cannot be used: {0}")]
    Secrets(String),
    /// The resource of an earlier step is not known, since that step has not created it.
    #[error("{what} is not known, since an earlier step has not created it; apply again")]
    Unknown {
        /// The resource.
        what: String,
    },
}

impl StepError {
    pub(crate) fn unknown(what: impl Into<String>) -> Self {
        Self::Unknown { what: what.into() }
    }
}

/// A job that goes on in the cloud after the run has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DetachedJob {
    /// The step that started the job.
    pub step: String,
    /// The job's command.
    pub command: String,
    /// The job's id.
    pub job: String,
}

impl fmt::Display for DetachedJob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({}, job {})", self.step, self.command, self.job)
    }
}
