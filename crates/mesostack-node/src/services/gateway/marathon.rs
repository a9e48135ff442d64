//! Access to the leading Marathon.
//!
//! During an election, the gateway lets requests wait for Marathon's next leader. When three masters each lead one of
//! ZooKeeper, Mesos and Marathon, no order of replacements avoids several elections.

use mesostack_config::Node;
use serde_json::{Value, json};

use super::{group_filter, guard::PortGuard, leader_backend};
use crate::{
    data::{
        gateway::{ROUTES_PATH, SCHEDULES_PATH, TEAMS_PATH, VERSION_PATH, VersionPage},
        ports::{GATEWAY_MARATHON_PORT, MARATHON_PORT},
        volume_changes::VOLUMES_PATH,
    },
    services::{scheduler::SCHEDULES_SOCKET, volume_changes},
};

/// Largest request body for Marathon. It stores each definition in a ZooKeeper node, which is limited to 1
/// MiB. Beyond that, Marathon loses its connection and exits.
const LARGEST_BODY: u32 = 1_000_000;
/// Largest request body without a `Content-Length`. It is read completely first, and has to fit into the
/// buffer.
const LARGEST_UNMEASURED_BODY: u32 = 50_000;
/// Longest time in seconds for which a request waits for a leader. CloudStack's router closes a silent connection after 50 s.
const LONGEST_WAIT: u32 = 30;
/// Number of Marathon's connections from which no request waits. Mesos' port needs the gateway's other connections.
const MAX_WAITING: u32 = 300;

pub(super) fn frontend(version: &VersionPage, guard: &PortGuard) -> String {
    format!(
        "frontend marathon\n{}\
         \x20   http-request wait-for-body time 15s unless {{ req.hdr(Content-Length) -m found }}\n\
         \x20   http-request use-service lua.too_large if {{ req.hdr_val(Content-Length) gt {LARGEST_BODY} }}\n\
         \x20   http-request use-service lua.too_large if {{ req.hdr(Content-Length) -m reg [0-9]{{8}} }}\n\
         \x20   http-request use-service lua.too_large if {{ req.body_len ge {LARGEST_UNMEASURED_BODY} }} \
         !{{ req.hdr(Content-Length) -m found }}\n\
         {}{}{}{}\
         \x20   use_backend schedules if {{ path_beg {SCHEDULES_PATH} }}\n\
         \x20   default_backend leading-marathon\n",
        guard.bind("marathon", GATEWAY_MARATHON_PORT),
        own_pages(version, guard),
        guard.with_logins(group_filter::rule)
            + &guard.with_hidden_variables(group_filter::variables_rule)
            + &guard.with_teams(group_filter::teams_rule),
        guard.with_secrets(&format!("    use_backend routes if {{ path {ROUTES_PATH} }}\n")),
        if version.changes_volumes {
            format!("    use_backend volumes if {{ path_beg {VOLUMES_PATH} }}\n")
        } else {
            String::new()
        },
    )
}

/// Rules for the pages that the gateway answers itself: its version, and the teams and the routes of a cluster without any.
fn own_pages(version: &VersionPage, guard: &PortGuard) -> String {
    let page = |path: &str, body: Value| {
        format!(
            "    http-request return content-type application/json string '{body}' if {{ path {path} }}\n"
        )
    };
    let mut rules = page(VERSION_PATH, json!(version));
    if !guard.filters_teams() {
        rules += &page(TEAMS_PATH, json!({ "teams": [] }));
    }
    if !guard.has_secrets() {
        // Marathon would answer an unknown path with 500.
        rules += &format!("    http-request return status 404 if {{ path {ROUTES_PATH} }}\n");
    }
    rules
}

/// Lua service that answers requests with a body that is too large. It reads up to 64 MiB of the body first,
/// because many clients only read the reply after sending everything.
pub(super) fn too_large() -> String {
    format!(
        r#"-- Written by mesostack
local text = "Marathon takes bodies of at most {LARGEST_BODY} bytes, or {LARGEST_UNMEASURED_BODY} without a Content-Length. "
    .. "Make the definition smaller, or send a group in parts.\n"

{}"#,
        include_str!("too_large.lua")
    )
}

/// Lua action that delays a request until an instance leads.
pub(super) fn await_leader() -> String {
    format!("\nlocal longest_wait = {LONGEST_WAIT}\n\n{}", include_str!("await_marathon.lua"))
}

/// Backend with all instances. An instance that does not lead forwards requests to the leader and adds
/// `X-Marathon-Via`. If that header contains its own name, it refuses the request instead. Each check sends
/// the instance's own name, so that no check is forwarded to the leader.
///
/// `/ping` never waits for a leader, since monitors and `status` ask it for the present state. A waiting request whose
/// client has gone is dropped, since it could overwrite a later one.
pub(super) fn backend(masters: &[Node], guard: &PortGuard) -> String {
    let rules = "\x20   http-check send meth GET uri /ping ver HTTP/1.1 hdr Host marathon hdr X-Marathon-Via \"1.1 %[srv_name]\"\n\
                 \x20   http-check expect status 200\n\
                 \x20   http-check expect ! hdr name \"x-marathon-via\"\n\
                 \x20   http-error status 503 content-type text/plain string \"No Marathon leads at the moment. Ask again in a \
                 few seconds.\\n\" hdr Retry-After 2\n";
    let server = |master: &Node| format!("{}:{MARATHON_PORT}", master.address);
    let waits = format!(
        "    http-request lua.await_marathon if !{{ path /ping }} {{ be_conn lt {MAX_WAITING} }}\n\
         \x20   http-request deny if {{ var(txn.is_waiting) -m found }}\n"
    );
    let rules = format!("{rules}{waits}{}", guard.authorization(None));
    leader_backend("leading-marathon", &rules, masters.iter().map(|master| (server(master), server(master))))
}

/// Backend for the requests about schedules. Each request starts a process, so only a few are passed on at a time.
pub(super) fn schedules_backend() -> String {
    format!(
        "backend schedules\n    http-request del-header Authorization\n    server own unix@{SCHEDULES_SOCKET} maxconn 4\n"
    )
}

/// Backend for the requests about changes of volumes.
pub(super) fn volumes_backend() -> String {
    format!(
        "backend volumes\n    http-request del-header Authorization\n    server own unix@{} maxconn 16\n",
        volume_changes::SOCKET
    )
}
