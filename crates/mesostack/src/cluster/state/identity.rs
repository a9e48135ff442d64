//! Names, tags and descriptions by which a run recognises the cluster's resources in the cloud.
//!
//! There is no state file: a later run knows only what these tags say.

use std::collections::BTreeMap;

use crate::{
    config::{NodeName, Role},
    protection::{LoginChanges, Protection},
};

/// Network tag with the cluster's name as its value. It marks the network as the cluster's.
pub(crate) const CLUSTER: &str = "mesostack.cluster";
/// Network tag with the cluster's name as its value, if others made the network. Versions of mesostack that cannot
/// work with such a cluster do not know the tag: to them, the network belongs to somebody else.
pub(crate) const ADOPTED_CLUSTER: &str = "mesostack.adopted";
/// Network tag with the id of the public address that leads to an adopted cluster. While it exists, the firewall
/// rules that others made stay as they are.
pub(crate) const ADOPTED_ADDRESS: &str = "mesostack.adopted.address";
/// Network tag that names the key pair registered for the cluster. The key pair is deleted with the cluster.
pub(crate) const KEY_PAIR: &str = "mesostack.keypair";
/// Prefix of the same tag for each further key pair. Each has a tag of its own: CloudStack changes a tag only
/// by deleting it first, and in between the key pair would belong to nobody.
const FURTHER_KEY_PAIR: &str = "mesostack.keypair.";
/// Prefix of the tag with the number of masters in the ensemble.
const MASTERS: &str = "mesostack.masters.";
/// Value of tags whose key says everything.
pub(crate) const FLAG_VALUE: &str = "told";
/// Network tag that exists while running masters are being reconfigured. It is separate from the masters'
/// marks: a mark is deleted before it is written again, and it also says which masters have ever been
/// healthy.
pub(crate) const RECONFIGURING_MASTERS: &str = "mesostack.telling";
/// Network tag that exists while an upgrade has stopped Marathon on some masters, since its version changes.
pub(crate) const MARATHON_STOPPED: &str = "mesostack.marathon.stopped";
/// Network tag that exists while `mesostack recover` has not brought the masters' data back. Its value is the file that has
/// it.
pub(crate) const RECOVERING: &str = "mesostack.recovering";
/// Mark of a master whose machine was replaced. The new replica of the registry is empty and has to learn the
/// data from the other masters.
pub(crate) const EMPTY_REPLICA: &str = "new";
/// Stands for the configuration's digest in a mark while another configuration is sent to the node.
const UNKNOWN_CONFIGURATION: &str = "-";
/// Stands for the configuration's digest in the mark of a node that others set up.
const ADOPTED_CONFIGURATION: &str = "adopted";
/// Type of the masters' affinity group: CloudStack places its members on different hosts.
pub(crate) const ANTI_AFFINITY: &str = "host anti-affinity";

/// Prefix of the tags for the masters that initialize the registry.
const REGISTRY_INITIALIZER: &str = "mesostack.begins.";

/// Prefix of the tag with the protection that the nodes are configured with.
const PROTECTION: &str = "mesostack.security.";
/// Prefix of the tags with host keys.
const HOST_KEY: &str = "mesostack.hostkey.";
/// Prefix of the tags with agents' groups.
const GROUP: &str = "mesostack.group.";
/// Prefix of the tags with the ids of agents' data disks.
const DATA_DISK: &str = "mesostack.disk.";
/// Prefix of the tags about the substitutes in the nodes' `/etc/hosts`.
const HOSTS: &str = "mesostack.hosts.";
/// Prefix of the tags with set-up marks.
const SET_UP: &str = "mesostack.node.";

/// Returns the key of the tag for a further key pair; the tag's value names the pair.
pub(crate) fn further_key_pair_tag(name: &str) -> String {
    format!("{FURTHER_KEY_PAIR}{name}")
}

/// Maximum length of a key pair's name. A tag's key and its value hold 255 characters each, and the value
/// also contains the fingerprint.
pub(crate) const LONGEST_KEY_PAIR_NAME: usize =
    255 - " 00:00:00:00:00:00:00:00:00:00:00:00:00:00:00:00".len();

/// Returns the value of a key pair's tag: name and fingerprint. Another key pair may have the same name
/// later.
pub(crate) fn key_pair_mark(name: &str, fingerprint: &str) -> String {
    format!("{name} {fingerprint}")
}

/// Splits the value of a key pair's tag into the name and the fingerprint, if it has one.
pub(crate) fn marked_key_pair(mark: &str) -> (&str, Option<&str>) {
    let is_fingerprint =
        |word: &str| word.contains(':') && word.chars().all(|one| one == ':' || one.is_ascii_hexdigit());
    // A name can contain spaces.
    match mark.rsplit_once(' ') {
        Some((name, word)) if is_fingerprint(word) => (name, Some(word)),
        _ => (mark, None),
    }
}

/// Returns true if the tag says that a key pair was registered for the cluster.
pub(crate) fn is_key_pair_tag(key: &str) -> bool {
    key == KEY_PAIR || key.starts_with(FURTHER_KEY_PAIR)
}

/// Returns the key of the network tag with a node's public host key. The tag is written before the machine is
/// created.
pub fn host_key_tag(host_name: &str) -> String {
    format!("{HOST_KEY}{host_name}")
}

/// Returns the key of the network tag with the name of an agent's group. It is written before the machine is created, and
/// stays as long as the agent. An agent without a group has none.
pub(crate) fn group_tag(host_name: &str) -> String {
    format!("{GROUP}{host_name}")
}

/// Returns the key of the network tag with the id of the data disk that an agent's machine mounts. It is written with the host
/// key, before the machine is created.
pub(crate) fn data_disk_tag(host_name: &str) -> String {
    format!("{DATA_DISK}{host_name}")
}

/// Returns the key of the network tag that says which substitute agents a node has in `/etc/hosts`.
pub(crate) fn hosts_tag(host_name: &str) -> String {
    format!("{HOSTS}{host_name}")
}

pub(crate) fn is_data_disk_tag(key: &str) -> bool {
    key.starts_with(DATA_DISK)
}

/// Returns the agent of this cluster whose group the tag names.
pub(crate) fn node_of_group_tag(cluster: &str, key: &str) -> Option<NodeName> {
    node_of(cluster, key.strip_prefix(GROUP)?).filter(|node| node.role == Role::Agent)
}

/// Returns the key of the network tag that says how many masters the ensemble has. It is written before the
/// first master is configured for that number, and replaced after the last one. The number is in the key,
/// because CloudStack changes a tag only by deleting it first.
pub(crate) fn masters_tag(masters: u16) -> String {
    format!("{MASTERS}{masters}")
}

/// Reads the number of masters from a tag's key.
pub(crate) fn masters_of_tag(key: &str) -> Option<u16> {
    key.strip_prefix(MASTERS)?.parse().ok()
}

/// Returns the key of the network tag that says how the nodes are protected. It is written before the first node is
/// configured in that way, and the earlier one is removed after it.
///
/// The value names the generation of the masters' passwords among themselves, once they were changed. The numbers of
/// changes to the logins follow, once there were any.
pub(crate) fn protection_tag(protection: Protection) -> (String, String) {
    let value = match (protection.masters_generation, protection.logins) {
        (1, LoginChanges { all: 0, .. }) => FLAG_VALUE.to_owned(),
        (changed, LoginChanges { all: 0, .. }) => changed.to_string(),
        (generation, LoginChanges { all, frameworks }) => format!("{generation}.{all}.{frameworks}"),
    };
    (format!("{PROTECTION}{protection}"), value)
}

/// Reads the protection from a tag.
pub(crate) fn protection_of_tag((key, value): (&String, &String)) -> Option<Protection> {
    let protection = key.strip_prefix(PROTECTION)?.parse::<Protection>().ok()?;
    let number = |at| value.split('.').nth(at)?.parse::<u32>().ok();
    let logins = LoginChanges { all: number(1).unwrap_or(0), frameworks: number(2).unwrap_or(0) };
    Some(Protection { masters_generation: number(0).unwrap_or(1), logins, ..protection })
}

/// Returns the key of the tag that marks a master's machine as one that initializes the registry. The value
/// is the machine's id. The tag is written before any master has a vote. A machine created later has another
/// id, and so learns the data from the others.
pub(crate) fn registry_initializer_tag(host_name: &str) -> String {
    format!("{REGISTRY_INITIALIZER}{host_name}")
}

pub(crate) fn is_registry_initializer_tag(key: &str) -> bool {
    key.starts_with(REGISTRY_INITIALIZER)
}

/// Prefix of the tags for agents that are being removed.
const PENDING_REMOVAL: &str = "mesostack.leaving.";

/// Returns the key of the tag that marks an agent's machine as being removed; see [`pending_removal_mark`]
/// for its value.
pub(crate) fn pending_removal_tag(host_name: &str) -> String {
    format!("{PENDING_REMOVAL}{host_name}")
}

/// Returns the tag's value: the machine's id, and whether a new machine replaces it. It is written before the
/// agent is drained. Mesos cannot undo draining, so a later run has to finish the removal.
pub(crate) fn pending_removal_mark(machine: &str, replaced: bool) -> String {
    match replaced {
        true => format!("{machine} {REPLACEMENT}"),
        false => machine.to_owned(),
    }
}

/// Returns true if the value says that a new machine replaces the old one.
pub(crate) fn marks_replacement(mark: &str) -> bool {
    mark.split(' ').nth(1) == Some(REPLACEMENT)
}

/// Word for a replacement in that value.
const REPLACEMENT: &str = "anew";

/// Returns the key of the tag that marks a node as set up; see [`set_up_mark`] for its value.
pub(crate) fn set_up_tag(host_name: &str) -> String {
    format!("{SET_UP}{host_name}")
}

/// Returns the mark of a node: machine id, digest of the configuration and, for a master, the number of
/// masters. A replaced machine has another id, so the old mark does not apply to it.
pub(crate) fn set_up_mark(machine: &str, digest: &str, masters: Option<u16>) -> String {
    match masters {
        Some(masters) => format!("{machine} {digest} {masters}"),
        None => format!("{machine} {digest}"),
    }
}

/// Adds the configured attributes and resources to an agent's mark. A Mesos agent compares them with its old
/// ones when it starts.
pub(crate) fn with_agent_info(mark: String, info: Option<String>) -> String {
    info.map_or(mark.clone(), |info| format!("{mark} {info}"))
}

/// Adds a short digest of each service's files to a master's mark. A plan compares them to say which services restart.
pub(crate) fn with_service_digests(mark: &str, digests: &[String]) -> String {
    format!("{mark} {}", digests.join("."))
}

/// Returns the digests of the services in a master's mark. Marks of earlier releases have none.
pub(crate) fn marked_service_digests(mark: &str) -> Vec<&str> {
    mark.split(' ').nth(3).map(|digests| digests.split('.').collect()).unwrap_or_default()
}

/// Returns the attributes and resources in an agent's mark; empty if the file gave none.
pub(crate) fn marked_agent_info(mark: &str) -> &str {
    mark.split(' ').nth(2).unwrap_or_default()
}

/// Returns the id of the machine that was set up.
pub(crate) fn marked_machine(mark: &str) -> Option<&str> {
    mark.split(' ').next()
}

/// Returns the mark of a node that others set up. `masters` is the number of masters that a master knows.
pub(crate) fn adopted_mark(machine: &str, masters: Option<u16>) -> String {
    set_up_mark(machine, ADOPTED_CONFIGURATION, masters)
}

/// Returns true if others set the node up.
pub(crate) fn is_adopted_mark(mark: &str) -> bool {
    mark.split(' ').nth(1) == Some(ADOPTED_CONFIGURATION)
}

/// Returns the host name of the node and the machine's id if the tag is the mark of an adopted node.
pub(crate) fn adopted_machine<'a>(key: &'a str, mark: &'a str) -> Option<(&'a str, &'a str)> {
    let host_name = key.strip_prefix(SET_UP).filter(|_| is_adopted_mark(mark))?;
    Some((host_name, marked_machine(mark)?))
}

/// Returns the name of the cluster that a network with these tags belongs to.
pub(crate) fn cluster_of(tags: &BTreeMap<String, String>) -> Option<&str> {
    tags.get(CLUSTER).or_else(|| tags.get(ADOPTED_CLUSTER)).map(String::as_str)
}

/// Returns true if mesostack wrote the tag.
pub(crate) fn is_own_tag(key: &str) -> bool {
    key.starts_with("mesostack.")
}

/// Returns the mark with an unknown configuration. It is written while the node is reconfigured, so that a
/// later run sets the node up again.
pub(crate) fn reconfiguring_mark(mark: &str) -> String {
    let words = mark.split(' ').enumerate();
    words.map(|(at, word)| if at == 1 { UNKNOWN_CONFIGURATION } else { word }).collect::<Vec<_>>().join(" ")
}

/// Returns true if the node was being reconfigured when the mark was written.
pub(crate) fn is_reconfiguring_mark(mark: &str) -> bool {
    mark.split(' ').nth(1) == Some(UNKNOWN_CONFIGURATION)
}

/// Returns the number of masters in a master's mark.
pub(crate) fn marked_masters(mark: &str) -> Option<u16> {
    mark.split(' ').nth(2)?.parse().ok()
}

/// Returns the network's display text and the affinity group's description. They name the owner from creation
/// on, when no tag exists yet.
pub(crate) fn description(cluster: &str) -> String {
    format!("Mesos cluster {cluster}, made by mesostack")
}

/// Returns the name of the masters' anti-affinity group. The name tells the type, which lists of machines omit.
pub(crate) fn affinity_group(cluster: &str, is_non_strict: bool) -> String {
    format!("{cluster}-masters{}", if is_non_strict { "-non-strict" } else { "" })
}

/// Returns true if this is a name of the masters' anti-affinity group, of either type.
pub(crate) fn is_affinity_group(cluster: &str, name: &str) -> bool {
    [false, true].into_iter().any(|is_non_strict| name == affinity_group(cluster, is_non_strict))
}

/// Returns true if the name has the form of this cluster's node names, with any number.
pub(crate) fn is_node_name(cluster: &str, name: &str) -> bool {
    node_of(cluster, name).is_some()
}

/// Parses a machine's name as a node of this cluster.
pub(crate) fn node_of(cluster: &str, name: &str) -> Option<NodeName> {
    name.strip_prefix(cluster)?.strip_prefix('-')?.parse().ok()
}

/// Returns the node of this cluster that a network tag is about.
pub(crate) fn node_of_tag(cluster: &str, key: &str) -> Option<NodeName> {
    let name = [HOST_KEY, GROUP, DATA_DISK, HOSTS, SET_UP, PENDING_REMOVAL]
        .iter()
        .find_map(|prefix| key.strip_prefix(prefix))?;
    node_of(cluster, name)
}

/// Returns the node of this cluster whose set-up the tag marks.
pub(crate) fn node_of_set_up_tag(cluster: &str, key: &str) -> Option<NodeName> {
    node_of(cluster, key.strip_prefix(SET_UP)?)
}

/// Returns true if the tag describes the masters' ensemble: its size, its set-up or its registry.
pub(crate) fn is_tag_of_masters(cluster: &str, key: &str) -> bool {
    let set_up = node_of_set_up_tag(cluster, key);
    let is_ensemble = key == RECONFIGURING_MASTERS
        || key == MARATHON_STOPPED
        || is_registry_initializer_tag(key)
        || masters_of_tag(key).is_some();
    is_ensemble || set_up.is_some_and(|node| node.role == Role::Master)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_valid_node_names_belong_to_the_cluster() {
        for (name, ours) in [
            ("mesos-master-1", true),
            ("mesos-agent-2829", true),
            ("mesos-agent-0", false),
            ("mesos-agent-07", false),
            ("mesos-agent-", false),
            ("mesos-gateway-1", false),
            ("mesos2-agent-1", false),
            ("agent-1", false),
        ] {
            assert_eq!(is_node_name("mesos", name), ours, "{name}");
        }
    }
}
