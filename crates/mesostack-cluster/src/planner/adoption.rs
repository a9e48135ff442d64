//! Adoption of a cluster that others made: a plan of one step, which writes tags and changes nothing else.

use cloudstack::Id;
use mesostack_config::NodeName;
use mesostack_node as node;
use remote::HostKey;

use super::empty_plan;
use crate::{
    desired::Desired,
    plan::Plan,
    record::{Entry, SetUpMark, Tag, with_node_names},
    state::Observed,
    steps::AdoptNetwork,
};

/// A machine that becomes a node of the cluster as it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdoptedNode {
    pub name: NodeName,
    pub machine: Id,
}

/// Plans the tags by which later runs know the cluster. Each node has a host key. `address` leads to the nodes.
pub fn plan_adoption(
    desired: &Desired,
    observed: &Observed,
    (nodes, address): (&[(AdoptedNode, HostKey)], &Id),
) -> Plan {
    let mut plan = empty_plan(desired, observed);
    let Some(network) = &observed.network else { return plan };
    let keys = nodes.iter().map(|(node, key)| (node, key.to_string()));
    let tags = node_tags(desired, observed, keys);
    let record = &network.record;
    let owner = owner_tags(desired, observed, address);
    // An adoption that was interrupted leaves tags, perhaps those of other nodes.
    let is_left =
        |key: &String| !record.is_adopted && tags.iter().chain(&owner).all(|(other, _)| other != key);
    let drop = record.own_keys().filter(is_left).collect::<Vec<_>>();
    if !(tags.iter().chain(&owner).all(|tag| record.has_tag(tag)) && drop.is_empty()) {
        let network = network.reference.name.clone();
        plan.add(AdoptNetwork { network, tags, owner, drop }, [], []);
    }
    plan
}

/// Returns the cluster as later runs see it after the adoption.
#[must_use]
pub fn after_adoption(
    desired: &Desired,
    observed: &Observed,
    nodes: &[AdoptedNode],
    address: &Id,
) -> Observed {
    let mut after = observed.clone();
    // The keys do not matter to a plan, only that they are known.
    let tags = node_tags(desired, observed, nodes.iter().map(|node| (node, String::new())));
    if let Some(network) = &mut after.network {
        network.change_record(&[owner_tags(desired, observed, address), tags].concat(), &[]);
        after.machines = with_node_names(observed.machines.to_vec(), &network.record);
    }
    after
}

/// Returns the tags of the nodes: their host keys, and the marks that say that others set them up.
fn node_tags<'a>(
    desired: &Desired,
    observed: &Observed,
    nodes: impl Iterator<Item = (&'a AdoptedNode, String)>,
) -> Vec<Tag> {
    let masters = desired.spec.cluster.masters;
    let mut tags = Vec::new();
    for (node, host_key) in nodes {
        let host_name = node::host_name_of(&desired.spec, node.name);
        let mark = SetUpMark::adopted(&node.machine, node.name.role, masters);
        tags.extend([Entry::HostKey(&host_name, &host_key), Entry::SetUp(&host_name, &mark)].map(Entry::tag));
    }
    // An adopted cluster may be changing its number of masters. Before, the tag can only be left by an interrupted adoption.
    if !observed.record().is_adopted || observed.record().master_counts.is_empty() {
        tags.push(Entry::Masters(masters).tag());
    }
    tags
}

/// Returns the tags that make the network the cluster's, unless the network is adopted already.
fn owner_tags(desired: &Desired, observed: &Observed, address: &Id) -> Vec<Tag> {
    if observed.record().is_adopted {
        return Vec::new();
    }
    vec![Entry::AdoptedAddress(address).tag(), Entry::AdoptedCluster(desired.cluster()).tag()]
}
