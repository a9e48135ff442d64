//! The clusters of an account.

mod networks;
mod snapshots;

use std::{collections::BTreeMap, net::Ipv4Addr};

use cloudstack::{
    Client, Error, Id,
    resource::{
        ListNetworks, ListPublicIpAddresses, ListVirtualMachines, ListVolumes, Network, VirtualMachine,
        Volume,
    },
};
use jiff::Timestamp;
use mesostack_config::{NodeName, Role};
use serde::Serialize;

use crate::{
    Record,
    data_disks::{agent_of_unused_copy, former_agent, tagged_agent},
    host_name_of, left_by,
    record::app_restore::is_temporary_disk,
};

pub use self::snapshots::snapshots;

/// A cluster, and how many virtual machines it has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ClusterSummary {
    /// Name of the cluster.
    pub name: String,
    /// Zone of its network.
    pub zone: String,
    /// Id of its network.
    pub network: Id,
    /// Masters with a virtual machine.
    pub masters: usize,
    /// Agents with a virtual machine.
    pub agents: usize,
    /// Number of these agents in each group.
    pub groups: BTreeMap<String, usize>,
    /// Number of these virtual machines that run.
    pub running: usize,
    /// The creation of its network, where the cloud tells it.
    pub created: Option<Timestamp>,
}

/// Lists the account's clusters in all zones, by name. Three calls, one more if the account sees a shared network, and one more
/// for each further page.
///
/// # Errors
/// The first call that failed.
pub async fn clusters(client: &Client) -> Result<Vec<ClusterSummary>, Error> {
    let machines = ListVirtualMachines::new();
    let (networks, machines) = tokio::try_join!(networks::with_records(client), client.list(&machines))?;
    Ok(summarize(&networks, &machines))
}

/// Returns the name of the cluster that is in a network.
pub fn cluster_of(network: &Network) -> Option<String> {
    Record::of_network(network).cluster
}

/// A network that `destroy` had to leave, since the account may not expunge the destroyed machines in it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LeftNetwork {
    /// Name of the destroyed cluster.
    pub cluster: String,
    /// Name of the zone.
    pub zone: String,
    /// Name of the network.
    pub name: String,
    /// Id of the network.
    pub id: Id,
    /// The public addresses that the network keeps.
    pub addresses: Vec<Ipv4Addr>,
}

/// Lists the networks that destroyed clusters have left, in all zones. Two calls, and one more for each further page.
///
/// # Errors
/// The first call that failed.
pub async fn left_networks(client: &Client) -> Result<Vec<LeftNetwork>, Error> {
    let networks = ListNetworks::new();
    let addresses = ListPublicIpAddresses::new();
    let (networks, addresses) = tokio::try_join!(client.list(&networks), client.list(&addresses))?;
    let left = networks.iter().filter_map(|network| {
        let kept =
            addresses.iter().filter(|address| address.associated_network_id.as_ref() == Some(&network.id));
        Some(LeftNetwork {
            cluster: left_by(network)?.to_owned(),
            zone: network.zone_name.clone(),
            name: network.name.clone(),
            id: network.id.clone(),
            addresses: kept.filter_map(|address| address.ip_address).collect(),
        })
    });
    let mut left = left.collect::<Vec<_>>();
    left.sort();
    Ok(left)
}

/// A data disk that no machine has.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeptDisk {
    /// Host name of the agent that gets it.
    pub agent: String,
    /// Name of its zone.
    pub zone: String,
    /// Size in GiB.
    pub size_gib: u64,
    /// Id of the volume.
    pub id: Id,
}

/// The data disks that no agent uses as its own.
#[derive(Debug)]
pub struct LeftDisks {
    pub kept: Vec<KeptDisk>,
    /// The names of the temporary disks of `restore --app`.
    pub temporary: Vec<String>,
}

/// Lists the account's kept and temporary disks, in all zones. One call, and one more for each further page.
///
/// # Errors
/// The call that failed.
pub async fn left_disks(client: &Client) -> Result<LeftDisks, Error> {
    let volumes = data_volumes(client).await?;
    let kept = volumes.iter().filter(|volume| volume.virtual_machine_id.is_none()).filter_map(|volume| {
        let agent =
            tagged_agent(volume).or(former_agent(volume)).or(agent_of_unused_copy(volume))?.to_owned();
        let zone = volume.zone_name.clone();
        Some(KeptDisk { agent, zone, size_gib: volume.size.div_ceil(1 << 30), id: volume.id.clone() })
    });
    let mut kept = kept.collect::<Vec<_>>();
    kept.sort();
    let temporary = volumes.into_iter().filter(is_temporary_disk).map(|volume| volume.name).collect();
    Ok(LeftDisks { kept, temporary })
}

async fn data_volumes(client: &Client) -> Result<Vec<Volume>, Error> {
    match client.list(&ListVolumes::new().type_("DATADISK")).await {
        // A role without the command has created no disks.
        Err(error) if error.is_forbidden() => Ok(Vec::new()),
        listed => listed,
    }
}

fn summarize(networks: &[Network], machines: &[VirtualMachine]) -> Vec<ClusterSummary> {
    let mut by_network = BTreeMap::<&Id, Vec<&VirtualMachine>>::new();
    for machine in machines {
        for nic in &machine.nic {
            by_network.entry(&nic.network_id).or_default().push(machine);
        }
    }
    let mut clusters = Vec::new();
    for network in networks {
        let machines = by_network.get(&network.id).map(Vec::as_slice).unwrap_or_default();
        clusters.extend(summarize_network(network, machines));
    }
    clusters.sort_by(|one, other| (&one.name, &one.zone).cmp(&(&other.name, &other.zone)));
    clusters
}

/// Counts the nodes among a network's machines. Returns `None` if no cluster is in the network.
fn summarize_network(network: &Network, machines: &[&VirtualMachine]) -> Option<ClusterSummary> {
    let record = Record::of_network(network);
    let mut summary = ClusterSummary {
        name: record.cluster.clone()?,
        zone: network.zone_name.clone(),
        network: network.id.clone(),
        masters: 0,
        agents: 0,
        groups: BTreeMap::new(),
        running: 0,
        created: network.created,
    };
    let marked = record.marked_host_names();
    for machine in machines {
        let host_name = marked.get(machine.id.as_str()).copied().unwrap_or_else(|| host_name_of(machine));
        let Some(node) = NodeName::of_host(&summary.name, host_name) else { continue };
        match node.role {
            Role::Master => summary.masters += 1,
            Role::Agent => summary.agents += 1,
        }
        if machine.state.as_str() == "Running" {
            summary.running += 1;
        }
        if let Some(group) = record.node(host_name).group.as_deref() {
            *summary.groups.entry(group.to_owned()).or_default() += 1;
        }
    }
    Some(summary)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn machine(name: &str, network: &str, state: &str) -> VirtualMachine {
        let machine: Value =
            json!({ "id": name, "name": name, "state": state, "nic": [{ "networkid": network }] });
        serde_json::from_value(machine).expect("a virtual machine")
    }

    #[test]
    fn only_nodes_in_the_cluster_s_own_network_count() {
        let network = |id: &str, tags: Value| -> Network {
            serde_json::from_value(json!({ "id": id, "name": id, "zonename": "lab", "tags": tags }))
                .expect("a network")
        };
        let gpu = json!({ "key": "mesostack.group.mesos-agent-1", "value": "gpu" });
        let networks = [
            network("one", json!([{ "key": "mesostack.cluster", "value": "mesos" }, gpu])),
            network("other", json!([])),
        ];
        let machines = [
            machine("mesos-master-1", "one", "Running"),
            machine("mesos-agent-1", "one", "Stopped"),
            machine("mesos-agent-2", "other", "Running"),
            machine("database", "one", "Running"),
        ];
        let clusters = summarize(&networks, &machines);
        assert_eq!(clusters.len(), 1);
        assert_eq!((clusters[0].masters, clusters[0].agents, clusters[0].running), (1, 1, 1));
        assert_eq!(clusters[0].groups, [("gpu".to_owned(), 1)].into());
    }
}
