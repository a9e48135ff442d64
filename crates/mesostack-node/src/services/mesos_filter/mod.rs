//! The service on agents that keeps tasks from commanding Mesos. The program is `mesos_filter` in the Python package.

pub(super) mod rules;

use std::net::Ipv4Addr;

use mesostack_config::{POD_USER, POD_USER_ID, Role};
use serde::Serialize;

use super::containers::bridge_module_line;
use crate::{
    data::{paths::agent_work_directory, ports::AGENT_PORT, shell::Script, unit::Unit},
    files::{
        file::File,
        programs::Program,
        service::{Inputs, Service, Start},
        unit_files::unit,
    },
};

const UNIT: &str = "mesostack-mesos-filter.service";
/// The port to which the firewall redirects. It is below 1024, so that no task can take it.
pub(super) const PORT: u16 = 511;
const PROGRAM: Program = Program {
    name: "mesos_filter",
    folder: "/etc/mesostack/mesos-filter",
    shared: &["pod_executor", "sockets", "systemd", "typed_json"],
};
const ABOUT: &str = "Refuses the messages that a task sends to Mesos in another's name";

pub(super) const SERVICE: Service = Service {
    name: "mesos-filter",
    about: Some(ABOUT),
    units: &[UNIT],
    role: Some(Role::Agent),
    files,
    start: Start::BeforeDaemons(|files| PROGRAM.script_if_present(files, SERVICE.name, &[UNIT])),
    ..Service::DEFAULTS
};

/// Settings of `mesos_filter`, as in its `settings.py`.
#[derive(Serialize)]
struct Settings {
    port: u16,
    address: Ipv4Addr,
    agent_port: u16,
    work_directory: String,
    network_folders: [String; 2],
    pod_user: &'static str,
}

fn files(Inputs { spec, own, facts, .. }: Inputs<'_>) -> Vec<File> {
    if !spec.closes_mesos_ports(facts.protection.required) {
        return Vec::new();
    }
    let work_directory = agent_work_directory(spec, own);
    let flags = spec.agent_flags(own);
    let runtime_directory = flags.text("runtime_dir").unwrap_or("/var/run/mesos");
    let network_folders =
        [runtime_directory, &work_directory].map(|folder| format!("{folder}/isolators/network/cni"));
    let settings = Settings {
        port: PORT,
        address: own.address,
        agent_port: AGENT_PORT,
        work_directory,
        network_folders,
        pod_user: POD_USER,
    };
    let module = bridge_module_line(spec);
    // An executor that has lost its connection comes back only when its agent has restarted. At the first start since the boot,
    // no executor has had a connection.
    let agent = Unit::MesosAgent.name();
    let restart =
        format!("mkdir /run/{UNIT}.started 2>/dev/null || systemctl --no-block try-restart {agent}");
    let sections = format!(
        "{module}Before={agent}\n\n[Service]\nType=notify\nExecStartPre=systemd-sysusers --inline 'u {POD_USER} {POD_USER_ID}'\n\
         {program}ExecStartPost=sh -c '{restart}'\n\
         TimeoutStartSec=10min\nRestart=always\nRestartSec=500ms\nLimitNOFILE=524288\nNoNewPrivileges=yes\n",
        program = PROGRAM.unit_lines("settings.json"),
    );
    [PROGRAM.files(&settings), vec![unit(UNIT, ABOUT, &sections)]].concat()
}

/// Returns the part of the script in place of `mesos-containerizer` that gives a pod's executor its own user.
pub(super) fn pod_script(packaged: &str) -> String {
    let command = PROGRAM.command(&format!("settings.json {packaged} \"$@\""));
    format!(
        "case ${{MESOS_CONTAINERIZER_LAUNCH_INFO:-}} in *mesos-default-executor*) exec /usr/bin/env -C {} {command} ;; esac\n",
        PROGRAM.folder
    )
}

/// Returns the part of the script that applies the firewall's `rules`. It removes the filter from a node whose files lack it.
///
/// Without the rules, no executor would learn that its connection has ended. So the filter stops first. The agent then restarts
/// at once, since a later part of the script can fail.
pub(super) fn around_rules(files: &[File], rules: Script) -> Script {
    if PROGRAM.is_in(files) {
        return rules;
    }
    let with_filter = |command: String| format!("[ ! -e /etc/systemd/system/{UNIT} ] || control {command}\n");
    Script::default()
        .text(&with_filter(format!("stop {UNIT}")))
        .then(rules)
        .text(&with_filter(format!("try-restart {}", Unit::MesosAgent.name())))
        .then(PROGRAM.removal_script(SERVICE.name, &[UNIT]))
}
