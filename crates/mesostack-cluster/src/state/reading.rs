//! The state of a list that only some commands read.

/// A part of [`Observed`](super::Observed) that is read on demand. A list that was not read differs from an empty list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reading<T> {
    /// The command has not asked, or the call has failed.
    #[default]
    NotRead,
    /// The account's role lacks the API command.
    Forbidden,
    Known(T),
}

impl<T> Reading<T> {
    /// Returns the cloud's answer, if there is one.
    pub fn known(&self) -> Option<&T> {
        match self {
            Self::Known(value) => Some(value),
            Self::NotRead | Self::Forbidden => None,
        }
    }
}
