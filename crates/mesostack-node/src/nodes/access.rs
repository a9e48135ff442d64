//! The trait [`NodeAccess`], and its implementation over SSH.

use std::fmt::Debug;

use async_trait::async_trait;
use remote::HostKeyPair;
use tokio::time::Instant;

use crate::{
    actions::admission,
    ssh::{
        changed_host_keys::HostKeyChange, endpoint::NodeEndpoint, error::Error, reach::SshNodes,
        refused_logins::RefusedLogin,
    },
};

/// The keys with which operators and nodes prove who they are over SSH.
#[async_trait]
pub trait NodeAccess: Send + Sync + Debug {
    /// Makes these lines of `authorized_keys` the only keys of the node's login, and ends the connections of other keys.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline, or the file cannot be written.
    async fn admit_operators(&self, _: &NodeEndpoint, _lines: &[String], _: Instant) -> Result<(), Error> {
        Err(Error::NotImplemented("admit_operators"))
    }

    /// Sends the node a new host key, which it does not show yet. Returns false if these nodes take no keys.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline, or the file cannot be written.
    async fn send_host_key(&self, _: &NodeEndpoint, _: &HostKeyPair, _: Instant) -> Result<bool, Error> {
        Ok(false)
    }

    /// Lets the node make a new host key, which it does not show yet. Returns `None` if these nodes make no keys.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline, or its sshd has no recorded key.
    async fn make_host_key(&self, _: &NodeEndpoint, _: Instant) -> Result<Option<HostKeyChange>, Error> {
        Ok(None)
    }

    /// Makes the node show the key that it has got or made last. Endpoints with the earlier key keep working.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline, or sshd refuses the key. The node can then show either key.
    async fn use_host_key(&self, _: &NodeEndpoint, _: &HostKeyChange, _: Instant) -> Result<(), Error> {
        Err(Error::NotImplemented("use_host_key"))
    }

    /// Returns true if a node in a shared network drops this computer's connections to SSH.
    async fn drops_ssh(&self, _: &NodeEndpoint) -> bool {
        false
    }

    /// Asks a node in a shared network to admit this computer for a while. `user_data` is that of the node's machine.
    async fn ask_for_admission(&self, _: &NodeEndpoint, _user_data: &str) {}

    /// Returns the reason why no master lets mesostack in, if a login was refused.
    fn refused_login(&self) -> Option<RefusedLogin> {
        None
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the defaults are for nodes that are not real")]
impl NodeAccess for SshNodes {
    async fn admit_operators(
        &self,
        at: &NodeEndpoint,
        lines: &[String],
        deadline: Instant,
    ) -> Result<(), Error> {
        self.write_operators(at, lines, deadline).await
    }

    async fn send_host_key(
        &self,
        at: &NodeEndpoint,
        key: &HostKeyPair,
        deadline: Instant,
    ) -> Result<bool, Error> {
        self.send_next_key(at, key, deadline).await.map(|()| true)
    }

    async fn make_host_key(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<Option<HostKeyChange>, Error> {
        self.make_next_key(at, deadline).await.map(Some)
    }

    async fn use_host_key(
        &self,
        at: &NodeEndpoint,
        change: &HostKeyChange,
        deadline: Instant,
    ) -> Result<(), Error> {
        self.use_next_key(at, change, deadline).await
    }

    async fn drops_ssh(&self, at: &NodeEndpoint) -> bool {
        admission::drops_ssh(at.public_address).await
    }

    async fn ask_for_admission(&self, at: &NodeEndpoint, user_data: &str) {
        if let Err(error) = admission::send_token(at.public_address, user_data).await {
            tracing::warn!("could not ask {} to admit this computer: {error}", at.node.name());
        }
    }

    fn refused_login(&self) -> Option<RefusedLogin> {
        self.logins.refusal_of_cluster()
    }
}
