//! The service that keeps the limits of `[teams]` on nodes.
//!
//! Its programs are `shares` on masters and `confinement` on agents, in the Python package. The group filter of the gateway judges
//! the teams' definitions.

mod agents;
mod masters;

use mesostack_config::{Role, Team};
use serde::Serialize;

use crate::{
    data::{
        paths::OPERATOR_FILE,
        ports::{GATEWAY_MESOS_PORT, MASTER_PORT},
        shell::Script,
    },
    files::{
        file::File,
        programs::Program,
        restarts::restart_when_changed,
        service::{Inputs, Service, Start},
        unit_files::boot_unit,
    },
};

const UNIT: &str = "mesostack-teams.service";
const FIREWALL_UNIT: &str = "mesostack-teams-firewall.service";
const TABLE: &str = "inet mesostack-teams";
/// Folder of the programs. On each node, its `settings.json` has the teams.
pub(crate) const FOLDER: &str = "/etc/mesostack/teams";
const SHARES: Program =
    Program { name: "shares", folder: FOLDER, shared: &["http_client", "mesos_api", "teams", "typed_json"] };

pub(super) const SERVICE: Service = Service {
    name: "teams",
    about: Some("Keeps the quotas of teams, and confines their tasks"),
    units: &[UNIT],
    role: None,
    files,
    fits_user_data: false,
    start: Start::BeforeDaemons(script),
    ..Service::DEFAULTS
};

/// Settings of `shares`, as in its `settings.py`.
#[derive(Serialize)]
struct SharesSettings<'a> {
    teams: &'a [Team],
    master: String,
    gateway: String,
    login_file: &'static str,
}

/// Creates the files of a node, if the cluster has teams. The programs need the passwords and the launcher's folder of `authentication`.
fn files(node: Inputs<'_>) -> Vec<File> {
    let Inputs { spec, own, facts, .. } = node;
    if spec.teams.is_empty() || !facts.protection.required.authentication {
        return Vec::new();
    }
    if own.role == Role::Agent {
        return agents::files(node);
    }
    let settings = SharesSettings {
        teams: &spec.teams,
        master: format!("{}:{MASTER_PORT}", own.address),
        gateway: format!("127.0.0.1:{GATEWAY_MESOS_PORT}"),
        login_file: OPERATOR_FILE,
    };
    let mut files = SHARES.with_unit(&settings, UNIT, &SERVICE, "");
    let quotas = format!("(cd {FOLDER} && {})\n", SHARES.command("settings.json remove"));
    files.extend(firewall("", &masters::chains(spec, own.address)));
    files.push(removal(Script::default().text(&quotas)));
    files
}

fn rules_path() -> String {
    format!("{FOLDER}/firewall.nft")
}

/// Creates the rules with these chains, and their unit. `condition` is a further line of the unit, or empty.
fn firewall(condition: &str, chains: &str) -> [File; 2] {
    let rules = format!(
        "# Written by mesostack\ntable {TABLE}\ndelete table {TABLE}\ntable {TABLE} {{\n{chains}}}\n"
    );
    let unit = boot_unit("Firewall for the tasks of teams", condition, &rules_path());
    [
        File::public(rules_path(), rules, &[]),
        File::public(format!("/etc/systemd/system/{FIREWALL_UNIT}"), unit, &[]),
    ]
}

fn firewall_script() -> Script {
    restart_when_changed("teams-firewall", &[FIREWALL_UNIT], [rules_path()])
}

/// Creates the script that removes the service. It is a file, so that the set-up script of a node without teams stays short.
fn removal(of_role: Script) -> File {
    let start = Script::default().text("set -eu\n").array("UNITS", [UNIT, FIREWALL_UNIT]);
    let start = start.variables(&[("FOLDER", FOLDER), ("TABLE", TABLE)]);
    let script = start.text("systemctl disable --now --quiet \"${UNITS[@]}\"\n").then(of_role);
    File::public(format!("{FOLDER}/remove"), script.text(include_str!("remove.sh")).into_code(), &[])
}

fn script(files: &[File]) -> Script {
    if SHARES.is_in(files) {
        masters::await_ingress().then(firewall_script()).then(SHARES.script(SERVICE.name, &[UNIT]))
    } else if agents::CONFINEMENT.is_in(files) {
        agents::script()
    } else {
        Script::default().text(&format!("[ ! -e {FOLDER}/remove ] || bash {FOLDER}/remove\n"))
    }
}
