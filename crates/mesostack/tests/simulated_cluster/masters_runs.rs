//! The masters' side of the repository: their runs on request, and the applications that they create from copies.

use std::{collections::BTreeMap, time::Duration};

use mesostack_node::repository::{InstanceCopy, RepositoryReport};
use serde_json::Value;
use tokio::time::Instant;

/// `backup` asks the simulated masters for runs. `test_repository.py` has years of their own schedule.
pub(crate) const REPOSITORY: &str = concat!(
    "[repository]\nurl = 's3:https://s3.example.org/copies'\nlogin = '",
    env!("CARGO_MANIFEST_DIR"),
    "/tests/simulated_cluster/store-login'\n"
);
/// The time that a run takes.
const RUN: Duration = Duration::from_secs(40);
/// The time in which the masters create an application.
pub(crate) const CREATION: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default)]
pub(crate) struct MastersRuns {
    requests: u64,
    answered: u64,
    /// The end of the unfinished run, and the requests that it answers.
    running: Option<(Instant, u64)>,
    /// The snapshots with which the instances of each application were created.
    pub(crate) filled: BTreeMap<String, Vec<String>>,
    /// The application whose copies cannot be fetched.
    pub(crate) unreadable: Option<&'static str>,
    pub(crate) has_ended_restore: bool,
    /// The starts of all creations, and the most that have run at the same time.
    creations: Vec<Instant>,
    pub(crate) most_creations: usize,
}

impl MastersRuns {
    /// Returns the number that the report has after the run.
    pub(crate) fn request(&mut self) -> u64 {
        self.requests += 1;
        self.requests
    }

    pub(crate) fn start_if_due(&mut self) {
        if self.report().note.is_none() && self.requests > self.answered {
            self.running = Some((Instant::now() + RUN, self.requests));
        }
    }

    pub(crate) fn report(&mut self) -> RepositoryReport {
        if let Some((_, requests)) = self.running.take_if(|(end, _)| *end <= Instant::now()) {
            self.answered = requests;
        }
        let note = self.running.map(|_| "opens the repository".to_owned());
        RepositoryReport {
            answered: self.answered,
            note,
            every_seconds: 86_400,
            ..RepositoryReport::default()
        }
    }

    /// Returns false if the copies cannot be fetched.
    pub(crate) fn fill(&mut self, definition: &Value, copies: &[&InstanceCopy]) -> bool {
        let id = definition["id"].as_str().expect("an id");
        self.creations.push(Instant::now());
        let running = self.creations.iter().filter(|start| start.elapsed() < CREATION).count();
        self.most_creations = self.most_creations.max(running);
        let is_readable = self.unreadable != Some(id);
        if is_readable {
            self.filled.insert(id.to_owned(), copies.iter().map(|copy| copy.snapshot.clone()).collect());
        }
        is_readable
    }

    pub(crate) fn requests(&self) -> u64 {
        self.requests
    }
}
