//! Whole verifications of a scripted cluster, on simulated time.

use std::{collections::BTreeMap, path::Path, sync::Mutex};

use hyper::{Response, body::Bytes};
use serde_json::{Value, json};

use super::*;
use crate::scripted_http::scripted;

/// Port of every task.
const TASK_PORT: u16 = 31000;
/// Time in which a reservation goes after its application.
const UNRESERVE_TIME: Duration = Duration::from_secs(7);

/// A cluster on which every probe does at once what it should.
#[derive(Default)]
struct Cluster {
    agents: Vec<Value>,
    /// Applications and pods, by id.
    definitions: BTreeMap<String, Value>,
    /// Ids of all that were created.
    created: Vec<String>,
    /// Ids of the applications with a reservation, each with the time at which that goes.
    reservations: BTreeMap<String, Option<Instant>>,
    launches_nothing: bool,
    keeps_reservations: bool,
}

impl Cluster {
    fn answer(&mut self, port: u16, request: &hyper::Request<Bytes>) -> Option<Value> {
        let path = request.uri().path();
        let names = self.created.iter().map(|id| &id[1..]);
        if port == 80 {
            let host = request.headers()["host"].to_str().unwrap();
            let routed = self.definitions.values().filter(|one| one["labels"]["HAPROXY_0_VHOST"] == host);
            return routed
                .filter(|one| one["labels"]["HAPROXY_GROUP"] == "served")
                .map(|one| one["id"].clone())
                .next();
        }
        if port == TASK_PORT {
            assert!(!request.headers().contains_key("authorization"), "a task gets the password");
            return Some(json!(names.collect::<Vec<_>>()));
        }
        if let Some(id) = path.strip_prefix("/v2/apps").or(path.strip_prefix("/v2/pods")) {
            return self.answer_for_definition(id.trim_end_matches("::status"), request);
        }
        Some(match path.rsplit('/').next()? {
            "deployments" => json!([]),
            "queue" => json!({ "queue": [] }),
            "slaves" => {
                self.reservations.retain(|_, end| end.is_none_or(|end| Instant::now() < end));
                let labels =
                    self.reservations.keys().map(|id| json!({ "key": "marathon_task_id", "value": id[1..] }));
                let resource =
                    json!({ "reservations": [{ "labels": { "labels": labels.collect::<Vec<_>>() } }] });
                self.agents[0]["reserved_resources_full"] = json!({ "marathon": [resource] });
                json!({ "slaves": self.agents })
            }
            "state" => {
                let executor = |id: &String| json!({ "id": format!("{}.1", &id[1..]), "directory": id });
                json!({ "frameworks": [{ "executors": self.definitions.keys().map(executor).collect::<Vec<_>>() }] })
            }
            "read" => {
                let lines = names.map(|name| {
                    format!("{name} user nobody\n{name} listens\n{name} takes\n{name} is kept\n{name} resolves to 172.16.0.100\n")
                });
                json!({ "data": lines.collect::<String>() })
            }
            "statistics" => {
                let usage = |name| json!({ "executor_id": format!("{name}.1"), "statistics": { "cpus_nr_throttled": 9 } });
                names.map(usage).collect()
            }
            other => panic!("{other}"),
        })
    }

    fn answer_for_definition(&mut self, id: &str, request: &hyper::Request<Bytes>) -> Option<Value> {
        match (request.method().as_str(), id) {
            ("POST", _) => {
                let definition: Value = serde_json::from_slice(request.body()).unwrap();
                let id = definition["id"].as_str().unwrap().to_owned();
                if definition["container"]["volumes"].is_array() {
                    self.reservations.insert(id.clone(), None);
                }
                self.created.push(id.clone());
                self.definitions.insert(id, definition);
                Some(json!({}))
            }
            ("DELETE", _) => {
                if let Some(end) = self.reservations.get_mut(id).filter(|_| !self.keeps_reservations) {
                    end.get_or_insert(Instant::now() + UNRESERVE_TIME);
                }
                self.definitions.remove(id)
            }
            (_, "") => Some(json!({ "apps": self.definitions.values().collect::<Vec<_>>() })),
            (_, "/") => Some(json!([])),
            _ if self.launches_nothing => Some(json!({ "app": self.definitions.get(id)? })),
            _ => {
                let mut app = self.definitions.get(id)?.clone();
                app["tasks"] = json!([{ "state": "TASK_RUNNING", "ports": [TASK_PORT], "healthCheckResults": [{ "alive": true }] }]);
                if id.ends_with("memory-limit") {
                    app["lastTaskFailure"] = json!({ "message": "Memory limit exceeded: Requested: 64MB" });
                }
                let healthy = json!({ "reason": "health-reported-by-mesos", "value": "true" });
                let container = json!({ "status": "TASK_RUNNING", "conditions": [healthy] });
                Some(json!({ "app": app, "instances": [{ "containers": [container] }] }))
            }
        }
    }
}

fn spec(more: &str) -> Spec {
    let text = format!("cloud.zone = \"zone\"\naccess.allow = [\"192.0.2.1/32\"]\n{more}");
    Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap().0
}

/// Returns a cluster with the agents of a file. Those with higher numbers have more memory.
fn cluster_of(spec: &Spec) -> Cluster {
    let agents = spec.agents().into_iter().map(|node| {
        let resources = json!({ "cpus": 1, "mem": 1000 + node.number });
        json!({ "hostname": node.name(), "pid": format!("slave(1)@{}:5051", node.address), "active": true, "resources": resources })
    });
    Cluster { agents: agents.collect(), ..Cluster::default() }
}

/// Verifies with a deadline of three minutes, and stops after `stop_after`.
async fn run(spec: &Spec, cluster: Cluster, stop_after: Duration) -> (Report, Cluster) {
    let cluster = Arc::new(Mutex::new(cluster));
    let shared = Arc::clone(&cluster);
    let connect = scripted(move |port, request| match shared.lock().unwrap().answer(port, &request) {
        Some(body) => Response::new(body.to_string()),
        None => Response::builder().status(404).body(String::new()).unwrap(),
    });
    let stop = CancellationToken::new();
    let stopper = stop.clone();
    tokio::spawn(async move {
        tokio::time::sleep(stop_after).await;
        stopper.cancel();
    });
    let deadline = Instant::now() + Duration::from_secs(180);
    let request =
        VerifyRequest { spec, agents: &spec.agents(), every_agent: false, image: DEFAULT_IMAGE, deadline };
    let report = verify(connect, request, &stop).await.unwrap();
    (report, std::mem::take(&mut *cluster.lock().unwrap()))
}

const NEVER: Duration = Duration::from_secs(3600);

fn with_outcome(report: &Report, outcome: CheckOutcome) -> Vec<String> {
    let checks = report.checks.iter().filter(|check| check.outcome == outcome);
    checks.map(|check| format!("{} {}", check.node, check.name)).collect()
}

#[tokio::test(start_paused = true)]
async fn all_promises_are_checked_and_the_reservation_is_gone_at_the_end() {
    let spec = spec("cluster.agents = 1\n[tasks]");
    let (report, cluster) = run(&spec, cluster_of(&spec), NEVER).await;
    assert!(report.passed, "{report:#?}");
    assert_eq!((with_outcome(&report, CheckOutcome::Passed).len(), report.checks.len()), (12, 12));
    assert_eq!((cluster.created.len(), cluster.definitions.len(), cluster.reservations.len()), (8, 0, 0));
}

#[tokio::test(start_paused = true)]
async fn an_ingress_has_to_serve_the_web_servers_route_and_its_name() {
    for (lines, failed) in [
        ("ingress.groups = ['served']", [].as_slice()),
        ("", &["agent-1 route"]),
        ("ingress.groups = ['served']\ncluster.first_agent = 101", &["agent-1 name"]),
    ] {
        let spec = spec(&format!("cluster.agents = 1\ningress.allow = ['0.0.0.0/0']\n{lines}"));
        let (report, _) = run(&spec, cluster_of(&spec), NEVER).await;
        assert_eq!(with_outcome(&report, CheckOutcome::Failed), failed, "{report:#?}");
        assert_eq!(with_outcome(&report, CheckOutcome::Passed).len(), 6 - failed.len());
    }
}

#[tokio::test(start_paused = true)]
async fn probes_of_a_killed_run_are_removed_and_applications_of_users_stay() {
    let spec = spec("cluster.agents = 1");
    let mut cluster = cluster_of(&spec);
    let label = json!({ "MESOSTACK_VERIFY": "true" });
    let earlier = "/mesostack-verify-0a0a0a-agent-1-volume";
    for (id, labels) in [(earlier, &label), ("/copy", &label), ("/mesostack-verify-mine", &json!({}))] {
        cluster.definitions.insert(id.to_owned(), json!({ "id": id, "labels": labels }));
    }
    cluster.reservations = [(earlier.to_owned(), None), ("/db".to_owned(), None)].into();
    let (report, cluster) = run(&spec, cluster, NEVER).await;
    assert_eq!((report.passed, report.removed), (true, vec![earlier.to_owned()]));
    assert_eq!(cluster.definitions.keys().collect::<Vec<_>>(), ["/copy", "/mesostack-verify-mine"]);
    assert_eq!(cluster.reservations.keys().collect::<Vec<_>>(), ["/db"]);
}

#[tokio::test(start_paused = true)]
async fn an_interruption_removes_everything_without_waiting_for_the_deadline() {
    let spec = spec("[tasks]");
    let began = Instant::now();
    let cluster = Cluster { launches_nothing: true, ..cluster_of(&spec) };
    let (report, cluster) = run(&spec, cluster, Duration::from_secs(5)).await;
    assert!(!cluster.created.is_empty());
    assert_eq!((report.left.len(), cluster.definitions.len(), cluster.reservations.len()), (0, 0, 0));
    assert!(began.elapsed() < Duration::from_secs(15));
}

#[tokio::test(start_paused = true)]
async fn checks_fail_at_the_deadline_and_those_that_need_their_task_are_not_checked() {
    let spec = spec("cluster.agents = 1");
    let (report, cluster) = run(&spec, Cluster { launches_nothing: true, ..cluster_of(&spec) }, NEVER).await;
    assert!(!report.passed && cluster.definitions.is_empty());
    assert_eq!(with_outcome(&report, CheckOutcome::Failed), ["agent-1 task", "agent-1 pod"]);
    assert_eq!(with_outcome(&report, CheckOutcome::NotChecked), ["agent-1 health check", "agent-1 log"]);
}

#[tokio::test(start_paused = true)]
async fn a_reservation_that_stays_is_named_and_fails_the_run() {
    let spec = spec("cluster.agents = 1\n[tasks]");
    let (report, _) = run(&spec, Cluster { keeps_reservations: true, ..cluster_of(&spec) }, NEVER).await;
    assert!(!report.passed && with_outcome(&report, CheckOutcome::Failed).is_empty());
    assert!(
        matches!(report.left.as_slice(), [left] if left.ends_with("-volume on agent-1")),
        "{:?}",
        report.left
    );
}

#[tokio::test(start_paused = true)]
async fn what_stand_ins_cannot_run_is_not_sent_and_does_not_pass() {
    let spec = spec("image.packages = \"standin\"\ncluster.agents = 1\n[tasks]");
    let (report, cluster) = run(&spec, cluster_of(&spec), NEVER).await;
    let passed = ["agent-1 task", "agent-1 health check", "agent-1 log", "agent-1 user"];
    assert_eq!(with_outcome(&report, CheckOutcome::Passed), passed);
    assert_eq!((with_outcome(&report, CheckOutcome::NotChecked).len(), cluster.created.len()), (8, 1));
}

#[tokio::test(start_paused = true)]
async fn each_group_gets_all_checks_once_and_one_without_an_active_agent_fails() {
    let groups = "[[cluster.group]]\nname = \"a\"\nagents = 2\n[[cluster.group]]\nname = \"b\"\nagents = 1";
    let spec = spec(&format!("[cluster]\nagents = 7\n{groups}"));
    let mut cluster = cluster_of(&spec);
    cluster.agents[8]["deactivated"] = json!(true);
    cluster.agents[9]["active"] = json!(false);
    let (report, _) = run(&spec, cluster, NEVER).await;
    let passed = with_outcome(&report, CheckOutcome::Passed);
    let nodes = |check| passed.iter().filter_map(|text| text.strip_suffix(check)).collect::<Vec<_>>();
    assert_eq!(nodes(" pod"), ["agent-7", "agent-8"]);
    assert_eq!(nodes(" task"), ["agent-3", "agent-4", "agent-5", "agent-6", "agent-7", "agent-8"]);
    assert_eq!(with_outcome(&report, CheckOutcome::Failed), ["agent-10 task"]);
}
