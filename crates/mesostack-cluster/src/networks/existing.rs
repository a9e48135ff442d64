//! A network or a tier that the user has already. The cluster is in it beside other machines, and leaves only its tags there.
//!
//! Everything of others is taken out of [`Observed`] here, so that no plan can remove it.

use cloudstack::{
    Client, Id,
    resource::{
        ListEgressFirewallRules, LoadBalancerRule, Network, PortForwardingRule, Protocol, VirtualMachine, Vpc,
    },
};
use mesostack_config::Spec;

use super::{obstacles::AccessRemark, suitable::network_problem};
use crate::{
    convert,
    desired::WantedLoadBalancerRule,
    record::{self, Entry, Record},
    state::{
        self, Observed, Obstacle, identity,
        names::{NamedResource, find_suitable, resource_ref},
    },
};

/// Finds the network that the file names, among those of its zone and of its VPC.
///
/// # Errors
/// There is no such network, no cluster can use it, or another cluster is in it.
pub(crate) fn choose<'a>(
    spec: &Spec,
    vpc: Option<&Vpc>,
    networks: &'a [Network],
) -> Result<&'a Network, Obstacle> {
    let is_here = |network: &&Network| {
        convert::is_in_zone(network, &spec.cloud.zone)
            && vpc.is_none_or(|vpc| network.vpc_id.as_ref() == Some(&vpc.id))
    };
    let problem = |network: &Network| {
        let other = Record::of_network(network).cluster.filter(|cluster| *cluster != spec.cluster.name);
        let other =
            other.map(|other| format!("has the cluster {other}, and a network can have only one cluster"));
        other.or_else(|| network_problem(network))
    };
    let named = NamedResource { path: "network.name", kind: "network", wanted: spec.network.name.as_str() };
    let here = networks.iter().filter(is_here);
    find_suitable(named, here, |network| resource_ref(&network.id, &network.name), problem)
}

/// Returns true if the egress rules of an isolated network let every guest reach web servers, as an image build needs.
///
/// # Errors
/// The call failed.
pub(super) async fn lets_traffic_out(client: &Client, network: &Network) -> Result<bool, cloudstack::Error> {
    let guests = network.cidr.parse().unwrap_or(convert::EVERYWHERE);
    let mut rules = client.list(&ListEgressFirewallRules::new().network_id(&network.id)).await?;
    rules.retain(|rule| matches!(convert::protocol(&rule.protocol), Protocol::All | Protocol::Tcp));
    for rule in &mut rules {
        // A range with the ports of HTTP and HTTPS is as good as all ports.
        if matches!((rule.start_port, rule.end_port), (Some(..=80), Some(443..))) {
            rule.start_port = None;
            rule.end_port = None;
        }
    }
    let mut rules = rules.into_iter().filter_map(|rule| convert::egress_rule(rule, guests));
    // Where traffic is allowed by default, a rule denies it.
    Ok(if network.egress_default_policy == Some(true) {
        rules.next().is_none()
    } else {
        rules.any(|rule| rule.open_protocol.is_some())
    })
}

impl Observed {
    /// Returns the network if the cluster has chosen its offering, and deletes it in the end.
    pub(crate) fn own_network(&self) -> Option<&state::Network> {
        if self.is_in_existing_network() { None } else { self.network.as_ref() }
    }

    /// Returns the tag with the cluster's name, unless the network gets another one when the cluster joins or adopts it.
    pub(crate) fn name_entry<'a>(&self, cluster: &'a str) -> Option<Entry<'a>> {
        (!self.record().is_adopted && !self.is_in_existing_network()).then_some(Entry::Cluster(cluster))
    }

    /// Returns true if a machine without the tag of its host key counts as a machine of others, even if it has failed.
    pub(crate) fn knows_machines_only_by_tags(&self) -> bool {
        self.is_in_existing_network()
    }

    /// Takes the machines and the port forwarding rules of others out of these lists, and notes what they occupy.
    ///
    /// A machine is the cluster's if it has a node's name and a recorded host key. The tag is written before the machine is
    /// created, and removed after the machine is gone or retired. A machine that was set up as a node is the cluster's under any name.
    pub(crate) fn separate_others(
        &mut self,
        network: &Id,
        machines: &mut Vec<VirtualMachine>,
        forwards: &mut Vec<PortForwardingRule>,
    ) {
        let marked = self.record().marked_host_names();
        let is_ours = |machine: &VirtualMachine| {
            let record = self.record();
            let name = record::host_name_of(machine);
            marked.contains_key(machine.id.as_str())
                || record.cluster.as_deref().is_some_and(|cluster| identity::is_node_name(cluster, name))
                    && (record.node(name).host_key.is_some() || record::is_retired(machine))
        };
        let others = machines.extract_if(.., |machine| !is_ours(machine)).collect::<Vec<_>>();
        let address = self.public_address().map(|address| address.id.clone());
        let surroundings = &mut self.surroundings;
        for machine in &others {
            // In a shared network, a node's machine has its host name only as its display name.
            let name =
                if self.shared_network.is_some() { record::host_name_of(machine) } else { &machine.name };
            surroundings.machine_names.insert(name.to_lowercase());
            for nic in machine.nic.iter().filter(|nic| nic.network_id == *network) {
                let further = nic.secondary_ips.iter().filter_map(|further| further.ip_address.parse().ok());
                let addresses = nic.ip_address.into_iter().chain(further);
                surroundings.taken_addresses.extend(addresses.map(|address| (address, machine.name.clone())));
            }
        }
        forwards.retain(|rule| {
            let is_on_ours = Some(&rule.ip_address_id) == address.as_ref();
            let leads_to = |machines: &[VirtualMachine]| {
                machines.iter().any(|machine| machine.id == rule.virtual_machine_id)
            };
            if is_on_ours && leads_to(&others) {
                surroundings.taken_ports.insert(rule.public_port, rule.virtual_machine_name.clone());
                return false;
            }
            // Users do not see a destroyed machine. A rule that still leads to it shows the address that it keeps.
            if !is_on_ours
                && !leads_to(machines)
                && let Some(kept) = rule.vm_guest_ip
            {
                surroundings.taken_addresses.entry(kept).or_insert_with(|| rule.virtual_machine_name.clone());
            }
            is_on_ours
        });
    }

    /// Takes the load balancer rules of others out: those of other addresses, and those whose names mesostack does not give.
    pub(crate) fn separate_load_balancer_rules(&mut self, listed: &[LoadBalancerRule]) {
        let address = self.public_address().map(|address| address.id.clone());
        let others = listed.iter().filter(|rule| {
            Some(&rule.public_ip_id) == address.as_ref()
                && !WantedLoadBalancerRule::is_name(&rule.name, rule.public_port)
        });
        let taken = &mut self.surroundings.taken_ports;
        taken.extend(others.map(|rule| (rule.public_port, format!("load balancer rule {}", rule.name))));
        self.load_balancer_rules
            .retain(|rule| Some(&rule.address) == address.as_ref() && !taken.contains_key(&rule.public_port));
    }

    /// Takes the egress rules out, which are the user's. Adds a remark if they do not let all traffic out.
    pub(crate) fn separate_egress_rules(&mut self) {
        let is_open = if self.present_network().is_some_and(|network| network.egress_allowed) {
            self.egress_rules.is_empty()
        } else {
            self.is_egress_open()
        };
        self.egress_rules.clear();
        if !is_open {
            self.surroundings.remarks.push(AccessRemark::EgressRules.to_string());
        }
    }
}
