//! WireGuard between the nodes: its keys, and the lists of peers that the nodes get.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use mesostack_config::Role;
use mesostack_node::{self as node, Configuration, NodeEndpoint, PeerList};
use mesostack_operations::commands::protect::{Change, protect};
use serde_json::Value;
use tokio::time::Instant;

use crate::{
    command::TestCommand,
    crashes::operations::kill_operation,
    host_keys::machine_of,
    request::Request,
    sample::is_long,
    test_cluster::{TestCluster, file, file_with_bastion},
    upgrade::OPTIONS,
};

/// The last machine of each node, by the node's name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tunnels {
    machines: BTreeMap<String, Machine>,
    /// Number of lists that agents were given over SSH.
    lists_for_agents: usize,
    /// A node that cannot make keys.
    without_wireguard: Option<String>,
}

#[derive(Clone, Debug, Default)]
struct Machine {
    host_key: String,
    keys: BTreeMap<u32, String>,
    peers: PeerList,
    /// The settings of the service, if the machine has it.
    settings: Option<Value>,
}

impl Machine {
    fn is_in(&self, list: &PeerList, generation: u32) -> bool {
        self.keys.get(&generation).is_some_and(|key| list.lines.contains(&format!(" {generation}:{key}")))
    }

    fn used_generation(&self) -> Option<u32> {
        let settings = self.settings.as_ref().filter(|settings| settings["is_used"] == true)?;
        settings["generation"].as_u64()?.try_into().ok()
    }
}

impl Tunnels {
    /// Returns the lines of the list that a node was given last.
    pub(crate) fn lines_of(&self, node: &str) -> &str {
        &self.machines[node].peers.lines
    }

    fn machine(&mut self, at: &NodeEndpoint) -> &mut Machine {
        let machine = self.machines.entry(at.node.name()).or_default();
        let host_key = machine_of(at);
        if machine.host_key != host_key {
            *machine = Machine { host_key, ..Machine::default() };
        }
        machine
    }

    pub(crate) fn public_keys(
        &mut self,
        at: &NodeEndpoint,
        generations: &[u32],
    ) -> Result<Vec<String>, node::Error> {
        if self.without_wireguard == Some(at.node.name()) {
            return Err(node::Error::NoPublicKey { node: at.node.name() });
        }
        let keys = &mut self.machine(at).keys;
        let new = || BASE64_STANDARD.encode(rand::random::<[u8; 32]>());
        Ok(generations.iter().map(|generation| keys.entry(*generation).or_insert_with(new).clone()).collect())
    }

    pub(crate) fn give(&mut self, at: &NodeEndpoint, peers: &PeerList) {
        self.lists_for_agents += usize::from(at.node.role == Role::Agent);
        let machine = self.machine(at);
        if peers.serial >= machine.peers.serial {
            machine.peers = peers.clone();
        }
    }

    /// Takes the settings of a configuration, and asserts that the node's list has the key with which it sends.
    pub(crate) fn set_up(&mut self, at: &NodeEndpoint, configuration: &Configuration) {
        let file = configuration.files.iter().find(|file| file.path.ends_with("/encryption/settings.json"));
        let machine = self.machine(at);
        machine.settings = file.map(|file| serde_json::from_str(&file.contents).expect("JSON"));
        if machine.settings.is_none() {
            machine.keys.clear();
            machine.peers = Default::default();
        }
        let used = machine.used_generation();
        assert!(used.is_none_or(|used| machine.is_in(&machine.peers, used)), "{}", at.node.name());
    }

    /// Returns the list that a node has after it has asked the masters whose keys it knows.
    fn fetched_list(&self, machine: &Machine, present: &BTreeSet<String>) -> PeerList {
        let used = machine.used_generation().expect("a node that sends through WireGuard");
        let masters =
            present.iter().filter(|name| name.starts_with("master")).map(|name| &self.machines[name]);
        let masters =
            masters.filter(|master| master.is_in(&machine.peers, used) && machine.is_in(&master.peers, used));
        masters.chain([machine]).map(|one| &one.peers).max_by_key(|list| list.serial).expect("a list").clone()
    }
}

fn encrypted(file: &str) -> String {
    format!("{file}[security]\nencryption = true\n")
}

impl TestCluster {
    pub(crate) fn tunnels(&self) -> Tunnels {
        self.nodes.tunnels.lock().expect("no panic").clone()
    }

    /// Asserts that each node requires WireGuard, and knows the keys of the present machines and no others. Returns these keys.
    pub(crate) async fn assert_encrypted(&self, file: &str) -> BTreeSet<String> {
        self.assert_complete(file).await;
        let (_, desired, _) = self.plan(&self.client(), file).await;
        let present = desired.machines().iter().map(|machine| machine.node.name()).collect::<BTreeSet<_>>();
        let tunnels = self.tunnels();
        let mut keys = BTreeSet::new();
        for (name, machine) in present.iter().map(|name| (name, &tunnels.machines[name])) {
            let list = tunnels.fetched_list(machine, &present);
            let used = machine.used_generation().expect("used");
            assert_eq!(machine.settings.as_ref().expect("settings")["is_required"], true, "{name}");
            assert_eq!(list.lines.lines().count(), present.len(), "{name}: {list:?}");
            assert!(present.iter().all(|peer| tunnels.machines[peer].is_in(&list, used)), "{name}: {list:?}");
            keys.insert(machine.keys[&used].clone());
        }
        keys
    }

    pub(crate) async fn change_protection(&self, file: &str, change: Change) {
        self.protect(&TestCommand::of(self), self.client(), file, change).await;
    }
}

#[tokio::test(start_paused = true)]
async fn encryption_is_turned_on_rotated_and_turned_off() {
    let plain = &file(3, 2);
    let file = &encrypted(&file(3, 2));
    let cluster = TestCluster::running(plain).await;
    cluster.change_protection(file, Change::ToFile).await;
    let first = cluster.assert_encrypted(file).await;
    cluster.change_protection(file, Change::NewPasswords { all: false }).await;
    assert_eq!(cluster.assert_encrypted(file).await, first);
    cluster.change_protection(file, Change::NewPasswords { all: true }).await;
    assert!(cluster.assert_encrypted(file).await.is_disjoint(&first));
    cluster.change_protection(plain, Change::ToFile).await;
    cluster.assert_complete(plain).await;
    assert!(cluster.tunnels().machines.values().all(|machine| machine.settings.is_none()));
    let (.., observed) = cluster.plan(&cluster.client(), plain).await;
    assert_eq!([observed.tag("mesostack.peers"), observed.tag("mesostack.wg1.mesos-agent-1")], [None, None]);
}

#[tokio::test(start_paused = true)]
async fn nodes_that_leave_or_get_new_machines_lose_their_keys() {
    let file = |masters, agents| encrypted(&file(masters, agents));
    let cluster = TestCluster::running(&file(1, 2)).await;
    for (masters, agents) in [(1, 2), (3, 3), (5, 1), (3, 2)] {
        cluster.apply(&file(masters, agents)).await;
        cluster.assert_encrypted(&file(masters, agents)).await;
    }
    for node in ["agent-1", "master-2"] {
        let before = cluster.assert_encrypted(&file(3, 2)).await;
        cluster.apply(Request::replacing(file(3, 2), node)).await;
        assert_eq!(before.difference(&cluster.assert_encrypted(&file(3, 2)).await).count(), 1, "{node}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_and_a_recovery_give_the_new_machines_new_keys() {
    let file = &encrypted(&file(3, 2));
    let cluster = TestCluster::with_upgrade_model(file).await;
    let first = cluster.assert_encrypted(file).await;
    cluster.build_newer_image("mesos-agent-2", "1.11.24").await;
    cluster.try_upgrade(cluster.client(), file, &OPTIONS).await.unwrap_or_else(|stopped| panic!("{stopped}"));
    assert!(cluster.assert_encrypted(file).await.is_disjoint(&first));

    let cluster = TestCluster::running(file).await;
    let first = cluster.assert_encrypted(file).await;
    cluster.nodes.master_disks()[0].fill();
    cluster.lose_masters().await;
    cluster.recover(cluster.client(), file).await.expect("a recovery");
    assert_eq!(
        cluster.assert_encrypted(file).await.intersection(&first).count(),
        2,
        "the agents keep theirs"
    );
}

#[tokio::test(start_paused = true)]
async fn heal_gives_the_keys_to_an_agent_that_has_missed_all_new_masters() {
    let file = &encrypted(&file(3, 1));
    let cluster = TestCluster::running(file).await;
    cluster.nodes.unreachable.lock().expect("no panic").insert("agent-1".to_owned());
    for master in ["master-1", "master-2", "master-3"] {
        cluster.apply(Request::replacing(file.clone(), master)).await;
    }
    cluster.nodes.unreachable.lock().expect("no panic").clear();
    let before = cluster.tunnels().machines["agent-1"].peers.serial;
    cluster.break_agent("agent-1");
    let command = TestCommand::of(&cluster);
    let mut healer =
        mesostack_operations::commands::heal::new_healer(command.operation(&cluster, cluster.client(), file))
            .expect("a key");
    let is_restarted = async {
        while cluster.nodes.restarted.lock().expect("no panic").iter().all(|(node, _)| node != "agent-1") {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    };
    // This fake agent would stay broken, and get a new machine.
    tokio::select! {
        _ = Box::pin(healer.repair_all()) => panic!("no service was restarted"),
        () = is_restarted => {}
    }
    let tunnels = cluster.tunnels();
    assert!(tunnels.machines["agent-1"].peers.serial > before);
    assert_eq!(tunnels.machines["agent-1"].peers, tunnels.machines["master-3"].peers);
}

#[tokio::test(start_paused = true)]
async fn changes_of_the_encryption_killed_at_polls() {
    let plain = file(3, 1);
    let file = encrypted(&file(3, 1));
    let changes = [
        ("turning encryption on", &plain, &file, Change::ToFile),
        ("new keys", &file, &file, Change::NewPasswords { all: true }),
        ("turning encryption off", &file, &plain, Change::ToFile),
    ];
    for (name, before, after, change) in changes {
        let run = async |cluster: &TestCluster, client| {
            cluster.protect(&TestCommand::of(cluster), client, after, change).await;
        };
        let finish = async |cluster: &TestCluster, _: &str| {
            run(cluster, cluster.client()).await;
            if *after == file {
                drop(cluster.assert_encrypted(after).await)
            } else {
                cluster.assert_complete(after).await
            }
        };
        kill_operation(name, &TestCluster::running(before).await, 2, &run, finish).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_removed_agent_loses_its_key_also_if_the_run_is_killed() {
    let before = encrypted(&file(1, 2));
    let after = encrypted(&file(1, 1));
    let run = async |cluster: &TestCluster, client| drop(cluster.apply_over(client, &after).await);
    let finish = async |cluster: &TestCluster, _: &str| {
        cluster.apply(&after).await;
        cluster.assert_encrypted(&after).await;
    };
    kill_operation("removal of a peer", &TestCluster::running(&before).await, 4, run, finish).await;
}

#[tokio::test(start_paused = true)]
async fn an_image_without_wireguard_is_refused_before_the_question() {
    let cluster = TestCluster::running(&file(1, 1)).await;
    let (.., observed) = cluster.plan(&cluster.client(), &file(1, 1)).await;
    let image = observed.catalogue.template.expect("an image").id;
    let tag = [
        ("resourceids", image.as_str()),
        ("resourcetype", "Template"),
        ("tags[0].key", "mesostack.program.haproxy"),
        ("tags[0].value", "haproxy 2.6"),
    ];
    cluster.client().raw("createTags", cloudstack::Effect::Write, &tag).await.expect("a tag");
    tokio::time::sleep(Duration::from_secs(5)).await;
    let command = TestCommand::of(&cluster);
    let file = encrypted(&file(1, 1));
    let refused =
        Box::pin(protect(&command.operation(&cluster, cluster.client(), &file), Change::ToFile)).await;
    let refused = format!("{:?}", refused.expect_err("a refusal"));
    assert!(refused.contains("WireGuard"), "{refused}");
    assert!(command.questions.borrow().is_empty());
}

#[tokio::test(start_paused = true)]
async fn encryption_that_a_node_cannot_get_is_given_up_again() {
    let plain = &file(1, 2);
    let file = &encrypted(&file(1, 2));
    let cluster = TestCluster::running(plain).await;
    cluster.nodes.tunnels.lock().expect("no panic").without_wireguard = Some("agent-2".to_owned());
    let command = TestCommand::of(&cluster);
    Box::pin(protect(&command.operation(&cluster, cluster.client(), file), Change::ToFile))
        .await
        .expect_err("no key");
    cluster.change_protection(plain, Change::ToFile).await;
    cluster.assert_complete(plain).await;
    assert!(cluster.tunnels().machines.values().all(|machine| machine.settings.is_none()));
}

#[tokio::test(start_paused = true)]
async fn a_new_agent_needs_no_connection_to_the_other_agents() {
    let agents = if is_long() { 1000 } else { 20 };
    let mut times = Vec::new();
    for is_encrypted in [false, true] {
        let file = |agents| {
            let file = file_with_bastion(3, agents)
                + "first_master = 2\nfirst_agent = 10\n[network]\nrange = '10.0.0.0/22'\n";
            if is_encrypted { encrypted(&file) } else { file }
        };
        let cluster = TestCluster::new().await;
        cluster.apply(&file(agents)).await;
        let began = Instant::now();
        let lists = cluster.tunnels().lists_for_agents;
        cluster.apply(&file(agents + 1)).await;
        times.push(began.elapsed());
        assert_eq!(cluster.tunnels().lists_for_agents - lists, usize::from(is_encrypted));
    }
    println!("one more agent for {agents}, without and with encryption: {times:?}");
    assert!(times[1] < times[0] + Duration::from_secs(60), "{times:?}");
}
