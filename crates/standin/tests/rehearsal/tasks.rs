//! Tasks as processes: their users, ports and health checks, their ends, and a restart of their agent.

use std::net::TcpListener;
use std::path::Path;

use rustix::process::{Pid, Signal, geteuid, kill_process, kill_process_group};
use serde_json::{Value, json};

use super::daemon::{Daemon, Plan, free_port};
use super::zookeeper::ZooKeeper;
use super::{active_agents, marathon_at, saved_id, soon, until};

/// Starts a master, an agent with one port, and Marathon with a role and a user.
async fn cluster(zookeeper: &ZooKeeper, port: u16) -> [Daemon; 3] {
    let leader = Plan::master(zookeeper.directory(), &zookeeper.mesos(), 1).start();
    let agent = Plan::agent(zookeeper.directory(), &zookeeper.mesos())
        .variable("MESOS_RESOURCES", &format!("cpus:2;mem:1024;ports:[{port}-{port}]"))
        .with(r#"--executor_environment_variables={"OF_AGENT":"yes"}"#)
        .start();
    active_agents(&leader, 1).await;
    let marathon = Plan::marathon(zookeeper.directory(), &zookeeper.address());
    let marathon = marathon.with("--mesos_role=apps").with("--mesos_user=nobody").start();
    until("Marathon leads", || async {
        (marathon_at(&marathon).ping(soon()).await.ok()? == mesos::Ping::Leading).then_some(())
    })
    .await;
    [leader, agent, marathon]
}

fn create(marathon: &Daemon, id: &str, command: &str, more: Value) {
    let mut app = json!({ "id": id, "cmd": command, "cpus": 0.1, "mem": 16, "portDefinitions": [] });
    app.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let (status, reply) = marathon.ask("POST", "/v2/apps", &app);
    assert_eq!(status, 201, "{reply}");
}

/// Waits until an application is in a state, and returns it.
async fn app_when(marathon: &Daemon, id: &str, what: &str, is: impl Fn(&Value) -> bool) -> Value {
    until(&format!("{id} {what}"), || async {
        Some(marathon.get(&format!("/v2/apps/{id}")).json()["app"].clone()).filter(&is)
    })
    .await
}

fn check(protocol: &str, command: &str) -> Value {
    json!({
        "protocol": protocol, "command": { "value": command }, "delaySeconds": 0, "intervalSeconds": 1,
        "gracePeriodSeconds": 0, "maxConsecutiveFailures": 2,
    })
}

/// Waits for the first line of a task's output. Returns its words and the sandbox.
async fn first_line(agent: &Daemon, task: &Value) -> (Vec<String>, String) {
    until("the task has written a line", || async {
        let state = agent.get("/state").json();
        let executors = state["frameworks"][0]["executors"].as_array()?;
        let sandbox =
            executors.iter().find(|executor| executor["id"] == task["id"])?["directory"].as_str()?;
        let output = std::fs::read_to_string(format!("{sandbox}/stdout")).ok()?;
        Some((output.split_once('\n')?.0.split(' ').map(str::to_owned).collect(), sandbox.to_owned()))
    })
    .await
}

fn runs(pid: &str) -> bool {
    std::fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|line| !line.is_empty())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_task_runs_as_its_user_outlives_its_agent_and_ends_with_its_application() {
    let zookeeper = ZooKeeper::start().await;
    let port = free_port();
    let [leader, agent, marathon] = cluster(&zookeeper, port).await;
    let configuration = &marathon.get("/v2/info").json()["marathon_config"];
    assert_eq!([&configuration["mesos_role"], &configuration["mesos_user"]], ["apps", "nobody"]);
    let command = "trap '' TERM; sleep 3600 & touch ready; \
                   echo $! $(id -un) $PWD $MESOS_SANDBOX $MESOS_TASK_ID $MARATHON_APP_ID $HOST $PORT0 $OWN $OF_AGENT; wait";
    let mut ready = check("COMMAND", "test -e ready");
    ready["gracePeriodSeconds"] = 300.into();
    let more = json!({ "ports": [0], "env": { "OWN": "own" }, "healthChecks": [ready], "taskKillGracePeriodSeconds": 1 });
    create(&marathon, "a", command, more);
    let app = app_when(&marathon, "a", "is healthy", |app| app["tasksHealthy"] == 1).await;
    let task = &app["tasks"][0];
    assert_eq!((&task["healthCheckResults"][0]["alive"], &app["deployments"]), (&json!(true), &json!([])));
    let listed = &leader.get("/tasks").json()["tasks"][0];
    assert_eq!((&listed["statuses"][0]["healthy"], &listed["role"]), (&json!(true), &json!("apps")));
    let (words, sandbox) = first_line(&agent, task).await;
    let (id, port) = (task["id"].as_str().unwrap(), port.to_string());
    assert_eq!(words[2..], [&sandbox, &sandbox, id, "/a", "127.0.0.1", &port, "own", "yes"]);
    assert!(!geteuid().is_root() || words[1] == "nobody", "{words:?}");

    let executors = agent.executors();
    let plan = agent.kill();
    // mesostack's service on agents reads this file, and kills the tasks of executors that are gone.
    let run = Path::new(&sandbox).strip_prefix(plan.work_dir()).unwrap();
    let pid =
        std::fs::read_to_string(plan.work_dir().join("meta").join(run).join("pids/forked.pid")).unwrap();
    assert_eq!(executors, [Pid::from_raw(pid.parse().unwrap()).unwrap()]);
    let agent = plan.start();
    saved_id(&agent).await;
    assert_eq!((first_line(&agent, task).await.0, agent.executors()), (words.clone(), executors));
    assert!(runs(&words[0]));

    assert_eq!(marathon.ask("DELETE", "/v2/apps/a", &Value::Null).0, 200);
    until("its processes have ended", || async {
        let ended = &agent.get("/state").json()["frameworks"][0]["completed_executors"][0];
        (ended["completed_tasks"][0]["state"] == "TASK_KILLED" && !runs(&words[0])).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_task_that_fails_or_is_unhealthy_is_replaced() {
    let zookeeper = ZooKeeper::start().await;
    let port = free_port();
    let [leader, agent, marathon] = cluster(&zookeeper, port).await;

    create(&marathon, "orphan", "echo $$; exec sleep 60", json!({}));
    let app = app_when(&marathon, "orphan", "runs", |app| app["tasksRunning"] == 1).await;
    let group = first_line(&agent, &app["tasks"][0]).await.0[0].parse().unwrap();
    kill_process(agent.executors()[0], Signal::KILL).unwrap();
    kill_process_group(Pid::from_raw(group).unwrap(), Signal::KILL).unwrap();

    // The test listens on the task's port, and the master stands for its web server.
    let listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let http = |protocol: &str, path: &str| {
        let mut check = check(protocol, "");
        (check["port"], check["path"]) = (leader.address().port.into(), path.into());
        check
    };
    let checks = [http("MESOS_HTTP", "/health"), check("TCP", "")];
    create(&marathon, "web", "sleep 3600", json!({ "ports": [0], "healthChecks": checks }));
    create(&marathon, "missing", "sleep 3600", json!({ "healthChecks": [http("HTTP", "/nosuch")] }));
    create(&marathon, "exits", "exit 7", json!({}));
    create(&marathon, "stranger", "sleep 3600", json!({ "user": "nosuch" }));
    app_when(&marathon, "web", "is healthy", |app| app["tasksHealthy"] == 1).await;
    drop(listener);

    let mut failures = vec![
        ("orphan", "TASK_FAILED", "Executor terminated"),
        ("exits", "TASK_FAILED", "Command exited with status 7"),
        ("missing", "TASK_KILLED", "404 Not Found"),
        ("web", "TASK_KILLED", "Task was killed since health check failed. Reason: Connection refused"),
    ];
    failures.extend(geteuid().is_root().then_some(("stranger", "TASK_FAILED", "No such user 'nosuch'")));
    for (id, state, message) in failures {
        let app = app_when(&marathon, id, "has failed", |app| app["lastTaskFailure"].is_object()).await;
        let failure = &app["lastTaskFailure"];
        assert!(
            failure["state"] == state && failure["message"].as_str().unwrap().contains(message),
            "{failure}"
        );
        app_when(&marathon, id, "has had another task", |app| {
            let latest = app["tasks"].get(0).map_or(&app["lastTaskFailure"]["taskId"], |task| &task["id"]);
            *latest != failure["taskId"]
        })
        .await;
    }
    let listed = marathon.get("/v2/apps?embed=apps.tasks&embed=apps.lastTaskFailure&id=exits").json();
    assert_eq!(listed["apps"][0]["lastTaskFailure"]["appId"], "/exits");
    assert_eq!(marathon.ask("POST", "/v2/pods", &json!({ "id": "/pod" })).0, 422);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn several_applications_change_together_or_not_at_all() {
    let zookeeper = ZooKeeper::start().await;
    let [leader, _agent, marathon] = cluster(&zookeeper, free_port()).await;
    for id in ["a", "b"] {
        create(&marathon, id, "sleep 3600", json!({ "instances": 0 }));
    }
    let client = marathon_at(&marathon);
    assert_eq!(client.role(soon()).await.unwrap().as_deref(), Some("apps"));
    for (role, mem) in [("other", 16.0), ("apps", 32.0)] {
        let updates = [json!({ "id": "/a", "mem": 32 }), json!({ "id": "/b", "role": role })];
        assert_eq!(client.update_apps(&updates, soon()).await.is_ok(), role == "apps");
        assert_eq!(client.apps(soon()).await.unwrap()[0]["mem"].as_f64(), Some(mem));
    }
    // A cluster of stand-ins counts as checked for persistent volumes.
    assert_eq!(client.local_volumes(soon()).await.unwrap(), []);
    let agents = super::master(&leader).agent_volumes(soon()).await.unwrap().leading().unwrap();
    assert_eq!(agents[0].volumes, [] as [String; 0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_event_stream_tells_of_deployments_states_and_health() {
    let zookeeper = ZooKeeper::start().await;
    let [_leader, _agent, marathon] = cluster(&zookeeper, free_port()).await;
    let describe = |event: Value| match event["eventType"].as_str().unwrap() {
        "deployment_info" => event["plan"]["steps"][0]["actions"][0].to_string(),
        "status_update_event" => format!("{} {}", event["appId"], event["taskStatus"]),
        "health_status_changed_event" => format!("{} alive: {}", event["appId"], event["alive"]),
        other => other.to_owned(),
    };
    let mut all = marathon.events("/v2/events").map(describe);
    let mut chosen =
        marathon.events("/v2/events?event_type=other&event_type=health_status_changed_event").map(describe);

    create(&marathon, "a", "sleep 600", json!({ "healthChecks": [check("COMMAND", "true")] }));
    let healthy = r#""/a" alive: true"#;
    let start = Vec::from_iter(all.by_ref().take(6));
    let scale = r#"{"action":"ScaleApplication","app":"/a"}"#;
    assert_eq!(
        start,
        [
            "event_stream_attached",
            scale,
            "group_change_success",
            r#""/a" "TASK_STAGING""#,
            r#""/a" "TASK_RUNNING""#,
            healthy
        ]
    );
    assert_eq!(chosen.next().unwrap(), healthy);

    assert_eq!(marathon.ask("DELETE", "/v2/apps/a", &Value::Null).0, 200);
    let end = Vec::from_iter(all.by_ref().take(3));
    assert_eq!(
        end,
        [r#"{"action":"StopApplication","app":"/a"}"#, "group_change_success", r#""/a" "TASK_KILLED""#]
    );

    create(&marathon, "b", "exit 1", json!({}));
    assert!(all.any(|event| event == r#""/b" "TASK_FAILED""#));
}
