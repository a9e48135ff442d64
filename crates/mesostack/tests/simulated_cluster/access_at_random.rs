//! Random changes of operators, named logins and secrets, with killed runs, undone edits and absent nodes. After each command, a
//! node has what was last asked for, or `status` names the node.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use cloudstack::{
    Client, JobLength,
    resource::{RebootVirtualMachine, StopVirtualMachine},
};
use futures::FutureExt;
use mesostack_cluster::{OperatorKey, host_key_tag};
use mesostack_node::{Problem, protection::LoginKind};
use mesostack_operations::{
    TimeBudget,
    commands::{
        logins::{LoginChange, change_logins},
        task_secrets::{SecretChange, change_secret},
    },
    inventory::Inventory,
    operation::Operation,
};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    absent_masters::cut_off,
    command::TestCommand,
    counts::note,
    crashes::kill_after_polls,
    operators::{file_with, new_key},
    request::Request,
    runs::apply_or_replace,
    sample::{environment_number, is_long, seed},
    task_secrets::setting,
    test_cluster::TestCluster,
    transport::NetworkFaults,
};

const NODES: [&str; 5] = ["master-1", "master-2", "master-3", "agent-1", "agent-2"];
/// The names of the further operators, of the logins and of the secrets.
const NAMES: [&str; 2] = ["bob", "eve"];
const COMMANDS: u8 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Item {
    Login(&'static str),
    Secret(&'static str),
}

#[derive(Clone, Copy, Debug)]
enum Command {
    Apply,
    Replace(&'static str),
    /// Gives an item a value. 0 removes the item, and a login has no other value than 1.
    Put(Item, u8),
}

struct Sequence {
    cluster: TestCluster,
    random: StdRng,
    /// The keys of [`NAMES`], each with whether the file lists it.
    operators: [(OperatorKey, bool); 2],
    /// The value of each item's last successful command, and the values of the commands that have not finished since.
    asked: BTreeMap<Item, BTreeSet<u8>>,
    log: String,
}

impl Sequence {
    fn file(&self) -> String {
        let listed = NAMES.into_iter().zip(&self.operators).filter(|(_, (_, is_listed))| *is_listed);
        let listed = listed.map(|(name, (key, _))| (name, key)).chain([("ada", &self.cluster.key)]);
        file_with(2, &listed.collect::<Vec<_>>())
    }

    async fn run(&self, command: Command, client: Client, limit: Option<Duration>) -> miette::Result<()> {
        let user = TestCommand::of(&self.cluster);
        let mut operation = Operation {
            time_budget: TimeBudget::start(limit),
            ..user.operation(&self.cluster, client, &self.file())
        };
        if let Command::Replace(node) = command {
            operation.desired = self.cluster.desired(Request::replacing(self.file(), node));
        }
        match command {
            Command::Apply | Command::Replace(_) => {
                apply_or_replace(&operation).boxed_local().await.map(drop)
            }
            Command::Put(Item::Login(name), value) => {
                let name = name.parse().expect("a name");
                let change = if value == 0 {
                    LoginChange::Remove(name)
                } else {
                    LoginChange::Add(name, LoginKind::Full)
                };
                change_logins(&operation, &change).boxed_local().await.map(drop)
            }
            Command::Put(Item::Secret(name), value) => {
                let change = match value {
                    0 => SecretChange::Remove(["nobody".to_owned()].into()),
                    _ => setting("nobody", &[value]),
                };
                change_secret(&operation, &name.parse().expect("a name"), &change)
                    .boxed_local()
                    .await
                    .map(drop)
            }
        }
    }

    /// Runs a command, which can be killed or reach its deadline. Before or during the command, something can happen to a node.
    async fn run_disturbed(&mut self, command: Command) {
        let random = &mut self.random;
        let ending = random.random_range(0..6);
        let fault = random.random_range(0..8);
        let node = NODES[random.random_range(0..5)];
        let mut any_duration = || Duration::from_secs_f64(1.5_f64.powf(random.random_range(0.0..10.0)));
        let moment = any_duration();
        let delay = any_duration();
        let polls = if ending == 0 { random.random_range(1..80) } else { usize::MAX };
        let faults = NetworkFaults { calls_outlast_client: random.random(), ..NetworkFaults::default() };
        let cluster = &self.cluster;
        let day = Duration::from_secs(86_400);
        let running = self.run(
            command,
            cluster.client_over(cluster.transport_with(faults)),
            (ending == 1).then_some(moment),
        );
        let running = timeout(if ending == 2 { moment } else { day }, kill_after_polls(polls, running));
        let disturbing = async {
            sleep(if fault == 0 { Duration::ZERO } else { delay }).await;
            let client = cluster.client();
            let machine = cluster.machine(&format!("mesos-{node}")).await;
            // A machine that is being replaced refuses both calls.
            match fault {
                0 | 1 => cut_off(cluster, &[node]),
                2 => drop(
                    client
                        .run(&RebootVirtualMachine::new(&machine), JobLength::Long, Instant::now() + day)
                        .await,
                ),
                3 if node.starts_with("agent") => drop(
                    client
                        .run(&StopVirtualMachine::new(&machine), JobLength::Long, Instant::now() + day)
                        .await,
                ),
                _ => {}
            }
        };
        let (ended, ()) = tokio::join!(running, disturbing);
        let ended = ended.ok().flatten().map(|ended| ended.map_err(|error| error.to_string()));
        // The node returns, and the lease of a killed run expires.
        cut_off(cluster, &[]);
        sleep(Duration::from_secs(300)).await;
        self.log += &format!(
            "\n{command:?}, ending {ending} at {moment:.1?}, fault {fault} of {node} at {delay:.1?}: {ended:?}"
        );
        self.note_asked(command, ended == Some(Ok(())));
    }

    fn note_asked(&mut self, command: Command, has_succeeded: bool) {
        if let Command::Put(item, value) = command {
            let values = self.asked.entry(item).or_insert([0].into());
            values.retain(|_| !has_succeeded);
            values.insert(value);
        }
    }

    /// Checks each node that `status` does not name. Returns the number of problems that `status` has.
    async fn check(&self) -> Result<usize, String> {
        let cluster = &self.cluster;
        let (_, desired, observed) = &cluster.plan(&cluster.client(), self.file()).await;
        let inventory = Inventory { desired, observed };
        let mut of_operators = inventory.outdated_operators();
        let mut of_items = inventory.outdated_logins();
        of_operators.extend(inventory.unapplied_operators());
        of_items.extend(
            inventory.outdated_secrets(&*cluster.nodes, Instant::now() + Duration::from_secs(30)).await,
        );
        let mut found = BTreeMap::new();
        for node in NODES.into_iter().filter(|node| !inventory.absent_nodes().contains_key(*node)) {
            let host_name = format!("mesos-{node}");
            let host_key = observed.tag(&host_key_tag(&host_name)).expect("a host key");
            let is_of_other_node =
                |problem: &Problem| problem.node.as_ref().is_some_and(|named| named != node);
            let has_operators = of_operators.iter().all(is_of_other_node);
            let has_items = of_items.iter().all(is_of_other_node);
            let access = cluster
                .nodes
                .passwords
                .lock()
                .expect("no panic")
                .access
                .get(host_key)
                .cloned()
                .unwrap_or_default();
            for (name, (key, is_listed)) in NAMES.iter().zip(&self.operators).filter(|_| has_operators) {
                let admits = match &access.operators {
                    Some(lines) => lines.contains(&key.public),
                    None => cluster.boots_with(&host_name, key).await,
                };
                if admits != *is_listed {
                    return Err(format!("{node} admits {name}: {admits}"));
                }
            }
            for (item, values) in self.asked.iter().filter(|_| has_items) {
                let value = match (item, node.starts_with("master")) {
                    (Item::Login(name), true) => access.logins.contains(*name).into(),
                    (Item::Secret(name), false) => {
                        let base64 =
                            access.secrets.get(*name).and_then(|secret| secret[0]["base64"].as_str());
                        BASE64_STANDARD.decode(base64.unwrap_or_default()).expect("Base64").pop().unwrap_or(0)
                    }
                    _ => continue,
                };
                if !values.contains(&value) || *found.entry(item).or_insert(value) != value {
                    return Err(format!(
                        "{node} has {value} for {item:?}; asked: {values:?}; other nodes: {found:?}"
                    ));
                }
            }
        }
        Ok(of_operators.len() + of_items.len())
    }

    async fn play(&mut self) -> Result<(), String> {
        for number in 1..=COMMANDS {
            let at = self.random.random_range(0..2);
            let adds = u8::from(self.random.random_bool(0.6));
            let command = match self.random.random_range(0..7) {
                0 | 1 => Command::Apply,
                2 | 3 => Command::Put(Item::Login(NAMES[at]), adds),
                4 | 5 => Command::Put(Item::Secret(NAMES[at]), adds * number),
                _ => Command::Replace(NODES[self.random.random_range(0..5)]),
            };
            // A second edit undoes the first one.
            let edits = matches!(command, Command::Apply);
            for _ in 0..=u8::from(edits && adds == 1) {
                self.operators[at].1 ^= edits;
                self.run_disturbed(command).await;
                self.check().await?;
            }
        }
        // These commands are what `status` advises.
        for command in [Command::Apply, Command::Put(Item::Secret("bob"), u8::MAX)] {
            self.run(command, self.cluster.client(), None)
                .await
                .map_err(|error| format!("{command:?}: {error:?}"))?;
            self.note_asked(command, true);
        }
        match self.check().await? {
            0 => Ok(()),
            problems => Err(format!("status still has {problems} problems")),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn each_node_has_the_last_operators_logins_and_secrets_or_status_names_it() {
    let count = environment_number("MESOSTACK_SEQUENCES").unwrap_or(if is_long() { 300 } else { 8 });
    let own = TestCluster::new().await.key;
    let eve = new_key();
    let prepared = TestCluster::running(&file_with(2, &[("ada", &own), ("eve", &eve)])).await;
    let mut failures = Vec::new();
    for seed in seed()..seed() + count {
        let mut sequence = Sequence {
            cluster: prepared.fork().await,
            random: StdRng::seed_from_u64(seed),
            operators: [(new_key(), false), (eve.clone(), true)],
            asked: BTreeMap::new(),
            log: String::new(),
        };
        if let Err(failure) = sequence.play().boxed_local().await {
            failures.push(format!("seed {seed}: {failure}{}", sequence.log));
        }
    }
    assert!(
        failures.is_empty(),
        "{} of {count} sequences have failed:\n{}",
        failures.len(),
        failures.join("\n\n")
    );
    note("sequences of changes to access", count);
}
