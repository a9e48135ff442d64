//! The group filter, which keeps a login for deployments inside its group. The program is `group_filter` in the Python package.
//!
//! HAProxy passes each request of such a login to the filter. The filter sends an allowed request to a second socket of the same
//! frontend, where HAProxy checks the login again and treats the request like any other.

use std::collections::BTreeMap;

use mesostack_config::Role;
use serde::Serialize;

use super::{ROUTES_PATH, logins::has_login};
use crate::{
    File, SecretPart,
    programs::Program,
    protection::LoginKind,
    service::{Inputs, Service, Start},
};

const UNIT: &str = "mesostack-group-filter.service";
const SOCKET: &str = "abns@mesostack-group-filter";
const PROGRAM: Program =
    Program { name: "group_filter", folder: "/etc/mesostack/group-filter", shared: &["typed_json"] };
/// Largest number of requests in the filter. Each can hold a list of all applications in memory.
const MAX_REQUESTS: u32 = 32;
/// Condition that a request comes from the filter.
pub(super) const IS_JUDGED: &str = "{ so_name -m str judged }";

pub(crate) const SERVICE: Service = Service {
    name: "group-filter",
    about: Some("Keeps logins for deployments inside their groups"),
    units: &[UNIT],
    role: Some(Role::Master),
    files,
    start: Start::BeforeDaemons(|files| PROGRAM.script_if_present(files, SERVICE.name, &[UNIT])),
    ..Service::DEFAULTS
};

/// Settings of the filter. `group_filter/settings.py` explains the fields.
#[derive(Serialize)]
struct FilterSettings<'a> {
    socket: &'a str,
    judged: BTreeMap<&'a str, String>,
    groups_file: &'a str,
    routes_path: &'a str,
}

fn judged_socket(frontend: &str) -> String {
    format!("abns@mesostack-{frontend}-judged")
}

/// Creates the files of a master, if the cluster has ever had a named login.
fn files(Inputs { facts, .. }: Inputs<'_>) -> Vec<File> {
    let Some(protection) = facts.protection.filter(|protection| protection.logins.all > 0) else {
        return Vec::new();
    };
    let groups_file = &format!("{}/groups.json", PROGRAM.folder);
    let judged = ["mesos", "marathon"].map(|frontend| (frontend, judged_socket(frontend))).into();
    let settings = FilterSettings { socket: SOCKET, judged, groups_file, routes_path: ROUTES_PATH };
    let mut files = PROGRAM.with_unit(&settings, UNIT, &SERVICE, "User=nobody\nNoNewPrivileges=yes\n");
    let groups = SecretPart::LoginGroups { changes: protection.logins.all };
    files.push(File { secret: Some(groups), ..File::public(groups_file, String::new(), &[]) });
    files
}

/// Line of a frontend with its socket for judged requests.
pub(super) fn bind(frontend: &str) -> String {
    format!("    bind {} name judged\n", judged_socket(frontend))
}

/// Rule of a frontend that passes requests to the filter. It has to precede all other rules that choose a backend.
///
/// The filter also reduces an agent's state for read-only logins, since the agent's flags can have passwords.
pub(super) fn rule() -> String {
    let deploy = has_login(LoginKind::Deploy);
    let read_only = has_login(LoginKind::ReadOnly);
    format!(
        "    use_backend group-filter if {deploy} !{IS_JUDGED} || {read_only} {{ path_beg /agent/ }} !{IS_JUDGED}\n"
    )
}

pub(super) fn backend() -> String {
    format!(
        "backend group-filter\n\
         \x20   http-request set-header X-Mesostack-Login %[http_auth_user]\n\
         \x20   http-request set-header X-Mesostack-Frontend %[fe_name]\n\
         \x20   timeout queue 40s\n\
         \x20   server filter {SOCKET} maxconn {MAX_REQUESTS}\n"
    )
}
