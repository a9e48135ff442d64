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

/// Returns the time of a first apply with three masters, and the time that the zone itself needs.
async fn first_apply(agents: u16, router: Router) -> (Duration, Duration) {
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
    let mut own = START * (3 + agents).div_ceil(WORKERS).into();
    match router {
        Router::Starts => own += ROUTER,
        Router::Runs => {
            let first = shared_file(1, 0).replace("[cluster]", "[cluster]\nname = 'other'");
            cluster.with_other_nodes().apply(first).await;
        }
    }
    let began = Instant::now();
    let run = async |lease: &Lease| {
        let (plan, desired, observed) = cluster.plan(&lease.client(), shared_file(3, agents)).await;
        apply(&plan.infrastructure_only(), &cluster.context_of(lease, desired, observed)).await
    };
    let applied = cluster.with_lease(&cluster.client(), &cluster.lease_request(), run).await;
    applied.expect("the lease").expect("all machines");
    (began.elapsed(), own)
}

/// The state of the network's router before the run.
#[derive(Clone, Copy, Debug)]
enum Router {
    /// The router starts with the cluster's first machine.
    Starts,
    /// The router runs for the machines of others.
    Runs,
}

#[tokio::test(start_paused = true)]
async fn all_machines_run_within_110_percent_of_the_zones_own_time() {
    for (agents, router) in [(3, Router::Starts), (50, Router::Starts), (50, Router::Runs)] {
        let (time, own) = first_apply(agents, router).await;
        assert!(time <= own.mul_f64(1.1), "{agents} agents, {router:?}: {time:?} for {own:?}");
    }
}

/// The calls that have to follow each other take more than a tenth of a single start. bench/README.md has the figures.
#[tokio::test(start_paused = true)]
async fn a_small_cluster_beside_a_running_router_takes_under_three_seconds_more() {
    let (time, own) = first_apply(3, Router::Runs).await;
    assert!(time <= own + Duration::from_secs(3), "{time:?} for {own:?}");
}
