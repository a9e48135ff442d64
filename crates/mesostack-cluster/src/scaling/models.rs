//! Models of the agents that a group may get.

use mesos::AgentCapacity;
use mesostack_config::{NodeName, Spec};
use mesostack_node::attributes_of_new_agent;

use super::{
    groups::{Group, size_key},
    situation::Situation,
};

/// The models of a group's new agents.
pub(super) struct NewAgents {
    /// The index of the group.
    pub(super) group: usize,
    pub(super) allowed: Vec<AgentCapacity>,
    /// A further model, which shows whether a larger range would help.
    pub(super) beyond: AgentCapacity,
}

impl NewAgents {
    /// Lists the groups with the smallest agents first. Each group has up to `most` models.
    pub(super) fn all(situation: &Situation<'_>, groups: &[Group<'_>], most: usize) -> Vec<Self> {
        // A constraint can ask for the form of a host name, but must not find a present agent's name.
        let mut number = 0_u16;
        let mut all = Vec::new();
        for (index, group) in groups.iter().enumerate() {
            let Some(model) = model_of(group, &situation.desired.spec) else { continue };
            let count = match group.pause {
                Some(_) => 0,
                None => {
                    usize::from(group.range.max).saturating_sub(group.agents.len()) + group.unregistered()
                }
            };
            let mut renamed = || {
                number = number.wrapping_sub(1);
                let mut new = model.clone();
                let agent = &mut new.agent;
                agent.hostname = NodeName::agent(number).host_name(situation.desired.cluster());
                agent.id.clone_from(&agent.hostname);
                new
            };
            let allowed = std::iter::repeat_with(&mut renamed).take(count.min(most)).collect();
            all.push(Self { group: index, allowed, beyond: renamed() });
        }
        all.sort_by_key(|new| size_key(&new.beyond));
        all
    }
}

/// Returns the group's smallest agent with the file's attributes, since a new agent gets its flags from the file.
fn model_of(group: &Group<'_>, file: &Spec) -> Option<AgentCapacity> {
    let mut model = group.models.first().copied()?.clone();
    // If the file lacks the whole group, the growth is refused with that reason.
    if group.name.as_ref().is_none_or(|name| file.cluster.group(name).is_some()) {
        let flags = file.flags_of_group(group.name.as_deref());
        model.attributes = attributes_of_new_agent(&flags, &model.attributes);
    }
    Some(model)
}
