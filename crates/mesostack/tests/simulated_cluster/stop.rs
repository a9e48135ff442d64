//! `stop` and `start` of a whole cluster.

use std::{collections::BTreeSet, sync::atomic::Ordering, time::Duration};

use cloudstack::{
    Client,
    resource::{ListSnapshots, ListVirtualMachines},
};
use devcloud::faults::{Faults, JobFault, When};
use mesos::DefinitionKind::App;
use mesostack_operations::{
    TimeBudget,
    commands::{
        heal::new_healer,
        stop::{start, stop},
    },
    operation::Operation,
};
use tokio::time::sleep;

use crate::{
    absent_masters::cut_off,
    command::{TestCommand, document},
    crashes::kill_operation,
    scheduler::Application,
    snapshots::file_with_snapshots,
    test_cluster::{TestCluster, file},
};

#[derive(Clone, Copy)]
enum Switch {
    Stop,
    ForcedStop,
    Start,
}

impl TestCluster {
    async fn to_stop() -> Self {
        let cluster = Self::running(&file(3, 2)).await;
        cluster.scheduler(|scheduler| scheduler.keeps_drained_agents = true);
        cluster.start_application("/web", Application::new(App, 2)).await;
        cluster
    }

    /// Runs a command with a file that has fewer nodes than the cluster. Returns the finished steps, or the error.
    async fn switch_over(&self, client: Client, switch: Switch) -> Result<Vec<String>, String> {
        let command = TestCommand::of(self);
        let operation = command.operation(self, client, &file(3, 1));
        let outcome = match switch {
            Switch::Start => Box::pin(start(&operation)).await,
            _ => Box::pin(stop(&operation, matches!(switch, Switch::ForcedStop))).await,
        };
        outcome
            .map(|_| command.journals().concat())
            .map_err(|error| format!("{error} {:?}", command.events.borrow().last()))
    }

    async fn switch(&self, switch: Switch) -> Result<Vec<String>, String> {
        self.switch_over(self.client(), switch).await
    }

    async fn stopped_machines(&self) -> usize {
        let machines = self.client().list(&ListVirtualMachines::new()).await.expect("a list");
        machines.iter().filter(|machine| machine.state.as_str() == "Stopped").count()
    }
}

#[tokio::test(start_paused = true)]
async fn tasks_end_before_agents_and_agents_before_masters_and_all_return_after_a_month() {
    let cluster = TestCluster::to_stop().await;
    let kinds = |steps: Vec<String>| {
        steps
            .iter()
            .map(|step| step.trim_end_matches(char::is_numeric).replace("mesos-", ""))
            .collect::<Vec<_>>()
            .join(", ")
    };
    assert_eq!(
        kinds(cluster.switch(Switch::Stop).await.expect("stopped")),
        "write tags, end all tasks, stop agent-, stop agent-, stop master-, stop master-, stop master-"
    );
    assert_eq!(cluster.scheduler(|scheduler| scheduler.application("/web").ready()), 0);
    assert_eq!(cluster.switch(Switch::Stop).await, Ok(Vec::new()));
    sleep(Duration::from_secs(30 * 86_400)).await;
    let steps = kinds(cluster.switch(Switch::Start).await.expect("started"));
    assert!(
        steps.starts_with(
            "start master-, start master-, start master-, start agent-, start agent-, reactivate"
        ),
        "{steps}"
    );
    cluster.assert_instances("/web", 2, 0);
    cluster.assert_complete(file(3, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn a_running_heal_and_apply_leave_a_stopped_cluster_alone_and_destroy_removes_it() {
    let cluster = TestCluster::to_stop().await;
    let file = file(3, 2);
    let command = TestCommand::of(&cluster);
    let time_budget = TimeBudget::start(Some(Duration::from_secs(1800)));
    let mut healer =
        new_healer(Operation { time_budget, ..command.operation(&cluster, cluster.client(), &file) })
            .expect("a key");
    let read_file = || Ok(document(&file));
    let (watched, stopped) = tokio::join!(Box::pin(healer.watch(&read_file)), cluster.switch(Switch::Stop));
    assert!(watched.is_ok() && stopped.is_ok(), "{watched:?} {stopped:?}");
    assert!(command.shown.borrow().ends_with("waiting: the cluster was stopped on purpose"), "{command:?}");
    assert!(cluster.heal(&file).await.problems[0].next_step().contains("`mesostack start`"));
    let (plan, ..) = cluster.plan(&cluster.client(), &file).await;
    assert!(plan.is_empty() && plan.obstacles()[0].message.contains("stopped on purpose"), "{plan}");
    assert_eq!(cluster.stopped_machines().await, 5);
    cluster.destroy(&file).await;
    cluster.assert_empty().await;
}

#[tokio::test(start_paused = true)]
async fn machines_with_tasks_that_have_not_ended_stop_only_by_force() {
    for has_leader in [true, false] {
        let cluster = TestCluster::to_stop().await;
        cluster.nodes.busy.lock().expect("no panic").insert("agent-2".to_owned());
        cluster.nodes.leaderless.store(!has_leader, Ordering::Relaxed);
        let error = cluster.switch(Switch::Stop).await.expect_err("tasks are left");
        assert!(error.contains("agent-2 (") && error.contains("stop --force"), "{error}");
        assert_eq!(cluster.stopped_machines().await, 0);
        cluster.switch(Switch::ForcedStop).await.expect("stopped");
        assert_eq!(cluster.stopped_machines().await, 5);
    }
}

#[tokio::test(start_paused = true)]
async fn a_start_names_a_lost_machine_and_an_application_without_instances_and_lets_heal_work() {
    let cluster = TestCluster::to_stop().await;
    cluster.switch(Switch::Stop).await.expect("stopped");
    cluster.destroy_machine("mesos-master-2").await;
    let error = cluster.switch(Switch::Start).await.expect_err("a master is lost");
    assert!(error.contains("no virtual machine for master-2"), "{error}");
    assert!(cluster.heal(&file(3, 2)).await.healthy);
    cluster.start_application("/too-large", Application::new(App, 20)).await;
    cluster.assert_instances("/web", 2, 0);
    let error = cluster.switch(Switch::Start).await.expect_err("instances are missing");
    assert!(error.contains("healthy instances of /too-large has timed out"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_cluster_stays_stopped_while_the_cloud_starts_no_master() {
    let cluster = TestCluster::to_stop().await;
    cluster.switch(Switch::Stop).await.expect("stopped");
    cluster.zone.set_faults(&Faults::seeded(1).job(
        "startVirtualMachine",
        When::Always,
        JobFault::fail(431, "maintenance"),
    ));
    let error = cluster.switch(Switch::Start).await.expect_err("no machine starts");
    assert!(error.contains("maintenance") && error.contains("destroy them in CloudStack"), "{error}");
    assert!(cluster.plan(&cluster.client(), file(3, 2)).await.2.record().stopped_since.is_some());

    // The way out that the error names.
    cluster.zone.set_faults(&Faults::seeded(1));
    cluster.destroy_machine("mesos-master-1").await;
    cluster.lose_masters().await;
    cluster.switch(Switch::Start).await.expect_err("the masters are lost");
    cluster.recover(cluster.client(), &file(3, 2)).await.expect("a recovery");
    cluster.assert_complete(file(3, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn a_killed_stop_or_start_is_finished_or_undone() {
    let prepared = TestCluster::to_stop().await;
    for (name, killed) in [("stop", Switch::Stop), ("start", Switch::Start)] {
        let run = async |cluster: &TestCluster, client| {
            drop(cluster.switch_over(client, killed).await.expect("no fault"))
        };
        for stops_next in [true, false] {
            let finish = async |cluster: &TestCluster, at: &str| {
                if stops_next {
                    cluster.switch(Switch::Stop).await.expect(at);
                    sleep(Duration::from_secs(600)).await;
                    assert_eq!(cluster.stopped_machines().await, 5, "{at}");
                }
                cluster.switch(Switch::Start).await.expect(at);
                cluster.assert_instances("/web", 2, 0);
                cluster.assert_complete(file(3, 2)).await;
            };
            kill_operation(name, &prepared, 3, &run, finish).await;
        }
        run(&prepared, prepared.client()).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_stop_that_reaches_no_master_changes_nothing() {
    let cluster = TestCluster::to_stop().await;
    cut_off(&cluster, &["master-1", "master-2", "master-3"]);
    let error = cluster.switch(Switch::Stop).await.expect_err("no master answers");
    assert!(error.contains("the cluster was not stopped"), "{error}");
    cluster.assert_complete(file(3, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn a_stopped_cluster_keeps_its_earlier_snapshots_and_gets_new_ones_after_the_start() {
    let file = file_with_snapshots(2);
    let cluster = TestCluster::running(&file).await;
    cluster.scheduler(|scheduler| scheduler.keeps_drained_agents = true);
    let snapshots = async || {
        let listed = cluster.client().list(&ListSnapshots::new()).await.expect("a list");
        BTreeSet::from_iter(listed.into_iter().map(|snapshot| snapshot.id))
    };
    cluster.pass_days(2).await;
    let before = snapshots().await;
    assert_eq!(before.len(), 4);

    // The file of these commands has neither data disks nor snapshots.
    cluster.switch(Switch::Stop).await.expect("stopped");
    cluster.pass_days(3).await;
    assert_eq!(snapshots().await, before);

    cluster.switch(Switch::Start).await.expect("started");
    cluster.assert_complete(file).await;
    cluster.pass_days(1).await;
    let after = snapshots().await;
    assert_eq!((after.len(), after.difference(&before).count()), (4, 2));
}
