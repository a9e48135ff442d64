//! Applications are spread over the agents after an upgrade or a replacement.

use std::time::Duration;

use mesos::DefinitionKind::{App, Pod};
use mesostack_cluster::MoveOptions;
use tokio::time::{Instant, sleep, timeout};

use crate::{
    command::TestCommand,
    crashes::RESTART,
    request::Request,
    sample::sample,
    scheduler::Application,
    test_cluster::{TestCluster, file},
    upgrade::OPTIONS,
};

/// Creates a cluster whose Marathon fills one agent after another, with these applications.
async fn crowded(applications: &[(&str, Application)]) -> TestCluster {
    let cluster = TestCluster::with_web_servers(0).await;
    cluster.scheduler(|scheduler| scheduler.fills_agents = true);
    for (id, application) in applications {
        cluster.start_application(id, application.clone()).await;
    }
    cluster
}

fn agents(cluster: &TestCluster, id: &str) -> usize {
    cluster.scheduler(|scheduler| scheduler.application(id).agents())
}

/// Runs `replace --surge`. Returns its plan and its warnings.
async fn replace(cluster: &TestCluster, node: &str) -> (String, String) {
    let command = TestCommand::of(cluster);
    let plan =
        cluster.apply_with_surge(&command, cluster.client(), Request::replacing(file(3, 3), node)).await;
    (plan.expect("a replacement").to_string(), command.warnings())
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_and_a_replacement_leave_no_application_or_pod_on_one_agent() {
    for is_upgrade in [true, false] {
        let cluster =
            crowded(&[("/web", Application::new(App, 2)), ("/pod", Application::new(Pod, 2))]).await;
        if is_upgrade {
            cluster.upgrade_with(MoveOptions::default(), OPTIONS).await.expect("an upgrade");
        } else {
            let (plan, warnings) = replace(&cluster, "agent-3").await;
            assert!(plan.contains("~ applications: spread") && warnings.is_empty(), "{plan}{warnings}");
        }
        for id in ["/web", "/pod"] {
            assert_eq!(agents(&cluster, id), 2, "{id}");
            cluster.assert_instances(id, 2, 2);
        }
        cluster.assert_nothing_is_pending().await;
    }
}

#[tokio::test(start_paused = true)]
async fn applications_are_spread_after_the_extra_agent_has_left() {
    let cluster =
        crowded(&[("/web", Application::new(App, 2)), ("/each", Application::new(App, 3).unique())]).await;
    let (plan, _) = replace(&cluster, "agent-3").await;
    assert!(plan.contains("extra agent"), "{plan}");
    assert_eq!(agents(&cluster, "/web"), 2);
    cluster.assert_instances("/web", 2, 2);
    cluster.assert_nothing_is_pending().await;
}

#[tokio::test(start_paused = true)]
async fn an_application_that_cannot_be_spread_keeps_its_instances_and_is_a_warning() {
    let fixed = crowded(&[("/web", Application::new(App, 2).without_extra_instances())]).await;
    let failing = crowded(&[("/web", Application::new(App, 2))]).await;
    failing.scheduler(|scheduler| scheduler.bad_agents.insert("agent-2".to_owned()));
    for (cluster, why) in
        [(fixed, "on another agent for /web"), (failing, "/web has 2 of 3 healthy instances")]
    {
        let (_, warnings) = replace(&cluster, "agent-3").await;
        assert!(warnings.contains(why), "{warnings}");
        cluster.assert_instances("/web", 2, 2);
        cluster.assert_nothing_is_pending().await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_next_upgrade_spreads_what_a_killed_one_has_left() {
    let prepared = crowded(&[]).await;
    prepared.upgrade_with(MoveOptions::default(), OPTIONS).await.expect("an upgrade");
    prepared.start_application("/web", Application::new(App, 2)).await;
    prepared.start_application("/pod", Application::new(Pod, 2)).await;
    let undisturbed = prepared.fork().await;
    let started = Instant::now();
    undisturbed.upgrade_with(MoveOptions::default(), OPTIONS).await.expect("an upgrade that is not killed");
    let took = started.elapsed();
    assert!(took > Duration::from_secs(40), "nothing was moved");
    for part in sample("spread", 1..19) {
        let cluster = prepared.fork().await;
        let time = took * u32::try_from(part).expect("a small number") / 20;
        timeout(time, cluster.upgrade_with(MoveOptions::default(), OPTIONS)).await.expect_err("a kill");
        sleep(RESTART).await;
        cluster.upgrade_with(MoveOptions::default(), OPTIONS).await.expect("the rest");
        for id in ["/web", "/pod"] {
            assert_eq!(agents(&cluster, id), 2, "{id} after {time:?}");
            cluster.assert_instances(id, 2, 2);
        }
        cluster.assert_nothing_is_pending().await;
    }
}
