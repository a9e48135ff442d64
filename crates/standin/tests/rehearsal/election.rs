//! The election of a master, and the reaction of masters and agents to its loss.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use mesos::Reply;
use serde_json::Value;

use super::daemon::{Daemon, Plan, free_port};
use super::zookeeper::ZooKeeper;
use super::{active_agents, agent, facts, leading, master, saved_id, soon, until};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_masters_elect_a_leader_and_replace_a_killed_one() {
    let zookeeper = ZooKeeper::start().await;
    let started = Instant::now();
    let mut masters: Vec<Option<Daemon>> =
        (0..3).map(|_| Some(Plan::master(zookeeper.directory(), &zookeeper.mesos(), 2).start())).collect();
    let agents: Vec<Daemon> =
        (0..2).map(|_| Plan::agent(zookeeper.directory(), &zookeeper.mesos()).start()).collect();

    let first = leading(&masters).await;
    let leader = masters[first].as_ref().unwrap();
    let ids = active_agents(leader, 2).await;
    println!("from start to two active agents: {:?}", started.elapsed());

    // Every master is healthy, counts three replicas, and redirects to the leader, also the leader itself.
    for daemon in masters.iter().flatten() {
        let client = master(daemon);
        client.health(soon()).await.unwrap();
        assert_eq!(client.version(soon()).await.unwrap(), "1.11.0");
        until("three masters are in the log's ensemble", || async {
            let metrics = client.metrics(soon()).await.ok()?;
            (metrics.log_ensemble_size() == Some(3) && metrics.log_recovered()).then_some(())
        })
        .await;
        assert_eq!(client.leader(soon()).await.unwrap(), Some(leader.address()));
        match client.agents(soon()).await.unwrap() {
            Reply::Leading(registered) => {
                assert_eq!(client.address(), &leader.address());
                let found: BTreeSet<_> = registered.into_iter().filter_map(|agent| agent.address).collect();
                assert_eq!(found, agents.iter().map(Daemon::address).collect());
            }
            Reply::NotLeading(pointed) => {
                assert_ne!(client.address(), &leader.address());
                assert_eq!(pointed, Some(leader.address()));
            }
        }
    }
    facts::leading_master(leader);
    for follower in masters.iter().flatten().filter(|daemon| daemon.address() != leader.address()) {
        facts::following_master(follower, leader);
    }
    for daemon in &agents {
        agent(daemon).health(soon()).await.unwrap();
        until("the agent knows of a leader", || async {
            agent(daemon).metrics(soon()).await.ok()?.get("slave/registered").filter(|known| *known == 1.0)
        })
        .await;
        saved_id(daemon).await;
    }

    let killed = Instant::now();
    let dead = masters[first].take().unwrap().kill();
    let second = leading(&masters).await;
    let elected = killed.elapsed();
    let leader = masters[second].as_ref().unwrap();
    assert_eq!(active_agents(leader, 2).await, ids, "agents keep their ids");
    println!(
        "after the leader's kill: another elected after {elected:?}, agents back after {:?}",
        killed.elapsed()
    );

    // The killed master starts again without its data, and catches up with the others.
    std::fs::remove_dir_all(dead.log_directory()).unwrap();
    let back = dead.start();
    until("its replica votes again", || async {
        master(&back).metrics(soon()).await.ok()?.log_recovered().then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_master_without_a_quorum_leads_but_registers_nobody() {
    let zookeeper = ZooKeeper::start().await;
    let first = Plan::master(zookeeper.directory(), &zookeeper.mesos(), 2).start();
    let _agent = Plan::agent(zookeeper.directory(), &zookeeper.mesos()).start();
    until("the only master is elected", || async {
        master(&first).metrics(soon()).await.ok()?.elected().then_some(())
    })
    .await;
    until("the agent has been refused", || async {
        _agent.log().contains("Not registered yet").then_some(())
    })
    .await;
    let metrics = master(&first).metrics(soon()).await.unwrap();
    assert!(!metrics.log_recovered());
    assert_eq!((metrics.log_ensemble_size(), metrics.active_agents()), (Some(1), Some(0)));
    facts::master_without_quorum(&first);

    // An empty log is initialized with three replicas, not with two.
    let second = Plan::master(zookeeper.directory(), &zookeeper.mesos(), 2).start();
    until("both see each other, and neither votes", || async {
        let metrics =
            [master(&first).metrics(soon()).await.ok()?, master(&second).metrics(soon()).await.ok()?];
        let waiting = metrics.iter().all(|seen| seen.log_ensemble_size() == Some(2) && !seen.log_recovered());
        (waiting && second.log().contains("Replica is in EMPTY status")).then_some(())
    })
    .await;
    let mut second = second.kill().initialized().start();
    let mut first = first.kill().initialized().start();
    let agents = until("one of the two leads and has the agent", || async {
        for daemon in [&first, &second] {
            if let Ok(Reply::Leading(agents)) = master(daemon).agents(soon()).await {
                return (agents.len() == 1).then_some(agents);
            }
        }
        None
    })
    .await;
    assert!(agents[0].active && first.runs() && second.runs());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_leading_master_ends_with_zookeeper() {
    let (port, directory) = (free_port(), tempfile::tempdir().unwrap());
    let zk = format!("zk://127.0.0.1:{port}/mesos");
    let mut masters: Vec<Option<Daemon>> =
        (0..2).map(|_| Some(Plan::master(directory.path(), &zk, 2).initialized().start())).collect();
    for daemon in masters.iter().flatten() {
        until("it is healthy", || async { master(daemon).health(soon()).await.ok() }).await;
        assert_eq!(master(daemon).leader(soon()).await.unwrap(), None);
        assert_eq!(master(daemon).agents(soon()).await.unwrap(), Reply::NotLeading(None));
        facts::master_without_leader(daemon);
    }
    let zookeeper = ZooKeeper::start_at(port).await;
    let leads = leading(&masters).await;
    drop(zookeeper);
    let mut leader = masters.remove(leads).unwrap();
    assert_eq!(leader.ended().await.code(), Some(1));
    assert!(leader.log().contains("Lost leadership... committing suicide!"), "{}", leader.log());
    let mut follower = masters.remove(0).unwrap();
    until("the follower knows of no leader", || async {
        master(&follower).leader(soon()).await.ok()?.is_none().then_some(())
    })
    .await;
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert!(follower.runs());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_credentials_only_masters_write_and_anyone_finds_the_leader() {
    let zookeeper = ZooKeeper::start().await;
    let file = zookeeper.directory().join("zk");
    std::fs::write(&file, format!("zk://mesos:pass-word_1@{}/mesos\n", zookeeper.address())).unwrap();
    let zk = format!("file://{}", file.display());
    let leader = Plan::master(zookeeper.directory(), &zk, 1).start();
    let _agent = Plan::agent(zookeeper.directory(), &zookeeper.mesos()).start();
    active_agents(&leader, 1).await;
    let (status, flags) = leader.ask("GET", "/flags", &Value::Null);
    assert_eq!(
        (status, flags["flags"]["zk"].as_str()),
        (200, Some(zk.as_str())),
        "the password is not shown"
    );
    // A master without the password cannot take part in the election.
    let intruder = Plan::master(zookeeper.directory(), &zookeeper.mesos(), 1).start();
    until("it is refused by ZooKeeper", || async { intruder.log().contains("not authorized").then_some(()) })
        .await;
    assert!(master(&leader).metrics(soon()).await.unwrap().elected());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_master_without_zookeeper_leads_alone() {
    let directory = tempfile::tempdir().unwrap();
    let port = free_port();
    let pages = concat!("--webui_dir=", env!("CARGO_MANIFEST_DIR"), "/webui");
    let leader = Plan::standalone_master(directory.path(), port).with(pages).start();
    let _agent = Plan::agent(directory.path(), &format!("127.0.0.1:{port}")).start();
    active_agents(&leader, 1).await;
    let (status, script) = leader.ask("GET", "/master/state?jsonp=show", &Value::Null);
    let script = script.as_str().unwrap();
    assert!(status == 200 && script.starts_with("show({") && script.ends_with("});"), "{script}");
    let state = master(&leader).state(soon()).await.unwrap().leading().unwrap();
    assert_eq!((state.agents.len(), state.leader.unwrap().port), (1, port));
    assert!(leader.get("/").body.contains("stand-in"));
    let script = leader.get("/app/controllers.js");
    assert_eq!((script.status, script.header("content-type")), (200, Some("application/javascript")));
    assert_eq!(leader.get("/app/..%2f..%2fCargo.toml").status, 404);
}
