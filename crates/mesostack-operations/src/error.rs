//! Errors of operations. They are parts of a [`Report`], which also carries those of the modules that an operation calls.

use std::error::Error;

use mesostack_cluster::Observed;
use miette::{Diagnostic, Report};

/// The user stopped the command.
#[derive(Debug, thiserror::Error, Diagnostic)]
#[error("interrupted")]
pub struct Interrupted {
    #[help]
    advice: &'static str,
    advises_same_command: bool,
    /// Error of the interrupted command.
    source: Option<Box<dyn Error + Send + Sync>>,
}

impl Default for Interrupted {
    fn default() -> Self {
        Self { advice: "run the same command again to continue", advises_same_command: true, source: None }
    }
}

impl Interrupted {
    /// Says what the next run does.
    pub fn with_advice(advice: &'static str) -> Self {
        Self { advice, advises_same_command: false, source: None }
    }

    /// Returns true if the help says that the same command continues the run.
    pub fn advises_same_command(&self) -> bool {
        self.advises_same_command
    }

    /// Makes the interruption the main error, with the command's own error as its cause.
    pub fn with_cause(complaint: Report) -> Self {
        match complaint.downcast::<Self>() {
            Ok(interrupted) => interrupted,
            Err(complaint) => Self { source: Some(complaint.into()), ..Self::default() },
        }
    }
}

/// The deadline passed while the command was reading from the cloud.
#[derive(Debug, thiserror::Error, Diagnostic)]
#[error("stopped: the deadline has passed")]
#[diagnostic(help(
    "check that the cloud can be reached from here; --deadline 10m waits longer, --verbose shows details"
))]
pub struct DeadlinePassed;

/// The command needs virtual machines that run.
#[derive(Debug, PartialEq, Eq, thiserror::Error, Diagnostic)]
#[error("this zone's virtual machines are simulated: there is nothing to connect to")]
#[diagnostic(help(
    "`mesostack plan`, `output` and `apply --only infrastructure` work here; `mesostack zone up` without `--simulator` starts a \
     zone with real ones"
))]
pub struct SimulatedMachines;

/// Checks that the cluster's virtual machines are real, before the first connection to one of their addresses.
///
/// # Errors
/// The zone simulates them.
pub fn check_machines_are_real(observed: &Observed) -> Result<(), SimulatedMachines> {
    if observed.is_simulated { Err(SimulatedMachines) } else { Ok(()) }
}
