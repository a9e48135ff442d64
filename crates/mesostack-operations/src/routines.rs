//! The last backup and the watcher's last reading: how they are recorded, and when they are overdue.
//!
//! All times are those of the cloud's clock, so the clocks of the computers that write and read them do not matter.

use std::time::Duration;

use futures::future::select_ok;
use jiff::Timestamp;
use mesostack_config::{ExpectedRoutines, Routine, lengthened};
use mesostack_messages::time_text;
use mesostack_node::{self as node, Cause, NodeEndpoint, Problem, RoutineTimes};
use tokio::time::{Instant, timeout_at};

use crate::{inventory::Inventory, node_requests::Services};

/// Time limit for one master.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Records a routine's time through the first master that can do so. Returns the last master's error if none can.
pub(crate) async fn record(
    nodes: &dyn Services,
    masters: &[NodeEndpoint],
    routine: Routine,
    time: Timestamp,
) -> Result<(), node::Error> {
    let mut result = Err(node::Error::NoMaster { node: "ZooKeeper".to_owned() });
    for master in masters {
        result = nodes.record_routine(master, routine, time, Instant::now() + lengthened(TIMEOUT)).await;
        if result.is_ok() {
            break;
        }
    }
    result
}

impl Inventory<'_> {
    /// Reads the last times of the routines from the first master that answers.
    pub async fn routine_times(self, nodes: &dyn Services, deadline: Instant) -> Option<RoutineTimes> {
        self.first_answer(deadline, async |at, deadline| nodes.routine_times(at, deadline).await).await
    }

    /// Asks all masters at once, and returns the first answer.
    pub(crate) async fn first_answer<T>(
        self,
        deadline: Instant,
        ask: impl AsyncFn(&NodeEndpoint, Instant) -> Option<T>,
    ) -> Option<T> {
        let masters = self.masters_in_service();
        if masters.is_empty() {
            return None;
        }
        let deadline = deadline.min(Instant::now() + lengthened(TIMEOUT));
        let asking = masters.iter().map(|at| Box::pin(async { ask(at, deadline).await.ok_or(()) }));
        let (answer, _) = timeout_at(deadline, select_ok(asking)).await.ok()?.ok()?;
        Some(answer)
    }

    /// Lists the expected routines that are overdue. They do not make the cluster unhealthy.
    pub fn overdue_routines(self, times: &RoutineTimes, now: Timestamp) -> Vec<Problem> {
        overdue(&self.observed.expected_routines(self.desired.spec()), times, now)
    }
}

/// Lists the routines that are overdue. A routine without a time is overdue, since it may never have worked.
fn overdue(expected: &ExpectedRoutines, times: &RoutineTimes, now: Timestamp) -> Vec<Problem> {
    let problems = expected.iter().filter_map(|(&routine, &interval)| {
        let last = times.get(&routine).copied();
        // A time far ahead is from a wrong clock, and would hide all missed runs until then.
        let is_recent =
            last.is_some_and(|last| now.duration_since(last).unsigned_abs() <= routine.longest_age(interval));
        let cause = Cause::RoutineOverdue { routine, interval, last: last.map(time_text) };
        (!is_recent).then_some(Problem { node: None, cause })
    });
    problems.collect()
}

#[cfg(test)]
mod tests {
    use mesostack_config::RoutineInterval;

    use super::*;

    #[test]
    fn an_expected_routine_is_overdue_after_its_interval_and_a_tenth() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let expected = [(Routine::Backup, RoutineInterval { seconds: 1000 })].into();
        let texts = |times: &RoutineTimes, now| {
            Vec::from_iter(overdue(&expected, times, at(now)).iter().map(ToString::to_string))
        };
        let times = [(Routine::Backup, at(3600)), (Routine::Watcher, at(0))].into();
        assert_eq!(texts(&times, 4700), [""; 0]);
        assert_eq!(
            texts(&times, 4701),
            ["a backup is expected every 16m40s, and the last one has finished at 1970-01-01 01:00:00 UTC"]
        );
        assert_eq!(texts(&times, 2000).len(), 1);
        assert_eq!(
            texts(&RoutineTimes::new(), 0),
            ["a backup is expected every 16m40s, and none is recorded"]
        );
    }
}
