//! Marathon's applications with persistent volumes, which Marathon calls resident. A stopped instance keeps its volumes.

use std::{collections::BTreeMap, sync::MutexGuard, time::Duration};

use cloudstack::Client;
use hyper::{Method, Request, Response, body::Bytes};
use jiff::Timestamp;
use mesostack_cluster::PersistentVolume;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::disks::Disks;
use crate::{nodes::FakeNodes, test_cluster::TestCluster};

/// The time that tasks need to start or to end.
const DEPLOYMENT: Duration = Duration::from_secs(2);
/// The start of 1970 in the time of a UUID, which counts in steps of 100 ns.
const UNIX_EPOCH: i128 = 0x01B2_1DD2_1381_4000;

#[derive(Clone, Debug, Default)]
pub(crate) struct Residents {
    /// The client with which agents see their attached disks. It is `None` in tests without resident applications.
    pub(crate) cloud: Option<Client>,
    pub(crate) disks: Disks,
    pub(super) applications: BTreeMap<String, Resident>,
    /// The user whom the tasks have got after the snapshots.
    pub(super) later_user: Option<&'static str>,
    pub(super) owner_changes: usize,
    clock: Option<Clock>,
    created_volumes: i128,
}

/// The zone's time at one moment. Unlike the zone's clock, this clock does not go back in a copy of the zone.
#[derive(Clone, Copy, Debug)]
struct Clock {
    time: Timestamp,
    read_at: Instant,
}

#[derive(Clone, Debug)]
pub(super) struct Resident {
    pub(super) definition: Value,
    instances: Vec<Vec<PersistentVolume>>,
    deployment_ends: Instant,
    pub(super) stops: usize,
    /// True if each task ends after two seconds.
    pub(super) keeps_exiting: bool,
}

/// Returns a definition whose volumes have 100 MiB each.
pub(crate) fn definition(id: &str, instances: usize, volumes: &[&str]) -> Value {
    let volumes = volumes
        .iter()
        .map(|name| json!({ "containerPath": name, "mode": "RW", "persistent": { "size": 100 } }));
    json!({ "id": id, "instances": instances, "container": { "type": "MESOS", "volumes": Vec::from_iter(volumes) } })
}

impl Resident {
    fn is_deploying(&self) -> bool {
        Instant::now() < self.deployment_ends
    }

    pub(super) fn task_state(&self) -> &'static str {
        match self.definition["instances"].as_u64() {
            Some(0) if self.is_deploying() => "TASK_KILLING",
            Some(0) => "TASK_KILLED",
            _ if self.is_deploying() => "TASK_STARTING",
            _ => "TASK_RUNNING",
        }
    }

    fn tasks(&self) -> Vec<Value> {
        let tasks = self.instances.iter().map(|volumes| {
            let ids = Vec::from_iter(volumes.iter().map(|volume| json!({ "persistenceId": volume.id })));
            let exits = if self.keeps_exiting { self.deployment_ends.elapsed().as_secs() / 2 } else { 0 };
            json!({
                "id": format!("{}.{}", volumes[0].id, exits + 1), "appId": self.definition["id"],
                "host": volumes[0].agent, "state": self.task_state(), "localVolumes": ids,
            })
        });
        tasks.collect()
    }
}

impl FakeNodes {
    pub(crate) fn residents(&self) -> MutexGuard<'_, Residents> {
        self.residents.lock().expect("no panic")
    }
}

impl TestCluster {
    /// Deploys an application with one instance on each of these agents, and waits until its tasks run.
    pub(crate) async fn deploy_resident(&self, definition: Value, hosts: &[&str]) {
        self.nodes.residents().cloud = Some(self.client());
        self.nodes.residents().clock.get_or_insert(Clock { time: self.zone.now(), read_at: Instant::now() });
        self.nodes.residents().deploy(definition, hosts);
        tokio::time::sleep(DEPLOYMENT).await;
    }
}

impl Residents {
    fn deploy(&mut self, definition: Value, hosts: &[&str]) {
        let id = definition["id"].as_str().expect("an id").to_owned();
        let volumes = definition["container"]["volumes"].as_array().expect("volumes");
        let mut instances = Vec::new();
        for host in hosts {
            let names = volumes.iter().filter_map(|volume| volume["containerPath"].as_str());
            instances.push(names.map(|name| self.create_volume(host, &id, name)).collect());
        }
        assert!(definition["instances"] == hosts.len() || definition["instances"] == 0);
        let resident = Resident {
            definition,
            instances,
            deployment_ends: Instant::now() + DEPLOYMENT,
            stops: 0,
            keeps_exiting: false,
        };
        assert!(self.applications.insert(id, resident).is_none(), "an application is deployed twice");
    }

    /// Does what the masters' placeholder does for a removed application.
    pub(crate) fn reserve(&mut self, definition: &Value, instances: u64) {
        assert_eq!(definition["instances"], 0, "tasks start on empty volumes");
        self.deploy(definition.clone(), &Vec::from_iter((0..instances).map(|_| "mesos-agent-1")));
    }

    fn create_volume(&mut self, host: &str, application: &str, name: &str) -> PersistentVolume {
        let clock = self.clock.expect("a clock");
        let now = clock.time + clock.read_at.elapsed();
        self.created_volumes += 1;
        let hex = format!("{:015x}", UNIX_EPOCH + now.as_nanosecond() / 100 + self.created_volumes);
        let prefix = PersistentVolume::id_prefix(application);
        let id = format!("{prefix}{name}#{}-{}-1{}-ba20-0200000002ab", &hex[7..], &hex[3..7], &hex[..3]);
        if let Some(data_disk) = self.disks.of_agent(host) {
            data_disk.volumes.insert(id.clone(), String::new());
        }
        PersistentVolume::new(host, &id)
    }

    /// Removes an application, and destroys its volumes.
    pub(crate) fn remove(&mut self, id: &str) {
        for volume in self.volumes(id) {
            if let Some(data_disk) = self.disks.of_agent(&volume.agent) {
                data_disk.volumes.remove(&volume.id);
            }
        }
        self.applications.remove(id);
    }

    pub(crate) fn volumes(&self, id: &str) -> Vec<PersistentVolume> {
        self.applications.get(id).map(|resident| resident.instances.concat()).unwrap_or_default()
    }

    /// Lets each running application write its id, the position of the volume and this text into each of its volumes.
    pub(crate) fn write(&mut self, text: &str) {
        for (id, resident) in self.applications.iter().filter(|(_, one)| one.task_state() == "TASK_RUNNING") {
            for (position, volume) in resident.instances.iter().flatten().enumerate() {
                if let Some(folders) = self.disks.of_agent(&volume.agent) {
                    folders.volumes.insert(volume.id.clone(), format!("{id} {position} {text}"));
                }
            }
        }
    }

    /// Answers a request about resident applications. Returns `None` for other requests.
    pub(crate) fn answer(&mut self, request: &Request<Bytes>) -> Option<Response<String>> {
        self.cloud.as_ref()?;
        let sent: Value = serde_json::from_slice(request.body()).unwrap_or_default();
        let body = match request.uri().path() {
            "/v2/tasks" => {
                json!({ "tasks": Vec::from_iter(self.applications.values().flat_map(Resident::tasks)) })
            }
            "/v2/deployments" => {
                let deploying = self.applications.iter().filter(|(_, resident)| resident.is_deploying());
                deploying
                    .map(|(id, _)| json!({ "id": id, "affectedApps": [id], "affectedPods": [] }))
                    .collect()
            }
            "/v2/apps" if sent["container"]["volumes"].is_array() => panic!("tasks start on empty volumes"),
            path if request.method() == Method::PUT && sent["container"]["volumes"].is_array() => {
                let id = path.strip_prefix("/v2/apps")?;
                self.scale(id, &sent["instances"], false);
                self.applications.get_mut(id)?.definition = sent;
                json!({})
            }
            path if request.method() == Method::PATCH => {
                let is_forced = request.uri().query() == Some("force=true");
                self.scale(path.strip_prefix("/v2/apps")?, &sent["instances"], is_forced);
                json!({})
            }
            path => {
                let resident = self.applications.get(path.strip_prefix("/v2/apps")?)?;
                let mut app = resident.definition.clone();
                app["tasks"] = resident.tasks().into();
                json!({ "app": app })
            }
        };
        Some(Response::new(body.to_string()))
    }

    fn scale(&mut self, id: &str, instances: &Value, is_forced: bool) {
        let resident = self.applications.get_mut(id).expect("an application");
        assert!(is_forced || !resident.is_deploying(), "{id} is locked by a deployment");
        if *instances == 0 {
            resident.stops += 1;
        } else {
            assert_eq!(*instances, resident.instances.len(), "{id} gets another number of instances");
            assert!(!self.disks.is_half_swapped(), "{id} starts with only some of its data");
        }
        resident.definition["instances"] = instances.clone();
        resident.deployment_ends = Instant::now() + DEPLOYMENT;
    }
}
