//! The calls of a plan, and the obstacles that it reports: limits, addresses and ports.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use cloudstack::{
    Client, JobLength, RawReply, SignedRequest, Transport, TransportError,
    resource::{Algorithm, CreateLoadBalancerRule, DeletePortForwardingRule, ListPortForwardingRules},
};
use devcloud::{InProcess, Limits, ZoneConfig};
use mesostack_cluster::inspection::validate;
use tokio::time::{Instant, sleep};

use crate::{
    request::Request,
    test_cluster::{TestCluster, file},
};

/// The duration of a call and its reply.
pub(crate) const ROUND_TRIP: Duration = Duration::from_millis(100);

/// A transport with a fixed latency. It refuses some commands, as for a role that may not call them.
#[derive(Debug)]
struct FixedLatency {
    zone: InProcess,
    forbidden: &'static [&'static str],
}

#[async_trait]
impl Transport for FixedLatency {
    async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
        sleep(ROUND_TRIP).await;
        let asks_for = |command: &&&str| request.form.as_str().contains(&format!("command={command}&"));
        match self.forbidden.iter().find(asks_for) {
            Some(command) => {
                let body = format!(
                    r#"{{"errorresponse":{{"errorcode":432,"cserrorcode":9999,"errortext":"The API [{command}] does not exist or is not available for the account."}}}}"#
                );
                let content_type = Some("application/json".to_owned());
                Ok(RawReply { status: 432, content_type, body: body.into_bytes() })
            }
            None => self.zone.send(request).await,
        }
    }
}

pub(crate) fn client(cluster: &TestCluster, forbidden: &'static [&'static str]) -> Client {
    cluster.client_over(Arc::new(FixedLatency { zone: InProcess::new(cluster.zone.clone()), forbidden }))
}

async fn with_limits(limits: Limits) -> TestCluster {
    TestCluster::with(ZoneConfig { limits, ..ZoneConfig::simulated_time() }).await
}

/// The messages of a plan's obstacles.
async fn obstacles_of(cluster: &TestCluster, text: &str) -> Vec<String> {
    let (plan, ..) = cluster.plan(&cluster.client(), text).await;
    assert!(plan.is_empty(), "{plan}");
    plan.obstacles().into_iter().map(|obstacle| obstacle.message).collect()
}

#[tokio::test(start_paused = true)]
async fn a_plan_without_changes_takes_twelve_calls_in_the_time_of_two_round_trips() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(3, 3)).await;
    let client = client(&cluster, &[]);
    let started = Instant::now();
    let (plan, ..) = cluster.plan(&client, &file(3, 3)).await;
    assert!(plan.is_empty() && plan.obstacles().is_empty(), "{plan}");
    assert_eq!(client.counts().total(), 12, "{:?}", client.counts());
    assert_eq!(started.elapsed(), 2 * ROUND_TRIP);
}

#[tokio::test(start_paused = true)]
async fn a_plan_in_an_empty_zone_takes_eight_calls_and_two_round_trips() {
    let cluster = TestCluster::new().await;
    let client = client(&cluster, &[]);
    let started = Instant::now();
    let (plan, ..) = cluster.plan(&client, &file(3, 3)).await;
    assert!(!plan.is_empty() && plan.obstacles().is_empty(), "{plan}");
    assert_eq!(client.counts().total(), 8, "{:?}", client.counts());
    assert_eq!(client.counts().jobs, 0);
    assert_eq!(started.elapsed(), 2 * ROUND_TRIP);
    cluster.assert_empty().await;
}

#[tokio::test(start_paused = true)]
async fn a_second_page_takes_one_more_call_for_each_list() {
    let cluster = TestCluster::new().await;
    let file = file(3, 510).replace("[image]", "[network]\nrange = \"172.16.0.0/22\"\n[image]");
    cluster.apply(&file).await;
    let client = client(&cluster, &[]);
    let started = Instant::now();
    let (plan, _, observed) = cluster.plan(&client, &file).await;
    assert!(plan.is_empty() && plan.obstacles().is_empty() && plan.drift().is_empty(), "{plan}");
    assert_eq!((observed.machines.len(), observed.port_forwarding_rules.len()), (513, 513));
    assert_eq!(client.counts().total(), 14, "{:?}", client.counts());
    assert_eq!(started.elapsed(), 2 * ROUND_TRIP, "further pages are asked for side by side");
}

#[tokio::test(start_paused = true)]
async fn all_exceeded_limits_are_reported_before_anything_is_created() {
    let limits = Limits { machines: 4, processors: 5, networks: 0, public_addresses: 0, ..Limits::NONE };
    let cluster = with_limits(limits).await;
    let messages = obstacles_of(&cluster, &file(3, 3)).await;
    let about = ["virtual machines", "processors", "networks", "public addresses"];
    assert_eq!(messages.len(), about.len(), "{messages:?}");
    for (message, about) in messages.iter().zip(about) {
        assert!(message.contains(about), "{message}");
    }
    let desired = cluster.desired(file(3, 3));
    let validation = validate(&cluster.client(), &desired).await.unwrap();
    let validated = validation.problems.into_iter().map(|problem| problem.message).collect::<Vec<_>>();
    assert_eq!(validated, messages, "validate says the same");
    cluster.assert_empty().await;
}

#[tokio::test(start_paused = true)]
async fn growth_counts_existing_machines_towards_the_limits() {
    let cluster = with_limits(Limits { machines: 6, volumes: 6, ..Limits::NONE }).await;
    cluster.apply(&file(3, 3)).await;
    cluster.assert_complete(&file(3, 3)).await;
    let messages = obstacles_of(&cluster, &file(3, 5)).await;
    assert_eq!(messages.len(), 2, "{messages:?}");
    assert!(messages.iter().all(|message| message.contains("2 more needed")), "{messages:?}");
}

#[tokio::test(start_paused = true)]
async fn too_little_primary_storage_is_reported_in_the_plan() {
    let cluster = TestCluster::new().await;
    let (.., observed) = cluster.plan(&cluster.client(), &file(3, 3)).await;
    let image = observed.catalogue.template.as_ref().expect("an image");
    let needed = 6 * observed.catalogue.template_sizes[&image.id];
    assert!(needed > 0);
    let enough = i64::try_from(needed).expect("few");
    let cluster = with_limits(Limits { primary_storage_gib: enough - 1, ..Limits::NONE }).await;
    let messages = obstacles_of(&cluster, &file(3, 3)).await;
    assert_eq!(messages.len(), 1, "{messages:?}");
    assert!(
        messages[0].contains("GiB of primary storage")
            && messages[0].contains(&format!("{} allowed", enough - 1)),
        "{messages:?}"
    );
    let cluster = with_limits(Limits { primary_storage_gib: enough, ..Limits::NONE }).await;
    cluster.apply(&file(3, 3)).await;
    // A replaced virtual machine first releases its storage.
    cluster.apply(Request::replacing(file(3, 3), "agent-1")).await;
    cluster.assert_complete(&file(3, 3)).await;
}

#[tokio::test(start_paused = true)]
async fn a_zone_without_free_public_addresses_is_reported_in_the_plan() {
    let mut config = ZoneConfig::simulated_time();
    config.public.last = config.public.first;
    let cluster = TestCluster::with(config).await;
    let other = file(1, 0).replace("[cluster]", "[network]\nname = \"theirs\"\n[cluster]\nname = \"theirs\"");
    cluster.apply(&other).await;
    let messages = obstacles_of(&cluster, &file(1, 1)).await;
    assert_eq!(messages, ["the zone has no free public address for the network"]);
}

#[tokio::test(start_paused = true)]
async fn lists_that_the_role_may_not_call_become_remarks() {
    let cluster = TestCluster::new().await;
    let client = client(&cluster, &["listAccounts", "listPublicIpAddresses"]);
    let (plan, ..) = cluster.plan(&client, &file(1, 1)).await;
    assert!(!plan.is_empty() && plan.obstacles().is_empty(), "{plan}");
    assert_eq!(plan.remarks().len(), 2, "{:?}", plan.remarks());
    assert!(plan.remarks()[0].starts_with("the account's limits are not known: "), "{:?}", plan.remarks());
}

#[tokio::test(start_paused = true)]
async fn an_unmanaged_load_balancer_rule_on_a_node_port_is_reported_in_the_plan() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(1, 1)).await;
    let client = cluster.client();
    let deadline = || Instant::now() + Duration::from_secs(60);
    let forwards = client.list(&ListPortForwardingRules::new()).await.unwrap();
    let of_agent = forwards.iter().find(|forward| forward.public_port == 2222).unwrap();
    client.run(&DeletePortForwardingRule::new(&of_agent.id), JobLength::Short, deadline()).await.unwrap();
    let theirs =
        CreateLoadBalancerRule::new("theirs", &of_agent.ip_address_id, 2222u16, 22u16, Algorithm::RoundRobin)
            .network_id(&of_agent.network_id)
            .open_firewall(false);
    client.run(&theirs, JobLength::Short, deadline()).await.unwrap();
    let messages = obstacles_of(&cluster, &file(1, 1)).await;
    assert_eq!(messages, ["public port 2222 does not lead to mesos-agent-1: another rule uses it"]);
}
