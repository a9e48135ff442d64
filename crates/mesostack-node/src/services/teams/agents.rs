//! The confinement of the teams' tasks on an agent: the programs that run in place of Mesos' own, and rules of the firewall.
//!
//! All of it is part of the agent's configuration, so it needs no new image.

use std::net::Ipv4Addr;

use mesostack_config::{EPHEMERAL_PORTS, Spec, Team};
use serde::Serialize;

use super::{FOLDER, SERVICE, UNIT, removal};
use crate::{
    data::{
        paths::{OPERATOR_FILE, agent_work_directory},
        ports::{AGENT_PORT, LAUNCHES_PORT, TEAM_OUTPUT_PORT},
        shell::Script,
        unit::Unit,
    },
    files::{
        file::File,
        programs::Program,
        restarts::restart_when_changed,
        service::Inputs,
        unit_files::{boot_unit, unit_file},
    },
    services::{
        authentication::executors::LAUNCHER_DIRECTORY,
        containers::{BRIDGE, bridge_module_line},
        mesos_filter::rules::IS_FIRST,
    },
};

pub(super) const CONFINEMENT: Program = Program {
    name: "confinement",
    folder: FOLDER,
    shared: &["enter_task", "http_client", "http_server", "sockets", "teams", "typed_json"],
};
const FIREWALL_UNIT: &str = "mesostack-teams-firewall.service";
const TABLE: &str = "inet mesostack-teams";
/// The disk of a team's task that names none.
const DEFAULT_DISK_MB: u32 = 1024;
/// The programs of Mesos that the agent starts through a script.
const WRAPPED: [(&str, &str); 3] = [
    ("mesos-containerizer", include_str!("mesos-containerizer.sh")),
    ("mesos-docker-executor", include_str!("mesos-docker-executor.sh")),
    ("mesos-fetcher", include_str!("mesos-fetcher.sh")),
];

/// Settings of `confinement`, as in its `settings.py`.
#[derive(Serialize)]
struct Settings<'a> {
    teams: &'a [Team],
    work_directory: String,
    packaged: String,
    containerizer: String,
    masters: Vec<Ipv4Addr>,
    port: u16,
    agent: String,
    login_file: &'static str,
    default_disk_mb: u32,
}

fn rules_path() -> String {
    format!("{FOLDER}/firewall.nft")
}

pub(super) fn files(node: Inputs<'_>) -> Vec<File> {
    let Inputs { spec, own, .. } = node;
    let mut files = CONFINEMENT.files(&Settings {
        teams: &spec.teams,
        work_directory: agent_work_directory(spec, own),
        packaged: format!("{LAUNCHER_DIRECTORY}/packaged"),
        containerizer: format!("{LAUNCHER_DIRECTORY}/containerizer"),
        masters: node.master_addresses(),
        port: TEAM_OUTPUT_PORT,
        agent: format!("{}:{AGENT_PORT}", own.address),
        login_file: OPERATOR_FILE,
        default_disk_mb: DEFAULT_DISK_MB,
    });
    let program = |name: &str, text: &str, read_by: &[Unit]| File {
        mode: 0o755,
        ..File::public(format!("{FOLDER}/{name}"), text.to_owned(), read_by)
    };
    files.extend(WRAPPED.map(|(name, text)| program(name, text, &[])));
    let names = WRAPPED.map(|(name, _)| name);
    // systemd reads drop-ins in the order of their names, so this one follows that of the executors.
    let drop_in = format!("/etc/systemd/system/{}.d/mesostack-teams.conf", Unit::MesosAgent.name());
    let prepare = format!(
        "# Written by mesostack\n[Unit]\nWants={FIREWALL_UNIT}\n\n[Service]\nExecStartPre={FOLDER}/prepare {LAUNCHER_DIRECTORY} {}\n",
        names.join(" ")
    );
    let service =
        format!("[Service]\n{}Restart=always\nRestartSec=2\n", CONFINEMENT.unit_lines("settings.json serve"));
    let firewall = boot_unit("Firewall for the tasks of teams", bridge_module_line(spec), &rules_path());
    let users = spec.teams.iter().flat_map(|team| &team.users);
    let users = users.map(|user| format!("{} {}\n", user.name, user.id)).collect();
    let restore = Script::default()
        .variables(&[("LAUNCHER", LAUNCHER_DIRECTORY), ("DROP_IN", &drop_in), ("TABLE", TABLE)])
        .array("WRAPPED", names)
        .text(include_str!("restore-launcher.sh"));
    files.extend([
        program("prepare", include_str!("prepare.sh"), &[Unit::MesosAgent]),
        File::public(drop_in, prepare, &[Unit::MesosAgent]),
        unit_file(UNIT, &SERVICE, &service),
        File::public(rules_path(), rules(spec), &[]),
        File::public(format!("/etc/systemd/system/{FIREWALL_UNIT}"), firewall, &[]),
        File::public(format!("{FOLDER}/users"), users, &[]),
        removal(&[UNIT, FIREWALL_UNIT], restore),
    ]);
    files
}

/// Part of the set-up script. The tasks' users have to exist.
pub(super) fn script() -> Script {
    Script::default()
        .variable("USERS_FILE", format!("{FOLDER}/users"))
        .text(include_str!("check-users.sh"))
        .then(restart_when_changed("teams-firewall", &[FIREWALL_UNIT], [rules_path()]))
        .then(CONFINEMENT.script(SERVICE.name, &[UNIT]))
}

/// Creates the rules that keep the teams' tasks from schedulers and executors at any port. An executor that has just started runs whatever task it gets.
///
/// The packets of a bridge network have no user, so the rules hold for all containers there. Mapped ports stay open.
///
/// A task can take the port of the agent while the agent restarts. It cannot answer there, so no client sends it a password.
fn rules(spec: &Spec) -> String {
    let users = spec.teams.iter().flat_map(|team| &team.users);
    let ids = users.map(|user| user.id.to_string()).collect::<Vec<_>>().join(", ");
    let network = spec.network.range;
    let of_teams = format!("meta skuid {{ {ids} }}");
    let of_bridges = format!("iifname {{ \"docker0\", \"{BRIDGE}\" }}");
    let (first, last) = EPHEMERAL_PORTS.into_inner();
    let refusal = format!("tcp dport {first}-{last} {IS_FIRST} reject with tcp reset");
    format!(
        "# Written by mesostack
table {TABLE}
delete table {TABLE}
table {TABLE} {{
    chain output {{
        type filter hook output priority filter; policy accept;
        {of_teams} tcp sport {{ {AGENT_PORT}, {LAUNCHES_PORT} }} drop
        ct status dnat accept
        {of_teams} ip daddr {network} {refusal}
        {of_teams} oifname \"{BRIDGE}\" {refusal}
    }}
    chain forward {{
        type filter hook forward priority filter; policy accept;
        ct status dnat accept
        {of_bridges} ip daddr {network} {refusal}
        {of_bridges} oifname \"{BRIDGE}\" {refusal}
    }}
    chain input {{
        type filter hook input priority filter; policy accept;
        ct status dnat accept
        {of_bridges} ip daddr {network} {refusal}
    }}
}}
"
    )
}
