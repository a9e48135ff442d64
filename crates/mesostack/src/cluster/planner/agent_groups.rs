//! Groups of agents: their tags, and why their agents come and go.

use super::machines::MachineChanges;
use crate::{
    cluster::{
        desired::{Desired, WantedMachine},
        state::{Observed, identity},
    },
    counted,
};

/// Returns the tags that record the groups of new agents.
pub(super) fn tags(to_create: &[&WantedMachine]) -> impl Iterator<Item = (String, String)> {
    to_create
        .iter()
        .filter_map(|wanted| Some((identity::group_tag(&wanted.host_name), wanted.node.group.clone()?)))
}

/// Returns the tags of former agents whose names go to agents without a group.
pub(super) fn obsolete_tags(
    observed: &Observed,
    to_create: &[&WantedMachine],
) -> impl Iterator<Item = String> {
    let without_group = to_create.iter().filter(|wanted| wanted.node.group.is_none());
    let tags = without_group.map(|wanted| identity::group_tag(&wanted.host_name));
    tags.filter(|key| observed.tag(key).is_some())
}

/// Returns why an agent of this group is removed.
pub(super) fn removal_reason(desired: &Desired, group: Option<&str>) -> String {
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
pub(super) fn remark(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
) -> Option<String> {
    let group_of = |name: &str| observed.group_of(name);
    let has_agents = |group: &str| {
        observed.machines.iter().any(|machine| group_of(&machine.reference.name) == Some(group))
    };
    let new = desired.spec.cluster.groups.iter().filter(|group| group.agents > 0 && !has_agents(&group.name));
    let new = new.map(|group| group.name.as_str()).collect::<Vec<_>>();
    let removed = machines.to_remove.iter().map(|machine| group_of(&machine.reference.name));
    let mut removed = removed.collect::<Vec<_>>();
    removed.sort_unstable();
    removed.dedup();
    if new.is_empty() || removed.is_empty() {
        return None;
    }
    let removed = removed.into_iter().map(|group| match group {
        Some(name) => format!("agents of group {name}"),
        None => "agents without a group".to_owned(),
    });
    Some(format!(
        "agents do not change their group: {} are removed, and new ones are created for group {}. To keep agents of a renamed \
         group, write its earlier name",
        removed.collect::<Vec<_>>().join(", "),
        new.join(", ")
    ))
}
