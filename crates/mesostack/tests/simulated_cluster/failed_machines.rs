//! Virtual machines that end in `Error` are replaced in the same run, and nodes that fail do not stop the others.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use cloudstack::{
    Client, Effect, JobLength, RawReply, SignedRequest, Transport, TransportError,
    resource::{DeployVirtualMachine, DestroyVirtualMachine, ListVirtualMachines, VirtualMachineState},
};
use devcloud::{
    ZoneConfig,
    faults::{Faults, FaultyTransport, JobFault, MachineFault, When},
    simulator::{Capacity, Latencies},
};
use mesostack_cluster::{Applied, StepError, Unfinished, apply::Context, host_key_tag};
use mesostack_messages::events::Event;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::{
    apply_and_destroy::RecordedEvents,
    request::Request,
    runs::apply,
    test_cluster::{TestCluster, file, file_with_bastion},
};

impl TestCluster {
    /// Applies a file, and expects that the run cannot finish.
    async fn apply_incomplete(&self, file: &str) -> Unfinished {
        self.apply_over(self.client(), file).await.expect_err("it cannot reach its end")
    }

    /// Applies a request. Also returns the time until `count` events of a kind had happened.
    async fn apply_until(
        &self,
        request: impl Into<Request>,
        event: impl Fn(&Event) -> bool,
        count: usize,
    ) -> (Result<Applied, Unfinished>, Duration) {
        let client = self.client();
        let (plan, desired, observed) = self.plan(&client, request).await;
        let recorded = Arc::new(RecordedEvents::default());
        let context = Context { listener: recorded.clone(), ..self.context(client, desired, observed) };
        let started = Instant::now();
        let over = CancellationToken::new();
        let happened = async {
            while !over.is_cancelled()
                && recorded.0.lock().expect("no panic").iter().filter(|recorded| event(recorded)).count()
                    < count
            {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            started.elapsed()
        };
        let run = async {
            let applied = apply(&plan, &context).await;
            over.cancel();
            applied
        };
        tokio::join!(run, happened)
    }

    /// The nodes that the next run has to change.
    async fn nodes_to_change(&self, file: &str) -> BTreeSet<String> {
        let (plan, ..) = self.plan(&self.client(), file).await;
        assert!(plan.obstacles().is_empty(), "{plan}");
        plan.steps().iter().filter_map(|step| step.action.host_name()).map(str::to_owned).collect()
    }
}

fn missing_nodes(unfinished: &Unfinished) -> Vec<&str> {
    unfinished.missing.iter().map(|missing| missing.node.as_str()).collect()
}

#[tokio::test(start_paused = true)]
async fn a_machine_whose_start_ends_in_error_is_made_again_in_the_same_run() {
    for (name, file) in [
        ("mesos-agent-1", file(1, 2)),
        ("mesos-master-1", file(1, 2)),
        ("mesos-master-2", file(3, 1)),
        ("mesos-agent-2", file_with_bastion(2, 2)),
        ("mesos*", file(2, 2)),
    ] {
        let cluster = TestCluster::new().await;
        cluster.zone.set_faults(&Faults::seeded(1).machine(name, When::nth(1), MachineFault::Error));
        cluster.apply(&file).await;
        cluster.assert_complete(&file).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_ends_in_error_twice_is_made_a_third_time() {
    let cluster = TestCluster::new().await;
    let twice = When::At([1, 2].into());
    cluster.zone.set_faults(&Faults::seeded(1).machine("mesos-master-1", twice, MachineFault::Error));
    cluster.apply(&file(3, 1)).await;
    cluster.assert_complete(&file(3, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn a_failed_deployment_is_repeated_in_the_same_run() {
    for (code, text) in [
        (530, "Failed to deploy Virtual Machine"),
        (533, "Unable to create a deployment for VM instance due to Insufficient capacity"),
        (534, "Unable to contact resource."),
        (431, "Unable to acquire Guest IP address for network"),
    ] {
        for file in [file(1, 2), file_with_bastion(1, 2)] {
            let cluster = TestCluster::new().await;
            let fault = JobFault::fail(code, text);
            cluster.zone.set_faults(&Faults::seeded(1).job("deployVirtualMachine", When::nth(2), fault));
            cluster.apply(&file).await;
            cluster.assert_complete(&file).await;
        }
    }
}

/// The agent's address is taken after the plan. The cloud keeps a virtual machine in `Error` for each refused
/// deployment.
#[tokio::test(start_paused = true)]
async fn a_refused_deployment_leaves_no_machine_in_error() {
    let cluster = TestCluster::with_expunge().await;
    cluster.apply(&file(1, 1)).await;
    let client = cluster.client();
    let soon = Instant::now() + Duration::from_secs(600);
    let (plan, desired, observed) = cluster.plan(&client, &file(1, 2)).await;
    let wanted =
        desired.machines().iter().find(|wanted| wanted.host_name == "mesos-agent-2").expect("it is wanted");
    let network = cluster.network().await.expect("a network");
    let like = observed.machines[0].clone();
    let taking = DeployVirtualMachine::new(&network.zone_id, &like.offering.id)
        .template_id(&like.template.id)
        .name("theirs")
        .ip_address(wanted.node.address)
        .network_ids([&network.id]);
    let theirs = client.run(&taking, JobLength::Long, soon).await.expect("a machine").id;
    // A refused deployment by somebody else, with the same name.
    let refused = DeployVirtualMachine::new(&network.zone_id, &like.offering.id)
        .template_id(&like.template.id)
        .name("mesos-agent-2")
        .ip_address(wanted.node.address)
        .network_ids([&network.id]);
    client.run(&refused, JobLength::Long, soon).await.expect_err("the address is taken");
    let in_error = ListVirtualMachines::new().state(VirtualMachineState::Error);
    let other = client.list(&in_error).await.expect("a list");
    assert_eq!(other.len(), 1);

    apply(&plan, &cluster.context(client.clone(), desired, observed)).await.expect("a substitute");
    cluster.machine("mesos-agent-2-r1").await;
    let left: Vec<_> =
        client.list(&in_error).await.expect("a list").into_iter().map(|left| left.id).collect();
    assert_eq!(left, [other[0].id.clone()], "three deployments were refused, and the record of none is left");

    let gone = DestroyVirtualMachine::new(&theirs).expunge(true);
    // The result of this job is empty, which the client reports as an error.
    drop(client.run(&gone, JobLength::Long, soon).await);
    cluster.apply(&file(1, 2)).await;
    cluster.assert_complete(&file(1, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn a_machine_deployed_by_a_failed_job_is_used() {
    for (which, file) in [(1, file(1, 1)), (2, file_with_bastion(1, 1))] {
        let cluster = TestCluster::new().await;
        let fault = JobFault::Fail { code: 530, text: "timed out".to_owned(), done: true };
        cluster.zone.set_faults(&Faults::seeded(1).job("deployVirtualMachine", When::nth(which), fault));
        let applied = cluster.apply(&file).await;
        assert_eq!(applied.calls_by_command["deployVirtualMachine"], 2, "one a machine");
        cluster.assert_complete(&file).await;
    }
}

#[tokio::test(start_paused = true)]
async fn growth_repeats_a_deployment_that_ended_in_error() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(3, 1)).await;
    cluster.zone.set_faults(&Faults::seeded(1).machine("mesos-agent-3", When::nth(1), MachineFault::Error));
    cluster.apply(&file(3, 4)).await;
    cluster.assert_complete(&file(3, 4)).await;
}

#[tokio::test(start_paused = true)]
async fn an_existing_machine_that_cannot_start_is_replaced_with_a_new_key() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(3, 2)).await;
    let key = async |name: &str| {
        let (_, _, observed) = cluster.plan(&cluster.client(), &file(3, 2)).await;
        observed.tag(&host_key_tag(name)).expect("a key").to_owned()
    };
    let master = key("mesos-master-2").await;
    let agent = key("mesos-agent-1").await;
    for name in ["mesos-master-2", "mesos-agent-1"] {
        cluster.simulator.power_off(cluster.machine(name).await.as_str().parse().expect("an id"));
    }
    tokio::time::sleep(Duration::from_secs(30)).await;
    cluster.zone.set_faults(&Faults::seeded(1).machine(
        "mesos*",
        When::At([1, 2].into()),
        MachineFault::Error,
    ));
    cluster.apply(&file(3, 2)).await;
    cluster.assert_complete(&file(3, 2)).await;
    assert_ne!((master, agent), (key("mesos-master-2").await, key("mesos-agent-1").await));
}

#[tokio::test(start_paused = true)]
async fn one_failing_agent_does_not_stop_the_other_fifty() {
    let cluster = TestCluster::new().await;
    cluster.zone.set_faults(&Faults::seeded(1).machine("mesos-agent-7", When::Always, MachineFault::Error));
    let unfinished = cluster.apply_incomplete(&file(3, 50)).await;
    assert_eq!(missing_nodes(&unfinished), ["mesos-agent-7"], "{unfinished}");
    assert_eq!(unfinished.failures.len(), 1, "{:?}", unfinished.failures);
    assert!(unfinished.to_string().contains("without mesos-agent-7"), "{unfinished}");
    assert!(unfinished.missing[0].why.contains("start mesos-agent-7"), "{:?}", unfinished.missing);
    assert_eq!(cluster.nodes.change_counts().len(), 52, "the others are set up");
    assert_eq!(
        cluster.nodes_to_change(&file(3, 50)).await,
        ["mesos-agent-7".to_owned()].into(),
        "and the others are marked"
    );
    let machines = cluster.client().list(&ListVirtualMachines::new()).await.expect("a list");
    assert_eq!(machines.len(), 52, "no virtual machine in Error is left");
    cluster.zone.set_faults(&Faults::default());
    cluster.apply(&file(3, 50)).await;
    cluster.assert_complete(&file(3, 50)).await;
}

#[tokio::test(start_paused = true)]
async fn without_capacity_for_all_agents_the_others_are_set_up() {
    let capacity = Capacity { machines: Some(6), ..Capacity::default() };
    let cluster =
        TestCluster::with_simulator(ZoneConfig::simulated_time(), Latencies::default(), capacity).await;
    let unfinished = cluster.apply_incomplete(&file(3, 5)).await;
    assert_eq!(unfinished.missing.len(), 2, "{unfinished}");
    assert!(unfinished.failures.iter().all(|failure| failure.to_string().contains("533")));
    let missing = missing_nodes(&unfinished).into_iter().map(str::to_owned).collect();
    assert_eq!(cluster.nodes_to_change(&file(3, 5)).await, missing);
}

#[tokio::test(start_paused = true)]
async fn health_is_checked_only_with_a_majority_of_masters() {
    let cluster = TestCluster::new().await;
    cluster.zone.set_faults(&Faults::seeded(1).machine("mesos-master-3", When::Always, MachineFault::Error));
    let unfinished = cluster.apply_incomplete(&file(3, 2)).await;
    assert_eq!(missing_nodes(&unfinished), ["mesos-master-3"], "{unfinished}");
    assert_eq!(cluster.nodes_to_change(&file(3, 2)).await, ["mesos-master-3".to_owned()].into());

    let cluster = TestCluster::new().await;
    let two = Faults::seeded(1).machine("mesos-master-2", When::Always, MachineFault::Error).machine(
        "mesos-master-3",
        When::Always,
        MachineFault::Error,
    );
    cluster.zone.set_faults(&two);
    let unfinished = cluster.apply_incomplete(&file(3, 2)).await;
    let no_quorum =
        |error: &StepError| matches!(error, StepError::TooFewMasters { there: 1, masters: 3, needed: 2 });
    assert!(unfinished.failures.iter().any(|failure| no_quorum(&failure.error)), "{:?}", unfinished.failures);
    assert_eq!(cluster.nodes_to_change(&file(3, 2)).await.len(), 5, "nothing is marked");
    cluster.zone.set_faults(&Faults::default());
    cluster.apply(&file(3, 2)).await;
    cluster.assert_complete(&file(3, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn failing_nodes_do_not_keep_others_from_being_marked() {
    let cluster = TestCluster::new().await;
    cluster.nodes.unreachable.lock().expect("no panic").insert("agent-1".to_owned());
    cluster.nodes.unhealthy.lock().expect("no panic").insert("agent-2".to_owned());
    let unfinished = cluster.apply_incomplete(&file(3, 3)).await;
    assert_eq!(missing_nodes(&unfinished), ["mesos-agent-1", "mesos-agent-2"], "{unfinished}");
    assert_eq!(
        cluster.nodes_to_change(&file(3, 3)).await,
        ["mesos-agent-1", "mesos-agent-2"].map(str::to_owned).into()
    );
    cluster.nodes.unreachable.lock().expect("no panic").clear();
    cluster.nodes.unhealthy.lock().expect("no panic").clear();
    cluster.apply(&file(3, 3)).await;
    cluster.assert_complete(&file(3, 3)).await;
}

#[tokio::test(start_paused = true)]
async fn an_unfinished_run_is_described_as_json() {
    let cluster = TestCluster::new().await;
    cluster.zone.set_faults(&Faults::seeded(1).machine("mesos-agent-1", When::Always, MachineFault::Error));
    let json = serde_json::to_value(cluster.apply_incomplete(&file(1, 1)).await).expect("JSON");
    assert_eq!(json["missing"][0]["node"], "mesos-agent-1");
    assert_eq!(json["failures"][0]["step"], "start mesos-agent-1");
    assert!(json["failures"][0]["error"].as_str().expect("a text").contains("530"), "{json}");
    assert_eq!((&json["interrupted"], &json["detached"]), (&false.into(), &serde_json::json!([])));
}

#[tokio::test(start_paused = true)]
async fn unreachable_nodes_hold_no_slot() {
    let cluster = TestCluster::new().await;
    let deaf = (1..=40).map(|number| format!("agent-{number}"));
    cluster.nodes.unreachable.lock().expect("no panic").extend(deaf);
    let started = Instant::now();
    let unfinished =
        cluster.apply_incomplete(&(file_with_bastion(3, 100) + "[parallel]\nnodes = 10\n")).await;
    assert_eq!(unfinished.missing.len(), 40, "{unfinished}");
    // One deadline, not four in a row.
    assert!(started.elapsed() < Duration::from_secs(1_300), "{:?}", started.elapsed());
    assert_eq!(cluster.nodes_to_change(&file_with_bastion(3, 100)).await.len(), 40);
}

#[tokio::test(start_paused = true)]
async fn unhealthy_nodes_do_not_delay_the_checks_of_others() {
    let cluster = TestCluster::new().await;
    let ailing = ["agent-1", "agent-2"].map(str::to_owned);
    cluster.nodes.unhealthy.lock().expect("no panic").extend(ailing);
    let file = file(1, 5) + "[parallel]\nnodes = 2\n";
    let ready = |event: &Event| matches!(event, Event::NodeReady { .. });
    let (applied, ready) = cluster.apply_until(file.as_str(), ready, 4).await;
    let unfinished = applied.expect_err("two are not healthy");
    assert_eq!(missing_nodes(&unfinished), ["mesos-agent-1", "mesos-agent-2"], "{unfinished}");
    assert_eq!(
        cluster.nodes_to_change(&file).await,
        ["mesos-agent-1", "mesos-agent-2"].map(str::to_owned).into()
    );
    assert!(ready < Duration::from_secs(200), "the others were found healthy after {ready:?} only");
}

#[tokio::test(start_paused = true)]
async fn slow_drains_delay_neither_each_other_nor_set_ups() {
    let cluster = TestCluster::new().await;
    let few = "[parallel]\nnodes = 1\n";
    cluster.nodes.unreachable.lock().expect("no panic").insert("agent-4".to_owned());
    cluster.apply_incomplete(&(file(1, 4) + few)).await;
    cluster.nodes.unreachable.lock().expect("no panic").clear();
    let busy = ["agent-1", "agent-2", "agent-3"].map(str::to_owned);
    cluster.nodes.busy.lock().expect("no panic").extend(busy);
    let started = Instant::now();
    let request = Request::without(file(1, 1) + few, &["agent-1", "agent-2", "agent-3"]);
    let set_up =
        |event: &Event| matches!(event, Event::Done { work, .. } if *work.0 == *"set up mesos-agent-4");
    let (applied, set_up) = cluster.apply_until(request, set_up, 1).await;
    applied.expect("a smaller cluster");
    assert!(set_up < Duration::from_secs(60), "agent-4 was set up after {set_up:?} only");
    assert!(started.elapsed() < Duration::from_secs(400), "one deadline, not three: {:?}", started.elapsed());
}

/// A transport that changes the requested address of some deployments.
#[derive(Debug)]
struct WrongAddress {
    transport: Arc<FaultyTransport>,
    client: Client,
    /// The number of deployments that are still to be changed.
    left: AtomicUsize,
}

#[async_trait]
impl Transport for WrongAddress {
    async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
        let less = |left: usize| left.checked_sub(1);
        if request.command != "deployVirtualMachine"
            || self.left.try_update(Ordering::Relaxed, Ordering::Relaxed, less).is_err()
        {
            return self.transport.send(request).await;
        }
        const ENVELOPE: [&str; 6] =
            ["command", "response", "signatureVersion", "expires", "apiKey", "signature"];
        let pairs = url::form_urlencoded::parse(request.form.as_bytes()).into_owned();
        let pairs = pairs.filter(|(name, _)| !ENVELOPE.contains(&name.as_str()));
        let elsewhere = pairs.map(|(name, value)| match name.as_str() {
            "ipaddress" => (name, "172.16.0.222".to_owned()),
            _ => (name, value),
        });
        let pairs = elsewhere.collect::<Vec<_>>();
        let pairs = pairs.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect::<Vec<_>>();
        let reply = self.client.raw(&request.command, Effect::Write, &pairs).await.expect("a deployment");
        let body = serde_json::json!({ "deployvirtualmachineresponse": reply }).to_string().into_bytes();
        Ok(RawReply { status: 200, content_type: Some("application/json".to_owned()), body })
    }
}

#[tokio::test(start_paused = true)]
async fn a_machine_with_another_address_is_replaced_a_few_times() {
    for (times, well) in [(1, true), (2, true), (9, false)] {
        let cluster = TestCluster::new().await;
        let transport = Arc::new(FaultyTransport::new(&cluster.zone));
        let client = cluster.client();
        let transport = WrongAddress { transport, client, left: AtomicUsize::new(times) };
        let ended = cluster.apply_over(cluster.client_over(Arc::new(transport)), &file(1, 0)).await;
        assert_eq!(ended.is_ok(), well, "{times} wrong addresses: {ended:?}");
        if let Err(unfinished) = ended {
            let why = &unfinished.missing[0].why;
            assert!(why.contains("it has the address 172.16.0.222 instead of 172.16.0.20"), "{why}");
            cluster.apply(&file(1, 0)).await;
        }
        cluster.assert_complete(&file(1, 0)).await;
    }
}
