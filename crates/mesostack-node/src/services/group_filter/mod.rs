//! The group filter, which keeps a login for deployments inside its group. The program is `group_filter` in the Python package.
//!
//! HAProxy passes each request of such a login to the filter. The filter sends an allowed request to a second socket of the same
//! frontend, where HAProxy checks the login again and treats the request like any other.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::{Role, Spec, Team};
use serde::Serialize;

use super::team_secrets::{self, FILTER_USER};
use crate::{
    data::{
        gateway::{ROUTES_PATH, SECRETS_PATH, TEAMS_PATH},
        roles::marathon_role,
        teams::foreign_ports,
    },
    files::{
        file::File,
        programs::Program,
        secret_part::SecretPart,
        service::{Inputs, Service, Start},
    },
};

const UNIT: &str = "mesostack-group-filter.service";
pub(super) const SOCKET: &str = "abns@mesostack-group-filter";
const PROGRAM: Program = in_folder("/etc/mesostack/group-filter");
const GROUPS_FILE: &str = "/etc/mesostack/group-filter/groups.json";

pub(super) const SERVICE: Service = Service {
    name: "group-filter",
    about: Some("Keeps logins for deployments inside their groups"),
    units: &[UNIT],
    role: Some(Role::Master),
    files,
    fits_user_data: false,
    start: Start::BeforeDaemons(|files| PROGRAM.script_if_present(files, SERVICE.name, &[UNIT])),
    ..Service::DEFAULTS
};

/// Settings of the filter. `group_filter/settings.py` explains the fields.
#[derive(Serialize)]
pub(crate) struct FilterSettings<'a> {
    socket: &'a str,
    judged: BTreeMap<&'a str, String>,
    groups_file: &'a str,
    routes_path: &'a str,
    teams_path: &'a str,
    secrets_path: &'a str,
    secrets_socket: &'a str,
    limits: Vec<Limits<'a>>,
}

#[derive(Serialize)]
struct Limits<'a> {
    team: &'a Team,
    foreign_ports: BTreeSet<u16>,
    default_role: &'a str,
    is_separated: bool,
}

pub(crate) const fn in_folder(folder: &'static str) -> Program {
    Program {
        name: "group_filter",
        folder,
        shared: &["http_client", "http_server", "teams", "typed_json", "unix_requests"],
    }
}

pub(crate) fn settings(spec: &Spec) -> FilterSettings<'_> {
    let limits = |team| Limits {
        team,
        foreign_ports: foreign_ports(spec, team),
        default_role: marathon_role(spec),
        is_separated: spec.separates_teams(),
    };
    FilterSettings {
        socket: SOCKET,
        judged: ["mesos", "marathon"].map(|frontend| (frontend, judged_socket(frontend))).into(),
        groups_file: GROUPS_FILE,
        routes_path: ROUTES_PATH,
        teams_path: TEAMS_PATH,
        secrets_path: SECRETS_PATH,
        secrets_socket: team_secrets::SOCKET,
        limits: spec.teams.iter().map(limits).collect(),
    }
}

pub(super) fn judged_socket(frontend: &str) -> String {
    format!("abns@mesostack-{frontend}-judged")
}

/// Creates the files of a master, if the cluster has teams or has ever had a named login.
fn files(Inputs { spec, facts, .. }: Inputs<'_>) -> Vec<File> {
    let protection = facts.protection;
    if !protection.has_secrets() || protection.logins.all == 0 && spec.teams.is_empty() {
        return Vec::new();
    }
    let mut files = PROGRAM.with_unit(
        &settings(spec),
        UNIT,
        &SERVICE,
        &format!("User={FILTER_USER}\nNoNewPrivileges=yes\n"),
    );
    let groups = SecretPart::LoginGroups { changes: protection.logins.all };
    files.push(File { secret: Some(groups), ..File::public(GROUPS_FILE, String::new(), &[]) });
    files
}
