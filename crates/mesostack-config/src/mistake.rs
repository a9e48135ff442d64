//! Errors and warnings about a file, with the lines they are about.

use std::{fmt, io, ops::Range, path::PathBuf};

use miette::{Diagnostic, NamedSource, SourceCode, SourceSpan};

/// The most problems or warnings of a file that are shown.
pub(super) const MAX_SHOWN: usize = 20;
/// The longest line of a file whose lines are shown with the problems, in bytes.
const MAX_SHOWN_LINE: usize = 8192;

/// The reason why a file cannot be used.
#[derive(Debug, thiserror::Error, Diagnostic)]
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
    pub fn problems(&self) -> &[Mistake] {
        match self {
            Self::Unreadable { .. } => &[],
            Self::Invalid(invalid) => &invalid.problems,
        }
    }
}

/// A file with all problems of its contents.
#[derive(Debug)]
pub struct Invalid {
    pub(super) name: String,
    pub(super) source: NamedSource<String>,
    /// Sorted by line.
    pub(super) problems: Vec<Mistake>,
}

impl Invalid {
    /// Lists all problems, sorted by line.
    pub fn problems(&self) -> &[Mistake] {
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

impl Diagnostic for Invalid {
    fn code<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        Some(Box::new("mesostack::spec::invalid"))
    }

    fn help<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        let more = self.problems.len().checked_sub(MAX_SHOWN).filter(|more| *more > 0)?;
        Some(Box::new(format!("the first {MAX_SHOWN} are shown, and {more} are not")))
    }

    fn source_code(&self) -> Option<&dyn SourceCode> {
        let fits = self.source.inner().lines().all(|line| line.len() <= MAX_SHOWN_LINE);
        fits.then_some(&self.source as &dyn SourceCode)
    }

    fn related<'a>(&'a self) -> Option<Box<dyn Iterator<Item = &'a dyn Diagnostic> + 'a>> {
        Some(Box::new(self.problems.iter().take(MAX_SHOWN).map(|problem| problem as &dyn Diagnostic)))
    }
}

/// A problem of a file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Diagnostic)]
#[error("{message}")]
pub struct Mistake {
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

impl Mistake {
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
