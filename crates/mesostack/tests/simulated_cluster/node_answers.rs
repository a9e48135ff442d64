//! The answers of fake nodes to operations.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{PipeWriter, Write},
    path::Path,
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use hyper::{Method, Request, Response, body::Bytes};
use mesos::{
    Address, Marathon,
    zookeeper::{Mode, NodeCounts, SrvrReply},
};
use mesostack_backup::{Error, connections::Masters};
use mesostack_node::{
    Absence, AgentState, AgentStatus, Cause, Condition, Members, NodeEndpoint, Problem, Status,
    nodes::{NodeHealth, NodeSetUp, VolumeFiles},
    protection::DataAccess,
    repository::{MastersRequest, RepositoryReport},
};
use mesostack_operations::node_requests::Services;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::{
    host_keys::machine_of, master_disks::Disk, masters_runs::CREATION, nodes::FakeNodes,
    scripted_http::scripted,
};

/// The time that a command on a master takes.
const ROUND_TRIP: Duration = Duration::from_millis(100);

/// The virtual machines that were set up.
#[derive(Clone, Debug, Default)]
pub(crate) struct Machines {
    /// The host key of each node's machine.
    host_keys: BTreeMap<String, String>,
    /// Host keys of the machines whose agent does not register, also after a restart.
    broken: BTreeSet<String>,
    /// Set if masters are replaced after restores. A fake ZooKeeper does not copy the data of the others.
    pub(crate) may_have_different_data: bool,
    pub(crate) fails_to_delete_versions: bool,
    /// Set if no ZooKeeper server says that it leads.
    pub(crate) has_no_leader: bool,
    /// The access rights that the data in ZooKeeper got last.
    pub(crate) data_access: Option<DataAccess>,
    /// True if ZooKeeper refuses the writes of clients without a login.
    pub(crate) zookeeper_requires_logins: bool,
    /// The changes of secrets in the masters' logs, and the masters that have copied their logs to ZooKeeper.
    pub(crate) logged_secrets: Vec<String>,
    pub(crate) copied_logs: BTreeSet<String>,
    /// The nodes in a shared network that do not admit this computer.
    pub(crate) closed: BTreeSet<String>,
    /// The time that agents need to register with a master that was set up.
    pub(crate) registration_delay: Duration,
    /// The moment from which the masters list the agents.
    agents_listed_at: Option<Instant>,
    /// Set if a restore stopped the masters before that moment.
    pub(crate) was_stopped_without_agents: bool,
}

impl Machines {
    pub(crate) fn set_up(&mut self, at: &NodeEndpoint) {
        self.host_keys.insert(at.node.name(), machine_of(at));
        if at.node.name().starts_with("master-") && !self.registration_delay.is_zero() {
            self.agents_listed_at = Some(Instant::now() + self.registration_delay);
        }
    }

    /// Lists the host keys of the masters that were set up last.
    pub(crate) fn keys_of_masters(&self) -> Vec<String> {
        let masters = self.host_keys.iter().filter(|(name, _)| name.starts_with("master-"));
        masters.map(|(_, key)| key.clone()).collect()
    }

    fn lists_agents(&self) -> bool {
        self.agents_listed_at.is_none_or(|at| at <= Instant::now())
    }

    /// Returns `Unknown` for some seconds of the delay, as during an election.
    fn state_of_unlisted_agents(&self) -> AgentState {
        match self.agents_listed_at.map(|at| at.saturating_duration_since(Instant::now()).as_secs()) {
            Some(10..20) => AgentState::Unknown,
            _ => AgentState::Missing,
        }
    }

    /// Breaks an agent until it has a new machine.
    pub(crate) fn break_agent(&mut self, name: &str) {
        self.broken.insert(self.host_keys[name].clone());
    }

    /// Ends the services of an agent until its next set-up.
    pub(crate) fn wipe_agent(&mut self, name: &str) {
        self.host_keys.remove(name);
    }

    fn works(&self, name: &str) -> bool {
        self.lists_agents() && self.host_keys.get(name).is_some_and(|key| !self.broken.contains(key))
    }
}

/// The applications of Marathon.
#[derive(Debug, Default)]
pub(crate) struct Applications {
    pub(crate) all: Vec<Value>,
    pub(crate) pods: Vec<Value>,
    /// The groups directly below the root.
    pub(crate) groups: Vec<Value>,
    /// The number of requests after which Marathon restarts, and answers no more.
    pub(crate) answers_left: Option<usize>,
}

impl Applications {
    fn put(&mut self, definition: Value) {
        let list = if definition.get("containers").is_some() { &mut self.pods } else { &mut self.all };
        list.retain(|other| other["id"] != definition["id"]);
        list.push(definition);
    }

    fn answer(&mut self, request: &Request<Bytes>) -> Response<String> {
        let is_away = self.answers_left == Some(0);
        self.answers_left = self.answers_left.map(|left| left.saturating_sub(1));
        let (status, body) = match request.uri().path() {
            _ if is_away => (503, json!({})),
            _ if matches!(*request.method(), Method::POST | Method::PUT) => {
                let definition = serde_json::from_slice(request.body()).expect("JSON");
                if request.uri().path() == "/v2/groups" {
                    self.groups.push(definition);
                } else {
                    self.put(definition);
                }
                (201, json!({}))
            }
            "/v2/apps" => (200, json!({ "apps": self.all })),
            "/v2/pods" => (200, json!(self.pods)),
            "/v2/groups" => (200, json!({ "id": "/", "groups": self.groups })),
            "/v2/info" => (200, json!({ "version": "1.11.24" })),
            _ => (404, json!({})),
        };
        Response::builder().status(status).body(body.to_string()).expect("a response")
    }
}

impl FakeNodes {
    fn disk(&self, at: &NodeEndpoint) -> Disk {
        self.disks.of(&machine_of(at))
    }

    /// Returns the disks of the masters that were set up last.
    pub(crate) fn master_disks(&self) -> Vec<Disk> {
        let machines = self.machines.lock().expect("no panic");
        machines.keys_of_masters().iter().map(|key| self.disks.of(key)).collect()
    }
}

#[async_trait(?Send)]
impl Masters for FakeNodes {
    async fn status_of(&self, members: Members<'_>, deadline: Instant) -> Status {
        let mut status = self.status(members.masters, &[], deadline).await;
        let machines = self.machines.lock().expect("no panic");
        status.problems.extend(members.absent.iter().map(|(node, absence)| match absence {
            Absence::Stopped => Problem::of(node, Cause::MachineStopped),
            Absence::Missing => Problem::of(node, Cause::MachineMissing),
        }));
        let is_there = |node: &str| !members.absent.contains_key(node);
        let silent = status.masters.iter().filter(|master| !master.answers && is_there(&master.node));
        let silent =
            silent.map(|master| Problem::of(&master.node, Cause::MasterSilent("no answer".to_owned())));
        status.problems.extend(silent);
        for node in members.agents.iter().map(|agent| agent.name()) {
            let active = is_there(&node) && machines.works(&node);
            if !active && is_there(&node) {
                status.problems.push(Problem::of(&node, Cause::AgentMissing));
            }
            let state = if active { AgentState::Active } else { machines.state_of_unlisted_agents() };
            status.agents.push(AgentStatus {
                node,
                registered: active,
                active,
                id: None,
                state,
                group: None,
            });
        }
        status.healthy = status.problems.is_empty();
        status
    }

    async fn zookeeper_state(&self, at: &NodeEndpoint, _: Instant) -> Option<SrvrReply> {
        let leads = at.node.number == 1 && !self.machines.lock().expect("no panic").has_no_leader;
        let mode = if leads { Mode::Leader } else { Mode::Follower };
        self.disk(at).runs("zookeeper").then_some(SrvrReply { mode, version: None, node_count: None })
    }

    async fn node_counts(&self, at: &NodeEndpoint, _: Instant) -> Option<NodeCounts> {
        let nodes = if self.disk(at).is_filled() { 13 } else { 5 };
        self.disk(at).runs("zookeeper").then_some(NodeCounts { nodes, ephemeral: 0 })
    }

    async fn marathon(&self, masters: &[NodeEndpoint], _: Instant) -> Option<Marathon> {
        sleep(ROUND_TRIP).await;
        let applications = Arc::clone(&self.applications);
        let residents = Arc::clone(&self.residents);
        let volumes = self.volumes.lock().expect("no panic").as_tasks();
        let connect = scripted(move |_, request| {
            let of_residents = residents.lock().expect("no panic").answer(&request);
            let of_volumes = volumes.as_ref().filter(|_| request.uri().path() == "/v2/tasks");
            let of_volumes = of_volumes.map(|tasks| Response::new(tasks.to_string()));
            of_residents
                .or(of_volumes)
                .unwrap_or_else(|| applications.lock().expect("no panic").answer(&request))
        });
        let runs = masters.iter().any(|at| self.disk(at).runs("marathon"));
        runs.then(|| Marathon::new(connect, Address::new("marathon.invalid", 8080)))
    }

    async fn run_script(
        &self,
        at: &NodeEndpoint,
        _: &str,
        script: &str,
        _: Instant,
    ) -> Result<String, Error> {
        // The masters run a script one after another, so that a run can be killed in between.
        sleep(ROUND_TRIP * at.node.number.into()).await;
        if !self.passwords.lock().expect("no panic").is_set_up(at) {
            let output =
                self.disk(at).try_run(&script.replace("/zoo.cfg", "/missing")).map_err(Error::Incomplete)?;
            return Ok(String::from_utf8(output).expect("text"));
        }
        if script.contains("-m upkeep") && self.machines.lock().expect("no panic").fails_to_delete_versions {
            return Err(Error::Incomplete("the deletion has failed".to_owned()));
        }
        let output = self.disk(at).run(script);
        if !self.disk(at).runs("mesos-master") {
            let mut machines = self.machines.lock().expect("no panic");
            machines.was_stopped_without_agents |= !machines.lists_agents();
        }
        let running = self.master_disks().into_iter().filter(|disk| disk.runs("zookeeper"));
        let kinds = running.map(|disk| disk.is_restored()).collect::<BTreeSet<_>>();
        let may_differ = self.machines.lock().expect("no panic").may_have_different_data;
        assert!(may_differ || kinds.len() < 2, "ZooKeeper's servers run with different data after\n{script}");
        Ok(String::from_utf8(output).expect("text"))
    }

    /// Does not wait: simulated time stands still while the caller's thread reads the pipe.
    async fn stream_script(
        &self,
        at: &NodeEndpoint,
        script: &str,
        mut output: PipeWriter,
        _: Instant,
    ) -> Result<(), Error> {
        output.write_all(&self.disk(at).run(script)).expect("a reader");
        Ok(())
    }

    async fn upload(&self, at: &NodeEndpoint, folder: &Path, target: &str, _: Instant) -> Result<(), Error> {
        sleep(ROUND_TRIP * at.node.number.into()).await;
        let target = &self.disk(at).path_of(target);
        fs::create_dir(target).expect("a new folder");
        for file in fs::read_dir(folder).expect("a folder").map(|file| file.expect("a file")) {
            fs::copy(file.path(), target.join(file.file_name())).expect("a copy");
        }
        Ok(())
    }
}

#[async_trait(?Send)]
impl Services for FakeNodes {
    fn volume_files(&self) -> Option<Box<dyn VolumeFiles + '_>> {
        Some(Box::new(self))
    }

    async fn ask_masters(
        &self,
        _: &NodeEndpoint,
        request: &MastersRequest<'_>,
        _: Instant,
    ) -> Result<String, mesostack_node::Error> {
        let runs = || self.runs.lock().expect("no panic");
        let (definition, failure) = match request {
            MastersRequest::Run => return Ok(runs().request().to_string()),
            MastersRequest::EndRestore => {
                runs().has_ended_restore = true;
                return Ok("null".to_owned());
            }
            MastersRequest::Reserve { definition, instances, .. } => {
                self.residents().reserve(definition, *instances);
                (definition, None)
            }
            MastersRequest::Create { definition, copies, .. } => {
                let is_created = runs().fill(definition, copies);
                if is_created {
                    self.applications.lock().expect("no panic").put((*definition).clone());
                }
                (definition, (!is_created).then_some("the store lacks a pack"))
            }
            MastersRequest::Fetch { .. } => return Err(mesostack_node::Error::NotImplemented("fetch")),
        };
        sleep(CREATION).await;
        let report = json!({
            "id": definition["id"], "kind": "application", "run": "1", "phase": "ended", "since": 0, "instances": 0, "volumes": [],
            "failure": failure,
        });
        Ok(report.to_string())
    }

    async fn start_repository_run(&self, master: &NodeEndpoint, deadline: Instant) {
        if self.wait_until_reachable(master, deadline).await.is_ok() && self.disk(master).runs("marathon") {
            self.runs.lock().expect("no panic").start_if_due();
        }
    }

    async fn repository_report(&self, master: &NodeEndpoint, deadline: Instant) -> Option<RepositoryReport> {
        self.wait_until_reachable(master, deadline).await.ok()?;
        Some(self.runs.lock().expect("no panic").report())
    }

    async fn public_groups(&self, master: &NodeEndpoint, _: Instant) -> Option<Vec<String>> {
        self.passwords.lock().expect("no panic").access.get(&machine_of(master))?.public_groups.clone()
    }

    async fn record_routine(
        &self,
        master: &NodeEndpoint,
        routine: mesostack_config::Routine,
        time: jiff::Timestamp,
        deadline: Instant,
    ) -> Result<(), mesostack_node::Error> {
        self.wait_until_reachable(master, deadline).await?;
        self.routine_times.lock().expect("no panic").insert(routine, time);
        Ok(())
    }

    async fn routine_times(
        &self,
        master: &NodeEndpoint,
        deadline: Instant,
    ) -> Option<mesostack_node::RoutineTimes> {
        self.wait_until_reachable(master, deadline).await.ok()?;
        Some(self.routine_times.lock().expect("no panic").clone())
    }

    async fn last_change_of_secrets(&self, agent: &NodeEndpoint, deadline: Instant) -> Option<u32> {
        self.wait_until_reachable(agent, deadline).await.ok()?;
        self.passwords.lock().expect("no panic").access.get(&machine_of(agent))?.last_change
    }

    async fn restored_volumes(&self, agent: &NodeEndpoint, _: Instant) -> Option<Vec<String>> {
        let volumes = self.volumes.lock().expect("no panic");
        let ids = volumes.restored.clone().unwrap_or_else(|| volumes.on_disk(&agent.node.name()));
        (!volumes.hides_restored).then_some(ids)
    }

    async fn conditions(&self, _: &[NodeEndpoint], _: Instant) -> Vec<Condition> {
        Vec::new()
    }

    async fn change_data_access(
        &self,
        _: &NodeEndpoint,
        access: DataAccess,
        _: Instant,
    ) -> Result<(), Error> {
        sleep(ROUND_TRIP).await;
        self.machines.lock().expect("no panic").data_access = Some(access);
        Ok(())
    }
}
