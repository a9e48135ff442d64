//! Errors of calls, grouped by what the caller has to do about them.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::command::Effect;
use crate::id::{Id, JobId};

/// Error of a call.
///
/// After a failed write, check [`Error::is_outcome_unknown`]. When it is true, the write may have been executed: list the
/// resource before you send the write again.
///
/// ```no_run
/// # async fn example(client: &cloudstack::Client) -> Result<(), cloudstack::Error> {
/// use cloudstack::resource::{AssociateIpAddress, ListPublicIpAddresses};
///
/// match client.start(&AssociateIpAddress::new().network_id("network id")).await {
///     Ok(started) => println!("started job {}", started.job),
///     Err(error) if error.is_outcome_unknown() => {
///         let addresses = client.list(&ListPublicIpAddresses::new().associated_network_id("network id")).await?;
///         println!("the network has {} addresses now", addresses.len());
///     }
///     Err(error) if error.is_limit() => println!("the account's limit is reached: {error}"),
///     Err(error) => return Err(error),
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Refusal by the server, or a failure that it reported.
    #[error("{0}")]
    Api(ApiError),

    /// Write without a reply of the API: the connection broke, the call timed out, or a proxy answered with a 5xx
    /// status. The write may have been executed.
    #[error(
        "{command} was sent, but its result is unknown: {cause}; check whether it was executed before you send it again"
    )]
    UnknownOutcome {
        /// Name of the command.
        command: String,
        /// Event that replaced the reply.
        cause: Failure,
    },

    /// Failed read, or a write that was not sent. Nothing was changed.
    #[error("{command} failed: {source}")]
    Transport {
        /// Name of the command.
        command: String,
        /// Cause of the failure.
        source: TransportError,
    },

    /// Write that was not sent, because the client's write deadline has passed
    /// ([`SharedWriteDeadline`](crate::SharedWriteDeadline)).
    #[error("{command} was not sent: the deadline for changes has passed")]
    Fenced {
        /// Name of the command.
        command: String,
    },

    /// Reply from a server that is not the CloudStack API, such as a web server's error page or a proxy's refusal.
    /// The request was not executed.
    #[error("{command} got HTTP status {status} from a server that is not the CloudStack API: {excerpt}")]
    NotTheApi {
        /// Name of the command.
        command: String,
        /// HTTP status.
        status: u16,
        /// Start of the page's text.
        excerpt: String,
    },

    /// Reply that cannot be decoded. A write was most likely executed.
    #[error("the reply to {command} cannot be decoded at `{path}`: {problem}")]
    Decode {
        /// Name of the command.
        command: String,
        /// Effect of the command.
        effect: Effect,
        /// Path of the field that cannot be decoded, such as `virtualmachine[3].nic[0].ipaddress`; `.` is the whole
        /// reply.
        path: String,
        /// Problem with the field.
        problem: String,
    },

    /// Job that ended with an error.
    #[error("the job of {command} failed with code {code}: {text} (job {job})")]
    Job {
        /// Name of the command that started the job, or the server's class when only the job was known.
        command: String,
        /// CloudStack's error code, such as 530.
        code: u16,
        /// Error text of the server.
        text: String,
        /// Id of the job.
        job: JobId,
    },

    /// Job that had not ended at the deadline. It continues in the cloud.
    #[error(
        "the job of {command} had not ended after {} (job {job}); it continues in the cloud",
        seconds(waited)
    )]
    Deadline {
        /// Name of the command that started the job, when known.
        command: String,
        /// Id of the job. Its result can still be queried.
        job: JobId,
        /// Duration of the wait.
        waited: Duration,
    },
}

/// Part of the text with which the server refuses a command to keys that it knows.
const COMMAND_DENIED: &str = "is not available for user";

/// Refusal by the API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiError {
    /// Name of the command.
    pub command: String,
    /// CloudStack's error code: 401 authentication, 429 too many calls, 430 and 431 parameters, 432 command not
    /// allowed, 530 internal error, 531 permission, 533 capacity, 534 unavailable, 535 account limit, 536 in use, 537
    /// rule conflict.
    pub code: u16,
    /// Number of the exception's class (`cserrorcode`), such as 4360 for a rule conflict. Absent for authentication
    /// errors.
    pub cs_code: Option<u32>,
    /// Error text of the server. For users without root rights, codes 530, 533 and 534 may have a general text only.
    pub text: String,
    /// HTTP status; nearly always the same as the code.
    pub http_status: u16,
    /// Ids of resources that the server names in the error. A refused deployment, for example, may leave a virtual
    /// machine in state `Error`.
    pub ids: Vec<Id>,
}

impl fmt::Display for ApiError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} was refused with code {}", self.command, self.code)?;
        if let Some(cs_code) = self.cs_code {
            write!(f, "/{cs_code}")?;
        }
        write!(f, ": {}", self.text)?;
        if self.code == 401 && !self.text.contains(COMMAND_DENIED) {
            f.write_str(" (wrong key, API-key access turned off, clock wrong by some minutes, or command unknown to this server)")?;
        }
        Ok(())
    }
}

impl std::error::Error for ApiError {}

/// Event that replaced a reply of the API.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Failure {
    /// Lost request or reply.
    #[error("{0}")]
    Transport(TransportError),
    /// Reply from a proxy or from the servlet container.
    #[error("HTTP status {status} from a server that is not the CloudStack API: {excerpt}")]
    NotTheApi {
        /// HTTP status.
        status: u16,
        /// Start of the page's text.
        excerpt: String,
    },
}

/// Failure of a transport: no reply arrived.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{kind}{}", causes(source))]
pub struct TransportError {
    /// Progress of the request at the failure.
    pub kind: TransportFailure,
    /// Cause, without URLs that could contain keys.
    #[source]
    pub source: Option<Arc<dyn std::error::Error + Send + Sync>>,
}

/// Progress of a request at its failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum TransportFailure {
    /// No connection: refused, unknown host, or failed TLS handshake. No part of the request was sent.
    #[error("no connection to the cloud")]
    NotSent,
    /// Connection that broke after the first bytes were sent.
    #[error("the connection broke")]
    Broken,
    /// No reply within the time limit.
    #[error("no reply in time")]
    TimedOut,
}

impl TransportError {
    /// Creates an error with a cause.
    pub fn new(kind: TransportFailure, source: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Self {
        Self { kind, source: Some(Arc::from(source.into())) }
    }

    /// Creates an error without a cause.
    #[must_use]
    pub fn bare(kind: TransportFailure) -> Self {
        Self { kind, source: None }
    }
}

impl Error {
    /// Returns the name of the command that failed.
    #[must_use]
    pub fn command(&self) -> &str {
        match self {
            Self::Api(ApiError { command, .. })
            | Self::UnknownOutcome { command, .. }
            | Self::Transport { command, .. }
            | Self::Fenced { command }
            | Self::NotTheApi { command, .. }
            | Self::Decode { command, .. }
            | Self::Job { command, .. }
            | Self::Deadline { command, .. } => command,
        }
    }

    /// Returns CloudStack's error code of a refusal or of a failed job.
    #[must_use]
    pub fn code(&self) -> Option<u16> {
        match self {
            Self::Api(error) => Some(error.code),
            Self::Job { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// Returns the server's error text of a refusal or of a failed job.
    #[must_use]
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Api(error) => Some(&error.text),
            Self::Job { text, .. } => Some(text),
            _ => None,
        }
    }

    /// Returns true when the write may have been executed. List the resource before you send the write again.
    #[must_use]
    pub fn is_outcome_unknown(&self) -> bool {
        match self {
            Self::UnknownOutcome { .. } | Self::Deadline { .. } => true,
            Self::Decode { effect, .. } => *effect == Effect::Write,
            _ => false,
        }
    }

    /// Returns true when an id or name in the request does not exist, or no longer exists.
    ///
    /// CloudStack has no separate code for this: the code is 431, and the text decides.
    #[must_use]
    pub fn is_not_found(&self) -> bool {
        self.code() == Some(431) && self.text_contains(&["does not exist", "doesn't exist", "unable to find"])
    }

    /// Returns true when the resource exists already, or another one excludes it: a rule on the same ports (537), a
    /// name in use (431), or an existing tag key (530 from the job).
    #[must_use]
    pub fn is_conflict(&self) -> bool {
        match self.code() {
            Some(537) => true,
            Some(431) => self.text_contains(&["already exists", "conflicts with", "is already mapped"]),
            Some(530) => self.text_contains(&["already on ", "already exists", "is already mapped"]),
            _ => false,
        }
    }

    /// Returns true when the authentication failed: wrong keys, wrong signature, or a clock that differs too much
    /// (401).
    #[must_use]
    pub fn is_unauthorized(&self) -> bool {
        self.code() == Some(401)
    }

    /// Returns true when the server knows the keys, and does not allow them this command (432, or 401 with such a text).
    #[must_use]
    pub fn is_command_denied(&self) -> bool {
        self.code() == Some(432) || (self.is_unauthorized() && self.text_contains(&[COMMAND_DENIED]))
    }

    /// Returns true when the caller has no permission: for this resource (531), for this command (432), or as found
    /// by the job (530).
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        match self.code() {
            Some(531 | 432) => true,
            Some(530) => self.text_contains(&[
                "does not have permission",
                "can only be done by an admin",
                "by admin only",
            ]),
            _ => false,
        }
    }

    /// Returns true when a destruction failed because the caller may not expunge virtual machines
    /// (`allow.user.expunge.recover.vm`). The caller may destroy them without `expunge`.
    ///
    /// Versions 4.18 and 4.19 use another error text than later ones.
    #[must_use]
    pub fn is_expunge_refused(&self) -> bool {
        self.is_forbidden() && self.text_contains(&["expung"])
    }

    /// Returns true when a limit of the account or of a domain is reached: 535, 532, or a text that names the limit.
    #[must_use]
    pub fn is_limit(&self) -> bool {
        matches!(self.code(), Some(535 | 532)) || self.exceeded_limit().is_some()
    }

    /// Returns true when the cloud has no free capacity at the moment (533, 534).
    #[must_use]
    pub fn is_capacity(&self) -> bool {
        matches!(self.code(), Some(533 | 534))
    }

    /// Returns true when the cloud has found no host with storage for a virtual machine.
    ///
    /// The code is 533, or 530 if other virtual machines have filled the host that the cloud had chosen first.
    #[must_use]
    pub fn is_without_host(&self) -> bool {
        matches!(self.code(), Some(530 | 533))
            && self.text_contains(&["unable to create a deployment", "no destination found"])
    }

    /// Returns true when another resource still uses this one (536; 431 for a template that virtual machines use).
    ///
    /// Versions up to 4.22 use another error text for a template than later ones.
    #[must_use]
    pub fn is_in_use(&self) -> bool {
        self.code() == Some(536)
            || (self.code() == Some(431) && self.text_contains(&["instances using it", "are using it"]))
    }

    /// Returns true for the refusals that a volume gets during its snapshot. An attachment gets the same refusal in other states too.
    #[must_use]
    pub fn is_volume_busy(&self) -> bool {
        self.text_contains(&["but snapshotting", "volume state must be in", "other active snapshot tasks"])
    }

    /// Returns true when a read may succeed later: the connection failed or broke, there were too many calls (429),
    /// or the server was not ready (503) or had an internal error (530).
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Api(error) => matches!(error.code, 429 | 503 | 530),
            Self::Transport { .. } => true,
            Self::NotTheApi { status, .. } => *status == 429 || *status >= 500,
            _ => false,
        }
    }

    /// Returns true when the server's error text contains one of `words`, given in lower case.
    fn text_contains(&self, words: &[&str]) -> bool {
        self.text().is_some_and(|text| {
            let text = text.to_lowercase();
            words.iter().any(|words| text.contains(words))
        })
    }
}

fn causes(source: &Option<Arc<dyn std::error::Error + Send + Sync>>) -> String {
    let mut text = String::new();
    let mut cause: Option<&(dyn std::error::Error + 'static)> = match source {
        Some(source) => Some(source.as_ref()),
        None => None,
    };
    let mut last = String::new();
    while let Some(error) = cause {
        let words = error.to_string();
        // Errors often repeat the text of their cause.
        if !last.contains(&words) {
            text.push_str(": ");
            text.push_str(&words);
            last = words;
        }
        cause = error.source();
    }
    text
}

fn seconds(duration: &Duration) -> String {
    format!("{:.1} s", duration.as_secs_f64())
}
