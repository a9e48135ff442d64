//! The obstacles that the cluster's tags cause, with their texts.

use cloudstack::Id;

use super::data_disks::AGENT_TAG;
use crate::state::{Observed, Obstacle, join_first_few};

impl Observed {
    /// Lists the obstacles to every change: the record is deleted, cannot be read, or no longer leads to all machines.
    pub fn record_obstacles(&self) -> Vec<Obstacle> {
        let separated = self.changes_of_others.separated_machines.iter().cloned();
        self.deleted_tags().into_iter().chain(self.unreadable_tags()).chain(separated).collect()
    }

    /// Returns the obstacle to every change if the cluster's network or a data disk has a tag of mesostack that this version
    /// cannot read.
    ///
    /// A change that ignored the tag could undo what it records: an unknown measure of protection, for example, would make all nodes
    /// look unprotected.
    fn unreadable_tags(&self) -> Option<Obstacle> {
        let record = self.record();
        let mut tags = Vec::new();
        // The tags of a network that belongs to no cluster are from an interrupted adoption, and the next adoption removes them.
        if record.cluster.is_some() {
            tags.extend(record.unreadable.iter().map(|key| format!("{key} = {:?}", record.tags[key])));
        }
        tags.extend(self.data_disks.unreadable_tags.iter().cloned());
        if tags.is_empty() {
            return None;
        }
        Some(RecordObstacle::UnreadableTags { tags }.into())
    }
}

/// The reason why no change can rely on the cluster's record.
#[derive(Debug, thiserror::Error)]
pub(super) enum RecordObstacle<'a> {
    #[error(
        "somebody has deleted the cluster's tags from network {network}. The nodes are not affected, \
         and mesostack has a copy of the tags"
    )]
    DeletedTags { network: &'a str },
    #[error(
        "somebody has deleted the security group {group} or its tags, which describe the cluster. The nodes are not affected, \
         and mesostack has a copy of the tags"
    )]
    DeletedGroup { group: String },
    #[error(
        "the cluster has tags that mesostack {} cannot read: {}",
        env!("CARGO_PKG_VERSION"), join_first_few(.tags)
    )]
    UnreadableTags { tags: Vec<String> },
    #[error("the volumes {first} and {second} are both data disks of {agent}")]
    TwoDataDisks { agent: &'a str, first: &'a Id, second: &'a Id },
}

impl RecordObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::DeletedTags { .. } | Self::DeletedGroup { .. } => "network.name",
            Self::UnreadableTags { .. } | Self::TwoDataDisks { .. } => "cluster",
        }
    }

    fn help(&self) -> String {
        match self {
            Self::DeletedTags { .. } => {
                "`mesostack repair-tags` writes the tags back, and changes nothing else. If Terraform \
                 or Ansible manages the network, make that tool keep the tags whose keys start with \
                 `mesostack`"
                    .to_owned()
            }
            Self::DeletedGroup { .. } => {
                "`mesostack repair-tags` writes the group and its tags back, and changes nothing else. Keep the groups \
                 whose names start with `mesostack-`, although no machine may be in them"
                    .to_owned()
            }
            Self::UnreadableTags { .. } => {
                "update mesostack, since a later version has probably written these tags. If somebody \
                 wrote a tag by hand, correct or remove it in CloudStack"
                    .to_owned()
            }
            Self::TwoDataDisks { .. } => {
                format!("remove the tag {AGENT_TAG} from the one that the agent is not to use")
            }
        }
    }
}

impl From<RecordObstacle<'_>> for Obstacle {
    fn from(obstacle: RecordObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}
