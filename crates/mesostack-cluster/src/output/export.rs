//! The facts about a cluster from which the crate `mesostack-export` writes the formats of other tools.

use mesostack_export::{ExportedCluster, ExportedNode, Resource, ResourceKind};

use super::{Endpoint, machine_addresses, output};
use crate::{desired::Desired, state::Observed};

/// Collects what other tools need. Gives nothing for a cluster without a public address.
pub fn collect_export(desired: &Desired, observed: &Observed) -> Option<ExportedCluster> {
    let output = output(desired, observed)?;
    let node = |endpoint: &Endpoint| ExportedNode {
        endpoint: endpoint.clone(),
        is_master: output.masters.contains(endpoint),
        host_key: observed
            .record()
            .trusted_host_keys(&endpoint.host_name)
            .first()
            .map(|key| (*key).to_owned()),
    };
    let nodes = output.masters.iter().chain(&output.agents).map(node).collect();
    let spec = &desired.spec;
    Some(ExportedCluster {
        name: output.cluster,
        public_address: output.public_ip,
        has_password: desired.protection(observed).required.password,
        has_tls: desired.protection(observed).required.tls,
        private_key: spec.access.private_key.clone(),
        uses_ssh_agent: !spec.access.operators.is_empty(),
        nodes,
        wanted_masters: spec.cluster.masters,
        wanted_agents: spec.cluster.all_agents(),
        has_ingress: spec.ingress.is_some(),
        resources: resources(desired.cluster(), observed),
        project: spec.cloud.project.clone(),
        routines: observed.expected_routines(spec),
        machine_addresses: machine_addresses(observed),
        public_name: spec.public_names.first().cloned(),
    })
}

/// Lists the cluster's resources that Terraform can import.
fn resources(cluster: &str, observed: &Observed) -> Vec<Resource> {
    let mut resources = Vec::new();
    if let Some(list) = observed.acl_lists.first() {
        resources.push(Resource::new(ResourceKind::AclList, cluster, list));
    }
    if let Some(network) = observed.own_network() {
        resources.push(Resource::new(ResourceKind::Network, &network.reference.name, &network.reference.id));
    }
    if let Some(address) = observed.public_address() {
        resources.push(Resource::new(ResourceKind::PublicAddress, cluster, &address.id));
    }
    if let Some(group) = &observed.affinity_group {
        resources.push(Resource::new(ResourceKind::AffinityGroup, &group.name, &group.id));
    }
    for machine in observed.machines.iter() {
        resources.push(Resource::new(ResourceKind::Machine, &machine.reference.name, &machine.reference.id));
    }
    resources
}
