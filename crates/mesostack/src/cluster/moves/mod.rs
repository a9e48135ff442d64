//! Moves of Marathon's tasks from agents that leave. The functions here are pure; `steps/agents/move_tasks.rs` carries them out.
//!
//! An agent is deactivated, its applications get more instances, and the old tasks are killed when the new ones are ready.

mod applications;
mod constraints;
mod forecast;
mod mover;
mod room;
#[cfg(test)]
mod tests;

pub use self::forecast::{InstanceLoss, LossCause};
pub(super) use self::{
    forecast::{empty_copy, forecast, take_back},
    mover::{Departure, MoveFailure, Mover},
    room::{address_of, without_marathon},
};
