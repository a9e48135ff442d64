//! A network's virtual router: a namespace between the zone's public range and the network's guests.
//!
//! The router of a shared network has no public side and routes nothing. It serves only leases, names and metadata.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use sha2::{Digest, Sha256};
use uuid::Uuid;

use super::cgroup::Group;
use super::dnsmasq::{Lease, NameServers};
use super::error::{At, HostError, Result};
use super::firewall::{self, GUESTS, PUBLIC};
use super::names::guest_link;
use super::program::{Program, ip, ip_in};
use super::uplink::Uplink;
use super::{dnsmasq, files, gateway, haproxy, namespace};
use crate::driver::{ETHERNET_MTU, MacAddress, Network};
use crate::zone_name::ZoneName;

/// Router of one network.
#[derive(Debug)]
pub(crate) struct Router<'a> {
    pub(crate) zone: &'a ZoneName,
    pub(crate) network: Uuid,
    /// Control group of the zone.
    pub(crate) group: &'a Group,
    /// State directory of the zone.
    pub(crate) state: &'a Path,
    /// True if guests get only the zone's name server, and not the router's.
    pub(crate) external_dns: bool,
    /// True if the guests' MTU is below that of the public side, and senders are not told so.
    pub(crate) has_small_mtu: bool,
    /// Address of the gateway, if the network is shared.
    pub(crate) shared_gateway: Option<Ipv4Addr>,
}

impl Router<'_> {
    /// Returns the router's namespace.
    pub(crate) fn namespace(&self) -> String {
        self.zone.router_namespace(self.network)
    }

    fn directory(&self) -> PathBuf {
        self.state.join("routers").join(self.network.simple().to_string())
    }

    fn daemons(&self, name: &str) -> Group {
        self.group.child(&format!("{name}-{}", self.network.simple()))
    }

    /// Creates the router, or repairs missing parts, and configures everything except the metadata service.
    pub(crate) fn raise(&self, network: &Network, uplink: &Uplink, mtu: u32) -> Result<()> {
        let router = &self.namespace();
        let is_new = namespace::ensure(router)?;
        let is_shared = self.shared_gateway.is_some();
        namespace::write_sysctl(router, "net/ipv4/ip_forward", if is_shared { "0" } else { "1" })?;
        // Bridged traffic between guests must not pass the router's rules, whatever the host's setting for
        // bridges is. Security groups turn this on, and must keep filtering while their router is repaired.
        if is_new || !is_shared {
            namespace::write_sysctl(router, "net/bridge/bridge-nf-call-iptables", "0")?;
        }
        let gateway = format!("{}/{}", network.gateway, network.range.prefix_len());
        if !link_exists_in(router, GUESTS)? {
            ip_in(router, "link add").args([GUESTS]).line("type bridge").run()?;
        }
        // A bridge without a fixed address takes the address of a member, and changes it when members change.
        let hardware = hardware_address(self.network.as_bytes());
        ip_in(router, "link set").args([GUESTS]).line(&format!("address {hardware} mtu {mtu} up")).run()?;
        ip_in(router, "address replace").args([&gateway, "dev", GUESTS]).run()?;
        match self.shared_gateway {
            Some(gateway) => self.raise_gateway(network, gateway, uplink, mtu)?,
            None => self.raise_public_link(mtu)?,
        }
        self.program(network, uplink, mtu)?;
        self.reconnect(network, mtu)
    }

    /// Connects the router to the zone's public range.
    fn raise_public_link(&self, mtu: u32) -> Result<()> {
        let router = &self.namespace();
        let (bridge, public_link) = (self.zone.public_bridge(), self.zone.public_link(self.network));
        if !link_exists_in(router, PUBLIC)? {
            let mtu = if self.has_small_mtu { ETHERNET_MTU } else { mtu };
            ip("link add")
                .args([&public_link])
                .line(&format!("mtu {mtu} type veth peer name {PUBLIC} mtu {mtu}"))
                .args(["netns", router])
                .run()?;
        }
        let alias = format!("mesostack zone {} network {}", self.zone, self.network);
        ip("link set").args([&public_link, "alias", &alias, "master", &bridge, "up"]).run()?;
        ip_in(router, "link set").args([PUBLIC, "up"]).run()?;
        Ok(())
    }

    /// Makes the existing router's addresses, rules and daemons match the network.
    pub(crate) fn program(&self, network: &Network, uplink: &Uplink, mtu: u32) -> Result<()> {
        let router = &self.namespace();
        let directory = self.directory();
        fs::create_dir_all(&directory).at("make", &directory)?;
        // Rules come before addresses, so that no address is open for a moment.
        let script = firewall::script(network) + if self.has_small_mtu { firewall::SILENT_MTU } else { "" };
        Program::new("nft").args(["-f", "-"]).in_namespace(router).run_with(script.as_bytes())?;
        self.assign_addresses(network, uplink)?;
        let servers = NameServers { outside: uplink.host_address(), only_outside: self.external_dns };
        let lease = Lease { servers, default_route: self.shared_gateway.unwrap_or(network.gateway), mtu };
        dnsmasq::serve(network, &directory, router, &self.daemons("dnsmasq"), lease)?;
        haproxy::serve(network, &directory, router, &self.daemons("haproxy"))
    }

    fn assign_addresses(&self, network: &Network, uplink: &Uplink) -> Result<()> {
        let router = &self.namespace();
        let held = addresses(router, PUBLIC)?;
        let wanted: Vec<_> = network.addresses.iter().map(|public| public.address).collect();
        let bridge = self.zone.public_bridge();
        // Deletes the host's neighbour entry of the address, which may still point to the last router that
        // had it.
        let forget =
            |address: &Ipv4Addr| ip("neighbour flush to").args([&address.to_string(), "dev", &bridge]).run();
        for gone in held.iter().filter(|address| !wanted.contains(address)) {
            ip_in(router, "address delete").args([&format!("{gone}/32"), "dev", PUBLIC]).run()?;
            forget(gone)?;
        }
        for new in wanted.iter().filter(|address| !held.contains(address)) {
            ip_in(router, "address replace").args([&format!("{new}/32"), "dev", PUBLIC]).run()?;
            forget(new)?;
        }
        let source = network.addresses.iter().find(|public| public.source_nat).or(network.addresses.first());
        let Some(source) = source.map(|public| public.address.to_string()) else { return Ok(()) };
        let (range, host) = (uplink.range.trunc().to_string(), uplink.host_address().to_string());
        ip_in(router, "route replace")
            .args([&range, "dev", PUBLIC, "scope", "link", "src", &source])
            .run()?;
        ip_in(router, "route replace default via").args([&host, "dev", PUBLIC, "src", &source]).run()?;
        Ok(())
    }

    /// Reconnects running machines that have no link to this router.
    fn reconnect(&self, network: &Network, mtu: u32) -> Result<()> {
        for guest in &network.guests {
            let machine = self.zone.machine_namespace(guest.machine);
            // With several interfaces the right name is not known here. A lost link is then restored at the
            // next start of the machine.
            if namespace::exists(&machine) && !link_exists_in(&self.namespace(), &guest_link(guest.address))?
            {
                self.connect(&machine, "eth0", guest.address, &guest.mac, mtu)?;
            }
        }
        Ok(())
    }

    /// Connects a machine's namespace to the network by an interface with this name.
    pub(crate) fn connect(
        &self,
        machine: &str,
        name: &str,
        address: Ipv4Addr,
        mac: &MacAddress,
        mtu: u32,
    ) -> Result<()> {
        let (router, link) = (&self.namespace(), &guest_link(address));
        if !namespace::exists(router) {
            return Err(HostError::Other(format!("network {} has no router", self.network)));
        }
        if link_exists_in(router, link)? && link_exists_in(machine, name)? {
            return Ok(());
        }
        if link_exists_in(router, link)? {
            ip_in(router, "link delete").args([link]).run()?;
        }
        // A QEMU guest is behind a bridge, which forwards no frames for the address of one of its own ports.
        let bridge = bridge_of(name);
        let bridged = link_exists_in(machine, &bridge)?;
        let hardware = if bridged { String::new() } else { format!("address {mac}") };
        ip("link add")
            .args([link, "netns", router])
            .line(&format!("mtu {mtu} type veth peer name {name} {hardware} mtu {mtu}"))
            .args(["netns", machine])
            .run()?;
        if bridged {
            ip_in(machine, "link set").args([name, "master", &bridge, "up"]).run()?;
        }
        ip_in(router, "link set").args([link, "master", GUESTS, "up"]).run()?;
        Ok(())
    }

    /// Ends the router's name server and its load balancer, with all their connections.
    pub(crate) fn stop_daemons(&self) -> Result<()> {
        for daemon in ["dnsmasq", "haproxy"] {
            let group = self.daemons(daemon);
            group.kill()?;
            group.remove()?;
        }
        Ok(())
    }

    /// Removes the router with everything in it.
    pub(crate) fn lower(&self) -> Result<()> {
        self.stop_daemons()?;
        let router = &self.namespace();
        let held = if namespace::exists(router) {
            addresses(router, PUBLIC).unwrap_or_default()
        } else {
            Vec::new()
        };
        let public_link = self.zone.public_link(self.network);
        if super::uplink::link_exists(&public_link) {
            ip("link delete").args([&public_link]).run()?;
        }
        gateway::remove_rules(&self.zone.gateway_table(&public_link))?;
        namespace::remove(router)?;
        let bridge = self.zone.public_bridge();
        for address in held.iter().filter(|_| super::uplink::link_exists(&bridge)) {
            ip("neighbour flush to").args([&address.to_string(), "dev", &bridge]).run()?;
        }
        files::remove_tree(&self.directory())
    }

    /// Returns true if the router's namespace exists.
    pub(crate) fn exists(&self) -> bool {
        namespace::exists(&self.namespace())
    }
}

/// Returns a locally administered hardware address that is always the same for the same input.
pub(crate) fn hardware_address(of: &[u8]) -> String {
    let digest = Sha256::digest(of);
    let rest: Vec<_> = digest.iter().take(5).map(|byte| hex::encode([*byte])).collect();
    format!("06:{}", rest.join(":"))
}

/// Removes the links of a namespace, including their other ends.
pub(crate) fn delete_links(of: &str) -> Result<()> {
    if !namespace::exists(of) {
        return Ok(());
    }
    for link in links_in(of, "-json link show")?.into_iter().filter_map(|link| link.ifname) {
        if link != "lo" {
            ip_in(of, "link delete").args([&link]).run()?;
        }
    }
    Ok(())
}

/// Returns the name of the bridge between an interface of a machine's namespace and its QEMU guest.
pub(super) fn bridge_of(interface: &str) -> String {
    format!("br-{interface}")
}

#[derive(Debug, Deserialize)]
struct Link {
    #[serde(default)]
    ifindex: Option<u32>,
    #[serde(default)]
    ifname: Option<String>,
    #[serde(default)]
    addr_info: Vec<AddressInfo>,
}

#[derive(Debug, Deserialize)]
struct AddressInfo {
    local: Ipv4Addr,
}

fn links_in(namespace: &str, options: &str) -> Result<Vec<Link>> {
    let text = ip_in(namespace, options).run()?;
    if text.trim().is_empty() {
        return Ok(Vec::new());
    }
    serde_json::from_str(&text)
        .map_err(|error| HostError::Other(format!("could not read `ip {options}`: {error}")))
}

fn link_exists_in(namespace: &str, name: &str) -> Result<bool> {
    Ok(link_index(namespace, name)?.is_some())
}

/// Returns the kernel's index of a link, if the link exists.
pub(super) fn link_index(namespace: &str, name: &str) -> Result<Option<u32>> {
    let links = links_in(namespace, "-json link show")?;
    Ok(links.iter().find(|link| link.ifname.as_deref() == Some(name)).and_then(|link| link.ifindex))
}

fn addresses(namespace: &str, link: &str) -> Result<Vec<Ipv4Addr>> {
    let links = links_in(namespace, "-json -4 address show")?;
    let found = links.into_iter().filter(|found| found.ifname.as_deref() == Some(link));
    Ok(found.flat_map(|found| found.addr_info).map(|info| info.local).collect())
}
