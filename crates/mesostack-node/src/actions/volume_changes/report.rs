//! The masters' report about a change.

use std::{fmt, time::Duration};

use jiff::Timestamp;
use mesos::DefinitionKind;
use mesostack_config::lengthened;
use secret_texts::without_secrets;
use serde::{Deserialize, Deserializer};
use tokio::time::Instant;

use crate::data::one_line::one_line;

/// The time for which a client waits if a change shows no progress.
const PATIENCE: Duration = Duration::from_mins(10);
/// The time after which an application that a change has stopped counts as a problem, in seconds.
const OVERDUE_SECONDS: i64 = 60;

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct VolumeReport {
    /// The id of the application or the pod.
    pub id: String,
    #[serde(deserialize_with = "kind_of")]
    pub kind: DefinitionKind,
    /// The id of the change.
    pub run: String,
    pub phase: Phase,
    /// The beginning of the phase in seconds since 1970, or that of the stop while the application is stopped.
    pub since: i64,
    /// The present work or wait of the phase.
    pub note: Option<String>,
    /// The reason why the application has not got the wanted definition or agents.
    pub failure: Option<String>,
    /// The number of instances that the application will have.
    pub instances: u32,
    pub volumes: Vec<ReportedVolume>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ReportedVolume {
    pub id: String,
    /// The host names of the agent that has the data, and of the agent that will have it.
    pub agent: String,
    pub to: String,
}

/// The phases of a change, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The application runs, and nothing has changed.
    Copying,
    Stopping,
    Reserving,
    Filling,
    Starting,
    /// The user has given the application up.
    Removing,
    /// Marathon has the definition. The agents keep their earlier data until the tasks are healthy.
    Keeping,
    Cleaning,
    Ended,
}

impl Phase {
    /// Returns true if the change no longer touches the definition or a volume.
    pub fn is_finished(self) -> bool {
        self >= Self::Keeping
    }

    /// Returns true if Marathon can lack the definition, and the volumes can lack their data.
    pub fn is_switching(self) -> bool {
        self != Self::Copying && !self.is_finished()
    }
}

impl VolumeReport {
    /// Returns true if the application has been stopped for longer than a change usually needs.
    pub fn is_overdue(&self, now: Timestamp) -> bool {
        self.phase.is_switching() && now.as_second() - self.since > OVERDUE_SECONDS
    }

    /// Returns the failure without the passwords that Marathon's refusal can quote.
    pub fn failure(&self) -> Option<String> {
        self.failure.as_deref().map(|text| one_line(&without_secrets(text)))
    }
}

/// The present work, as the end of a sentence.
impl fmt::Display for VolumeReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let moves = self.volumes.iter().any(|volume| volume.agent != volume.to);
        f.write_str(match self.phase {
            Phase::Copying if moves => "its data is copied while its tasks run",
            Phase::Copying => "its agents are checked",
            Phase::Stopping => "its tasks stop",
            Phase::Reserving if self.failure.is_some() => {
                "Marathon reserves volumes for its earlier definition"
            }
            Phase::Reserving => "Marathon reserves its new volumes",
            Phase::Filling => "its new volumes get the data",
            Phase::Starting => "Marathon gets its definition",
            Phase::Removing => "it is removed",
            Phase::Keeping => "its earlier data is kept until its tasks are healthy",
            Phase::Cleaning => "its earlier data is deleted",
            Phase::Ended => "the change of its volumes has ended",
        })?;
        match &self.note {
            Some(note) => write!(f, "; the change {}", one_line(&without_secrets(note))),
            None => Ok(()),
        }
    }
}

/// The deadline of a client's wait. A copy can take hours, so each progress renews the deadline.
#[derive(Debug)]
pub struct Patience {
    last: Option<VolumeReport>,
    deadline: Instant,
}

impl Default for Patience {
    fn default() -> Self {
        Self { last: None, deadline: Instant::now() + lengthened(PATIENCE) }
    }
}

impl Patience {
    /// Takes note of the newest report. Returns the deadline.
    pub fn after(&mut self, report: &VolumeReport) -> Instant {
        // A change that begins its steps again and again makes no progress.
        let is_progress = |last: &VolumeReport| {
            let is_copying =
                matches!(report.phase, Phase::Copying | Phase::Filling) && report.phase == last.phase;
            report.phase > last.phase || is_copying && report != last
        };
        if self.last.as_ref().is_none_or(is_progress) {
            *self = Self { last: Some(report.clone()), ..Self::default() };
        }
        self.deadline
    }
}

pub(super) fn kind_of<'de, D: Deserializer<'de>>(deserializer: D) -> Result<DefinitionKind, D::Error> {
    let is_pod = String::deserialize(deserializer)? == DefinitionKind::Pod.name();
    Ok(if is_pod { DefinitionKind::Pod } else { DefinitionKind::App })
}
