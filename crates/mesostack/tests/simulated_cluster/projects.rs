//! Clusters in a project: all resources belong to it, and those of the account stay unchanged.

use std::time::Duration;

use cloudstack::{Client, Effect, JobId, JobLength, resource::*};
use mesostack_cluster::{in_project, planner::plan};
use tokio::time::Instant;

use crate::test_cluster::{TestCluster, file};

/// Creates a project, and returns a client for it.
pub(crate) async fn project(cluster: &TestCluster, name: &str) -> Client {
    let client = cluster.client();
    let job = client.raw("createProject", Effect::Write, &[("name", name), ("displaytext", name)]).await;
    let job = job.expect("a project")["jobid"].as_str().map(JobId::from).expect("a job");
    let soon = Instant::now() + Duration::from_secs(60);
    client.jobs().wait::<serde_json::Value>(job, JobLength::Short, soon).await.expect("a project");
    in_project(&client, name).await.expect("a list").expect("the project")
}

/// Counts the machines, networks, addresses, affinity groups, key pairs and tags that a client sees.
async fn contents(client: &Client) -> [usize; 6] {
    [
        client.list(&ListVirtualMachines::new()).await.expect("a list").len(),
        client.list(&ListNetworks::new()).await.expect("a list").len(),
        client.list(&ListPublicIpAddresses::new()).await.expect("a list").len(),
        client.list(&ListAffinityGroups::new()).await.expect("a list").len(),
        client.list(&ListSshKeyPairs::new()).await.expect("a list").len(),
        client.list(&ListTags::new()).await.expect("a list").len(),
    ]
}

#[tokio::test(start_paused = true)]
async fn a_cluster_in_a_project_leaves_the_same_names_outside_alone() {
    let cluster = TestCluster::with_expunge().await;
    let inside = project(&cluster, "lab").await;
    let outside = cluster.client();
    let soon = Instant::now() + Duration::from_secs(60);
    let zone = outside.list(&ListZones::new()).await.expect("a list").remove(0).id;
    let offering = ListNetworkOfferings::new().name("DefaultIsolatedNetworkOfferingWithSourceNatService");
    let offering = outside.list(&offering).await.expect("a list").remove(0).id;
    outside.call(&CreateNetwork::new("subnet01", &offering, &zone)).await.expect("a network");
    outside.call(&RegisterSshKeyPair::new("mesostack", &cluster.key.public)).await.expect("a key pair");
    let group = CreateAffinityGroup::new("mesos-masters", "host anti-affinity");
    outside.run(&group, JobLength::Short, soon).await.expect("a group");
    let before = contents(&outside).await;

    cluster.apply_over(inside.clone(), &file(3, 1)).await.expect("a cluster in the project");
    assert_eq!(contents(&inside).await[..5], [4, 1, 1, 1, 1]);
    assert_eq!(contents(&outside).await, before);
    cluster.apply_over(inside.clone(), &file(3, 2)).await.expect("an agent more");
    let (again, ..) = cluster.plan(&inside, &file(3, 2)).await;
    assert!(again.is_empty() && again.obstacles().is_empty() && again.drift().is_empty(), "{again}");
    cluster.destroy_over(inside.clone(), &file(3, 2)).await.expect("nothing is left of it");
    assert_eq!(contents(&inside).await, [0; 6]);
    assert_eq!(contents(&outside).await, before);
}

#[tokio::test(start_paused = true)]
async fn the_project_limits_apply() {
    let cluster = TestCluster::new().await;
    let inside = project(&cluster, "lab").await;
    let id = inside.project().expect("a project").to_string();
    let limit = [("resourcetype", "0"), ("max", "2"), ("projectid", id.as_str())];
    cluster
        .client_for_account("admin")
        .raw("updateResourceLimit", Effect::Write, &limit)
        .await
        .expect("a limit");
    let (refused, desired, observed) = cluster.plan(&inside, &file(3, 0)).await;
    let obstacles = refused.obstacles();
    let problems = obstacles.iter().map(|obstacle| obstacle.message.as_str()).collect::<Vec<_>>();
    assert!(
        problems.len() == 1 && problems[0].contains("for project ") && problems[0].contains("2 allowed"),
        "{problems:?}"
    );
    assert!(plan(&desired, &observed).is_empty());
    let (outside, ..) = cluster.plan(&cluster.client(), &file(3, 0)).await;
    assert!(outside.obstacles().is_empty(), "{outside}");
}

#[tokio::test(start_paused = true)]
async fn an_unknown_project_gets_a_suggestion() {
    let cluster = TestCluster::new().await;
    let inside = project(&cluster, "research").await;
    let client = cluster.client();
    let problem = in_project(&client, "reserch").await.expect("a list").expect_err("a slip");
    assert_eq!(problem.path, "cloud.project");
    assert!(problem.help.expect("help").starts_with("did you mean research?"));
    // Another account is not a member of the project.
    let theirs =
        in_project(&cluster.client_for_account("admin"), inside.project().expect("a project").as_str()).await;
    assert!(theirs.expect("a list").is_ok(), "a root administrator may use any");
}
