//! Slots that a step takes and keeps after its end, until a later step returns them.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

/// The slots of a concurrency group.
#[derive(Debug)]
pub(crate) struct KeptSlots {
    maximum: usize,
    kept: AtomicUsize,
    closed: AtomicBool,
}

impl KeptSlots {
    pub(crate) fn new(maximum: usize) -> Self {
        Self { maximum, kept: AtomicUsize::new(0), closed: AtomicBool::new(false) }
    }

    /// Returns how many steps may run at the moment.
    pub(crate) fn left(&self) -> usize {
        if self.is_closed() { 0 } else { self.maximum.saturating_sub(self.kept.load(Ordering::Relaxed)) }
    }

    /// Keeps the slot of a step that is about to end.
    pub(crate) fn keep(&self) {
        self.kept.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns a kept slot.
    pub(crate) fn give_back(&self) {
        self.kept.fetch_sub(1, Ordering::Relaxed);
    }

    /// Lets no further step start.
    pub(crate) fn close(&self) {
        self.closed.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kept_slots_are_free_again_when_they_are_returned() {
        let slots = KeptSlots::new(2);
        slots.keep();
        slots.keep();
        assert_eq!(slots.left(), 0);
        slots.give_back();
        assert_eq!(slots.left(), 1);
        slots.close();
        assert_eq!(slots.left(), 0);
    }
}
