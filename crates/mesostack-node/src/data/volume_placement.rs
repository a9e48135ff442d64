//! The rule that a new persistent volume lands on a data disk. The plugin in `services/volume_placement/` enforces it.

use std::collections::BTreeMap;

use mesos::{Constraint, RunSpec};
use mesostack_config::Spec;

use super::roles::has_role;

/// Label of an application or a pod. With [`CACHE`] as its value, the volumes need no copy.
pub const VOLUMES_LABEL: &str = "MESOSTACK_VOLUMES";
pub const CACHE: &str = "cache";

/// Returns true if these labels mark a definition's volumes as a cache.
pub fn has_cache_volumes(labels: &BTreeMap<String, String>) -> bool {
    labels.get(VOLUMES_LABEL).is_some_and(|value| value == CACHE)
}

/// Returns true if a definition has persistent volumes, and has not asked for another place than a data disk.
///
/// A constraint can ask for that only in a cluster that allows volumes on root disks.
pub fn needs_data_disk(spec: &RunSpec, closes_root_disks: bool) -> bool {
    spec.needs.is_resident
        && !has_cache_volumes(&spec.labels)
        && (closes_root_disks || !spec.needs.constraints.iter().any(chooses_agents))
}

pub(crate) fn chooses_agents(Constraint { field, operator, value }: &Constraint) -> bool {
    ["group", "hostname", "@hostname"].contains(&field.as_str())
        && !value.is_empty()
        && ["IS", "LIKE", "CLUSTER"].contains(&operator.as_str())
}

/// The agents on which Marathon creates no volume that [`needs_data_disk`].
///
/// The groups do not depend on the present size of a range, so scaling restarts no Marathon. An agent that has got its first data
/// disk stays closed until the next plan for the masters.
#[derive(Clone, Debug, Default)]
pub struct ClosedAgents<'a> {
    /// `None` is the agents without a group.
    pub groups: Vec<Option<&'a str>>,
    pub host_names: &'a [String],
}

impl<'a> ClosedAgents<'a> {
    pub fn of(spec: &'a Spec) -> Self {
        let Groups { with_disks, without_disks } = Groups::of(spec);
        let closes_all = spec.closes_root_disks() && has_role(spec);
        if has_own_plugins(spec) || with_disks.is_empty() && !closes_all {
            return Self::default();
        }
        let awaited = &spec.awaited_disks;
        let closes_awaited = closes_all || has_role(spec) && !awaited.are_all_disks;
        let host_names = if closes_awaited { awaited.host_names.as_slice() } else { &[] };
        Self { groups: without_disks, host_names }
    }

    pub fn is_empty(&self) -> bool {
        self.groups.is_empty() && self.host_names.is_empty()
    }

    pub fn contains(&self, host_name: &str, group: Option<&str>) -> bool {
        self.groups.contains(&group) || self.host_names.iter().any(|closed| closed == host_name)
    }
}

/// Returns true if Marathon has the role that volumes need, and can create any volume on a root disk of one of the file's groups.
pub fn has_open_root_disks(spec: &Spec) -> bool {
    let is_closed = spec.closes_root_disks() && !has_own_plugins(spec);
    has_role(spec) && !is_closed && !Groups::of(spec).without_disks.is_empty()
}

/// Returns true if no agent may get a volume that is no cache.
pub(crate) fn has_no_place_for_volumes(spec: &Spec) -> bool {
    spec.closes_root_disks() && (Groups::of(spec).with_disks.is_empty() || spec.awaited_disks.are_all_disks)
}

/// Returns true if the file leaves no place for mesostack's plugin. Marathon takes only one folder of plugins.
pub fn has_own_plugins(spec: &Spec) -> bool {
    spec.program_flags.marathon.text("plugin_dir").is_some()
}

/// The groups that can have agents.
struct Groups<'a> {
    with_disks: Vec<Option<&'a str>>,
    /// In the order of their names.
    without_disks: Vec<Option<&'a str>>,
}

impl<'a> Groups<'a> {
    fn of(spec: &'a Spec) -> Self {
        let largest = spec.largest_cluster();
        let has_agents = |group: &Option<&str>| match group {
            Some(name) => largest.group(name).is_some_and(|group| group.agents > 0),
            None => largest.agents > 0,
        };
        let named = spec.cluster.groups.iter().map(|group| Some(group.name.as_str()));
        let groups = named.chain([None]).filter(has_agents);
        let (with_disks, mut without_disks): (Vec<_>, Vec<_>) =
            groups.partition(|group| spec.cluster.agent_data_disk_of(*group).1.is_some());
        without_disks.sort_unstable();
        Self { with_disks, without_disks }
    }
}
