//! Replies of the real Mesos 1.11.0 and Marathon 1.11.24, recorded with three masters, two agents and two Marathons.
//! Each row has a path, the status, and the fixed parts of the reply.

use serde_json::{Value, json};

use super::daemon::{Daemon, Reply};

const JSON: &str = "application/json";
const TEXT: &str = "text/plain; charset=utf-8";

/// Paths that each master answers itself, with the content type; none without content.
const EVERY_MASTER: [(&str, u16, Option<&str>); 9] = [
    ("/health", 200, None),
    ("/master/health", 200, None),
    ("/version", 200, Some(JSON)),
    ("/flags", 200, Some(JSON)),
    ("/metrics/snapshot", 200, Some(JSON)),
    ("/", 200, Some("text/html")),
    ("/overview", 404, Some(TEXT)),
    ("/redirect/x", 404, Some(TEXT)),
    ("/master/nosuch", 404, Some(TEXT)),
];

/// Paths that only the leader answers, with fields of its reply.
const LEADER: [(&str, &[&str]); 10] = [
    ("/weights", &[]),
    ("/quota", &[]),
    ("/maintenance/status", &[]),
    ("/maintenance/schedule", &[]),
    ("/tasks", &["tasks"]),
    ("/slaves", &["slaves", "recovered_slaves"]),
    ("/frameworks", &["frameworks", "completed_frameworks", "unregistered_frameworks"]),
    ("/state-summary", &["hostname", "slaves", "frameworks"]),
    (
        "/state",
        &[
            "version",
            "git_sha",
            "git_tag",
            "build_date",
            "build_time",
            "build_user",
            "start_time",
            "id",
            "pid",
            "hostname",
            "capabilities",
            "activated_slaves",
            "deactivated_slaves",
            "unreachable_slaves",
            "leader",
            "leader_info",
            "flags",
            "slaves",
            "recovered_slaves",
            "frameworks",
            "completed_frameworks",
            "orphan_tasks",
            "unregistered_frameworks",
        ],
    ),
    ("/master/state", &["version", "flags"]),
];

/// The fields of an agent in `/slaves`.
pub(crate) const LISTED_AGENT: [&str; 15] = [
    "id",
    "hostname",
    "port",
    "attributes",
    "pid",
    "registered_time",
    "resources",
    "used_resources",
    "offered_resources",
    "reserved_resources",
    "unreserved_resources",
    "active",
    "deactivated",
    "version",
    "capabilities",
];

/// Paths that an agent answers, with fields of its reply or of a list's first entry.
const AGENT: [(&str, &[&str]); 8] = [
    (
        "/state",
        &[
            "version",
            "git_sha",
            "id",
            "pid",
            "hostname",
            "capabilities",
            "resources",
            "reserved_resources",
            "unreserved_resources",
            "attributes",
            "master_hostname",
            "flags",
            "frameworks",
            "completed_frameworks",
            "start_time",
        ],
    ),
    ("/slave(1)/state", &["id", "flags", "frameworks"]),
    ("/flags", &["flags"]),
    ("/version", &["version", "build_date", "build_time", "build_user", "git_sha", "git_tag"]),
    (
        "/metrics/snapshot",
        &["slave/registered", "slave/uptime_secs", "slave/tasks_running", "slave/cpus_total"],
    ),
    ("/monitor/statistics", &["executor_id", "executor_name", "framework_id", "source", "statistics"]),
    ("/slave(1)/monitor/statistics", &["statistics"]),
    ("/containers", &["container_id", "executor_id", "framework_id", "statistics"]),
];

/// Calls that a leader refuses, with body, status and reason.
fn refused_calls() -> Vec<(Value, u16, String)> {
    let unknown = json!({ "agent_id": { "value": "nobody" } });
    let missing = |field: &str| format!("Failed to validate master::Call: Expecting '{field}' to be present");
    vec![
        (json!({}), 400, missing("type")),
        (json!({ "type": "NONSENSE" }), 400, missing("type")),
        (json!({ "type": "DRAIN_AGENT" }), 400, missing("drain_agent")),
        (json!({ "type": "REACTIVATE_AGENT" }), 400, missing("reactivate_agent")),
        (json!({ "type": "DRAIN_AGENT", "drain_agent": unknown }), 400, "Unknown agent".into()),
        (json!({ "type": "DEACTIVATE_AGENT", "deactivate_agent": unknown }), 400, "Unknown agent".into()),
        (
            json!({ "type": "REACTIVATE_AGENT", "reactivate_agent": unknown }),
            400,
            "Agent is not deactivated".into(),
        ),
        (
            json!({ "type": "MARK_AGENT_GONE", "mark_agent_gone": unknown }),
            404,
            "Agent 'nobody' not found".into(),
        ),
    ]
}

fn expect(daemon: &Daemon, path: &str, status: u16, kind: Option<&str>) -> Reply {
    let reply = daemon.get(path);
    assert_eq!((reply.status, reply.header("content-type")), (status, kind), "{path}: {reply:?}");
    reply
}

/// Checks that a value, or the first entry of a list, has all fields.
pub(crate) fn has(value: &Value, fields: &[&str]) {
    let value = if value.is_array() && !fields.is_empty() { &value[0] } else { value };
    let missing: Vec<_> = fields.iter().filter(|field| value.get(**field).is_none()).collect();
    assert!(missing.is_empty(), "{missing:?} not in {value}");
}

fn every_master(daemon: &Daemon) {
    for (path, status, kind) in EVERY_MASTER {
        let reply = expect(daemon, path, status, kind);
        if status == 404 {
            assert_eq!(reply.body, "404 Not Found.", "{path}");
        }
    }
}

/// Checks the replies of a leading master.
pub(crate) fn leading_master(daemon: &Daemon) {
    every_master(daemon);
    let location = format!("//{}", daemon.address());
    assert_eq!(daemon.get("/redirect").header("location"), Some(location.as_str()));
    for (path, fields) in LEADER {
        has(&expect(daemon, path, 200, Some(JSON)).json(), fields);
    }
    assert_eq!((daemon.get("/weights").body, daemon.get("/quota").body), ("[]".to_owned(), "{}".to_owned()));
    for (call, status, reason) in refused_calls() {
        let reply = daemon.request("POST", "/api/v1", &[("Content-Type", JSON)], &call.to_string());
        assert_eq!((reply.status, &reply.body), (status, &reason), "{call}");
        assert_eq!(reply.header("content-type"), Some(TEXT));
    }
    let call = json!({ "type": "GET_HEALTH" }).to_string();
    for (method, headers, status) in [
        ("POST", &[("Content-Type", JSON)][..], 200),
        ("POST", &[("Content-Type", JSON), ("Accept", JSON)], 200),
        ("POST", &[("Content-Type", JSON), ("Accept", "text/plain")], 406),
        ("POST", &[("Content-Type", "application/x-www-form-urlencoded")], 415),
        ("POST", &[], 400),
        ("GET", &[("Content-Type", JSON)], 405),
        ("PUT", &[("Content-Type", JSON)], 405),
    ] {
        let reply = daemon.request(method, "/api/v1", headers, &call);
        assert_eq!(reply.status, status, "{method} {headers:?}: {reply:?}");
        assert_eq!(reply.header("allow"), (status == 405).then_some("POST"));
    }
}

/// Checks the replies of a master that does not lead.
pub(crate) fn following_master(daemon: &Daemon, leader: &Daemon) {
    every_master(daemon);
    for (path, _) in LEADER.into_iter().chain([("/api/v1", &[][..])]) {
        let reply = daemon.get(path);
        let path = path.strip_prefix("/master").unwrap_or(path);
        let location = format!("//{}/master{path}", leader.address());
        assert_eq!((reply.status, reply.header("location")), (307, Some(location.as_str())), "{path}");
    }
}

/// Checks the replies of a master without a known leader.
pub(crate) fn master_without_leader(daemon: &Daemon) {
    every_master(daemon);
    for path in ["/state", "/slaves", "/redirect", "/maintenance/status", "/weights", "/api/v1"] {
        assert_eq!(expect(daemon, path, 503, Some(TEXT)).body, "No leader elected", "{path}");
    }
}

/// Checks the replies of an elected master without a quorum of the log: only the operator API does not answer.
pub(crate) fn master_without_quorum(daemon: &Daemon) {
    every_master(daemon);
    for (path, fields) in LEADER {
        has(&expect(daemon, path, 200, Some(JSON)).json(), fields);
    }
    assert_eq!(daemon.get("/slaves").json(), json!({ "slaves": [], "recovered_slaves": [] }));
    assert_eq!(expect(daemon, "/api/v1", 503, Some(TEXT)).body, "Master has not finished recovery");
}

/// Checks the replies of an agent with a task.
pub(crate) fn agent(daemon: &Daemon) {
    for (path, fields) in AGENT {
        has(&expect(daemon, path, 200, Some(JSON)).json(), fields);
    }
    for path in ["/health", "/slave(1)/health"] {
        expect(daemon, path, 200, None);
    }
    for path in ["/", "/redirect", "/state.json", "/nosuch"] {
        assert_eq!(expect(daemon, path, 404, Some(TEXT)).body, "404 Not Found.", "{path}");
    }
}

/// Checks the replies of a leading Marathon and of another one.
pub(crate) fn marathons(leader: &Daemon, standby: &Daemon) {
    let led_by = format!("http://{}", leader.address());
    let via = format!("1.1 {}", standby.address());
    for (path, status, kind) in [
        ("/ping", 200, "text/plain"),
        ("/v2/info", 200, JSON),
        ("/v2/leader", 200, JSON),
        ("/v2/apps", 200, JSON),
        ("/v2/tasks", 200, JSON),
        ("/v2/deployments", 200, JSON),
        ("/v2/queue", 200, JSON),
        ("/v2/pods/::status", 200, JSON),
        ("/v2/nothing", 500, JSON),
        ("/v2/apps//nowhere", 404, JSON),
    ] {
        for (daemon, via) in [(leader, None), (standby, Some(via.as_str()))] {
            let reply = daemon.get(path);
            let content = reply.header("content-type").and_then(|kind| kind.split(';').next());
            assert_eq!((reply.status, content), (status, Some(kind)), "{path}: {reply:?}");
            assert_eq!(
                (reply.header("x-marathon-leader"), reply.header("x-marathon-via")),
                (Some(&*led_by), via)
            );
            assert_eq!(reply.header("x-frame-options"), Some("DENY"));
            assert_eq!(reply.header("cache-control"), Some("no-cache, no-store, must-revalidate"));
        }
    }
    let head = |daemon: &Daemon| daemon.request("HEAD", "/ping", &[], "");
    assert_eq!((head(leader).status, head(standby).status), (200, 500));
    assert_eq!(head(standby).header("connection"), Some("close"));
    let root = leader.get("/");
    assert_eq!((root.status, root.header("location")), (302, Some(&*format!("{led_by}/ui/"))));
    let events = standby.get("/v2/events");
    assert_eq!((events.status, events.header("location")), (302, Some(&*format!("{led_by}/v2/events"))));
    for (kind, body, status) in [
        (JSON, "", 400),
        (JSON, "{", 400),
        ("text/plain", r#"{"id":"/x","cmd":"x"}"#, 415),
        (JSON, r#"{"cmd":"x"}"#, 422),
        (JSON, r#"{"id":"/Bad_Id!","cmd":"x"}"#, 422),
        (JSON, r#"{"id":"/x"}"#, 422),
        (JSON, r#"{"id":"/x","cmd":"x","instances":-1}"#, 422),
        (JSON, r#"{"id":"/x","cmd":"x","cpus":"a lot"}"#, 422),
    ] {
        let reply = leader.request("POST", "/v2/apps", &[("Content-Type", kind)], body);
        assert_eq!((reply.status, reply.json()["message"].is_string()), (status, true), "{body}: {reply:?}");
    }
}
