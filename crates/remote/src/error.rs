//! Errors of connections to machines and of operations on them.

use std::{fmt, io, time::Duration};

use tokio::time::Instant;

/// Name of the operation that opens a connection.
pub(crate) const CONNECT: &str = "connect";

/// Error of connecting to a machine or of an operation on it. Each variant contains the machine as
/// `user@host:port`.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The TCP connection failed.
    #[error("cannot connect to {target}: {source}")]
    Connect {
        /// The machine.
        target: String,
        /// Error of the system.
        source: io::Error,
    },
    /// The server showed another host key than the pinned one. It may be an attacker, so nothing was sent to
    /// it.
    #[error(
        "{target} has the host key {found}, but {expected} was expected; not logged in: either the machine was \
         replaced, or another server answers at its address"
    )]
    HostKeyMismatch {
        /// The machine.
        target: String,
        /// Fingerprint of the pinned key.
        expected: String,
        /// Fingerprint of the key that the server showed.
        found: String,
    },
    /// The server does not accept the key for this user.
    #[error(
        "{target} does not accept the key {identity}; check the user name, and that this key is among its authorized \
         keys"
    )]
    Authentication {
        /// The machine.
        target: String,
        /// Fingerprint of the offered key.
        identity: String,
    },
    /// The connection ended during an operation.
    #[error("the connection to {target} was closed while trying to {doing}")]
    Closed {
        /// The machine.
        target: String,
        /// Name of the operation.
        doing: &'static str,
    },
    /// The server refused an operation, or the SSH protocol failed.
    #[error("cannot {doing} on {target}: {source}")]
    Protocol {
        /// The machine.
        target: String,
        /// Name of the operation.
        doing: &'static str,
        /// Error of the SSH library.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// The deadline passed during an operation.
    #[error("timed out while trying to {doing} on {target}")]
    Deadline {
        /// The machine.
        target: String,
        /// Name of the operation.
        doing: &'static str,
    },
    /// The machine could not be reached before the deadline.
    #[error("{target} could not be reached within {} s; last error: {last}", .waited.as_secs())]
    Unreachable {
        /// The machine.
        target: String,
        /// Waiting time.
        waited: Duration,
        /// Error of the last attempt.
        last: Box<Error>,
    },
    /// The server could not open a forwarded connection.
    #[error("{target} could not connect to {to}: {reason}")]
    StreamRefused {
        /// Machine that was asked to connect.
        target: String,
        /// Destination as `host:port`.
        to: String,
        /// Reason given by the server.
        reason: String,
    },
    /// Files could not be written.
    #[error("cannot deliver files to {target}: {detail}")]
    Delivery {
        /// The machine.
        target: String,
        /// Message from the machine.
        detail: String,
    },
    /// A command exited with another status than 0.
    #[error("{doing} failed on {target} ({status}): {detail}")]
    Failed {
        /// The machine.
        target: String,
        /// Name of the operation.
        doing: String,
        status: crate::ExitStatus,
        /// Last lines of standard error, or of standard output if standard error is empty.
        detail: String,
    },
    /// The path cannot be written to.
    #[error("{path:?} is not an absolute path without `.` and `..`")]
    InvalidPath { path: String },
    /// The local terminal could not be used.
    #[error("cannot use the local terminal: {source}")]
    Terminal {
        /// Error of the system.
        source: io::Error,
    },
    /// The machine has accepted the TCP connection, but has not finished the login in time.
    #[error("{target} has accepted the connection, but the login has timed out")]
    SlowLogin {
        /// The machine.
        target: String,
    },
}

impl Error {
    /// Returns true if another attempt may succeed, for example because the machine is still booting or is
    /// restarting.
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Connect { .. }
                | Self::Closed { .. }
                | Self::Deadline { .. }
                | Self::StreamRefused { .. }
                | Self::SlowLogin { .. }
        )
    }

    /// Returns true if the machine was not reached and a later attempt may succeed.
    pub fn may_succeed_later(&self) -> bool {
        self.is_transient() || matches!(self, Self::Unreachable { last, .. } if last.is_transient())
    }

    /// Returns true if no connection was made, as behind a firewall.
    pub fn may_be_blocked(&self) -> bool {
        matches!(self.of_last_attempt(), Self::Connect { .. } | Self::Deadline { doing: CONNECT, .. })
    }

    /// Returns true if a connection was made, and the time ran out afterwards.
    pub fn is_slow(&self) -> bool {
        matches!(self.of_last_attempt(), Self::SlowLogin { .. } | Self::Deadline { .. })
            && !self.may_be_blocked()
    }

    fn of_last_attempt(&self) -> &Self {
        match self {
            Self::Unreachable { last, .. } => last.of_last_attempt(),
            other => other,
        }
    }

    /// Returns true if the machine refused the key.
    pub(crate) fn is_authentication(&self) -> bool {
        matches!(self, Self::Authentication { .. })
    }

    /// Returns true if the machine refused the key, also if a deadline ended the attempts.
    pub fn is_key_refused(&self) -> bool {
        self.is_authentication() || matches!(self, Self::Unreachable { last, .. } if last.is_authentication())
    }

    /// Converts an error of russh. Connection failures become [`Error::Closed`], everything else
    /// [`Error::Protocol`].
    pub(crate) fn from_russh(target: impl fmt::Display, doing: &'static str, source: russh::Error) -> Self {
        use russh::Error as Ssh;
        let target = target.to_string();
        match source {
            Ssh::HUP
            | Ssh::Disconnect
            | Ssh::SendError
            | Ssh::RecvError
            | Ssh::KeepaliveTimeout
            | Ssh::InactivityTimeout
            | Ssh::ConnectionTimeout
            | Ssh::Join(_)
            | Ssh::IO(_) => Self::Closed { target, doing },
            other => Self::Protocol { target, doing, source: Box::new(other) },
        }
    }
}

/// Runs `work` until it finishes or `deadline` passes.
pub(crate) async fn with_deadline<T>(
    deadline: Instant,
    target: impl fmt::Display,
    doing: &'static str,
    work: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    tokio::time::timeout_at(deadline, work)
        .await
        .unwrap_or_else(|_| Err(Error::Deadline { target: target.to_string(), doing }))
}
