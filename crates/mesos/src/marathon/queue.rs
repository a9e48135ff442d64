//! Marathon's launch queue: applications and pods that wait for an offer, or for the end of a delay.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use serde::Deserialize;
use tokio::time::Instant;

use super::Marathon;
use super::definitions::is_unknown_path;
use crate::Error;

/// The launch queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Queue {
    /// Marathon's time of the reply, in whole seconds. Its other times can be compared with it.
    pub read_at: Timestamp,
    /// Applications and pods with instances to launch.
    pub entries: Vec<QueueEntry>,
}

/// The launch queue with its numbers of instances.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CountedQueue {
    /// The queue.
    pub queue: Queue,
    /// The instances to launch, by id. An instance counts until its task's first status, so also when it has just got an agent.
    pub counts: BTreeMap<String, u32>,
}

/// An application or a pod with instances to launch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueueEntry {
    /// Absolute id.
    pub id: String,
    /// Constraints of the definition.
    pub constraints: Vec<Constraint>,
    /// Start of the wait, or the time of the last offer that was used.
    pub waits_since: Timestamp,
    /// Time until the next launch, after a task has ended.
    pub delay: Duration,
    /// Marathon's reasons against the last offer of each agent, such as `InsufficientMemory`, with the numbers of agents.
    pub declined: Vec<(String, u32)>,
}

/// A constraint on the agents of an application or a pod.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct Constraint {
    /// Attribute of the agents, or `hostname`.
    #[serde(rename = "fieldName")]
    pub field: String,
    /// Operator, such as `GROUP_BY`.
    pub operator: String,
    /// Value; empty if there is none.
    pub value: String,
}

impl Constraint {
    /// Returns true for `GROUP_BY` without a number of groups. Marathon 1.11 divides by zero, and launches nothing any more.
    pub fn stops_marathon(&self) -> bool {
        let has_number = self.value == "inf" || self.value.parse::<i32>().is_ok_and(|number| number > 0);
        self.operator.eq_ignore_ascii_case("GROUP_BY") && !has_number
    }
}

impl Marathon {
    /// Returns the launch queue, or `None` if this Marathon has none.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn queue(&self, deadline: Instant) -> Result<Option<Queue>, Error> {
        Ok(self.counted_queue(deadline).await?.map(|counted| counted.queue))
    }

    /// Returns the launch queue with its numbers of instances, or `None` if this Marathon has no queue.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn counted_queue(&self, deadline: Instant) -> Result<Option<CountedQueue>, Error> {
        let answer = self.daemon.get("/v2/queue", deadline).await?;
        if is_unknown_path(&answer) {
            return Ok(None);
        }
        let date = answer.header("date").and_then(|date| DateTimeParser::new().parse_timestamp(date).ok());
        let read_at = date.unwrap_or_else(Timestamp::now);
        let mut entries = Vec::new();
        let mut counts = BTreeMap::new();
        for reply in answer.json::<QueueReply>()?.queue {
            let count = reply.count;
            let Some(entry) = reply.entry(read_at) else { continue };
            // An application has an entry for each role of its instances.
            *counts.entry(entry.id.clone()).or_default() += count;
            entries.push(entry);
        }
        Ok(Some(CountedQueue { queue: Queue { read_at, entries }, counts }))
    }

    /// Returns the ids of the applications and pods that a deployment scales in its current step.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn scaling(&self, deadline: Instant) -> Result<BTreeSet<String>, Error> {
        let deployments: Vec<DeploymentReply> = self.daemon.get("/v2/deployments", deadline).await?.json()?;
        let actions = deployments.into_iter().flat_map(|deployment| deployment.current_actions);
        Ok(actions.filter(|one| one.action.starts_with("Scale")).map(|one| one.app).collect())
    }
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct DeploymentReply {
    current_actions: Vec<ActionReply>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ActionReply {
    action: String,
    #[serde(alias = "pod")]
    app: String,
}

#[derive(Deserialize)]
struct QueueReply {
    queue: Vec<EntryReply>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct EntryReply {
    count: u32,
    since: Option<Timestamp>,
    delay: DelayReply,
    processed_offers_summary: OffersReply,
    app: Option<AppReply>,
    pod: Option<PodReply>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct DelayReply {
    time_left_seconds: i64,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct OffersReply {
    last_used_offer_at: Option<Timestamp>,
    reject_summary_last_offers: Vec<DeclinedReply>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct DeclinedReply {
    reason: String,
    declined: u32,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct AppReply {
    id: String,
    /// Each is a list of field, operator and value, which serde reads in the order of the fields.
    constraints: Vec<Constraint>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PodReply {
    id: String,
    scheduling: SchedulingReply,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct SchedulingReply {
    placement: PlacementReply,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PlacementReply {
    constraints: Vec<Constraint>,
}

impl EntryReply {
    /// Entries of releases before 1.4 have no times, and wait since `now`.
    fn entry(self, now: Timestamp) -> Option<QueueEntry> {
        let (id, constraints) = match (self.app, self.pod) {
            (Some(app), _) => (app.id, app.constraints),
            (_, Some(pod)) => (pod.id, pod.scheduling.placement.constraints),
            (None, None) => return None,
        };
        let offers = self.processed_offers_summary;
        let declined = offers.reject_summary_last_offers.into_iter().filter(|step| step.declined > 0);
        Some(QueueEntry {
            id,
            constraints,
            waits_since: self.since.max(offers.last_used_offer_at).unwrap_or(now),
            delay: Duration::from_secs(self.delay.time_left_seconds.try_into().unwrap_or(0)),
            declined: declined.map(|step| (step.reason, step.declined)).collect(),
        })
    }
}
