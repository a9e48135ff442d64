//! The confinement of the teams' tasks on an agent: the programs that run in place of Mesos' own, and rules of the firewall.
//!
//! All of it is part of the agent's configuration, so it needs no new image.

use std::net::Ipv4Addr;

use mesostack_config::{EPHEMERAL_PORTS, POD_USER_ID, Spec, Team};
use serde::Serialize;

use super::{FIREWALL_UNIT, FOLDER, SERVICE, UNIT, firewall, firewall_script, removal};
use crate::{
    data::{
        paths::{OPERATOR_FILE, agent_work_directory},
        ports::{AGENT_PORT, LAUNCHES_PORT, MASTER_PORT, TEAM_OUTPUT_PORT},
        shell::Script,
        teams::Traffic,
        unit::Unit,
    },
    files::{file::File, programs::Program, service::Inputs, unit_files::unit_file},
    services::{
        authentication::executors::LAUNCHER_DIRECTORY,
        containers::{BRIDGE, bridge_module_line},
        encryption::TUNNEL_PORTS,
        mesos_filter::{self, rules::IS_FIRST},
        team_secrets,
    },
};

pub(super) const CONFINEMENT: Program = Program {
    name: "confinement",
    folder: FOLDER,
    shared: &[
        "enter_task",
        "http_client",
        "http_server",
        "locks",
        "mesos_api",
        "pod_executor",
        "sockets",
        "teams",
        "typed_json",
    ],
};
/// The table of nftables that `confinement` loads.
const TRAFFIC_TABLE: &str = "inet mesostack-traffic";
const DOCKER_BRIDGE: &str = "docker0";
const RESOLVER_PORT: u16 = 53;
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
    secrets_called_file: &'static str,
    separation: Separation<'a>,
}

#[derive(Serialize)]
struct Separation<'a> {
    traffic: Traffic<'a>,
    table: &'static str,
    address: Ipv4Addr,
    network: String,
    bridges: [&'static str; 2],
    tunnel_ports: Vec<u16>,
    mesos_ports: [u16; 2],
    open_ports: [u16; 4],
    login: &'a str,
    pod_user_id: u32,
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
        secrets_called_file: team_secrets::CALLED_FILE,
        separation: Separation {
            traffic: Traffic::of(spec),
            table: TRAFFIC_TABLE,
            address: own.address,
            network: spec.network.range.to_string(),
            bridges: [DOCKER_BRIDGE, BRIDGE],
            tunnel_ports: TUNNEL_PORTS.collect(),
            mesos_ports: [MASTER_PORT, AGENT_PORT],
            open_ports: [RESOLVER_PORT, mesos_filter::PORT, AGENT_PORT, LAUNCHES_PORT],
            login: &spec.access.user,
            pod_user_id: POD_USER_ID,
        },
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
    let users = spec.teams.iter().flat_map(|team| &team.users);
    let users = users.map(|user| format!("{} {}\n", user.name, user.id)).collect();
    let restore = Script::default()
        .variables(&[
            ("LAUNCHER", LAUNCHER_DIRECTORY),
            ("DROP_IN", &drop_in),
            ("TRAFFIC_TABLE", TRAFFIC_TABLE),
        ])
        .array("WRAPPED", names)
        .text(include_str!("restore-launcher.sh"));
    files.extend([
        program("prepare", include_str!("prepare.sh"), &[Unit::MesosAgent]),
        File::public(drop_in, prepare, &[Unit::MesosAgent]),
        unit_file(UNIT, &SERVICE, &service),
        program("bin/curl", &curl(spec.separates_teams()), &[]),
        program("bin/docker", include_str!("docker.sh"), &[]),
        File::public(format!("{FOLDER}/users"), users, &[]),
        removal(restore),
    ]);
    files.extend(firewall(bridge_module_line(spec), &chains(spec)));
    files
}

fn curl(is_separated: bool) -> String {
    let start = Script::default()
        .text("#!/bin/bash\n# Written by mesostack\n")
        .variable("IS_SEPARATED", is_separated);
    start.text(include_str!("curl.sh")).into_text()
}

/// Part of the set-up script. The tasks' users have to exist.
pub(super) fn script() -> Script {
    Script::default()
        .variable("USERS_FILE", format!("{FOLDER}/users"))
        .text(include_str!("check-users.sh"))
        .then(firewall_script())
        .then(CONFINEMENT.script(SERVICE.name, &[UNIT]))
}

/// Creates the rules that keep the teams' tasks from schedulers and executors at any port. An executor that has just started runs whatever task it gets.
///
/// The packets of a bridge network have no user, so the rules hold for all containers there. Mapped ports stay open.
///
/// A task can take the port of the agent while the agent restarts. It cannot answer there, so no client sends it a password.
fn chains(spec: &Spec) -> String {
    let users = spec.teams.iter().flat_map(|team| &team.users);
    let ids = users.map(|user| user.id.to_string()).collect::<Vec<_>>().join(", ");
    let network = spec.network.range;
    let of_teams = format!("meta skuid {{ {ids} }}");
    let of_bridges = format!("iifname {{ \"{DOCKER_BRIDGE}\", \"{BRIDGE}\" }}");
    let (first, last) = EPHEMERAL_PORTS.into_inner();
    let refusal = format!("tcp dport {first}-{last} {IS_FIRST} reject with tcp reset");
    format!(
        "    chain output {{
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
"
    )
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Runs a script whose namesake prints its arguments.
    fn passed_on(name: &str, script: &str, mac_address: &str, arguments: &[&str]) -> String {
        let folder = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink("/bin/echo", folder.path().join(name)).unwrap();
        let mut command = Command::new("/bin/bash");
        command.args(["-c", script, name]).args(arguments).env("MESOSTACK_MAC_ADDRESS", mac_address);
        let output = command.env("PATH", format!("/own:{}", folder.path().display())).output().unwrap();
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    #[test]
    fn only_a_container_in_the_bridge_gets_a_mac_address() {
        let docker = |address, command| {
            passed_on("docker", include_str!("docker.sh"), address, &["-H", "s", command, "x"])
        };
        assert_eq!(docker("02:6d", "run"), "-H s run --mac-address 02:6d x");
        assert_eq!(docker("02:6d", "stop"), "-H s stop x");
        assert_eq!(docker("", "run"), "-H s run x");
    }

    #[test]
    fn a_health_check_follows_no_redirect_in_a_cluster_that_separates_teams() {
        let check =
            |is_separated| passed_on("curl", &curl(is_separated), "", &["-L", "http://127.0.0.1:31001/"]);
        assert_eq!(check(true), "http://127.0.0.1:31001/");
        assert_eq!(check(false), "-L http://127.0.0.1:31001/");
    }
}
