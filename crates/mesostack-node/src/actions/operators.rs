//! The operators' keys on a node. sshd takes them from a list that only mesostack writes.
//!
//! sshd gets the keys from a command and not from a file, since cloud-init adds keys to the files that sshd reads.

use tokio::time::Instant;

use crate::{
    data::shell::Script,
    ssh::{endpoint::NodeEndpoint, error::Error, reach::SshNodes},
};

impl SshNodes {
    /// Admits only these lines of keys, and ends the connections of other keys.
    pub(crate) async fn write_operators(
        &self,
        at: &NodeEndpoint,
        lines: &[String],
        deadline: Instant,
    ) -> Result<(), Error> {
        let script = admission_script(&self.user, lines);
        loop {
            match self.run_as_root(at, "writing the operators' keys", script.clone(), deadline).await {
                Err(Error::Remote { source, .. })
                    if self.prepares_reconnection(at, &source, deadline).await => {}
                written => break written?,
            }
        }
        self.release(at).await;
        Ok(())
    }
}

/// File with the operators' keys, in the format of `authorized_keys`.
pub(crate) const LIST: &str = crate::data::paths::OPERATORS_LIST;
/// File with sshd's settings. sshd reads the files of its folder in the order of their names.
const SETTINGS: &str = "/etc/ssh/sshd_config.d/00-mesostack.conf";

/// Returns the script that admits only these lines of keys, and ends the connections of other keys. It needs root.
pub fn admission_script(login: &str, lines: &[String]) -> String {
    Script::default()
        .deadline_factor()
        .variables(&[("LOGIN", login), ("LIST", LIST), ("SETTINGS", SETTINGS)])
        .array("KEYS", lines)
        .text(include_str!("scripts/admit-operators.sh"))
        .text(include_str!("scripts/end-connections.sh"))
        .into_text()
}
