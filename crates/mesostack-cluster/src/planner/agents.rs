//! Checks of the requested agents.

use std::collections::{BTreeSet, HashMap};

use mesostack_config::{self as config, AgentGroup, AgentRange, NodeName, Role};
use mesostack_messages::counted;
use mesostack_node as node;

use crate::{
    desired::Desired,
    record::NodeState,
    state::{Observed, Obstacle},
};

const OTHER_VALUES_HELP: &str =
    "change cluster.first_agent or access.first_agent_port, or the masters' values";

/// Reports requested agents that the cluster cannot have.
pub(crate) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    check_addresses_and_ports(desired, observed, obstacles);
    check_removals(desired, observed, obstacles);
    check_groups_of_ranges(desired, observed, obstacles);
    let missing = |node: &&NodeName| desired.machine(&node::host_name_of(&desired.spec, **node)).is_none();
    for node in desired.changes.replace.iter().filter(missing) {
        obstacles.push(cause_of_absence(desired, observed, *node).into());
    }
}

/// Returns the reason why a node is not among the wanted machines.
fn cause_of_absence<'a>(desired: &'a Desired, observed: &'a Observed, node: NodeName) -> AgentObstacle<'a> {
    let host_name = node::host_name_of(&desired.spec, node);
    let state = observed.node_state(&host_name);
    if observed.machine(&host_name).is_none() && state != NodeState::Lost {
        let is_scaled = node.role == Role::Agent && !observed.record().agent_ranges.is_empty();
        return AgentObstacle::UnknownNode { node, is_scaled };
    }
    if state == NodeState::Leaving || observed.record().node(&host_name).is_extra {
        return AgentObstacle::LeftToRemove { node };
    }
    if node.role == Role::Master {
        return AgentObstacle::Surplus { node, wanted: desired.spec.cluster.masters, group: None };
    }
    let group = desired.agent_choice(observed).group(node.number);
    match range_of(desired, observed, group) {
        Some(range) => AgentObstacle::AboveRange { node, most: range.max, group },
        None => {
            let wanted = wanted_count(desired, observed, group).unwrap_or_default();
            AgentObstacle::Surplus { node, wanted, group }
        }
    }
}

/// Reports the groups whose agents the command would remove although their ranges stay.
fn check_groups_of_ranges(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    if desired.changes.only.is_some() || desired.has_recorded_sizes {
        return;
    }
    for group in desired.agent_ranges(observed).keys().flatten() {
        if desired.spec.cluster.group(group).is_none() {
            obstacles.push(AgentObstacle::LacksScaledGroup { group }.into());
        }
    }
}

/// Reports agents without an address or a port of their own. The configuration was checked for agents 1 to N,
/// and existing ones can have higher numbers.
fn check_addresses_and_ports(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let agents = desired.agent_choice(observed);
    let existing = agents.agents.iter().filter(|agent| agent.exists()).map(|agent| agent.name.number);
    let numbers = existing.chain(agents.numbers().into_keys()).collect::<BTreeSet<_>>();
    // Maps, because there can be ten thousand agents.
    let mut addresses = HashMap::new();
    let mut ports = HashMap::new();
    for master in desired.spec.masters() {
        addresses.insert(master.address, master.name());
        ports.extend(master.ssh_port.map(|port| (port, master.name())));
    }
    for number in numbers {
        let name = NodeName::agent(number);
        let Some(node) = desired.spec.node(Role::Agent, number) else {
            obstacles.push(AgentObstacle::NoAddressOrPort { name }.into());
            continue;
        };
        let has_port_of_interface =
            node.ssh_port.is_some_and(|port| [config::MESOS_PORT, config::MARATHON_PORT].contains(&port));
        let other = addresses.get(&node.address).or_else(|| ports.get(&node.ssh_port?));
        if let Some(other) = other {
            obstacles.push(AgentObstacle::SameAsNode { name, other }.into());
        } else if has_port_of_interface {
            obstacles.push(AgentObstacle::SameAsInterface { name }.into());
        }
        addresses.insert(node.address, node.name());
        ports.extend(node.ssh_port.map(|port| (port, node.name())));
    }
}

/// Reports removals that are impossible, and removals after which the file's number would create the agent
/// again.
fn check_removals(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let remove = &desired.changes.remove;
    if remove.is_empty() {
        return;
    }
    if let Some(master) = remove.iter().find(|node| node.role == Role::Master) {
        obstacles.push(AgentObstacle::RemovesMaster { master: *master }.into());
        return;
    }
    let agents = desired.agent_choice(observed);
    let groups = remove.iter().map(|node| agents.group(node.number)).collect::<BTreeSet<_>>();
    for group in groups {
        check_removals_of_group(desired, observed, group, obstacles);
    }
}

/// Compares the agents that a group would have left with the file. The numbers of other groups do not matter.
fn check_removals_of_group(
    desired: &Desired,
    observed: &Observed,
    group: Option<&str>,
    obstacles: &mut Vec<Obstacle>,
) {
    // All agents of a group that the file no longer has are removed anyway.
    let Some(wanted) = wanted_count(desired, observed, group).map(usize::from) else { return };
    let agents = desired.agent_choice(observed);
    let kept = agents.kept().into_values().filter(|other| *other == group).count();
    // Lost agents return where the file has places for them.
    let left = wanted.clamp(kept, kept + agents.missing().filter(|agent| agent.group == group).count());
    if left == wanted {
        return;
    }
    let remove = desired.changes.remove.iter().filter(|node| agents.group(node.number) == group);
    let remove = remove.copied().collect::<BTreeSet<_>>();

    let leaving = agents.agents.iter().filter(|agent| agent.exists() && agent.state == NodeState::Leaving);
    let leaving = leaving.filter(|agent| agent.group == group).map(|agent| agent.name);
    let leaving = leaving.filter(|node| !remove.contains(node)).collect::<BTreeSet<_>>();
    let range = range_of(desired, observed, group);
    obstacles.push(AgentObstacle::OtherCountLeft { remove, leaving, group, left, wanted, range }.into());
}

/// Returns the number of agents that the file wants in a group. Returns `None` if it does not have the group.
fn wanted_count(desired: &Desired, observed: &Observed, group: Option<&str>) -> Option<u16> {
    let mut counts = desired.agent_choice(observed).counts().into_iter();
    counts.find(|(other, _)| *other == group).map(|(_, count)| count)
}

fn range_of(desired: &Desired, observed: &Observed, group: Option<&str>) -> Option<AgentRange> {
    desired.agent_choice(observed).ranges().remove(&group.map(str::to_owned))
}

fn in_group(group: Option<&str>) -> String {
    group.map(|name| format!(" in group {name}")).unwrap_or_default()
}

/// A request for nodes that the file does not allow.
#[derive(Debug, thiserror::Error)]
enum AgentObstacle<'a> {
    #[error("the cluster has no {node}{}", scaling_note(*.is_scaled))]
    UnknownNode { node: NodeName, is_scaled: bool },
    #[error("{node} gets no new machine, because an unfinished run has yet to remove it")]
    LeftToRemove { node: NodeName },
    #[error(
        "{node} gets no new machine, because the file says {}{}",
        counted(*.wanted, .node.role.name()), in_group(*.group)
    )]
    Surplus { node: NodeName, wanted: u16, group: Option<&'a str> },
    #[error(
        "{node} gets no new machine, because `max_agents` allows only {}{}",
        counted(*.most, "agent"), in_group(*.group)
    )]
    AboveRange { node: NodeName, most: u16, group: Option<&'a str> },
    #[error("no address or no port is left for {name}")]
    NoAddressOrPort { name: NodeName },
    #[error("{name} would have the same address or port as {other}")]
    SameAsNode { name: NodeName, other: &'a str },
    #[error("{name} would have the same address or port as a user interface")]
    SameAsInterface { name: NodeName },
    #[error("{master} is a master, and only agents can be removed by name")]
    RemovesMaster { master: NodeName },
    #[error("the file lacks the group {}, which the cluster scales", .group.escape_debug())]
    LacksScaledGroup { group: &'a str },
    #[error(
        "without {} {}{}, but the file says {}",
        removed_agents(.remove, .leaving), there_are(*.left), in_group(*.group), size_text(*.wanted, *.range)
    )]
    OtherCountLeft {
        remove: BTreeSet<NodeName>,
        leaving: BTreeSet<NodeName>,
        group: Option<&'a str>,
        left: usize,
        wanted: usize,
        range: Option<AgentRange>,
    },
}

impl From<AgentObstacle<'_>> for Obstacle {
    fn from(obstacle: AgentObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            AgentObstacle::UnknownNode { .. } => {
                Self::new("cluster", message).with_help("`mesostack output` lists the existing nodes")
            }
            AgentObstacle::LeftToRemove { .. } => {
                Self::new("cluster", message).with_help("`mesostack apply` finishes the removal")
            }
            AgentObstacle::Surplus { .. } | AgentObstacle::AboveRange { .. } => Self::new("cluster", message)
                .with_help(
                    "`mesostack apply` removes the node. To keep it, first raise that number in the file",
                ),
            AgentObstacle::NoAddressOrPort { .. } => Self::new("cluster.first_agent", message).with_help(
                "restore cluster.first_agent and access.first_agent_port to the values with which it was \
                 created",
            ),
            AgentObstacle::SameAsNode { .. } => {
                Self::new("cluster.first_agent", message).with_help(OTHER_VALUES_HELP)
            }
            AgentObstacle::SameAsInterface { .. } => {
                Self::new("cluster.first_agent", message).with_help(OTHER_VALUES_HELP)
            }
            AgentObstacle::RemovesMaster { .. } => Self::new("cluster.masters", message).with_help(
                "to remove masters, lower `masters` in the file; the masters with the highest numbers are \
                 removed",
            ),
            AgentObstacle::LacksScaledGroup { .. } => Self::new("cluster", message).with_help(
                "get the team's present mesostack.toml, or remove the group with `mesostack apply` first",
            ),
            AgentObstacle::OtherCountLeft { group, left, wanted, range, .. } => {
                let key = if range.is_some() && left > wanted { "max_agents" } else { "agents" };
                let help = if range.is_some() && left == 0 {
                    format!("set `agents = 0`{} in the file, and remove its `max_agents`", in_group(group))
                } else {
                    count_help(group, key, left, wanted)
                };
                Self::new(&path_of(group, key), message).with_help(help)
            }
        }
    }
}

fn removed_agents(remove: &BTreeSet<NodeName>, leaving: &BTreeSet<NodeName>) -> String {
    let list =
        |nodes: &BTreeSet<NodeName>| nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    if leaving.is_empty() {
        return list(remove);
    }
    format!("{} and the agents that are already being removed ({})", list(remove), list(leaving))
}

fn there_are(agents: usize) -> String {
    if agents == 1 { "there is 1 agent".to_owned() } else { format!("there are {agents} agents") }
}

fn scaling_note(is_scaled: bool) -> &'static str {
    if is_scaled { "; scaling may have removed it" } else { "" }
}

fn size_text(wanted: usize, range: Option<AgentRange>) -> String {
    range.map_or_else(|| wanted.to_string(), |range| format!("{} to {}", range.min, range.max))
}

fn path_of(group: Option<&str>, key: &str) -> String {
    group.map_or_else(|| format!("cluster.{key}"), |name| AgentGroup::path_of(name, key))
}

fn count_help(group: Option<&str>, key: &str, left: usize, wanted: usize) -> String {
    let place = in_group(group);
    if left < wanted {
        format!("set `{key} = {left}`{place} in the file; otherwise they would be created again")
    } else {
        format!(
            "{} more would be removed: name all agents to remove, or set `{key} = {left}`{place}",
            left - wanted
        )
    }
}
