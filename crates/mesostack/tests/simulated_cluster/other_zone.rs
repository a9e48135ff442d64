//! Several zones: a file with another zone leaves the cluster unchanged, and names count only in the file's zone.

use std::sync::Arc;

use async_trait::async_trait;
use cloudstack::{Client, RawReply, SignedRequest, Transport, TransportError};
use devcloud::InProcess;
use mesostack_cluster::{
    Plan, discover_existing, find_zone, inspection::validate, planner::plan_destruction,
};
use serde_json::Value;

use crate::{
    rewritten_replies::RewrittenReplies,
    shared_network::{Filtering, shared_file},
    test_cluster::{TestCluster, file, stock_settings},
};

/// Plans a destruction, and counts the calls for it.
async fn destruction(cluster: &TestCluster, client: &Client, file: &str) -> (Plan, u64) {
    let desired = cluster.desired(file);
    let before = client.counts();
    let observed = discover_existing(client, &desired).await.expect("lists");
    (plan_destruction(&desired, &observed), client.counts().since(&before).total())
}

#[tokio::test(start_paused = true)]
async fn a_destroy_with_a_zone_that_does_not_exist_removes_nothing_and_names_the_right_one() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(1, 1)).await;
    let wrong = file(1, 1).replace("\"devcloud\"", "\"devclod\"");
    let (plan, calls) = destruction(&cluster, &cluster.client(), &wrong).await;
    assert!(plan.is_empty(), "{plan}");
    let obstacles = plan.obstacles();
    let problems = obstacles.iter().map(|it| (it.path.as_str(), it.help.as_deref().unwrap_or_default()));
    let problems = problems.collect::<Vec<_>>();
    assert!(
        problems.len() == 1 && problems[0].0 == "cloud.zone" && problems[0].1.contains("devcloud"),
        "{problems:?}"
    );
    assert!(calls <= 5, "{calls}");
}

#[tokio::test(start_paused = true)]
async fn a_destroy_leaves_the_affinity_group_to_the_cluster_of_the_same_name_in_another_zone() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(1, 1)).await;
    let elsewhere = cluster.client_over(Arc::new(RewrittenReplies {
        zone: InProcess::new(cluster.zone.clone()),
        command: "listNetworks",
        words: (r#""zonename":"devcloud""#, r#""zonename":"other""#),
    }));
    let (plan, calls) = destruction(&cluster, &elsewhere, &file(1, 1)).await;
    assert!(plan.is_empty() && plan.obstacles().is_empty(), "{plan}");
    assert!(plan.to_string().contains("in zone other"), "{plan}");
    assert!(calls <= 5, "{calls}");
}

#[tokio::test(start_paused = true)]
async fn a_zone_is_found_by_name_and_id_and_a_wrong_name_gets_a_suggestion() {
    let cluster = TestCluster::new().await;
    let client = cluster.client();
    let zone = find_zone(&client, "DevCloud").await.expect("a list").expect("a zone");
    assert_eq!(find_zone(&client, zone.id.as_str()).await.expect("a list"), Ok(zone));
    let problem = find_zone(&client, "devclod").await.expect("a list").expect_err("no such zone");
    assert!(problem.help.expect("help").starts_with("did you mean devcloud?"));
}

#[tokio::test(start_paused = true)]
async fn offerings_and_templates_of_another_zone_with_the_same_names_change_no_plan() {
    let cluster = TestCluster::new().await;
    let text = file(1, 1);
    let outcome = async |client: Client| {
        let (plan, ..) = cluster.plan(&client, &text).await;
        let calls = client.counts().total();
        let problems = validate(&client, &cluster.desired(&text)).await.expect("lists").problems;
        (plan.to_string(), plan.obstacles(), calls, problems)
    };
    let lists = [
        (
            "listServiceOfferings",
            r#""serviceoffering":["#,
            r#""serviceoffering":[{"id":"twin","name":"t1.medium","zoneid":"other","rootdisksize":1},"#,
        ),
        (
            "listNetworkOfferings",
            r#""networkoffering":["#,
            r#""networkoffering":[{"id":"twin","name":"DefaultIsolatedNetworkOfferingWithSourceNatService","zoneid":"other"},"#,
        ),
        (
            "listTemplates",
            r#""template":["#,
            r#""template":[{"id":"twin","name":"Debian 12","zoneid":"other","zonename":"other","isready":true},"#,
        ),
    ];
    for exists in [false, true] {
        if exists {
            cluster.apply(&text).await;
        }
        let expected = outcome(cluster.client()).await;
        for (command, start, with_twin) in lists {
            let zone = InProcess::new(cluster.zone.clone());
            let transport = RewrittenReplies { zone, command, words: (start, with_twin) };
            assert_eq!(outcome(cluster.client_over(Arc::new(transport))).await, expected, "{command}");
        }
    }
}

/// A transport that changes the shared networks of each list.
#[derive(Debug)]
struct SharedElsewhere {
    zone: InProcess,
    /// True if they are left out, and false if they are in another zone.
    is_hidden: bool,
}

#[async_trait]
impl Transport for SharedElsewhere {
    async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
        let mut reply = self.zone.send(request).await?;
        let mut body = serde_json::from_slice::<Value>(&reply.body).expect("JSON");
        if let Some(Value::Array(networks)) = body.pointer_mut("/listnetworksresponse/network") {
            networks.retain(|network| !self.is_hidden || network["type"] != "Shared");
            for network in networks.iter_mut().filter(|network| network["type"] == "Shared") {
                network["zonename"] = "other".into();
            }
            let count = networks.len();
            body["listnetworksresponse"]["count"] = count.into();
            reply.body = body.to_string().into_bytes();
        }
        Ok(reply)
    }
}

#[tokio::test(start_paused = true)]
async fn a_destroy_leaves_the_affinity_group_to_a_cluster_in_a_shared_network_of_another_zone() {
    let cluster = TestCluster::for_operations(stock_settings()).await;
    cluster.add_shared_network(Filtering::None).await;
    cluster.apply(&shared_file(1, 1)).await;
    let client = |is_hidden| {
        cluster
            .client_over(Arc::new(SharedElsewhere { zone: InProcess::new(cluster.zone.clone()), is_hidden }))
    };
    cluster.apply_over(client(true), file(1, 1)).await.expect("a second cluster");
    let removes_group = async |is_hidden| {
        destruction(&cluster, &client(is_hidden), &file(1, 1))
            .await
            .0
            .to_string()
            .contains("- affinity group")
    };
    assert!(removes_group(true).await);
    assert!(!removes_group(false).await);
}
