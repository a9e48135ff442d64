//! Events of steps that are not part of a plan.

use std::{fmt::Display, sync::Arc};

use futures::future::LocalBoxFuture;
use tokio::time::Instant;

use super::{Event, Listener, Work};

/// Reports steps to a listener.
#[derive(Clone, Debug)]
pub struct Steps {
    pub phase: &'static str,
    pub listener: Arc<dyn Listener>,
}

impl Steps {
    /// Does `work`, and reports its start and its end. `detail` describes the result.
    ///
    /// The box keeps the futures small that contain this one: each would have room for several copies of it.
    ///
    /// # Errors
    /// The error of the work.
    pub async fn run<T, E: Display>(
        &self,
        name: &str,
        work: LocalBoxFuture<'_, Result<T, E>>,
        detail: impl FnOnce(&T) -> Option<String>,
    ) -> Result<T, E> {
        let name = Work::new(name);
        let started = Instant::now();
        self.listener.on_event(Event::Started { phase: self.phase.to_owned(), work: name.clone() });
        let done = work.await;
        self.listener.on_event(match &done {
            Ok(done) => Event::Done { work: name, detail: detail(done), took: started.elapsed() },
            Err(error) => Event::Failed { work: name, error: error.to_string() },
        });
        done
    }

    /// Reports what a step waits for, unless it was `reported`.
    pub fn waiting(&self, name: &str, waits_for: &str, reported: &mut bool) {
        if !std::mem::replace(reported, true) {
            let work = Work::new(name);
            let waits_for = waits_for.to_owned();
            self.listener.on_event(Event::Waiting { work, node: None, waits_for });
        }
    }
}
