//! Network tags that say what a run has changed in Mesos and Marathon to move tasks. A later run takes that back.

use std::net::Ipv4Addr;

use sha2::{Digest, Sha256};

use super::identity::FLAG_VALUE;

/// Prefix of all these tags.
const MOVING: &str = "mesostack.moving.";
/// Prefix of the tags about agents, after [`MOVING`].
const AGENT: &str = "agent.";
/// Prefix of the tags about applications and pods, after [`MOVING`].
const INSTANCES: &str = "instances.";

/// A change that is about to be made. Its tag is written first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::cluster) enum MoveRecord {
    /// The agent at this address is deactivated.
    Deactivated(Ipv4Addr),
    /// The application has `raised` instances in place of `own`. Any other number is the user's.
    Raised { application: String, raised: u32, own: u32 },
}

/// Returns the name of an application in tags. Its id can be longer than a key.
pub(in crate::cluster) fn application_digest(id: &str) -> String {
    hex::encode(&Sha256::digest(id)[..8])
}

/// Returns true if the tag with this key is a [`MoveRecord`].
pub(in crate::cluster) fn is_move_tag(key: &str) -> bool {
    key.starts_with(MOVING)
}

impl MoveRecord {
    pub(in crate::cluster) fn tag(&self) -> (String, String) {
        match self {
            Self::Deactivated(address) => (format!("{MOVING}{AGENT}{address}"), FLAG_VALUE.to_owned()),
            Self::Raised { application, raised, own } => {
                (format!("{MOVING}{INSTANCES}{application}.{raised}"), own.to_string())
            }
        }
    }

    pub(in crate::cluster) fn of_tag((key, value): (&String, &String)) -> Option<Self> {
        let key = key.strip_prefix(MOVING)?;
        if let Some(address) = key.strip_prefix(AGENT) {
            return address.parse().ok().map(Self::Deactivated);
        }
        let (application, raised) = key.strip_prefix(INSTANCES)?.split_once('.')?;
        let (raised, own) = (raised.parse().ok()?, value.parse().ok()?);
        (own < raised).then(|| Self::Raised { application: application.to_owned(), raised, own })
    }
}
