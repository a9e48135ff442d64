//! The names that the masters' program `volume_changes` shares with its clients.

use serde_json::Value;

/// Path of the requests about changes of volumes, at the gateway's port for Marathon.
pub(crate) const VOLUMES_PATH: &str = "/mesostack/volumes";
/// The node in ZooKeeper whose children are the records of changes. Below Marathon's node, its rights follow a change of the password.
pub const RECORDS_NODE: &str = "/marathon/mesostack-volumes";
/// Label of a definition that only reserves new volumes.
pub const PLACEHOLDER_LABEL: &str = "MESOSTACK_PLACEHOLDER";
/// Label of a removed application whose new volumes wait for a restore. It has the number of instances that the application then gets.
pub const AWAITING_LABEL: &str = "MESOSTACK_AWAITS_DATA";

/// Returns true for a definition that only reserves new volumes.
pub fn is_placeholder(definition: &Value) -> bool {
    definition["labels"].get(PLACEHOLDER_LABEL).is_some()
}
