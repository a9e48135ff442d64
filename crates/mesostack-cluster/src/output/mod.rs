//! Addresses, ports and user interfaces of a cluster, for `mesostack output`.

pub(crate) mod export;

use std::{collections::BTreeMap, net::Ipv4Addr};

use mesostack_config::{MARATHON_PORT, MESOS_PORT, Role, Spec};
pub use mesostack_export::Endpoint;
use mesostack_node::{self as node, protection::Protection};
use serde::Serialize;

use crate::{
    desired::{Desired, Entrance},
    state::Observed,
};

/// A cluster's address, ports and user interfaces.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Output {
    pub cluster: String,
    /// The public address. In a shared network, it is the address of the first master that runs.
    pub public_ip: Ipv4Addr,
    /// SSH access to the masters.
    pub masters: Vec<Endpoint>,
    /// SSH access to the agents.
    pub agents: Vec<Endpoint>,
    /// Mesos user interface of the elected master.
    pub mesos_url: String,
    /// Marathon user interface of the leader.
    pub marathon_url: String,
}

impl Output {
    /// Returns the URL at which frameworks inside the cluster find the leading master.
    pub fn frameworks_url(&self) -> String {
        let servers =
            self.masters.iter().map(|master| format!("{}:{}", master.address, node::ZOOKEEPER_PORT));
        format!("zk://{}/mesos", servers.collect::<Vec<_>>().join(","))
    }
}

/// Returns the address of a user interface.
pub(crate) fn interface_url(public_ip: Ipv4Addr, port: u16, protection: Protection) -> String {
    format!("{}/", node::public_url(public_ip, port, protection))
}

/// Returns the address of a user interface, with the first of `network.public_names` if there is one.
pub fn url_for_clients(spec: &Spec, public_ip: Ipv4Addr, port: u16, protection: Protection) -> String {
    let url = interface_url(public_ip, port, protection);
    spec.public_names.first().map_or(url.clone(), |name| url.replace(&public_ip.to_string(), name))
}

/// Lists the nodes that have a machine, with the cluster's user interfaces; none if the cluster has no public
/// address.
pub fn output(desired: &Desired, observed: &Observed) -> Option<Output> {
    let public_ip = *Entrance::of_clients(observed).first()?;
    let desired = &desired.with_existing_agents(observed);
    let endpoints = |role: Role| {
        let nodes = desired.machines.iter().filter(|machine| machine.node.role == role);
        nodes
            .filter(|machine| observed.machine(&machine.host_name).is_some())
            .map(|machine| Endpoint {
                name: machine.node.name(),
                host_name: machine.host_name.clone(),
                user: desired.spec.access.user.clone(),
                ssh_port: Entrance::of(observed, &machine.host_name)
                    .and_then(|entrance| entrance.ssh_port(&machine.node)),
                address: machine.node.address,
                group: machine.node.group.clone(),
            })
            .collect()
    };
    let protection = desired.protection(observed);
    let url = |port| url_for_clients(&desired.spec, public_ip, port, protection);
    Some(Output {
        cluster: desired.cluster().to_owned(),
        public_ip,
        masters: endpoints(Role::Master),
        agents: endpoints(Role::Agent),
        mesos_url: url(MESOS_PORT),
        marathon_url: url(MARATHON_PORT),
    })
}

/// Returns the addresses of the machines in a shared network, by their nodes' host names. There are none in other networks.
pub fn machine_addresses(observed: &Observed) -> BTreeMap<String, Ipv4Addr> {
    let machines = observed.machines.iter();
    machines
        .filter_map(|machine| Some((machine.reference.name.clone(), observed.machine_address(machine)?)))
        .collect()
}
