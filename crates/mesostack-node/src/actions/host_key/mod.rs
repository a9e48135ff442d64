//! A node's SSH host key.
//!
//! A machine boots with a key from its user-data, which others can read. So the node then gets its own key: from the run that has
//! created the machine, or else by making one. sshd shows only one of the two keys. The caller therefore records the new key before
//! the node uses it, and stops accepting the earlier key afterwards.
//!
//! cloud-init asks CloudStack's router at each boot. Without an answer it takes the machine for a new one, and makes new host keys.

use remote::{HostKey, HostKeyPair, RemoteFile, Wait, shown_host_key, shown_host_key_through};
use secrecy::ExposeSecret;
use tokio::time::Instant;

use crate::{
    data::paths::CLOUD_INIT_INSTANCES,
    data::shell::Script,
    ssh::{changed_host_keys::HostKeyChange, endpoint::NodeEndpoint, error::Error, reach::SshNodes},
};

/// File with a node's own key. The key that replaces it has the further ending `.next`.
const OWN_KEY: &str = "/etc/ssh/mesostack_host_key";

impl HostKeyChange {
    /// Reads the output of `make-host-key.sh`. Returns `None` unless the shown key is one of the `recorded` keys.
    fn read(output: &str, recorded: &HostKey) -> Option<Self> {
        let mut keys = output.lines().filter_map(|line| line.parse::<HostKey>().ok());
        let change = Self { shown: keys.next()?, next: keys.next()? };
        recorded.accepts(&change.shown).then_some(change)
    }
}

/// Returns the start of each script on host keys.
fn functions() -> Script {
    let variables = [
        ("MAIN", "/etc/ssh/sshd_config"),
        ("SETTINGS", "/etc/ssh/sshd_config.d/00-mesostack-host-key.conf"),
        ("OWN_KEY", OWN_KEY),
        ("FIRST_KEY", "/etc/ssh/ssh_host_ed25519_key"),
        ("INSTANCES", CLOUD_INIT_INSTANCES),
        ("LOCK", "/run/mesostack-host-key.lock"),
    ];
    Script::default().deadline_factor().variables(&variables).text(include_str!("host-keys.sh"))
}

fn make_script() -> String {
    functions().text(include_str!("make-host-key.sh")).into_text()
}

fn use_script(key: &HostKey) -> String {
    functions().variable("KEY", key).text(include_str!("use-host-key.sh")).into_text()
}

fn restore_script(recorded: &HostKey) -> String {
    functions().array("RECORDED", recorded.accepted()).text(include_str!("restore-host-key.sh")).into_text()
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

    /// Logs in to a node that has the host key `present`, and lets the node take the recorded key again: from its own file, or else
    /// from its user-data. No secret is sent.
    ///
    /// # Errors
    /// The node is not reached, or has neither that file nor user-data.
    pub async fn restore_host_key(
        &self,
        at: &NodeEndpoint,
        present: HostKey,
        deadline: Instant,
    ) -> Result<(), Error> {
        let script = restore_script(&at.host_key);
        let at = NodeEndpoint { host_key: present, ..at.clone() };
        self.run_as_root(&at, "restoring the host key", script, deadline).await
    }

    pub(crate) async fn send_next_key(
        &self,
        at: &NodeEndpoint,
        key: &HostKeyPair,
        deadline: Instant,
    ) -> Result<(), Error> {
        let files = [RemoteFile {
            path: format!("{OWN_KEY}.next"),
            mode: 0o600,
            owner: "root:root".to_owned(),
            contents: key.private_openssh.expose_secret().as_bytes().to_vec(),
        }];
        loop {
            let session = self.reach(at, Wait::for_started_machine(deadline)).await?;
            match session.deliver(&files, deadline).await {
                Err(error) if self.prepares_reconnection(at, &error, deadline).await => {}
                sent => return sent.map_err(at.error()),
            }
        }
    }

    pub(crate) async fn make_next_key(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<HostKeyChange, Error> {
        let output = self.run_reconnecting(at, "making a host key", &make_script(), deadline).await?;
        let recorded = self.changed_host_keys.present(&at.node, &at.host_key);
        HostKeyChange::read(&output, &recorded)
            .ok_or_else(|| Error::OtherHostKeyInSettings { node: at.node.name() })
    }

    pub(crate) async fn use_next_key(
        &self,
        at: &NodeEndpoint,
        HostKeyChange { shown, next }: &HostKeyChange,
        deadline: Instant,
    ) -> Result<(), Error> {
        self.changed_host_keys.note(&at.node, shown, next.clone().or(shown.clone()));
        self.run_reconnecting(at, "changing the host key", &use_script(next), deadline).await?;
        self.changed_host_keys.note(&at.node, shown, next.clone());
        self.release(at).await;
        Ok(())
    }

    /// Runs a script as root, and returns its output. Runs the script again if the machine restarts meanwhile.
    async fn run_reconnecting(
        &self,
        at: &NodeEndpoint,
        what: &str,
        script: &str,
        deadline: Instant,
    ) -> Result<String, Error> {
        loop {
            self.reach(at, Wait::for_started_machine(deadline)).await?;
            match self.output_as_root(at, what, script, deadline).await {
                Err(Error::Remote { source, .. })
                    if self.prepares_reconnection(at, &source, deadline).await => {}
                output => return output,
            }
        }
    }
}

#[cfg(test)]
mod tests;
