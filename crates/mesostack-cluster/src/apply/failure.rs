//! The result of a run that did not finish.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    fmt,
};

use mesostack_messages::counted;
use miette::Diagnostic;
use serde::{Serialize, Serializer};

use crate::{
    engine::{DetachedJob, StepError, refusal_advice},
    state::join_first_few,
};

/// A failed step.
#[derive(Debug, thiserror::Error, Diagnostic, Serialize)]
#[error("{step}: {error}")]
pub struct Failure {
    /// The step.
    pub step: String,
    /// The reason.
    #[serde(serialize_with = "as_text")]
    pub error: StepError,
}

impl Failure {
    /// Returns true if a node did not answer, as behind a firewall.
    pub fn may_be_blocked(&self) -> bool {
        matches!(&self.error, StepError::Node(error) if error.may_be_blocked())
    }

    /// Returns the cause of a refusal by the cloud, with the next step.
    pub fn advice(&self) -> Option<String> {
        match &self.error {
            StepError::Cloud(error) => refusal_advice(error),
            StepError::NotReinstalled { source, .. } => refusal_advice(source),
            StepError::NoHostForMaster { .. } => Some(
                "`anti_affinity = \"non-strict\"` in [cluster] lets masters share a host, but those masters fail together \
                 if the host fails. Add that setting, choose a smaller `master_offering`, or ask the cloud's administrator for \
                 room on more hosts. The cloud gives the same answer if the network's router has failed"
                    .to_owned(),
            ),
            _ => None,
        }
    }

    /// Returns true if the step can succeed later without a change: a wait has ended too early, or the cloud gave no answer.
    fn is_temporary(&self) -> bool {
        match &self.error {
            StepError::Cloud(error) => matches!(error.code(), None | Some(429 | 503 | 536)),
            error => matches!(error, StepError::Timeout { .. } | StepError::Unknown { .. }),
        }
    }

    /// Returns the job that the step no longer waits for, if it failed for that reason.
    fn detached_job(&self) -> Option<DetachedJob> {
        match &self.error {
            StepError::Cloud(cloudstack::Error::Deadline { command, job, .. }) => {
                Some(DetachedJob { step: self.step.clone(), command: command.clone(), job: job.to_string() })
            }
            _ => None,
        }
    }
}

fn as_text<S: Serializer>(error: &StepError, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(error)
}

/// A node that is missing or does not work because a step failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MissingNode {
    /// The node's machine.
    pub node: String,
    /// The first failure.
    pub why: String,
}

/// A run that did not finish. Finished steps stay done, and the next run continues from there.
#[derive(Debug, Default, Serialize)]
pub struct Unfinished {
    /// Steps that failed.
    pub failures: Vec<Failure>,
    /// Nodes that are missing because of the failures.
    pub missing: Vec<MissingNode>,
    /// Jobs that go on in the cloud. The next run waits for them, and finds what they create.
    pub detached: Vec<DetachedJob>,
    /// The number of steps that succeeded.
    pub done: usize,
    /// The number of steps that did not start or did not end.
    pub left: usize,
    /// True if the caller stopped the run.
    pub interrupted: bool,
    /// True if the run was stopped by its deadline.
    pub deadline_passed: bool,
    /// The index of each missing node's first failure in `failures`, by host name.
    #[serde(skip)]
    pub(super) first_failures: BTreeMap<String, usize>,
}

impl Unfinished {
    /// Returns the first error because of which a node is missing.
    pub fn error_of(&self, host_name: &str) -> Option<&StepError> {
        let index = *self.first_failures.get(host_name)?;
        self.failures.get(index).map(|failure| &failure.error)
    }

    /// Adds a failed step, with its job and the nodes that are missing because of it. `host_name` is the step's node.
    pub(super) fn add_failure(&mut self, host_name: Option<&str>, failure: Failure) {
        let lacking = match (&failure.error, host_name) {
            (StepError::Unhealthy { lacking, .. }, _) => lacking.clone(),
            (_, Some(name)) => vec![(name.to_owned(), failure.to_string())],
            (_, None) => Vec::new(),
        };
        for (node, why) in lacking {
            if let Entry::Vacant(first_failure) = self.first_failures.entry(node.clone()) {
                first_failure.insert(self.failures.len());
                self.missing.push(MissingNode { node, why });
            }
        }
        self.detached.extend(failure.detached_job());
        self.failures.push(failure);
    }

    /// Returns true if the help says that the same command continues the run.
    pub fn advises_same_command(&self) -> bool {
        let has_advice = self.failures.iter().any(|failure| failure.advice().is_some());
        !has_advice && (self.deadline_passed || self.failures.iter().all(Failure::is_temporary))
    }

    /// Returns the advice for the resource limit that has stopped the run, if a limit has.
    pub fn limit_advice(&self) -> Option<String> {
        let is_limit =
            |failure: &&Failure| matches!(&failure.error, StepError::Cloud(error) if error.is_limit());
        self.failures.iter().find(is_limit)?.advice()
    }
}

impl fmt::Display for Unfinished {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { failures, missing, detached, done, left, interrupted, deadline_passed, .. } = self;
        if *deadline_passed {
            f.write_str("the deadline has passed: ")?;
        } else if *interrupted {
            f.write_str("interrupted: ")?;
        }
        write!(f, "{} done, {left} left", counted(done, "step"))?;
        match failures.len() {
            0 => {}
            1 => f.write_str(", one failed")?,
            many => write!(f, ", {many} failed")?,
        }
        if !missing.is_empty() {
            write!(f, "; without {}", join_first_few(missing.iter().map(|missing| &missing.node)))?;
        }
        if !detached.is_empty() {
            write!(f, "; still under way in the cloud: {}", join_first_few(detached))?;
        }
        Ok(())
    }
}

impl std::error::Error for Unfinished {}

impl Diagnostic for Unfinished {
    fn code<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        Some(Box::new("mesostack::cluster::apply"))
    }

    fn help<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        let causes = self.failures.iter().filter_map(Failure::advice).collect::<BTreeSet<_>>();
        let next = if !causes.is_empty() {
            format!("{}; then run the command again", Vec::from_iter(causes).join(". Also, "))
        } else if self.deadline_passed {
            "run the same command again to continue, with a longer --deadline or without a deadline"
                .to_owned()
        } else if self.failures.iter().all(Failure::is_temporary) {
            "the same command continues from here".to_owned()
        } else {
            "remove the cause that each failed step names; then run the command again".to_owned()
        };
        Some(Box::new(format!("{next}. Finished steps stay done")))
    }

    fn related<'a>(&'a self) -> Option<Box<dyn Iterator<Item = &'a dyn Diagnostic> + 'a>> {
        let failures = self.failures.iter().map(|failure| -> &dyn Diagnostic { failure });
        (!self.failures.is_empty()).then(|| Box::new(failures) as Box<_>)
    }
}
