//! The nodes in ZooKeeper that belong to the cluster, and their owner.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use secrecy::{ExposeSecret, SecretString};
use sha1::{Digest, Sha1};

pub(crate) const MESOS_ROOT: &str = "/mesos";
pub(crate) const MARATHON_ROOT: &str = "/marathon";
pub(crate) const ROOT: &str = "/";
/// The node with ZooKeeper's quotas and configuration.
pub(crate) const SERVERS_ROOT: &str = "/zookeeper";
/// The node with the tickets of jobs. `tickets.py` has the same path.
pub(crate) const TICKETS_ROOT: &str = "/mesostack-jobs";
/// The nodes that belong to the cluster itself. All other children of the root belong to users' programs.
pub(crate) const OWN_NODES: [&str; 5] = [ROOT, SERVERS_ROOT, MESOS_ROOT, MARATHON_ROOT, TICKETS_ROOT];
/// The node whose children have the log of changes. `upkeep/changes.py` has the same path.
pub(crate) const CHANGES_ROOT: &str = "/marathon/mesostack-changes";

/// The user of Mesos and Marathon.
pub(crate) const OWNER: &str = "mesostack";

/// Returns the id by which access rights and a server's settings name [`OWNER`] with this password.
pub(crate) fn owner_id(password: &SecretString) -> String {
    let digest = Sha1::digest(format!("{OWNER}:{}", password.expose_secret()));
    format!("{OWNER}:{}", BASE64_STANDARD.encode(digest))
}

/// Returns the node with the last time of a routine.
pub(crate) fn routine_node(routine: mesostack_config::Routine) -> String {
    format!("{MARATHON_ROOT}/mesostack-last-{}", routine.name())
}
