//! Queues and locks that order the zone's operations.

mod operation_queue;
mod record_lock;

pub(crate) use self::operation_queue::{OperationQueue, OperationQueues, QueueSlot};
pub(crate) use self::record_lock::{LockKind, RecordLock, RecordLocks};
