//! The rules that pass requests to the group filter, and take its allowed requests back.

use super::logins::has_login;
use crate::{
    data::gateway::TEAMS_PATH,
    protection::LoginKind,
    services::group_filter::{SOCKET, judged_socket},
};

/// Largest number of requests in the filter. Each can hold a list of all applications in memory.
const MAX_REQUESTS: u32 = 32;
/// Condition that a request comes from the filter.
pub(super) const IS_JUDGED: &str = "{ so_name -m str judged }";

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

/// Rule of Marathon's frontend that lets the filter hide the values of variables from read-only logins.
///
/// It names the pages without definitions, since Marathon accepts many spellings of the other paths.
pub(super) fn variables_rule() -> String {
    let read_only = has_login(LoginKind::ReadOnly);
    format!(
        "    use_backend group-filter if {read_only} !{{ path /ping /metrics /metrics/prometheus }} !{IS_JUDGED}\n"
    )
}

/// Rule of Mesos' frontend for the same purpose. These pages have the variables of custom executors, and Docker's parameters.
pub(super) fn mesos_variables_rule() -> String {
    let read_only = has_login(LoginKind::ReadOnly);
    format!(
        "    use_backend group-filter if {read_only} {{ path -m reg '^/(master/)?(state|frameworks|tasks)$' }} !{IS_JUDGED}\n"
    )
}

/// Rule of Marathon's frontend that lets the filter complete the definitions of teams, for operators too.
pub(super) fn teams_rule() -> String {
    format!("    use_backend group-filter if {{ path {TEAMS_PATH} }}\n")
}

pub(super) fn backend() -> String {
    format!(
        "backend group-filter\n\
         \x20   http-request set-header X-Mesostack-Login %[http_auth_user]\n\
         \x20   http-request set-header X-Mesostack-Frontend %[fe_name]\n\
         \x20   http-request set-header X-Mesostack-Reads-Only %[http_auth(logins-{})]\n\
         \x20   timeout queue 40s\n\
         \x20   server filter {SOCKET} maxconn {MAX_REQUESTS}\n",
        LoginKind::ReadOnly
    )
}
