//! The rules with which a node in a shared network does the work of a router's firewall and of its forwarded ports.

use ipnet::Ipv4Net;
use mesostack_config::{AdmittedSources, MARATHON_PORT, MESOS_PORT, Role};

use super::ADMISSION_MARK;
use crate::{
    data::ports::{GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT, SSH_PORT},
    services::encryption::{DEVICES, TUNNEL_PORTS},
};

/// Family and name of the table. The program `shared_network` fills its map `machines` and its set `machine_addresses`.
pub(crate) const TABLE: &str = "inet mesostack-shared";

/// Creates the rules of a node that is set up. `range` has the nodes' addresses.
///
/// - The filter precedes all translations of addresses, so it also holds for the ports that Docker and Mesos map to containers.
/// - WireGuard knows a peer by the node's address. The chain `tunnels` sends its packets to the node's machine instead.
/// - Other packets for `range` never leave the machine, since a machine of somebody else could get them.
pub(crate) fn of_node(range: Ipv4Net, admitted: &AdmittedSources, role: Role) -> String {
    let tunnel_ports = format!("{}-{}", TUNNEL_PORTS.start(), TUNNEL_PORTS.end());
    let ports = admitted.iter().filter(|(port, _)| role == Role::Master || **port == SSH_PORT);
    let admissions = ports.map(|(port, sources)| admission(*port, sources)).collect::<String>();
    let gateway = match role {
        Role::Master => format!(
            "    chain gateway {{
        type nat hook prerouting priority dstnat; policy accept;
        iifname \"{DEVICES}\" accept
        meta iifkind \"bridge\" accept
        tcp dport {MESOS_PORT} redirect to :{GATEWAY_MESOS_PORT}
        tcp dport {MARATHON_PORT} redirect to :{GATEWAY_MARATHON_PORT}
    }}
"
        ),
        Role::Agent => String::new(),
    };
    table(&format!(
        "    map machines {{ type ipv4_addr : ipv4_addr; }}
    set machine_addresses {{ type ipv4_addr; }}
    chain incoming {{
        type filter hook prerouting priority mangle; policy drop;
        iif lo accept
        iifname \"{DEVICES}\" accept
        meta iifkind \"bridge\" accept
        ip saddr {range} drop
        ip daddr {range} drop
{REPLIES}        ip saddr @machine_addresses udp dport {tunnel_ports} accept
        meta mark {ADMISSION_MARK} tcp dport {SSH_PORT} accept
{admissions}    }}
    chain forwarded {{
        type filter hook forward priority mangle; policy drop;
        iifname \"{DEVICES}\" accept
        meta iifkind \"bridge\" accept
        ct state established,related accept
    }}
{gateway}    chain tunnels {{
        type route hook output priority raw; policy accept;
        udp sport {tunnel_ports} udp dport {tunnel_ports} ip daddr set ip daddr map @machines
    }}
    chain outgoing {{
        type filter hook postrouting priority filter; policy accept;
        oif lo accept
        oifname \"{DEVICES}\" accept
        ip daddr {range} drop
    }}
    chain sources {{
        type nat hook postrouting priority srcnat; policy accept;
        oif lo accept
        meta oifkind \"bridge\" accept
        ip saddr {range} ip daddr != {range} masquerade
    }}
"
    ))
}

/// Creates the rules of a machine that is not set up yet. They admit only SSH.
pub(super) fn of_first_boot(admitted: &AdmittedSources) -> String {
    let ssh = admitted.get(&SSH_PORT).map(|sources| admission(SSH_PORT, sources)).unwrap_or_default();
    table(&format!(
        "    chain incoming {{
        type filter hook prerouting priority mangle; policy drop;
        iif lo accept
{REPLIES}{ssh}    }}
"
    ))
}

/// The rules for the replies to the node's own packets. DHCP needs no rule, since its clients read packets before the filter.
/// Advertisements of routers are dropped, since each neighbour could send them.
const REPLIES: &str = "        ct state established,related accept
        icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept
";

fn admission(port: u16, sources: &[Ipv4Net]) -> String {
    let sources = sources.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    format!("        ip saddr {{ {sources} }} tcp dport {port} accept\n")
}

/// Returns the input of `nft` that replaces the table in one transaction, whether the table exists or not.
fn table(contents: &str) -> String {
    format!("# Written by mesostack\ntable {TABLE}\ndelete table {TABLE}\ntable {TABLE} {{\n{contents}}}\n")
}
