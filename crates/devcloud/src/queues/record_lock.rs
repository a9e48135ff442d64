//! Locks of public addresses and of networks.
//!
//! A CloudStack server has no queue for the rules of a network. Calls that create a rule lock its public
//! address, and so do jobs that open its firewall. A caller that finds the address locked tries again seconds
//! later.
//!
//! Two or three of the callers that retry at the same time succeed. Twenty concurrent port forwarding rules
//! therefore take 35 s, and sequential ones two seconds. Deletions and egress rules need no lock and never
//! wait.
//!
//! The start of a virtual machine locks a network that is not `Implemented`, until its router runs. Other starts that arrive
//! meanwhile try again in the same way, and each of them still has to get the lock once. Later starts take no lock.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;
use uuid::Uuid;

use crate::latency::Latency;
use crate::seeded_rng::SeededRng;

/// Random delay that separates callers that retry at the same time.
const RETRY_SPREAD: Latency = Latency::Uniform { from: Duration::ZERO, to: Duration::from_millis(200) };

/// Times of the locks of one kind of record.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LockKind {
    /// Time for which a server holds the lock for a caller that has waited.
    held_for: Duration,
    /// Time after which a caller gives up and is refused.
    timeout: Duration,
}

impl LockKind {
    pub(crate) const ADDRESS: Self =
        Self { held_for: Duration::from_millis(80), timeout: Duration::from_secs(300) };
    /// A start that has waited only sees that the router runs. The timeout is `network.lock.timeout`.
    pub(crate) const NETWORK: Self =
        Self { held_for: Duration::from_millis(10), timeout: Duration::from_secs(600) };
}

/// Locks of all records, by their ids.
#[derive(Clone, Debug)]
pub(crate) struct RecordLocks {
    retry_interval: Arc<Mutex<Duration>>,
    locked: Arc<Mutex<BTreeMap<Uuid, State>>>,
}

/// State of a record that is locked or was locked a moment ago.
#[derive(Clone, Copy, Debug)]
struct State {
    held: bool,
    /// Time until which other retries fail.
    contended_until: Option<Instant>,
}

/// Locked record. Dropping it unlocks the record.
#[derive(Debug)]
pub(crate) struct RecordLock {
    locks: RecordLocks,
    record: Uuid,
}

impl RecordLocks {
    /// Creates the locks. Callers that find a record locked retry after `retry_interval`.
    pub(crate) fn new(look_again: Duration) -> Self {
        Self { retry_interval: Arc::new(Mutex::new(look_again)), locked: Arc::default() }
    }

    /// Changes the retry interval.
    pub(crate) fn set_retry_interval(&self, look_again: Duration) {
        *self.retry_interval.lock().unwrap_or_else(PoisonError::into_inner) = look_again;
    }

    /// Locks the record if it is free.
    fn try_lock(&self, record: Uuid) -> Option<RecordLock> {
        let mut locked = self.locked();
        let before = locked.get(&record).copied();
        if before.is_some_and(|state| state.held) {
            return None;
        }
        let crowded = before.and_then(|state| state.contended_until);
        locked.insert(record, State { held: true, contended_until: crowded });
        Some(RecordLock { locks: self.clone(), record })
    }

    /// Locks the record. Returns `None` if it stays locked until the timeout of its kind.
    pub(crate) async fn lock(&self, record: Uuid, kind: LockKind, random: &SeededRng) -> Option<RecordLock> {
        let started = Instant::now();
        let mut lock = self.try_lock(record);
        while lock.is_none() && started.elapsed() < kind.timeout {
            let look_again = *self.retry_interval.lock().unwrap_or_else(PoisonError::into_inner);
            // The purpose is a part of the seed: another text gives other times for the same seed.
            let mut spread = random.next("another look at an address");
            tokio::time::sleep(look_again + RETRY_SPREAD.draw(&mut spread)).await;
            lock = self.retry_lock(record, kind);
        }
        lock
    }

    /// Locks the record for a retrying caller, unless another retry succeeded a moment ago.
    fn retry_lock(&self, record: Uuid, kind: LockKind) -> Option<RecordLock> {
        let now = Instant::now();
        let mut locked = self.locked();
        let taken = |state: &State| state.held || state.contended_until.is_some_and(|until| now < until);
        if locked.get(&record).is_some_and(taken) {
            return None;
        }
        locked.insert(record, State { held: true, contended_until: Some(now + kind.held_for) });
        Some(RecordLock { locks: self.clone(), record })
    }

    fn locked(&self) -> MutexGuard<'_, BTreeMap<Uuid, State>> {
        self.locked.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for RecordLock {
    fn drop(&mut self) {
        let mut locked = self.locks.locked();
        match locked.get_mut(&self.record) {
            Some(state) if state.contended_until.is_some_and(|until| Instant::now() < until) => {
                state.held = false
            }
            _ => drop(locked.remove(&self.record)),
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;

    use super::*;

    const ADDRESS: Uuid = Uuid::from_u128(1);

    fn locks() -> RecordLocks {
        RecordLocks::new(Duration::from_secs(5))
    }

    /// Locks the address like a call that yields to others while it holds the lock.
    async fn call(locks: &RecordLocks, random: &SeededRng) {
        let lock = locks.lock(ADDRESS, LockKind::ADDRESS, random).await.expect("locked");
        tokio::task::yield_now().await;
        drop(lock);
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_finds_an_address_locked_retries_after_five_seconds() {
        let (locks, random) = (locks(), SeededRng::default());
        let started = Instant::now();
        let first = locks.lock(ADDRESS, LockKind::ADDRESS, &random).await;
        let elsewhere = locks.lock(Uuid::from_u128(2), LockKind::ADDRESS, &random).await;
        assert_eq!(started.elapsed(), Duration::ZERO, "another address is not locked");
        drop((first, elsewhere));
        let (one, other) = (call(&locks, &random), call(&locks, &random));
        tokio::join!(one, other);
        let waited = started.elapsed().as_secs_f64();
        assert!((5.0..5.3).contains(&waited), "{waited}");
        assert!(locks.locked().values().all(|state| !state.held));
    }

    #[tokio::test(start_paused = true)]
    async fn twenty_concurrent_calls_take_half_a_minute_and_sequential_ones_no_time() {
        let (locks, random) = (locks(), SeededRng::default());
        let started = Instant::now();
        for _ in 0..20 {
            call(&locks, &random).await;
        }
        assert_eq!(started.elapsed(), Duration::ZERO);
        assert!(locks.locked().is_empty());
        join_all((0..20).map(|_| call(&locks, &random))).await;
        // Measured on a CloudStack 4.23: 35.6 s.
        let took = started.elapsed().as_secs();
        assert!((25..=46).contains(&took), "{took}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_stops_waiting_does_not_block_the_address() {
        let (locks, random) = (locks(), SeededRng::default());
        let first = locks.lock(ADDRESS, LockKind::ADDRESS, &random).await;
        let late =
            tokio::time::timeout(Duration::from_secs(1), locks.lock(ADDRESS, LockKind::ADDRESS, &random))
                .await;
        assert!(late.is_err());
        drop(first);
        assert!(locks.try_lock(ADDRESS).is_some());
    }
}
