//! Client for a Marathon instance. Instances that do not lead forward requests to the leader. Only the header
//! `X-Marathon-Via` shows that, so every result here says who answered.

mod definitions;
mod deployments;
mod failed_task;
mod needs;
mod queue;
mod run_specs;
mod scaling;
mod stored;
mod validation;
mod versions;
mod volumes;

use std::sync::Arc;

use hyper::StatusCode;
use serde::Deserialize;
use tokio::time::Instant;

use crate::http::{Answer, Daemon};
use crate::{Address, BasicCredentials, Connect, Error, Service};

pub use self::definitions::{ChangeReply, DefinitionKind};
pub use self::failed_task::FailedTask;
pub use self::needs::{Needs, VolumeNeeds};
pub use self::queue::{Constraint, CountedQueue, Queue, QueueEntry};
pub use self::run_specs::{Health, Instance, RunSpec, TaskFailure};
pub use self::stored::{Conflict, FieldShape, IgnoredField, ScalarType, StoredDefinitions, WayOut};
pub use self::versions::{KnownVersions, Versions};
pub use self::volumes::{InstanceVolume, LocalVolume};

/// A client for one Marathon instance.
#[derive(Debug, Clone)]
pub struct Marathon {
    daemon: Daemon,
}

/// Result of a ping.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ping {
    /// The instance leads, and answered itself.
    Leading,
    /// The leader answered, through this instance.
    Proxied {
        /// Instances that forwarded the request, from `X-Marathon-Via`.
        via: String,
    },
    /// The instance runs, but knows no leader (status 502).
    NoLeader,
}

/// Information from the leading Marathon.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MarathonInfo {
    /// Version.
    pub version: String,
    /// Address of the leader for the other instances.
    pub leader: Option<Address>,
    /// Framework id in Mesos; absent before the first registration.
    pub framework_id: Option<String>,
    /// True when the requested instance is the leader.
    pub is_leader: bool,
}

impl Marathon {
    /// Creates a client for the instance at `address` (port 8080 by default).
    pub fn new(connect: Arc<dyn Connect>, address: Address) -> Self {
        Self { daemon: Daemon::new(Service::Marathon, connect, address) }
    }

    /// Sends `credentials` with each request.
    #[must_use]
    pub fn with_credentials(self, credentials: BasicCredentials) -> Self {
        Self { daemon: self.daemon.with_credentials(credentials) }
    }

    /// Pings the instance. An instance without a leader takes about 3 s to answer.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] for a status other than 200 and 502
    pub async fn ping(&self, deadline: Instant) -> Result<Ping, Error> {
        let answer = self.daemon.get("/ping", deadline).await?;
        match answer.status {
            StatusCode::OK => Ok(via(&answer).map_or(Ping::Leading, |via| Ping::Proxied { via })),
            StatusCode::BAD_GATEWAY => Ok(Ping::NoLeader),
            _ => Err(answer.refused()),
        }
    }

    /// Reads JSON that a proxy in front of Marathon serves at its own `path`.
    ///
    /// # Errors
    /// See [`Marathon::info`].
    pub async fn page<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
        deadline: Instant,
    ) -> Result<T, Error> {
        self.daemon.get(path, deadline).await?.json()
    }

    /// Sends JSON to a path that a proxy before Marathon serves, and returns the JSON of the answer.
    ///
    /// # Errors
    /// See [`Marathon::page`].
    pub async fn post_to_page<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
        body: &serde_json::Value,
        deadline: Instant,
    ) -> Result<T, Error> {
        self.daemon.post(path, body, "", deadline).await?.json()
    }

    /// Sends `DELETE` to a path that a proxy before Marathon serves, and returns the JSON of the answer.
    ///
    /// # Errors
    /// See [`Marathon::page`].
    pub async fn delete_at_page<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
        deadline: Instant,
    ) -> Result<T, Error> {
        self.daemon.delete(path, deadline).await?.json()
    }

    /// Returns version, leader and framework id from the leader.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] when there is no leader (502), or for another unexpected status
    /// - [`Error::Unreadable`] when the reply cannot be decoded
    pub async fn info(&self, deadline: Instant) -> Result<MarathonInfo, Error> {
        let answer = self.daemon.get("/v2/info", deadline).await?.ok()?;
        let proxied = via(&answer).is_some();
        let reply: InfoReply = answer.decode()?;
        Ok(reply.info(proxied))
    }

    /// Returns the address of the leader, or `None` when there is no leader.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] for an unexpected status
    /// - [`Error::Unreadable`] when the reply cannot be decoded
    pub async fn leader(&self, deadline: Instant) -> Result<Option<Address>, Error> {
        let answer = self.daemon.get("/v2/leader", deadline).await?;
        match answer.status {
            StatusCode::NOT_FOUND | StatusCode::BAD_GATEWAY => Ok(None),
            _ => Ok(answer.json::<LeaderReply>()?.leader.and_then(|leader| leader.parse().ok())),
        }
    }
}

fn via(answer: &Answer) -> Option<String> {
    answer.header("x-marathon-via").map(str::to_owned)
}

#[derive(Deserialize)]
struct LeaderReply {
    leader: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct InfoReply {
    #[serde(default)]
    version: String,
    leader: Option<String>,
    framework_id: Option<String>,
    elected: Option<bool>,
}

impl InfoReply {
    /// A forwarded reply contains the leader's own `elected`, so the value counts only in a direct reply.
    fn info(self, proxied: bool) -> MarathonInfo {
        MarathonInfo {
            version: self.version,
            leader: self.leader.and_then(|leader| leader.parse().ok()),
            framework_id: self.framework_id,
            is_leader: !proxied && self.elected.unwrap_or(true),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::from_json;
    use proptest::prelude::*;

    #[test]
    fn a_proxied_answer_never_makes_the_asked_instance_the_leader() {
        let reply = || -> InfoReply {
            from_json(br#"{"name":"marathon","version":"1.11.24","elected":true,"leader":"10.0.0.11:8080","frameworkId":"f-0000"}"#).unwrap()
        };
        assert!(!reply().info(true).is_leader);
        let info = reply().info(false);
        assert!(info.is_leader);
        assert_eq!(info.leader, Some(Address::new("10.0.0.11", 8080)));
        assert_eq!(info.framework_id.as_deref(), Some("f-0000"));
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_or_refused(body in proptest::collection::vec(any::<u8>(), 0..300)) {
            let _ = from_json::<InfoReply>(&body);
            let _ = from_json::<LeaderReply>(&body);
        }
    }
}
