//! The limits that a node has. The cloud does not know them, so the nodes are asked.

use mesostack_config::Team;
use serde::Deserialize;
use tokio::time::Instant;

use crate::{
    data::{paths::node_digest_file, shell::Script},
    services::teams::FOLDER,
    ssh::{endpoint::NodeEndpoint, reach::SshNodes},
};

/// The teams of a node's last set-up. The default is that of a node without teams.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AppliedTeams {
    pub teams: Vec<Team>,
    /// The Unix time of that set-up.
    pub written_at: u64,
    /// False if that set-up has not ended.
    pub is_complete: bool,
}

impl AppliedTeams {
    /// Describes a node whose set-up has ended.
    pub fn complete(teams: Vec<Team>, written_at: u64) -> Self {
        Self { teams, written_at, is_complete: true }
    }

    /// Parses the output of `read-applied.sh`.
    fn parse(output: &str) -> Option<Self> {
        #[derive(Deserialize)]
        struct Settings {
            teams: Vec<Team>,
        }
        match output.lines().collect::<Vec<_>>()[..] {
            [] => Some(Self::default()),
            [written_at, is_complete, settings] => Some(Self {
                teams: serde_json::from_str::<Settings>(settings).ok()?.teams,
                written_at: written_at.parse().ok()?,
                is_complete: is_complete.parse().ok()?,
            }),
            _ => None,
        }
    }
}

impl SshNodes {
    pub(crate) async fn read_applied_teams(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Option<AppliedTeams> {
        let script = Script::default()
            .variable("SETTINGS", format!("{FOLDER}/settings.json"))
            .variable("DIGEST_FILE", node_digest_file())
            .text(include_str!("read-applied.sh"));
        let output =
            self.output_as_root(at, "reading the limits of teams", &script.into_text(), deadline).await;
        self.release(at).await;
        AppliedTeams::parse(&output.ok()?)
    }
}
