//! The host keys that are not in user-data: their model for the fake nodes, and their changes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Mutex,
    time::Duration,
};

use cloudstack::{Client, JobLength, resource::RestoreVirtualMachine};
use mesostack_cluster::{Observed, OpenChoice, host_key_tag};
use mesostack_node::{HostKeyChange, NodeEndpoint};
use mesostack_operations::commands::{
    protect::{Change, Protected, protect},
    revoke::revoke,
};
use remote::{HostKey, HostKeyPair};
use tokio::time::{Instant, sleep};

use crate::{
    command::TestCommand,
    crashes::kill_operation,
    protect::unprotected,
    request::Request,
    runs::apply_or_replace,
    test_cluster::{TestCluster, file, file_with_bastion},
};

/// The key of the user-data for each own key of a fake machine. Keys are random, so all tests can share the list.
static FIRST_KEYS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

/// Returns the key in the user-data of an endpoint's machine, by which the fake nodes tell a node's machines apart.
pub(crate) fn machine_of(at: &NodeEndpoint) -> String {
    let key = at.host_key.to_string();
    FIRST_KEYS.lock().expect("no panic").get(&key).cloned().unwrap_or(key)
}

/// The machines' own keys, by the keys of the machines' user-data.
#[derive(Clone, Debug, Default)]
pub(crate) struct HostKeys {
    pub(crate) shown: BTreeMap<String, HostKey>,
    next: BTreeMap<String, HostKey>,
}

impl HostKeys {
    fn shown_by(&self, machine: &str) -> HostKey {
        self.shown.get(machine).cloned().unwrap_or_else(|| machine.parse().expect("a key"))
    }

    /// Lets the machines of a stored cluster show the own keys that its record has.
    pub(crate) fn take_from_record(&mut self, observed: &Observed) {
        for name in observed.machines.iter().map(|machine| &machine.reference.name) {
            let first = observed.tag(&host_key_tag(name)).expect("a key");
            if let Some(own) = (0..2).find_map(|slot| observed.tag(&format!("mesostack.sshkey{slot}.{name}")))
            {
                FIRST_KEYS.lock().expect("no panic").insert(own.to_owned(), first.to_owned());
                self.shown.insert(first.to_owned(), own.parse().expect("a key"));
            }
        }
    }

    pub(crate) fn make(&mut self, at: &NodeEndpoint) -> HostKeyChange {
        self.keep(at, HostKeyPair::generate().public)
    }

    pub(crate) fn keep(&mut self, at: &NodeEndpoint, next: HostKey) -> HostKeyChange {
        let machine = machine_of(at);
        let change = HostKeyChange { shown: self.shown_by(&machine), next };
        assert!(at.host_key.accepts(&change.shown), "{} shows a key that is not recorded", at.node.name());
        FIRST_KEYS.lock().expect("no panic").insert(change.next.to_string(), machine.clone());
        self.next.insert(machine, change.next.clone());
        change
    }

    pub(crate) fn show(&mut self, at: &NodeEndpoint, key: &HostKey) {
        assert_eq!(self.next.remove(&machine_of(at)).as_ref(), Some(key));
        self.shown.insert(machine_of(at), key.clone());
    }
}

impl TestCluster {
    /// Asserts that a connection to each machine would accept the key that the machine shows.
    pub(crate) fn assert_knows_host_keys(&self, observed: &Observed) {
        let keys = self.nodes.host_keys.lock().expect("no panic").clone();
        for name in observed.machines.iter().map(|machine| &machine.reference.name) {
            let shown = keys.shown_by(observed.tag(&host_key_tag(name)).expect("a key"));
            assert!(
                observed.record().trusted_host_key(name).is_some_and(|key| key.accepts(&shown)),
                "{name}"
            );
        }
    }

    /// Asserts that each node is known by one key, which is not in the node's user-data. Returns these keys.
    pub(crate) async fn own_host_keys(&self, file: &str) -> BTreeSet<String> {
        self.assert_complete(file).await;
        let (plan, _, observed) = self.plan(&self.client(), file).await;
        assert!(!plan.to_string().contains("host key"), "{plan}");
        let own_key = |name: &str| {
            let trusted = observed.record().trusted_host_key(name).expect("a key");
            assert_eq!(trusted.accepted().count(), 1, "{name}");
            assert_ne!(observed.tag(&host_key_tag(name)), Some(&*trusted.to_string()), "{name}");
            trusted.to_string()
        };
        observed.machines.iter().map(|machine| own_key(&machine.reference.name)).collect()
    }

    /// Returns a running cluster whose nodes have the keys of their user-data, as after 0.1.7.
    async fn with_keys_of_user_data(file: &str) -> Self {
        let cluster = Self::running(file).await;
        let (.., observed) = cluster.plan(&cluster.client(), file).await;
        let tags = observed.record().texts().keys().cloned();
        cluster
            .lose_tags(
                &tags
                    .filter(|key| key.contains(".sshkey") || key.contains(".secondkey."))
                    .collect::<Vec<_>>(),
            )
            .await;
        *cluster.nodes.host_keys.lock().expect("no panic") = HostKeys::default();
        cluster
    }

    async fn revoke(&self, command: &TestCommand, client: Client, file: &str) {
        let revoked = Box::pin(revoke(&command.operation(self, client, file))).await;
        revoked.expect("a run without errors").expect("a confirmation");
    }

    /// Runs the command `apply`, and returns what the command shows.
    async fn apply_as_command(&self, client: Client, file: &str) -> String {
        let command = TestCommand::of(self);
        let operation = command.operation(self, client, file);
        Box::pin(apply_or_replace(&operation)).await.expect("an apply");
        command.shown.take()
    }
}

#[tokio::test(start_paused = true)]
async fn each_new_machine_gets_its_own_key_and_other_nodes_keep_theirs() {
    let with_user_data = unprotected(&file(3, 2)).replace("[image]", "bootstrap = \"user-data\"\n[image]");
    for file in [file(3, 2), file_with_bastion(3, 2), with_user_data] {
        let cluster = TestCluster::running(&file).await;
        let mut keys = cluster.own_host_keys(&file).await;
        for node in ["agent-1", "master-2"] {
            cluster.apply(Request::replacing(file.clone(), node)).await;
            let now = cluster.own_host_keys(&file).await;
            assert_eq!(now.intersection(&keys).count(), 4, "{node}");
            keys = now;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_first_apply_that_is_killed_ends_with_own_keys() {
    let file = &file(1, 2);
    let run = async |cluster: &TestCluster, client| drop(cluster.apply_as_command(client, file).await);
    let finish = async |cluster: &TestCluster, _: &str| {
        run(cluster, cluster.client()).await;
        cluster.own_host_keys(file).await;
    };
    let prepared = TestCluster::for_operations(devcloud::ZoneConfig::simulated_time()).await;
    kill_operation("first apply", &prepared, 12, &run, finish).await;
}

#[tokio::test(start_paused = true)]
async fn an_older_cluster_gets_new_keys_from_apply_secure_after_its_plan_has_named_the_exported_files() {
    let file = &file(3, 1);
    let cluster = TestCluster::with_keys_of_user_data(file).await;
    let plan = cluster.plan_of_apply(file).await;
    let exports = "`mesostack export ssh-config`, `known-hosts` and `ansible` become outdated";
    let [OpenChoice::ReadableHostKeys { host_names }] = plan.open_choices() else { panic!("{plan}") };
    assert!(plan.is_empty() && host_names.len() == 4 && plan.to_string().contains(exports), "{plan}");

    cluster.stop_machine("mesos-agent-1").await;
    let changes = cluster.nodes.change_counts();
    let command = TestCommand::of(&cluster);
    let secure = async || cluster.protect(&command, cluster.client(), file, Change::ToFile).await;
    assert!(matches!(secure().await, Protected::Changed(_)));
    let question = command.questions.borrow()[0].clone();
    assert!(
        question.contains("The SSH host keys of 4 nodes change") && question.contains(exports),
        "{question}"
    );
    let keys = cluster.own_host_keys(file).await;
    assert_eq!(cluster.nodes.change_counts(), changes);
    assert_eq!(secure().await, Protected::Unchanged);
    cluster.protect(&command, cluster.client(), file, Change::NewPasswords { all: true }).await;
    assert_eq!(cluster.own_host_keys(file).await, keys);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_away_keeps_no_other_node_from_its_new_key() {
    let file = &file(1, 2);
    let cluster = TestCluster::with_keys_of_user_data(file).await;
    cluster.nodes.unreachable.lock().expect("no panic").insert("agent-1".to_owned());
    let command = TestCommand::of(&cluster);
    let failed =
        Box::pin(protect(&command.operation(&cluster, cluster.client(), file), Change::ToFile)).await;
    assert!(format!("{:?}", failed.unwrap_err()).contains("agent-1"));
    let plan = cluster.plan_of_apply(file).await;
    assert!(
        plan.is_empty() && plan.to_string().contains("in the user-data of mesos-agent-1, where"),
        "{plan}"
    );
    cluster.nodes.unreachable.lock().expect("no panic").clear();
    cluster.protect(&command, cluster.client(), file, Change::ToFile).await;
    assert_eq!(cluster.own_host_keys(file).await.len(), 3);
}

#[tokio::test(start_paused = true)]
async fn new_keys_that_are_killed_leave_each_node_reachable_and_the_next_runs_end_the_change() {
    let file = &file(1, 2);
    let run = async |cluster: &TestCluster, client| {
        cluster.protect(&TestCommand::of(cluster), client, file, Change::ToFile).await;
    };
    let kills = std::cell::Cell::new(0);
    let ended_by_apply = std::cell::Cell::new(0);
    let finish = async |cluster: &TestCluster, at: &str| {
        cluster.assert_knows_host_keys(&cluster.plan(&cluster.client(), file).await.2);
        kills.set(kills.get() + 1);
        // After every second kill, a plain `apply` comes first.
        let shown = if kills.get() % 2 == 0 {
            cluster.apply_as_command(cluster.client(), file).await
        } else {
            String::new()
        };
        if shown.contains("SSH host keys: new keys for") {
            assert!(shown.contains("after an interrupted change of keys"), "{at}: {shown}");
            ended_by_apply.set(ended_by_apply.get() + 1);
        }
        run(cluster, cluster.client()).await;
        cluster.own_host_keys(file).await;
    };
    kill_operation("new host keys", &TestCluster::with_keys_of_user_data(file).await, 20, &run, finish).await;
    assert!(ended_by_apply.get() > 0);
}

#[tokio::test(start_paused = true)]
async fn a_revocation_replaces_all_keys_also_after_a_kill() {
    let file = &file(1, 1);
    let prepared = TestCluster::running(file).await;
    let before = prepared.own_host_keys(file).await;
    let run =
        async |cluster: &TestCluster, client| cluster.revoke(&TestCommand::of(cluster), client, file).await;
    let finish = async |cluster: &TestCluster, at: &str| {
        cluster.assert_knows_host_keys(&cluster.plan(&cluster.client(), file).await.2);
        let HostKeys { shown, next } = cluster.nodes.host_keys.lock().expect("no panic").clone();
        run(cluster, cluster.client()).await;
        let now = cluster.own_host_keys(file).await;
        assert!(now.is_disjoint(&before), "{at}");
        assert!(shown.values().chain(next.values()).all(|key| !now.contains(&key.to_string())), "{at}");
    };
    kill_operation("rotate --revoke", &prepared, 8, &run, finish).await;

    let command = TestCommand::of(&prepared);
    prepared.revoke(&command, prepared.client(), file).await;
    let journals = command.journals();
    assert_eq!(journals[..2], [["write tags"], ["replace host keys"]], "no secret is sent before");
    assert!(command.questions.borrow()[0].contains("mesostack export ssh-config"));
}

#[tokio::test(start_paused = true)]
async fn an_agent_that_is_away_does_not_keep_the_authority_valid() {
    let file = &file(1, 1);
    let cluster = TestCluster::running(file).await;
    let before = cluster.secrets();
    cluster.nodes.unreachable.lock().expect("no panic").insert("agent-1".to_owned());
    let command = TestCommand::of(&cluster);
    let revoked = Box::pin(revoke(&command.operation(&cluster, cluster.client(), file))).await;
    assert!(revoked.is_err(), "the agent has no new key");
    assert!(cluster.secrets() != before);
}

#[tokio::test(start_paused = true)]
async fn a_node_with_a_new_root_disk_may_show_either_key_until_its_next_set_up() {
    let file = &file(1, 1);
    // A migration of the disk looks like a reinstall, and keeps the node's own key.
    for is_reinstalled in [true, false] {
        let cluster = TestCluster::running(file).await;
        let before = cluster.own_host_keys(file).await;
        sleep(Duration::from_secs(60)).await;
        let restore = RestoreVirtualMachine::new(&cluster.machine("mesos-agent-1").await);
        let deadline = Instant::now() + Duration::from_secs(900);
        cluster.client().run(&restore, JobLength::Long, deadline).await.expect("a new root disk");
        let (plan, _, observed) = cluster.plan(&cluster.client(), file).await;
        if is_reinstalled {
            let first = observed.tag(&host_key_tag("mesos-agent-1")).expect("a key");
            cluster.nodes.host_keys.lock().expect("no panic").shown.remove(first).expect("an own key");
        }
        assert!(plan.remarks().concat().contains("new SSH host keys for mesos-agent-1,"), "{plan}");

        // The failed run has recorded that the node is to be set up, so the next plan no longer reads the disk's time.
        cluster.nodes.unreachable.lock().expect("no panic").insert("agent-1".to_owned());
        cluster.apply_over(cluster.client(), file).await.unwrap_err();
        cluster.nodes.unreachable.lock().expect("no panic").clear();
        cluster.apply(file).await;
        assert_eq!(cluster.own_host_keys(file).await.intersection(&before).count(), 1);
    }
}
