//! The public keys of the nodes for WireGuard, and the list of peers that the masters have.

use std::net::Ipv4Addr;

use mesostack_config::{NodeName, Role};
use mesostack_node::{PeerList, is_public_key};

use super::{
    NodeRecord, PublicKey, Published, Record, RecordedKey, Tag, TagKind, digest, entry::end_of_host_key,
};
use crate::state::{MachineState, Observed};

/// Stands for the digest of a list while a run publishes lists.
const UNKNOWN: &str = "-";

impl PublicKey {
    /// Spells the tag. The end of the host key follows, so that the tag does not apply to the node's next machine.
    ///
    /// Even and odd generations have tags of their own. A changed tag is missing for a moment, which must not happen to the key in use.
    pub(crate) fn tag(&self, host_name: &str, host_key: Option<&str>) -> Tag {
        let Self { address, generation, key } = self;
        let kind = if generation.is_multiple_of(2) { TagKind::EvenKey } else { TagKind::OddKey };
        (kind.key_for(host_name), format!("{address} {generation} {key} {}", end_of_host_key(host_key)))
    }
}

impl RecordedKey {
    pub(super) fn read(value: &str) -> Option<Self> {
        let [address, generation, key, host_key] = *value.split(' ').collect::<Vec<_>>() else { return None };
        let key = is_public_key(key).then(|| key.to_owned())?;
        let key = PublicKey { address: address.parse().ok()?, generation: generation.parse().ok()?, key };
        Some(Self { key, end_of_host_key: host_key.to_owned() })
    }
}

/// The machine of a node in the list of peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PeerMachine {
    /// The machine has the node's address.
    AtNodeAddress,
    /// The machine has this address in a shared network.
    At(Ipv4Addr),
}

impl Published {
    pub(crate) fn of(list: &PeerList) -> Self {
        let masters = list.lines.lines().filter(|line| is_line_of_master(line)).collect::<String>();
        Self { serial: list.serial, digest: digest(&list.lines), masters: digest(&masters) }
    }

    /// Returns the record for the time in which the masters may have any later list.
    pub(crate) fn changing(earlier: Option<Self>) -> Self {
        let earlier = earlier.unwrap_or_else(|| Self::of(&PeerList::default()));
        Self { digest: UNKNOWN.to_owned(), ..earlier }
    }

    pub(crate) fn tag(&self) -> Tag {
        (TagKind::Peers.key(), format!("{} {} {}", self.serial, self.digest, self.masters))
    }

    pub(super) fn read(value: &str) -> Option<Self> {
        let [serial, digest, masters] = *value.split(' ').collect::<Vec<_>>() else { return None };
        Some(Self { serial: serial.parse().ok()?, digest: digest.to_owned(), masters: masters.to_owned() })
    }
}

/// Returns true if a line of the list of peers begins with a master's name.
fn is_line_of_master(line: &str) -> bool {
    let name = line.split(' ').next().unwrap_or_default();
    name.parse::<NodeName>().is_ok_and(|node| node.role == Role::Master)
}

impl NodeRecord {
    /// Returns the keys of the node's present machine.
    pub(crate) fn public_keys(&self) -> Vec<&PublicKey> {
        let present = end_of_host_key(self.host_key.as_deref());
        let keys = self.wireguard_keys.iter().filter(|recorded| recorded.end_of_host_key == present);
        keys.map(|recorded| &recorded.key).collect()
    }
}

impl Record {
    /// Returns the list of the nodes that have keys and that `machine_of` knows, with the recorded serial number.
    pub(crate) fn peer_list(&self, machine_of: impl Fn(&str) -> Option<PeerMachine>) -> PeerList {
        let lines = self.nodes.iter().filter_map(|(name, node)| {
            let keys = node.public_keys();
            let address = keys.first()?.address;
            let machine = machine_of(name)?;
            let mut line = format!("{} {address}", NodeName::of_host(self.cluster.as_ref()?, name)?);
            for PublicKey { generation, key, .. } in keys {
                line.push_str(&format!(" {generation}:{key}"));
            }
            if let PeerMachine::At(address) = machine {
                line.push_str(&format!(" machine={address}"));
            }
            Some(line + "\n")
        });
        PeerList {
            serial: self.published_peers.as_ref().map_or(0, |published| published.serial),
            lines: lines.collect(),
        }
    }
}

impl Observed {
    /// Returns the list of peers that the nodes need. Returns `None` for a cluster without encryption.
    pub fn peer_list(&self) -> Option<PeerList> {
        let machine_of = |name: &str| {
            let machine = self.machine(name).filter(|machine| machine.state != MachineState::Failed)?;
            self.peer_machine(self.machine_address(machine), self.record().node(name).has_outdated_logins)
        };
        if self.protection().accepted.encryption { Some(self.record().peer_list(machine_of)) } else { None }
    }

    /// Decides how a machine is in the list of peers. `address` is its address in a shared network.
    ///
    /// Clients reach a master in a shared network directly. So a master with outdated logins is no peer there: its gateway then
    /// reaches no leader, and a removed login gets nothing from it.
    pub(crate) fn peer_machine(
        &self,
        address: Option<Ipv4Addr>,
        has_outdated_logins: bool,
    ) -> Option<PeerMachine> {
        match self.shared_network {
            None => Some(PeerMachine::AtNodeAddress),
            Some(_) if has_outdated_logins => None,
            Some(_) => address.map(PeerMachine::At),
        }
    }

    /// Returns true if a node's present machine has published its key of this generation.
    pub fn has_public_key(&self, host_name: &str, generation: u32) -> bool {
        self.record().node(host_name).public_keys().iter().any(|key| key.generation == generation)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::{Entry, Tags};

    fn key(generation: u32) -> PublicKey {
        let key = format!("{}{generation}=", "k".repeat(42));
        PublicKey { address: Ipv4Addr::new(172, 16, 0, 11), generation, key }
    }

    #[test]
    fn the_list_has_only_the_keys_of_present_machines() {
        let host_key = "ssh-ed25519 AAAAfirstmachine";
        let mut tags = Tags::from([Entry::Cluster("mesos").tag()]);
        for name in ["mesos-master-1", "mesos-agent-1", "mesos-agent-2"] {
            tags.extend([Entry::HostKey(name, host_key).tag()]);
            tags.extend([1, 2, 3].map(|generation| key(generation).tag(name, Some(host_key))));
        }
        assert_eq!(
            Record::of(tags.clone()).peer_list(|_| Some(PeerMachine::AtNodeAddress)).lines.lines().count(),
            3
        );
        tags.extend([Entry::HostKey("mesos-agent-1", "ssh-ed25519 AAAAsecondmachine").tag()]);
        let list = Record::of(tags.clone())
            .peer_list(|name| (name != "mesos-agent-2").then_some(PeerMachine::AtNodeAddress));
        assert_eq!(list.lines, format!("master-1 172.16.0.11 2:{} 3:{}\n", key(2).key, key(3).key));
    }

    #[test]
    fn a_value_with_anything_but_a_key_is_not_read() {
        let (_, value) = key(1).tag("mesos-agent-1", None);
        assert_eq!(
            RecordedKey::read(&value),
            Some(RecordedKey { key: key(1), end_of_host_key: "-".to_owned() })
        );
        for other in [value.replace('k', "\n"), value.replace(" 1 ", " one "), "172.16.0.11 -".to_owned()] {
            assert_eq!(RecordedKey::read(&other), None, "{other}");
        }
    }
}
