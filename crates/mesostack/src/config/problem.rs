//! Errors and warnings about a file, with the lines they are about.

use std::{fmt, io, ops::Range, path::PathBuf};

use miette::{Diagnostic, NamedSource, SourceSpan};

/// The reason why a file cannot be used.
#[derive(Debug, thiserror::Error, Diagnostic)]
#[non_exhaustive]
pub enum Error {
    /// The file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    #[diagnostic(
        code(mesostack::spec::unreadable),
        help("name another file with --file, or write one with `mesostack init`")
    )]
    Unreadable {
        /// Path of the file.
        path: PathBuf,
        /// Error of the operating system.
        source: io::Error,
    },
    /// The contents of the file are wrong.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Invalid(Box<Invalid>),
}

impl Error {
    /// Lists the problems of the contents. The list is empty if the file could not be read.
    pub fn problems(&self) -> &[Problem] {
        match self {
            Self::Unreadable { .. } => &[],
            Self::Invalid(invalid) => &invalid.problems,
        }
    }
}

/// A file with all problems of its contents.
#[derive(Debug, Diagnostic)]
#[diagnostic(code(mesostack::spec::invalid))]
pub struct Invalid {
    pub(super) name: String,
    #[source_code]
    pub(super) source: NamedSource<String>,
    /// Sorted by line.
    #[related]
    pub(super) problems: Vec<Problem>,
}

impl Invalid {
    /// Lists all problems, sorted by line.
    pub fn problems(&self) -> &[Problem] {
        &self.problems
    }
}

impl fmt::Display for Invalid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.problems.as_slice() {
            [only] => write!(f, "{} cannot be used: {}", self.name, only.message),
            many => write!(f, "{} cannot be used: {} problems", self.name, many.len()),
        }
    }
}

impl std::error::Error for Invalid {}

/// A problem of a file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Diagnostic)]
#[error("{message}")]
pub struct Problem {
    /// Description of the problem.
    pub message: String,
    /// Bytes of the file that are underlined.
    #[label("{label}")]
    pub span: SourceSpan,
    /// Text below the underlined bytes.
    pub label: String,
    /// Advice for the user.
    #[help]
    pub help: Option<String>,
}

impl Problem {
    /// Makes a problem with the text at `span`.
    pub fn new(span: Range<usize>, message: impl Into<String>) -> Self {
        Self { message: message.into(), span: span.into(), label: "here".to_owned(), help: None }
    }

    /// Replaces the text "here" below the underlined bytes.
    #[must_use]
    pub fn label(self, label: impl Into<String>) -> Self {
        Self { label: label.into(), ..self }
    }

    /// Adds advice for the user.
    #[must_use]
    pub fn help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }
}

/// A warning about a file that can be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// Text of the warning.
    pub message: String,
    /// Name of the file, and the line, from 1.
    pub location: (String, usize),
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.location.0, self.location.1, self.message)
    }
}
