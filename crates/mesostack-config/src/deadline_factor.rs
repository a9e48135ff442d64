//! The factor by which users of slow clouds lengthen all time limits.
//!
//! The factor belongs to the process, since commands have time limits before they read a file, or have no file.
//! No digest and no saved plan depends on the factor.

use std::{sync::OnceLock, time::Duration};

static FACTOR: OnceLock<DeadlineFactor> = OnceLock::new();

/// A whole number from 1 to [`Self::MAX`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeadlineFactor(u32);

impl DeadlineFactor {
    pub const MAX: u32 = 100;

    /// Reads a factor. Returns `None` for any other text.
    pub fn parse(text: &str) -> Option<Self> {
        text.parse().ok().filter(|number| (1..=Self::MAX).contains(number)).map(Self)
    }

    /// Sets the factor of the process. Later calls change nothing.
    pub fn install(self) {
        FACTOR.get_or_init(|| self);
    }
}

/// Returns the factor of the process, which is 1 by default.
pub fn deadline_factor() -> u32 {
    FACTOR.get().map_or(1, |factor| factor.0)
}

/// Multiplies a time limit for the cloud or for a node by the factor of the process.
pub fn lengthened(limit: Duration) -> Duration {
    limit.saturating_mul(deadline_factor())
}

/// Next step after a machine has accepted a connection, and has not answered in time.
pub const SLOW_MACHINE_HELP: &str = "the machine is reachable, but may be overloaded. The variable MESOSTACK_DEADLINE_FACTOR=10 makes mesostack wait ten times as long";
