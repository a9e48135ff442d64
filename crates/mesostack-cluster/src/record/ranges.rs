//! Network tags about scaling: the applied ranges, the pauses after a failed growth, the declines, and the agents that were added.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use mesos::RunSpec;
use mesostack_config::AgentRange;
use mesostack_node::one_line;

use super::{Decline, GrowthPause, NodeState, Record, Tag, TagKind, digest, kind::LONGEST_VALUE};
use crate::state::Observed;

/// The subject of the tags about the agents without a group. No group can have this name.
const NO_GROUP: &str = "-";
/// Stands for the seconds of `shrink_after` if a group never shrinks.
pub(super) const NEVER: &str = "never";
/// The time between a failed growth and the next attempt. Each attempt whose agents did not register doubles this time.
const PAUSE: SignedDuration = SignedDuration::from_mins(10);
/// The number of attempts in a row whose agents may fail to register.
const MAX_UNREGISTERED: u8 = 3;

pub(crate) fn range_key(group: Option<&str>) -> String {
    TagKind::Range.key_for(group.unwrap_or(NO_GROUP))
}

pub(crate) fn pause_key(group: Option<&str>) -> String {
    TagKind::GrowthPause.key_for(group.unwrap_or(NO_GROUP))
}

/// Reads the group in the subject of a tag.
pub(super) fn read_group(subject: &str) -> Option<String> {
    (subject != NO_GROUP).then(|| subject.to_owned())
}

pub(crate) fn range_tag(group: Option<&str>, range: AgentRange) -> Tag {
    let seconds = range.shrink_after.map_or_else(|| NEVER.to_owned(), |time| time.as_secs_f64().to_string());
    (range_key(group), format!("{} {} {seconds}", range.min, range.max))
}

pub(super) fn read_range(value: &str) -> Option<AgentRange> {
    let [min, max, seconds] = *value.split(' ').collect::<Vec<_>>() else { return None };
    let shrink_after = match seconds {
        NEVER => None,
        seconds => Some(Duration::try_from_secs_f64(seconds.parse().ok()?).ok()?),
    };
    let range = AgentRange { min: min.parse().ok()?, max: max.parse().ok()?, shrink_after };
    (range.min <= range.max).then_some(range)
}

/// Shortens a value that ends with a free text to what a tag can store.
fn shortened(value: &str) -> String {
    let value = value.chars().filter(char::is_ascii).take(LONGEST_VALUE).collect::<String>();
    value.trim_end().to_owned()
}

/// The reason why a group has not got the agents that it needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GrowthFailure {
    /// The machines could not be created or started.
    Refused(String),
    /// Machines have run, and their agents did not register.
    NotRegistered(String),
}

impl GrowthPause {
    /// Returns the pause that follows a failure.
    pub(crate) fn after(failure: &GrowthFailure, earlier: Option<&Self>, now: Timestamp) -> Self {
        let mut unregistered = earlier.map_or(0, |earlier| earlier.unregistered);
        let cause = match failure {
            GrowthFailure::Refused(cause) => cause,
            GrowthFailure::NotRegistered(cause) => {
                unregistered = unregistered.saturating_add(1);
                cause
            }
        };
        let until = now + PAUSE * 2_i32.pow(unregistered.min(MAX_UNREGISTERED).into());
        Self { until, unregistered, cause: one_line(cause) }
    }

    /// Returns true if only `apply` ends the pause.
    pub(crate) fn needs_apply(&self) -> bool {
        self.unregistered >= MAX_UNREGISTERED
    }

    pub(crate) fn holds_at(&self, now: Timestamp) -> bool {
        self.needs_apply() || now < self.until
    }

    pub(crate) fn tag(&self, group: Option<&str>) -> Tag {
        (pause_key(group), shortened(&format!("{:.0} {} {}", self.until, self.unregistered, self.cause)))
    }

    pub(super) fn read(value: &str) -> Option<Self> {
        let mut words = value.splitn(3, ' ');
        let until = words.next()?.parse().ok()?;
        let unregistered = words.next()?.parse().ok()?;
        Some(Self { until, unregistered, cause: one_line(words.next().unwrap_or_default()) })
    }
}

impl Decline {
    pub(crate) fn new(group: Option<&str>, spec: &RunSpec, at: Timestamp, cause: String) -> Self {
        Self { group: group.map(str::to_owned), version: version_digest(spec), at, cause }
    }

    pub(crate) fn tag(&self) -> Tag {
        let subject = format!("{}.{}", self.group.as_deref().unwrap_or(NO_GROUP), self.version);
        (TagKind::Decline.key_for(subject), shortened(&format!("{:.0} {}", self.at, self.cause)))
    }

    pub(super) fn read(subject: &str, value: &str) -> Option<Self> {
        let (group, version) = subject.rsplit_once('.')?;
        let (at, cause) = value.split_once(' ').unwrap_or((value, ""));
        Some(Self {
            group: read_group(group),
            version: version.to_owned(),
            at: at.parse().ok()?,
            cause: one_line(cause),
        })
    }
}

/// Returns the text that stands for the present version of an application or a pod.
fn version_digest(spec: &RunSpec) -> String {
    digest(&format!("{} {}", spec.id, spec.changed_at.unwrap_or_default()))
}

impl Record {
    /// Returns the decline of a group's agents for the present version of an application or a pod.
    pub(crate) fn decline(&self, group: Option<&str>, spec: &RunSpec) -> Option<&Decline> {
        let version = version_digest(spec);
        self.declines.values().find(|decline| decline.group.as_deref() == group && decline.version == version)
    }

    fn is_in_range(&self, host_name: &str) -> bool {
        self.agent_ranges.contains_key(&self.node(host_name).group)
    }
}

impl Observed {
    /// Returns true if `heal --watch` has begun to add this agent, and has not finished the agent's set-up.
    pub fn is_joining(&self, host_name: &str) -> bool {
        let record = self.record();
        record.node(host_name).is_scaled
            && record.is_in_range(host_name)
            && matches!(self.node_state(host_name), NodeState::New | NodeState::Retired)
    }

    /// Returns true if a run has begun to remove this agent from a group with a range.
    pub fn is_leaving_range(&self, host_name: &str) -> bool {
        let record = self.record();
        record.is_in_range(host_name)
            && record.node(host_name).data_disk.is_none()
            && self.node_state(host_name) == NodeState::Leaving
    }
}
