//! The round trips of a plan and the time of a first apply in a shared network.

use std::time::Duration;

use devcloud::{
    ZoneConfig,
    simulator::{ApiLatencies, Capacity, Latencies},
};
use mesostack_cluster::lease::Lease;
use tokio::time::Instant;

use super::{Filtering, shared_file};
use crate::{
    plan_calls::{ROUND_TRIP, client},
    runs::apply,
    speed::{ROUTER, START, WORKERS},
    test_cluster::{TestCluster, stock_settings},
};

#[tokio::test(start_paused = true)]
async fn a_plan_without_changes_takes_the_time_of_two_round_trips() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, false).await;
    cluster.apply(shared_file(3, 3)).await;
    let client = client(&cluster, &[]);
    let started = Instant::now();
    cluster.assert_unchanged(&client, &shared_file(3, 3)).await;
    assert_eq!(started.elapsed(), 2 * ROUND_TRIP, "{:?}", client.counts());
}

/// bench/README.md has the figures.
#[tokio::test(start_paused = true)]
async fn a_first_apply_adds_about_three_seconds_to_the_zones_own_time() {
    for agents in [50, 3] {
        let pace = ApiLatencies {
            call: Duration::from_millis(50).into(),
            job: Duration::from_millis(100).into(),
            ..ApiLatencies::NONE
        };
        let config = ZoneConfig { pace, heartbeat: Duration::from_secs(5), ..stock_settings() };
        let latencies = Latencies { raise: ROUTER.into(), start: START.into(), ..Latencies::NONE };
        let capacity = Capacity { workers: Some(WORKERS.into()), ..Capacity::default() };
        let cluster = TestCluster::with_simulator(config, latencies, capacity).await;
        cluster.add_shared_network(Filtering::SecurityGroups).await;
        // The network's router runs for the machines of others.
        let first = shared_file(1, 0).replace("[cluster]", "[cluster]\nname = 'other'");
        cluster.with_other_nodes().apply(first).await;
        let began = Instant::now();
        let run = async |lease: &Lease| {
            let (plan, desired, observed) = cluster.plan(&lease.client(), shared_file(3, agents)).await;
            apply(&plan.infrastructure_only(), &cluster.context_of(lease, desired, observed)).await
        };
        let applied = cluster.with_lease(&cluster.client(), &cluster.lease_request(), run).await;
        applied.expect("the lease").expect("all machines");
        let own = START * (3 + agents).div_ceil(WORKERS).into();
        assert!(began.elapsed() <= own + Duration::from_millis(3_500), "{:?} for {own:?}", began.elapsed());
    }
}
