//! A limit of steps that run at the same time. For jobs of new machines it starts low, grows with each success, and is
//! halved by a failure.
//!
//! CloudStack has been seen to refuse some of twenty machines that were deployed at once in a new network, and to give
//! two of them the same address.

use std::sync::atomic::{AtomicUsize, Ordering};

/// The limit at the start for new machines.
const INITIAL: usize = 4;
/// The lowest limit.
const MINIMUM: usize = 2;

/// The most released slots, as a multiple of the maximum.
const MAX_RELEASED_PER_SLOT: usize = 7;

/// The current limit of a concurrency group.
#[derive(Debug)]
pub(crate) struct AdaptiveConcurrency {
    maximum: usize,
    limit: AtomicUsize,
    max_released: usize,
    /// The number of steps that only wait, and let others run meanwhile.
    released: AtomicUsize,
}

/// The slot of a step that only waits. It is taken back when this is dropped.
#[derive(Debug)]
pub(crate) struct ReleasedSlot<'a>(&'a AdaptiveConcurrency);

/// The limit at the start of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum InitialLimit {
    /// A few steps, for new machines in a network.
    Low,
    Maximum,
}

impl AdaptiveConcurrency {
    /// Creates a limit of at most `most`.
    pub(crate) fn new(most: usize, initial: InitialLimit) -> Self {
        let limit = match initial {
            InitialLimit::Low => INITIAL.min(most),
            InitialLimit::Maximum => most,
        };
        let max_released = most.saturating_mul(MAX_RELEASED_PER_SLOT);
        Self { maximum: most, limit: AtomicUsize::new(limit), max_released, released: AtomicUsize::new(0) }
    }

    /// Sets how many steps that only wait let others run.
    pub(crate) fn with_max_released(self, max_released: usize) -> Self {
        Self { max_released, ..self }
    }

    pub(crate) fn limit(&self) -> usize {
        let released = self.released.load(Ordering::Relaxed).min(self.max_released);
        self.limit.load(Ordering::Relaxed).saturating_add(released)
    }

    /// Raises the limit after a success.
    pub(crate) fn increase(&self) {
        self.change(|limit| limit.saturating_add(1).min(self.maximum));
    }

    /// Halves the limit after a failure.
    pub(crate) fn decrease(&self) {
        self.change(|limit| (limit / 2).max(MINIMUM).min(self.maximum));
    }

    /// Releases the slot of a step that only waits.
    pub(crate) fn release_slot(&self) -> ReleasedSlot<'_> {
        self.released.fetch_add(1, Ordering::Relaxed);
        ReleasedSlot(self)
    }

    fn change(&self, change: impl Fn(usize) -> usize) {
        let changed = |limit| Some(change(limit));
        // The closure always returns a value, so the update never fails.
        let _ = self.limit.try_update(Ordering::Relaxed, Ordering::Relaxed, changed);
    }
}

impl Drop for ReleasedSlot<'_> {
    fn drop(&mut self) {
        self.0.released.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_doubles_each_round_for_new_machines() {
        let ramp = AdaptiveConcurrency::new(20, InitialLimit::Low);
        let mut rounds = vec![ramp.limit()];
        for _ in 0..3 {
            (0..ramp.limit()).for_each(|_| ramp.increase());
            rounds.push(ramp.limit());
        }
        assert_eq!(rounds, [4, 8, 16, 20]);
        assert_eq!(AdaptiveConcurrency::new(20, InitialLimit::Maximum).limit(), 20);
        assert_eq!(AdaptiveConcurrency::new(1, InitialLimit::Low).limit(), 1);
    }

    #[test]
    fn failures_halve_the_limit_and_released_slots_raise_it() {
        let ramp = AdaptiveConcurrency::new(8, InitialLimit::Maximum);
        (0..5).for_each(|_| ramp.decrease());
        assert_eq!(ramp.limit(), MINIMUM);
        let released = ramp.release_slot();
        assert_eq!(ramp.limit(), MINIMUM + 1);
        drop(released);
        assert_eq!(ramp.limit(), MINIMUM);
    }
}
