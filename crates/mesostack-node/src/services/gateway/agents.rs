//! Access to agents' pages and task files, at `/agent/ADDRESS/…` of the Mesos interface.
//!
//! Agents cannot be reached from outside, but the web interface needs them for task logs. The configuration
//! names no agent, so that a new agent does not change it. A gateway that has the agents' password asks the leading
//! master which addresses belong to agents. Other gateways allow the guest network, except the masters and the router.

use mesostack_config::{Node, Spec};

use super::guard::PortGuard;
use crate::data::ports::{AGENT_PORT, LAUNCHES_PORT, TEAM_OUTPUT_PORT};

/// Pages of an agent that the web interface reads. None of them changes anything.
const PAGES: &str = "/slave(1)/state /slave(1)/containers /slave(1)/monitor/statistics /state /containers \
                     /monitor/statistics /metrics/snapshot /files/browse /files/read /files/download";

/// Rules that refuse every address but those of registered agents. An agent is not registered for a moment after a change of leader.
const ONLY_REGISTERED: &str = "    http-request lua.find_agent\n    http-request return status 503 content-type text/plain string \
                               \"No registered agent has this address.\\n\" unless { var(txn.is_registered) -m found }\n";

/// Path of the connection of a session in a team's task. It has a ticket.
const SESSION: &str = "sessions/[0-9a-f]+";

/// Rule that passes the connection of a session by the group filter, which has judged the request for its ticket.
pub(super) fn session_rule() -> String {
    format!("    use_backend agent if {{ path -m reg '^/agent/[0-9.]+/{SESSION}$' }}\n")
}

/// Rules of the frontend for these paths.
pub(super) fn rules() -> String {
    "\x20   use_backend agent if { path_beg /agent/ }\n".to_owned()
}

/// Backend that takes the agent's address from the path. Browsers never show a task's file as a page of the
/// interface. The service `launches` answers `/users/NAME`, and gets no password. The service `teams` answers its own pages.
pub(super) fn backend(spec: &Spec, masters: &[Node], guard: &PortGuard) -> String {
    let range = spec.network.range;
    let router = range.hosts().next();
    let others: String = router
        .into_iter()
        .chain(masters.iter().map(|master| master.address))
        .map(|address| format!("    acl other var(txn.agent) -m ip {address}\n"))
        .collect();
    let of_teams = guard.with_teams(|| " || agent !other of_teams".to_owned());
    let pages_of_teams = guard.with_teams(|| {
        format!(
            "    acl of_teams path -m reg '^/(output|sandboxes|exec|open|{SESSION})$'\n\
             \x20   http-request set-header X-Mesostack-Login %[http_auth_user]\n"
        )
    });
    let server_of_teams = guard.with_teams(|| {
        format!("    use-server teams if of_teams\n    server teams 0.0.0.0:{TEAM_OUTPUT_PORT} weight 0\n")
    });
    format!(
        "backend agent\n\
         \x20   option http-server-close\n\
         \x20   retries 1\n\
         \x20   http-request set-var(txn.agent) path,field(3,/)\n\
         \x20   http-request replace-path /agent/[^/]*(.*) \\1\n\
         \x20   acl agent var(txn.agent) -m ip {range}\n\
         {others}\
         \x20   acl read method GET HEAD\n\
         \x20   acl page path,url_dec -m str {PAGES}\n\
         {pages_of_teams}\
         \x20   acl user path -m reg ^/users/[A-Za-z0-9_.-]+$\n\
         \x20   http-request return status 404 content-type text/plain string \"There is no such page of an agent \
         here.\\n\" unless agent !other read page || agent !other read user{of_teams}\n\
         {}{}\
         \x20   http-request del-header Authorization if user\n\
         \x20   http-request set-dst var(txn.agent)\n\
         \x20   http-response set-header X-Content-Type-Options nosniff\n\
         \x20   http-response set-header Content-Security-Policy \"sandbox allow-downloads\"\n\
         \x20   http-error status 503 content-type text/plain string \"The agent does not answer.\\n\"\n\
         {server_of_teams}\
         \x20   use-server launches if user\n\
         \x20   server launches 0.0.0.0:{LAUNCHES_PORT} weight 0\n\
         \x20   server agent 0.0.0.0:{AGENT_PORT}\n",
        guard.with_secrets(ONLY_REGISTERED),
        guard.authorization(Some("AGENT_AUTHORIZATION")),
    )
}
