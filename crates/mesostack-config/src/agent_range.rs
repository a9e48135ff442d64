//! The keys `max_agents` and `shrink_after`: the ranges within which `heal --watch` adds and removes agents.

use std::{collections::BTreeMap, fmt, time::Duration};

use super::{
    AgentGroup, Cluster, Spec,
    durations::readable,
    key_type::KeyType,
    mistake::Mistake,
    section::{Findings, Section},
};

const DEFAULT_SHRINK_AFTER: Duration = Duration::from_secs(10 * 60);
const LONGEST_SHRINK_AFTER: Duration = Duration::from_secs(7 * 24 * 3600);

/// The ranges by the names of their groups. `None` stands for the agents without a group.
pub type AgentRanges = BTreeMap<Option<String>, AgentRange>;

/// The sizes that a group of agents may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AgentRange {
    pub min: u16,
    pub max: u16,
    /// The time for which an agent's tasks have to fit elsewhere before the agent is removed. `None` stands for `"never"`.
    pub shrink_after: Option<Duration>,
}

impl AgentRange {
    /// Returns true for `shrink_after = "never"`.
    pub fn never_shrinks(self) -> bool {
        self.shrink_after.is_none()
    }

    /// Returns [`Self::shrink_after`] as the file has it, such as `10m`.
    pub fn shrink_after_text(self) -> String {
        self.shrink_after.map_or_else(|| "never".to_owned(), readable)
    }
}

impl fmt::Display for AgentRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.never_shrinks() {
            return write!(f, "{} to {} agents, never shrinks", self.min, self.max);
        }
        write!(f, "{} to {} agents, shrinks after {}", self.min, self.max, self.shrink_after_text())
    }
}

/// The values of the keys, which are collected while `[cluster]` and its groups are read.
#[derive(Debug, Default)]
pub(super) struct RangeKeys {
    shrink_after: Option<Duration>,
    maxima: BTreeMap<Option<String>, u16>,
}

impl RangeKeys {
    /// Reads the keys of `[cluster]`.
    pub(super) fn read(cluster: &mut Section<'_, '_>) -> Self {
        let shrink_after =
            match cluster.value("shrink_after", KeyType::Text).and_then(|value| value.get_ref().as_str()) {
                Some("never") => None,
                _ => Some(cluster.duration("shrink_after", LONGEST_SHRINK_AFTER, DEFAULT_SHRINK_AFTER)),
            };
        let mut keys = Self { shrink_after, maxima: BTreeMap::new() };
        keys.read_maximum(cluster, None);
        keys
    }

    pub(super) fn read_maximum(&mut self, section: &mut Section<'_, '_>, group: Option<String>) {
        if let Some(max) = section.optional_number("max_agents", 1..=u16::MAX) {
            self.maxima.insert(group, max);
        }
    }

    pub(super) fn ranges(&self, cluster: &Cluster) -> AgentRanges {
        let ranges = cluster.agent_counts().filter_map(|(group, min)| {
            let group = group.map(str::to_owned);
            let max = *self.maxima.get(&group)?;
            Some((group, AgentRange { min, max, shrink_after: self.shrink_after }))
        });
        ranges.collect()
    }
}

impl Spec {
    /// Returns `[cluster]` with the most agents that the ranges allow.
    pub fn largest_cluster(&self) -> Cluster {
        let largest = |group: Option<String>, agents: u16| {
            self.agent_ranges.get(&group).map_or(agents, |range| range.max.max(agents))
        };
        let mut cluster = self.cluster.clone();
        cluster.agents = largest(None, cluster.agents);
        for group in &mut cluster.groups {
            group.agents = largest(Some(group.name.clone()), group.agents);
        }
        cluster
    }
}

/// Reports the ranges that cannot work.
pub(super) fn check(spec: &Spec, found: &mut Findings) {
    for (group, AgentRange { min, max, .. }) in &spec.agent_ranges {
        let key = match group {
            Some(name) => AgentGroup::path_of(name, "max_agents"),
            None => "cluster.max_agents".to_owned(),
        };
        let span = found.spans.of(&key);
        let (disk_key, data_disk) = spec.cluster.agent_data_disk_of(group.as_deref());
        let problem = if max < min {
            Mistake::new(span, format!("`{key}` is {max}, which is less than `agents = {min}`"))
                .help("`agents` is the minimum: lower `agents`, or raise `max_agents`")
        } else if *min == 0 {
            Mistake::new(span, format!("`{key}` needs `agents = 1` or more"))
                .help("a running agent shows which tasks a new agent of its group could take")
        } else if data_disk.is_some() {
            Mistake::new(span, format!("`{key}` is not possible for agents with `{disk_key}`"))
                .help("a removed agent would leave its disk behind. Give `max_agents` to a group with `data_disk = \"none\"`")
        } else {
            continue;
        };
        found.add_problem(problem);
    }
    if spec.agent_ranges.is_empty()
        && let Some(span) = found.spans.first_written(&["cluster.shrink_after"])
    {
        found.warn_at(span, "`cluster.shrink_after` has no effect without `max_agents`");
    }
}
