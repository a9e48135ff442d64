//! Journals of runs, their timelines, and time estimates for the next run.
//!
//! A [`JournalWriter`] appends the events of a run to a journal. [`Journals`] keeps the journals of a cluster's last runs. The other
//! modules are pure: they read a [`RecordedRun`] from a journal, find its critical path and draw it.
//!
//! No command depends on a journal. Without journals there are no timelines, and estimates are less exact.

mod critical;
mod estimate;
mod html;
mod journal_writer;
mod journals;
mod layout;
mod recorded_run;
mod summary;
mod svg;

pub use self::{
    critical::PathReason,
    estimate::{Estimate, RoughDuration, StepDurations, StepRemaining, remaining_time},
    html::html,
    journal_writer::JournalWriter,
    journals::Journals,
    recorded_run::{Ended, Job, RecordedRun, Step, StepEnd, Wait},
    summary::{Kind, Summary},
    svg::svg,
};
