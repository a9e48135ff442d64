//! Repairs of clusters that somebody has damaged behind mesostack's back.

use std::time::Duration;

use cloudstack::{
    Client, JobLength, TagList,
    resource::{DeleteTags, RestoreVirtualMachine, StopVirtualMachine},
};
use mesostack_cluster::host_key_tag;
use mesostack_config::{Cloud, Credentials};
use mesostack_operations::{
    TimeBudget,
    commands::heal::{Healed, new_healer},
    operation::Operation,
};
use tokio::time::Instant;

use crate::{
    command::{TestCommand, document},
    test_cluster::{TestCluster, file, stock_settings},
};

impl TestCluster {
    pub(crate) async fn stop_machine(&self, host_name: &str) {
        let client = self.client();
        let soon = Instant::now() + Duration::from_secs(600);
        let machine = self.machine(host_name).await;
        client.run(&StopVirtualMachine::new(&machine), JobLength::Long, soon).await.expect("stopped");
    }

    /// Creates the cluster of a file, in a zone for operations.
    pub(crate) async fn running(file: &str) -> Self {
        let cluster = Self::for_operations(stock_settings()).await;
        cluster.apply(file).await;
        cluster
    }

    pub(crate) fn break_agent(&self, name: &str) {
        self.nodes.machines.lock().expect("no panic").break_agent(name);
    }

    pub(crate) async fn heal_with(&self, command: &TestCommand, client: Client, file: &str) -> Healed {
        let mut healer = new_healer(command.operation(self, client, file)).expect("a key");
        Box::pin(healer.repair_all()).await.expect("a run without errors")
    }

    pub(crate) async fn heal(&self, file: &str) -> Healed {
        self.heal_with(&TestCommand::of(self), self.client(), file).await
    }

    /// Watches the cluster for some minutes. Returns the events about replacements, and the reasons for giving up nodes.
    async fn watch(&self, file: &str, minutes: u64) -> (Vec<String>, String) {
        let command = TestCommand::of(self);
        let time_budget = TimeBudget::start(Some(Duration::from_secs(60 * minutes)));
        let operation = Operation { time_budget, ..command.operation(self, self.client(), file) };
        let mut healer = new_healer(operation).expect("a key");
        Box::pin(healer.watch(&|| Ok(document(file)))).await.expect("a run until its deadline");
        let events = command.events.borrow();
        let replacements = events.iter().filter(|(_, fields)| fields["repair"]["action"] == "replace");
        let states = replacements.map(|(_, fields)| fields["state"].as_str().expect("a state").to_owned());
        let given_up = events.iter().filter(|(_, fields)| fields["state"] == "given_up");
        (states.collect(), given_up.map(|(_, fields)| fields["nodes"].to_string()).collect())
    }
}

fn repairs(healed: &Healed) -> Vec<String> {
    healed.repairs.iter().map(ToString::to_string).collect()
}

#[tokio::test(start_paused = true)]
async fn a_destroyed_master_and_agent_are_made_again_and_a_stopped_one_is_started() {
    let cluster = TestCluster::running(&file(3, 3)).await;
    cluster.destroy_machine("mesos-master-2").await;
    cluster.destroy_machine("mesos-agent-1").await;
    cluster.stop_machine("mesos-agent-3").await;
    // The file asks for more by now, which a repair leaves to apply.
    let healed = cluster.heal(&file(3, 5)).await;
    assert_eq!(
        repairs(&healed),
        [
            "start agent-3: stopped",
            "create master-2 again: no virtual machine",
            "create agent-1 again: no virtual machine",
        ]
    );
    assert!(healed.healthy, "{healed:?}");
    cluster.assert_complete(&file(3, 3)).await;
    assert_eq!(cluster.heal(&file(3, 3)).await.repairs, []);
}

#[tokio::test(start_paused = true)]
async fn an_agent_that_stays_broken_is_drained_and_replaced() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    let before = cluster.root_disk("mesos-agent-2").await;
    cluster.break_agent("agent-2");
    let command = TestCommand::of(&cluster);
    let healed = cluster.heal_with(&command, cluster.client(), &file(3, 2)).await;
    let restart = "restart mesos-agent.service on agent-2";
    assert_eq!(repairs(&healed), [restart, restart, "replace agent-2: it stays broken"]);
    assert_eq!(command.journals()[..2], [["restart services on agent-2"]; 2]);
    assert!(healed.healthy, "{healed:?}");
    assert_eq!(*cluster.nodes.drained.lock().expect("no panic"), ["agent-2"]);
    assert_ne!(cluster.root_disk("mesos-agent-2").await, before);
    cluster.assert_complete(&file(3, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn a_lost_majority_is_not_repaired() {
    let cluster = TestCluster::running(&file(3, 1)).await;
    cluster.destroy_machine("mesos-master-1").await;
    cluster.destroy_machine("mesos-master-2").await;
    let nodes = cluster.heal(&file(3, 1)).await.given_up;
    assert!(!nodes.is_empty());
    assert!(nodes.values().all(|reason| reason.contains("their data are lost")), "{nodes:?}");
    let machines = cluster.client().list(&cloudstack::resource::ListVirtualMachines::new()).await;
    assert_eq!(machines.expect("a list").len(), 2, "nothing was created");
}

#[tokio::test(start_paused = true)]
async fn a_repair_does_not_bring_a_newer_image_into_the_cluster() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    let (.., observed) = cluster.plan(&cluster.client(), &file(3, 2)).await;
    cluster.build_newer_image("mesos-agent-2", "2.0.0").await;
    cluster.destroy_machine("mesos-master-2").await;
    cluster.destroy_machine("mesos-agent-1").await;
    assert!(cluster.heal(&file(3, 2)).await.healthy);
    cluster.assert_all_made_from(&observed.catalogue.template.expect("an image").id).await;
}

#[tokio::test(start_paused = true)]
async fn the_only_master_is_left_to_apply_when_the_passwords_are_lost_with_it() {
    let cluster = TestCluster::running(&file(1, 1)).await;
    cluster.destroy_machine("mesos-master-1").await;
    let nodes = cluster.heal(&file(1, 1)).await.given_up;
    assert!(!nodes.is_empty());
    assert!(nodes.values().all(|reason| reason.contains("passwords")), "{nodes:?}");
    cluster.apply(&file(1, 1)).await;
    cluster.assert_complete(&file(1, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn a_watched_cluster_is_repaired_until_the_deadline() {
    let cluster = TestCluster::running(&file(1, 1)).await;
    cluster.break_agent("agent-1");
    let (states, reasons) = cluster.watch(&file(1, 1), 10).await;
    assert_eq!((states, &*reasons), (vec!["repairing".to_owned(), "repaired".to_owned()], ""));
    cluster.assert_complete(&file(1, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn a_watcher_does_not_follow_its_file_to_another_cluster() {
    let cluster = TestCluster::running(&file(1, 1)).await;
    cluster.destroy_machine("mesos-agent-1").await;
    let changes: [fn(&mut Cloud); 4] = [
        |cloud| cloud.zone = "staging".to_owned(),
        |cloud| cloud.project = Some("staging".to_owned()),
        |cloud| cloud.api_url = Some("https://staging.example/client/api".to_owned()),
        |cloud| cloud.credentials = Credentials::Profile("staging".to_owned()),
    ];
    for change in changes {
        let mut other = document(&file(1, 1));
        change(&mut other.spec.cloud);
        let command = TestCommand::of(&cluster);
        let time_budget = TimeBudget::start(Some(Duration::from_secs(600)));
        let operation =
            Operation { time_budget, ..command.operation(&cluster, cluster.client(), &file(1, 1)) };
        let mut healer = new_healer(operation).expect("a key");
        Box::pin(healer.watch(&|| Ok(other.clone()))).await.expect("a run until its deadline");
        let events = format!("{:?}", command.events.borrow());
        assert!(
            events.contains("no longer describes the watched cluster") && !events.contains("repairing"),
            "{events}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn refused_creations_are_not_counted() {
    let cluster = TestCluster::running(&file(1, 1)).await;
    cluster.destroy_machine("mesos-agent-1").await;
    let without_image = file(1, 1).replace("Debian 12", "deleted");
    let (_, reasons) = cluster.watch(&without_image, 25).await;
    assert!(reasons.contains("no image") && !reasons.contains("does not start"), "{reasons}");
}

#[tokio::test(start_paused = true)]
async fn a_repair_without_steps_is_not_repeated_for_ever() {
    let cluster = TestCluster::running(&file(1, 1)).await;
    cluster.stop_machine("mesos-agent-1").await;
    // A machine with another address than the file says is left as it is.
    let healed = cluster.heal(&(file(1, 1) + "first_agent = 110\n")).await;
    assert_eq!(repairs(&healed), ["start agent-1: stopped"; 2]);
    assert!(!healed.given_up.is_empty(), "{healed:?}");
}

/// A run that is killed between removing a master's host key and writing the next one leaves this state.
#[tokio::test(start_paused = true)]
async fn a_master_without_machine_and_host_key_is_created() {
    let cluster = TestCluster::running(&file(3, 0)).await;
    cluster.destroy_machine("mesos-master-2").await;
    let network = cluster.network().await.expect("a network").id;
    let (.., observed) = cluster.plan(&cluster.client(), &file(3, 0)).await;
    let key = host_key_tag("mesos-master-2");
    let tags = [(key.as_str(), observed.tag(&key).expect("a host key"))].into_iter().collect::<TagList>();
    let delete = DeleteTags::new(vec![network], "Network").tags(tags);
    let soon = Instant::now() + Duration::from_secs(60);
    cluster.client().run(&delete, JobLength::Short, soon).await.expect("deleted");
    assert_eq!(repairs(&cluster.heal(&file(3, 0)).await), ["create master-2 again: no virtual machine"]);
    cluster.assert_complete(&file(3, 0)).await;
}

#[tokio::test(start_paused = true)]
async fn agents_that_others_have_reinstalled_are_set_up_without_a_restart() {
    let file = &file(1, 3);
    let cluster = TestCluster::running(file).await;
    tokio::time::sleep(Duration::from_secs(60)).await;
    let deadline = Instant::now() + Duration::from_secs(900);
    for agent in ["mesos-agent-1", "mesos-agent-2", "mesos-agent-3"] {
        let reinstall = RestoreVirtualMachine::new(&cluster.machine(agent).await);
        cluster.client().run(&reinstall, JobLength::Long, deadline).await.expect("a new root disk");
    }
    // The third agent keeps working, as after a migration of its disk.
    for agent in ["agent-1", "agent-2"] {
        cluster.nodes.machines.lock().expect("no panic").wipe_agent(agent);
    }
    let disk = cluster.root_disk("mesos-agent-1").await;

    let command = TestCommand::of(&cluster);
    let mut healer = new_healer(command.operation(&cluster, cluster.client(), file)).expect("a key");
    let problems = Box::pin(healer.overview()).await.expect("an overview").problems;
    let advice = Vec::from_iter(problems.iter().map(|problem| problem.remedy().to_string()));
    assert_eq!(advice, ["`mesostack heal` or `mesostack apply` sets it up again"; 2], "{problems:?}");

    let healed = cluster.heal(file).await;
    let repairs = Vec::from_iter(healed.repairs.iter().map(ToString::to_string));
    assert_eq!(
        repairs,
        [1, 2].map(|number| format!("set up agent-{number}: its root disk is newer than its set-up"))
    );
    assert!(healed.healthy, "{healed:?}");
    assert_eq!(cluster.root_disk("mesos-agent-1").await, disk);
    let (plan, ..) = cluster.plan(&cluster.client(), file).await;
    assert!(plan.to_string().contains("node mesos-agent-3: set up"), "{plan}");
}
