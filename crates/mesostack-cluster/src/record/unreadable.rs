//! Tags of mesostack that this version cannot read.
//!
//! A later version has probably written such a tag. A change that ignored the tag could undo what it records: an unknown measure
//! of protection, for example, would make all nodes look unprotected.

use mesostack_config::{NodeName, Routine};

use super::{
    MoveRecord, SetUpMark, TagKind, app_restore,
    entry::{read_protection, read_removal},
    kind::PREFIX,
    obstacles::RecordObstacle,
    upgrades::read_target,
};
use crate::state::{Observed, Obstacle};

impl Observed {
    /// Lists the obstacles to every change: the record is deleted, cannot be read, or no longer leads to all machines.
    pub fn record_obstacles(&self) -> Vec<Obstacle> {
        let separated = self.changes_of_others.separated_machines.iter().cloned();
        self.deleted_tags().into_iter().chain(self.unreadable_tags()).chain(separated).collect()
    }

    /// Returns the obstacle to every change if the cluster's network or a data disk has a tag of mesostack that this version
    /// cannot read.
    fn unreadable_tags(&self) -> Option<Obstacle> {
        // The tags of a network that belongs to no cluster are from an interrupted adoption, and the next adoption removes them.
        let cluster = self.record().cluster();
        let own = self.record().texts().filter(|(key, _)| key.starts_with(PREFIX));
        let unreadable =
            own.filter(|(key, value)| cluster.is_some_and(|name| !is_readable(name, key, value)));
        let unreadable = unreadable.map(|(key, value)| format!("{key} = {value:?}"));
        let tags = unreadable.chain(self.data_disks.unreadable_tags.iter().cloned()).collect::<Vec<_>>();
        if tags.is_empty() {
            return None;
        }
        Some(RecordObstacle::UnreadableTags { tags }.into())
    }
}

fn is_readable(cluster: &str, key: &str, value: &str) -> bool {
    use TagKind::*;
    let Some((kind, subject)) = TagKind::of(key) else { return false };
    let node = NodeName::of_host(cluster, subject);
    match kind {
        Cluster | AdoptedCluster | GuestCluster | ClusterId | AdoptedAddress | KeyPair | FurtherKeyPair => {
            true
        }
        NodesRange => value.parse::<ipnet::Ipv4Net>().is_ok(),
        AdmittedSource => super::shared_network::read_admitted_source(subject).is_some(),
        MachineAddress => node.is_some() && value.parse::<std::net::Ipv4Addr>().is_ok(),
        OwnAddress => value.parse::<std::net::Ipv4Addr>().is_ok(),
        ReconfiguringMasters | MarathonStopped | Recovering | Operator | RotatesOutput | ZooKeeperLogins => {
            true
        }
        SnapshotPolicies | Restoring | Stopped | DataRestored | PreventsDestroy | Teams | Revoking => true,
        ExpectedRoutine => {
            Routine::ALL.iter().any(|one| one.name() == subject) && value.parse::<u32>().is_ok()
        }
        DiskSource | ExtraAgent | ScaledAgent | SecondHostKey | OwnHostKey | OtherOwnHostKey => {
            node.is_some()
        }
        Range => super::ranges::read_range(value).is_some(),
        GrowthPause => super::ranges::GrowthPause::read(value).is_some(),
        AppRestore => app_restore::AppRestore::read(value).is_some(),
        VolumeSwitch => app_restore::VolumeSwitch::read(value).is_some(),
        Masters => subject.parse::<u16>().is_ok(),
        Protection => read_protection(subject, value).is_some(),
        Target => subject.parse::<u32>().is_ok() && read_target(value).is_some(),
        Soak => super::Soak::read(value).is_some(),
        Move => MoveRecord::read(subject, value).is_some(),
        // A host key that cannot be read keeps only its node from being reached, and `replace` corrects that.
        HostKey | Group | DataDisk | Hosts | Initializer | OutdatedLogins | AdmittedOperators => {
            node.is_some()
        }
        SetUp => node.is_some_and(|node| SetUpMark(value.to_owned()).is_readable(node.role)),
        EvenKey | OddKey => node.is_some() && super::PublicKey::read(value).is_some(),
        Peers => super::Published::read(value).is_some(),
        Removal => node.is_some() && read_removal(value).is_some(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tags_of_all_releases_are_readable() {
        for (key, value) in [
            ("cluster", "mesos"),
            ("adopted.address", "7"),
            ("keypair", "my key"),
            ("keypair.my key", "my key aa:bb"),
            ("masters.3", "told"),
            ("telling", "told"),
            ("security.1.tpafm.tpaf.tpaf.1", "told"),
            ("security.7.tpafm.tpaf.tpaf.2.1", "2"),
            ("security.9.pa.pa.-.2", "1.4.1"),
            ("security.9.tpafem.tpafe.tpafe.2", "2.0.0.2"),
            ("target.2", "7 2026-01-01T00:00:00Z debian 12"),
            ("soak.7", "600 2"),
            ("moving.agent.172.16.0.101", "told"),
            ("moving.instances.0123456789abcdef.3", "2"),
            ("hostkey.mesos-agent-1", "anything"),
            ("node.mesos-master-1", "new"),
            ("node.mesos-master-1", "7 digest 3"),
            ("node.mesos-master-1", "7 - 3 a.b.c.d"),
            ("node.mesos-agent-1", "7 adopted"),
            ("node.mesos-agent-1", "7 digest info"),
            ("leaving.mesos-agent-1", "7"),
            ("leaving.mesos-agent-1", "7 anew"),
            ("leaving.mesos-agent-1", "7 anew 0123456789ab"),
        ] {
            assert!(is_readable("mesos", &format!("{PREFIX}{key}"), value), "{key} = {value}");
        }
    }

    #[test]
    fn unknown_keys_and_unknown_parts_are_unreadable() {
        for (key, value) in [
            ("vpc", "7"),
            ("cluster.kind", "vpc"),
            ("masters.three", "told"),
            ("security.1.tpafxm.tpafx.tpafx.1", "told"),
            ("security.1.tpafm.tpaf.tpaf.1", "1.2.3.4.5.6"),
            ("target.2", "7"),
            ("soak.7", "600 2 more"),
            ("moving.pod.7", "2"),
            ("hostkey.mesos-gateway-1", "ssh-ed25519 AAAA"),
            ("node.mesos-master-1", "7 digest 3 a.b.c.d more"),
            ("node.mesos-agent-1", "new"),
            ("leaving.mesos-agent-1", "7 later"),
            ("expects.update", "60"),
            ("expects.backup", "daily"),
        ] {
            assert!(!is_readable("mesos", &format!("{PREFIX}{key}"), value), "{key} = {value}");
        }
    }
}
