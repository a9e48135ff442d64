//! Writes the journal of a run. Each event is written at once, so that the journal of a killed run lacks only its end.

use std::{
    fmt,
    io::Write,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use jiff::Timestamp;
use mesostack_messages::events::{Event, Listener, SCHEMA, seconds};
use serde::Serialize;
use tokio::time::Instant;

/// Writes the events of a run to its journal.
pub struct JournalWriter {
    started: Instant,
    started_at: Timestamp,
    journal: Mutex<Box<dyn Write + Send>>,
}

impl fmt::Debug for JournalWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recorder").field("began_at", &self.started_at).finish_non_exhaustive()
    }
}

#[derive(Serialize)]
struct Line<'a> {
    v: u32,
    #[serde(with = "seconds")]
    t: Duration,
    at: String,
    #[serde(flatten)]
    event: &'a Event,
}

impl JournalWriter {
    /// Starts a journal. The run starts now, at the time `began_at`.
    pub fn new(journal: impl Write + Send + 'static, started_at: Timestamp) -> Self {
        Self { started: Instant::now(), started_at, journal: Mutex::new(Box::new(journal)) }
    }
}

impl Listener for JournalWriter {
    fn on_event(&self, event: Event) {
        // The output of machines can be long, and can contain secrets.
        if matches!(event, Event::Output { .. }) {
            return;
        }
        let mut journal = self.journal.lock().unwrap_or_else(PoisonError::into_inner);
        // The time is read under the lock, so that it never decreases from one line to the next.
        let t = self.started.elapsed();
        let at = self.started_at.saturating_add(jiff::SignedDuration::try_from(t).unwrap_or_default());
        let at = format!("{:.3}", at.unwrap_or(self.started_at));
        if let Ok(mut line) = serde_json::to_string(&Line { v: SCHEMA, t, at, event: &event }) {
            line.push('\n');
            // A full disk must not stop the run; only its timeline is lost.
            let _ = journal.write_all(line.as_bytes());
        }
    }
}
