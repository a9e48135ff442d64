//! The secrets and the certificates that a node has.

use std::collections::BTreeMap;

use mesostack_config::{CertificateCopies, Role};
use remote::{Command, RemoteFile, Wait};
use secrecy::{ExposeSecret, SecretString};
use serde::Deserialize;
use tokio::time::Instant;

use crate::{
    data::{paths::SECRETS_FILE, shell::Script},
    protection::TeamSecrets,
    services::{
        repository::certificates_script,
        task_secrets::{self, CHANGE_FILE},
        team_secrets,
    },
    ssh::{commands::read_file_command, endpoint::NodeEndpoint, error::Error, reach::SshNodes},
};

/// The reply of a master's service `team-secrets`.
#[derive(Deserialize)]
struct Reply {
    #[serde(default)]
    values: BTreeMap<String, Option<String>>,
    #[serde(default)]
    silent_agents: Vec<String>,
}

/// Reads the output of a master's script for the user's certificates.
pub fn parse_certificates(text: &SecretString) -> CertificateCopies {
    let mut files = text.expose_secret().split_terminator('\0');
    let gateway = files.next().filter(|text| !text.is_empty()).map(SecretString::from);
    CertificateCopies::new(gateway, files.map(SecretString::from).collect())
}

/// Reads a master's reply with the secrets of teams.
pub fn parse_team_secrets(text: &SecretString) -> Option<TeamSecrets> {
    TeamSecrets::of(serde_json::from_str::<Reply>(text.expose_secret()).ok()?.values)
}

impl SshNodes {
    pub(crate) async fn ask_for_team_secrets(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<TeamSecrets, Error> {
        let reply = self.ask_team_secrets(at, "{}", deadline).await?;
        TeamSecrets::of(reply.values).ok_or_else(|| Error::TeamSecrets { node: at.node.name() })
    }

    pub(crate) async fn send_team_secrets(
        &self,
        at: &NodeEndpoint,
        changes: &TeamSecrets,
        deadline: Instant,
    ) -> Result<Vec<String>, Error> {
        Ok(self.ask_team_secrets(at, changes.request().expose_secret(), deadline).await?.silent_agents)
    }

    /// Sends a request to the service.
    async fn ask_team_secrets(
        &self,
        at: &NodeEndpoint,
        request: &str,
        deadline: Instant,
    ) -> Result<Reply, Error> {
        let session = self.reach(at, deadline).await?;
        let command = Command::new(team_secrets::request_script()).as_root().stdin(request);
        let output =
            session.run_checked("asking for the secrets of teams", &command, deadline, |_, _| ()).await;
        self.release(at).await;
        // The parser's error could have a value.
        serde_json::from_str(&output.map_err(at.error())?.stdout_text())
            .map_err(|_| Error::TeamSecrets { node: at.node.name() })
    }

    /// Reads a master's secrets, or an agent's copy of the secrets of applications.
    pub(crate) async fn read_secrets_file(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<Option<SecretString>, Error> {
        let session = self.reach(at, Wait::for_started_machine(deadline)).await?;
        let command = read_file_command(if at.node.role == Role::Master {
            SECRETS_FILE
        } else {
            task_secrets::AGENTS_COPY
        });
        let output =
            session.run_checked("reading the cluster's secrets", &command, deadline, |_, _| ()).await;
        self.release(at).await;
        let text = SecretString::from(output.map_err(at.error())?.stdout_text());
        Ok(Some(text).filter(|text| !text.expose_secret().trim().is_empty()))
    }

    /// Replaces a master's secrets.
    pub(crate) async fn write_secrets_file(
        &self,
        at: &NodeEndpoint,
        secrets: &SecretString,
        deadline: Instant,
    ) -> Result<(), Error> {
        let session = self.reach(at, Wait::for_started_machine(deadline)).await?;
        let file = RemoteFile {
            path: SECRETS_FILE.to_owned(),
            mode: 0o600,
            owner: "root:root".to_owned(),
            contents: secrets.expose_secret().as_bytes().to_vec(),
        };
        session.deliver(&[file], deadline).await.map_err(at.error())
    }

    /// Reads a master's certificates of the gateway and of the ingress.
    pub(crate) async fn read_certificates(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<CertificateCopies, Error> {
        let text =
            self.output_as_root(at, "reading the certificates", &certificates_script(), deadline).await?;
        Ok(parse_certificates(&text.into()))
    }

    pub async fn read_last_change_of_secrets(&self, agent: &NodeEndpoint, deadline: Instant) -> Option<u32> {
        let script = Script::default().command(["cat", CHANGE_FILE]).into_text();
        let text =
            self.output_as_root(agent, "reading the last change of the secrets", &script, deadline).await;
        self.release(agent).await;
        text.ok()?.trim().parse().ok()
    }
}
