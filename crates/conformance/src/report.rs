//! The report of a run.

use std::fmt::Write as _;

use serde::{Deserialize, Serialize};

use crate::behaviour;
use crate::finding::Finding;

/// The report of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Report {
    /// The server.
    pub server: Server,
    /// The results, in the order of the checks.
    pub checked: Vec<Checked>,
    /// Resources that could not be deleted; a later run with `--clean` can delete them.
    pub left: Vec<String>,
}

/// The server, and the account that was used.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Server {
    /// The version that listCapabilities returns.
    pub version: String,
    /// The zone's name.
    pub zone: String,
    /// The account's name.
    pub account: String,
    /// Set if the account is a root admin's.
    pub root_admin: bool,
    /// The number of commands that the account may call.
    pub commands: usize,
}

/// The result of one behaviour.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Checked {
    /// The behaviour's name.
    pub behaviour: String,
    /// The outcome.
    #[serde(flatten)]
    pub outcome: Outcome,
    /// The duration of the check.
    pub seconds: f64,
}

/// The outcome of a check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "result", rename_all = "lowercase")]
pub enum Outcome {
    /// The server behaves as described.
    Passed,
    /// The server behaves differently.
    Differs {
        /// The expected behaviour.
        expected: String,
        /// The observed behaviour.
        #[serde(rename = "came")]
        actual: String,
    },
    /// The behaviour could not be checked.
    Skipped {
        /// The reason.
        reason: String,
    },
}

impl From<Finding> for Outcome {
    fn from(finding: Finding) -> Self {
        match finding {
            Finding::Differs { expected, actual } => Self::Differs { expected, actual },
            Finding::Skipped(reason) => Self::Skipped { reason },
        }
    }
}

impl Outcome {
    /// The outcome as one word.
    pub const fn word(&self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Differs { .. } => "differs",
            Self::Skipped { .. } => "skipped",
        }
    }
}

impl Report {
    /// The numbers of behaviours that passed, differ and were skipped.
    pub fn counts(&self) -> (usize, usize, usize) {
        let of = |word| self.checked.iter().filter(|checked| checked.outcome.word() == word).count();
        (of("passed"), of("differs"), of("skipped"))
    }

    /// Returns true if nothing differs and nothing is left behind.
    pub fn is_fine(&self) -> bool {
        self.counts().1 == 0 && self.left.is_empty()
    }

    /// Returns the number of results whose behaviours this version does not know. Earlier versions had other names.
    pub fn unknown_behaviours(&self) -> usize {
        let is_known = |checked: &&Checked| behaviour::all().any(|known| known.name == checked.behaviour);
        self.checked.len() - self.checked.iter().filter(is_known).count()
    }

    fn of(&self, behaviour: &str) -> Option<&Outcome> {
        let checked = self.checked.iter().find(|checked| checked.behaviour == behaviour);
        checked.map(|checked| &checked.outcome)
    }
}

/// Renders all behaviours as a Markdown page, with a column of results for each report.
pub fn markdown(reports: &[(String, Report)]) -> String {
    let mut page = String::from(
        "# Behaviours of CloudStack\n\n\
         All behaviours that the conformance suite checks, with their sources and results. Written by \
         `conformance --markdown`; [conformance-suite.md](conformance-suite.md) shows how to run it.\n",
    );
    if !reports.is_empty() {
        page.push('\n');
    }
    for (label, report) in reports {
        let (passed, differs, skipped) = report.counts();
        let _ = writeln!(page, "- {label}: {passed} passed, {differs} differ, {skipped} skipped");
    }
    let mut subject = "";
    for behaviour in behaviour::all() {
        if behaviour.subject() != subject {
            subject = behaviour.subject();
            let heading = subject.replace('-', " ");
            let columns: String = reports.iter().map(|(label, _)| format!(" {label} |")).collect();
            let rules = " --- |".repeat(reports.len());
            let _ = write!(page, "\n## {heading}\n\n| behaviour | source |{columns}\n| --- | --- |{rules}\n");
        }
        let results: String = reports
            .iter()
            .map(|(_, report)| match report.of(behaviour.name) {
                Some(Outcome::Skipped { reason }) => format!(" skipped: {} |", cell(reason)),
                Some(outcome) => format!(" {} |", outcome.word()),
                None => " not run |".to_owned(),
            })
            .collect();
        let _ = writeln!(
            page,
            "| {} | {} |{results}",
            cell(behaviour.description),
            cell(&behaviour.source.to_string())
        );
    }
    page
}

/// Escapes the text of a table cell.
fn cell(text: &str) -> String {
    text.replace('|', "\\|").replace('\n', " ")
}
