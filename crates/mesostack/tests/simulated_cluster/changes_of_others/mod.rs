//! Changes that another user or tool makes to a finished cluster, with each call of the user's API, in each kind of network.
//! The provider changes offerings and templates. `MESOSTACK_SEED` chooses the resources, and the sample of a short run.

#![expect(clippy::print_stdout, reason = "the test prints the number of cases")]

mod advice;
mod calls;
mod host;
mod other_user;
mod replacements;

use std::{collections::BTreeSet, thread, time::Duration};

use devcloud::ZoneConfig;
use mesostack_cluster::{Action, Plan, discover_existing, planner::plan_destruction};
use rand::{SeedableRng, rngs::StdRng, seq::IndexedRandom};
use tokio::{runtime, time::sleep};

use self::{
    calls::{CHANGES, OF_OTHER_RESOURCES},
    host::SetUpNodes,
    other_user::{OtherUser, rows, text},
};
use crate::{
    account::{Account, Place},
    counts::note,
    request::Request,
    sample::{sample, seed},
    test_cluster::{TestCluster, stock_settings},
    upgrade_model::UpgradeModel,
};

/// A cluster with data disks in a kind of network.
pub(crate) struct PlacedCluster {
    pub(crate) zone: TestCluster,
    pub(crate) file: String,
    place: Place,
    nodes: SetUpNodes,
}

impl PlacedCluster {
    pub(crate) async fn new(config: ZoneConfig, place: Place) -> Self {
        let zone = TestCluster::for_operations(config).await;
        let account = Account::open(zone.client(), zone.key.clone(), |_| None).await;
        account.prepare(place).await;
        let file = account.file(place, 2).replace("anti_affinity = 'none'", "agent_data_disk = '10GB'");
        let (before, image) = file.split_once("[image]\nname = '").expect("an image");
        let file =
            format!("{before}[image]\nname = 'Debian 12'{}", image.split_once('\'').expect("a name").1);
        let offering =
            rows(&zone.client(), "listServiceOfferings", &[("name", "Small Instance")]).await.remove(0);
        let file = file.replace(&text(&offering["id"]), "Small Instance");
        *zone.nodes.upgrade.lock().expect("no panic") = Some(UpgradeModel::with_max_away(2));
        zone.apply(&file).await;
        let network = zone.network().await.expect("a network").id.as_str().parse().expect("an id");
        let mut cluster =
            Self { zone, file, place, nodes: SetUpNodes { network, machines: Default::default() } };
        cluster.note_set_up(|_| true).await;
        assert_eq!(cluster.faults(), [] as [String; 0]);
        sleep(Duration::from_secs(10)).await;
        cluster
    }

    async fn fork(&self) -> Self {
        let zone = self.zone.fork().await;
        // The copy of a zone starts with an earlier time.
        let behind = self.zone.zone.now().duration_since(zone.zone.now()).unsigned_abs();
        zone.zone.advance_clock(behind, true).await.expect("a later time");
        Self { zone, file: self.file.clone(), place: self.place, nodes: self.nodes.clone() }
    }

    /// Notes that some nodes were set up on their present machines.
    async fn note_set_up(&mut self, was_set_up: impl Fn(&str) -> bool) {
        let (.., observed) = self.zone.plan(&self.zone.client(), &self.file).await;
        for machine in observed.machines.iter().filter(|machine| machine.reference.name.starts_with("mesos-"))
        {
            let running = self.zone.simulator.machine(machine.reference.id.as_str().parse().expect("an id"));
            let running = running.filter(|_| was_set_up(&machine.reference.name));
            self.nodes.machines.extend(running.map(|running| (machine.reference.name.clone(), running)));
        }
    }

    fn faults(&self) -> Vec<String> {
        self.nodes.faults(&self.zone, !self.place.is_existing())
    }

    async fn plan(&self) -> (Plan, String) {
        let (plan, ..) = self.zone.plan(&self.zone.client(), &self.file).await;
        let obstacles = plan.obstacles();
        let advice = obstacles.iter().filter_map(|obstacle| obstacle.help.as_deref());
        let text = advice.fold(plan.to_string(), |text, advice| format!("{text}\n{advice}"));
        (plan, text)
    }

    /// Lists the ids of the account's machines and volumes.
    async fn machines_and_volumes(&self) -> BTreeSet<String> {
        let client = self.zone.client();
        let all = [rows(&client, "listVirtualMachines", &[]).await, rows(&client, "listVolumes", &[]).await];
        all.concat().iter().map(|row| text(&row["id"])).collect()
    }

    /// Checks `plan`, `apply`, `destroy` and the advised commands after a change. The plan has to contain `words`.
    async fn check(mut self, words: &str) -> Result<(), String> {
        let present = self.machines_and_volumes().await;
        for (name, _) in
            self.nodes.machines.iter().filter(|(_, old)| !present.contains(&old.volume.to_string()))
        {
            self.zone
                .nodes
                .agents
                .lock()
                .expect("no panic")
                .lose_root_disk(name.trim_start_matches("mesos-"));
        }
        let faults = self.faults();
        let (plan, said) = self.plan().await;
        let fail = |what: &str| Err(format!("{what}\n  faults: {faults:?}\n{said}"));
        if !faults.is_empty() && said.contains("no changes") {
            return fail("the plan says no changes");
        }
        self.check_advice(&plan).await?;
        let desired = self.zone.desired(&self.file);
        let mut existing = discover_existing(&self.zone.client(), &desired).await.expect("lists");
        self.check_advice(&plan_destruction(&desired, &existing)).await?;
        existing.find_reinstalled(&self.zone.client()).await.expect("lists");
        Box::pin(self.check_status_advice(&plan, &existing)).await?;
        if !said.contains(words) {
            return fail(&format!("the plan does not say \"{words}\""));
        }
        let destroys = |line: &&str| {
            ["mesostack replace", "destroy the cluster", "`--prune` destroys"]
                .iter()
                .any(|it| line.contains(it))
        };
        if said
            .lines()
            .filter(destroys)
            .any(|line| !line.contains("CloudStack") && !line.contains("theirs: not part"))
        {
            return fail("the plan's only advice destroys something");
        }
        self.fork().await.check_destroy().await?;
        if plan.is_empty() {
            return Ok(());
        }
        let kept = self.machines_and_volumes().await;
        let request = Request::from(&self.file);
        if let Err(error) = self.zone.try_run(self.zone.client(), Some(&request), &request).await {
            return fail(&format!("apply failed: {error}"));
        }
        if !kept.is_subset(&self.machines_and_volumes().await) {
            return fail("apply removed a machine or a volume");
        }
        let set_up = plan.steps().iter().flat_map(|step| match &step.action {
            Action::MarkSetUp(step) => step.host_names.as_slice(),
            _ => &[],
        });
        let set_up = set_up.cloned().collect::<BTreeSet<_>>();
        self.note_set_up(|name| set_up.contains(name)).await;
        let left = self.faults();
        let (next, next_said) = self.plan().await;
        if !next.is_empty() || !left.is_empty() && next_said.contains("no changes") {
            return fail(&format!("after apply, the faults are {left:?}, and the plan is\n{next_said}"));
        }
        self.check_destroy().await
    }

    async fn check_destroy(&self) -> Result<(), String> {
        let ended = self.zone.try_run(self.zone.client(), None, &Request::from(&self.file)).await;
        let existing = self.machines_and_volumes().await;
        let left =
            self.nodes.machines.iter().filter(|(_, machine)| existing.contains(&machine.id.to_string()));
        match left.map(|(name, _)| name).collect::<Vec<_>>() {
            left if ended.is_ok() && !left.is_empty() => Err(format!("destroy succeeded, and left {left:?}")),
            _ => Ok(()),
        }
    }
}

/// Makes each change alone, and each change together with a second one that the seed chooses.
async fn check_changes(place: Place) {
    let config = if (seed() + place as u64).is_multiple_of(2) {
        stock_settings()
    } else {
        ZoneConfig::simulated_time()
    };
    let finished = PlacedCluster::new(config, place).await;
    let alone_and_in_pairs =
        (0..).zip(CHANGES).flat_map(|(at, change)| [(at, change, false), (at, change, true)]);
    let (alone, pairs): (Vec<_>, Vec<_>) = alone_and_in_pairs.partition(|(.., is_pair)| !is_pair);
    let mut cases = 0;
    let mut failures = Vec::new();
    for (at, (calls, words), is_pair) in sample(&format!("{place:?}"), alone.into_iter().chain(pairs)) {
        let mut random =
            StdRng::seed_from_u64(seed() << 16 | at << 3 | (place as u64) << 1 | u64::from(is_pair));
        let second = CHANGES.choose(&mut random).filter(|_| is_pair).map(|(calls, _)| *calls);
        let cluster = finished.fork().await;
        let before = crate::zone_contents::resources_by_id(&cluster.zone).await;
        let mut user = OtherUser::new(&cluster.zone, random);
        let mut made = user.change(calls).await;
        if let Some(second) = second {
            made = user.change(second).await;
        }
        if let Err(refusal) = &made {
            println!("{place:?}: {}: {refusal}", second.unwrap_or(calls));
            if crate::zone_contents::resources_by_id(&cluster.zone).await == before {
                continue;
            }
        }
        cases += 1;
        if let Err(failure) = Box::pin(cluster.check(if made.is_ok() && !is_pair { words } else { "" })).await
        {
            failures.push(format!("{place:?}, after {calls} and {second:?}: {failure}\n"));
        }
    }
    assert!(
        failures.is_empty(),
        "{} of {cases} cases with seed {}:\n{}",
        failures.len(),
        seed(),
        failures.join("\n")
    );
    assert!(cases > 0);
    println!("{cases} cases");
    note("changes by others", cases);
}

/// Runs checks on simulated time. Without optimisation, `heal` within these checks needs more stack than a test has.
fn with_large_stack(checks: impl AsyncFnOnce() + Send + 'static) {
    let runtime =
        runtime::Builder::new_current_thread().enable_all().start_paused(true).build().expect("a runtime");
    let checking = thread::Builder::new().stack_size(16 << 20).spawn(move || runtime.block_on(checks()));
    checking.expect("a thread").join().expect("no failed case");
}

#[test]
fn plan_and_destroy_tell_the_truth_in_an_isolated_network() {
    with_large_stack(async || check_changes(Place::Isolated).await);
}

#[test]
fn plan_and_destroy_tell_the_truth_in_an_existing_network() {
    with_large_stack(async || check_changes(Place::ExistingNetwork).await);
}

#[test]
fn plan_and_destroy_tell_the_truth_in_a_new_tier() {
    with_large_stack(async || check_changes(Place::Vpc).await);
}

#[test]
fn plan_and_destroy_tell_the_truth_in_an_existing_tier() {
    with_large_stack(async || check_changes(Place::ExistingTier).await);
}

#[tokio::test(start_paused = true)]
async fn the_changes_have_each_command_that_a_user_may_call() {
    let commands = rows(&TestCluster::with_expunge().await.client(), "listApis", &[]).await;
    let commands = commands.iter().map(|command| text(&command["name"]));
    let changing =
        commands.filter(|name| !["list", "get", "query"].iter().any(|start| name.starts_with(start)));
    let known = CHANGES.iter().flat_map(|(calls, _)| calls.split(' ')).chain(OF_OTHER_RESOURCES.split(' '));
    let known = known.collect::<BTreeSet<_>>();
    assert_eq!(changing.filter(|name| !known.contains(name.as_str())).collect::<Vec<_>>(), [] as [String; 0]);
}

#[test]
fn status_advises_no_repair_that_a_second_change_prevents() {
    const OTHER_ACL_LIST: &str =
        "createNetworkACLList vpcid=$vpc name=empty; replaceNetworkACLList aclid=$last networkid=$network";
    with_large_stack(async || {
        for (place, changes) in [
            (Place::Isolated, ["detachVolume id=$disk", "updateNetwork id=$network name=theirs"]),
            (Place::Isolated, ["detachVolume id=$disk", "deleteVolume id=$disk"]),
            (
                Place::Isolated,
                ["detachVolume id=$disk; deleteVolume id=$disk", "updateTemplate id=$template name=theirs"],
            ),
            (Place::Vpc, ["$stop", OTHER_ACL_LIST]),
        ] {
            let cluster = PlacedCluster::new(stock_settings(), place).await;
            let mut user = OtherUser::new(&cluster.zone, StdRng::seed_from_u64(1));
            user.change(&changes.join("; ")).await.expect("a change");
            Box::pin(cluster.check("")).await.unwrap_or_else(|failure| panic!("{changes:?}: {failure}"));
        }
    });
}
