//! Moves of Marathon's tasks from agents that leave. The functions here change nothing; `steps/agents/` carries their decisions out.
//!
//! An agent is deactivated, its applications get more instances, and the old tasks are killed when the new ones are ready.

mod applications;
mod departure;
mod forecast;
mod jobs;
mod mover;
mod room;
mod routed_ports;
mod spread;
#[cfg(test)]
mod tests;

pub use self::{
    departure::{Capacity, MayLeave, Way, other_frameworks_resources},
    forecast::{InstanceLoss, LossCause},
    jobs::settled_load,
    spread::crowded_applications,
};
pub(super) use self::{
    forecast::{Layout, empty_copy, take_back},
    jobs::{JobProgress, JobWait, Jobs, RunningJob, job_timeout_text, settled_workloads},
    mover::{Departure, MoveFailure, Mover},
    room::{address_of, largest_first},
    routed_ports::PortAnswer,
    spread::Crowded,
};
