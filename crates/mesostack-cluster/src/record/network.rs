//! The record of a cluster's network: the keys of its tags, and the decisions that need several of its facts.

use std::sync::LazyLock;

use cloudstack::{Id, resource};
use mesostack_config::{ExpectedRoutines, NodeName, Role, Spec};
use mesostack_node::protection::Protection;

use super::{NodeRecord, PendingRemoval, Record, Tag, TagKind, Tags, earlier_forms, kind::PREFIX};
use crate::state::{ClusterState, Network, Observed, PublicAddress};

/// Returns whether the cluster with this name is in a network, and has not adopted it.
pub fn is_network_of(network: &resource::Network, cluster: &str) -> bool {
    let record = Record::of_network(network);
    record.cluster.as_deref() == Some(cluster) && !record.is_adopted
}

/// Lists the keys that begin with a text, without a search through the others: a plan asks once for each of thousands of nodes.
fn keys_starting_with(tags: &Tags, start: String) -> impl Iterator<Item = &String> {
    tags.range(start.clone()..).map(|(key, _)| key).take_while(move |key| key.starts_with(&start))
}

/// Lists the subjects of the tags of a kind.
pub(super) fn subjects(tags: &Tags, kind: TagKind) -> impl Iterator<Item = &str> {
    let split = keys_starting_with(tags, kind.key()).filter_map(|key| TagKind::of(key));
    split.filter_map(move |(other, subject)| (other == kind).then_some(subject))
}

impl Record {
    /// Returns the facts about a node. They are empty if the node has no tag.
    pub fn node(&self, host_name: &str) -> &NodeRecord {
        static EMPTY: LazyLock<NodeRecord> = LazyLock::new(NodeRecord::default);
        self.nodes.get(host_name).unwrap_or(&EMPTY)
    }

    /// Returns true if the machine leaves for good, or may initialize the registry.
    pub(crate) fn is_leaving_or_initializer(&self, machine: &Id) -> bool {
        let mut removals =
            subjects(&self.tags, TagKind::Removal).filter_map(|name| self.node(name).removal.as_ref());
        removals.any(|removal| removal.kind == PendingRemoval::Permanent && removal.machine == *machine)
            || self.initializers.values().any(|initializer| initializer == machine)
    }

    /// Returns true if the network has a tag of this kind. It needs no search through the nodes.
    pub(crate) fn has(&self, kind: TagKind) -> bool {
        subjects(&self.tags, kind).next().is_some()
    }

    /// Returns true if the network has a tag with this key.
    pub(crate) fn has_key(&self, key: &str) -> bool {
        self.tags.contains_key(key)
    }

    /// Returns true if the network has this tag already, also with an earlier form of the value.
    pub(crate) fn has_tag(&self, tag: &Tag) -> bool {
        let (key, value) = tag;
        let Some(stored) = self.tags.get(key) else { return false };
        stored == value || earlier_forms::convert(key, stored).as_ref() == Some(tag)
    }

    /// Lists the keys of the tags of this kind.
    pub(crate) fn keys(&self, kind: TagKind) -> impl Iterator<Item = String> {
        subjects(&self.tags, kind).map(move |subject| kind.key_for(subject))
    }

    /// Lists the keys of all tags that mesostack has written.
    pub(crate) fn own_keys(&self) -> impl Iterator<Item = String> {
        keys_starting_with(&self.tags, PREFIX.to_owned()).cloned()
    }

    /// Returns true unless the record has only the tags that a new cluster can get before its protection is recorded.
    pub(crate) fn describes_nodes(&self) -> bool {
        let of_joining =
            [TagKind::GuestCluster, TagKind::ClusterId, TagKind::NodesRange, TagKind::OwnAddress]
                .map(TagKind::key);
        self.own_keys().any(|key| !of_joining.contains(&key))
    }

    /// Lists the keys of the tags that are removed with their node, each with the node.
    pub(crate) fn keys_of_nodes(&self, cluster: &str) -> impl Iterator<Item = (NodeName, String)> {
        TagKind::OF_NODES.into_iter().flat_map(move |kind| {
            subjects(&self.tags, kind)
                .filter_map(move |name| Some((NodeName::of_host(cluster, name)?, kind.key_for(name))))
        })
    }

    /// Lists the keys of the tags that describe the masters' ensemble: its size, its set-up and its registry.
    pub(crate) fn keys_of_ensemble(&self, cluster: &str) -> Vec<String> {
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

    /// Returns all tags as the cloud stores them, also those of others. A saved plan compares them.
    pub fn texts(&self) -> &Tags {
        &self.tags
    }
}

impl Network {
    /// Changes the tags in memory, as a step would change them in the cloud. Each call parses all tags.
    pub fn change_record(&mut self, set: &[Tag], drop: &[String]) {
        let mut tags = std::mem::take(&mut self.record.tags);
        for key in drop {
            tags.remove(key);
        }
        tags.extend(set.iter().cloned());
        *self.record = Record::of(tags);
    }
}

impl Observed {
    /// Returns the applied `[monitoring]`, since the file can be outdated. The file adds the routines that no `apply` has recorded.
    pub fn expected_routines(&self, spec: &Spec) -> ExpectedRoutines {
        let mut expected = spec.expected_routines.clone();
        expected.extend(&self.record().expected_routines);
        expected
    }

    /// Returns the facts in the network's tags. There are none without a network.
    pub fn record(&self) -> &Record {
        static EMPTY: LazyLock<Record> = LazyLock::new(Record::default);
        self.network.as_ref().map_or(&EMPTY, |network| &network.record)
    }

    /// Returns true if the cluster is, or will be, in a network that is the user's.
    pub fn is_in_existing_network(&self) -> bool {
        self.record().is_existing || self.surroundings.network.is_some()
    }

    /// Returns the value of a tag of the network.
    pub fn tag(&self, key: &str) -> Option<&str> {
        self.record().tags.get(key).map(String::as_str)
    }

    /// Returns the protection that the nodes are configured with. An interrupted change can leave two tags: the later one
    /// counts.
    pub fn protection(&self) -> Protection {
        let states = self.record().protections.iter().copied();
        states.max_by_key(|protection| protection.revision).unwrap_or_else(Protection::none)
    }

    /// Returns the state that decides which commands may change the cluster.
    pub fn state(&self) -> ClusterState<'_> {
        let record = self.record();
        if let Some(backup) = &record.interrupted_restore {
            ClusterState::Restoring { backup }
        } else if let Some(file) = &record.interrupted_recovery {
            ClusterState::Recovering { file }
        } else if let Some(since) = &record.stopped_since {
            ClusterState::Stopped { since }
        } else {
            ClusterState::InService
        }
    }

    /// Returns the address at which the cluster is reached: the network's source NAT address, or another one if the
    /// cluster has acquired it or was adopted with it.
    pub fn public_address(&self) -> Option<&PublicAddress> {
        if let Some(own) = self.record().own_address {
            return self.public_addresses.iter().find(|address| address.address == own);
        }
        let adopted = if self.replaces_adopted_rules { None } else { self.record().adopted_address.as_ref() };
        let adopted = self.public_addresses.iter().find(|address| Some(&address.id) == adopted);
        adopted.or_else(|| self.public_addresses.iter().find(|address| address.source_nat))
    }

    /// Returns true if the cluster needs a public address, and has none.
    pub(crate) fn lacks_public_address(&self) -> bool {
        self.shared_network.is_none() && self.public_address().is_none()
    }

    /// Returns true if the firewall rules that others made stay as they are.
    pub(crate) fn keeps_adopted_rules(&self) -> bool {
        self.record().adopted_address.is_some() && !self.replaces_adopted_rules
    }
}
