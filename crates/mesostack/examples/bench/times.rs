//! The durations of a simulated zone, and the time that the zone itself needs for a cluster.

use std::{collections::BTreeMap, time::Duration};

use devcloud::{
    ZoneConfig,
    simulator::{ApiLatencies, Capacity, Latencies, Latency},
};

use crate::rehearsal::Model;

/// The durations of a zone and its nodes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Times {
    /// A call and its reply.
    pub(crate) round_trip: Duration,
    /// A job that only changes a record.
    pub(crate) record: Duration,
    /// The start of the router.
    pub(crate) router: Duration,
    /// A change of a running router.
    pub(crate) router_change: Duration,
    /// The start of a virtual machine.
    pub(crate) machine: Duration,
    /// The set-up of a node.
    pub(crate) node: Duration,
    /// The health check of a node.
    pub(crate) health_check: Duration,
    /// The number of virtual machines that the cloud starts in parallel.
    pub(crate) workers: u16,
}

impl Times {
    /// A slow zone. A stock CloudStack has 125 threads for jobs, half of its 250 database connections.
    pub(crate) const SLOW: Self = Self {
        round_trip: Duration::from_millis(100),
        record: Duration::from_millis(100),
        router: Duration::from_secs(60),
        router_change: Duration::from_millis(1900),
        machine: Duration::from_secs(30),
        node: Duration::from_secs(20),
        health_check: Duration::from_millis(100),
        workers: 125,
    };

    /// Returns the time for the calls that create the rules of the public address, then for the router, and then for all
    /// machines, one for each worker at a time. The lock of the address lets only one of those calls run at a time.
    ///
    /// The cluster has three masters. With `forwards_to_agents`, each agent has a port of the public address.
    pub(crate) fn own_time(&self, agents: u16, forwards_to_agents: bool) -> Duration {
        // Firewall rules for SSH, Mesos and Marathon, two load balancer rules, and a port forwarding rule for each master.
        let for_masters = 3 + 2 + 3;
        // One more firewall rule, and a port forwarding rule for each agent.
        let for_agents = if forwards_to_agents { 1 + agents } else { 0 };
        let rules = self.round_trip * (for_masters + for_agents).into();
        rules + self.router + self.machine * (3 + agents).div_ceil(self.workers).into()
    }

    /// Returns the model of a zone with these durations.
    pub(crate) fn zone(&self) -> Model {
        Model {
            config: ZoneConfig {
                shortest_guest_prefix: 16,
                heartbeat: Duration::from_secs(5),
                pace: ApiLatencies {
                    call: self.round_trip.into(),
                    job: self.record.into(),
                    // The time of a start is that of the virtual machine and the router.
                    jobs: BTreeMap::from([("startVirtualMachine".to_owned(), Latency::NONE)]),
                    ..ApiLatencies::NONE
                },
                ..ZoneConfig::simulated_time()
            },
            latencies: Latencies {
                raise: self.router.into(),
                program: self.router_change.into(),
                start: self.machine.into(),
                ..Latencies::default()
            },
            capacity: Capacity { workers: Some(self.workers.into()), ..Capacity::default() },
            node: self.node,
            health_check: self.health_check,
            ..Model::default()
        }
    }
}
