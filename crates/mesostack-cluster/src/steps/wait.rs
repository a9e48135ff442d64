//! The waits of steps: their pauses, their events, and the checks of resources and nodes that several steps share.

use std::time::Duration;

use cloudstack::resource::Volume;
use mesostack_config::Node;
use mesostack_messages::{
    events::{Event, Work},
    wait::{self, Deadline, Waiter},
};
use mesostack_node as node;
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

use super::RunContext;
use crate::{
    engine::{Engine, StepError},
    state::snapshot_progress::COPY_TIMEOUT,
};

/// The pause before a resource that changes its state is listed again.
const STATE_INTERVAL: Duration = Duration::from_secs(2);
const LONGEST_PAUSE_IN_COPY: Duration = Duration::from_secs(30);

/// The time after which a node that is still not ready is asked less often, and the longest pause that this leads to.
const SLOW_NODE: Duration = Duration::from_secs(30);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// Returns the pause after a check of a node. Checks take processor time from the services that a slow node is starting.
fn pause_after(waited: Duration, interval: Duration) -> Duration {
    (waited.saturating_sub(SLOW_NODE) / 5).min(LONGEST_PAUSE).max(interval)
}

/// The result of one check of a step.
pub(super) type Check<T> = wait::Check<T, StepError>;

/// Returns the result of a check that has found the cloud busy with the copy of a disk. Long copies are checked less often.
pub(super) fn during_copy<T>(waits_for: String, began: Instant) -> Check<T> {
    let error = StepError::Timeout {
        what: format!("the wait for {waits_for} did not end"),
        seconds: COPY_TIMEOUT.as_secs(),
    };
    Check::Again {
        pause: (began.elapsed() / 10).clamp(STATE_INTERVAL, LONGEST_PAUSE_IN_COPY),
        waits_for,
        deadline: Deadline::At { time: began + COPY_TIMEOUT, result: Err(error) },
    }
}

/// Returns the result of a check that has found a volume in a state that can last as long as a copy.
pub(super) fn with_busy_volume<T>(volume: &Volume, began: Instant) -> Check<T> {
    during_copy(format!("volume {} to leave the state {}", volume.name, volume.state), began)
}

/// Returns the result of a check that has found a resource of the cloud in a state that it has to leave within `limit`.
pub(super) fn in_state<T>(resource: &str, state: &str, began: Instant, limit: Duration) -> Check<T> {
    let what = format!("{resource} did not leave the state {state}");
    let deadline = Deadline::At {
        time: began + limit,
        result: Err(StepError::Timeout { what, seconds: limit.as_secs() }),
    };
    Check::Again {
        pause: STATE_INTERVAL,
        waits_for: format!("{resource} to leave the state {state}"),
        deadline,
    }
}

/// A wait of a step.
pub(super) struct Wait<'a> {
    pub(super) engine: &'a Engine,
    pub(super) work: &'a Work,
    /// The node that the step waits on.
    pub(super) node: Option<&'a Node>,
    /// Ends a pause early.
    pub(super) wake: Option<&'a Notify>,
    /// The reason why the step is skipped if the run is stopped.
    pub(super) when_stopped: &'static str,
}

impl Wait<'_> {
    /// Repeats `check` until it is done or fails, until its deadline, or until the run is stopped. Reports each new reason.
    pub(super) async fn until<T>(
        &self,
        check: impl AsyncFnMut() -> Result<Check<T>, StepError>,
    ) -> Result<T, StepError> {
        wait::until(self, check).await
    }

    /// Fails if the run is stopped.
    pub(super) fn check_not_stopped(&self) -> Result<(), StepError> {
        if self.engine.stop_token.is_cancelled() {
            Err(StepError::NothingToDo { why: self.when_stopped })
        } else {
            Ok(())
        }
    }
}

impl Waiter for Wait<'_> {
    type Error = StepError;

    async fn pause(&self, pause: Duration) -> Result<(), StepError> {
        let never = Notify::new();
        tokio::select! {
            () = sleep(pause) => {}
            () = self.wake.unwrap_or(&never).notified() => {}
            () = self.engine.stop_token.cancelled() => {}
        }
        self.check_not_stopped()
    }

    fn report(&self, waits_for: String) {
        self.engine.emit(Event::Waiting {
            work: self.work.clone(),
            node: self.node.map(Node::name),
            waits_for,
        });
    }
}

impl RunContext<'_> {
    /// Returns a wait of a step.
    pub(super) fn wait<'a>(&'a self, work: &'a Work, node: Option<&'a Node>) -> Wait<'a> {
        let when_stopped = "the run was stopped while the step waited";
        Wait { engine: &self.engine, work, node, wake: None, when_stopped }
    }

    /// Asks after each `interval`, and later less often, what a node lacks, until it lacks nothing. Fails after the time limit for health.
    pub(super) async fn wait_for_node(
        &self,
        work: &Work,
        node: &Node,
        interval: Duration,
        mut lacks: impl AsyncFnMut() -> Result<Option<String>, StepError>,
    ) -> Result<(), StepError> {
        let started_at = Instant::now();
        let deadline = started_at + self.engine.limits.health - interval;
        let check = async || {
            let Some(lacks) = lacks().await? else { return Ok(Check::Done(())) };
            let node = node.name();
            let waited = started_at.elapsed();
            let error = node::Error::Unhealthy { node, waited, lacks: lacks.clone() };
            let pause = pause_after(waited, interval)
                .min(deadline.saturating_duration_since(Instant::now()).max(interval));
            Ok(Check::Again {
                pause,
                waits_for: lacks,
                deadline: Deadline::At { time: deadline, result: Err(error.into()) },
            })
        };
        self.wait(work, Some(node)).until(check).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quick_node_is_noticed_at_once_and_a_slow_node_is_left_alone() {
        let interval = Duration::from_millis(300);
        assert_eq!(pause_after(SLOW_NODE, interval), interval);
        let next = |waited: &Duration| Some(*waited + pause_after(*waited, interval));
        let checks = std::iter::successors(Some(SLOW_NODE), next).take_while(|waited| waited.as_secs() < 300);
        assert!((25..50).contains(&checks.count()));
    }
}
