//! A failed growth leaves a healthy cluster, which grows and shrinks again.

use devcloud::simulator::{Capacity, Latencies};
use tokio::time::sleep;

use super::*;
use crate::{absent_masters::cut_off, account_limits::Limit, test_cluster::file_with_bastion};

#[tokio::test(start_paused = true)]
async fn a_limit_leaves_the_agents_that_fit_and_the_others_follow_later() {
    let file = &range(2, 5);
    let cluster = TestCluster::scaling(file).await;
    cluster.set_account_limit(Limit::Machines, 4).await;
    cluster.scale_web(20);
    cluster.watch_for(file, 5).await.expect(&["added agent-3", "not_added agent-4 agent-5"], "user_vm");
    cluster.assert_settled(file, 3).await;
    let verdict = cluster.verdicts(file).await;
    assert!(
        verdict.contains("the last growth has failed") && verdict.contains("virtual machines"),
        "{verdict}"
    );
    cluster.set_account_limit(Limit::Machines, -1).await;
    cluster.watch_for(file, 4).await.expect(&[], "");
    cluster.watch_for(file, 5).await.expect(&["added agent-4 agent-5"], "");
    cluster.assert_instances("/web", 20, 20);
}

#[tokio::test(start_paused = true)]
async fn a_full_cloud_leaves_the_agents_that_fit_and_the_cluster_still_shrinks() {
    for file in &[range(2, 5), file_with_bastion(1, 2) + "max_agents = 5\n"] {
        let simulator =
            Simulator::new(Latencies::default(), Capacity { machines: Some(4), ..Capacity::default() });
        let cluster = TestCluster::on_simulator(stock_settings(), simulator).await.with_web(file).await;
        cluster.scale_web(20);
        let client = cluster.client();
        let watched = cluster.watch_over(client.clone(), file, 9).await;
        assert!(watched.shown.borrow().contains("the zone has no host"), "{}", watched.shown.borrow());
        cluster.assert_settled(file, 3).await;
        assert!(cluster.verdicts(file).await.contains("the last growth has failed"));
        let later = cluster.watch_over(client.clone(), file, 70).await.size_changes();
        assert!(later.iter().filter(|change| change.starts_with("not_added")).count() > 3, "{later:?}");
        assert_eq!(client.counts().of("deployVirtualMachine"), 3, "each attempt uses the same machines");
        cluster.scale_web(2);
        cluster.watch_for(file, 25).await;
        cluster.assert_settled(file, 2).await;
    }
}

#[tokio::test(start_paused = true)]
async fn agents_that_never_register_are_removed_and_the_attempts_end_until_an_apply() {
    let file = &range(2, 5);
    let cluster = TestCluster::for_operations(ZoneConfig::simulated_time()).await.with_web(file).await;
    let set_broken = |names: &[&str]| {
        let names = || names.iter().map(|name| (*name).to_owned()).collect();
        *cluster.nodes.unhealthy.lock().expect("no panic") = names();
        cluster.scheduler(|scheduler| scheduler.unregistered = names());
    };
    set_broken(&["agent-3", "agent-4", "agent-5"]);
    cluster.scale_web(20);
    let client = cluster.client();
    let first = ["not_added agent-3 agent-4 agent-5", "removed agent-3 agent-4 agent-5"];
    cluster.watch_over(client.clone(), file, 10).await.expect(&first, "");
    cluster.assert_settled(file, 2).await;
    // A restarted watcher knows the earlier attempts.
    for _ in 0..4 {
        cluster.watch_over(client.clone(), file, 50).await;
    }
    assert_eq!(client.counts().of("deployVirtualMachine"), 3 + 1 + 1);
    assert_eq!(cluster.running_agents().await, 2);
    assert!(cluster.verdicts(file).await.contains("did not register in 3 attempts"));
    set_broken(&[]);
    cluster.run_apply(file).await;
    cluster.watch_for(file, 3).await.expect(&["added agent-3 agent-4 agent-5"], "");
    cluster.assert_settled(file, 5).await;
}

#[tokio::test(start_paused = true)]
async fn a_move_that_fails_keeps_its_agents_and_all_instances() {
    let file = &range(2, 5);
    let cluster = TestCluster::grown(file).await;
    cluster.spread_web(4).await;
    cluster.scheduler(|scheduler| scheduler.bad_agents = ["agent-1", "agent-2"].map(str::to_owned).into());
    cluster.watch_for(file, 22).await.expect(&[], "failed");
    cluster.assert_instances("/web", 4, 4);
    cluster.assert_settled(file, 4).await;
}

#[tokio::test(start_paused = true)]
async fn machines_that_stop_by_themselves_cause_no_endless_series_of_machines() {
    let file = &range(2, 5);
    let cluster = TestCluster::for_operations(ZoneConfig::simulated_time()).await.with_web(file).await;
    cut_off(&cluster, &["agent-3"]);
    cluster.scale_web(12);
    let stop_new_machines = async {
        loop {
            sleep(Duration::from_secs(20)).await;
            if cluster.running_agents().await > 2 {
                cluster.stop_machine("mesos-agent-3").await;
            }
        }
    };
    let client = cluster.client();
    tokio::select! {
        _ = cluster.watch_over(client.clone(), file, 180) => {}
        () = stop_new_machines => {}
    }
    assert_eq!(client.counts().of("deployVirtualMachine"), 3);
    cut_off(&cluster, &[]);
    assert!(cluster.verdicts(file).await.contains("did not register in 3 attempts"));
}
