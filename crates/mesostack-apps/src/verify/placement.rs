//! Choice of the agents on which the probes run.

use std::{cmp::Reverse, collections::BTreeMap};

use mesos::AgentResources;
use mesostack_config::Node;

use super::VerifyRequest;

/// Largest number of agents of a group that get a task.
const AGENTS_OF_GROUP: usize = 5;

/// An agent that gets probes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) node: Node,
    /// Host name with which the agent has registered.
    pub(super) host: String,
    /// True if it gets all probes, and not only the web server.
    pub(super) gets_all: bool,
}

/// Chosen agents.
#[derive(Debug, Default)]
pub(super) struct Placement {
    pub(super) places: Vec<Place>,
    /// Agents that should get probes, and get no tasks.
    pub(super) inactive: Vec<Node>,
}

/// Chooses the active agents of each group with the most free memory. The first of them gets all probes.
/// With `every_agent`, each agent gets all probes.
pub(super) fn choose(request: &VerifyRequest<'_>, registered: &[AgentResources]) -> Placement {
    let active = registered.iter().filter(|one| one.agent.takes_tasks());
    let active = active.filter_map(|one| Some((one.agent.address.as_ref()?.host.as_str(), one)));
    let active = active.collect::<BTreeMap<_, _>>();
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for node in request.agents {
        let group = (&node.group, request.every_agent.then_some(node.number));
        groups.entry(group).or_default().push((node, active.get(node.address.to_string().as_str())));
    }
    let mut placement = Placement::default();
    for members in groups.into_values() {
        let mut usable =
            members.iter().filter_map(|(node, found)| Some((*node, *(*found)?))).collect::<Vec<_>>();
        if usable.is_empty() {
            placement.inactive.extend(members.first().map(|(node, _)| (*node).clone()));
        }
        usable.sort_by_key(|(_, agent)| Reverse(free_memory(agent)));
        let chosen = usable.into_iter().take(AGENTS_OF_GROUP).enumerate();
        placement.places.extend(chosen.map(|(rank, (node, found))| Place {
            node: node.clone(),
            host: found.agent.hostname.clone(),
            gets_all: rank == 0,
        }));
    }
    placement.places.sort_by_key(|place| place.node.number);
    placement
}

/// Returns the MB that no task uses; none if tasks use all cpus.
fn free_memory(agent: &AgentResources) -> u64 {
    let number =
        |values: &BTreeMap<String, String>, name| values.get(name).and_then(|text| text.parse().ok());
    let free =
        |name| number(&agent.total, name).unwrap_or(0.0) - number(&agent.used, name).unwrap_or(0.0_f64);
    if free("cpus") < 0.2 { 0 } else { free("mem") as u64 }
}
