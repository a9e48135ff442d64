//! Clusters whose daemons authenticate, compared with what real ones answered.

use std::path::Path;

use mesos::{BasicCredentials, Master, Ping, Reply};
use serde_json::{Value, json};

use super::daemon::{Daemon, Plan, free_port};
use super::zookeeper::ZooKeeper;
use super::{agent, marathon_at, master, saved_id, soon, until};

const CREDENTIALS: &str = r#"{"credentials":[{"principal":"ops","secret":"ops-secret"},
    {"principal":"monitor","secret":"monitor-secret"},{"principal":"agent","secret":"agent-secret"},
    {"principal":"marathon","secret":"marathon-secret"}]}"#;

/// Only `ops` may drain agents, and `monitor` reads metrics of all endpoints with own rules.
const ACLS: &str = r#"{"permissive":true,
    "get_endpoints":[{"principals":{"values":["ops"]},"paths":{"type":"ANY"}},
        {"principals":{"values":["monitor"]},"paths":{"values":["/metrics/snapshot"]}},
        {"principals":{"type":"ANY"},"paths":{"type":"NONE"}}],
    "register_agents":[{"principals":{"values":["agent"]},"agents":{"type":"ANY"}},
        {"principals":{"type":"ANY"},"agents":{"type":"NONE"}}],
    "drain_agents":[{"principals":{"values":["ops"]},"agents":{"type":"ANY"}},
        {"principals":{"type":"ANY"},"agents":{"type":"NONE"}}]}"#;

const NOBODY: &[(&str, &str)] = &[];
const WRONG: &[(&str, &str)] = &[("Authorization", "Basic b3BzOndyb25n")];
const OPS: &[(&str, &str)] = &[("Authorization", "Basic b3BzOm9wcy1zZWNyZXQ=")];
const MONITOR: &[(&str, &str)] = &[("Authorization", "Basic bW9uaXRvcjptb25pdG9yLXNlY3JldA==")];

/// The daemon of a recorded request.
#[derive(Debug, Clone, Copy)]
enum To {
    Leader,
    Follower,
    Agent,
}

/// Recorded requests: the path, its realm, and the statuses for nobody, a wrong secret, `ops` and `monitor`. A path
/// without a slash is a call of the operator API.
const RECORDED: [(To, &str, &str, [u16; 4]); 15] = [
    (To::Leader, "/health", "", [200, 200, 200, 200]),
    (To::Leader, "/version", "", [200, 200, 200, 200]),
    (To::Leader, "/redirect", "", [307, 307, 307, 307]),
    (To::Leader, "/", "", [200, 200, 200, 200]),
    (To::Leader, "/metrics/snapshot", "mesos-master-readonly", [401, 401, 200, 200]),
    (To::Leader, "/state", "mesos-master-readonly", [401, 401, 200, 200]),
    (To::Leader, "/slaves", "mesos-master-readonly", [401, 401, 200, 200]),
    (To::Leader, "/flags", "mesos-master-readonly", [401, 401, 200, 200]),
    (To::Leader, "GET_AGENTS", "mesos-master-readwrite", [401, 401, 200, 200]),
    (To::Leader, "DRAIN_AGENT", "mesos-master-readwrite", [401, 401, 200, 403]),
    (To::Follower, "/state", "mesos-master-readonly", [401, 401, 307, 307]),
    (To::Follower, "/metrics/snapshot", "mesos-master-readonly", [401, 401, 200, 200]),
    (To::Agent, "/health", "", [200, 200, 200, 200]),
    (To::Agent, "/state", "mesos-agent-readonly", [401, 401, 200, 200]),
    (To::Agent, "/metrics/snapshot", "mesos-agent-readonly", [401, 401, 200, 200]),
];

fn file(directory: &Path, name: &str, content: &str) -> String {
    let path = directory.join(name);
    std::fs::write(&path, content).unwrap();
    path.display().to_string()
}

/// The credentials of `ops`.
fn ops(daemon: &Daemon) -> Master {
    master(daemon).with_credentials(BasicCredentials { user: "ops".into(), password: "ops-secret".into() })
}

/// Waits until one master serves, and moves it to the front.
async fn leader_first(mut masters: Vec<Daemon>) -> Vec<Daemon> {
    let leader = until("one master leads", || async {
        for (index, daemon) in masters.iter().enumerate() {
            if matches!(ops(daemon).known_agents(soon()).await, Ok(Reply::Leading(_))) {
                return Some(index);
            }
        }
        None
    })
    .await;
    masters.swap(0, leader);
    masters
}

/// Waits until an agent is registered. Returns its id.
async fn registered_agent(leader: &Daemon) -> String {
    until("the agent is registered", || async {
        let agents = ops(leader).agents(soon()).await.ok()?.leading()?;
        agents.into_iter().find(|agent| agent.active).map(|agent| agent.id)
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_with_credentials_answers_like_a_real_one() {
    let zookeeper = ZooKeeper::start().await;
    let directory = zookeeper.directory();
    let secured = format!("rig:rig-secret@{}", zookeeper.address());
    let zk = format!("file://{}", file(directory, "zk", &format!("zk://{secured}/mesos\n")));
    let credentials = file(directory, "credentials", CREDENTIALS);
    let acls = format!("file://{}", file(directory, "acls", ACLS));
    let masters = (0..2).map(|_| {
        Plan::master(directory, &zk, 1)
            .variable("MESOS_CREDENTIALS", &credentials)
            .variable("MESOS_ACLS", &acls)
            .variable("MESOS_AUTHENTICATE_AGENTS", "true")
            .variable("MESOS_AUTHENTICATE_FRAMEWORKS", "true")
            .variable("MESOS_AUTHENTICATE_HTTP_READONLY", "true")
            .variable("MESOS_AUTHENTICATE_HTTP_READWRITE", "true")
            .variable("MESOS_AUTHENTICATE_HTTP_FRAMEWORKS", "true")
            .variable("MESOS_HTTP_FRAMEWORK_AUTHENTICATORS", "basic")
            .start()
    });
    let masters = leader_first(masters.collect()).await;
    let credential = r#"{"principal":"agent","secret":"agent-secret"}"#;
    let agent = Plan::agent(directory, &zk)
        .variable("MESOS_CREDENTIAL", &file(directory, "agent", credential))
        .variable("MESOS_HTTP_CREDENTIALS", &credentials)
        .variable("MESOS_AUTHENTICATE_HTTP_READONLY", "true")
        .variable("MESOS_AUTHENTICATE_HTTP_READWRITE", "true")
        .start();
    let id = registered_agent(&masters[0]).await;

    for (to, path, realm, statuses) in RECORDED {
        let daemon = match to {
            To::Leader => &masters[0],
            To::Follower => &masters[1],
            To::Agent => &agent,
        };
        for (who, status) in
            [NOBODY, WRONG, MONITOR, OPS].into_iter().zip([0, 1, 3, 2].map(|index| statuses[index]))
        {
            let reply = match path.starts_with('/') {
                true => daemon.request("GET", path, who, ""),
                false => {
                    let call = json!({ "type": path, path.to_lowercase(): { "agent_id": { "value": id } } });
                    let headers = [who, &[("Content-Type", "application/json")]].concat();
                    daemon.request("POST", "/api/v1", &headers, &call.to_string())
                }
            };
            assert_eq!(reply.status, status, "{to:?} {path} {who:?}: {reply:?}");
            let challenge = (status == 401).then(|| format!("Basic realm=\"{realm}\""));
            assert_eq!(reply.header("www-authenticate"), challenge.as_deref(), "{to:?} {path}");
            if let Some(text) = [(401, "401 Unauthorized."), (403, "403 Forbidden.")]
                .iter()
                .find_map(|(refused, text)| (*refused == status).then_some(*text))
            {
                let kind = Some("text/plain; charset=utf-8");
                assert_eq!((reply.header("content-type"), reply.body.as_str()), (kind, text));
            }
        }
    }
    for (daemon, paths) in
        [(&masters[0], ["/flags", "/master/state"]), (&agent, ["/flags", "/slave(1)/state"])]
    {
        for path in paths {
            let shown = daemon.request("GET", path, OPS, "");
            assert!(shown.status == 200 && shown.body.contains(&zk), "{path}: {shown:?}");
            assert!(!shown.body.contains("secret"), "{path}: {}", shown.body);
        }
    }
    assert!(masters.iter().chain([&agent]).all(|daemon| !daemon.log().contains("-secret")));

    let marathon = Plan::marathon(directory, &secured)
        .variable("MARATHON_MESOS_AUTHENTICATION", "")
        .variable("MARATHON_MESOS_AUTHENTICATION_PRINCIPAL", "marathon")
        .variable(
            "MARATHON_MESOS_AUTHENTICATION_SECRET_FILE",
            &file(directory, "marathon", "marathon-secret"),
        )
        .start();
    until("Marathon has subscribed", || async {
        marathon_at(&marathon).info(soon()).await.ok()?.framework_id
    })
    .await;

    // Everyone can read the nodes of Mesos. Those of Marathon are for their creator alone.
    for (path, rights) in
        [("/mesos", "'world,'anyone\n: r\n'digest,'rig:"), ("/marathon", "Insufficient permission")]
    {
        let shown = zookeeper.command(&["getAcl", path]);
        assert!(shown.contains(rights) && !shown.contains("'anyone\n: cdrwa"), "{path}: {shown}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_agent_needs_the_credential_that_its_master_knows() {
    let directory = tempfile::tempdir().unwrap();
    let credentials = format!("--credentials={}", file(directory.path(), "credentials", CREDENTIALS));
    let credential = |secret: &str| {
        let content = json!({ "principal": "agent", "secret": secret }).to_string();
        format!("--credential={}", file(directory.path(), secret, &content))
    };
    let start = |flags: &[&str]| {
        let port = free_port();
        let plan = Plan::standalone_master(directory.path(), port);
        let master = flags.iter().fold(plan, |plan, flag| plan.with(flag)).start();
        (master, Plan::agent(directory.path(), &format!("127.0.0.1:{port}")))
    };

    let (strict, plan) = start(&[&credentials, "--authenticate_agents"]);
    let without = plan.clone().start();
    until("the master has refused the agent twice", || async {
        (strict.log().matches("it is not authenticated").count() > 1).then_some(())
    })
    .await;
    agent(&without).health(soon()).await.unwrap();
    let metric = agent(&without).metrics(soon()).await.unwrap().get("slave/registered");
    assert_eq!(metric, Some(1.0), "as in Mesos, the metric says only that the agent knows of a leader");
    assert_eq!(master(&strict).agents(soon()).await.unwrap(), Reply::Leading(Vec::new()));
    let mut wrong = without.kill().with(&credential("wrong")).start();
    assert_eq!(wrong.ended().await.code(), Some(1));
    assert!(wrong.log().contains("refused authentication"), "{}", wrong.log());
    let _right = plan.with(&credential("agent-secret")).start();
    registered_agent(&strict).await;

    // A master that needs no credentials checks those that it gets.
    let (tolerant, plan) = start(&[&credentials]);
    let without = plan.clone().start();
    saved_id(&without).await;
    let id = registered_agent(&tolerant).await;
    let with = without.kill().with(&credential("agent-secret")).start();
    saved_id(&with).await;
    assert_eq!(registered_agent(&tolerant).await, id);
    drop(with);
    assert_eq!(plan.with(&credential("wrong")).start().ended().await.code(), Some(1));
    let (_ignorant, plan) = start(&[]);
    assert_eq!(plan.with(&credential("agent-secret")).start().ended().await.code(), Some(1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn marathon_ends_without_the_right_secret_and_asks_for_its_own() {
    let zookeeper = ZooKeeper::start().await;
    let directory = zookeeper.directory();
    let _master = Plan::master(directory, &zookeeper.mesos(), 1)
        .with(&format!("--credentials={}", file(directory, "credentials", CREDENTIALS)))
        .with("--authenticate_frameworks")
        .start();
    let plan = Plan::marathon(directory, &zookeeper.address());
    let secret = |content: &str| {
        plan.clone()
            .variable("MARATHON_MESOS_AUTHENTICATION", "")
            .variable("MARATHON_MESOS_AUTHENTICATION_PRINCIPAL", "marathon")
            .variable("MARATHON_MESOS_AUTHENTICATION_SECRET_FILE", &file(directory, "secret", content))
    };
    // A line feed at the file's end is a part of the secret.
    for refused in [plan.clone(), secret("wrong"), secret("marathon-secret\n")] {
        assert_eq!(refused.start().ended().await.code(), Some(106));
    }

    let marathon = secret("marathon-secret").variable("MARATHON_HTTP_CREDENTIALS", "ops:ops-secret").start();
    let client = marathon_at(&marathon);
    let operator = BasicCredentials { user: "ops".into(), password: "ops-secret".into() };
    until("Marathon leads", || async {
        let client = client.clone().with_credentials(operator.clone());
        (client.ping(soon()).await.ok()? == Ping::Leading).then_some(())
    })
    .await;
    assert!(client.ping(soon()).await.unwrap_err().is_unauthorized());
    for (who, status) in [(NOBODY, 401), (WRONG, 401), (OPS, 200)] {
        let reply = marathon.request("GET", "/v2/apps", who, "");
        let challenge = (status == 401).then_some("basic realm=\"Mesosphere\"");
        assert_eq!((reply.status, reply.header("www-authenticate")), (status, challenge));
    }
    assert_eq!(marathon.ask("GET", "/v2/info", &Value::Null).0, 401);
}
