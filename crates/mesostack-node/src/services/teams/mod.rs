//! The service that keeps the limits of `[teams]` on nodes.
//!
//! Its programs are `shares` on masters and `confinement` on agents, in the Python package. The group filter of the gateway judges
//! the teams' definitions.

mod agents;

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
        service::{Inputs, Service, Start},
    },
};

const UNIT: &str = "mesostack-teams.service";
/// Folder of the programs. On each node, its `settings.json` has the teams.
pub(crate) const FOLDER: &str = "/etc/mesostack/teams";
const SHARES: Program =
    Program { name: "shares", folder: FOLDER, shared: &["http_client", "teams", "typed_json"] };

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
    files.push(removal(&[UNIT], Script::default().text(&quotas)));
    files
}

/// Creates the script that removes the service. It is a file, so that the set-up script of a node without teams stays short.
fn removal(units: &[&str], of_role: Script) -> File {
    let start = Script::default().text("set -eu\n").array("UNITS", units).variable("FOLDER", FOLDER);
    let script = start.text("systemctl disable --now --quiet \"${UNITS[@]}\"\n").then(of_role);
    File::public(format!("{FOLDER}/remove"), script.text(include_str!("remove.sh")).into_code(), &[])
}

fn script(files: &[File]) -> Script {
    if SHARES.is_in(files) {
        SHARES.script(SERVICE.name, &[UNIT])
    } else if agents::CONFINEMENT.is_in(files) {
        agents::script()
    } else {
        Script::default().text(&format!("[ ! -e {FOLDER}/remove ] || bash {FOLDER}/remove\n"))
    }
}
