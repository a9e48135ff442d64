//! The first and the last event of a run.

use std::sync::Arc;

use cloudstack::{CallCounts, Client};
use mesostack_config::Spec;
use mesostack_messages::events::{Event, Listener, Outcome, RunInfo};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The journal of a run.
#[derive(Debug)]
pub struct Journal {
    listener: Arc<dyn Listener>,
    client: Client,
    started: Instant,
    calls_before: CallCounts,
}

impl Journal {
    /// Reports the start of a run of `command` to the listener that writes its journal.
    pub fn start(listener: Arc<dyn Listener>, command: &str, spec: &Spec, client: &Client) -> Self {
        listener.on_event(Event::RunStarted {
            run: RunInfo {
                command: command.to_owned(),
                cluster: spec.cluster.name.clone(),
                zone: spec.cloud.zone.clone(),
                cloud: Self::api_host(client),
                mesostack: env!("CARGO_PKG_VERSION").to_owned(),
            },
        });
        Self { listener, client: client.clone(), started: Instant::now(), calls_before: client.counts() }
    }

    /// Returns the host and port of the API. Other parts of the address are left out: they can be secret.
    pub fn api_host(client: &Client) -> String {
        let endpoint = client.endpoint();
        let host = endpoint.host_str().unwrap_or_default();
        endpoint.port_or_known_default().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"))
    }

    /// Returns the listener for the events of the run.
    pub fn listener(&self) -> Arc<dyn Listener> {
        self.listener.clone()
    }

    /// Records the result of a run that `stop` can interrupt.
    pub fn finish<T, E>(self, ended: &Result<T, E>, stop: &CancellationToken) {
        self.finish_with(match ended {
            Ok(_) => Outcome::Done,
            Err(_) if stop.is_cancelled() => Outcome::Interrupted,
            Err(_) => Outcome::Failed,
        });
    }

    pub(super) fn finish_with(self, outcome: Outcome) {
        let calls = self.client.counts().since(&self.calls_before).total();
        self.listener.on_event(Event::RunEnded { outcome, took: self.started.elapsed(), calls });
    }
}
