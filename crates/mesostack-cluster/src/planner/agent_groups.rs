//! Groups of agents: their tags, and why their agents come and go.

use mesostack_messages::counted;

use super::machines::MachineChanges;
use crate::{
    desired::{Desired, WantedMachine},
    plan::{Plan, Remark},
    record::{Entry, TagKind},
    state::Observed,
};

/// Lists the groups of new agents, as they are recorded.
pub(super) fn entries<'a>(to_create: &[&'a WantedMachine]) -> impl Iterator<Item = Entry<'a>> {
    to_create.iter().filter_map(|wanted| Some(Entry::Group(&wanted.host_name, wanted.node.group.as_deref()?)))
}

/// Lists the keys of the tags that former agents may have left, whose names go to agents without a group.
pub(super) fn obsolete_tags(to_create: &[&WantedMachine]) -> impl Iterator<Item = String> {
    let without_group = to_create.iter().filter(|wanted| wanted.node.group.is_none());
    without_group.map(|wanted| TagKind::Group.key_for(&wanted.host_name))
}

/// Returns why an agent of this group is removed.
pub(super) fn removal_reason(desired: &Desired, group: Option<&str>) -> String {
    if let Some(range) = desired.spec.agent_ranges.get(&group.map(str::to_owned)) {
        let place = group.map(|name| format!(" in group {name}")).unwrap_or_default();
        return format!("the file asks for {} to {} agents{place}", range.min, range.max);
    }
    let cluster = &desired.spec.cluster;
    let agents = |count: u16| counted(count, "agent");
    match group.map(|name| (name, cluster.group(name))) {
        None if cluster.groups.is_empty() => format!("the file asks for {}", agents(cluster.agents)),
        None => format!("the file asks for {} without a group", agents(cluster.agents)),
        Some((name, Some(group))) => format!("the file asks for {} in group {name}", agents(group.agents)),
        Some((name, None)) => format!("the file has no group {name}"),
    }
}

/// Explains why agents are removed while a new group gets others: a renamed group looks like that.
pub(super) fn add_remark(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    plan: &mut Plan,
) {
    let group_of = |name: &str| observed.record().node(name).group.as_deref();
    let has_agents = |group: &str| {
        observed.machines.iter().any(|machine| group_of(&machine.reference.name) == Some(group))
    };
    let new = desired.spec.cluster.groups.iter().filter(|group| group.agents > 0 && !has_agents(&group.name));
    let new = new.map(|group| group.name.as_str()).collect::<Vec<_>>();
    let removed = machines.to_remove.iter().map(|machine| group_of(&machine.reference.name));
    let mut removed = removed.collect::<Vec<_>>();
    removed.sort_unstable();
    removed.dedup();
    if !new.is_empty() && !removed.is_empty() {
        plan.add_remark(Remark::AgentsKeepTheirGroups {
            shrinking: removed.into_iter().map(|group| group.map(str::to_owned)).collect(),
            new: new.into_iter().map(str::to_owned).collect(),
        });
    }
}
