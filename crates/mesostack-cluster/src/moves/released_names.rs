//! The released form of the search for crowded applications.

use mesostack_node::{Workloads, placement::Details};

use super::spread::{Crowded, crowded_under};

/// Works like [`crowded_applications`](super::crowded_applications), with the default settings of Mesos and Marathon.
pub fn crowded(workloads: &Workloads) -> Vec<Crowded> {
    crowded_under(Details::default().default_rules(), workloads)
}
