//! The names and descriptions that a cluster's resources get when they are created.

use mesostack_config::{AntiAffinity, NodeName};

/// Type of the masters' affinity group: CloudStack places its members on different hosts.
pub(crate) const ANTI_AFFINITY: &str = "host anti-affinity";

/// Returns the network's display text and the affinity group's description. They name the owner from creation
/// on, when no tag exists yet.
pub(crate) fn description(cluster: &str) -> String {
    format!("Mesos cluster {cluster}, made by mesostack")
}

/// Returns the name of the masters' anti-affinity group. The name tells the type, which lists of machines omit.
pub(crate) fn affinity_group(cluster: &str, kind: AntiAffinity) -> String {
    format!("{cluster}-masters{}", if kind == AntiAffinity::NonStrict { "-non-strict" } else { "" })
}

/// Returns true if this is a name of the masters' anti-affinity group, of either type.
pub(crate) fn is_affinity_group(cluster: &str, name: &str) -> bool {
    [AntiAffinity::Strict, AntiAffinity::NonStrict]
        .into_iter()
        .any(|kind| name == affinity_group(cluster, kind))
}

/// Returns true if the name has the form of this cluster's node names, with any number.
pub(crate) fn is_node_name(cluster: &str, name: &str) -> bool {
    NodeName::of_host(cluster, name).is_some()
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
