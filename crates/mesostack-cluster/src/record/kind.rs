//! The kinds of tags that a cluster's network has, and their keys.

use std::fmt::Display;

/// Start of the keys of all tags that mesostack writes.
pub(super) const PREFIX: &str = "mesostack.";
/// Longest key or value of a tag that CloudStack stores, in characters.
pub(super) const LONGEST_VALUE: usize = 255;

/// A kind of tag of the cluster's network. [`Entry`](super::Entry) says what each kind records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TagKind {
    Cluster,
    AdoptedCluster,
    AdoptedAddress,
    GuestCluster,
    OwnAddress,
    KeyPair,
    FurtherKeyPair,
    Masters,
    ReconfiguringMasters,
    MarathonStopped,
    Recovering,
    Protection,
    Target,
    Soak,
    Move,
    HostKey,
    Group,
    DataDisk,
    Hosts,
    SetUp,
    Removal,
    Initializer,
    OutdatedLogins,
    EvenKey,
    OddKey,
    Peers,
    Operator,
    AdmittedOperators,
    RotatesOutput,
    SnapshotPolicies,
    Restoring,
    Stopped,
    DataRestored,
    DiskSource,
    ExtraAgent,
    PreventsDestroy,
    AppRestore,
    VolumeSwitch,
    Range,
    GrowthPause,
    Decline,
    ScaledAgent,
    ZooKeeperLogins,
    OwnHostKey,
    OtherOwnHostKey,
    SecondHostKey,
    Teams,
    ExpectedRoutine,
    Revoking,
    RemovedOperator,
    NodesRange,
    AdmittedSource,
    MachineAddress,
    ClusterId,
    SafeDefault,
    TeamLabel,
    TeamSecrets,
}

/// The key of each kind after [`PREFIX`], in the order of the variants. A key that ends with a dot continues with the tag's
/// subject, such as a host name or a number.
const KEYS: [(TagKind, &str); 57] = [
    (TagKind::Cluster, "cluster"),
    (TagKind::AdoptedCluster, "adopted"),
    (TagKind::AdoptedAddress, "adopted.address"),
    (TagKind::GuestCluster, "existing"),
    (TagKind::OwnAddress, "address"),
    (TagKind::KeyPair, "keypair"),
    (TagKind::FurtherKeyPair, "keypair."),
    (TagKind::Masters, "masters."),
    (TagKind::ReconfiguringMasters, "telling"),
    (TagKind::MarathonStopped, "marathon.stopped"),
    (TagKind::Recovering, "recovering"),
    (TagKind::Protection, "security."),
    (TagKind::Target, "target."),
    (TagKind::Soak, "soak."),
    (TagKind::Move, "moving."),
    (TagKind::HostKey, "hostkey."),
    (TagKind::Group, "group."),
    (TagKind::DataDisk, "disk."),
    (TagKind::Hosts, "hosts."),
    (TagKind::SetUp, "node."),
    (TagKind::Removal, "leaving."),
    (TagKind::Initializer, "begins."),
    (TagKind::OutdatedLogins, "outdated."),
    (TagKind::EvenKey, "wg0."),
    (TagKind::OddKey, "wg1."),
    (TagKind::Peers, "peers"),
    (TagKind::Operator, "operator."),
    (TagKind::AdmittedOperators, "admits."),
    (TagKind::RotatesOutput, "rotation"),
    (TagKind::SnapshotPolicies, "snapshots"),
    (TagKind::Restoring, "restoring"),
    (TagKind::Stopped, "stopped"),
    (TagKind::DataRestored, "restored"),
    (TagKind::DiskSource, "source."),
    (TagKind::ExtraAgent, "extra."),
    (TagKind::PreventsDestroy, "prevent-destroy"),
    (TagKind::AppRestore, "app-restore"),
    (TagKind::VolumeSwitch, "app-switch."),
    (TagKind::Range, "range."),
    (TagKind::GrowthPause, "growth."),
    (TagKind::Decline, "declined."),
    (TagKind::ScaledAgent, "scaled."),
    (TagKind::ZooKeeperLogins, "zookeeper-logins"),
    (TagKind::OwnHostKey, "sshkey0."),
    (TagKind::OtherOwnHostKey, "sshkey1."),
    (TagKind::SecondHostKey, "secondkey."),
    (TagKind::Teams, "teams"),
    (TagKind::ExpectedRoutine, "expects."),
    (TagKind::Revoking, "revoking"),
    (TagKind::RemovedOperator, "removed-operator"),
    (TagKind::NodesRange, "nodes-range"),
    (TagKind::AdmittedSource, "allow."),
    (TagKind::MachineAddress, "machine-address."),
    (TagKind::ClusterId, "id"),
    (TagKind::SafeDefault, "default."),
    (TagKind::TeamLabel, "label."),
    (TagKind::TeamSecrets, "team-secrets"),
];

impl TagKind {
    /// The kinds whose value is the name of the network's cluster.
    pub(super) const WITH_CLUSTER_NAME: [Self; 3] = [Self::Cluster, Self::AdoptedCluster, Self::GuestCluster];

    /// The kinds that are about one node, and that are removed with the node.
    pub(super) const OF_NODES: [Self; 17] = [
        Self::HostKey,
        Self::SecondHostKey,
        Self::OwnHostKey,
        Self::OtherOwnHostKey,
        Self::Group,
        Self::DataDisk,
        Self::Hosts,
        Self::SetUp,
        Self::Removal,
        Self::OutdatedLogins,
        Self::EvenKey,
        Self::OddKey,
        Self::AdmittedOperators,
        Self::DiskSource,
        Self::ExtraAgent,
        Self::ScaledAgent,
        Self::MachineAddress,
    ];

    /// The two kinds for the host keys that are not in user-data.
    pub(crate) const OF_OWN_HOST_KEYS: [Self; 2] = [Self::OwnHostKey, Self::OtherOwnHostKey];

    /// The kinds that only a cluster with encryption has.
    pub(crate) const OF_ENCRYPTION: [Self; 3] = [Self::EvenKey, Self::OddKey, Self::Peers];

    /// Returns the key of a kind without a subject. For another kind, it returns the start of all keys.
    pub(crate) fn key(self) -> String {
        self.key_for("")
    }

    /// Returns the key of the tag about this subject.
    pub(crate) fn key_for(self, subject: impl Display) -> String {
        format!("{PREFIX}{}{subject}", KEYS[self as usize].1)
    }

    /// Splits a key into its kind and its subject. Returns `None` if this version does not know the key.
    pub(super) fn of(key: &str) -> Option<(Self, &str)> {
        let key = key.strip_prefix(PREFIX)?;
        KEYS.iter().find_map(|(kind, start)| {
            let subject = key.strip_prefix(start)?;
            (start.ends_with('.') != subject.is_empty()).then_some((*kind, subject))
        })
    }
}

/// Returns the key of the network tag with the public host key of a node's first boot. The tag is written before the machine is
/// created.
pub fn host_key_tag(host_name: &str) -> String {
    TagKind::HostKey.key_for(host_name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_is_read_as_its_own_kind_and_is_in_the_manual() {
        let manual = include_str!("../../../../docs/formats.md");
        for (kind, start) in KEYS {
            let subject = if start.ends_with('.') { "a.b" } else { "" };
            assert_eq!(kind.key(), format!("mesostack.{start}"));
            assert_eq!(TagKind::of(&kind.key_for(subject)), Some((kind, subject)));
            assert!(manual.contains(&format!("`{}", kind.key())), "{kind:?}");
        }
    }
}
