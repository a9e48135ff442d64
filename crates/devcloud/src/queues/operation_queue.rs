//! Queues of operations. Jobs on one machine, disk or network run one after another.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::oneshot;
use uuid::Uuid;

/// Queue in which a job waits for its turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum OperationQueue {
    /// No queue.
    Unqueued,
    /// Jobs of one network.
    Network(Uuid),
    /// Jobs of one VPC and its ACL lists.
    Vpc(Uuid),
    /// Jobs of one machine.
    Machine(Uuid),
    /// Jobs of one disk, whichever machine has it.
    Volume(Uuid),
}

/// Queues with running or waiting jobs.
#[derive(Clone, Debug, Default)]
pub(crate) struct OperationQueues {
    queues: Arc<Mutex<BTreeMap<OperationQueue, Queue>>>,
}

#[derive(Debug, Default)]
struct Queue {
    busy: bool,
    waiting: VecDeque<oneshot::Sender<QueueSlot>>,
}

/// Position in a queue.
#[derive(Debug)]
pub(crate) struct QueuePosition(Option<oneshot::Receiver<QueueSlot>>);

/// Right to run. The next job of the queue starts when this is dropped.
#[derive(Debug)]
pub(crate) struct QueueSlot {
    queues: OperationQueues,
    queue: OperationQueue,
}

impl OperationQueues {
    /// Adds a job to a queue. Jobs run in the order of these calls.
    pub(crate) fn enqueue(&self, key: OperationQueue) -> QueuePosition {
        if key == OperationQueue::Unqueued {
            return QueuePosition(None);
        }
        let (slot, position) = oneshot::channel();
        self.lock().entry(key).or_default().waiting.push_back(slot);
        self.next(key);
        QueuePosition(Some(position))
    }

    /// Returns true if a job runs or waits in this queue.
    pub(crate) fn is_busy(&self, key: OperationQueue) -> bool {
        self.lock().get(&key).is_some_and(|queue| queue.busy || !queue.waiting.is_empty())
    }

    /// Lets the first waiting job run if no other one does.
    fn next(&self, key: OperationQueue) {
        let mut queues = self.lock();
        let Some(queue) = queues.get_mut(&key) else { return };
        if queue.busy {
            return;
        }
        let Some(waiting) = queue.waiting.pop_front() else {
            queues.remove(&key);
            return;
        };
        queue.busy = true;
        drop(queues);
        // A job that no longer waits drops the slot, which starts the next one.
        drop(waiting.send(QueueSlot { queues: self.clone(), queue: key }));
    }

    fn release(&self, key: OperationQueue) {
        if let Some(queue) = self.lock().get_mut(&key) {
            queue.busy = false;
        }
        self.next(key);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<OperationQueue, Queue>> {
        self.queues.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl QueuePosition {
    /// Waits until the job may run. Returns `None` without a queue.
    pub(crate) async fn wait(self) -> Option<QueueSlot> {
        self.0?.await.ok()
    }
}

impl Drop for QueueSlot {
    fn drop(&mut self) {
        self.queues.release(self.queue);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn jobs_of_one_machine_run_in_order_and_do_not_delay_other_machines() {
        let queues = OperationQueues::default();
        let started = Instant::now();
        let machine = OperationQueue::Machine(Uuid::from_u128(1));
        let first = queues.enqueue(machine).wait().await.expect("a slot");
        let second = queues.enqueue(machine);
        let _other =
            queues.enqueue(OperationQueue::Machine(Uuid::from_u128(2))).wait().await.expect("a slot");
        drop(first);
        let _second = second.wait().await.expect("a slot");
        assert_eq!(started.elapsed(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn a_job_that_stopped_waiting_is_skipped() {
        let queues = OperationQueues::default();
        let key = OperationQueue::Machine(Uuid::from_u128(1));
        let first = queues.enqueue(key).wait().await.expect("a slot");
        drop(queues.enqueue(key));
        let third = queues.enqueue(key);
        drop(first);
        third.wait().await.expect("a slot");
        assert!(!queues.is_busy(key));
    }
}
