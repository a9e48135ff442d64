//! The move of Marathon's applications to Marathon's role.

use std::{fmt::Debug, time::Duration};

use async_trait::async_trait;
use mesostack_messages::wait::{Check, poll};
use serde_json::Value;
use tokio::time::Instant;

use crate::{
    data::roles::{RoleChange, StoredRoles},
    ssh::{endpoint::NodeEndpoint, error::Error, reach::SshNodes},
};

/// Pause before a move is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// The roles of Marathon and of its applications.
#[async_trait]
pub trait MarathonRoles: Send + Sync + Debug {
    /// Returns the role of the leading Marathon, with its applications and pods.
    ///
    /// # Errors
    /// Fails if Marathon does not answer.
    async fn stored_roles(&self, _: &[NodeEndpoint]) -> Result<StoredRoles, Error> {
        Err(Error::NotImplemented("stored_roles"))
    }

    /// Changes fields of Marathon's applications in one request.
    ///
    /// # Errors
    /// Fails if Marathon does not answer, or refuses.
    async fn update_applications(&self, _: &[NodeEndpoint], _updates: &[Value]) -> Result<(), Error> {
        Err(Error::NotImplemented("update_applications"))
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the defaults are for nodes that are not real")]
impl MarathonRoles for SshNodes {
    async fn stored_roles(&self, masters: &[NodeEndpoint]) -> Result<StoredRoles, Error> {
        self.read_roles(masters).await
    }

    async fn update_applications(&self, masters: &[NodeEndpoint], updates: &[Value]) -> Result<(), Error> {
        self.send_updates(masters, updates).await
    }
}

/// Moves the applications to `role`, if the leading Marathon has that role. Returns those that moved.
///
/// # Errors
/// Something cannot move, or Marathon has not accepted the change by `deadline`.
pub async fn move_applications(
    nodes: &dyn MarathonRoles,
    masters: &[NodeEndpoint],
    role: &str,
    deadline: Instant,
) -> Result<Vec<String>, Error> {
    let attempt = async || {
        let change = RoleChange::of(&nodes.stored_roles(masters).await?, role);
        let Some(change) = change.filter(|change| change.from == role) else { return Ok(Vec::new()) };
        change.check().map_err(Error::Role)?;
        nodes.update_applications(masters, &change.updates).await.map(|()| change.restarts)
    };
    poll(async || match attempt().await {
        failed @ Err(Error::Marathon { .. }) => {
            Check::again_until(RETRY_PAUSE, deadline - RETRY_PAUSE, failed)
        }
        ended => Check::Done(ended),
    })
    .await
}
