//! Security groups as nftables rules on the guests' bridge, where no guest can change them.
//!
//! As on CloudStack's KVM hosts, there are two layers. The table of the family `bridge` ties each link to its machine's
//! addresses. The table of the family `inet` can then tell machines by their addresses, and follows connections. That
//! table sees bridged packets through br_netfilter, since many kernels cannot follow connections in the first family.

use std::fmt::{self, Write};
use std::net::Ipv6Addr;
use std::path::Path;

use ipnet::IpNet;

use super::error::{HostError, Result};
use super::firewall::{chain, ports, set};
use super::names::{GUEST_LINK_PREFIX, guest_link};
use super::namespace;
use super::program::Program;
use super::router::Router;
use crate::driver::{FilteredMachine, Filters, GroupRule, GroupRules, MacAddress};

/// Messages without which IPv6 does not work. A machine gets them without a rule.
const NEEDED_ICMPV6: [&str; 2] = [
    "icmpv6 type { destination-unreachable, packet-too-big, time-exceeded, parameter-problem }",
    "icmpv6 type { nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255",
];

impl Router<'_> {
    /// Replaces the rules of the network's security groups, if the network has a router.
    pub(crate) fn filter(&self, filters: &Filters) -> Result<()> {
        if !self.exists() {
            return Ok(());
        }
        check_kernel()?;
        let router = &self.namespace();
        for setting in ["net/bridge/bridge-nf-call-iptables", "net/bridge/bridge-nf-call-ip6tables"] {
            namespace::write_sysctl(router, setting, "1")?;
        }
        let mut script = String::new();
        // Writing to a string cannot fail.
        let _ = write_addresses(&mut script, filters).and_then(|()| write_groups(&mut script, filters));
        Program::new("nft").args(["-f", "-"]).in_namespace(router).run_with(script.as_bytes()).map(drop)
    }
}

/// Checks that the host's kernel can filter bridged packets.
pub(super) fn check_kernel() -> Result<()> {
    if Path::new("/proc/sys/net/bridge").exists() {
        return Ok(());
    }
    Err(HostError::Other(
        "security groups cannot filter, since this host's kernel has not loaded br_netfilter: run `modprobe br_netfilter`"
            .to_owned(),
    ))
}

/// Returns the link-local address that follows from a hardware address (modified EUI-64).
fn link_local(mac: &MacAddress) -> Ipv6Addr {
    let number = u64::from_str_radix(&mac.to_string().replace(':', ""), 16).unwrap_or_default();
    let [_, _, a, b, c, d, e, f] = number.to_be_bytes();
    Ipv6Addr::from([0xfe, 0x80, 0, 0, 0, 0, 0, 0, a ^ 2, b, c, 0xff, 0xfe, d, e, f])
}

/// Returns the set of a machine's IPv4 addresses.
fn addresses(machine: &FilteredMachine) -> String {
    set(&[&[machine.address], machine.secondary.as_slice()].concat())
}

/// Returns the name of one of a machine's chains.
fn chain_of(purpose: &str, machine: &FilteredMachine) -> String {
    format!("{purpose}_{:08x}", u32::from(machine.address))
}

/// Writes the table that lets each link send and receive only with its machine's addresses.
fn write_addresses(out: &mut String, filters: &Filters) -> fmt::Result {
    out.push_str("table bridge groups {}\ndelete table bridge groups\ntable bridge groups {\n");
    for machine in &filters.machines {
        let (mac, own, own6) = (&machine.mac, addresses(machine), link_local(&machine.mac));
        chain(out, &chain_of("from", machine), "", |out| {
            writeln!(out, "ether saddr != {mac} drop")?;
            writeln!(out, "arp saddr ether {mac} arp saddr ip {own} accept")?;
            writeln!(out, "udp sport {{ 67, 547 }} drop")?;
            writeln!(out, "icmpv6 type nd-router-advert drop")?;
            writeln!(out, "ip saddr 0.0.0.0 udp sport 68 udp dport 67 accept")?;
            writeln!(out, "ip saddr {own} accept")?;
            writeln!(out, "ip6 saddr :: icmpv6 type {{ nd-neighbor-solicit, mld2-listener-report }} accept")?;
            writeln!(out, "ip6 saddr {own6} accept")
        })?;
        chain(out, &chain_of("to", machine), "", |out| {
            writeln!(out, "arp daddr ip {own} accept")?;
            writeln!(out, "udp sport 67 udp dport 68 accept")?;
            writeln!(out, "ip daddr {own} accept")?;
            writeln!(out, "ip6 daddr {own6} accept")?;
            NEEDED_ICMPV6.iter().try_for_each(|message| writeln!(out, "{message} accept"))
        })?;
    }
    for (purpose, hook, side) in [("from", "prerouting", "iifname"), ("to", "postrouting", "oifname")] {
        chain(out, hook, &format!("type filter hook {hook} priority filter; policy accept;"), |out| {
            for machine in &filters.machines {
                writeln!(
                    out,
                    "{side} \"{}\" jump {}",
                    guest_link(machine.address),
                    chain_of(purpose, machine)
                )?;
            }
            writeln!(out, "{side} \"{GUEST_LINK_PREFIX}*\" drop")
        })?;
    }
    out.push_str("}\n");
    Ok(())
}

/// Writes the table with the groups' rules. A machine's chain returns for a packet that it lets through.
fn write_groups(out: &mut String, filters: &Filters) -> fmt::Result {
    out.push_str("table inet groups {}\ndelete table inet groups\ntable inet groups {\n");
    for machine in &filters.machines {
        let rules = |direction: fn(&GroupRules) -> &Vec<GroupRule>| -> Vec<&GroupRule> {
            machine.groups.iter().filter_map(|group| filters.groups.get(group)).flat_map(direction).collect()
        };
        chain(out, &chain_of("ingress", machine), "", |out| {
            write_rules(out, &rules(|group| &group.ingress), "saddr")?;
            writeln!(out, "drop")
        })?;
        chain(out, &chain_of("egress", machine), "", |out| {
            let rules = rules(|group| &group.egress);
            writeln!(out, "meta l4proto {{ tcp, udp }} th dport 53 return")?;
            write_rules(out, &rules, "daddr")?;
            // Each version of IP is open until a rule has a destination of that version.
            for (version, is_ipv4) in [("ipv4", true), ("ipv6", false)] {
                if rules.iter().any(|rule| !peers(rule, is_ipv4).is_empty()) {
                    writeln!(out, "meta nfproto {version} drop")?;
                }
            }
            Ok(())
        })?;
    }
    chain(out, "check", "", |out| {
        writeln!(out, "ct state established,related accept")?;
        writeln!(out, "udp sport 67 udp dport 68 accept")?;
        writeln!(out, "ip daddr 255.255.255.255 udp sport 68 udp dport 67 accept")?;
        NEEDED_ICMPV6.iter().try_for_each(|message| writeln!(out, "{message} accept"))?;
        for (purpose, side) in [("egress", "saddr"), ("ingress", "daddr")] {
            for machine in &filters.machines {
                let chain = chain_of(purpose, machine);
                writeln!(out, "ip {side} {} jump {chain}", addresses(machine))?;
                writeln!(out, "ip6 {side} {} jump {chain}", link_local(&machine.mac))?;
            }
        }
        Ok(())
    })?;
    // The router's own traffic passes the hooks `input` and `output`.
    for hook in ["forward", "input", "output"] {
        chain(out, hook, &format!("type filter hook {hook} priority filter; policy accept;"), |out| {
            writeln!(out, "jump check")
        })?;
    }
    out.push_str("}\n");
    Ok(())
}

/// Returns a rule's peers of one version of IP. They do not overlap, since nftables refuses that in a set.
fn peers(rule: &GroupRule, is_ipv4: bool) -> Vec<IpNet> {
    let of_version = rule.peers.iter().filter(|peer| peer.addr().is_ipv4() == is_ipv4);
    IpNet::aggregate(&of_version.map(IpNet::trunc).collect())
}

/// Writes rules whose peers are on this side of a packet.
fn write_rules(out: &mut String, rules: &[&GroupRule], side: &str) -> fmt::Result {
    for rule in rules {
        for (ip, icmp, is_ipv4) in [("ip", "icmp", true), ("ip6", "icmpv6", false)] {
            let peers = peers(rule, is_ipv4);
            if peers.is_empty() {
                continue;
            }
            let traffic = match (rule.protocol, rule.ports, rule.icmp) {
                // iptables takes the protocol 0 for all protocols.
                (None | Some(0), ..) => String::new(),
                (_, _, Some((-1, _))) => format!("meta l4proto {icmp}"),
                (_, _, Some((kind, code))) => format!("{icmp} type {kind} {icmp} code {code}"),
                (Some(number), Some(range), _) => format!("meta l4proto {number} th dport {}", ports(range)),
                (Some(number), None, _) => format!("meta l4proto {number}"),
            };
            writeln!(out, "{ip} {side} {} {traffic} return", set(&peers))?;
        }
    }
    Ok(())
}
