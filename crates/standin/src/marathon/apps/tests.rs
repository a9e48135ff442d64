use proptest::prelude::*;
use serde_json::json;

use super::*;
use crate::protocol::{AgentAvailability, KnownAgent};
use crate::task::{Health, State, Statuses};

fn change() -> Change {
    Change { deployment: "d".into(), version: "v".into(), force: false, partial: true, role: "*".into() }
}

fn definition(id: &str, instances: usize) -> Map<String, Value> {
    json!({ "id": id, "cmd": "sleep 1", "cpus": 0.5, "mem": 32, "instances": instances })
        .as_object()
        .unwrap()
        .clone()
}

fn agent(number: u8, availability: AgentAvailability) -> KnownAgent {
    KnownAgent {
        id: format!("S{number}"),
        hostname: format!("agent-{number}"),
        cpus: 2.0,
        mem: 1024.0,
        availability,
        attributes: BTreeMap::new(),
        ip: format!("10.0.0.{number}"),
        ports: vec![(31000, 31004)],
    }
}

/// The application `/a` with more fields.
fn with(instances: usize, more: Value) -> Map<String, Value> {
    definition("a", instances).into_iter().chain(more.as_object().unwrap().clone()).collect()
}

fn place(apps: &mut Apps, agents: &[KnownAgent]) {
    apps.place(agents, &Statuses::new(), 1.0, || uuid::Uuid::new_v4().to_string());
}

/// Places tasks after all existing ones have reported this state.
fn report(apps: &mut Apps, agents: &[KnownAgent], state: State, now: f64) {
    let statuses = apps.tasks().into_iter().map(|task| (task.id, Status { state, ..Status::default() }));
    apps.place(agents, &statuses.collect(), now, || uuid::Uuid::new_v4().to_string());
}

fn shown(apps: &Apps, id: &str) -> Value {
    apps.show(id, Embed::ALL).unwrap()
}

#[test]
fn tasks_are_spread_and_a_deployment_ends_when_all_run() {
    let mut apps = Apps::default();
    apps.create(definition("sleep", 2), &change()).unwrap();
    assert_eq!(apps.create(definition("/sleep", 1), &change()), Err(Refused::Exists("/sleep".into())));
    assert!(matches!(apps.update("/sleep", definition("x", 3), &change()), Err(Refused::Locked(_))));
    place(&mut apps, &[agent(1, AgentAvailability::Open), agent(2, AgentAvailability::Open)]);
    assert_eq!((shown(&apps, "/sleep")["tasksStaged"].as_u64(), apps.deployments.len()), (Some(2), 1));
    report(
        &mut apps,
        &[agent(1, AgentAvailability::Open), agent(2, AgentAvailability::Open)],
        State::Running,
        1.0,
    );
    assert_eq!(apps.deployments(), json!([]));
    let mut on: Vec<_> = apps.tasks().into_iter().map(|task| task.agent_id).collect();
    on.sort();
    assert_eq!(on, ["S1", "S2"]);
    assert_eq!(shown(&apps, "/sleep")["tasksRunning"], 2);
}

#[test]
fn tasks_run_where_their_constraints_allow() {
    let agents = ["", "gpu", "gpu"].into_iter().zip(1..).map(|(group, number)| {
        let attributes = [("group".to_owned(), group.to_owned())].into_iter().filter(|_| !group.is_empty());
        KnownAgent { attributes: attributes.collect(), ..agent(number, AgentAvailability::Open) }
    });
    let agents = agents.collect::<Vec<_>>();
    for (constraint, on) in [
        (json!(["group", "CLUSTER", "gpu"]), &["S2", "S2", "S3", "S3"][..]),
        (json!(["group", "IS", "cpu"]), &[]),
        (json!(["hostname", "UNIQUE"]), &["S1", "S2", "S3"]),
        (json!(["@hostname", "CLUSTER"]), &["S1", "S1", "S1", "S1"]),
        (json!(["group", "MAX_PER", "1"]), &["S2"]),
        (json!(["hostname", "GROUP_BY", "3"]), &["S1", "S1", "S2", "S3"]),
    ] {
        let mut apps = Apps::default();
        let mut wanted = definition("a", 4);
        wanted.insert("constraints".into(), json!([constraint]));
        apps.create(wanted, &change()).unwrap();
        place(&mut apps, &agents);
        let mut placed = apps.tasks().into_iter().map(|task| task.agent_id).collect::<Vec<_>>();
        placed.sort();
        assert_eq!(placed, on, "{constraint}");
    }
}

#[test]
fn tasks_stay_on_a_disconnected_agent_and_leave_a_draining_or_lost_one() {
    let mut apps = Apps::default();
    apps.create(definition("a", 1), &change()).unwrap();
    place(&mut apps, &[agent(1, AgentAvailability::Open)]);
    place(&mut apps, &[agent(1, AgentAvailability::Closed), agent(2, AgentAvailability::Open)]);
    assert_eq!(apps.tasks()[0].agent_id, "S1");
    place(&mut apps, &[agent(1, AgentAvailability::Draining), agent(2, AgentAvailability::Open)]);
    assert_eq!(apps.tasks()[0].agent_id, "S2");
    place(&mut apps, &[agent(3, AgentAvailability::Open)]);
    assert_eq!(apps.tasks()[0].agent_id, "S3");
}

#[test]
fn what_is_no_application_is_refused() {
    for definition in [
        json!({ "id": "UPPER", "cmd": "x" }),
        json!({ "cmd": "x" }),
        json!({ "id": "a" }),
        json!({ "id": "a", "cmd": "x", "instances": -1 }),
        json!({ "id": "a", "cmd": "x", "instances": 1.5 }),
        json!({ "id": "a", "cmd": "x", "cpus": "many" }),
        json!({ "id": "a", "cmd": "x", "args": ["x"] }),
        json!({ "id": "a", "cmd": "x", "role": "other" }),
        json!({ "id": "a", "cmd": "x", "env": { "A": 1 } }),
        json!({ "id": "a", "cmd": "x", "healthChecks": [{ "portIndex": 1 }] }),
        json!({ "id": "a", "cmd": "x", "healthChecks": [{ "protocol": "COMMAND" }] }),
    ] {
        let refused = Apps::default().create(definition.as_object().unwrap().clone(), &change()).unwrap_err();
        assert_eq!(refused.status(), 422, "{definition}");
    }
    assert_eq!(Apps::default().delete("/a", &change()).unwrap_err().status(), 404);
}

#[test]
fn what_only_the_real_programs_run_is_refused() {
    for more in [
        json!({ "container": { "type": "DOCKER", "docker": { "image": "nginx" } } }),
        json!({ "container": { "volumes": [{ "containerPath": "data", "persistent": { "size": 50 } }] } }),
        json!({ "fetch": [{ "uri": "https://example.org/a.tgz" }] }),
        json!({ "networks": [{ "mode": "container/bridge" }] }),
        json!({ "healthChecks": [{ "protocol": "MESOS_HTTPS" }] }),
    ] {
        let refused = Apps::default().create(with(1, more), &change()).unwrap_err();
        assert!(refused.status() == 422 && refused.to_string().contains("stand-in"), "{refused}");
    }
}

#[test]
fn a_shown_definition_can_be_posted_again_and_replaces_no_task() {
    let (mut apps, change) = (Apps::default(), Change { role: "apps".into(), force: true, ..change() });
    apps.create(definition("a", 1), &change).unwrap();
    place(&mut apps, &[agent(1, AgentAvailability::Open)]);
    let definition = shown(&apps, "/a");
    assert_eq!((definition["role"].as_str(), apps.tasks()[0].role()), (Some("apps"), "apps"));
    apps.update("/a", definition.as_object().unwrap().clone(), &change).unwrap();
    assert!(!apps.apps["/a"].tasks[0].outdated);
}

#[test]
fn a_failed_task_is_replaced_after_a_growing_delay() {
    let (mut apps, agents) = (Apps::default(), [agent(1, AgentAvailability::Open)]);
    apps.create(with(1, json!({ "backoffSeconds": 10, "backoffFactor": 2 })), &change()).unwrap();
    place(&mut apps, &agents);
    let first = apps.tasks()[0].id.clone();
    for (now, delay) in [(100.0, 10), (200.0, 20)] {
        report(&mut apps, &agents, State::Failed, now);
        let waits = &apps.queue(now)["queue"][0];
        assert_eq!(waits["delay"], json!({ "timeLeftSeconds": delay, "overdue": false }));
        assert!(apps.tasks().is_empty() && apps.is_delayed(now));
        assert_eq!(shown(&apps, "/a")["lastTaskFailure"]["taskId"] == first.as_str(), delay == 10);
        report(&mut apps, &agents, State::Staging, now + f64::from(delay));
        assert_eq!((apps.tasks().len(), apps.queue(now)), (1, json!({ "queue": [] })));
    }
}

#[test]
fn the_queue_names_the_first_reason_of_each_agent() {
    for (more, reason, waiting) in [
        (json!({ "cpus": 3, "mem": 9999 }), "InsufficientCpus", 2),
        (json!({ "mem": 1000 }), "InsufficientMemory", 1),
        (json!({ "ports": [0, 0, 0] }), "InsufficientPorts", 1),
        (json!({ "ports": [31002], "requirePorts": true }), "InsufficientPorts", 1),
        (json!({ "constraints": [["group", "IS", "gpu"]] }), "UnfulfilledConstraint", 2),
    ] {
        let mut apps = Apps::default();
        apps.create(with(2, more), &change()).unwrap();
        place(&mut apps, &[agent(1, AgentAvailability::Open)]);
        let item = &apps.queue(1.0)["queue"][0];
        let steps = item["processedOffersSummary"]["rejectSummaryLastOffers"].as_array().unwrap();
        let declined: Vec<_> = steps.iter().filter(|step| step["declined"] != 0).collect();
        assert_eq!(declined, [&json!({ "reason": reason, "declined": 1, "processed": 1 })]);
        assert_eq!(item["count"], waiting);
    }
}

#[test]
fn a_changed_command_replaces_a_task_when_the_new_one_is_healthy() {
    let (mut apps, agents) = (Apps::default(), [agent(1, AgentAvailability::Open)]);
    apps.create(definition("a", 1), &change()).unwrap();
    place(&mut apps, &agents);
    report(&mut apps, &agents, State::Running, 1.0);
    apps.update("/a", with(1, json!({ "cmd": "new" })), &change()).unwrap();
    place(&mut apps, &agents);
    let new = apps.tasks()[1].id.clone();
    for (first_success, tasks, deployments) in [(None, 2, 1), (Some(2.0), 1, 0)] {
        let health = vec![Health { first_success, ..Health::default() }];
        let status = Status { state: State::Running, health, ..Status::default() };
        apps.place(&agents, &[(new.clone(), status)].into(), 2.0, String::new);
        assert_eq!((apps.tasks().len(), apps.deployments.len()), (tasks, deployments));
    }
    assert_eq!((&apps.tasks()[0].id, shown(&apps, "/a")["tasksHealthy"].as_u64()), (&new, Some(1)));
}

#[test]
fn the_applications_of_an_earlier_image_keep_their_tasks() {
    let stored = json!({ "deployments": [], "apps": { "/a": {
        "definition": definition("a", 1), "instances": 1, "cpus": 0.5, "mem": 32.0, "version": "v",
        "tasks": [{ "id": "a.1", "agent_id": "S1", "host": "agent-1", "since": 1.0 }],
    } } });
    let mut apps: Apps = serde_json::from_value(stored).unwrap();
    place(&mut apps, &[agent(1, AgentAvailability::Open)]);
    assert_eq!(
        apps.tasks().iter().map(|task| (&*task.id, task.container())).collect::<Vec<_>>(),
        [("a.1", "1")]
    );
}

#[test]
fn applications_survive_being_written_down() {
    let mut apps = Apps::default();
    apps.create(definition("a", 3), &change()).unwrap();
    place(&mut apps, &[agent(1, AgentAvailability::Open)]);
    apps.unsaved = false;
    assert_eq!(serde_json::from_slice::<Apps>(&serde_json::to_vec(&apps).unwrap()).unwrap(), apps);
}

proptest! {
    #[test]
    fn no_agent_is_given_more_than_it_has(instances in proptest::collection::vec(0usize..8, 1..4), agents in 0u8..4) {
        let mut apps = Apps::default();
        for (number, instances) in instances.iter().enumerate() {
            apps.create(definition(&format!("a{number}"), *instances), &change()).unwrap();
        }
        let agents: Vec<_> = (0..agents).map(|number| agent(number, AgentAvailability::Open)).collect();
        place(&mut apps, &agents);
        for agent in &agents {
            let cpus: f64 = apps.tasks().iter().filter(|task| task.agent_id == agent.id).map(|task| task.cpus).sum();
            prop_assert!(cpus <= agent.cpus);
        }
        let wanted: usize = instances.iter().sum();
        prop_assert_eq!(apps.tasks().len(), wanted.min(agents.len() * 4));
        prop_assert!(!apps.place(&agents, &Statuses::new(), 1.0, String::new), "placing again changes nothing");
    }
}
