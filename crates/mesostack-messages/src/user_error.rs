//! Errors that say what failed, and what to do next.

use std::error::Error;

use miette::Diagnostic;

/// An error with advice.
#[derive(Debug, thiserror::Error, Diagnostic)]
#[error("{message}")]
pub struct UserError {
    message: String,
    #[help]
    help: Option<String>,
    #[source]
    source: Option<Box<dyn Error + Send + Sync>>,
}

impl UserError {
    /// Makes an error with advice.
    pub fn new(message: impl Into<String>, help: impl Into<String>) -> Self {
        Self { message: message.into(), help: Some(help.into()), source: None }
    }

    /// Adds the cause.
    pub fn caused_by(self, source: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        Self { source: Some(source.into()), ..self }
    }
}

/// Adds a description of the failed action to an error.
pub trait ErrorContext<T> {
    /// The text describes a failure: "could not read …".
    ///
    /// # Errors
    /// The error, as the cause of the description.
    fn context(self, message: impl Into<String>) -> miette::Result<T>;
}

impl<T, E: Into<Box<dyn Error + Send + Sync>>> ErrorContext<T> for Result<T, E> {
    fn context(self, message: impl Into<String>) -> miette::Result<T> {
        self.map_err(|error| {
            UserError { message: message.into(), help: None, source: Some(error.into()) }.into()
        })
    }
}
