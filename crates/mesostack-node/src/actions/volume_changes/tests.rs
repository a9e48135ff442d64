//! The plans of changes, from the answers of a gateway.

use std::time::Duration;

use hyper::Response;
use jiff::Timestamp;
use proptest::prelude::*;
use serde_json::{Value, json};
use tokio::time::{Instant, advance};

use super::{
    plan::{Wish, plan},
    read_reports,
    report::{Patience, Phase, VolumeReport},
};
use crate::{placement::SharedRules, scripted_http::scripted, ssh::clients::Gateway, tests::with_sections};

const MEGABYTE: u64 = 1024 * 1024;

/// A cluster with the application /db, which has 100 MB of memory, the port 31000, and a volume of 50 MB with 20 MB of data.
#[derive(Clone)]
struct Cluster {
    /// The memory that each agent has beside that of /db. The last agent is in the group `burst`.
    free: Vec<u32>,
    /// The number of the agent of each instance.
    instances: Vec<usize>,
    /// Further fields of each volume in the survey.
    volume: Value,
    waiting: Value,
    rules: SharedRules,
    limit: Option<u32>,
    changes_volumes: bool,
}

fn definition(memory: u32, size: u32, instances: usize) -> Value {
    json!({
        "id": "/db", "role": "apps", "cpus": 0.1, "mem": memory, "instances": instances,
        "requirePorts": instances == 1, "portDefinitions": [{ "port": 31000 }],
        "container": { "volumes": [{ "containerPath": "data", "persistent": { "type": "root", "size": size } }] },
    })
}

fn with_field(mut definition: Value, name: &str, value: Value) -> Value {
    definition[name] = value;
    definition
}

impl Cluster {
    fn new(free: &[u32], instances: &[usize]) -> Self {
        Self {
            free: free.to_vec(),
            instances: instances.to_vec(),
            volume: json!({}),
            waiting: json!([]),
            rules: SharedRules::default(),
            limit: None,
            changes_volumes: true,
        }
    }

    fn agent(&self, number: usize) -> Value {
        let own = self.instances.iter().filter(|agent| **agent == number).count() as u32;
        let attributes = if number == self.free.len() { json!({ "group": "burst" }) } else { json!({}) };
        json!({
            "id": format!("S{number}"), "hostname": format!("a{number}"), "pid": format!("slave(1)@10.0.0.{number}:5051"),
            "active": true, "attributes": attributes,
            "resources": { "cpus": 9, "mem": self.free[number - 1] + 100 * own, "disk": 1000 + number, "ports": "[31000-32000]" },
            "used_resources": { "mem": 100 * own, "disk": 50 * own, "ports": if own > 0 { "[31000-31000]" } else { "[]" } },
        })
    }

    fn survey(&self) -> Value {
        let instances = self.instances.iter().enumerate().map(|(position, agent)| {
            let mut volume = json!({
                "id": format!("db#data#{position}"), "name": "data", "size": 50, "exists": true,
                "bytes": 20 * MEGABYTE, "is_being_restored": false,
            });
            volume.as_object_mut().unwrap().extend(self.volume.as_object().unwrap().clone());
            json!({ "agent": format!("a{agent}"), "volumes": [volume] })
        });
        json!({ "done": {
            "kind": "application", "version": "1", "instances": Vec::from_iter(instances),
            "waiting": self.waiting, "placement": self.rules, "roles": ["apps"],
        } })
    }

    fn page(&self, path: &str) -> Option<Value> {
        let quota =
            json!({ "limit": { "mem": self.limit }, "consumed": { "mem": 100 * self.instances.len() } });
        Some(match path {
            "/slaves" => {
                json!({ "slaves": Vec::from_iter((1..=self.free.len()).map(|number| self.agent(number))) })
            }
            "/roles" => {
                json!({ "roles": Vec::from_iter(self.limit.map(|_| json!({ "name": "apps", "quota": quota }))) })
            }
            "/v2/apps/db" => json!({ "app": definition(100, 50, self.instances.len()) }),
            "/mesostack/version" => json!({ "version": 1, "changes_volumes": self.changes_volumes }),
            "/mesostack/volumes/db" if self.changes_volumes => self.survey(),
            _ => return None,
        })
    }

    fn gateway(&self) -> Gateway {
        let cluster = self.clone();
        Gateway::new(scripted(move |_, request| match cluster.page(request.uri().path()) {
            Some(page) => Response::new(page.to_string()),
            None => Response::builder().status(500).body(String::new()).unwrap(),
        }))
    }

    /// Returns the next agent of each volume, or the refusal.
    async fn decides(&self, wish: Wish<'_>, leaving: &[String]) -> String {
        match plan(&self.gateway(), &[wish], leaving).await.pop() {
            None => "an update".to_owned(),
            Some(Ok(plan)) => {
                Vec::from_iter(plan.volumes.iter().map(|one| one.to.as_deref().unwrap_or("-"))).join(" ")
            }
            Some(Err(refusal)) => refusal.reason.to_string(),
        }
    }

    async fn deploys(&self, next: Value) -> String {
        self.decides(Wish { id: "/db", next: Some(&next), may_update: false }, &[]).await
    }

    async fn removes(&self, agents: &[&str]) -> String {
        let leaving = Vec::from_iter(agents.iter().map(|agent| (*agent).to_owned()));
        self.decides(Wish { id: "/db", next: None, may_update: false }, &leaving).await
    }
}

#[track_caller]
fn assert_has(text: &str, words: &str) {
    assert!(text.contains(words), "{text}");
}

#[tokio::test(start_paused = true)]
async fn an_instance_stays_while_its_own_room_and_its_own_port_suffice() {
    let cluster = Cluster::new(&[50, 500, 0], &[1]);
    assert_eq!(cluster.deploys(definition(150, 1001, 1)).await, "a1");
    assert_eq!(cluster.deploys(definition(151, 50, 1)).await, "a2");
    assert_eq!(cluster.deploys(definition(100, 1002, 1)).await, "a2");
    assert_has(&cluster.deploys(definition(501, 50, 1)).await, "has room for it");
}

#[tokio::test(start_paused = true)]
async fn the_plan_refuses_a_role_that_a_new_reservation_cannot_have() {
    let next = with_field(definition(150, 50, 1), "role", json!("earlier"));
    assert_has(&Cluster::new(&[500], &[1]).deploys(next).await, "no new reservation the role earlier");
}

#[tokio::test(start_paused = true)]
async fn only_the_instances_that_have_to_move_do() {
    let unique = with_field(definition(100, 50, 3), "constraints", json!([["hostname", "UNIQUE"]]));
    assert_eq!(Cluster::new(&[500, 500, 500], &[3, 3, 1]).deploys(unique).await, "a3 a2 a1");
    assert_eq!(Cluster::new(&[500, 500, 500], &[1, 3]).removes(&["a3", "a2"]).await, "a1 a1");
}

#[tokio::test(start_paused = true)]
async fn marathon_updates_a_definition_whose_agents_meet_its_new_constraints() {
    let cluster = Cluster::new(&[0, 500], &[1]);
    for (host, expected) in [("a1|a2", "an update"), ("a2", "a2")] {
        let next = with_field(definition(100, 50, 1), "constraints", json!([["hostname", "LIKE", host]]));
        assert_eq!(
            cluster.decides(Wish { id: "/db", next: Some(&next), may_update: true }, &[]).await,
            expected
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_volume_may_stay_on_a_root_disk_and_moves_only_to_a_data_disk() {
    let file = with_sections(
        "[cluster]\nagent_data_disk = '4GB'\n[[cluster.group]]\nname = 'burst'\nagents = 1\ndata_disk = 'none'\n[tasks]",
    );
    let on = |agent| Cluster { rules: SharedRules::of(&file), ..Cluster::new(&[500, 500], &[agent]) };
    assert_eq!(on(2).deploys(definition(200, 50, 1)).await, "a2");
    assert_eq!(on(2).removes(&["a2"]).await, "a1");
    assert_has(&on(1).removes(&["a1"]).await, "has room for it");
}

#[tokio::test(start_paused = true)]
async fn an_application_does_not_stop_if_a_waiting_one_would_take_its_room() {
    let waiting =
        |memory| json!([{ "kind": "application", "needs": { "role": "apps", "mem": memory }, "count": 1 }]);
    let beside = |memory| Cluster { waiting: waiting(memory), ..Cluster::new(&[50], &[1]) };
    assert_has(&beside(120).deploys(definition(110, 50, 1)).await, "another application waits");
    for harmless in [40, 151] {
        assert_eq!(beside(harmless).deploys(definition(110, 50, 1)).await, "a1");
    }
}

#[tokio::test(start_paused = true)]
async fn the_present_reservation_does_not_count_for_the_quota() {
    let cluster = Cluster { limit: Some(150), ..Cluster::new(&[500], &[1]) };
    assert_eq!(cluster.deploys(definition(150, 50, 1)).await, "a1");
    assert_has(&cluster.deploys(definition(151, 50, 1)).await, "quota");
}

#[tokio::test(start_paused = true)]
async fn data_that_could_be_lost_or_mixed_up_refuses_the_change() {
    let with = |volume| Cluster { volume, ..Cluster::new(&[500], &[1]) };
    assert_eq!(with(json!({})).deploys(definition(100, 20, 1)).await, "a1");
    assert_eq!(with(json!({ "bytes": null })).deploys(definition(100, 51, 1)).await, "a1");
    for (volume, size, words) in [
        (json!({}), 19, "has 20 MB of data, which is more than its new size of 19 MB"),
        (json!({ "bytes": null }), 49, "has not counted the files"),
        (json!({ "exists": false }), 50, "has no folder"),
        (json!({ "is_being_restored": true }), 50, "a restore"),
    ] {
        assert_has(&with(volume).deploys(definition(100, size, 1)).await, words);
    }
    let two = Cluster::new(&[500], &[1, 1]);
    assert_has(&two.deploys(definition(200, 50, 1)).await, "would choose any 1");
    assert_eq!(two.deploys(definition(200, 50, 0)).await, "a1 a1");
    let mut on_other_disk = definition(100, 50, 2);
    on_other_disk["container"]["volumes"][0]["persistent"]["type"] = "mount".into();
    assert_has(&two.deploys(on_other_disk).await, "the type `root`");
    assert_eq!(two.deploys(with_field(definition(9000, 50, 1), "container", json!({}))).await, "- -");
}

#[tokio::test(start_paused = true)]
async fn masters_of_an_earlier_release_have_no_changes_and_make_none() {
    let cluster = Cluster { changes_volumes: false, ..Cluster::new(&[500], &[1]) };
    assert_has(&cluster.deploys(definition(200, 50, 1)).await, "earlier release");
    let deadline = Instant::now() + Duration::from_secs(5);
    assert_eq!(read_reports(&cluster.gateway().marathon, deadline).await.unwrap(), []);
    assert!(read_reports(&Cluster::new(&[], &[]).gateway().marathon, deadline).await.is_err());
}

fn report(phase: &str, note: &str) -> VolumeReport {
    let fields = json!({
        "id": "/db", "kind": "pod", "run": "1", "phase": phase, "since": 1000, "note": note, "instances": 1, "volumes": [],
    });
    serde_json::from_value(fields).unwrap()
}

#[tokio::test(start_paused = true)]
async fn only_progress_renews_the_deadline_of_a_client() {
    let mut patience = Patience::default();
    let mut deadline = patience.after(&report("copying", "1 MB"));
    for (phase, note, is_progress) in [
        ("copying", "1 MB", false),
        ("copying", "2 MB", true),
        ("reserving", "", true),
        ("stopping", "again", false),
        ("reserving", "again", false),
        ("filling", "", true),
    ] {
        advance(Duration::from_secs(1)).await;
        let before = std::mem::replace(&mut deadline, patience.after(&report(phase, note)));
        assert_eq!(deadline > before, is_progress, "{phase} {note}");
    }
}

#[test]
fn only_a_stopped_application_is_overdue() {
    let overdue = |phase, now| report(phase, "").is_overdue(Timestamp::from_second(now).unwrap());
    assert_eq!([overdue("reserving", 1060), overdue("reserving", 1061)], [false, true]);
    assert_eq!([overdue("copying", 9000), overdue("keeping", 9000)], [false, false]);
    assert!(Phase::Removing.is_switching());
}

proptest! {
    #[test]
    fn no_plan_overfills_an_agent_or_uses_one_that_leaves(
        free in prop::collection::vec(0..400_u32, 3),
        instances in prop::collection::vec(1..=3_usize, 2..5),
        memory in 50..300_u32,
    ) {
        let cluster = Cluster::new(&free, &instances);
        let next = definition(memory, 50, instances.len());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        let decided = runtime.block_on(cluster.decides(Wish { id: "/db", next: Some(&next), may_update: false }, &["a3".to_owned()]));
        let room = |agent: usize| (free[agent - 1] as usize + 100 * instances.iter().filter(|one| **one == agent).count()) / memory as usize;
        prop_assert_eq!(decided.contains("has room for it"), room(1) + room(2) < instances.len(), "{}", decided);
        prop_assert!(decided.matches("a1").count() <= room(1) && decided.matches("a2").count() <= room(2) && !decided.contains("a3"));
    }
}
