//! The problem of an application or a pod, with its text and its next step.

use std::fmt;

use mesos::{DefinitionKind, RunSpec, TaskFailure};
use mesostack_messages::counted;
use serde::{Serialize, Serializer, ser::SerializeStruct};

use crate::{
    actions::{schedules::ScheduleProblem, volume_changes::report::VolumeReport},
    data::one_line::one_line,
};

/// Request that ends the leading Marathon, so that another one takes over.
const NEW_LEADER: &str = "`DELETE /v2/leader` at Marathon's API makes another Marathon lead";

/// An application or a pod that lacks healthy instances, or whose tasks fail again and again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApplicationProblem {
    pub kind: DefinitionKind,
    pub id: String,
    /// Number of instances that run.
    pub running: usize,
    /// Number of instances that run and pass their health checks.
    pub healthy: usize,
    /// Number of instances that its definition asks for.
    pub wanted: u32,
    pub cause: ApplicationCause,
}

/// Reason why an application or a pod lacks healthy instances.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ApplicationCause {
    /// A constraint `GROUP_BY` on this field has no number. Marathon divides by zero, and launches nothing.
    StopsMarathon(String),
    /// Marathon launches nothing because of this other application. That lasts after its removal.
    MarathonStopped(Option<String>),
    Failed(TaskFailure),
    /// An instance on this host fails its health check.
    Unhealthy(String),
    /// Tasks end without a failure.
    Ends,
    /// Marathon's reasons against the agents' offers, with the numbers of agents.
    NoFittingOffer(Vec<(String, u32)>),
    NoOffer,
    /// The quota of this role leaves too little for another instance.
    ExceedsQuota(String),
    /// An instance can run only on this host, which has its persistent volume and makes no offer for it.
    WaitsForVolume(String),
    /// Mesos has lost the connection to the agent on this host.
    Unreachable(String),
    /// Instances are not healthy yet, and nothing has failed.
    Starting,
    /// The application is a schedule, and a run has failed or has not started.
    Schedule(ScheduleProblem),
    /// A change of its persistent volumes has stopped the application, and does not end.
    VolumeChange(VolumeReport),
}

/// All applications and pods, with their problems.
#[derive(Debug)]
pub struct ApplicationReading {
    pub run_specs: Vec<RunSpec>,
    pub problems: Vec<ApplicationProblem>,
}

impl ApplicationProblem {
    /// Returns true if it shows that Marathon launches nothing.
    pub fn is_marathon_stopped(&self) -> bool {
        matches!(self.cause, ApplicationCause::StopsMarathon(_) | ApplicationCause::MarathonStopped(_))
    }

    /// Returns what to do about it.
    pub fn next_step(&self) -> String {
        self.cause.next_step_for(&self.id)
    }
}

impl ApplicationCause {
    /// Name for programs.
    fn name(&self) -> &'static str {
        match self {
            Self::StopsMarathon(_) => "stops_marathon",
            Self::MarathonStopped(_) => "marathon_stopped",
            Self::Failed(_) => "failed",
            Self::Unhealthy(_) => "unhealthy",
            Self::Ends => "ends",
            Self::NoFittingOffer(_) => "no_fitting_offer",
            Self::NoOffer => "no_offer",
            Self::ExceedsQuota(_) => "exceeds_quota",
            Self::WaitsForVolume(_) => "waits_for_volume",
            Self::Unreachable(_) => "unreachable",
            Self::Starting => "starting",
            Self::Schedule(_) => "schedule",
            Self::VolumeChange(_) => "volume_change",
        }
    }

    /// Returns true if an instance waits for resources.
    pub fn lacks_room(&self) -> bool {
        matches!(self, Self::NoFittingOffer(_) | Self::NoOffer | Self::ExceedsQuota(_))
    }

    /// Returns true if a task has ended, whose output can show the reason.
    pub fn has_ended_task(&self) -> bool {
        matches!(self, Self::Failed(_) | Self::Ends)
    }

    /// Returns true if a task has been launched, whose output can show the reason.
    pub fn has_task(&self) -> bool {
        self.has_ended_task() || matches!(self, Self::Unhealthy(_) | Self::Starting)
    }

    /// Returns what to do about it, with `ID` in place of an application's id.
    pub fn next_step(&self) -> String {
        self.next_step_for("ID")
    }

    fn next_step_for(&self, id: &str) -> String {
        match self {
            Self::StopsMarathon(_) | Self::MarathonStopped(Some(_)) => format!(
                "write the number of groups, as in [\"hostname\", \"GROUP_BY\", \"3\"], and run `mesostack apps deploy --force`, or \
                 remove that application; then {NEW_LEADER}"
            ),
            Self::MarathonStopped(None) => NEW_LEADER.to_owned(),
            Self::Failed(_) | Self::Unhealthy(_) => format!(
                "`mesostack apps logs {id}` shows the task's output; `mesostack verify` checks the cluster itself"
            ),
            Self::Ends => "Marathon starts a task again whenever it ends: keep its command in the foreground".to_owned(),
            Self::NoFittingOffer(_) => {
                "ask for less or change the constraints, or add agents in mesostack.toml and run `mesostack apply`"
                    .to_owned()
            }
            Self::ExceedsQuota(_) => {
                "ask for less, or raise the limit: a team's in mesostack.toml, and another role's with `UPDATE_QUOTA` at Mesos' API; \
                 `mesostack open` shows the roles' quotas".to_owned()
            }
            Self::NoOffer => format!(
                "`mesostack open` shows whether the agents have free resources, and whether another framework holds their offers; \
                 otherwise {NEW_LEADER}"
            ),
            Self::WaitsForVolume(_) => format!(
                "`mesostack apps show {id}` says whether the volume is lost, and how to go on then. Otherwise `mesostack heal` brings \
                 the agent back, and `mesostack restore --disk NODE` restores a lost data disk"
            ),
            Self::Unreachable(_) => {
                "`mesostack heal` repairs the agent; the `unreachableStrategy` of the definition says when Marathon uses another one"
                    .to_owned()
            }
            Self::Schedule(problem) => problem.next_step(id),
            Self::VolumeChange(_) => format!(
                "the masters finish the change when the agents with the data answer, and one has room: `mesostack heal` brings an agent \
                 back. If an agent's data is lost, `mesostack apps deploy --force --destroy-volumes` with the definition of {id} gives \
                 only that agent's instances empty volumes"
            ),
            Self::Starting => "wait a moment; `mesostack apps` shows the healthy instances".to_owned(),
        }
    }
}

impl fmt::Display for ApplicationCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StopsMarathon(field) => write!(
                f,
                "its constraint [{field:?}, \"GROUP_BY\"] has no number, so Marathon launches nothing, for any application"
            ),
            Self::MarathonStopped(Some(id)) => write!(f, "Marathon launches nothing because of {id}"),
            Self::MarathonStopped(None) => {
                f.write_str("Marathon launches nothing, and has not put it into its queue")
            }
            Self::Failed(TaskFailure { host, message, .. }) => {
                let place = host.as_ref().map(|host| format!(" on {host}")).unwrap_or_default();
                write!(f, "a task failed{place}: {}", one_line(message))
            }
            Self::Unhealthy(host) => write!(f, "a task on {host} fails its health check"),
            Self::Ends => f.write_str("its tasks end, and Marathon delays the next launch"),
            Self::NoFittingOffer(declined) => {
                let reasons = declined.iter().map(|(reason, agents)| {
                    format!("{} on {}", reason_text(reason), counted(agents, "agent"))
                });
                write!(f, "no offer fits: {}", reasons.collect::<Vec<_>>().join(", "))
            }
            Self::Schedule(problem) => problem.fmt(f),
            Self::VolumeChange(report) => {
                write!(f, "it is stopped for a change of its persistent volumes: {report}")
            }
            Self::ExceedsQuota(role) => {
                write!(f, "another instance would exceed the quota of the role {role}")
            }
            Self::NoOffer => f.write_str("Marathon has no offer for it"),
            Self::WaitsForVolume(host) => write!(f, "an instance waits for its persistent volume on {host}"),
            Self::Unreachable(host) => write!(f, "an instance is on {host}, which Mesos cannot reach"),
            Self::Starting => {
                f.write_str("instances are starting, or have not passed their health checks yet")
            }
        }
    }
}

fn reason_text(reason: &str) -> &str {
    match reason {
        "InsufficientCpus" => "too few cpus",
        "InsufficientMemory" => "too little memory",
        "InsufficientDisk" => "too little disk",
        "InsufficientGpus" => "too few GPUs",
        "InsufficientPorts" => "its ports are not free",
        "UnfulfilledRole" => "no resources for its role",
        "UnfulfilledConstraint" => "a constraint is not met",
        "NoCorrespondingReservationFound" => "its volume is not",
        "AgentMaintenance" => "maintenance is scheduled",
        "DeclinedScarceResources" => "GPUs are kept for other tasks",
        other => other,
    }
}

impl fmt::Display for ApplicationProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, id, running, healthy, wanted, cause } = self;
        if let ApplicationCause::Schedule(problem) = cause {
            return write!(f, "schedule {id}: {problem}");
        }
        let healthy = if healthy == running { String::new() } else { format!(", {healthy} healthy") };
        write!(f, "{} {id} ({running} of {wanted} running{healthy}): {cause}", kind.name())
    }
}

impl Serialize for ApplicationProblem {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("ApplicationProblem", 8)?;
        fields.serialize_field("id", &self.id)?;
        fields.serialize_field("kind", if self.kind == DefinitionKind::Pod { "pod" } else { "app" })?;
        fields.serialize_field("running", &self.running)?;
        fields.serialize_field("healthy", &self.healthy)?;
        fields.serialize_field("wanted", &self.wanted)?;
        fields.serialize_field("cause", self.cause.name())?;
        fields.serialize_field("message", &self.to_string())?;
        fields.serialize_field("next_step", &self.next_step())?;
        fields.end()
    }
}
