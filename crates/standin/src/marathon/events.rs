//! The event stream of the leader, from which the ingress learns of changes.

use std::convert::Infallible;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::extract::{Query, State};
use axum::response::sse::{Event, KeepAlive, Sse};
use futures::stream::{self, Stream, StreamExt as _};
use serde_json::{Value, json};
use tokio::sync::broadcast;

use super::Marathon;
use super::apps::Apps;
use crate::master::now;
use crate::task::Statuses;

/// Number of events by which a subscriber can be behind. Its stream ends then.
const BACKLOG: usize = 1024;

/// The subscribers, and the state that their last events have told of.
#[derive(Debug)]
pub(super) struct Events {
    sender: broadcast::Sender<Value>,
    published: Mutex<Apps>,
}

impl Events {
    pub(super) fn new() -> Self {
        Self { sender: broadcast::Sender::new(BACKLOG), published: Mutex::default() }
    }

    /// Sends the events for all changes since the last call.
    pub(super) fn publish(&self, apps: &Apps, statuses: &Statuses) {
        let mut published = self.published.lock().unwrap_or_else(PoisonError::into_inner);
        for event in apps.events_since(&published, statuses, now()) {
            // Sending fails only if nobody listens.
            let _ = self.sender.send(event);
        }
        published.clone_from(apps);
    }
}

/// `/v2/events`. With parameters `event_type`, the stream has only events of these types.
pub(super) async fn stream(
    State(marathon): State<Arc<Marathon>>,
    Query(parameters): Query<Vec<(String, String)>>,
) -> Sse<impl Stream<Item = Result<Event, Infallible>>> {
    let types = parameters.into_iter().filter(|(name, _)| name == "event_type");
    let types = Vec::from_iter(types.map(|(_, value)| value));
    let changes = stream::unfold(marathon.events.sender.subscribe(), async |mut receiver| {
        Some((receiver.recv().await.ok()?, receiver))
    });
    let attached = json!({ "eventType": "event_stream_attached" });
    let events = stream::iter([attached]).chain(changes).flat_map(move |event| {
        let name = event["eventType"].as_str().unwrap_or_default();
        let is_wanted = types.is_empty() || types.iter().any(|wanted| wanted == name);
        stream::iter(is_wanted.then(|| Ok(Event::default().event(name).data(event.to_string()))))
    });
    Sse::new(events).keep_alive(KeepAlive::new().interval(Duration::from_secs(5)))
}
