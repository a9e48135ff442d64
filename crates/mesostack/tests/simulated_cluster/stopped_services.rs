//! Services that are no daemons, and that have stopped on a node.

use mesostack_node::{Service, Unit};

use crate::test_cluster::{TestCluster, file};

#[tokio::test(start_paused = true)]
async fn heal_starts_every_described_service_and_restarts_no_daemon() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    cluster.nodes.restarted.lock().expect("no panic").clear();
    let units = Service::all().flat_map(|service| service.units);
    for unit in units.filter(|unit| !Unit::ALL.map(Unit::name).contains(unit)) {
        cluster
            .nodes
            .stopped
            .lock()
            .expect("no panic")
            .insert(("agent-2".to_owned(), (*unit).to_owned()), true);
        let healed = cluster.heal(&file(3, 2)).await;
        let repairs = healed.repairs.iter().map(ToString::to_string).collect::<Vec<_>>();
        assert_eq!(repairs, ["restart the stopped services on agent-2"], "{unit}");
        assert_eq!(healed.problems, [], "{unit}");
    }
    assert_eq!(*cluster.nodes.restarted.lock().expect("no panic"), []);
}

#[tokio::test(start_paused = true)]
async fn a_service_that_stays_stopped_is_named_and_costs_no_machine() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    let stopped = ("master-1".to_owned(), "mesostack-logs.service".to_owned());
    cluster.nodes.stopped.lock().expect("no panic").insert(stopped, false);
    let healed = cluster.heal(&file(3, 2)).await;
    assert_eq!((healed.repairs.len(), healed.healthy), (1, true));
    let problems = healed.problems.iter().map(ToString::to_string).collect::<Vec<_>>();
    assert_eq!(problems, ["mesostack-logs.service does not run on master-1"]);
}
