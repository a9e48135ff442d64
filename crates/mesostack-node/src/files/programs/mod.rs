//! The delivery of the Python package `python/mesostack_node`, which has the programs that run on nodes.
//!
//! Each program has a folder on the node, with its settings and with its own copy of the modules that it needs. So a change of
//! one program restarts no other. In that folder, `python3 -m NAME` runs the program, also on nodes of earlier releases.

use std::sync::LazyLock;

use serde::Serialize;

use super::{
    file::File,
    restarts::{remove_service, restart_when_changed},
    service::Service,
    unit_files::unit_file,
};
use crate::data::shell::Script;

/// Pairs of a module's path in the package and its source.
macro_rules! modules {
    ($($path:literal),* $(,)?) => {
        &[$(($path, include_str!(concat!("../../../python/mesostack_node/", $path, ".py")))),*]
    };
}

#[rustfmt::skip]
const SOURCES: &[(&str, &str)] = modules![
    "__init__", "certificates", "daemons", "enter_task", "files", "http_client", "http_server", "ingress_state", "locks",
    "mesos_api", "pod_executor", "restic", "sockets", "systemd", "teams", "tickets", "typed_json", "unix_requests", "user_files",
    "znodes", "zookeeper",
    "acme/__init__", "acme/__main__", "acme/keeper", "acme/lego", "acme/records", "acme/settings",
    "confinement/__init__", "confinement/__main__", "confinement/agent", "confinement/hardware_address",
    "confinement/networks", "confinement/traffic", "confinement/traffic_rules",
    "confinement/disk", "confinement/fetch", "confinement/frames",
    "confinement/launch", "confinement/output", "confinement/ports", "confinement/processes", "confinement/sandbox_files",
    "confinement/server", "confinement/sessions", "confinement/settings", "confinement/view",
    "elections/__init__", "elections/__main__", "elections/candidates", "elections/settings", "elections/start_order",
    "encryption/__init__", "encryption/__main__", "encryption/exchange", "encryption/network", "encryption/peers",
    "encryption/wanted",
    "follower/__init__", "follower/__main__", "follower/agents", "follower/check", "follower/connections",
    "follower/daemons", "follower/drain", "follower/follow", "follower/haproxy_config", "follower/labels",
    "follower/marathon", "follower/memory", "follower/report", "follower/restrictions", "follower/settings",
    "follower/status_server", "follower/table", "follower/team_rules",
    "follower/tls", "follower/workloads", "follower/zone",
    "group_filter/__init__", "group_filter/__main__", "group_filter/groups", "group_filter/marathon", "group_filter/mesos",
    "group_filter/server", "group_filter/settings", "group_filter/changes", "group_filter/definitions", "group_filter/docker",
    "group_filter/fields", "group_filter/review", "group_filter/routes", "group_filter/share", "group_filter/stored",
    "group_filter/team_requests", "group_filter/team_secrets", "group_filter/team_tasks", "group_filter/variables",
    "launches/__init__", "launches/__main__", "launches/server", "launches/settings", "launches/ticket_requests",
    "mesos_filter/__init__", "mesos_filter/__main__", "mesos_filter/executors", "mesos_filter/pods", "mesos_filter/protobuf",
    "mesos_filter/requests", "mesos_filter/rules", "mesos_filter/senders", "mesos_filter/server", "mesos_filter/settings",
    "old_sandboxes/__init__", "old_sandboxes/__main__", "old_sandboxes/deletion", "old_sandboxes/settings",
    "own_znodes/__init__", "own_znodes/__main__", "own_znodes/access", "own_znodes/settings",
    "repository/__init__", "repository/__main__", "repository/cluster_files", "repository/folder", "repository/instances",
    "repository/record", "repository/report", "repository/requests", "repository/run", "repository/settings",
    "repository/thinning", "repository/upkeep",
    "rotation/__init__", "rotation/__main__", "rotation/job_output", "rotation/offsets", "rotation/output",
    "rotation/sandboxes", "rotation/settings",
    "scheduler/__init__", "scheduler/__main__", "scheduler/cron", "scheduler/daemons", "scheduler/jobs", "scheduler/left_behind",
    "scheduler/records", "scheduler/report", "scheduler/rounds", "scheduler/runs", "scheduler/schedules", "scheduler/server",
    "scheduler/settings", "scheduler/single_request", "scheduler/store", "scheduler/ticket_server",
    "secret_files/__init__", "secret_files/__main__", "secret_files/settings",
    "team_secrets/__init__", "team_secrets/__main__", "team_secrets/exchange", "team_secrets/requests", "team_secrets/settings",
    "team_secrets/store",
    "shared_network/__init__", "shared_network/__main__", "shared_network/admission", "shared_network/machines",
    "shared_network/settings",
    "shares/__init__", "shares/__main__", "shares/quotas", "shares/settings",
    "upkeep/__init__", "upkeep/__main__", "upkeep/changes", "upkeep/large_deletions", "upkeep/marathon_formats",
    "upkeep/marathon_heap", "upkeep/old_versions", "upkeep/own_marathon", "upkeep/renewal", "upkeep/retention",
    "upkeep/routines", "upkeep/settings", "upkeep/size",
    "volume_changes/__init__", "volume_changes/__main__", "volume_changes/agents", "volume_changes/change",
    "volume_changes/cluster", "volume_changes/creation", "volume_changes/definitions", "volume_changes/keeper", "volume_changes/marathon",
    "volume_changes/records", "volume_changes/reservation", "volume_changes/server", "volume_changes/settings",
    "volume_changes/store", "volume_changes/work",
    "volume_folders/__init__", "volume_folders/__main__", "volume_folders/copies", "volume_folders/folders",
    "volume_folders/frames", "volume_folders/receiver", "volume_folders/requests", "volume_folders/sender",
    "volume_folders/moment", "volume_folders/pause", "volume_folders/saving", "volume_folders/clones",
    "volume_folders/settings",
    "watch/__init__", "watch/__main__", "watch/decision", "watch/exchange", "watch/hangs", "watch/master", "watch/messages",
    "watch/settings",
];

/// The modules as nodes get them. They are computed once, since every plan renders the nodes' files.
static CODE: LazyLock<Vec<(&str, String)>> =
    LazyLock::new(|| SOURCES.iter().map(|(path, source)| (*path, without_comments(source))).collect());

/// A program of the package that has settings.
pub(crate) struct Program {
    /// Name of the program's folder in the package.
    pub(crate) name: &'static str,
    /// Folder on the node.
    pub(crate) folder: &'static str,
    /// Shared modules that the program imports.
    pub(crate) shared: &'static [&'static str],
}

impl Program {
    /// Creates the program's files.
    pub(crate) fn files(&self, settings: &impl Serialize) -> Vec<File> {
        let modules = self.modules().map(|(path, code)| (path, code.to_owned()));
        let others = [
            (self.main_path(), format!("import mesostack_node.{}.__main__\n", self.name)),
            (self.settings_path(), format!("{}\n", serde_json::json!(settings))),
        ];
        modules.chain(others).map(|(path, text)| File::public(path, text, &[])).collect()
    }

    /// Creates the program's files, and a unit in which the program always runs. `lines` are further lines of `[Service]`.
    pub(crate) fn with_unit(
        &self,
        settings: &impl Serialize,
        unit: &str,
        of: &Service,
        lines: &str,
    ) -> Vec<File> {
        let section = format!(
            "[Service]\n{lines}{}Restart=always\nRestartSec=500ms\n",
            self.unit_lines("settings.json")
        );
        [self.files(settings), vec![unit_file(unit, of, &section)]].concat()
    }

    /// Returns the lines of a unit that run the program.
    pub(crate) fn unit_lines(&self, arguments: &str) -> String {
        format!("WorkingDirectory={}\nExecStart={}\n", self.folder, self.command(arguments))
    }

    /// Returns the command that runs the program in its folder.
    pub(crate) fn command(&self, arguments: &str) -> String {
        format!("/usr/bin/python3 -B -m {} {arguments}", self.name)
    }

    /// Part of the set-up script that restarts the `units` if their files, the program's code or its settings have changed.
    /// `record` names the node's record of these files. The script also removes the modules of 94ed5e00 and earlier.
    pub(crate) fn script(&self, record: &str, units: &[&str]) -> Script {
        let earlier_modules = format!("rm -f {}/{}/[a-z]*.py\n", self.folder, self.name);
        restart_when_changed(record, units, self.paths(units)).text(&earlier_modules)
    }

    /// Returns true if a node with these files has the program.
    pub(crate) fn is_in(&self, files: &[File]) -> bool {
        let main_path = self.main_path();
        files.iter().any(|file| file.path == main_path)
    }

    /// Returns [`Self::script`] for a node whose `files` have the program, and else nothing.
    pub(crate) fn script_if_present(&self, files: &[File], record: &str, units: &[&str]) -> Script {
        if self.is_in(files) { self.script(record, units) } else { Script::default() }
    }

    /// Returns [`Self::script`] for a node whose `files` have the program, and else [`Self::removal_script`].
    pub(crate) fn script_or_removal(&self, files: &[File], record: &str, units: &[&str]) -> Script {
        if self.is_in(files) { self.script(record, units) } else { self.removal_script(record, units) }
    }

    /// Part of the set-up script that stops the `units` and removes the program, if the node has them.
    pub(crate) fn removal_script(&self, record: &str, units: &[&str]) -> Script {
        remove_service(record, units, self.paths(units))
    }

    fn paths(&self, units: &[&str]) -> Vec<String> {
        let of_units = units.iter().map(|unit| format!("/etc/systemd/system/{unit}"));
        let of_modules = self.modules().map(|(path, _)| path);
        of_modules.chain([self.main_path(), self.settings_path()]).chain(of_units).collect()
    }

    /// Lists the path on the node and the code of each module that the program needs.
    fn modules(&self) -> impl Iterator<Item = (String, &'static str)> {
        let Self { name, folder, shared } = *self;
        let needed = CODE.iter().filter(move |(path, _)| {
            *path == "__init__" || shared.contains(path) || path.split('/').next() == Some(name)
        });
        needed.map(move |(path, code)| (format!("{folder}/mesostack_node/{path}.py"), code.as_str()))
    }

    fn main_path(&self) -> String {
        format!("{}/{}/__main__.py", self.folder, self.name)
    }

    fn settings_path(&self) -> String {
        format!("{}/settings.json", self.folder)
    }
}

/// Returns the program that enters a task. It is sent with its command, so that it needs no set-up of the node.
pub fn enter_task_code() -> &'static str {
    CODE.iter().find(|(path, _)| *path == "enter_task").map_or("", |(_, code)| code)
}

/// Removes docstrings, lines of comments and empty lines. With them, a master's files would not fit into user-data, and each
/// changed comment would restart a program. A test compares the syntax tree of each result with that of its source.
/// So a body that has only a docstring needs `pass`.
fn without_comments(python: &str) -> String {
    let mut in_string = false;
    let mut in_docstring = false;
    let code = python.split_inclusive('\n').filter(|line| {
        let text = line.trim_start();
        in_docstring = if in_string { in_docstring } else { text.starts_with("\"\"\"") };
        let is_comment = in_docstring || !in_string && (text.is_empty() || text.starts_with('#'));
        in_string ^= text.matches("\"\"\"").count() == 1;
        !is_comment
    });
    code.collect()
}

#[cfg(test)]
mod tests;
