//! Reads the tags of a cluster's network.

use std::{collections::BTreeMap, net::Ipv4Addr};

use cloudstack::{Id, resource};
use mesostack_config::{ExpectedRoutines, NodeName, Role, Routine, RoutineInterval, Spec};
use mesostack_node::protection::Protection;

use super::{SetUpMark, Tag, TagKind, entry::read_protection, kind::PREFIX};
use crate::state::{ClusterState, Network, Observed, PublicAddress};

/// The tags of a resource, by their keys.
pub(crate) type Tags = BTreeMap<String, String>;

/// Returns the tags of a network as the API lists it.
pub fn tags_of(network: &resource::Network) -> Tags {
    network.tags.iter().map(|tag| (tag.key.clone(), tag.value.clone())).collect()
}

/// Returns whether the cluster with this name is in a network, and has not adopted it.
pub fn is_network_of(network: &resource::Network, cluster: &str) -> bool {
    let tags = tags_of(network);
    Record::of(&tags).cluster() == Some(cluster) && !Record::of(&tags).is_adopted()
}

/// The facts in the tags of a network. [`Entry`](super::Entry) says when each fact is written.
#[derive(Clone, Copy, Debug)]
pub struct Record<'a> {
    tags: &'a Tags,
}

impl<'a> Record<'a> {
    pub fn of(tags: &'a Tags) -> Self {
        Self { tags }
    }

    /// Returns the name of the cluster that the network belongs to.
    pub fn cluster(self) -> Option<&'a str> {
        let kinds = [TagKind::Cluster, TagKind::AdoptedCluster, TagKind::GuestCluster];
        kinds.into_iter().find_map(|kind| self.value(kind, ""))
    }

    /// Returns true if the network is the user's, and the cluster is in it beside other machines.
    pub fn is_existing(self) -> bool {
        self.has(TagKind::GuestCluster)
    }

    /// Returns the public address that the cluster has acquired beside the source NAT address, or is about to acquire.
    pub(crate) fn own_address(self) -> Option<Ipv4Addr> {
        self.value(TagKind::OwnAddress, "")?.parse().ok()
    }

    /// Returns true if others made the network, and a cluster has adopted it.
    pub(crate) fn is_adopted(self) -> bool {
        self.has(TagKind::AdoptedCluster)
    }

    /// Returns the id of the public address that others chose for an adopted cluster.
    pub(crate) fn adopted_address(self) -> Option<&'a str> {
        self.value(TagKind::AdoptedAddress, "")
    }

    pub fn is_reconfiguring_masters(self) -> bool {
        self.has(TagKind::ReconfiguringMasters)
    }

    /// Returns true if `mesostack rotate --revoke` has begun, and has not finished.
    pub fn is_revoking(self) -> bool {
        self.has(TagKind::Revoking)
    }

    /// Returns the applied `[monitoring]`.
    pub(crate) fn expected_routines(self) -> ExpectedRoutines {
        let with_interval = |routine: Routine| {
            let seconds = self.value(TagKind::ExpectedRoutine, routine.name())?.parse().ok()?;
            Some((routine, RoutineInterval { seconds }))
        };
        Routine::ALL.into_iter().filter_map(with_interval).collect()
    }

    /// Lists the recorded numbers of masters. An interrupted run can leave several.
    pub(crate) fn master_counts(self) -> impl Iterator<Item = u16> + use<'a> {
        self.all(TagKind::Masters).filter_map(|(masters, _)| masters.parse().ok())
    }

    /// Lists the recorded states of the protection. An interrupted change can leave two.
    pub(crate) fn protections(self) -> impl Iterator<Item = Protection> + use<'a> {
        self.all(TagKind::Protection).filter_map(|(state, value)| read_protection(state, value))
    }

    /// Returns the public host key with which a node's present or next machine first boots, as a line of `known_hosts` has it.
    /// That key identifies the machine in other tags. Connections use [`Self::trusted_host_key`].
    pub fn host_key(self, host_name: &str) -> Option<&'a str> {
        self.value(TagKind::HostKey, host_name)
    }

    /// Returns the group in which an agent was created.
    pub fn group(self, host_name: &str) -> Option<&'a str> {
        self.value(TagKind::Group, host_name)
    }

    /// Returns the id of the data disk that an agent's machine mounts.
    pub fn data_disk(self, host_name: &str) -> Option<&'a str> {
        self.value(TagKind::DataDisk, host_name)
    }

    /// Returns true if a run has created the agent only for the time of that run.
    pub fn is_extra_agent(self, host_name: &str) -> bool {
        self.value(TagKind::ExtraAgent, host_name).is_some()
    }

    pub(crate) fn has_outdated_logins(self, host_name: &str) -> bool {
        self.value(TagKind::OutdatedLogins, host_name).is_some()
    }

    /// Returns true if an unfinished restore of the cluster has given the masters their data.
    pub fn has_restored_data(self) -> bool {
        self.has(TagKind::DataRestored)
    }

    /// Returns the digest of the substitute agents in a node's `/etc/hosts`.
    pub(crate) fn hosts_digest(self, host_name: &str) -> Option<&'a str> {
        self.value(TagKind::Hosts, host_name)
    }

    pub fn set_up_mark(self, host_name: &str) -> Option<SetUpMark> {
        self.value(TagKind::SetUp, host_name).map(|mark| SetUpMark(mark.to_owned()))
    }

    /// Returns the id of the machine with which a master initializes the registry.
    pub(crate) fn initializer(self, host_name: &str) -> Option<&'a str> {
        self.value(TagKind::Initializer, host_name)
    }

    /// Returns true if the machine leaves for good, or may initialize the registry.
    pub(crate) fn is_leaving_or_initializer(self, machine: &Id) -> bool {
        self.all(TagKind::Removal).chain(self.all(TagKind::Initializer)).any(|(_, id)| id == machine.as_str())
    }

    /// Returns true if the network has a tag of this kind.
    pub(crate) fn has(self, kind: TagKind) -> bool {
        self.all(kind).next().is_some()
    }

    /// Returns true if the network has a tag with this key.
    pub(crate) fn has_key(self, key: &str) -> bool {
        self.tags.contains_key(key)
    }

    /// Returns true if the network has this tag already.
    pub(crate) fn has_tag(self, (key, value): &Tag) -> bool {
        self.tags.get(key) == Some(value)
    }

    /// Lists the keys of the tags of this kind.
    pub(crate) fn keys(self, kind: TagKind) -> impl Iterator<Item = String> + use<'a> {
        self.all(kind).map(move |(subject, _)| kind.key_for(subject))
    }

    /// Lists the keys of all tags that mesostack has written.
    pub(crate) fn own_keys(self) -> impl Iterator<Item = String> + use<'a> {
        self.starting_with(PREFIX.to_owned()).map(|(key, _)| key.to_owned())
    }

    /// Returns true unless the record has only the tags that a new cluster can get before its protection is recorded.
    pub(crate) fn describes_nodes(self) -> bool {
        let of_joining =
            [TagKind::GuestCluster, TagKind::ClusterId, TagKind::NodesRange, TagKind::OwnAddress]
                .map(TagKind::key);
        self.own_keys().any(|key| !of_joining.contains(&key))
    }

    /// Lists the keys of the tags that are removed with their node, each with the node.
    pub(crate) fn keys_of_nodes(self, cluster: &str) -> impl Iterator<Item = (NodeName, String)> {
        TagKind::OF_NODES.into_iter().flat_map(move |kind| {
            self.all(kind)
                .filter_map(move |(name, _)| Some((NodeName::of_host(cluster, name)?, kind.key_for(name))))
        })
    }

    /// Lists the keys of the tags that describe the masters' ensemble: its size, its set-up and its registry.
    pub(crate) fn keys_of_ensemble(self, cluster: &str) -> Vec<String> {
        use TagKind::*;
        let is_master =
            |name: &str| NodeName::of_host(cluster, name).is_some_and(|node| node.role == Role::Master);
        let is_of_ensemble = |key: &String| match TagKind::of(key) {
            Some((SetUp | OutdatedLogins, name)) => is_master(name),
            Some((kind, _)) => {
                [Masters, ReconfiguringMasters, MarathonStopped, Initializer, DataRestored].contains(&kind)
            }
            None => false,
        };
        self.own_keys().filter(is_of_ensemble).collect()
    }

    /// Lists all tags as text, also those of others. A saved plan compares them.
    pub(crate) fn texts(self) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        self.starting_with(String::new())
    }

    pub(super) fn value(self, kind: TagKind, subject: &str) -> Option<&'a str> {
        self.tags.get(&kind.key_for(subject)).map(String::as_str)
    }

    /// Lists the subjects and the values of the tags of a kind.
    pub(super) fn all(self, kind: TagKind) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        self.starting_with(kind.key()).filter_map(move |(key, value)| {
            TagKind::of(key).filter(|(other, _)| *other == kind).map(|(_, subject)| (subject, value))
        })
    }

    /// Lists tags without a search through the others: a plan asks once for each of thousands of nodes.
    fn starting_with(self, start: String) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let tags = self.tags.range(start.clone()..).take_while(move |(key, _)| key.starts_with(&start));
        tags.map(|(key, value)| (key.as_str(), value.as_str()))
    }
}

impl Network {
    pub(crate) fn record(&self) -> Record<'_> {
        Record::of(&self.tags)
    }

    /// Changes the tags in memory, as a step would change them in the cloud.
    pub(crate) fn change_record(&mut self, set: &[Tag], drop: &[String]) {
        self.tags.retain(|key, _| !drop.contains(key));
        self.tags.extend(set.iter().cloned());
    }
}

impl Observed {
    /// Returns the applied `[monitoring]`, since the file can be outdated. The file adds the routines that no `apply` has recorded.
    pub fn expected_routines(&self, spec: &Spec) -> ExpectedRoutines {
        let mut expected = spec.expected_routines.clone();
        expected.extend(self.record().expected_routines());
        expected
    }

    /// Returns the facts in the network's tags. There are none without a network.
    pub fn record(&self) -> Record<'_> {
        static NO_TAGS: Tags = Tags::new();
        self.network.as_ref().map_or(Record::of(&NO_TAGS), Network::record)
    }

    /// Returns true if the cluster is, or will be, in a network that is the user's.
    pub(crate) fn is_in_existing_network(&self) -> bool {
        self.record().is_existing() || self.surroundings.network.is_some()
    }

    /// Returns the value of a tag of the network.
    pub fn tag(&self, key: &str) -> Option<&str> {
        self.record().tags.get(key).map(String::as_str)
    }

    /// Returns the protection that the nodes are configured with. An interrupted change can leave two tags: the later one
    /// counts.
    pub fn protection(&self) -> Protection {
        self.record()
            .protections()
            .max_by_key(|protection| protection.revision)
            .unwrap_or_else(Protection::none)
    }

    /// Returns true if the cluster's ZooKeeper is meant to refuse the writes of clients without a login.
    pub fn requires_zookeeper_logins(&self) -> bool {
        self.record().has(TagKind::ZooKeeperLogins)
    }

    /// Returns the state that decides which commands may change the cluster.
    pub fn state(&self) -> ClusterState<'_> {
        if let Some(backup) = self.interrupted_restore() {
            ClusterState::Restoring { backup }
        } else if let Some(file) = self.interrupted_recovery() {
            ClusterState::Recovering { file }
        } else if let Some(since) = self.stopped_since() {
            ClusterState::Stopped { since }
        } else {
            ClusterState::InService
        }
    }

    /// Returns the file with the masters' data, if a recovery was interrupted.
    pub fn interrupted_recovery(&self) -> Option<&str> {
        self.record().value(TagKind::Recovering, "")
    }

    /// Returns the text that identifies the backup, if the creation of the cluster from a backup was interrupted.
    pub fn interrupted_restore(&self) -> Option<&str> {
        self.record().value(TagKind::Restoring, "")
    }

    /// Returns the time of `mesostack stop`, unless `mesostack start` has followed.
    pub fn stopped_since(&self) -> Option<&str> {
        self.record().value(TagKind::Stopped, "")
    }

    /// Returns true if a master has missed the removal of a login. Its secrets are never read, and its gateway gets no public requests.
    pub fn has_outdated_logins(&self, host_name: &str) -> bool {
        self.record().has_outdated_logins(host_name)
    }

    /// Returns whether an upgrade has stopped Marathon on masters, and was interrupted.
    pub fn is_marathon_stopped(&self) -> bool {
        self.record().has(TagKind::MarathonStopped)
    }

    /// Returns the address at which the cluster is reached: the network's source NAT address, or another one if the
    /// cluster has acquired it or was adopted with it.
    pub fn public_address(&self) -> Option<&PublicAddress> {
        if let Some(own) = self.record().own_address() {
            return self.public_addresses.iter().find(|address| address.address == own);
        }
        let adopted = if self.replaces_adopted_rules { None } else { self.record().adopted_address() };
        let adopted = self.public_addresses.iter().find(|address| Some(address.id.as_str()) == adopted);
        adopted.or_else(|| self.public_addresses.iter().find(|address| address.source_nat))
    }

    /// Returns true if the cluster needs a public address, and has none.
    pub(crate) fn lacks_public_address(&self) -> bool {
        self.shared_network.is_none() && self.public_address().is_none()
    }

    /// Returns true if the firewall rules that others made stay as they are.
    pub(crate) fn keeps_adopted_rules(&self) -> bool {
        self.record().adopted_address().is_some() && !self.replaces_adopted_rules
    }
}
