//! The time of a first apply, compared with the time that the zone itself needs.

use std::time::Duration;

use devcloud::{
    ZoneConfig,
    simulator::{ApiLatencies, Capacity, Latencies},
};
use mesostack_cluster::lease::Lease;
use tokio::time::Instant;

use crate::{
    runs::apply,
    test_cluster::{TestCluster, file, stock_settings},
};

pub(crate) const ROUTER: Duration = Duration::from_secs(20);
pub(crate) const START: Duration = Duration::from_secs(8);
pub(crate) const WORKERS: u16 = 25;

#[tokio::test(start_paused = true)]
async fn all_machines_run_within_115_percent_of_the_zones_own_time() {
    // devcloud runs the jobs of a network one after another. With jobs of 100 ms, the rules of 50 agents exceed the limit.
    for (agents, job_millis) in [(3, 100), (50, 0)] {
        let call = Duration::from_millis(50).into();
        let job = Duration::from_millis(job_millis).into();
        let pace = ApiLatencies { call, job, ..ApiLatencies::NONE };
        let config = ZoneConfig { pace, heartbeat: Duration::from_secs(5), ..stock_settings() };
        let program = Duration::from_secs(1).into();
        let latencies = Latencies { raise: ROUTER.into(), start: START.into(), program, ..Latencies::NONE };
        let capacity = Capacity { workers: Some(WORKERS.into()), ..Capacity::default() };
        let cluster = TestCluster::with_simulator(config, latencies, capacity).await;
        let file = file(3, agents) + "[network]\nrange = '10.0.0.0/22'\n";
        let began = Instant::now();
        let run = async |lease: &Lease| {
            let (plan, desired, observed) = cluster.plan(&lease.client(), &file).await;
            apply(&plan.infrastructure_only(), &cluster.context_of(lease, desired, observed)).await
        };
        let applied = cluster.with_lease(&cluster.client(), &cluster.lease_request(), run).await;
        applied.expect("the lease").expect("all machines");
        let own = ROUTER + START * (3 + agents).div_ceil(WORKERS).into();
        assert!(began.elapsed() <= own.mul_f64(1.15), "{:?} for {own:?}", began.elapsed());
    }
}
