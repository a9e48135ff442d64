//! The elections of ZooKeeper, Mesos and Marathon, and the gaps that they cause in Marathon's API.
//!
//! The rules are those of the real programs. The leading Marathon exits when Mesos' leader changes, and each instance exits
//! with its ZooKeeper server and with ZooKeeper's leader. In Mesos and Marathon, the instance that has waited longest leads
//! next. ZooKeeper elects the highest number.

use std::{collections::BTreeMap, time::Duration};

use mesostack_node::{Configuration, MarathonStatus, NodeEndpoint, Status, Unit, ZooKeeperRole};
use tokio::time::Instant;

use crate::{
    host_keys::machine_of,
    test_cluster::{TestCluster, file},
    upgrade::OPTIONS,
};

/// The time from the start of Marathon until it takes part in the election.
const START: Duration = Duration::from_secs(6);
/// The time from its election until it answers.
const TAKEOVER: Duration = Duration::from_secs(2);

/// A time in which Marathon's API does not answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Gap {
    /// A waiting instance takes over.
    Short,
    /// An instance has to start first.
    Long,
}
use Gap::{Long, Short};

/// The leaders of a cluster's masters, by their numbers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Leaders {
    /// The host key of each master's machine, and the digests of its running services.
    masters: BTreeMap<u16, (String, BTreeMap<Unit, String>)>,
    /// None until a test chooses the leaders. The status has those of the other models then.
    zookeeper: Option<u16>,
    /// The candidates in their order.
    mesos: Vec<u16>,
    /// The candidates in their order, each with the end of its start.
    marathon: Vec<(u16, Instant)>,
    /// The end of the last gap.
    away_until: Option<Instant>,
    gaps: Vec<Gap>,
}

impl Leaders {
    fn choose(&mut self, zookeeper: u16, mesos: u16, marathon: u16) {
        // The highest numbers are next, which is the worst case when masters leave.
        let queue = |leader| {
            let others = self.masters.keys().rev().copied().filter(|number| *number != leader);
            [leader].into_iter().chain(others).collect::<Vec<_>>()
        };
        self.mesos = queue(mesos);
        self.marathon = queue(marathon).into_iter().map(|number| (number, Instant::now())).collect();
        self.zookeeper = Some(zookeeper);
        self.away_until = None;
        self.gaps = Vec::new();
    }

    pub(crate) fn set_up(&mut self, at: &NodeEndpoint, configuration: &Configuration) {
        self.notice_new_machine(at);
        let wanted = configuration.enable.iter().map(|unit| (*unit, configuration.restart_digest(*unit)));
        let number = at.node.number;
        let wanted = wanted.collect::<BTreeMap<_, _>>();
        let before = self.masters.insert(number, (machine_of(at), wanted.clone())).unwrap_or_default().1;
        let mut units = [Unit::MesosMaster, Unit::ZooKeeper, Unit::Marathon];
        // The Mesos master leaves its election first, unless ZooKeeper's leader ends too.
        units.swap(0, usize::from(self.zookeeper == Some(number)));
        for unit in units {
            if before.get(&unit) != wanted.get(&unit) {
                self.end(number, unit, wanted.contains_key(&unit));
            }
        }
    }

    fn notice_new_machine(&mut self, at: &NodeEndpoint) {
        let number = at.node.number;
        if self.masters.get(&number).is_some_and(|(key, _)| *key != machine_of(at)) {
            self.masters.remove(&number);
            for unit in [Unit::Marathon, Unit::MesosMaster, Unit::ZooKeeper] {
                self.end(number, unit, false);
            }
        }
    }

    pub(crate) fn switch_marathon(&mut self, number: u16, runs: bool) {
        if runs != self.marathon.iter().any(|(other, _)| *other == number) {
            self.end(number, Unit::Marathon, runs);
        }
    }

    /// Ends a service if it runs, and starts it if it `restarts`.
    pub(crate) fn end(&mut self, number: u16, unit: Unit, restarts: bool) {
        let now = Instant::now();
        let leading = self.marathon.first().copied();
        match unit {
            Unit::ZooKeeper if self.zookeeper == Some(number) => {
                let runs = self.masters.iter().filter(|(_, (_, units))| units.contains_key(&unit));
                self.zookeeper = runs.map(|(other, _)| *other).filter(|other| *other != number).max();
                // The instance on the same master is back first, which is the worst case.
                self.marathon.sort_by_key(|(other, _)| *other != number);
                self.marathon.iter_mut().for_each(|(_, started)| *started = now + START);
            }
            Unit::ZooKeeper if self.marathon.iter().any(|(other, _)| *other == number) => {
                return self.end(number, Unit::Marathon, true);
            }
            Unit::MesosMaster => {
                let exits =
                    leading.filter(|(_, started)| *started <= now && self.mesos.first() == Some(&number));
                self.mesos.retain(|other| *other != number);
                if restarts {
                    self.mesos.push(number);
                }
                return exits.map_or((), |(leader, _)| self.end(leader, Unit::Marathon, true));
            }
            Unit::Marathon => {
                self.marathon.retain(|(other, _)| *other != number);
                if restarts {
                    self.marathon.push((number, now + START));
                }
            }
            _ => {}
        }
        if let Some((_, started)) = self.marathon.first().filter(|first| Some(**first) != leading) {
            let earlier = self.away_until.filter(|until| now < *until).and_then(|_| self.gaps.pop());
            self.gaps.push(if *started > now || earlier == Some(Long) { Long } else { Short });
            self.away_until = Some(now.max(*started) + TAKEOVER);
        }
    }

    /// Puts the chosen leaders into a status.
    pub(crate) fn correct(&mut self, status: &mut Status, masters: &[NodeEndpoint]) {
        masters.iter().for_each(|at| self.notice_new_machine(at));
        let Some(zookeeper) = self.zookeeper else { return };
        let name = |number: u16| format!("master-{number}");
        let now = Instant::now();
        for server in &mut status.zookeeper {
            if matches!(server.role, ZooKeeperRole::Leader | ZooKeeperRole::Follower) {
                server.role = if server.node == name(zookeeper) {
                    ZooKeeperRole::Leader
                } else {
                    ZooKeeperRole::Follower
                };
            }
        }
        status.leading_master = self.mesos.first().copied().map(name);
        for master in &mut status.masters {
            master.leading = status.leading_master.as_ref() == Some(&master.node);
        }
        let leader = self.marathon.first().filter(|_| self.away_until.is_none_or(|until| until <= now));
        status.leading_marathon = leader.map(|(number, _)| name(*number));
        let instances = masters.iter().map(|at| MarathonStatus {
            node: at.node.name(),
            answers: self
                .marathon
                .iter()
                .any(|(number, started)| *number == at.node.number && *started <= now),
            leading: leader.is_some_and(|(number, _)| *number == at.node.number),
        });
        status.marathon = instances.collect();
    }
}

/// The numbers of the masters that lead ZooKeeper, Mesos and Marathon, and the gaps that a change then causes.
type Case = ([u16; 3], &'static [Gap]);

async fn assert_gaps(prepared: &TestCluster, cases: &[Case], change: impl AsyncFn(&TestCluster)) {
    let mut found = Vec::new();
    for (leaders, _) in cases {
        let cluster = prepared.fork().await;
        let [zookeeper, mesos, marathon] = *leaders;
        cluster.nodes.leaders.lock().expect("no panic").choose(zookeeper, mesos, marathon);
        Box::pin(change(&cluster)).await;
        found.push((*leaders, cluster.nodes.leaders.lock().expect("no panic").gaps.clone()));
    }
    assert_eq!(found, cases.iter().map(|(leaders, gaps)| (*leaders, gaps.to_vec())).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_has_one_long_gap_and_a_short_one_if_leaders_are_on_several_masters() {
    let file = file(3, 1);
    let prepared = TestCluster::with_upgrade_model(&file).await;
    let upgrade = async |cluster: &TestCluster| drop(cluster.upgrade(&file, &OPTIONS).await);
    let version = "1.11.24";
    prepared.build_newer_image("mesos-agent-1", version).await;
    // The last old version of Marathon ends too.
    assert_gaps(&prepared, &[([1, 1, 1], &[Short, Long])], upgrade).await;
    upgrade(&prepared).await;
    prepared.build_newer_image("mesos-agent-1", version).await;
    let cases: [Case; 5] = [
        ([2, 2, 2], &[Long]),
        ([1, 1, 3], &[Short, Long]),
        ([1, 3, 1], &[Short, Long]),
        ([3, 1, 1], &[Short, Long]),
        ([1, 3, 2], &[Short, Long]),
    ];
    assert_gaps(&prepared, &cases, upgrade).await;
}

#[tokio::test(start_paused = true)]
async fn three_masters_become_five_with_one_election_in_mesos_and_one_in_zookeeper() {
    let prepared = TestCluster::running(&file(3, 1)).await;
    let cases =
        [[2, 2, 2], [1, 1, 3], [1, 3, 1], [3, 1, 1], [1, 3, 2]].map(|leaders| (leaders, &[Short, Long][..]));
    assert_gaps(&prepared, &cases, async |cluster| drop(cluster.apply(&file(5, 1)).await)).await;
}

#[tokio::test(start_paused = true)]
async fn five_masters_become_three_with_two_gaps_or_at_worst_three() {
    let prepared = TestCluster::running(&file(5, 1)).await;
    let cases: [Case; 7] = [
        ([3, 1, 2], &[Short, Long]),
        ([3, 5, 4], &[Short, Long]),
        ([1, 4, 5], &[Short, Long]),
        ([2, 2, 2], &[Short, Short, Long]),
        ([4, 1, 2], &[Long, Long]),
        ([4, 5, 4], &[Short, Long, Long]),
        ([5, 5, 5], &[Long, Long]),
    ];
    assert_gaps(&prepared, &cases, async |cluster| drop(cluster.apply(&file(3, 1)).await)).await;
}
