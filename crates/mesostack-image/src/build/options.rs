//! Options of a build, and what happens after a failure.

use std::{path::PathBuf, sync::Arc, time::Duration};

use async_trait::async_trait;
use jiff::Timestamp;

use super::temporary::BuildId;
use crate::error::Error;

/// Options of a build.
#[derive(Clone, Debug)]
pub struct Options {
    /// Time limit of the build; an hour by default. After that time, leftovers of the build count as
    /// abandoned.
    pub lifetime: Duration,
    /// Handling of the created resources when the build fails.
    pub on_error: OnError,
    /// Directory for the SSH key of a kept machine.
    pub key_directory: PathBuf,
    /// Person and host that run the build, as shown to others: `user@host`.
    pub holder: String,
    pub build: BuildId,
    /// Start time, by this machine's clock.
    pub began: Timestamp,
}

impl Options {
    /// Default options for a build that starts now.
    pub fn new(holder: impl Into<String>) -> Self {
        let now = Timestamp::now();
        Self {
            lifetime: Duration::from_secs(3600),
            on_error: OnError::Cleanup,
            key_directory: PathBuf::from("."),
            holder: holder.into(),
            build: BuildId::random(),
            // Whole seconds are precise enough for readers.
            began: Timestamp::from_second(now.as_second()).unwrap_or(now),
        }
    }
}

/// Handling of the created resources when a build fails.
#[derive(Clone, Debug)]
pub enum OnError {
    /// Remove them.
    Cleanup,
    /// Keep them, and report how to log in to the machine.
    Keep,
    /// Ask the operator. A cancelled build is always cleaned up.
    Ask(Arc<dyn AskOperator>),
}

/// Asks the operator.
#[async_trait]
pub trait AskOperator: Send + Sync + std::fmt::Debug {
    /// Returns true to keep the resources of a failed build for examination.
    async fn keep(&self, failure: &Error) -> bool;
}
