//! The gateway of a shared network, which is this host. A link joins the host to the guests' bridge.
//!
//! The host reaches the guests from its address in the public range, as it reaches the guests of other networks. The
//! guests reach what a router reaches from the public range.

use std::net::Ipv4Addr;

use super::error::Result;
use super::firewall::{self, GUESTS};
use super::program::{Program, ip, ip_in};
use super::router::{Router, hardware_address};
use super::uplink::{self, Uplink};
use crate::driver::Network;
use crate::zone_name::ZoneName;

/// End of the gateway's link on the guests' bridge.
pub(super) const PORT: &str = "gateway";

impl Router<'_> {
    /// Creates the gateway's link, address, routes and rules. Keeps what exists.
    pub(super) fn raise_gateway(
        &self,
        network: &Network,
        gateway: Ipv4Addr,
        uplink: &Uplink,
        mtu: u32,
    ) -> Result<()> {
        let (router, link) = (&self.namespace(), &self.zone.public_link(self.network));
        let (range, host) = (network.range.trunc(), uplink.host_address());
        uplink::check_range("shared", range, |other| other == link, self.zone)?;
        // Rules come before the link, so that the host is not open for a moment.
        let table = self.zone.gateway_table(link);
        let public = uplink.range.trunc();
        let bridge = self.zone.public_bridge();
        let script = firewall::host_script(&table, link, range, host, &uplink.reachable)
            + &uplink.host_port_rules(&table, link)
            + &format!(
                "insert rule ip {table} input iifname {link} ip daddr {gateway} icmp type echo-request accept\n\
                 insert rule ip {table} forward iifname {link} ip saddr {range} ip daddr {public} accept\n\
                 insert rule ip {table} forward iifname {bridge} oifname {link} ip saddr {public} accept\n\
                 insert rule ip {table} postrouting ip daddr {public} return\n"
            );
        Program::new("nft").args(["-f", "-"]).run_with(script.as_bytes())?;
        if super::router::link_index(router, PORT)?.is_none() {
            // The kernel removes the links of a deleted namespace some time later.
            if uplink::link_exists(link) {
                ip("link delete").args([link]).run()?;
            }
            let hardware = hardware_address(link.as_bytes());
            ip("link add")
                .args([link])
                .line(&format!("address {hardware} mtu {mtu} type veth peer name {PORT} mtu {mtu}"))
                .args(["netns", router])
                .run()?;
        }
        // The rules are for IPv4, so the host must have no link-local address here.
        uplink::disable_ipv6(link)?;
        let alias = format!("mesostack zone {} network {}", self.zone, self.network);
        ip("link set").args([link, "alias", &alias, "up"]).run()?;
        ip("address replace")
            .line(&format!("{gateway}/{} dev {link} noprefixroute", range.prefix_len()))
            .run()?;
        ip("route replace").line(&format!("{range} dev {link} scope link src {host}")).run()?;
        ip_in(router, "link set").args([PORT, "master", GUESTS, "up"]).run()?;
        ip_in(router, "route replace default via").args([&gateway.to_string(), "dev", GUESTS]).run()?;
        Ok(())
    }
}

/// Removes the host's rules for the zone's gateways whose links are gone.
pub(super) fn remove_unused_rules(zone: &ZoneName) -> Result<()> {
    let tables = Program::new("nft").args(["list", "tables", "ip"]).run()?;
    for table in tables.lines().filter_map(|line| line.strip_prefix("table ip ")) {
        if zone.link_of_gateway_table(table).is_some_and(|link| !uplink::link_exists(link)) {
            remove_rules(table)?;
        }
    }
    Ok(())
}

/// Removes a table of the host, if it exists.
pub(super) fn remove_rules(table: &str) -> Result<()> {
    let script = format!("table ip {table} {{}}\ndelete table ip {table}\n");
    Program::new("nft").args(["-f", "-"]).run_with(script.as_bytes()).map(drop)
}
