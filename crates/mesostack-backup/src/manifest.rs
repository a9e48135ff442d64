//! The manifest: the first file of a backup, which describes the others.

use std::net::Ipv4Addr;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Contents, SecretsPart};

/// Version of the format. Newer ones are refused.
pub(super) const VERSION: u64 = 1;
/// Value of `kind`.
const KIND: &str = "mesostack backup";

/// Description of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    kind: String,
    /// Version of the format.
    pub version: u64,
    /// Version of mesostack that wrote the backup.
    pub mesostack: String,
    /// Name of the cluster.
    pub cluster: String,
    /// Time at which the copy was complete.
    pub created: Timestamp,
    pub zookeeper: ZooKeeperPart,
    /// `None` if Marathon did not answer. Its state is part of ZooKeeper's data all the same.
    pub marathon: Option<MarathonPart>,
    #[serde(flatten)]
    pub of_cluster: ClusterPart,
    /// The other files, in the order of the archive.
    pub files: Vec<FileEntry>,
}

/// The part of a backup that a new cluster needs besides ZooKeeper's data. Backups of earlier releases lack this part.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClusterPart {
    pub public_address: Option<Ipv4Addr>,
    pub agents: Vec<SavedAgent>,
    pub secrets: Option<SecretsPart>,
    /// The names of the cluster's safe defaults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub safe_defaults: Vec<String>,
    /// The user of the tasks that name none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub task_user: Option<String>,
    /// The id of the cluster's zone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone_id: Option<String>,
}

/// An agent at the time of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedAgent {
    pub number: u16,
    pub group: Option<String>,
    /// Id of the agent's data disk.
    pub data_disk: Option<String>,
    /// Id of the snapshot that was taken for the backup.
    pub snapshot: Option<String>,
}

/// ZooKeeper's part of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZooKeeperPart {
    /// Version of the server.
    pub version: Option<String>,
    /// Last transaction, in hexadecimal as in the names of ZooKeeper's files.
    pub last_transaction: String,
    /// Number of nodes that do not depend on a session. The root is not counted.
    pub nodes: u64,
    /// Number of nodes that end with the session that created them.
    pub ephemeral_nodes: u64,
}

impl ZooKeeperPart {
    pub(super) fn of(contents: &Contents, version: Option<String>) -> Self {
        Self {
            version,
            last_transaction: format!("{:x}", contents.last_transaction),
            nodes: contents.nodes,
            ephemeral_nodes: contents.ephemeral_nodes,
        }
    }
}

/// Marathon's part of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MarathonPart {
    pub version: String,
    /// Id that Marathon has as a framework of Mesos.
    pub framework_id: Option<String>,
    pub applications: u64,
    pub pods: u64,
    pub groups: u64,
}

/// A file of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileEntry {
    pub path: String,
    pub bytes: u64,
    /// SHA-256 in lower-case hexadecimal.
    pub sha256: String,
}

/// Fields that are checked first.
#[derive(Deserialize)]
struct Head {
    kind: String,
    version: u64,
}

/// Reason for refusing a manifest.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Refused {
    NotAManifest(String),
    /// The text is no JSON, or is a manifest with wrong fields.
    Damaged(String),
    Newer(u64),
}

impl Manifest {
    /// Makes the manifest of a new backup. `files` are added later.
    pub(super) fn new(
        cluster: &str,
        created: Timestamp,
        zookeeper: ZooKeeperPart,
        marathon: Option<MarathonPart>,
    ) -> Self {
        Self {
            kind: KIND.to_owned(),
            version: VERSION,
            mesostack: env!("CARGO_PKG_VERSION").to_owned(),
            cluster: cluster.to_owned(),
            created,
            zookeeper,
            marathon,
            of_cluster: ClusterPart::default(),
            files: Vec::new(),
        }
    }

    pub(super) fn parse(text: &[u8]) -> Result<Self, Refused> {
        let wrong = |error: serde_json::Error| match error.classify() {
            serde_json::error::Category::Data => Refused::NotAManifest(error.to_string()),
            _ => Refused::Damaged(error.to_string()),
        };
        let head: Head = serde_json::from_slice(text).map_err(wrong)?;
        if head.kind != KIND {
            return Err(Refused::NotAManifest(format!("its `kind` is not \"{KIND}\"")));
        }
        if head.version > VERSION {
            return Err(Refused::Newer(head.version));
        }
        serde_json::from_slice(text).map_err(|error| Refused::Damaged(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_newer_version_is_refused_whatever_else_it_has() {
        let newer = json!({ "kind": KIND, "version": 2, "zookeeper": "elsewhere" }).to_string();
        assert_eq!(Manifest::parse(newer.as_bytes()), Err(Refused::Newer(2)));
        let other = json!({ "kind": "mesostack plan", "version": 1 }).to_string();
        assert!(matches!(Manifest::parse(other.as_bytes()), Err(Refused::NotAManifest(_))));
    }

    #[test]
    fn unknown_fields_are_skipped() {
        let part =
            ZooKeeperPart { version: None, last_transaction: "1f".into(), nodes: 3, ephemeral_nodes: 0 };
        let manifest = Manifest::new("mesos", Timestamp::UNIX_EPOCH, part, None);
        let mut text = serde_json::to_value(&manifest).unwrap();
        text["later"] = json!(1);
        assert_eq!(Manifest::parse(text.to_string().as_bytes()), Ok(manifest));
    }
}
