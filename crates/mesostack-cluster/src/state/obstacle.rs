//! Problems that prevent a plan.

use mesostack_config::{Error, Mistake, Source};
use serde::Serialize;

/// A problem that has to be solved before a plan can be applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Obstacle {
    /// Configuration key that causes the problem, such as `cloud.zone`.
    pub path: String,
    pub message: String,
    /// Advice for solving it.
    pub help: Option<String>,
    /// True if a limit of the account or of the zone is the problem.
    #[serde(skip)]
    pub is_limit: bool,
}

impl Obstacle {
    pub fn new(path: &str, message: impl Into<String>) -> Self {
        Self { path: path.to_owned(), message: message.into(), help: None, is_limit: false }
    }

    pub fn with_help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }

    /// Returns the message and the advice as one text.
    pub fn with_its_help(&self) -> String {
        match &self.help {
            Some(help) => format!("{}; {help}", self.message),
            None => self.message.clone(),
        }
    }

    pub(crate) fn about_limit(self) -> Self {
        Self { is_limit: true, ..self }
    }

    /// Adds the line in the file.
    pub fn to_problem(&self, source: &Source) -> Mistake {
        let problem = source.problem(&self.path, &self.message);
        match &self.help {
            Some(help) => problem.help(help),
            None => problem,
        }
    }
}

/// Combines the obstacles into an error that shows the lines in the file; none if the list is empty.
pub fn obstacles_error(obstacles: &[Obstacle], source: &Source) -> Option<Error> {
    let problems = obstacles.iter().map(|obstacle| obstacle.to_problem(source)).collect::<Vec<_>>();
    (!problems.is_empty()).then(|| source.report(problems))
}
