//! Backups and restores with SSH connections, under their released names.

use std::{path::Path, sync::Arc};

use mesostack_messages::events::Listener;
use mesostack_node::{NodeEndpoint, SshNodes};

use super::{Backup, BackupSource, Error, Readiness, RestoreTarget, Restored, Taken};

/// A [`BackupSource`] that is reached over SSH.
#[derive(Clone, Debug)]
pub struct Taking<'a> {
    /// Name of the cluster.
    pub cluster: &'a str,
    pub nodes: &'a SshNodes,
    pub masters: &'a [NodeEndpoint],
    pub listener: Arc<dyn Listener>,
}

impl Taking<'_> {
    fn source(&self) -> BackupSource<'_> {
        let Self { cluster, nodes, masters, listener } = self.clone();
        BackupSource { cluster, nodes, masters, listener }
    }

    /// Calls [`BackupSource::take`].
    pub async fn take(&self, target: &Path) -> Result<Taken, Error> {
        self.source().take(target).await
    }

    /// Calls [`BackupSource::take_without_quorum`].
    pub async fn take_without_quorum(&self, target: &Path) -> Result<Taken, Error> {
        self.source().take_without_quorum(target).await
    }
}

/// A [`RestoreTarget`] that is reached over SSH.
#[derive(Clone, Debug)]
pub struct Restore<'a> {
    pub nodes: &'a SshNodes,
    /// All masters.
    pub masters: &'a [NodeEndpoint],
    pub listener: Arc<dyn Listener>,
}

impl Restore<'_> {
    fn target(&self) -> RestoreTarget<'_> {
        let Self { nodes, masters, listener } = self.clone();
        RestoreTarget { nodes, masters, listener }
    }

    /// Calls [`RestoreTarget::prepare`].
    pub async fn prepare(&self) -> Result<Vec<Readiness>, Error> {
        self.target().prepare().await
    }

    /// Calls [`RestoreTarget::send`].
    pub async fn send(&self, file: &Path, readiness: &[Readiness]) -> Result<Backup, Error> {
        self.target().send(file, readiness).await
    }

    /// Calls [`RestoreTarget::replace`].
    pub async fn replace(&self, backup: &Backup) -> Result<Restored, Error> {
        self.target().replace(backup).await
    }
}
