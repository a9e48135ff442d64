//! The reasons why a group grows, shrinks or stays, with their texts and their JSON.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use mesostack_config::{AgentRange, NodeName};
use mesostack_messages::counted;
use mesostack_node::volume_placement::{CACHE, VOLUMES_LABEL};
use serde::{Serialize, Serializer, ser::SerializeStruct};

use super::growth::Refusal;
use crate::{moves::LossCause, record::GrowthPause, state::join_first_few};

/// The decision about one range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    pub(super) group: Option<String>,
    pub(super) range: AgentRange,
    /// The number of agents that have joined, and are not drained.
    pub(super) agents: usize,
    /// The reason for the direction, and then the applications that get no agent.
    pub(super) reasons: Vec<Reason>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    LacksRoom { agents: usize, applications: BTreeSet<String> },
    BelowMinimum,
    Joining { agents: BTreeSet<NodeName> },
    Unneeded { agents: BTreeSet<NodeName>, after: String },
    Leaving { agents: BTreeSet<NodeName> },
    Occupied { agents: BTreeSet<NodeName> },
    Held(Hold),
    Paused(GrowthPause),
    AtMaximum { applications: BTreeSet<String>, is_reached: bool },
    AtMinimum,
    NeverShrinks,
    NoRegisteredAgent,
    Launching { applications: BTreeSet<String> },
    Needed(BTreeMap<NodeName, Need>),
    Refused { refusal: Refusal, applications: BTreeSet<String> },
    Declined { applications: BTreeSet<String>, first_cause: String },
    KeepsFailing { applications: BTreeSet<String> },
}

/// A state of the cluster in which no group changes its size.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Hold {
    #[error("the cluster is stopped")]
    Stopped,
    #[error("a restore, a recovery or an upgrade of Marathon has not finished")]
    UnfinishedCommand,
    #[error("Mesos or Marathon has no leader that answers")]
    NoLeader,
    #[error("agents have yet to register with the new leading master")]
    AgentsReturning,
}

/// The reason why an agent stays. Its text follows the agent's name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Need {
    OutOfService,
    PersistentVolume,
    DataDisk,
    ProtectedMachine,
    Job(String),
    OtherFramework,
    Guarantee,
    Deployment(String),
    Instance { application: String, cause: LossCause },
}

impl fmt::Display for Need {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OutOfService => f.write_str("is out of service"),
            Self::PersistentVolume => f.write_str("has a persistent volume"),
            Self::DataDisk => f.write_str("has a data disk"),
            Self::ProtectedMachine => {
                f.write_str("has an adopted machine, or a machine with delete protection")
            }
            Self::Job(id) => write!(f, "runs the job {id}"),
            Self::Guarantee => f.write_str("is needed for the guarantee of a quota"),
            Self::OtherFramework => f.write_str("runs a task of another framework"),
            Self::Deployment(id) => write!(f, "runs {id} (being deployed)"),
            Self::Instance { application, cause } => {
                let cause = match cause {
                    LossCause::Quota => "no quota for an extra instance",
                    LossCause::NoRoom => "no room elsewhere",
                    LossCause::PersistentVolume => "has a persistent volume",
                    LossCause::NoExtraInstance => "allows no extra instance",
                    LossCause::Incomplete => "lacks healthy instances",
                };
                write!(f, "runs {application} ({cause})")
            }
        }
    }
}

impl Reason {
    /// Returns the name for programs.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::LacksRoom { .. } => "lacks_room",
            Self::BelowMinimum => "below_minimum",
            Self::Joining { .. } => "joining",
            Self::Unneeded { .. } => "unneeded",
            Self::Leaving { .. } => "leaving",
            Self::Occupied { .. } => "occupied",
            Self::Held(_) => "held",
            Self::Paused(pause) if pause.needs_apply() => "given_up",
            Self::Paused(_) => "paused",
            Self::AtMaximum { .. } => "at_maximum",
            Self::AtMinimum => "at_minimum",
            Self::NoRegisteredAgent => "no_registered_agent",
            Self::Launching { .. } => "launching",
            Self::Needed(_) => "needed",
            Self::NeverShrinks => "never_shrinks",
            Self::Refused { refusal: Refusal::FitsNoAgent, .. } => "fits_no_agent",
            Self::Refused { refusal: Refusal::ExceedsQuota, .. } => "exceeds_quota",
            Self::Refused { refusal: Refusal::NeedsDataDisk, .. } => "needs_data_disk",
            Self::Declined { .. } => "declined",
            Self::KeepsFailing { .. } => "keeps_failing",
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LacksRoom { agents, applications } => write!(
                f,
                "instances of {} wait for room, so `heal --watch` adds {}",
                join_first_few(applications),
                counted(agents, "agent")
            ),
            Self::BelowMinimum => f.write_str("`heal --watch` adds agents up to the minimum"),
            Self::Joining { agents } => {
                write!(f, "`heal --watch` has begun to add {}", join_first_few(agents))
            }
            Self::Unneeded { agents, after } => write!(
                f,
                "`heal --watch` removes {} once all tasks have fitted on the other agents for {after}",
                join_first_few(agents)
            ),
            Self::Leaving { agents } => write!(f, "the removal of {} has begun", join_first_few(agents)),
            Self::Occupied { agents } => write!(
                f,
                "the removal of {} waits for the end of a job, or of another framework's task",
                join_first_few(agents)
            ),
            Self::Held(hold) => hold.fmt(f),
            Self::Paused(pause) if pause.needs_apply() => write!(
                f,
                "new agents did not register in {} attempts, and only `mesostack apply` allows another attempt: {}",
                pause.unregistered, pause.cause
            ),
            Self::Paused(pause) => write!(
                f,
                "the last growth has failed, and the next attempt follows at {}: {}",
                pause.until.strftime("%R UTC"),
                pause.cause
            ),
            Self::AtMaximum { applications, is_reached } => write!(
                f,
                "instances of {} wait for room, but max_agents allows {}",
                join_first_few(applications),
                if *is_reached { "no further agent" } else { "too few further agents" }
            ),
            Self::AtMinimum => f.write_str("that is the minimum"),
            Self::NoRegisteredAgent => {
                f.write_str("no agent is registered that shows the size of a new agent")
            }
            Self::Launching { applications } => {
                write!(f, "Marathon has yet to launch instances of {}", join_first_few(applications))
            }
            Self::Needed(needs) => f.write_str(&join_first_few(
                needs.iter().rev().map(|(agent, need)| format!("{agent} {need}")),
            )),
            Self::NeverShrinks => f.write_str("shrink_after is \"never\""),
            Self::Declined { applications, first_cause } => write!(
                f,
                "no agent is added for {}, which Marathon has not launched on an empty agent ({first_cause})",
                join_first_few(applications)
            ),
            Self::Refused { refusal: Refusal::ExceedsQuota, applications } => write!(
                f,
                "no agent is added for {}, whose role's quota allows no further instance",
                join_first_few(applications)
            ),
            Self::Refused { refusal: Refusal::NeedsDataDisk, applications } => write!(
                f,
                "no agent is added for {}, since a new agent has no data disk for a persistent volume: add an agent with a data \
                 disk, or set the label {VOLUMES_LABEL} to {CACHE}",
                join_first_few(applications)
            ),
            Self::Refused { refusal: Refusal::FitsNoAgent, applications } => write!(
                f,
                "no new agent would have the resources or meet the constraints of {}",
                join_first_few(applications)
            ),
            Self::KeepsFailing { applications } => {
                write!(f, "no agent is added for {}, whose tasks keep failing", join_first_few(applications))
            }
        }
    }
}

impl Verdict {
    /// Returns true if the group would grow with a larger range, or without its pause.
    pub fn is_limited_by_record(&self) -> bool {
        matches!(self.reasons.first(), Some(Reason::AtMaximum { .. } | Reason::Paused(_)))
    }

    fn direction(&self) -> &'static str {
        match self.reasons.first() {
            Some(Reason::LacksRoom { .. } | Reason::BelowMinimum | Reason::Joining { .. }) => "grows",
            Some(Reason::Unneeded { .. } | Reason::Leaving { .. }) => "shrinks",
            _ => "stays",
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let AgentRange { min, max, .. } = self.range;
        let group =
            self.group.as_ref().map(|name| format!(" in group {}", name.escape_debug())).unwrap_or_default();
        let reasons = self.reasons.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
        write!(
            f,
            "{}{group} ({min} to {max}), {}: {reasons}",
            counted(self.agents, "agent"),
            self.direction()
        )
    }
}

impl Serialize for Verdict {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Verdict", 7)?;
        fields.serialize_field("group", &self.group)?;
        fields.serialize_field("agents", &self.agents)?;
        fields.serialize_field("min", &self.range.min)?;
        fields.serialize_field("max", &self.range.max)?;
        fields.serialize_field("direction", self.direction())?;
        fields.serialize_field("reasons", &self.reasons.iter().map(Reason::name).collect::<Vec<_>>())?;
        fields.serialize_field("message", &self.to_string())?;
        fields.end()
    }
}
