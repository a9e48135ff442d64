//! The trait [`NodeSecrets`], and its implementation over SSH.

use std::fmt::Debug;

use async_trait::async_trait;
use mesostack_config::CertificateCopies;
use secrecy::SecretString;
use tokio::time::Instant;

use crate::{
    actions::change_log::LoggedSecrets,
    protection::TeamSecrets,
    ssh::{endpoint::NodeEndpoint, error::Error, reach::SshNodes},
};

/// The secrets and certificates on nodes, the logins that ZooKeeper requires, and the log of changes.
#[async_trait]
pub trait NodeSecrets: Send + Sync + Debug {
    /// Returns the file with the cluster's secrets from a master, or the file with the secrets of applications from an agent.
    /// Returns `None` if the node has none.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline.
    async fn read_secrets(&self, _: &NodeEndpoint, _: Instant) -> Result<Option<SecretString>, Error> {
        Err(Error::NotImplemented("read_secrets"))
    }

    /// Saves the cluster's secrets on a master, for root alone. Its services do not change.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline, or the file cannot be written.
    async fn save_secrets(&self, _: &NodeEndpoint, _: &SecretString, _: Instant) -> Result<(), Error> {
        Err(Error::NotImplemented("save_secrets"))
    }

    /// Returns the secrets that teams have set, through a master.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline, or does not reach a majority of the masters.
    async fn read_team_secrets(&self, _: &NodeEndpoint, _: Instant) -> Result<TeamSecrets, Error> {
        Err(Error::NotImplemented("read_team_secrets"))
    }

    /// Changes such secrets through a master. Returns the host names of the agents that have not answered.
    ///
    /// # Errors
    /// The same as [`Self::read_team_secrets`].
    async fn change_team_secrets(
        &self,
        _: &NodeEndpoint,
        _: &TeamSecrets,
        _: Instant,
    ) -> Result<Vec<String>, Error> {
        Err(Error::NotImplemented("change_team_secrets"))
    }

    /// Returns a master's copies of the user's certificates.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline.
    async fn given_certificates(&self, _: &NodeEndpoint, _: Instant) -> Result<CertificateCopies, Error> {
        Err(Error::NotImplemented("given_certificates"))
    }

    /// Lets only masters take part in their election, through the ZooKeeper server of a healthy master.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline, or ZooKeeper refuses.
    async fn protect_election(&self, _: &NodeEndpoint, _: Instant) -> Result<(), Error> {
        Err(Error::NotImplemented("protect_election"))
    }

    /// Lets no client without a login write to ZooKeeper, through the server of a healthy master. The nodes of users' programs keep
    /// their rights.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline, or ZooKeeper refuses.
    async fn require_zookeeper_logins(&self, _: &NodeEndpoint, _: Instant) -> Result<(), Error> {
        Err(Error::NotImplemented("require_zookeeper_logins"))
    }

    /// Adds a change of secrets to a master's log of changes.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline.
    async fn log_secrets(&self, _: &NodeEndpoint, _: &LoggedSecrets, _: Instant) -> Result<(), Error> {
        Err(Error::NotImplemented("log_secrets"))
    }

    /// Copies the newest lines of a master's log of changes to ZooKeeper. Callers go on whether or not that worked.
    async fn keep_changes(&self, _: &NodeEndpoint, _: Instant) {}
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the defaults are for nodes that are not real")]
impl NodeSecrets for SshNodes {
    async fn read_team_secrets(&self, at: &NodeEndpoint, deadline: Instant) -> Result<TeamSecrets, Error> {
        self.ask_for_team_secrets(at, deadline).await
    }

    async fn change_team_secrets(
        &self,
        at: &NodeEndpoint,
        changes: &TeamSecrets,
        deadline: Instant,
    ) -> Result<Vec<String>, Error> {
        self.send_team_secrets(at, changes, deadline).await
    }

    async fn read_secrets(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<Option<SecretString>, Error> {
        self.read_secrets_file(at, deadline).await
    }

    async fn save_secrets(
        &self,
        at: &NodeEndpoint,
        secrets: &SecretString,
        deadline: Instant,
    ) -> Result<(), Error> {
        self.write_secrets_file(at, secrets, deadline).await
    }

    async fn given_certificates(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<CertificateCopies, Error> {
        self.read_certificates(at, deadline).await
    }

    async fn protect_election(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        let data = self.zookeeper_data(at, deadline).await?;
        data.protect_election(deadline).await.map_err(|error| Error::zookeeper(at, error))
    }

    async fn require_zookeeper_logins(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        let data = self.zookeeper_data(at, deadline).await?;
        data.require_logins(deadline).await.map_err(|error| Error::zookeeper(at, error))
    }

    async fn log_secrets(
        &self,
        at: &NodeEndpoint,
        change: &LoggedSecrets,
        deadline: Instant,
    ) -> Result<(), Error> {
        self.add_to_change_log(at, change, deadline).await
    }

    async fn keep_changes(&self, at: &NodeEndpoint, deadline: Instant) {
        if let Err(error) = self.copy_changes(at, deadline).await {
            tracing::warn!("the log of changes can lack this master's last minute: {error}");
        }
    }
}
