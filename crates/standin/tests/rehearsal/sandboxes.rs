//! A task's sandbox on its agent, and the effect of a framework that never answers offers.

use serde_json::{Value, json};

use super::daemon::{Daemon, Plan};
use super::zookeeper::ZooKeeper;
use super::{active_agents, facts, marathon_at, soon, until};

fn tasks_of(marathon: &Daemon, app: &str) -> Vec<Value> {
    let (_, shown) = marathon.ask("GET", &format!("/v2/apps/{app}"), &Value::Null);
    shown["app"]["tasks"].as_array().cloned().unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_task_has_a_sandbox_and_needs_an_offer_to_start() {
    let zookeeper = ZooKeeper::start().await;
    let leader = Plan::master(zookeeper.directory(), &zookeeper.mesos(), 1).start();
    let agent = Plan::agent(zookeeper.directory(), &zookeeper.mesos()).start();
    active_agents(&leader, 1).await;
    let marathon = Plan::marathon(zookeeper.directory(), &zookeeper.address()).start();
    until("Marathon leads", || async {
        (marathon_at(&marathon).ping(soon()).await.ok()? == mesos::Ping::Leading).then_some(())
    })
    .await;
    let app = |id: &str| json!({ "id": id, "cmd": "echo hello; sleep 3600", "cpus": 0.1, "mem": 16 });
    assert_eq!(marathon.ask("POST", "/v2/apps", &app("web")).0, 201);
    let executor = until("the agent has the task", || async {
        let state = agent.get("/slave(1)/state").json();
        let executor = state["frameworks"][0]["executors"][0].clone();
        let output = std::fs::read_to_string(format!("{}/stdout", executor["directory"].as_str()?)).ok()?;
        (executor["tasks"][0]["state"] == "TASK_RUNNING" && !output.is_empty()).then_some(executor)
    })
    .await;
    assert_eq!(executor["id"], tasks_of(&marathon, "web")[0]["id"]);
    facts::agent(&agent);
    facts::has(&leader.get("/slaves").json()["slaves"], &facts::LISTED_AGENT);

    // The requests of the web interface, from the sandbox to the text of a file.
    let directory = executor["directory"].as_str().unwrap();
    let files = agent.get(&format!("/files/browse?path={directory}")).json();
    facts::has(&files, &["path", "size", "mode", "mtime", "nlink", "uid", "gid"]);
    let paths: Vec<_> = files.as_array().unwrap().iter().filter_map(|file| file["path"].as_str()).collect();
    assert_eq!(paths, [format!("{directory}/stderr"), format!("{directory}/stdout")]);
    let part = agent.get(&format!("/files/read?path={directory}/stdout&offset=0&length=50000")).json();
    assert_eq!(part["data"], "hello\n");
    let executor = &directory[directory.find("/frameworks/").unwrap()..directory.find("/runs/").unwrap()];
    assert_eq!(agent.get(&format!("/files/read?path={executor}/runs/latest/stdout&offset=0")).json(), part);
    let whole = agent.get(&format!("/files/download?path={directory}/stdout"));
    assert!(whole.body.starts_with(part["data"].as_str().unwrap()));
    assert!(whole.header("content-disposition").unwrap().contains("stdout"));
    for (path, status) in
        [("/etc/hosts", 404), ("", 400), (&*format!("{directory}/../../../../../../../.."), 404)]
    {
        assert_eq!(agent.get(&format!("/files/read?path={path}&offset=0")).status, status, "{path}");
    }

    // All offers go to a framework that never answers: running tasks continue, and no new one starts.
    let pid = [("Libprocess-From", "scheduler-1@192.0.2.1:40000")];
    let register = |path: &str, headers: &[(&str, &str)]| leader.request("POST", path, headers, "").status;
    assert_eq!(
        register("/master/mesos.internal.RegisterFrameworkMessage", &[]),
        404,
        "a request is no message"
    );
    assert_eq!(register("/master/mesos.internal.RegisterFrameworkMessage", &pid), 202);
    assert_eq!(marathon.ask("POST", "/v2/apps", &app("late")).0, 201);
    tokio::time::sleep(std::time::Duration::from_secs(4)).await;
    assert_eq!((tasks_of(&marathon, "web").len(), tasks_of(&marathon, "late").len()), (1, 0));
    let frameworks = leader.get("/frameworks").json();
    let connected =
        frameworks["frameworks"].as_array().unwrap().iter().filter(|known| known["connected"] == true);
    assert_eq!(connected.count(), 2);
}
