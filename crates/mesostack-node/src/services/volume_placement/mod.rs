//! The plugin of Marathon that lets a new persistent volume land only on a data disk. `data/volume_placement.rs` has the rule.
//!
//! A plugin works for every client of Marathon and for restored definitions, and changes no definition. A constraint that mesostack
//! added would restart applications, and would keep an instance from the volume that it already has on a root disk.
//! Only a cluster with agents that have no data disk gets the plugin.

use mesostack_config::Spec;
use sha2::{Digest, Sha256};

use crate::{
    data::{shell::Script, unit::Unit, volume_placement::ClosedAgents},
    files::file::File,
};

const SOURCE: &str = include_str!("VolumePlacement.java");
const SOURCE_PATH: &str = "/etc/mesostack/volume-placement/VolumePlacement.java";
const SCRIPT_PATH: &str = "/etc/mesostack/volume-placement/compile";
const PLUGIN_FOLDER: &str = "/var/lib/mesostack-volume-placement";
const PODMAN_MOUNTS_FILE: &str = "/etc/containers/mounts.conf";
/// The plugin's name for the agents without a group.
const NO_GROUP: &str = "-";

/// Returns Marathon's variables for the plugin.
pub(super) fn variables(spec: &Spec) -> Vec<(&'static str, String)> {
    let closed = ClosedAgents::of(spec);
    if closed.is_empty() {
        return Vec::new();
    }
    let groups = Vec::from_iter(closed.groups.iter().map(|group| group.unwrap_or(NO_GROUP)));
    vec![
        ("MARATHON_PLUGIN_DIR", PLUGIN_FOLDER.to_owned()),
        ("MARATHON_PLUGIN_CONF", format!("{PLUGIN_FOLDER}/plugins.json")),
        ("MESOSTACK_GROUPS_WITHOUT_DATA_DISKS", groups.join(",")),
        ("MESOSTACK_AGENTS_WITHOUT_DATA_DISKS", closed.host_names.join(",")),
        ("MESOSTACK_CLOSES_ROOT_DISKS", spec.closes_root_disks().to_string()),
        // Only a change of the variables gives Marathon a new container, with a new copy of the plugin.
        ("MESOSTACK_PLUGIN_DIGEST", hex::encode(&Sha256::digest(SOURCE)[..8])),
    ]
}

/// Creates a master's files for the plugin.
pub(super) fn files(spec: &Spec) -> Vec<File> {
    if ClosedAgents::of(spec).is_empty() {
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
pub(crate) fn check_variables(spec: &Spec) -> Script {
    let drop_in = if ClosedAgents::of(spec).is_empty() { String::new() } else { drop_in_path() };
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
        .text(include_str!("compile.sh"))
        .into_text()
}

#[cfg(test)]
mod tests;
