//! The rules of an agent's firewall that lead tasks to the filter, and that keep them from executors.

use std::ops::RangeInclusive;

use super::PORT;
use crate::{
    data::ports::{AGENT_PORT, MASTER_PORT, closed_executor_ports},
    files::service::Inputs,
    services::containers::BRIDGE,
};

/// Matches the first packet of a connection. Connections from before the rules stay as they are.
pub(crate) const IS_FIRST: &str = "tcp flags & (syn | ack) == syn";

/// Creates chains for the firewall's table. `masters` lists the addresses of the masters, with commas.
pub(crate) fn chains(Inputs { spec, own, facts, .. }: Inputs<'_>, masters: &str) -> String {
    let measures = facts.protection.required;
    if !spec.closes_mesos_ports(measures) {
        return String::new();
    }
    let to_agent = format!("ip daddr {} tcp dport {AGENT_PORT} {IS_FIRST}", own.address);
    let to_master = format!("ip daddr {{ {masters} }} tcp dport {MASTER_PORT} {IS_FIRST}");
    // nft before 1.0.8 cannot assign a user's id to a mark, so each bit has a rule.
    let bits = (0..u32::BITS).map(|position| 1_u32 << position);
    let copy = bits.map(|bit| format!("        meta skuid & {bit} != 0 ct mark set ct mark | {bit}\n"));
    let copy = copy.collect::<String>();
    let of_executors =
        closed_executor_ports(spec, own, measures).map(chains_of_executors).unwrap_or_default();
    // The translations precede those of Docker and Mesos, so no mapped port can replace them.
    format!(
        "    chain user_to_filter {{
        ct mark set 0
{copy}        meta l4proto tcp redirect to :{PORT}
    }}
    chain users_to_mesos {{
        type nat hook output priority -101; policy accept;
        meta skuid != 0 {to_agent} goto user_to_filter
        meta skuid != 0 {to_master} goto user_to_filter
    }}
    chain bridges_to_mesos {{
        type nat hook prerouting priority -101; policy accept;
        iifname \"{BRIDGE}\" {to_agent} redirect to :{PORT}
        meta iifkind \"bridge\" {to_master} redirect to :{PORT}
    }}
    chain other_networks_to_masters {{
        type filter hook forward priority filter; policy accept;
        {to_master} reject with tcp reset
    }}
    chain others_to_filter {{
        type filter hook input priority filter; policy accept;
        ct status dnat accept
        tcp dport {PORT} drop
    }}
    chain users_in_place_of_agent {{
        type filter hook output priority filter; policy accept;
        meta skuid != 0 tcp sport {AGENT_PORT} drop
    }}
{of_executors}"
    )
}

/// Creates the chains that admit only root of this agent to the ports of executors. An executor obeys every message.
fn chains_of_executors(ports: RangeInclusive<u16>) -> String {
    let (first, last) = ports.into_inner();
    let refusal = format!("tcp dport {first}-{last} {IS_FIRST} reject with tcp reset");
    format!(
        "    chain users_to_executors {{
        type filter hook output priority filter; policy accept;
        ct status dnat accept
        meta skuid != 0 fib daddr type local {refusal}
        meta skuid != 0 oifname \"{BRIDGE}\" {refusal}
    }}
    chain others_to_executors {{
        type filter hook input priority filter; policy accept;
        iif != lo {refusal}
    }}
    chain bridges_to_executors {{
        type filter hook forward priority filter; policy accept;
        ct status dnat accept
        oifname \"{BRIDGE}\" {refusal}
    }}
"
    )
}
