//! The section `[parallel]`: how many steps run at the same time.
//!
//! By default, 150 jobs of virtual machines run at a time, since CloudStack works on 125 jobs by default.

use super::section::{Section, defaults};

const MAX: u16 = 1000;

/// Numbers of steps that run at the same time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parallel {
    /// Jobs of virtual machines. Deployments start with a few and get more while they succeed.
    pub machines: u16,
    /// Nodes that are set up.
    pub nodes: u16,
}

impl Parallel {
    pub(super) fn read(mut keys: Section<'_, '_>) -> Self {
        let parallel = Self {
            // A stock CloudStack works on 125 jobs at a time (half of its 250 database connections). A few more keep it busy
            // until the end of a job is noticed. Many more would only wait in its queue, against their deadlines.
            machines: keys.number("machines", 1..=MAX, 150),
            // A node costs a connection and a key exchange, and is set up faster than a virtual machine starts.
            nodes: keys.number("nodes", 1..=MAX, 128),
        };
        keys.reject_unknown_keys();
        parallel
    }
}

impl Default for Parallel {
    fn default() -> Self {
        defaults(Self::read)
    }
}
