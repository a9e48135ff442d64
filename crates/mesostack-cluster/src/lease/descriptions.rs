//! Names and descriptions of a lease's groups. The descriptions are readable in CloudStack's web interface,
//! and mesostack parses them.

use std::{collections::BTreeMap, fmt, time::Duration};

use jiff::{SignedDuration, Timestamp};
use rand::{RngExt, rngs::StdRng};
use serde::Serialize;

/// Prefix of every description.
const PREFIX: &str = "mesostack lease:";
/// Maximum length of a holder's name: some servers cut descriptions at 255 characters.
const MAX_NAME_LENGTH: usize = 100;

/// The run that holds a lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Holder {
    /// User and host: `user@host`.
    pub name: String,
    /// Process id on that host.
    pub process: u32,
}

impl Holder {
    /// Creates a holder. Characters that cannot be stored in a description are removed from its name.
    pub fn new(name: &str, process: u32) -> Self {
        let fits = |c: &char| !c.is_whitespace() && !c.is_control();
        Self { name: name.chars().filter(fits).take(MAX_NAME_LENGTH).collect(), process }
    }
}

/// Random id of a run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct RunId(String);

impl RunId {
    pub(super) fn random(random: &mut StdRng) -> Self {
        Self(format!("{:012x}", random.random::<u64>() & 0xffff_ffff_ffff))
    }

    fn parse(text: &str) -> Option<Self> {
        let ours = text.len() == 12 && text.bytes().all(|b| b.is_ascii_digit() || (b'a'..=b'f').contains(&b));
        ours.then(|| Self(text.to_owned()))
    }
}

impl fmt::Display for RunId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Names of a lease's groups. Cluster names contain no dot, so groups of other clusters and purposes have
/// other names.
#[derive(Clone, Debug)]
pub(super) struct GroupNames {
    pub(super) lease: String,
}

/// Kind of group according to its name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum GroupKind {
    /// The lease itself.
    Lease,
    /// A renewal, or the closing of an expired lease.
    Renewal { run: RunId, number: u32 },
    /// A group that was created to read the server's time.
    TimeProbe,
}

impl GroupNames {
    pub(super) fn of(cluster: &str) -> Self {
        Self { lease: format!("{cluster}.lease") }
    }

    pub(super) fn renewal(&self, run: &RunId, number: u32) -> String {
        format!("{}.{run}.{number}", self.lease)
    }

    pub(super) fn time_probe(&self, run: &RunId) -> String {
        format!("{}.{run}.ask", self.lease)
    }

    /// Parses a group's name; none if the group does not belong to this lease.
    pub(super) fn kind(&self, name: &str) -> Option<GroupKind> {
        let rest = name.strip_prefix(&self.lease)?;
        if rest.is_empty() {
            return Some(GroupKind::Lease);
        }
        let (run, number) = rest.strip_prefix('.')?.split_once('.')?;
        let run = RunId::parse(run)?;
        match number {
            "ask" => Some(GroupKind::TimeProbe),
            number => number.parse().ok().map(|number| GroupKind::Renewal { run, number }),
        }
    }
}

/// Content of the lease's description.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LeaseRecord {
    pub(super) run: RunId,
    pub(super) holder: Holder,
    pub(super) since: Timestamp,
    pub(super) until: Timestamp,
    pub(super) length: Duration,
}

/// Content of a renewal's description.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RenewalRecord {
    Until(Timestamp),
    Closed,
}

impl fmt::Display for LeaseRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { run, holder, since, until, length } = self;
        let Holder { name, process } = holder;
        let since = truncate_to_second(*since);
        let until = truncate_to_second(*until);
        let length = length.as_secs();
        write!(
            f,
            "{PREFIX} run={run} by={name} process={process} since={since} until={until} length={length}"
        )
    }
}

impl fmt::Display for RenewalRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Until(until) => write!(f, "{PREFIX} until={}", truncate_to_second(*until)),
            Self::Closed => write!(f, "{PREFIX} closed"),
        }
    }
}

impl LeaseRecord {
    pub(super) fn parse(description: &str) -> Option<Self> {
        let words = parse_words(description)?;
        let word = |name: &str| words.get(name).copied();
        Some(Self {
            run: RunId::parse(word("run")?)?,
            holder: Holder { name: word("by")?.to_owned(), process: word("process")?.parse().ok()? },
            since: word("since")?.parse().ok()?,
            until: word("until")?.parse().ok()?,
            length: Duration::from_secs(word("length")?.parse().ok()?),
        })
    }
}

impl RenewalRecord {
    /// Parses a description. Other texts count as "closed", because no holder writes them.
    pub(super) fn parse(description: &str) -> Self {
        let until = parse_words(description).and_then(|words| words.get("until")?.parse().ok());
        until.map_or(Self::Closed, Self::Until)
    }
}

fn parse_words(description: &str) -> Option<BTreeMap<&str, &str>> {
    let words = description.strip_prefix(PREFIX)?.split_whitespace();
    Some(words.filter_map(|word| word.split_once('=')).collect())
}

/// Removes fractions of a second, which servers do not store.
pub(super) fn truncate_to_second(time: Timestamp) -> Timestamp {
    Timestamp::from_second(time.as_second()).unwrap_or(time)
}

/// Adds a duration to a time; stops at the largest time.
pub(super) fn later(time: Timestamp, by: Duration) -> Timestamp {
    let by = SignedDuration::try_from(by).unwrap_or(SignedDuration::MAX);
    time.saturating_add(by).unwrap_or(Timestamp::MAX)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rand::SeedableRng;

    use super::*;

    fn time(seconds: i64) -> Timestamp {
        Timestamp::from_second(1_790_000_000 + seconds).unwrap()
    }

    proptest! {
        #[test]
        fn names_and_descriptions_are_parsed_back(
            seed: u64, name in "\\PC{0,200}", process: u32, since in 0_i64..1_000_000, length in 15_u64..100_000, number: u32,
        ) {
            let run = RunId::random(&mut StdRng::seed_from_u64(seed));
            let length = Duration::from_secs(length);
            let holder = Holder::new(&name, process);
            let record = LeaseRecord { run: run.clone(), holder, since: time(since), until: later(time(since), length), length };
            prop_assert!(record.to_string().chars().count() <= 255, "{record}");
            prop_assert_eq!(LeaseRecord::parse(&record.to_string()), Some(record));
            let term = RenewalRecord::Until(time(since));
            prop_assert_eq!(RenewalRecord::parse(&term.to_string()), term);
            let names = GroupNames::of("mesos");
            prop_assert_eq!(names.kind(&names.renewal(&run, number)), Some(GroupKind::Renewal { run: run.clone(), number }));
            prop_assert_eq!(names.kind(&names.time_probe(&run)), Some(GroupKind::TimeProbe));
            prop_assert_eq!(GroupNames::of("meso").kind(&names.renewal(&run, number)), None);
        }
    }

    #[test]
    fn other_groups_do_not_belong_to_the_lease() {
        let names = GroupNames::of("mesos");
        assert_eq!(names.kind("mesos.lease"), Some(GroupKind::Lease));
        for name in
            ["mesos-masters", "mesos.leases", "mesos.lease.x.1", "mesos.lease.0123456789ab", "a-mesos.lease"]
        {
            assert_eq!(names.kind(name), None, "{name}");
        }
    }

    #[test]
    fn incomplete_descriptions_are_not_leases() {
        for text in ["", "keep apart", "mesostack lease: run=1 by=a", "mesostack lease: closed"] {
            assert_eq!(LeaseRecord::parse(text), None, "{text}");
        }
        assert_eq!(RenewalRecord::parse("keep apart"), RenewalRecord::Closed);
    }
}
