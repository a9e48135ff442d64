//! Writes the journal of a run while its progress is shown.

use std::sync::Arc;

use cloudstack::Client;
use mesostack_config::Spec;
use mesostack_messages::events::{Listener, TeeListener};
use mesostack_operations::Journal;
use mesostack_timeline::{Journals, StepDurations};

use super::Run;

/// Starts a journal. If no file can be written, the progress is still shown.
pub(crate) fn start_journal(run: &Run, command: &str, spec: &Spec, client: &Client) -> Journal {
    let shown = run.progress.listener();
    run.progress.expect(step_durations(spec, client));
    let recorder = Journals::of(&spec.cluster.name).map(|journals| journals.start());
    let listener: Arc<dyn Listener> = match recorder {
        Some(Ok(recorder)) => Arc::new(TeeListener(shown, Arc::new(recorder))),
        Some(Err(error)) => {
            tracing::info!(%error, "the journal cannot be written: this run has no timeline");
            shown
        }
        None => shown,
    };
    Journal::start(listener, command, spec, client)
}

/// Returns the durations of steps in earlier runs of the cluster in this cloud.
pub(crate) fn step_durations(spec: &Spec, client: &Client) -> StepDurations {
    let records = Journals::of(&spec.cluster.name).map(|journals| journals.recent()).unwrap_or_default();
    StepDurations::of(&records, &Journal::api_host(client), &spec.cloud.zone)
}
