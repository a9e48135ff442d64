//! Checks that the file gives the nodes the addresses and ports that they have.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use mesostack_cluster::Obstacle;
use mesostack_config::{AgentAccess, Role, Spec};

use super::proposal::ProposedNode;

/// Reports the keys that have to be changed, with their right values.
pub(super) fn check(spec: &Spec, range: Ipv4Net, nodes: &[ProposedNode], obstacles: &mut Vec<Obstacle>) {
    let masters = nodes.iter().filter(|node| node.name.role == Role::Master).collect::<Vec<_>>();
    check_master_addresses(spec, range, &masters, obstacles);
    let ports = masters.iter().map(|master| master.ssh_port).collect::<Option<Vec<_>>>().unwrap_or_default();
    if let (Some(first), true) =
        (ports.first().copied(), is_consecutive(ports.iter().map(|port| u32::from(*port))))
        && first != spec.access.first_master_port
    {
        obstacles.push(wrong_value(
            "access.first_master_port",
            format!("master-1 has the SSH port {first}"),
            first,
        ));
    }
    let agents = nodes.iter().filter(|node| node.name.role == Role::Agent);
    let ports = agents.filter_map(|agent| agent.ssh_port).collect::<Vec<_>>();
    let first = spec.access.first_agent_port;
    let last = first.saturating_add(spec.cluster.all_agents().saturating_sub(1));
    if let Some(lowest) = ports.iter().min().copied()
        && spec.access.agents == AgentAccess::PortForwarding
        && !(first..=last).contains(&lowest)
    {
        let message = format!("the agents' SSH ports start at {lowest}");
        obstacles.push(wrong_value("access.first_agent_port", message, lowest));
    }
}

fn check_master_addresses(
    spec: &Spec,
    range: Ipv4Net,
    masters: &[&ProposedNode],
    obstacles: &mut Vec<Obstacle>,
) {
    let Some(addresses) = masters.iter().map(|master| master.address).collect::<Option<Vec<Ipv4Addr>>>()
    else {
        return;
    };
    let written = masters.iter().map(|master| {
        let node = spec.node(Role::Master, master.name.number);
        node.map(|node| node.address)
    });
    if range == spec.network.range && written.eq(addresses.iter().copied().map(Some)) {
        return;
    }
    let offsets = addresses.iter().map(|address| address.to_bits().wrapping_sub(range.network().to_bits()));
    let offsets = offsets.collect::<Vec<_>>();
    let Some(first) = offsets.first().copied() else { return };
    let list = addresses.iter().map(|address| format!("\"{address}\"")).collect::<Vec<_>>().join(", ");
    if !is_consecutive(offsets.into_iter()) {
        if spec.cluster.master_addresses != addresses {
            let message = "the masters' addresses do not follow one another".to_owned();
            obstacles.push(wrong_value("cluster.master_addresses", message, format!("[{list}]")));
        }
    } else if !spec.cluster.master_addresses.is_empty() {
        if spec.cluster.master_addresses != addresses {
            let message = "the masters have other addresses".to_owned();
            obstacles.push(wrong_value("cluster.master_addresses", message, format!("[{list}]")));
        }
    } else if first != spec.cluster.first_master {
        let message = format!("master-1 has the address {}", addresses[0]);
        obstacles.push(wrong_value("cluster.first_master", message, first));
    }
}

/// Creates an obstacle that names the right value of a key.
pub(super) fn wrong_value(path: &str, message: impl Into<String>, right: impl std::fmt::Display) -> Obstacle {
    let (section, key) = path.rsplit_once('.').unwrap_or(("", path));
    Obstacle::new(path, message).with_help(format!("set `{key} = {right}` in [{section}]"))
}

fn is_consecutive(values: impl Iterator<Item = u32> + Clone) -> bool {
    values.clone().zip(values.skip(1)).all(|(one, next)| one.checked_add(1) == Some(next))
}
