//! Numbers of agents in groups, as several commands show them.

use std::{collections::BTreeMap, fmt::Display};

use mesostack_node::AgentStatus;

/// Returns the numbers of agents in groups, such as ` (gpu 2, ssd 3)`. The text is empty without groups.
pub(crate) fn in_groups<T: Display>(groups: &BTreeMap<String, T>) -> String {
    let groups = groups.iter().map(|(name, agents)| format!("{name} {agents}")).collect::<Vec<_>>();
    if groups.is_empty() { String::new() } else { format!(" ({})", groups.join(", ")) }
}

/// Returns how many agents of each group are ready, such as ` (gpu 1 of 2)`.
pub(crate) fn ready_in_groups(agents: &[AgentStatus]) -> String {
    let mut groups = BTreeMap::<_, (usize, usize)>::new();
    for agent in agents {
        if let Some(group) = &agent.group {
            let (ready, all) = groups.entry(group.clone()).or_default();
            *ready += usize::from(agent.registered && agent.active);
            *all += 1;
        }
    }
    let groups = groups.into_iter().map(|(name, (ready, all))| (name, format!("{ready} of {all}")));
    in_groups(&groups.collect())
}
