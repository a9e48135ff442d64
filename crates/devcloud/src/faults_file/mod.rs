//! Reads the fault file of a simulated zone (`mesostack zone up --faults`): latencies, limits and faults.
//! Problems are reported with their position in the text.

mod read;
mod rules;
#[cfg(test)]
mod tests;

use std::ops::Range;

use crate::{
    config::{Delays, Limits, Storage, Throttle},
    driver::{Capacity, Latencies},
    fault_rules::Faults,
    latency::ApiLatencies,
};

/// Contents of a fault file.
#[derive(Clone, Debug, PartialEq)]
pub struct FaultsFile {
    /// Text of the file.
    pub text: String,
    /// Duration of the driver's operations.
    pub latencies: Latencies,
    /// Duration of calls and jobs.
    pub pace: ApiLatencies,
    /// Capacity of the hosts.
    pub capacity: Capacity,
    /// Limits of an account; CloudStack's defaults if the file has none.
    pub limits: Limits,
    /// Limit on the calls of an account.
    pub throttle: Option<Throttle>,
    /// Delays of background tasks.
    pub delays: Delays,
    /// Faults to inject, and the seed of all random numbers.
    pub faults: Faults,
}

/// Problem in a fault file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct FileProblem {
    /// Description of the problem.
    pub message: String,
    /// Position in the text, in bytes.
    pub span: Range<usize>,
    /// Suggested correction.
    pub help: Option<String>,
}

impl FaultsFile {
    /// Parses the text of a fault file.
    ///
    /// # Errors
    /// Returns all problems. If the text is not valid TOML or a value has the wrong type, returns only the
    /// first one.
    pub fn parse(text: &str) -> Result<Self, Vec<FileProblem>> {
        read::read(text)
    }

    /// Returns the table `[storage]` of the text. A field for the table would break callers' literals of this struct.
    pub(crate) fn storage(&self) -> Storage {
        read::storage(&self.text)
    }
}

impl FileProblem {
    fn new(span: Range<usize>, message: impl Into<String>) -> Self {
        Self { message: message.into(), span, help: None }
    }

    fn help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }
}
