//! A node's SSH host key through later boots.
//!
//! cloud-init asks CloudStack's router at each boot. Without an answer it takes the machine for a new one, and makes new host keys.

use remote::{HostKey, shown_host_key, shown_host_key_through};
use tokio::time::Instant;

use super::{Error, File, NodeEndpoint, SshNodes};

/// Creates the setting with which cloud-init keeps what it has learnt at the first boot.
pub(super) fn cloud_init_config() -> File {
    let text = "# Written by mesostack\nmanual_cache_clean: true\n";
    File::public("/etc/cloud/cloud.cfg.d/99-mesostack.cfg", text.to_owned(), &[])
}

impl SshNodes {
    /// Returns the host key that a node's machine shows, without logging in.
    ///
    /// # Errors
    /// The machine does not answer, or the master through which it is reached.
    pub async fn shown_host_key(&self, at: &NodeEndpoint, deadline: Instant) -> Result<HostKey, Error> {
        if let Some(port) = at.node.ssh_port {
            return shown_host_key(&at.public_address.to_string(), port, deadline).await.map_err(at.error());
        }
        let master =
            self.reach(at.masters.first().ok_or(Error::NoMaster { node: at.node.name() })?, deadline).await?;
        shown_host_key_through(&master, &at.node.address.to_string(), 22, deadline).await.map_err(at.error())
    }

    /// Logs in to a node that has the host key `present`, and lets the node take the recorded key from its own user-data again.
    /// No secret is sent.
    ///
    /// # Errors
    /// The node is not reached, or has no such user-data.
    pub async fn restore_host_key(
        &self,
        at: &NodeEndpoint,
        present: HostKey,
        deadline: Instant,
    ) -> Result<(), Error> {
        let at = NodeEndpoint { host_key: present, ..at.clone() };
        let script = include_str!("scripts/restore-host-key.sh").to_owned();
        self.run_as_root(&at, "restoring the host key", script, deadline).await
    }
}
