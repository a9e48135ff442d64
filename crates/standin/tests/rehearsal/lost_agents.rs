//! The end of agents: by a crash, and by being marked as gone.

use std::time::Duration;

use mesos::Reply;
use serde_json::json;

use super::daemon::{Plan, free_port};
use super::{active_agents, master, saved_id, soon, until};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_agent_is_inactive_before_a_ping_fails() {
    let directory = tempfile::tempdir().unwrap();
    let port = free_port();
    let leader = Plan::standalone_master(directory.path(), port).with("--agent_ping_timeout=15mins").start();
    let agent = Plan::agent(directory.path(), &format!("127.0.0.1:{port}")).start();
    active_agents(&leader, 1).await;

    agent.kill();
    until("the agent is listed as inactive", || async {
        match master(&leader).agents(soon()).await.ok()? {
            Reply::Leading(agents) => agents.first().is_some_and(|agent| !agent.active).then_some(()),
            Reply::NotLeading(_) => None,
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_agent_becomes_unreachable_and_keeps_its_id() {
    let directory = tempfile::tempdir().unwrap();
    let port = free_port();
    let plan = Plan::standalone_master(directory.path(), port);
    let leader = plan.with("--agent_ping_timeout=2secs").with("--max_agent_ping_timeouts=3").start();
    let agent = Plan::agent(directory.path(), &format!("127.0.0.1:{port}")).start();
    saved_id(&agent).await;
    let ids = active_agents(&leader, 1).await;

    let started = std::time::Instant::now();
    let plan = agent.kill();
    until("the agent is unreachable", || async {
        let metrics = master(&leader).metrics(soon()).await.ok()?;
        (metrics.get("master/slaves_unreachable") == Some(1.0)).then_some(())
    })
    .await;
    assert!(started.elapsed() > Duration::from_secs(3), "not before the time-outs: {:?}", started.elapsed());

    let _agent = plan.start();
    assert_eq!(active_agents(&leader, 1).await, ids);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_agent_marked_gone_ends_and_never_comes_back_under_its_id() {
    let directory = tempfile::tempdir().unwrap();
    let port = free_port();
    let leader = Plan::standalone_master(directory.path(), port).with("--agent_ping_timeout=1secs").start();
    let mut agent = Plan::agent(directory.path(), &format!("127.0.0.1:{port}")).start();
    saved_id(&agent).await;
    let id = active_agents(&leader, 1).await.remove(0);
    let gone = json!({ "type": "MARK_AGENT_GONE", "mark_agent_gone": { "agent_id": { "value": id } } });
    assert_eq!(leader.ask("POST", "/api/v1", &gone).0, 200);
    assert_eq!(leader.ask("POST", "/api/v1", &gone).0, 200, "it is idempotent");
    assert_eq!(agent.ended().await.code(), Some(0));
    let mut again = agent.kill().start();
    assert_eq!(again.ended().await.code(), Some(0));
    assert!(again.log().contains("marked gone"));
    assert_eq!(active_agents(&leader, 0).await, Vec::<String>::new());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_master_reports_its_address_as_a_little_endian_number() {
    let directory = tempfile::tempdir().unwrap();
    let port = free_port();
    let leader = Plan::standalone_master(directory.path(), port).start();
    until("it is healthy", || async { master(&leader).health(soon()).await.ok() }).await;
    let (_, found) = leader.ask("POST", "/api/v1", &json!({ "type": "GET_MASTER" }));
    assert_eq!(found["get_master"]["master_info"]["port"], port);
    assert_eq!(found["get_master"]["master_info"]["ip"], 16_777_343, "127.0.0.1 as a little-endian number");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_agent_that_has_lost_an_attribute_needs_a_fresh_start() {
    let directory = tempfile::tempdir().unwrap();
    let port = free_port();
    let leader = Plan::standalone_master(directory.path(), port).start();
    let plan = Plan::agent(directory.path(), &format!("127.0.0.1:{port}"));
    let plan =
        plan.variable("MESOS_ATTRIBUTES", "rack:r1").variable("MESOS_RECONFIGURATION_POLICY", "additive");
    let agent = plan.start();
    saved_id(&agent).await;
    let first = active_agents(&leader, 1).await;
    let mut plan = agent.kill();
    for (name, value) in [("MESOS_ATTRIBUTES", "rack:r9"), ("MESOS_ATTRIBUTES", "zone:z1")] {
        let mut refused = plan.variable(name, value).start();
        assert_eq!(refused.ended().await.code(), Some(1), "{value}");
        assert!(refused.log().contains("Incompatible agent info detected"), "{}", refused.log());
        plan = refused.kill();
    }
    // An additional attribute is accepted.
    let grown = plan.variable("MESOS_ATTRIBUTES", "rack:r1;zone:z1").start();
    saved_id(&grown).await;
    assert_eq!(active_agents(&leader, 1).await, first);
    let plan = grown.kill().variable("MESOS_ATTRIBUTES", "rack:r9");
    std::fs::remove_file(plan.work_dir().join("meta/slaves/latest")).unwrap();
    let _agent = plan.start();
    until("it is another agent", || async {
        let agents = active_agents(&leader, 1).await;
        (agents != first).then_some(())
    })
    .await;
}
