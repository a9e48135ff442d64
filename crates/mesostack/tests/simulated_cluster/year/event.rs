//! The things that happen during a year.

use std::{fmt, time::Duration};

use super::{faults::Fault, file::Edit};

#[derive(Clone, Debug)]
pub(super) enum Event {
    /// The clock moves on by this many nights, and the cloud takes the snapshots that are due.
    Nights(u32),
    /// An operator edits the team's file.
    Edit(Edit),
    /// The computer with cron gets the team's file.
    CopyFile,
    /// The load of the group `web` follows the day. At each change of the load, the first watcher can be killed.
    Day {
        needed_agents: [usize; 4],
        kill: Option<Disturbance>,
    },
    Fault(Fault),
    Run(Run),
    /// An operator does what the messages advise, until the cluster is healthy.
    FollowAdvice,
}

/// A run of mesostack.
#[derive(Clone, Debug)]
pub(super) struct Run {
    /// The arguments. `BACKUP`, `SNAPSHOT` and `KEPT` stand for the newest good backup, and for the agent's oldest snapshot and kept disk.
    /// `NOW`, `VOLUME` and `RESTORE` stand for the time, and for the volume and the last restore of the application.
    pub(super) line: String,
    pub(super) computer: Computer,
    pub(super) disturbance: Option<Disturbance>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Computer {
    /// An operator's computer, which has the team's file.
    Operator,
    /// The computer with cron, whose file can be months old.
    Cron,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Disturbance {
    KilledAfter(Duration),
    /// The run is killed when it has finished a step whose name begins with this text.
    KilledAtStep(&'static str),
    Deadline(Duration),
    /// A node stops answering after this time, and returns after the run.
    NodeAway {
        node: &'static str,
        after: Duration,
    },
    /// `heal --watch` reads and repairs the cluster at the same time.
    Watcher,
}

impl Run {
    pub(super) fn by_operator(line: &str) -> Self {
        Self { line: line.to_owned(), computer: Computer::Operator, disturbance: None }
    }

    pub(super) fn by_cron(line: &str) -> Self {
        Self { computer: Computer::Cron, ..Self::by_operator(line) }
    }

    pub(super) fn disturbed(self, disturbance: Disturbance) -> Self {
        Self { disturbance: Some(disturbance), ..self }
    }

    /// Returns the argument at this position, or an empty text.
    pub(super) fn word(&self, position: usize) -> &str {
        self.line.split(' ').nth(position).unwrap_or_default()
    }

    pub(super) fn has(&self, option: &str) -> bool {
        self.line.split(' ').any(|word| word == option)
    }

    pub(super) fn value(&self, option: &str) -> Option<&str> {
        self.line.split(' ').skip_while(|word| *word != option).nth(1)
    }
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let file = if self.computer == Computer::Cron { " --file cron.toml" } else { "" };
        write!(f, "mesostack {}{file}", self.line)?;
        self.disturbance.iter().try_for_each(|disturbance| write!(f, "  # {disturbance:.1?}"))
    }
}
