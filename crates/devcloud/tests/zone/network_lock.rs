//! Duration of concurrent starts in a new network. On CloudStack 4.22 with its simulator hypervisor, six of them ended after
//! 3.8, 7.8, 7.8, 12.7, 12.7 and 18.0 s.

use std::time::Duration;

use devcloud::ZoneConfig;
use devcloud::simulator::{Capacity, Latencies};
use futures::future::join_all;
use tokio::time::Instant;

use crate::kit::{self, Caller, World};

/// Creates a zone whose routers start in 1 s, and six stopped machines in a new network.
async fn stopped_machines() -> (World, Vec<String>) {
    let latencies = Latencies { raise: Duration::from_secs(1).into(), ..Latencies::NONE };
    let world = kit::world_with(ZoneConfig::simulated_time(), latencies, Capacity::default()).await;
    let (network, mut machines) = (world.user().network("n").await, Vec::new());
    for number in 0..6 {
        machines.push(world.user().deploy(&network, &format!("m{number}"), &[("startvm", "false")]).await);
    }
    (world, machines)
}

/// Starts machines at the same time, and returns the seconds until each has run, in ascending order.
async fn start(user: &Caller, machines: &[String]) -> Vec<f64> {
    let began = Instant::now();
    let starts = machines.iter().map(async |machine| {
        user.run("startVirtualMachine", &[("id", machine)]).await;
        began.elapsed().as_secs_f64()
    });
    let mut seconds = join_all(starts).await;
    seconds.sort_by(f64::total_cmp);
    seconds
}

#[tokio::test(start_paused = true)]
async fn starts_that_arrive_while_the_router_starts_end_in_steps_of_five_seconds() {
    let (world, machines) = stopped_machines().await;
    let seconds = start(&world.user(), &machines).await;
    assert!(seconds[0] < 2.0, "{seconds:?}");
    assert!(seconds[1..].iter().all(|ended| (5.0..19.0).contains(ended) && ended % 5.0 < 1.5), "{seconds:?}");
}

#[tokio::test(start_paused = true)]
async fn starts_in_an_implemented_network_do_not_wait() {
    let (world, machines) = stopped_machines().await;
    start(&world.user(), &machines[..1]).await;
    let seconds = start(&world.user(), &machines[1..]).await;
    assert!(seconds.iter().all(|ended| *ended < 1.0), "{seconds:?}");
}
