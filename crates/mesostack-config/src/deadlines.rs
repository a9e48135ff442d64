//! The section `[deadlines]`: how long steps may take.

use std::time::Duration;

use super::section::{Section, defaults};

/// The longest deadline. CloudStack deletes the records of finished jobs after a day.
const LONGEST: Duration = Duration::from_secs(24 * 60 * 60);

/// Time limits. After its limit a step fails; its job in the cloud goes on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deadlines {
    /// For a job that only writes records: a rule, an address, a tag, a virtual machine that is not started.
    pub record: Duration,
    /// For the start or the end of a virtual machine.
    pub machine: Duration,
    /// For the start of the virtual router, and for the deletion of the network.
    pub network: Duration,
    /// From the start of a virtual machine until its node is set up.
    pub set_up: Duration,
    /// From the set-up of the last node until the cluster is healthy.
    pub health: Duration,
    /// From the request to drain an agent until its virtual machine is destroyed, even if tasks still run on it.
    pub drain: Duration,
}

impl Deadlines {
    pub(super) fn read(mut keys: Section<'_, '_>) -> Self {
        let mut minutes = |key, default: u64| keys.duration(key, LONGEST, Duration::from_secs(default * 60));
        let deadlines = Self {
            record: minutes("record", 3),
            machine: minutes("machine", 15),
            network: minutes("network", 15),
            set_up: minutes("set_up", 10),
            health: minutes("health", 5),
            drain: minutes("drain", 5),
        };
        keys.reject_unknown_keys();
        deadlines
    }
}

impl Default for Deadlines {
    fn default() -> Self {
        defaults(Self::read)
    }
}
