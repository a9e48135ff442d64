//! The masters' report about the copies in the repository.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp, fmt::serde::timestamp::second::required as in_seconds};
use secrecy::SecretString;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::{
    data::repository::REPOSITORY_NODE,
    services::repository::UNIT,
    ssh::{endpoint::NodeEndpoint, reach::SshNodes},
};

/// The state of a cluster's copies, as `repository/report.py` writes it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RepositoryReport {
    /// The cluster's folder in the store.
    pub folder: String,
    pub every_seconds: i64,
    pub instances: Vec<SavedInstance>,
    /// The number of the last request whose run has ended.
    #[serde(skip_serializing)]
    pub answered: u64,
    /// The work of an unfinished run.
    pub note: Option<String>,
    /// The reasons why the last run has not saved the cluster, why old copies stay, and why the last check has failed.
    pub failure: Option<String>,
    pub thinning_failure: Option<String>,
    pub check_failure: Option<String>,
}

/// An instance with persistent volumes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SavedInstance {
    pub application: String,
    pub agent: String,
    /// The ids of the volumes by their names.
    pub volumes: BTreeMap<String, String>,
    /// The time from which the masters know the instance.
    #[serde(deserialize_with = "in_seconds::deserialize")]
    pub since: Timestamp,
    pub copy: Option<InstanceCopy>,
    /// The reason why the last attempt has made no copy.
    pub failure: Option<String>,
}

/// The volumes of an instance at one moment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct InstanceCopy {
    /// The id of restic's snapshot.
    pub snapshot: String,
    #[serde(deserialize_with = "in_seconds::deserialize")]
    pub time: Timestamp,
    pub pause_seconds: f64,
    pub volumes: BTreeMap<String, SavedVolume>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedVolume {
    pub bytes: u64,
    /// The ids of the tasks' user and group, if each agent chooses them itself.
    pub owner: Option<[u32; 2]>,
}

impl InstanceCopy {
    pub fn bytes(&self) -> u64 {
        self.volumes.values().map(|volume| volume.bytes).sum()
    }
}

impl RepositoryReport {
    /// Lists the instances that have missed a whole run.
    pub fn overdue(&self, now: Timestamp) -> impl Iterator<Item = &SavedInstance> {
        let longest_age = SignedDuration::from_secs(self.every_seconds.saturating_mul(2));
        self.instances.iter().filter(move |instance| {
            let last = instance.copy.as_ref().map_or(instance.since, |copy| copy.time);
            now.duration_since(last) > longest_age
        })
    }
}

/// A folder of the store with its key.
#[derive(Clone, Debug, Serialize)]
pub struct OpenFolder {
    pub folder: String,
    #[serde(serialize_with = "crate::protection::secret_text::serialize")]
    pub key: SecretString,
}

impl SshNodes {
    /// Reads the report from a master's ZooKeeper. It is empty until the masters have first looked at the repository.
    pub async fn read_repository_report(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Option<RepositoryReport> {
        let data = self.zookeeper_data(at, deadline).await.ok()?;
        let mut session = data.server(&data.address).open(data.login.as_ref(), deadline).await.ok()?;
        let found = session.data(&[format!("{REPOSITORY_NODE}/report")]).await.ok()?;
        session.close().await;
        found
            .into_iter()
            .next()
            .map_or(Some(RepositoryReport::default()), |(_, text)| serde_json::from_slice(&text).ok())
    }

    /// Lets a master look at once whether a run is due. Its timer does the same each minute.
    pub async fn start_repository_service(&self, at: &NodeEndpoint, deadline: Instant) {
        let script = format!("systemctl start --no-block {UNIT}");
        self.output_as_root(at, "starting a run", &script, deadline).await.ok();
    }
}
