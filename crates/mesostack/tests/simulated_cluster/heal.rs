//! Repairs of clusters that somebody has damaged behind mesostack's back.

use std::{collections::BTreeSet, time::Duration};

use cloudstack::{JobLength, resource::StopVirtualMachine};
use mesostack::{
    cluster::{Observed, RequestedChanges, apply, host_key_tag, plan},
    heal::{Case, History, Next, Repair, ailments, keep_running_image, next},
    node::{AgentState, AgentStatus, NodeEndpoint, Nodes as _, Status, host_name},
};
use tokio::time::{Instant, sleep};

use crate::test_cluster::{TestCluster, file};

impl TestCluster {
    async fn stop_machine(&self, host_name: &str) {
        let (client, soon) = (self.client(), Instant::now() + Duration::from_secs(600));
        let machine = self.machine(host_name).await;
        client.run(&StopVirtualMachine::new(&machine), JobLength::Long, soon).await.expect("stopped");
    }

    /// Reads the health of the existing nodes. Agents in `silent` do not answer.
    async fn health(&self, desired: &mesostack::cluster::Desired, observed: &Observed) -> Status {
        let masters = desired.spec.masters().into_iter().map(|node| NodeEndpoint {
            public_address: observed.public_address().expect("an address").address,
            host_key: observed
                .tag(&host_key_tag(&host_name(&desired.spec, &node)))
                .expect("a host key")
                .parse()
                .expect("a valid host key"),
            masters: [].into(),
            node,
        });
        let masters = masters.collect::<Vec<_>>();
        let mut status = self.nodes.status(&masters, &[], Instant::now() + Duration::from_secs(30)).await;
        let silent = self.nodes.silent.lock().expect("no panic").clone();
        let agents = desired.agents(observed).into_iter().map(|node| {
            let is_silent = silent.contains(&node.name());
            let state = if is_silent { AgentState::Missing } else { AgentState::Active };
            AgentStatus {
                node: node.name(),
                registered: !is_silent,
                active: !is_silent,
                id: None,
                state,
                group: None,
            }
        });
        status.agents = agents.collect();
        status
    }

    /// Repairs the cluster, as the command does. Returns the repairs.
    async fn heal(&self, file: &str) -> (Vec<String>, Next) {
        let (mut history, mut repairs) = (History::default(), Vec::new());
        loop {
            let client = self.client();
            let (_, desired, mut observed) = self.plan(&client, file).await;
            let existing = desired.existing(&observed);
            let status = self.health(&existing, &observed).await;
            let ailing = ailments(&existing, &observed, &status);
            history.observe(&ailing, Instant::now());
            let repair = match next(&Case { ailing: &ailing, status: &status }, &history, Instant::now()) {
                Next::Repair(repair) => repair,
                Next::Wait(_) => {
                    sleep(Duration::from_secs(5)).await;
                    continue;
                }
                ended => return (repairs, ended),
            };
            history.note(&repair, Instant::now());
            repairs.push(repair.to_string());
            let replace = match &repair {
                // Restarts do not help.
                Repair::Restart(_) => continue,
                Repair::Replace(node) => {
                    self.nodes.silent.lock().expect("no panic").remove(&node.to_string());
                    [*node].into()
                }
                _ => BTreeSet::new(),
            };
            let changes =
                RequestedChanges { only: Some(repair.nodes()), replace, ..RequestedChanges::default() };
            let target = existing.with_changes(changes);
            keep_running_image(&mut observed, &target, &repair, &status);
            let plan = plan(&target, &observed);
            if !plan.obstacles.is_empty() {
                history.refuse(&repair, &plan.obstacles[0].message, Instant::now());
                continue;
            }
            let applied = apply(&plan, &self.context(client, target, observed)).await;
            applied.unwrap_or_else(|error| panic!("{error}: {:#?}", error.failures));
            history.note_end(&repair, Instant::now());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_destroyed_master_and_agent_are_made_again_and_a_stopped_one_is_started() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(3, 3)).await;
    cluster.destroy_machine("mesos-master-2").await;
    cluster.destroy_machine("mesos-agent-1").await;
    cluster.stop_machine("mesos-agent-3").await;
    // The file asks for more by now, which a repair leaves to apply.
    let (repairs, ended) = cluster.heal(&file(3, 5)).await;
    assert_eq!(
        repairs,
        [
            "start agent-3: stopped",
            "create master-2 again: no virtual machine",
            "create agent-1 again: no virtual machine",
        ]
    );
    assert_eq!(ended, Next::Nothing);
    cluster.assert_complete(&file(3, 3)).await;
    assert_eq!(cluster.heal(&file(3, 3)).await, (Vec::new(), Next::Nothing));
}

#[tokio::test(start_paused = true)]
async fn an_agent_that_stays_broken_is_drained_and_replaced() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(3, 2)).await;
    let before = cluster.machine("mesos-agent-2").await;
    cluster.nodes.silent.lock().expect("no panic").insert("agent-2".to_owned());
    let (repairs, ended) = cluster.heal(&file(3, 2)).await;
    let restart = "restart mesos-agent.service on agent-2";
    assert_eq!(repairs, [restart, restart, "replace agent-2: it stays broken"]);
    assert_eq!(ended, Next::Nothing);
    assert_eq!(*cluster.nodes.drained.lock().expect("no panic"), ["agent-2"]);
    assert_ne!(cluster.machine("mesos-agent-2").await, before);
    cluster.assert_complete(&file(3, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn a_lost_majority_is_not_repaired() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(3, 1)).await;
    cluster.destroy_machine("mesos-master-1").await;
    cluster.destroy_machine("mesos-master-2").await;
    let (_, ended) = cluster.heal(&file(3, 1)).await;
    let Next::GivenUp(nodes) = ended else { panic!("{ended:?}") };
    assert!(nodes.values().all(|reason| reason.contains("their data are lost")), "{nodes:?}");
    let machines = cluster.client().list(&cloudstack::resource::ListVirtualMachines::new()).await;
    assert_eq!(machines.expect("a list").len(), 2, "nothing was created");
}

#[tokio::test(start_paused = true)]
async fn a_repair_does_not_bring_a_newer_image_into_the_cluster() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(3, 2)).await;
    let (.., observed) = cluster.plan(&cluster.client(), &file(3, 2)).await;
    cluster.build_newer_image("mesos-agent-2", "2.0.0").await;
    cluster.destroy_machine("mesos-master-2").await;
    cluster.destroy_machine("mesos-agent-1").await;
    assert_eq!(cluster.heal(&file(3, 2)).await.1, Next::Nothing);
    cluster.assert_all_made_from(&observed.catalogue.template.expect("an image").id).await;
}

#[tokio::test(start_paused = true)]
async fn the_only_master_is_left_to_apply_when_the_passwords_are_lost_with_it() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(1, 1)).await;
    cluster.destroy_machine("mesos-master-1").await;
    let (_, ended) = cluster.heal(&file(1, 1)).await;
    let Next::GivenUp(nodes) = ended else { panic!("{ended:?}") };
    assert!(nodes.values().all(|reason| reason.contains("passwords")), "{nodes:?}");
    cluster.apply(&file(1, 1)).await;
    cluster.assert_complete(&file(1, 1)).await;
}
