//! No run destroys a persistent volume that the user has not given up.

use std::{collections::BTreeSet, net::Ipv4Addr, sync::MutexGuard, time::Duration};

use cloudstack::{JobLength, resource::StopVirtualMachine};
use mesos::{Address, AgentVolumes, DefinitionKind, LocalVolume, RegisteredAgent};
use mesostack_cluster::{
    Desired, Observed, PersistentVolume, Plan, StepError, Unfinished, inspection::Draft, lease::Lease,
    planner::plan_destruction, save_plan,
};
use mesostack_node::FrameworkVolumes;
use mesostack_operations::commands::stop::stop;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    command::TestCommand,
    data_disks::file_with_disks,
    request::Request,
    runs::{apply, inspect},
    scheduler::Application,
    test_cluster::{TestCluster, file},
    upgrade::OPTIONS,
    volume_moves::Mover,
};

pub(crate) const DATABASE: &str = "shop_db#data#95feff6a-005a-11f2-ba20-0200000002ab";
const NAMED: &str = "  - persistent volume data of /shop/db on mesos-agent-2, with its data\n";

/// The persistent volumes of the simulated agents, and who knows of them.
#[derive(Debug, Default)]
pub(crate) struct Volumes {
    /// Each volume's agent, its address, and the volume's id.
    pub(crate) all: Vec<(String, Ipv4Addr, &'static str)>,
    /// Agents that the leading master does not list.
    unregistered: BTreeSet<String>,
    pub(crate) marathon_is_silent: bool,
    /// The volumes of a restored disk, if they differ from Marathon's volumes.
    pub(crate) restored: Option<Vec<String>>,
    /// Set if the agents do not tell the volumes of restored disks.
    pub(crate) hides_restored: bool,
    other_frameworks: Vec<String>,
    /// A volume that is created while an agent is drained.
    created_during_drain: Option<(String, Ipv4Addr, &'static str)>,
    /// Set for `upgrade --destroy-volumes`.
    pub(crate) upgrade_may_destroy: bool,
    /// The masters' moves of volumes. `None` stands for masters that tell nothing of them.
    pub(crate) mover: Option<Mover>,
}

impl Volumes {
    pub(crate) fn registered(&self) -> Vec<AgentVolumes> {
        let registered = self.all.iter().filter(|(agent, ..)| !self.unregistered.contains(agent));
        let agents = registered.map(|(agent, address, id)| AgentVolumes {
            agent: RegisteredAgent {
                id: agent.clone(),
                hostname: format!("mesos-{agent}"),
                address: Some(Address::new(address.to_string(), 5051)),
                active: true,
                deactivated: false,
                version: "1.11.0".to_owned(),
            },
            volumes: vec![(*id).to_owned()],
        });
        agents.collect()
    }

    /// Gives a registered agent a volume. An earlier agent of that name may have left Mesos.
    pub(crate) fn add(&mut self, agent: &str, address: Ipv4Addr, id: &'static str) {
        self.unregistered.remove(agent);
        self.all.push((agent.to_owned(), address, id));
    }

    pub(crate) fn remove(&mut self, id: &str) {
        self.all.retain(|(.., other)| *other != id);
    }

    pub(crate) fn on_disk(&self, name: &str) -> Vec<String> {
        self.all.iter().filter(|(agent, ..)| agent == name).map(|(.., id)| (*id).to_owned()).collect()
    }

    pub(crate) fn of_frameworks(&self) -> FrameworkVolumes {
        let own = self.all.iter().filter(|(.., id)| id.contains('#'));
        let own =
            own.map(|(agent, _, id)| LocalVolume { id: (*id).to_owned(), host: format!("mesos-{agent}") });
        let marathon = (!self.marathon_is_silent).then(|| own.collect());
        FrameworkVolumes { marathon, unknown: self.other_frameworks.clone() }
    }

    /// Returns Marathon's reply to `/v2/tasks`.
    pub(crate) fn as_tasks(&self) -> Option<Value> {
        let tasks = self.of_frameworks().marathon?.into_iter().map(|LocalVolume { id, host }| {
            let application = PersistentVolume::new(&host, &id).application;
            json!({ "id": "task", "appId": application.unwrap_or_default(), "host": host, "localVolumes": [{ "persistenceId": id }] })
        });
        Some(json!({ "tasks": Vec::from_iter(tasks) }))
    }

    pub(crate) fn drain(&mut self, agent: &str) {
        self.unregistered.insert(agent.to_owned());
        self.all.extend(self.created_during_drain.take());
    }
}

/// A plan with what it was made from.
type Planned = (Plan, Desired, Observed);

impl TestCluster {
    async fn of_two_agents(more: &str) -> (Self, String) {
        let cluster = Self::new().await;
        let file = file(1, 2) + more;
        cluster.apply(&file).await;
        (cluster, file)
    }

    pub(crate) fn volumes(&self) -> MutexGuard<'_, Volumes> {
        self.nodes.volumes.lock().expect("no panic")
    }

    fn volume_on_second_agent(&self, id: &'static str) -> (String, Ipv4Addr, &'static str) {
        ("agent-2".to_owned(), self.desired(file(1, 2)).spec().agents()[1].address, id)
    }

    pub(crate) fn create_volume(&self, id: &'static str) {
        let volume = self.volume_on_second_agent(id);
        self.volumes().all.push(volume);
    }

    async fn stop_second_agent(&self) {
        let stop = StopVirtualMachine::new(&self.machine("mesos-agent-2").await);
        let deadline = Instant::now() + Duration::from_secs(600);
        self.client().run(&stop, JobLength::Long, deadline).await.expect("stopped");
        self.volumes().unregistered.insert("agent-2".to_owned());
    }

    pub(crate) async fn inspected(&self, request: impl Into<Request>) -> (Plan, Desired, Observed) {
        let (mut plan, desired, observed) = self.plan(&self.client(), request).await;
        inspect(&mut plan, &desired, &observed, &*self.nodes).await;
        (plan, desired, observed)
    }

    async fn inspected_with_destroy_volumes(&self, request: impl Into<Request>) -> Planned {
        let (mut plan, desired, mut observed) = self.plan(&self.client(), request).await;
        let mut draft = Draft::new(&desired, &mut observed, &mut plan);
        draft.inspect_effects(Some(&*self.nodes), &[], mesostack_cluster::Volumes::MayBeDestroyed).await;
        (plan, desired, observed)
    }

    async fn inspected_destruction(&self, file: &str) -> Plan {
        let (_, desired, observed) = self.plan(&self.client(), file).await;
        let mut plan = plan_destruction(&desired, &observed);
        inspect(&mut plan, &desired, &observed, &*self.nodes).await;
        plan
    }

    async fn carry_out(&self, (plan, desired, observed): Planned) -> Result<(), Unfinished> {
        let run = async |lease: &Lease| apply(&plan, &self.context_of(lease, desired, observed)).await;
        self.with_lease(&self.client(), &self.lease_request(), run).await.expect("the lease").map(drop)
    }

    /// Gives agent-2 a volume when its tasks begin to move, and asserts that the run ends without draining it.
    async fn carry_out_with_a_volume_during_the_move(&self, planned: Planned) {
        let create_volume = async {
            while !self.scheduler(|scheduler| scheduler.deactivated_agents().contains(&"agent-2")) {
                sleep(Duration::from_millis(100)).await;
            }
            self.create_volume(DATABASE);
        };
        let (ended, created) =
            tokio::join!(self.carry_out(planned), timeout(Duration::from_secs(600), create_volume));
        created.expect("the tasks of agent-2 move");
        assert!(!self.drained_agents().contains(&"agent-2".to_owned()), "agent-2 was drained");
        assert_refused(ended);
    }

    pub(crate) fn drained_agents(&self) -> Vec<String> {
        self.nodes.drained.lock().expect("no panic").clone()
    }
}

fn assert_refused(ended: Result<(), Unfinished>) {
    let failures = ended.expect_err("a volume").failures;
    assert!(failures.iter().any(|failure| matches!(failure.error, StepError::Volumes(_))), "{failures:?}");
}

/// Requests that take the volumes of agent-2, for a cluster of this file.
fn ways_to_lose_volumes(file: &str) -> [Request; 3] {
    [
        Request::replacing(file.to_owned(), "agent-2"),
        file.replace("agents = 2", "agents = 1").into(),
        file.replace("rack:r1", "rack:r2").into(),
    ]
}

const ATTRIBUTE: &str = "[mesos.agent]\nattributes = \"rack:r1\"\n";

#[tokio::test(start_paused = true)]
async fn plans_name_the_volume_and_its_application() {
    let (cluster, file) = TestCluster::of_two_agents(ATTRIBUTE).await;
    cluster.create_volume(DATABASE);
    let mut plans = vec![cluster.inspected_destruction(&file).await];
    for request in ways_to_lose_volumes(&file) {
        plans.push(cluster.inspected(request).await.0);
    }
    for plan in plans {
        assert!(plan.to_string().contains(NAMED) && plan.volume_loss().check().is_err(), "{plan}");
        assert_eq!(serde_json::to_value(&plan).expect("JSON")["volumes"][0]["application"], "/shop/db");
    }
    for request in
        [Request::replacing(file.clone(), "agent-1"), file.replace("rack:r1", "rack:r1;row:7").into()]
    {
        let (plan, ..) = cluster.inspected(&request).await;
        assert_eq!(plan, cluster.plan(&cluster.client(), request).await.0, "agent-2 keeps its volume");
    }
}

#[tokio::test(start_paused = true)]
async fn a_volume_that_appears_after_the_plan_keeps_its_agent_in_service() {
    for way in 0..3 {
        let (cluster, file) = TestCluster::of_two_agents(ATTRIBUTE).await;
        let planned = cluster.inspected_with_destroy_volumes(&ways_to_lose_volumes(&file)[way]).await;
        cluster.create_volume(DATABASE);
        assert_refused(cluster.carry_out(planned).await);
        assert!(!cluster.drained_agents().contains(&"agent-2".to_owned()));
        assert_eq!(cluster.inspected(&file).await.0.volume_loss().check(), Ok(()), "no removal was begun");
    }
}

/// Gives agent-2 a volume while its tasks move, and asserts that the agent stays in service as it was.
async fn assert_a_volume_during_the_move_keeps_its_agent(way: usize) {
    let (cluster, file) = TestCluster::of_two_agents(ATTRIBUTE).await;
    cluster.start_application("/web", Application::new(DefinitionKind::App, 2)).await;
    let planned = cluster.inspected(&ways_to_lose_volumes(&file)[way]).await;
    cluster.carry_out_with_a_volume_during_the_move(planned).await;
    cluster.assert_instances("/web", 2, 2);
    assert_eq!(cluster.inspected(&file).await.0.volume_loss().check(), Ok(()), "no removal is pending");
    cluster.apply(&file).await;
    assert!(!cluster.drained_agents().contains(&"agent-2".to_owned()), "the next run drained agent-2");
}

#[tokio::test(start_paused = true)]
async fn a_volume_that_appears_while_tasks_move_stops_a_replacement_and_a_removal_before_the_drain() {
    assert_a_volume_during_the_move_keeps_its_agent(0).await;
    assert_a_volume_during_the_move_keeps_its_agent(1).await;
}

#[tokio::test(start_paused = true)]
async fn a_volume_that_appears_while_tasks_move_stops_a_change_of_id_before_the_drain() {
    assert_a_volume_during_the_move_keeps_its_agent(2).await;
}

#[tokio::test(start_paused = true)]
async fn an_agent_with_a_new_volume_loses_its_mark_while_another_one_leaves() {
    let cluster = TestCluster::new().await;
    cluster.apply(file(1, 3)).await;
    cluster.start_application("/web", Application::new(DefinitionKind::App, 3)).await;
    cluster.carry_out_with_a_volume_during_the_move(cluster.inspected(file(1, 1)).await).await;
    cluster.assert_instances("/web", 3, 3);
    assert_eq!(cluster.drained_agents(), ["agent-3"]);
    assert_eq!(cluster.inspected(file(1, 2)).await.0.volume_loss().check(), Ok(()), "no removal is pending");
}

#[tokio::test(start_paused = true)]
async fn a_volume_that_appears_during_the_drain_keeps_its_machine_until_it_is_given_up() {
    let (cluster, file) = TestCluster::of_two_agents("").await;
    let machine = cluster.root_disk("mesos-agent-2").await;
    let volume = cluster.volume_on_second_agent(DATABASE);
    cluster.volumes().created_during_drain = Some(volume);
    assert_refused(
        cluster.carry_out(cluster.inspected(Request::replacing(file.clone(), "agent-2")).await).await,
    );
    assert_eq!(cluster.root_disk("mesos-agent-2").await, machine);

    let planned = cluster.inspected(&file).await;
    assert!(planned.0.to_string().contains(NAMED), "{}", planned.0);
    cluster.carry_out(cluster.inspected_with_destroy_volumes(&file).await).await.expect("allowed");
    assert_ne!(cluster.root_disk("mesos-agent-2").await, machine);
}

#[tokio::test(start_paused = true)]
async fn marathon_names_the_volumes_of_a_stopped_agent() {
    let (cluster, file) = TestCluster::of_two_agents("").await;
    cluster.create_volume(DATABASE);
    cluster.stop_second_agent().await;
    let planned = cluster.inspected(Request::replacing(file, "agent-2")).await;
    assert!(planned.0.to_string().contains(NAMED), "{}", planned.0);
    assert_refused(cluster.carry_out(planned).await);
}

#[tokio::test(start_paused = true)]
async fn an_agent_that_cannot_be_checked_needs_the_option_only_where_a_framework_has_a_role() {
    const ROLE: &str = "[marathon]\nmesos_role = \"apps\"\n";
    for (more, marathon_is_silent, others, needs_option) in
        [("", true, None, false), (ROLE, true, None, true), ("", false, Some("kafka".to_owned()), true)]
    {
        let (cluster, file) = TestCluster::of_two_agents(more).await;
        cluster.stop_second_agent().await;
        cluster.volumes().marathon_is_silent = marathon_is_silent;
        cluster.volumes().other_frameworks.extend(others);
        let (replacement, ..) = cluster.inspected(Request::replacing(file.clone(), "agent-2")).await;
        assert_eq!(replacement.volume_loss().check().is_err(), needs_option, "{replacement}");
        let destruction = cluster.inspected_destruction(&file).await;
        assert_eq!(destruction.volume_loss().check().is_err(), needs_option, "{destruction}");
        for plan in [replacement, destruction] {
            assert!(plan.to_string().contains("could not be checked on mesos-agent-2"), "{plan}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_saved_plan_is_out_of_date_with_a_new_volume() {
    let (cluster, _) = TestCluster::of_two_agents("").await;
    let saved = async || {
        let (plan, desired, observed) = cluster.inspected(file(1, 1)).await;
        save_plan(&plan, &desired, &observed, "http://zone.invalid").expect("JSON")
    };
    let before = saved().await;
    cluster.create_volume("log");
    let error = before.check_current(&saved().await).expect_err("a new volume").to_string();
    assert!(error.contains(r#"persistent volume "log" on "mesos-agent-2" is new"#), "{error}");
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_is_refused_before_its_first_agent_leaves() {
    let file = file(1, 2);
    let cluster = TestCluster::with_upgrade_model(&file).await;
    cluster.build_newer_image("mesos-agent-1", "1.11.24").await;
    cluster.create_volume(DATABASE);
    let options = mesostack_operations::commands::upgrade::Options {
        only: Some(mesostack_config::Role::Agent),
        ..OPTIONS
    };
    let stopped = cluster.try_upgrade(cluster.client(), &file, &options).await.expect_err("a volume");
    assert_eq!(
        stopped.to_string(),
        "this would destroy the persistent volume data of /shop/db on mesos-agent-2"
    );
    assert_eq!(cluster.drained_agents(), [] as [String; 0]);
    cluster.volumes().upgrade_may_destroy = true;
    assert_eq!(cluster.try_upgrade(cluster.client(), &file, &options).await.expect("allowed").len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_stop_keeps_the_guard_of_destroy() {
    let file = &file_with_disks(2);
    let cluster = TestCluster::running(file).await;
    cluster.create_volume(DATABASE);
    let command = TestCommand::of(&cluster);
    Box::pin(stop(&command.operation(&cluster, cluster.client(), file), false)).await.expect("a stop");
    cluster.volumes().marathon_is_silent = true;
    let request = Request::deleting_disks(file.clone());
    let refused = cluster.try_run(cluster.client(), None, &request).await.expect_err("volumes");
    assert!(refused.contains("any persistent volumes on mesos-agent-2"), "{refused}");
    cluster.try_run(cluster.client(), None, &file.into()).await.expect("the disks are kept");
}

#[tokio::test(start_paused = true)]
async fn a_restore_names_the_newer_volume_of_an_agent_without_a_machine() {
    let file = &file_with_disks(2);
    let cluster = TestCluster::running(file).await;
    cluster.create_volume(DATABASE);
    cluster.destroy_machine("mesos-agent-2").await;
    let refused =
        cluster.restore(&TestCommand::of(&cluster), cluster.client(), file).await.expect_err("a volume");
    assert_eq!(
        refused.to_string(),
        "this would destroy the persistent volume data of /shop/db on mesos-agent-2"
    );
}
