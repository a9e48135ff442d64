//! Numbers of the nodes that machines become.
//!
//! Addresses and ports of a node follow from its number, so the numbers are chosen by these.

use std::collections::BTreeSet;

use mesostack_config::{AgentAccess, Spec};

use super::roles::Candidate;

/// Numbers masters by their SSH ports, then by their addresses. ZooKeeper's ids have the same order in clusters that
/// the first mesostack made.
pub(super) fn number_masters<'a>(
    mut masters: Vec<Candidate<'a>>,
    taken: &BTreeSet<u16>,
) -> Vec<(u16, Candidate<'a>)> {
    masters.sort_by_key(|master| {
        let port = master.ssh_port.unwrap_or(u16::MAX);
        (port, master.machine.address, master.machine.reference.name.clone())
    });
    free_numbers(taken).zip(masters).collect()
}

/// Numbers agents: by their SSH ports if they have some, and otherwise in the order of their names.
pub(super) fn number_agents<'a>(
    spec: &Spec,
    mut agents: Vec<Candidate<'a>>,
    taken: &BTreeSet<u16>,
) -> Vec<(u16, Candidate<'a>)> {
    agents.sort_by(|one, other| one.natural_order().cmp(&other.natural_order()));
    let mut taken = taken.clone();
    let mut numbered = Vec::new();
    let mut others = Vec::new();
    for agent in agents {
        match number_of_port(spec, &agent).filter(|number| !taken.contains(number)) {
            Some(number) => {
                taken.insert(number);
                numbered.push((number, agent));
            }
            None => others.push(agent),
        }
    }
    numbered.extend(free_numbers(&taken).zip(others));
    numbered.sort_by_key(|(number, _)| *number);
    numbered
}

/// Returns the number of the agent that has this SSH port in the file.
fn number_of_port(spec: &Spec, agent: &Candidate<'_>) -> Option<u16> {
    if spec.access.agents != AgentAccess::PortForwarding {
        return None;
    }
    agent.ssh_port?.checked_sub(spec.access.first_agent_port)?.checked_add(1)
}

fn free_numbers(taken: &BTreeSet<u16>) -> impl Iterator<Item = u16> + use<> {
    let taken = taken.clone();
    (1..=u16::MAX).filter(move |number| !taken.contains(number))
}
