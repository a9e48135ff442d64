//! The section `[monitoring]`: how often the work of the computer with cron and the watcher is expected.

use std::{collections::BTreeMap, fmt, time::Duration};

use serde::Serialize;

use super::{Repository, durations::readable, mistake::Mistake, section::Section};

/// The shortest interval. A watcher records its time once a minute, and a master turns that time into a metric once a minute.
const SHORTEST: Duration = Duration::from_secs(2 * 60);
const LONGEST: Duration = Duration::from_secs(366 * 24 * 60 * 60);
/// The shortest time by which a routine may be late.
const SHORTEST_DELAY: Duration = Duration::from_secs(30);

/// Work that has to be repeated. The cluster records the last time of each routine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Routine {
    /// A finished backup.
    Backup,
    /// A reading of the cluster by `heal --watch`.
    Watcher,
    /// A run in which the masters save the cluster in the repository.
    Repository,
}

/// The time within which a routine is expected again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct RoutineInterval {
    pub seconds: u32,
}

/// The intervals of the routines that are expected.
pub type ExpectedRoutines = BTreeMap<Routine, RoutineInterval>;

impl Routine {
    pub const ALL: [Self; 3] = [Self::Backup, Self::Watcher, Self::Repository];

    /// Returns the word in tags, znodes and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Backup => "backup",
            Self::Watcher => "watcher",
            Self::Repository => "repository",
        }
    }

    /// Returns the path of the key with the interval.
    pub fn key(self) -> &'static str {
        match self {
            Self::Backup => "monitoring.backup_every",
            Self::Watcher => "monitoring.watcher_every",
            Self::Repository => "repository.every",
        }
    }

    /// Returns the age from which the routine is overdue. Runs differ in length, so one may be late by a tenth of its interval.
    /// The masters repeat a failed run by themselves, and so get a whole further interval.
    pub fn longest_age(self, interval: RoutineInterval) -> Duration {
        let interval = Duration::from_secs(interval.seconds.into());
        interval + if self == Self::Repository { interval } else { SHORTEST_DELAY.max(interval / 10) }
    }
}

impl From<Duration> for RoutineInterval {
    fn from(interval: Duration) -> Self {
        Self { seconds: u32::try_from(interval.as_secs()).unwrap_or(u32::MAX) }
    }
}

impl fmt::Display for RoutineInterval {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&readable(Duration::from_secs(self.seconds.into())))
    }
}

pub(super) fn read(mut keys: Section<'_, '_>, repository: Option<&Repository>) -> ExpectedRoutines {
    let mut expected = ExpectedRoutines::new();
    expected.extend(repository.map(|repository| (Routine::Repository, repository.every.into())));
    for routine in Routine::ALL {
        let Some(key) = routine.key().strip_prefix("monitoring.") else { continue };
        let Some(interval) = keys.optional_duration(key, LONGEST) else { continue };
        if interval < SHORTEST {
            let path = keys.path_of(key);
            let message = format!("`{path}` must be at least {}", readable(SHORTEST));
            let help = "write a longer time, such as \"5m\": the masters update these times once a minute";
            keys.found.add_problem(Mistake::new(keys.found.spans.of(&path), message).help(help));
        }
        expected.insert(routine, interval.into());
    }
    keys.reject_unknown_keys();
    expected
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Document;

    fn parse(keys: &str) -> Result<ExpectedRoutines, String> {
        let text = format!("[cloud]\nzone = 'z'\n[access]\nallow = ['192.0.2.1']\n[monitoring]\n{keys}");
        let document = Document::parse(&text, "mesostack.toml", ".".as_ref());
        document.map(|document| document.spec.expected_routines).map_err(|error| format!("{error:?}"))
    }

    #[test]
    fn only_the_named_routines_are_expected() {
        assert_eq!(parse(""), Ok(ExpectedRoutines::new()));
        let expected = parse("backup_every = '1d'").unwrap();
        assert_eq!(expected, [(Routine::Backup, RoutineInterval { seconds: 86_400 })].into());
        assert_eq!(Routine::Backup.longest_age(expected[&Routine::Backup]).as_secs(), 95_040);
        let expected = parse("watcher_every = '2m'").unwrap();
        assert_eq!(Routine::Watcher.longest_age(expected[&Routine::Watcher]).as_secs(), 150);
    }

    #[test]
    fn an_interval_that_cannot_be_checked_is_refused() {
        for (keys, cause) in [
            ("watcher_every = '15s'", "must be at least 2m"),
            ("backup_every = '0s'", "must be from"),
            ("backup_every = 1", "a duration in quotes"),
            ("backup_every = 'daily'", "is not a duration"),
            ("backups_every = '1d'", "backup_every"),
        ] {
            let error = parse(keys).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }
}
