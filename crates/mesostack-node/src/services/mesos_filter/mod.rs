//! The service on agents that keeps tasks from commanding Mesos. The program is `mesos_filter` in the Python package.

pub(super) mod rules;

use std::net::Ipv4Addr;

use mesostack_config::{Measures, Role};
use serde::Serialize;

use super::containers::bridge_module_line;
use crate::{
    data::{
        paths::{OPERATOR_FILE, agent_work_directory},
        ports::AGENT_PORT,
        shell::Script,
        unit::Unit,
    },
    files::{
        file::File,
        programs::Program,
        service::{Inputs, Service, Start},
        unit_files::unit,
    },
};

const UNIT: &str = "mesostack-mesos-filter.service";
/// The port to which the firewall redirects. It is below 1024, so that no task can take it.
const PORT: u16 = 511;
const PROGRAM: Program = Program {
    name: "mesos_filter",
    folder: "/etc/mesostack/mesos-filter",
    shared: &["systemd", "typed_json"],
};
const ABOUT: &str = "Refuses the messages that a task sends to Mesos in another's name";

pub(super) const SERVICE: Service = Service {
    name: "mesos-filter",
    about: Some(ABOUT),
    units: &[UNIT],
    role: Some(Role::Agent),
    files,
    start: Start::BeforeDaemons(script),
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
}

/// Returns true if these measures include the filter. Without `authentication`, a task can use Mesos' HTTP API instead of messages.
pub(crate) fn is_part_of(measures: Measures) -> bool {
    measures.firewall && measures.authentication
}

fn files(Inputs { spec, own, facts, .. }: Inputs<'_>) -> Vec<File> {
    if !is_part_of(facts.protection.required) {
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
    };
    let module = bridge_module_line(spec);
    // An executor that has lost its connection comes back only when its agent has restarted.
    let sections = format!(
        "{module}Before={agent}\n\n[Service]\nType=notify\n{program}ExecStartPost=systemctl --no-block try-restart {agent}\n\
         TimeoutStartSec=10min\nRestart=always\nRestartSec=500ms\nLimitNOFILE=524288\nNoNewPrivileges=yes\n",
        agent = Unit::MesosAgent.name(),
        program = PROGRAM.unit_lines("settings.json"),
    );
    [PROGRAM.files(&settings), vec![unit(UNIT, ABOUT, &sections)]].concat()
}

fn script(files: &[File]) -> Script {
    if PROGRAM.is_in(files) {
        return PROGRAM.script(SERVICE.name, &[UNIT]);
    }
    // A node loses the filter with its rules, before it loses its secrets. The user-data of other nodes has no room for this part.
    if !files.iter().any(|file| file.path == OPERATOR_FILE) {
        return Script::default();
    }
    let agent = Unit::MesosAgent.name();
    Script::default()
        .text(&format!("if [ -e /etc/systemd/system/{UNIT} ]; then\n"))
        .command(["systemctl", "try-restart", agent])
        .then(PROGRAM.removal_script(SERVICE.name, &[UNIT]))
        .text("fi\n")
}
