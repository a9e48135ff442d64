//! Network tags that say what a run has changed in Mesos and Marathon to move tasks. A later run takes that back.

use super::{MoveRecord, Tag, TagKind, entry::FLAG_VALUE};

/// Start of the subject of the tags about agents.
const AGENT: &str = "agent.";
/// Start of the subject of the tags about applications and pods.
const INSTANCES: &str = "instances.";

impl MoveRecord {
    pub(crate) fn tag(&self) -> Tag {
        match self {
            Self::Deactivated(address) => {
                (TagKind::Move.key_for(format!("{AGENT}{address}")), FLAG_VALUE.to_owned())
            }
            Self::Raised { application, raised, own } => {
                (TagKind::Move.key_for(format!("{INSTANCES}{application}.{raised}")), own.to_string())
            }
        }
    }

    pub(super) fn read(subject: &str, value: &str) -> Option<Self> {
        if let Some(address) = subject.strip_prefix(AGENT) {
            return address.parse().ok().map(Self::Deactivated);
        }
        let (application, raised) = subject.strip_prefix(INSTANCES)?.split_once('.')?;
        let raised = raised.parse().ok()?;
        let own = value.parse().ok()?;
        (own < raised).then(|| Self::Raised { application: application.to_owned(), raised, own })
    }
}
