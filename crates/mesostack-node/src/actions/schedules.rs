//! The masters' reports about schedules. `scheduler` in the Python package writes the reports.

use std::{fmt, net::Ipv4Addr};

use mesos::{Error, Marathon};
use secret_texts::without_secrets;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::gateway_pages::{PageError, read_page};
use crate::data::{gateway::SCHEDULES_PATH, one_line::one_line};

/// A master's answer about schedules.
#[derive(Clone, Debug, Deserialize)]
pub struct Report {
    /// The name of the master's cluster.
    pub cluster: String,
    pub schedules: Vec<Schedule>,
}

/// The state of a schedule. Its times have the form of RFC 3339, with the offset of the schedule's time zone.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Schedule {
    pub id: String,
    #[serde(rename = "schedule")]
    pub text: String,
    pub paused: bool,
    /// The longest time of a run. An invalid schedule has none.
    pub time_limit_seconds: Option<u32>,
    /// The next three due times, also during a pause.
    pub next: Vec<String>,
    pub problem: Option<ScheduleProblem>,
    /// The last ten runs, and the missed times between them. The newest entry is the first.
    pub runs: Vec<ScheduledRun>,
}

/// A run, or consecutive due times that have had no run.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ScheduledRun {
    /// The id of the run's job. Missed times have no job.
    pub id: Option<String>,
    pub state: RunState,
    /// True for a run of `mesostack apps start`.
    pub manual: bool,
    pub due_at: String,
    pub started_at: Option<String>,
    pub ended_at: Option<String>,
    pub exit_code: Option<u16>,
    /// The reason why there is no exit code.
    #[serde(default, deserialize_with = "reason_without_secrets")]
    pub reason: Option<String>,
    /// The number of missed times, and the last missed time.
    pub missed: u64,
    pub missed_until: Option<String>,
    pub task: Option<RunTask>,
}

/// The state of a [`ScheduledRun`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum RunState {
    Waiting,
    Running,
    Succeeded,
    Failed,
    Missed,
}

/// The place of a run's output.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct RunTask {
    pub id: String,
    pub host: String,
    pub address: Ipv4Addr,
    pub sandbox: String,
}

/// The reason why a schedule needs attention.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct ScheduleProblem {
    pub kind: ProblemKind,
    #[serde(deserialize_with = "message_without_secrets")]
    pub message: String,
}

/// Reads a text that can repeat a message of Mesos, such as the address of a failed fetch.
fn message_without_secrets<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    String::deserialize(deserializer).map(|message| without_secrets(&message))
}

fn reason_without_secrets<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<String>, D::Error> {
    Ok(Option::<String>::deserialize(deserializer)?.map(|reason| without_secrets(&reason)))
}

/// The kind of a [`ScheduleProblem`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ProblemKind {
    Invalid,
    Failed,
    Missed,
    Overdue,
    WrongClock,
    /// The master has not reported the schedule, or a later release has a further kind.
    #[serde(other)]
    Unknown,
}

/// A master's answer to the request for a run.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StartReply {
    /// The id of the run's job.
    Started(String),
    Refused(String),
}

/// Asks a gateway for all schedules, or `only` for the schedule with an id.
///
/// # Errors
/// The master does not answer, does not reach Marathon or ZooKeeper, or is too old for schedules.
pub async fn read(gateway: &Marathon, only: Option<&str>, deadline: Instant) -> Result<Report, PageError> {
    let query = only.map(|id| format!("?id={id}")).unwrap_or_default();
    read_page(gateway, &format!("{SCHEDULES_PATH}{query}"), deadline).await
}

/// Asks a gateway for the times or the problems that these definitions would have. Changes nothing.
///
/// # Errors
/// See [`read`].
pub async fn check(gateway: &Marathon, definitions: &[&Value], deadline: Instant) -> Result<Report, Error> {
    gateway.post_to_page(SCHEDULES_PATH, &json!(definitions), deadline).await
}

/// Asks a gateway for a run of a schedule.
///
/// # Errors
/// See [`read`].
pub async fn start(gateway: &Marathon, id: &str, deadline: Instant) -> Result<StartReply, Error> {
    gateway.post_to_page(&format!("{SCHEDULES_PATH}{id}"), &json!({}), deadline).await
}

impl ScheduledRun {
    /// Returns the random end of the job's id.
    pub fn name(&self) -> Option<&str> {
        self.id.as_ref()?.rsplit('-').next()
    }

    /// Returns false while the run waits or runs.
    pub fn has_ended(&self) -> bool {
        !matches!(self.state, RunState::Waiting | RunState::Running)
    }
}

impl ScheduleProblem {
    /// Creates the problem of a schedule whose report could not be read.
    pub(crate) fn unreported(error: &PageError) -> Self {
        let message = match error {
            PageError::OutdatedNodes => format!("{error}, which start no runs"),
            PageError::Request(_) => format!("the runs were not checked: {error}"),
        };
        Self { kind: ProblemKind::Unknown, message }
    }

    /// Returns what to do about the problem of the schedule with this id.
    pub fn next_step(&self, id: &str) -> String {
        let log = "`mesostack logs master-1 --service scheduler` shows the masters' errors";
        match self.kind {
            ProblemKind::Invalid => "correct the definition, and run `mesostack apps deploy`".to_owned(),
            ProblemKind::Failed => format!(
                "`mesostack apps logs {id} --ended` shows the run's output, and `mesostack apps start {id}` starts a new run"
            ),
            ProblemKind::Missed => format!(
                "`mesostack apps show {id}` lists the runs, and `mesostack apps start {id}` starts a new run"
            ),
            ProblemKind::Overdue => format!("`mesostack apps show {id}` lists the runs, and {log}"),
            ProblemKind::WrongClock => format!(
                "correct the masters' clocks, run `mesostack apps remove {id}`, and deploy the schedule again two minutes later"
            ),
            ProblemKind::Unknown => format!("`mesostack apply` updates the masters' programs, and {log}"),
        }
    }
}

impl fmt::Display for ScheduleProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&one_line(&self.message))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_messages_of_mesos_lose_their_secrets() {
        let message = "Failed to fetch https://ci:sesame@files.example/a";
        let run = json!({ "state": "failed", "manual": false, "due_at": "", "missed": 0, "reason": message });
        let run: ScheduledRun = serde_json::from_value(run).unwrap();
        let problem: ScheduleProblem =
            serde_json::from_value(json!({ "kind": "failed", "message": message })).unwrap();
        for shown in [run.reason.unwrap(), problem.message] {
            assert_eq!(shown, "Failed to fetch https://(hidden)@files.example/a");
        }
    }
}
