//! The files and folders of a node that several services and their clients share.

use mesostack_config::{Node, Spec};

/// Directory for all of mesostack's files on a node.
pub(crate) const CONFIG_DIRECTORY: &str = "/etc/mesostack";
/// Directory for the programs and settings that the image has from mesostack.
pub(crate) const IMAGE_DIRECTORY: &str = "/usr/lib/mesostack";

/// Folder of an agent's sandboxes, unless the file sets the flag `work_dir`.
pub(crate) const AGENT_WORK_DIRECTORY: &str = "/var/lib/mesos/agent";

/// Returns the folder of an agent's sandboxes.
pub(crate) fn agent_work_directory(spec: &Spec, agent: &Node) -> String {
    spec.agent_flags(agent).text("work_dir").unwrap_or(AGENT_WORK_DIRECTORY).to_owned()
}

/// File with all secrets of the cluster, on each master. Only root can read it.
pub const SECRETS_FILE: &str = "/etc/mesostack/secrets.json";
/// File with the name and the password that mesostack uses on a node. Only root can read it.
pub(crate) const OPERATOR_FILE: &str = "/etc/mesostack/operator";
/// Data directory of ZooKeeper.
pub const ZOOKEEPER_DATA: &str = "/var/lib/zookeeper";

/// File with the digest of the applied configuration. It is written last.
pub(crate) fn node_digest_file() -> String {
    format!("{CONFIG_DIRECTORY}/node.digest")
}

/// File with the address of the masters' data in ZooKeeper, and the password for it.
pub(crate) const ZOOKEEPER_URL_FILE: &str = "/etc/mesostack/mesos-zookeeper";

/// Folder with cloud-init's folder for the machine, which has a copy of the user-data.
pub(crate) const CLOUD_INIT_INSTANCES: &str = "/var/lib/cloud/instances";

/// File with the operators' public keys, if the cluster has a list of operators.
pub(crate) const OPERATORS_LIST: &str = "/etc/ssh/mesostack-operators";
