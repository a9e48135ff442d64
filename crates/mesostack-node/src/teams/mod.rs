//! The service that keeps the limits of `[teams]` on nodes.
//!
//! Its programs are `shares` on masters and `confinement` on agents, in the Python package. The group filter of the gateway judges
//! the teams' definitions.

mod agents;
mod applied;
mod review;
mod root_access;

use std::collections::BTreeSet;

use mesostack_config::{Role, Spec, Team};
use serde::Serialize;

pub use self::{
    applied::{AppliedTeams, newest_teams},
    review::Finding,
    root_access::RootAccess,
};
use super::{
    File, Script,
    ports::{GATEWAY_MESOS_PORT, MASTER_PORT, OPERATOR_FILE},
    programs::Program,
    service::{Inputs, Service, Start},
};

/// Path at Marathon's port at which the gateway lists the teams, and completes their definitions.
pub const TEAMS_PATH: &str = "/mesostack/teams";

const UNIT: &str = "mesostack-teams.service";
/// Folder of the programs. On each node, its `settings.json` has the teams.
const FOLDER: &str = "/etc/mesostack/teams";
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

/// Lists the ports at the ingress that are public or another team's, and that a team does not have.
pub(super) fn foreign_ports(spec: &Spec, team: &Team) -> BTreeSet<u16> {
    let public = spec.ingress.iter().flat_map(|ingress| &ingress.ports);
    let owned = public.chain(spec.teams.iter().flat_map(|other| &other.ports));
    owned.filter(|port| !team.ports.contains(port)).copied().collect()
}

/// Returns the variable with which a Mesos master or agent refuses a message whose sender names another machine as its own.
///
/// Mesos' messages are not signed. Without this check, a task could pose as Marathon or as the master, and launch tasks as root.
pub(super) fn sender_check(spec: &Spec) -> Option<(&'static str, String)> {
    (!spec.teams.is_empty()).then(|| ("LIBPROCESS_REQUIRE_PEER_ADDRESS_IP_MATCH", "true".to_owned()))
}

/// Creates the files of a node, if the cluster has teams. The programs need the passwords and the launcher's folder of `authentication`.
fn files(node: Inputs<'_>) -> Vec<File> {
    let Inputs { spec, own, facts, .. } = node;
    if spec.teams.is_empty() || !facts.protection.is_some_and(|protection| protection.required.authentication)
    {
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
