//! Checks that the file gives the nodes the addresses and ports that they have.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use mesostack_cluster::Obstacle;
use mesostack_config::{AgentAccess, Role, Spec};

use super::{obstacle::ValueObstacle, proposal::ProposedNode};

/// Reports the keys that have to be changed, with their right values.
pub(super) fn check(spec: &Spec, range: Ipv4Net, nodes: &[ProposedNode], obstacles: &mut Vec<Obstacle>) {
    let masters = nodes.iter().filter(|node| node.name.role == Role::Master).collect::<Vec<_>>();
    check_master_addresses(spec, range, &masters, obstacles);
    let ports = masters.iter().map(|master| master.ssh_port).collect::<Option<Vec<_>>>().unwrap_or_default();
    if let Some(&first) = ports.first()
        && is_consecutive(ports.iter().map(|port| u32::from(*port)))
        && first != spec.access.first_master_port
    {
        obstacles.push(ValueObstacle::FirstMasterPort { port: first }.into());
    }
    let agents = nodes.iter().filter(|node| node.name.role == Role::Agent);
    let ports = agents.filter_map(|agent| agent.ssh_port).collect::<Vec<_>>();
    let first = spec.access.first_agent_port;
    let last = first.saturating_add(spec.cluster.all_agents().saturating_sub(1));
    if let Some(lowest) = ports.iter().min().copied()
        && spec.access.agents == AgentAccess::PortForwarding
        && !(first..=last).contains(&lowest)
    {
        obstacles.push(ValueObstacle::FirstAgentPort { port: lowest }.into());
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
    if spec.cluster.master_addresses == addresses {
        return;
    }
    if !is_consecutive(offsets.into_iter()) {
        obstacles.push(ValueObstacle::MasterAddressesWithGaps { addresses }.into());
    } else if !spec.cluster.master_addresses.is_empty() {
        obstacles.push(ValueObstacle::OtherMasterAddresses { addresses }.into());
    } else if first != spec.cluster.first_master {
        obstacles.push(ValueObstacle::FirstMasterAddress { address: addresses[0], offset: first }.into());
    }
}

fn is_consecutive(values: impl Iterator<Item = u32> + Clone) -> bool {
    values.clone().zip(values.skip(1)).all(|(one, next)| one.checked_add(1) == Some(next))
}
