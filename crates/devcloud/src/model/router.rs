//! Input for the driver: a network with its router's configuration, and a machine.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use base64::Engine;
use uuid::Uuid;

use super::{
    Direction, Key, Model, Network, PublicIpAddress, ServiceOffering, StickinessPolicy, VirtualMachine,
    Volume,
};
use crate::catalogue::Catalogue;
use crate::driver;

/// Guests that a router was last programmed with, by machine.
#[derive(Debug, Default)]
pub(crate) struct ProgrammedGuests(BTreeMap<Uuid, ProgrammedGuest>);

/// Guest and the data it was made from. While these are unchanged, the guest is reused.
#[derive(Debug)]
struct ProgrammedGuest {
    machine: Arc<VirtualMachine>,
    offering: Option<Arc<ServiceOffering>>,
    public: Option<Ipv4Addr>,
    guest: Arc<driver::Guest>,
}

impl Model {
    /// Returns the complete configuration of a network's router. `programmed` contains the guests of the last
    /// call, and then those of this one.
    pub(crate) fn driver_network(
        &self,
        network: Uuid,
        catalogue: &Catalogue,
        programmed: &mut ProgrammedGuests,
    ) -> Option<driver::Network> {
        let network = self.networks.get(network)?;
        let addresses: Vec<&PublicIpAddress> = self.addresses_of(network.id).collect();
        let address_of =
            |id: Uuid| addresses.iter().find(|address| address.id == id).map(|address| address.address);
        let egress_default = match self.network_offerings.get(network.offering) {
            Some(offering) if offering.egress_allowed => driver::EgressDefault::Allow,
            _ if network.vpc.is_some() => driver::EgressDefault::Allow,
            _ => driver::EgressDefault::Deny,
        };
        Some(driver::Network {
            id: network.id,
            range: network.range,
            gateway: network.router_address(),
            domain: network.domain.clone(),
            addresses: addresses
                .iter()
                .map(|address| driver::PublicAddress {
                    address: address.address,
                    source_nat: address.is_router_source(),
                })
                .collect(),
            guests: self.guests(network, &addresses, catalogue, programmed),
            ingress: self
                .firewall_rules_of(network.id)
                .filter(|rule| rule.direction == Direction::Ingress && rule.state.is_programmed())
                .filter_map(|rule| {
                    Some(driver::IngressRule {
                        address: address_of(rule.address?)?,
                        protocol: rule.matcher.driver_protocol(),
                        ports: rule.matcher.ports().map(Into::into),
                        icmp: rule.matcher.icmp(),
                        sources: rule.sources.clone(),
                    })
                })
                .collect(),
            egress_default,
            egress: self
                .firewall_rules_of(network.id)
                .filter(|rule| rule.direction == Direction::Egress && rule.state.is_programmed())
                .map(|rule| driver::EgressRule {
                    protocol: rule.matcher.driver_protocol(),
                    ports: rule.matcher.ports().map(Into::into),
                    icmp: rule.matcher.icmp(),
                    sources: rule.sources.clone(),
                    destinations: rule.destinations.clone(),
                })
                .collect(),
            acl: network.vpc.map(|_| self.driver_acl(network.acl)),
            forwards: self.forwards(network.id),
            static_nats: addresses
                .iter()
                .filter_map(|address| Some((address.address, address.static_nat.as_ref()?.guest)))
                .collect(),
            balancers: self
                .load_balancer_rules
                .with_key(Key::of(network.id))
                .filter(|rule| {
                    rule.network == network.id && rule.state.is_programmed() && !rule.members.is_empty()
                })
                .filter_map(|rule| {
                    Some(driver::LoadBalancerRule {
                        id: rule.id,
                        address: address_of(rule.address)?,
                        public_port: rule.public_port,
                        private_port: rule.private_port,
                        algorithm: rule.algorithm,
                        stickiness: rule.stickiness.first().and_then(StickinessPolicy::for_driver),
                        members: rule.members.iter().map(|member| member.guest).collect(),
                        sources: rule.sources(),
                        proxy_protocol: rule.proxy_protocol(),
                    })
                })
                .collect(),
        })
    }

    /// Returns the port forwarding rules of a network. Rules for certain sources come first, since a rule for
    /// all sources would match their traffic.
    fn forwards(&self, network: Uuid) -> Vec<driver::PortForwardingRule> {
        let rules = self.port_forwarding_rules.with_key(Key::of(network));
        let rules = rules.filter(|rule| rule.network == network && rule.state.is_programmed());
        let mut forwards: Vec<_> = rules
            .filter_map(|rule| {
                Some(driver::PortForwardingRule {
                    address: self.public_ip_addresses.get(rule.address)?.address,
                    protocol: rule.protocol,
                    public: rule.public.into(),
                    guest: rule.guest,
                    private: rule.private.into(),
                    sources: rule.sources.clone(),
                })
            })
            .collect();
        forwards.sort_by_key(|forward| forward.sources.is_empty());
        forwards
    }

    /// Returns the guests of a network.
    ///
    /// Guests that have not changed are reused. This saves time, because the router gets the whole list
    /// whenever a machine starts.
    fn guests(
        &self,
        network: &Network,
        addresses: &[&PublicIpAddress],
        catalogue: &Catalogue,
        programmed: &mut ProgrammedGuests,
    ) -> Vec<Arc<driver::Guest>> {
        let mut before = std::mem::take(&mut programmed.0);
        let translated: BTreeMap<Uuid, Ipv4Addr> = addresses
            .iter()
            .filter_map(|address| Some((address.static_nat.as_ref()?.virtual_machine, address.address)))
            .collect();
        let source_nat = self.source_nat_of(network.id).map(|address| address.address);
        let mut guests = Vec::new();
        for machine in self.virtual_machines.versions_with_key(Key::of(network.id)) {
            let public = translated.get(&machine.id).copied().or(source_nat);
            let offering = self.service_offerings.version(machine.offering);
            let same = before.remove(&machine.id).filter(|then| {
                Arc::ptr_eq(&then.machine, machine)
                    && then.offering.as_ref().map(Arc::as_ptr) == offering.map(Arc::as_ptr)
                    && then.public == public
            });
            let entry = match same {
                Some(same) => same,
                None => {
                    let Some(guest) = guest(machine, network, offering, public, catalogue) else { continue };
                    let (machine, offering) = (Arc::clone(machine), offering.cloned());
                    ProgrammedGuest { machine, offering, public, guest: Arc::new(guest) }
                }
            };
            guests.push(Arc::clone(&entry.guest));
            programmed.0.insert(entry.machine.id, entry);
        }
        guests
    }

    /// Returns a machine for the driver.
    pub(crate) fn driver_machine(&self, machine: Uuid) -> Option<driver::Machine> {
        let machine = self.virtual_machines.get(machine)?;
        let volume = self.volumes.get(machine.volume)?;
        let size = self.size_of(machine);
        Some(driver::Machine {
            id: machine.id,
            host_name: machine.name.parse().ok()?,
            volume: volume.id,
            layers: volume.layers.clone(),
            disks: self.data_disks_of(machine.id).map(Volume::as_disk).collect(),
            interfaces: machine
                .nics
                .iter()
                .map(|nic| driver::Interface {
                    network: nic.network,
                    mac: nic.mac.clone(),
                    address: nic.address,
                })
                .collect(),
            processors: size.processors,
            memory_mib: size.memory_mib,
        })
    }
}

/// Returns a guest for its router; `None` if it has no address in the network.
fn guest(
    machine: &VirtualMachine,
    network: &Network,
    offering: Option<&Arc<ServiceOffering>>,
    public: Option<Ipv4Addr>,
    catalogue: &Catalogue,
) -> Option<driver::Guest> {
    let nic = machine.nic_in(network.id)?;
    let public = public.or(network.shared.map(|_| nic.address)).map(|address| address.to_string());
    let keys = machine.public_keys.join("\n");
    let metadata = [
        ("service-offering", offering.map(|offering| offering.name.clone())),
        ("availability-zone", Some(catalogue.zone_name.clone())),
        ("local-ipv4", Some(nic.address.to_string())),
        ("local-hostname", Some(machine.name.clone())),
        ("public-ipv4", public.clone()),
        ("public-hostname", public),
        ("instance-id", Some(machine.id.to_string())),
        ("vm-id", Some(machine.id.to_string())),
        ("public-keys", Some(keys).filter(|keys| !keys.is_empty())),
        ("cloud-identifier", Some(format!("CloudStack-{{{}}}", catalogue.zone_id))),
    ];
    Some(driver::Guest {
        machine: machine.id,
        host_name: machine.name.parse().ok()?,
        mac: nic.mac.clone(),
        address: nic.address,
        metadata: metadata.into_iter().filter_map(|(name, value)| Some((name.into(), value?))).collect(),
        password: machine.password.clone().filter(|_| machine.is_default_in(network.id)),
        user_data: machine
            .user_data
            .as_ref()
            .and_then(|data| base64::engine::general_purpose::STANDARD.decode(data).ok()),
    })
}
