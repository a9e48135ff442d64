//! The part of a manifest that commands show.

use std::fmt::Write;

use jiff::Timestamp;
use mesostack_messages::{counted, time_text};
use serde::Serialize;

use super::{ClusterPart, Manifest, MarathonPart, ZooKeeperPart};

/// Origin of a backup.
#[derive(Debug, Serialize)]
pub struct Summary<'a> {
    cluster: &'a str,
    created: Timestamp,
    mesostack: &'a str,
    zookeeper: &'a ZooKeeperPart,
    marathon: &'a Option<MarathonPart>,
    #[serde(flatten)]
    of_cluster: &'a ClusterPart,
}

impl<'a> Summary<'a> {
    /// Summarizes a manifest.
    pub fn of(manifest: &'a Manifest) -> Self {
        let Manifest { cluster, created, mesostack, zookeeper, marathon, of_cluster, .. } = manifest;
        Self { cluster, created: *created, mesostack, zookeeper, marathon, of_cluster }
    }

    /// Returns lines for people.
    pub fn text(&self) -> String {
        let mut text = format!("cluster    {}, {}\n", self.cluster.escape_debug(), time_text(self.created));
        let ZooKeeperPart { version, nodes, .. } = self.zookeeper;
        let _ = writeln!(
            text,
            "ZooKeeper  {}: {}",
            version.as_deref().unwrap_or("unknown version").escape_debug(),
            counted(nodes, "node")
        );
        let _ = match self.marathon {
            Some(MarathonPart { version, applications, pods, .. }) => {
                let applications = counted(applications, "application");
                let pods = if *pods == 0 { String::new() } else { format!(", {}", counted(pods, "pod")) };
                writeln!(text, "Marathon   {}: {applications}{pods}", version.escape_debug())
            }
            None => writeln!(text, "Marathon   did not answer: only its state in ZooKeeper is there"),
        };
        if let Some(part) = &self.of_cluster.secrets {
            let logins = counted(part.logins, "named login");
            let secrets = counted(part.of_applications, "secret");
            let _ = writeln!(
                text,
                "secrets    {logins}, {secrets} of applications, the authority; encrypted to {}",
                part.recipients_text()
            );
        } else {
            text.push_str("secrets    not in this backup\n");
        }
        let agents = || self.of_cluster.agents.iter();
        let disks = agents().flat_map(|agent| &agent.data_disk).count();
        if disks > 0 {
            let snapshots = agents().flat_map(|agent| &agent.snapshot).count();
            let _ = writeln!(
                text,
                "disks      {}, {} taken for this backup",
                counted(disks, "data disk"),
                counted(snapshots, "snapshot")
            );
        }
        text
    }
}
