//! The rule that a new persistent volume lands on a data disk, and the plugin of Marathon that enforces the rule.
//!
//! A plugin works for every client of Marathon and for restored definitions, and changes no definition. A constraint that mesostack
//! added would restart applications, and would keep an instance from the volume that it already has on a root disk.
//! Only a cluster with both kinds of agents gets the plugin.

use std::collections::BTreeMap;

use mesos::{Constraint, RunSpec};
use mesostack_config::Spec;
use sha2::{Digest, Sha256};

use super::{File, Script, Unit};

/// Label of an application or a pod. With [`CACHE`] as its value, the volumes need no copy.
pub const VOLUMES_LABEL: &str = "MESOSTACK_VOLUMES";
pub const CACHE: &str = "cache";

const SOURCE: &str = include_str!("volume_placement/VolumePlacement.java");
const SOURCE_PATH: &str = "/etc/mesostack/volume-placement/VolumePlacement.java";
const SCRIPT_PATH: &str = "/etc/mesostack/volume-placement/compile";
const PLUGIN_FOLDER: &str = "/var/lib/mesostack-volume-placement";
const PODMAN_MOUNTS_FILE: &str = "/etc/containers/mounts.conf";
/// The plugin's name for the agents without a group.
const NO_GROUP: &str = "-";

/// Returns true if these labels mark a definition's volumes as a cache.
pub fn has_cache_volumes(labels: &BTreeMap<String, String>) -> bool {
    labels.get(VOLUMES_LABEL).is_some_and(|value| value == CACHE)
}

/// Returns true if a definition has persistent volumes, and has not asked for another place than a data disk.
pub fn needs_data_disk(spec: &RunSpec) -> bool {
    spec.needs.is_resident
        && !has_cache_volumes(&spec.labels)
        && !spec.needs.constraints.iter().any(chooses_agents)
}

fn chooses_agents(Constraint { field, operator, value }: &Constraint) -> bool {
    ["group", "hostname", "@hostname"].contains(&field.as_str())
        && !value.is_empty()
        && ["IS", "LIKE", "CLUSTER"].contains(&operator.as_str())
}

/// Lists the groups on whose agents Marathon creates no volume that [`needs_data_disk`]. `None` is the agents without a group.
///
/// The list does not depend on the present size of a range, so scaling restarts no Marathon.
pub fn groups_closed_to_volumes(spec: &Spec) -> Vec<Option<&str>> {
    let largest = spec.largest_cluster();
    let has_agents = |group: &Option<&str>| match group {
        Some(name) => largest.group(name).is_some_and(|group| group.agents > 0),
        None => largest.agents > 0,
    };
    let named = spec.cluster.groups.iter().map(|group| Some(group.name.as_str()));
    let groups = named.chain([None]).filter(has_agents);
    let (with_disks, mut without): (Vec<_>, Vec<_>) =
        groups.partition(|group| spec.cluster.agent_data_disk_of(*group).1.is_some());
    // Marathon takes only one folder of plugins.
    if with_disks.is_empty() || spec.program_flags.marathon.text("plugin_dir").is_some() {
        return Vec::new();
    }
    without.sort_unstable();
    without
}

/// Returns Marathon's variables for the plugin.
pub(super) fn variables(spec: &Spec) -> Vec<(&'static str, String)> {
    let groups =
        Vec::from_iter(groups_closed_to_volumes(spec).into_iter().map(|group| group.unwrap_or(NO_GROUP)));
    if groups.is_empty() {
        return Vec::new();
    }
    vec![
        ("MARATHON_PLUGIN_DIR", PLUGIN_FOLDER.to_owned()),
        ("MARATHON_PLUGIN_CONF", format!("{PLUGIN_FOLDER}/plugins.json")),
        ("MESOSTACK_GROUPS_WITHOUT_DATA_DISKS", groups.join(",")),
        // Only a change of the variables gives Marathon a new container, with a new copy of the plugin.
        ("MESOSTACK_PLUGIN_DIGEST", hex::encode(&Sha256::digest(SOURCE)[..8])),
    ]
}

/// Creates a master's files for the plugin.
pub(super) fn files(spec: &Spec) -> Vec<File> {
    if groups_closed_to_volumes(spec).is_empty() {
        return Vec::new();
    }
    let read_by = &[Unit::Marathon];
    // `env -i` keeps Marathon's options and passwords from the compiler.
    let service = format!(
        "# Written by mesostack\n[Service]\nExecStartPre=-+/usr/bin/env -i /bin/bash {SCRIPT_PATH}\n"
    );
    vec![
        File::public(SOURCE_PATH, SOURCE.to_owned(), read_by),
        File::public(SCRIPT_PATH, script(SOURCE_PATH, PLUGIN_FOLDER, PODMAN_MOUNTS_FILE), read_by),
        File::public(drop_in_path(), service, read_by),
    ]
}

/// Returns the variables with which a script checks that a master has compiled the plugin. `PLUGIN_DROP_IN` is empty without a plugin.
pub(super) fn check_variables(spec: &Spec) -> Script {
    let drop_in = if groups_closed_to_volumes(spec).is_empty() { String::new() } else { drop_in_path() };
    Script::default().variables(&[
        ("PLUGIN_DROP_IN", &drop_in),
        ("PLUGIN_SOURCE", SOURCE_PATH),
        ("PLUGIN_FOLDER", PLUGIN_FOLDER),
    ])
}

fn drop_in_path() -> String {
    format!("/etc/systemd/system/{}.d/mesostack-volume-placement.conf", Unit::Marathon.name())
}

fn script(source: &str, folder: &str, mounts_file: &str) -> String {
    Script::default()
        .variable("SOURCE", source)
        .variable("FOLDER", folder)
        .variable("MOUNTS_FILE", mounts_file)
        .text(include_str!("volume_placement/compile.sh"))
        .into_text()
}

#[cfg(test)]
mod tests;
