//! Agents refuse to start with changed attributes, as real ones do: they need a new agent id first.

use std::{collections::BTreeMap, sync::atomic::Ordering};

use mesostack_cluster::{Failure, StepError};
use mesostack_node::{Configuration, NodeEndpoint};

use crate::{
    crashes::{Scenario, kill_at_every_poll},
    host_keys::machine_of,
    test_cluster::{TestCluster, file},
};

/// The ids and attributes of the simulated agents.
#[derive(Clone, Debug, Default)]
pub(crate) struct AgentIds(BTreeMap<String, Agent>);

#[derive(Clone, Debug, Default)]
struct Agent {
    /// The host key of its virtual machine.
    machine: String,
    /// The line with the attributes in the node's configuration.
    attributes: String,
    /// The attributes with which it registered; none without an agent id.
    registered: Option<String>,
    /// Set if the master has marked the agent id as gone.
    marked_gone: bool,
    /// Set if the node has a note that the agent gets a new id.
    new_id_noted: bool,
}

impl AgentIds {
    /// Starts an agent with a configuration. Panics where a real agent would refuse to start.
    pub(crate) fn start(&mut self, at: &NodeEndpoint, configuration: &Configuration) {
        let name = at.node.name();
        let machine = machine_of(at);
        let agent = self.0.entry(name.clone()).or_default();
        if agent.machine != machine {
            *agent = Agent { machine, ..Agent::default() };
        }
        let lines = configuration.files.iter().flat_map(|file| file.contents.lines());
        let attributes = lines.filter(|line| line.starts_with("MESOS_ATTRIBUTES=")).collect::<String>();
        if let Some(registered) = &agent.registered {
            assert!(!agent.marked_gone, "{name} starts with an id that is marked as gone");
            let lost = registered.split(['=', ';']).find(|word| !attributes.contains(*word));
            assert_eq!(lost, None, "{name} refuses to start with {attributes}");
        }
        agent.registered.get_or_insert_with(|| attributes.clone());
        agent.attributes = attributes;
    }

    /// The node's answer to a question for the agent's attributes.
    pub(crate) fn info(&self, name: &str) -> String {
        let Some(agent) = self.0.get(name).filter(|agent| !agent.attributes.is_empty()) else {
            return String::new();
        };
        let note = if agent.new_id_noted { "on its way to a new id\n" } else { "" };
        format!("{}\nMESOS_WORK_DIR=/var/lib/mesos/agent\n{note}", agent.attributes)
    }

    /// Notes that an agent has lost its root disk, with its configuration and its id.
    pub(crate) fn lose_root_disk(&mut self, name: &str) {
        self.0.remove(name);
    }

    pub(crate) fn note(&mut self, name: &str) {
        self.0.entry(name.to_owned()).or_default().new_id_noted = true;
    }

    pub(crate) fn drain(&mut self, name: &str) {
        self.0.entry(name.to_owned()).or_default().marked_gone = true;
    }

    /// Returns the agents that were drained and are still there.
    pub(crate) fn drained(&self) -> Vec<&str> {
        self.0.iter().filter(|(_, agent)| agent.marked_gone).map(|(name, _)| name.as_str()).collect()
    }

    pub(crate) fn remove(&mut self, name: &str) {
        let agent = self.0.entry(name.to_owned()).or_default();
        assert!(agent.marked_gone || agent.registered.is_none(), "{name} loses its id with its tasks");
        agent.registered = None;
        agent.marked_gone = false;
        agent.new_id_noted = false;
    }
}

/// A configuration file whose agents have these attributes.
fn file_with_attributes(attributes: &str) -> String {
    format!("{}[mesos.agent]\nattributes = \"{attributes}\"\n", file(1, 2))
}

#[tokio::test(start_paused = true)]
async fn an_agent_with_another_attribute_gets_a_new_id_and_its_tasks_move_first() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file_with_attributes("rack:r1")).await;
    let drained = || cluster.nodes.drained.lock().expect("no panic").clone();

    cluster.apply(&file_with_attributes("rack:r1;row:7")).await;
    assert_eq!(drained(), [] as [String; 0], "agents accept an additional attribute");

    let (plan, ..) = cluster.plan(&cluster.client(), &file_with_attributes("rack:r2")).await;
    let line = "node mesos-agent-1: set up, since its attribute rack changes from r1 to r2; its tasks move to other agents, \
                and it registers with a new id";
    assert!(plan.lines().iter().any(|(_, shown)| shown == line), "{plan}");
    cluster.apply(&file_with_attributes("rack:r2")).await;
    cluster.assert_complete(&file_with_attributes("rack:r2")).await;
    let mut all = drained();
    all.sort();
    assert_eq!(all, ["agent-1", "agent-2"]);
}

#[tokio::test(start_paused = true)]
async fn an_agent_whose_tasks_cannot_move_keeps_them_until_a_master_leads() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file_with_attributes("rack:r1")).await;
    cluster.nodes.leaderless.store(true, Ordering::Relaxed);
    let unfinished = cluster
        .apply_over(cluster.client(), &file_with_attributes("rack:r2"))
        .await
        .expect_err("no master leads");
    let tasks_remain = |failure: &Failure| matches!(failure.error, StepError::MoveFailed { .. });
    assert!(unfinished.failures.iter().any(tasks_remain), "{:?}", unfinished.failures);
    cluster.nodes.leaderless.store(false, Ordering::Relaxed);
    cluster.apply(&file_with_attributes("rack:r2")).await;
    cluster.assert_complete(&file_with_attributes("rack:r2")).await;
}

#[tokio::test(start_paused = true)]
async fn change_of_an_attribute_killed_at_every_poll() {
    let before = file_with_attributes("rack:r1");
    let target = file_with_attributes("rack:r2");
    assert!(kill_at_every_poll(Scenario::change("another attribute", before, target)).await > 30);
}
