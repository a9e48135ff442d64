//! The obstacles that the cluster's tags cause, with their texts.

use cloudstack::Id;

use super::data_disks::AGENT_TAG;
use crate::state::{Obstacle, join_first_few};

/// The reason why no change can rely on the cluster's record.
#[derive(Debug, thiserror::Error)]
pub(super) enum RecordObstacle<'a> {
    #[error(
        "somebody has deleted the cluster's tags from network {network}. The nodes are not affected, \
         and mesostack has a copy of the tags"
    )]
    DeletedTags { network: &'a str },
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
            Self::DeletedTags { .. } => "network.name",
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
