//! Errors while reading the cluster's state from the cloud.

use miette::Diagnostic;

use crate::engine::KEYS_ADVICE;

/// An error while reading the cluster's state from the cloud.
#[derive(Debug, thiserror::Error, Diagnostic)]
pub enum Error {
    /// The cloud rejects the API keys.
    #[error("the cloud rejects the API keys: {0}")]
    #[diagnostic(code(mesostack::cluster::keys), help("{}", KEYS_ADVICE))]
    KeysRejected(#[source] cloudstack::Error),
    /// A list call failed.
    #[error("could not read the cluster's state from the cloud: {0}")]
    #[diagnostic(code(mesostack::cluster::look))]
    ListFailed(#[source] cloudstack::Error),
    /// Two networks have the cluster's tag.
    #[error("two networks have the tag of cluster {cluster}: {first} and {second}")]
    #[diagnostic(
        code(mesostack::cluster::twice),
        help("delete the one that has no machines, or remove its tag mesostack.cluster")
    )]
    DuplicateNetworks { cluster: String, first: cloudstack::Id, second: cloudstack::Id },
}

impl From<cloudstack::Error> for Error {
    fn from(error: cloudstack::Error) -> Self {
        if error.is_unauthorized() && !error.is_command_denied() {
            Self::KeysRejected(error)
        } else {
            Self::ListFailed(error)
        }
    }
}
