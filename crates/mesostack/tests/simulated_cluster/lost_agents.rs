//! A lost agent returns under its own name, with its own data disk, whatever happened to the other agents before.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use cloudstack::Id;
use mesostack_cluster::{Action, Plan, output::output};
use mesostack_messages::events::{Event, Listener};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IteratorRandom};
use tokio_util::sync::CancellationToken;

use crate::{
    data_disks::file_with_disks,
    request::Request,
    runs::apply,
    sample,
    test_cluster::{TestCluster, file},
};

/// The groups of the random clusters. Agents without a group have the empty name.
const GROUPS: [&str; 3] = ["", "gpu", "ssd"];
/// The number of changes in one sequence.
const CHANGES: usize = 10;

/// Returns the host names of the agents whose disks a plan deletes.
fn deleted_disks(plan: &Plan) -> BTreeSet<String> {
    let agents = plan.steps().iter().filter_map(|step| match &step.action {
        Action::DeleteDataDisk(step) => step.agent.clone(),
        _ => None,
    });
    agents.collect()
}

impl TestCluster {
    async fn plan_deleting_disks(&self, file: String) -> Plan {
        self.plan(&self.client(), Request::deleting_disks(file)).await.0
    }

    /// Returns the agents that have a machine, by their names, each with its group and its attached data disk.
    async fn agents_with_disks(&self, file: &str) -> BTreeMap<String, (String, Option<Id>)> {
        let (_, desired, observed) = self.plan(&self.client(), file).await;
        let agents = output(&desired, &observed).expect("a cluster").agents.into_iter().filter_map(|agent| {
            let machine = &observed.machine(&agent.host_name)?.reference.id;
            let disk = observed.mounted_data_disk(&agent.host_name);
            let disk = disk.filter(|disk| disk.machine.as_ref().is_some_and(|at| at.id == *machine));
            Some((agent.name, (agent.group.unwrap_or_default(), disk.map(|disk| disk.reference.id.clone()))))
        });
        agents.collect()
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_agent_returns_although_a_lower_number_is_free() {
    for (three, two) in [(file_with_disks(3), file_with_disks(2)), (file(1, 3), file(1, 2))] {
        let cluster = TestCluster::running(&three).await;
        cluster.apply(Request::without(two.clone(), &["agent-1"])).await;
        let before = cluster.agents_with_disks(&two).await;
        cluster.destroy_machine("mesos-agent-3").await;
        assert!(!deleted_disks(&cluster.plan_deleting_disks(two.clone()).await).contains("mesos-agent-3"));
        assert!(cluster.heal(&two).await.healthy);
        assert_eq!(Vec::from_iter(before.keys()), ["agent-2", "agent-3"]);
        assert_eq!(cluster.agents_with_disks(&two).await, before);
    }
}

#[tokio::test(start_paused = true)]
async fn the_disk_of_a_lost_agent_without_a_place_in_the_file_is_kept() {
    let cluster = TestCluster::running(&file_with_disks(2)).await;
    cluster.destroy_machine("mesos-agent-1").await;
    let plan = cluster.plan_deleting_disks(file_with_disks(1)).await;
    assert_eq!(deleted_disks(&plan), BTreeSet::new());
    assert!(plan.to_string().contains("mesos-agent-1 is lost, and is not created again"), "{plan}");
}

/// A listener that interrupts the run as soon as a machine is discarded.
#[derive(Debug)]
struct StopAfterDiscard(CancellationToken);

impl Listener for StopAfterDiscard {
    fn on_event(&self, event: Event) {
        if matches!(event, Event::Done { work, .. } if work.0.starts_with("discard ")) {
            self.0.cancel();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_stopped_agent_whose_removal_was_interrupted_does_not_count_as_lost() {
    let cluster = TestCluster::running(&file_with_disks(3)).await;
    let two = file_with_disks(2);
    cluster.stop_machine("mesos-agent-1").await;
    let (plan, desired, observed) =
        cluster.plan(&cluster.client(), Request::without(two.clone(), &["agent-1"])).await;
    let mut context = cluster.context(cluster.client(), desired, observed);
    context.listener = Arc::new(StopAfterDiscard(context.stop.clone()));
    let unfinished = apply(&plan, &context).await.expect_err("an interruption");
    assert!(unfinished.interrupted && unfinished.failures.is_empty(), "{unfinished}");
    cluster.destroy_machine("mesos-agent-3").await;
    cluster.apply(&two).await;
    assert_eq!(Vec::from_iter(cluster.agents_with_disks(&two).await.keys()), ["agent-2", "agent-3"]);
}

#[tokio::test(start_paused = true)]
async fn a_new_agent_of_another_group_does_not_get_the_disk_of_a_lost_agent() {
    let with_group =
        file_with_disks(1) + "[[cluster.group]]\nname = \"gpu\"\nagents = 1\ndata_disk = \"10GB\"\n";
    let cluster = TestCluster::running(&with_group).await;
    let without = file_with_disks(2);
    cluster.destroy_machine("mesos-agent-2").await;
    cluster.apply(&without).await;
    assert_eq!(Vec::from_iter(cluster.agents_with_disks(&without).await.keys()), ["agent-1", "agent-3"]);
    assert_eq!(cluster.kept().await, ["mesos-agent-2"]);
}

/// A cluster under random changes, and the agents that its user believes it to have.
struct Sequence {
    cluster: TestCluster,
    random: StdRng,
    /// The number of agents in the file for each group.
    counts: BTreeMap<&'static str, u16>,
    agents: BTreeMap<String, (String, Option<Id>)>,
    lost: BTreeSet<String>,
    history: Vec<String>,
}

impl Sequence {
    fn file(counts: &BTreeMap<&str, u16>) -> String {
        let groups =
            counts.iter().filter(|(name, count)| !name.is_empty() && **count > 0).map(|(name, count)| {
                format!("[[cluster.group]]\nname = \"{name}\"\nagents = {count}\ndata_disk = \"10GB\"\n")
            });
        file_with_disks(counts[""]) + &groups.collect::<String>()
    }

    async fn change(&mut self) {
        let group = GROUPS[self.random.random_range(0..GROUPS.len())];
        let agent = self.agents.keys().choose(&mut self.random).expect("an agent").clone();
        match self.random.random_range(0..8) {
            0..4 => return self.lose(agent).await,
            4 => {
                self.history.push("heal".to_owned());
                assert!(self.cluster.heal(&Self::file(&self.counts)).await.healthy, "{:?}", self.history);
            }
            5 if self.agents.len() > 2 => self.apply(Some(agent), None).await,
            5 | 6 => self.apply(None, Some(group)).await,
            _ if self.agents[&agent].0 == group => self.apply(None, None).await,
            _ => self.apply(Some(agent), Some(group)).await,
        }
        self.assert_all_returned().await;
    }

    async fn lose(&mut self, agent: String) {
        if !self.lost.insert(agent.clone()) {
            return;
        }
        self.history.push(format!("lose {agent}"));
        self.cluster.destroy_machine(&format!("mesos-{agent}")).await;
        // Neither the file nor a file with fewer agents makes a lost agent's disk unused.
        let fewer = self.counts.iter().map(|(group, count)| (*group, (*count).min(1))).collect();
        for counts in [&self.counts, &fewer] {
            let deleted = deleted_disks(&self.cluster.plan_deleting_disks(Self::file(counts)).await);
            let is_kept = |agent: &String| !deleted.contains(&format!("mesos-{agent}"));
            assert!(self.lost.iter().all(is_kept), "{deleted:?} after {:?}", self.history);
        }
    }

    /// Removes an agent by its name, and adds an agent to a group. Both together move an agent to another group.
    async fn apply(&mut self, removed: Option<String>, grown: Option<&'static str>) {
        self.history.push(format!("remove {removed:?}, add to {grown:?}"));
        let shrunk = removed.as_ref().and_then(|agent| self.agents.remove(agent)).map(|(group, _)| group);
        for (group, count) in &mut self.counts {
            *count = *count + u16::from(grown == Some(*group)) - u16::from(shrunk.as_deref() == Some(*group));
        }
        let request = Request::without(Self::file(&self.counts), removed.as_deref().as_slice());
        let ended = self.cluster.try_run(self.cluster.client(), Some(&request), &request).await;
        assert_eq!(ended, Ok(()), "{:?}", self.history);
    }

    async fn assert_all_returned(&mut self) {
        let now = self.cluster.agents_with_disks(&Self::file(&self.counts)).await;
        for (name, group_and_disk) in &self.agents {
            assert_eq!(now.get(name), Some(group_and_disk), "{name} after {:?}", self.history);
        }
        assert_eq!(now.len(), usize::from(self.counts.values().sum::<u16>()), "{:?}", self.history);
        assert!(now.values().all(|(_, disk)| disk.is_some()), "{now:?} after {:?}", self.history);
        self.agents = now;
        self.lost = BTreeSet::new();
    }
}

#[tokio::test(start_paused = true)]
async fn lost_agents_return_with_their_disks_after_random_removals_additions_and_changes_of_group() {
    let sequences = if sample::is_long() { 200 } else { 8 };
    for seed in (0..sequences).map(|number| sample::seed() * 1000 + number) {
        let counts = BTreeMap::from_iter(GROUPS.into_iter().zip([3, 1, 0]));
        let mut sequence = Sequence {
            cluster: TestCluster::running(&Sequence::file(&counts)).await,
            random: StdRng::seed_from_u64(seed),
            counts,
            agents: BTreeMap::new(),
            lost: BTreeSet::new(),
            history: vec![format!("seed {seed}")],
        };
        sequence.assert_all_returned().await;
        for _ in 0..CHANGES {
            Box::pin(sequence.change()).await;
        }
        sequence.apply(None, None).await;
        sequence.assert_all_returned().await;
    }
}
