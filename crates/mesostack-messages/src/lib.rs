//! The parts of what mesostack tells its users: the events of a run, its waits, errors with advice, counted nouns, times and drawings.
//!
//! This crate prints nothing, and knows neither mesostack.toml nor nodes. Of CloudStack it knows only the events of jobs.

mod counted;
pub mod drawing;
pub mod events;
mod time_text;
mod user_error;
pub mod wait;

pub use self::{
    counted::{counted, first_few},
    time_text::time_text,
    user_error::{ErrorContext, UserError},
};
