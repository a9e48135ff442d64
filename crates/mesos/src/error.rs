//! Errors of requests. They name the daemon, the request and the reply.

use std::fmt;
use std::io;

use crate::Address;

/// Type of a daemon.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Service {
    /// A ZooKeeper server.
    ZooKeeper,
    /// A Mesos master.
    Master,
    /// A Mesos agent.
    Agent,
    /// A Marathon instance.
    Marathon,
}

impl fmt::Display for Service {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::ZooKeeper => "ZooKeeper",
            Self::Master => "the Mesos master",
            Self::Agent => "the Mesos agent",
            Self::Marathon => "Marathon",
        })
    }
}

/// The daemon that a request was sent to.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Peer {
    /// Type of the daemon.
    pub service: Service,
    /// Address of the daemon.
    pub address: Address,
}

impl fmt::Display for Peer {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} at {}", self.service, self.address)
    }
}

/// Error of a request.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Failed connection: the daemon does not run, or is not reachable from here.
    #[error("cannot connect to {peer} for {question}")]
    Connect {
        /// The daemon.
        peer: Peer,
        /// The request.
        question: String,
        /// Cause.
        #[source]
        source: io::Error,
    },
    /// No complete reply before the deadline.
    #[error("{peer} did not answer {question} in time")]
    Deadline {
        /// The daemon.
        peer: Peer,
        /// The request.
        question: String,
    },
    /// Broken connection, or a reply that is not in the daemon's protocol.
    #[error("the connection to {peer} broke during {question}")]
    Broken {
        /// The daemon.
        peer: Peer,
        /// The request.
        question: String,
        /// Cause.
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// HTTP status other than the expected ones.
    #[error("{peer} answered {question} with status {status}: {text}")]
    Status {
        /// The daemon.
        peer: Peer,
        /// The request.
        question: String,
        /// HTTP status.
        status: u16,
        /// Start of the reply's body. For refused credentials, what was refused and what to do.
        text: String,
    },
    /// Reply that cannot be decoded.
    #[error("the reply of {peer} to {question} cannot be decoded: {reason}; it starts with \"{text}\"")]
    Unreadable {
        /// The daemon.
        peer: Peer,
        /// The request.
        question: String,
        /// Problem with the reply.
        reason: String,
        /// Start of the reply's body.
        text: String,
    },
}

impl Error {
    /// Returns true when the connection failed: the daemon does not run, or is not reachable.
    pub fn is_unreachable(&self) -> bool {
        matches!(self, Self::Connect { .. })
    }

    /// Returns true when the daemon refused the credentials. They are missing or wrong (status 401), or their user may
    /// not do this (status 403).
    pub fn is_unauthorized(&self) -> bool {
        matches!(self, Self::Status { status: 401 | 403, .. })
    }

    /// Returns the daemon's reason if the daemon has refused the request itself, and has therefore changed nothing.
    pub fn refusal(&self) -> Option<&str> {
        match self {
            Self::Status { status: 400..500, text, .. } => Some(text),
            _ => None,
        }
    }
}

/// Returns the start of a reply as one line, for errors.
pub(crate) fn excerpt(bytes: &[u8]) -> String {
    const LONGEST: usize = 160;
    let text = String::from_utf8_lossy(bytes.get(..4 * LONGEST).unwrap_or(bytes)).into_owned();
    let mut line: String =
        text.trim().chars().map(|c| if c.is_control() { ' ' } else { c }).take(LONGEST).collect();
    if text.trim().chars().count() > LONGEST {
        line.push('…');
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn an_excerpt_is_one_short_line(bytes in proptest::collection::vec(any::<u8>(), 0..2000)) {
            let line = excerpt(&bytes);
            prop_assert!(line.chars().count() <= 161);
            prop_assert!(!line.contains(|c: char| c.is_control()));
        }
    }
}
