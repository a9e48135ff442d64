//! The requests of backups and restores that only root may make on a master.

use remote::Command;
use secrecy::{ExposeSecret, SecretString};
use serde::Serialize;
use serde_json::Value;
use tokio::time::Instant;

use super::repository::{InstanceCopy, OpenFolder, SavedVolume};
use crate::{
    services::{repository, volume_changes},
    ssh::{endpoint::NodeEndpoint, error::Error, reach::SshNodes},
};

/// A request to a master, as `repository/requests.py` or `volume_changes/creation.py` reads it.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "do", rename_all = "snake_case")]
pub enum MastersRequest<'a> {
    /// Asks for a run. The answer is the number that the report has after that run.
    Run,
    /// Lets the masters of a restored cluster begin to save it.
    EndRestore,
    /// Creates an application whose instances get these copies. The answer is the report of that change.
    Create { source: &'a OpenFolder, definition: &'a Value, copies: &'a [&'a InstanceCopy] },
    /// Creates a definition without instances, with empty volumes of this user for a number of instances. The answer is the same.
    Reserve { definition: &'a Value, instances: u64, user: &'a str },
    /// Puts a saved volume beside a present volume, as a copy of the restore `run`.
    Fetch {
        source: &'a OpenFolder,
        snapshot: &'a str,
        name: &'a str,
        #[serde(flatten)]
        saved: &'a SavedVolume,
        run: &'a str,
        volume: &'a str,
    },
}

impl MastersRequest<'_> {
    fn script(&self) -> String {
        let (folder, needed, command) = match self {
            Self::Create { .. } | Self::Reserve { .. } => (
                volume_changes::MASTERS_PROGRAM.folder,
                "mesostack_node/volume_changes/creation.py".to_owned(),
                "/usr/bin/python3 -B -m mesostack_node.volume_changes.creation settings.json".to_owned(),
            ),
            Self::Run | Self::EndRestore | Self::Fetch { .. } => (
                repository::PROGRAM.folder,
                format!("/etc/systemd/system/{}", repository::UNIT),
                repository::PROGRAM.command("settings.json ask"),
            ),
        };
        let missing =
            "the master lacks the service for it: `mesostack apply` gives it what mesostack.toml asks for";
        format!(
            "cd {folder} 2>/dev/null && [ -e {needed} ] || {{ echo '{missing}' >&2; exit 1; }}\n{command}"
        )
    }
}

impl SshNodes {
    /// Sends a request to a master, and returns the text of the answer.
    ///
    /// # Errors
    /// The master is not reached, lacks the service, or refuses.
    pub async fn send_masters_request(
        &self,
        at: &NodeEndpoint,
        request: &MastersRequest<'_>,
        deadline: Instant,
    ) -> Result<String, Error> {
        let input = SecretString::from(serde_json::json!(request).to_string());
        let command = Command::new(request.script()).as_root().stdin(input.expose_secret());
        let session = self.reach(at, deadline).await?;
        let output = session.run_checked("the request", &command, deadline, |_, _| ()).await;
        Ok(output.map_err(at.error())?.stdout_text())
    }
}
