//! The service that keeps the secrets which teams set with their logins. The program is `team_secrets` in the Python package.
//!
//! It stays after the removal of the last team, since the team's applications still need their secrets.

use std::net::Ipv4Addr;

use mesostack_config::Role;
use serde::Serialize;

use super::task_secrets::{TASK_SECRETS_FOLDER, TEAM_FOLDER};
use crate::{
    data::{
        paths::{OPERATOR_FILE, SECRETS_FILE},
        ports::GATEWAY_MESOS_PORT,
        shell::Script,
        unit::Unit,
    },
    files::{
        file::File,
        programs::Program,
        service::{Inputs, Service, Start},
    },
    protection::{TaskSecret, TaskSecrets},
};

const UNIT: &str = "mesostack-team-secrets.service";
const PORT: u16 = 509;
const PROGRAM: Program = Program {
    name: "team_secrets",
    folder: "/etc/mesostack/team-secrets",
    shared: &[
        "files",
        "http_client",
        "http_server",
        "locks",
        "mesos_api",
        "systemd",
        "typed_json",
        "unix_requests",
        "user_files",
    ],
};
/// The socket of a master for the requests of its group filter and of operators.
pub(super) const SOCKET: &str = "/run/mesostack-team-secrets.sock";
/// The file that an agent has if a master has called since the boot.
pub(super) const CALLED_FILE: &str = "/run/mesostack-team-secrets.called";
/// The user of the group filter.
pub(super) const FILTER_USER: &str = "nobody";

pub(super) const SERVICE: Service = Service {
    name: "team-secrets",
    about: Some("Keeps the secrets that teams set with their logins"),
    units: &[UNIT],
    role: None,
    files,
    fits_user_data: false,
    start: Start::BeforeDaemons(script),
    ..Service::DEFAULTS
};

/// Settings of `team_secrets`, as in its `settings.py`.
#[derive(Serialize)]
struct Settings<'a> {
    address: Ipv4Addr,
    masters: Vec<Ipv4Addr>,
    port: u16,
    store_folder: &'static str,
    master: Option<Master>,
    agent: Option<Agent<'a>>,
}

#[derive(Serialize)]
struct Master {
    secrets_file: &'static str,
    socket: &'static str,
    filter_user: &'static str,
    gateway: String,
    login_file: &'static str,
    max_count: usize,
    max_size: usize,
    max_total_size: usize,
}

#[derive(Serialize)]
struct Agent<'a> {
    folder: &'static str,
    called_file: &'static str,
    users: Vec<&'a String>,
}

fn files(node: Inputs<'_>) -> Vec<File> {
    let Inputs { spec, own, facts, .. } = node;
    if !spec.has_had_teams || !facts.protection.required.authentication {
        return Vec::new();
    }
    let settings = Settings {
        address: own.address,
        masters: node.master_addresses(),
        port: PORT,
        store_folder: TEAM_FOLDER,
        master: (own.role == Role::Master).then(|| Master {
            secrets_file: SECRETS_FILE,
            socket: SOCKET,
            filter_user: FILTER_USER,
            gateway: format!("127.0.0.1:{GATEWAY_MESOS_PORT}"),
            login_file: OPERATOR_FILE,
            max_count: TaskSecrets::MAX_COUNT,
            max_size: TaskSecret::MAX_SIZE,
            max_total_size: TaskSecrets::MAX_TOTAL_SIZE,
        }),
        agent: (own.role == Role::Agent).then(|| Agent {
            folder: TASK_SECRETS_FOLDER,
            called_file: CALLED_FILE,
            users: spec.tasks.iter().flat_map(|tasks| tasks.users.keys()).collect(),
        }),
    };
    PROGRAM.with_unit(&settings, UNIT, &SERVICE, "Type=notify\nNoNewPrivileges=yes\n")
}

/// Returns the command that passes its input to a master's service. A master that lacks the service has no such secrets.
pub(crate) fn request_script() -> String {
    format!(
        "if cd {} 2>/dev/null; then {}; else echo {{}}; fi",
        PROGRAM.folder,
        PROGRAM.command("settings.json ask")
    )
}

/// Returns the part of the set-up script. The tasks of an agent that is in service wait for no call, since the masters can still
/// lack the service.
fn script(files: &[File]) -> Script {
    if !PROGRAM.is_in(files) {
        return Script::default();
    }
    let agent = Unit::MesosAgent.name();
    let marking = format!("! systemctl is-active --quiet {agent} || touch {CALLED_FILE}\n");
    Script::default().text(&marking).then(PROGRAM.script(SERVICE.name, &[UNIT]))
}
