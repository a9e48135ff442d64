//! Marathon declines agent-3, for a reason that the forecast does not know.

use std::collections::BTreeSet;

use tokio::time::{sleep, timeout};

use super::*;
use crate::crashes::RESTART;

const DECLINED: &str = "no agent is added for /web, which Marathon has not launched on an empty agent (no offer fits: maintenance";

async fn declining(file: &str) -> TestCluster {
    let cluster = TestCluster::scaling(file).await;
    cluster.scheduler(|scheduler| scheduler.declined_agents.insert("agent-3".to_owned()));
    cluster.scale_web(9);
    cluster
}

/// Counts the keys, since the record and its copy both have each tag.
async fn recorded_declines(cluster: &TestCluster) -> usize {
    let tags = cluster.client().list(&cloudstack::resource::ListTags::new()).await.expect("a list");
    let keys = BTreeSet::from_iter(tags.iter().map(|tag| &tag.key));
    keys.iter().filter(|key| key.starts_with("mesostack.declined.")).count()
}

#[tokio::test(start_paused = true)]
async fn an_agent_that_stays_empty_is_removed_and_returns_only_for_other_instances() {
    let file = &range(2, 5);
    let cluster = declining(file).await;
    cluster.watch_for(file, 30).await.expect(&["added agent-3", "removed agent-3"], DECLINED);
    cluster.scheduler(|scheduler| scheduler.reconcile());
    cluster.watch_for(file, 30).await.expect(&[], DECLINED);
    assert!(cluster.verdicts(file).await.contains(DECLINED));
    cluster.assert_settled(file, 2).await;
    assert_eq!(recorded_declines(&cluster).await, 1);

    cluster.scheduler(|scheduler| scheduler.declined_agents.clear());
    cluster.spread_web(2).await;
    cluster.scale_web(9);
    cluster.scheduler(|scheduler| {
        scheduler.application("/web").changed_at = jiff::Timestamp::from_second(1).ok()
    });
    sleep(5 * MINUTE).await;
    cluster.watch_for(file, 5).await.expect(&["added agent-3"], "");
    cluster.scale_web(2);
    cluster.watch_for(file, 15).await;
    cluster.assert_settled(file, 2).await;
    assert_eq!(recorded_declines(&cluster).await, 0);
}

#[tokio::test(start_paused = true)]
async fn two_watchers_add_the_agent_once() {
    let file = &range(2, 5);
    let cluster = declining(file).await;
    let (first, second) = tokio::join!(cluster.watch_for(file, 40), cluster.watch_for(file, 40));
    let mut changes = [first.size_changes(), second.size_changes()].concat();
    changes.sort();
    assert_eq!(changes, ["added agent-3", "removed agent-3"]);
}

#[tokio::test(start_paused = true)]
async fn a_watcher_that_is_killed_during_the_removal_leaves_the_decline_to_the_next_watcher() {
    let file = &range(2, 5);
    let cluster = declining(file).await;
    let drain = async {
        while cluster.nodes.drained.lock().expect("no panic").is_empty() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::select! {
        _ = cluster.watch_for(file, 30) => panic!("no agent was drained"),
        drained = timeout(25 * MINUTE, drain) => drained.expect("a drain"),
    }
    sleep(RESTART).await;
    let changes = cluster.watch_for(file, 30).await.size_changes();
    assert!(!changes.iter().any(|change| change.starts_with("added")), "{changes:?}");
    cluster.assert_settled(file, 2).await;
}
