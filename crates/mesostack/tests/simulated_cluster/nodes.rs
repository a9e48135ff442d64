//! The state of the fake nodes: their configurations, their faults, and what has happened to them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, atomic::AtomicBool},
    time::Duration,
};

use mesostack_node::{self as node, NodeEndpoint, Unit};

use crate::{
    agent_ids::AgentIds,
    encryption::Tunnels,
    firewalls::Firewalls,
    host_keys::HostKeys,
    leaders::Leaders,
    master_disks::MasterDisks,
    node_answers::{Applications, Machines},
    one_application::marathon::Residents,
    passwords::Passwords,
    roles::Roles,
    scheduler::Scheduler,
    storage::drain_log::DrainLog,
    upgrade_model::UpgradeModel,
    volumes::Volumes,
    voters::Voters,
};

/// Nodes that record their configurations.
#[derive(Debug, Default)]
pub(crate) struct FakeNodes {
    /// The digest of each node's configuration, and the number of changes.
    pub(crate) configured: Mutex<BTreeMap<String, (String, usize)>>,
    /// Nodes that do not answer over SSH.
    pub(crate) unreachable: Mutex<BTreeSet<String>>,
    /// The time that a node needs to tell its teams.
    pub(crate) time_for_teams: Mutex<Duration>,
    /// The last times of the routines.
    pub(crate) routine_times: Mutex<node::RoutineTimes>,
    /// The runs in the repository.
    pub(crate) runs: Mutex<crate::masters_runs::MastersRuns>,
    /// Masters whose ingress does not serve.
    pub(crate) without_routes: Mutex<BTreeSet<String>>,
    /// Nodes that do not become healthy.
    pub(crate) unhealthy: Mutex<BTreeSet<String>>,
    /// Agents whose tasks do not end when they are drained.
    pub(crate) busy: Mutex<BTreeSet<String>>,
    /// Set if no master leads, so that agents cannot be drained.
    pub(crate) leaderless: AtomicBool,
    /// Set if the leading master refuses to drain agents.
    pub(crate) refuses_drains: AtomicBool,
    /// Marathon's applications on the agents.
    pub(crate) scheduler: Mutex<Scheduler>,
    /// The drained agents, in their order.
    pub(crate) drained: Mutex<Vec<String>>,
    /// The times of the drains, if a test watches them.
    pub(crate) drain_log: Mutex<DrainLog>,
    /// The agents that were marked as gone or removed as lost, in their order.
    pub(crate) removals: Mutex<Vec<String>>,
    /// The nodes whose configurations changed, in their order.
    pub(crate) change_order: Mutex<Vec<String>>,
    /// Masters whose daemons do not answer.
    pub(crate) silent: Mutex<BTreeSet<String>>,
    /// Set if masters may restart at the same time: after random damage they may not have served yet.
    pub(crate) masters_may_restart_together: AtomicBool,
    /// The registries of the masters.
    pub(crate) voters: Mutex<Voters>,
    /// The elections on the masters.
    pub(crate) leaders: Mutex<Leaders>,
    /// The ids and attributes of the agents.
    pub(crate) agents: Mutex<AgentIds>,
    /// The agents' tasks and the instances of Marathon; only for upgrades.
    pub(crate) upgrade: Mutex<Option<UpgradeModel>>,
    /// The masters' secrets and the agents' passwords.
    pub(crate) passwords: Mutex<Passwords>,
    /// The machines' own host keys.
    pub(crate) host_keys: Mutex<HostKeys>,
    /// The rules of the nodes' firewalls.
    pub(crate) firewalls: Mutex<Firewalls>,
    /// WireGuard's keys and peers on each machine.
    pub(crate) tunnels: Mutex<Tunnels>,
    /// The lines for substitutes in each node's `/etc/hosts`.
    pub(crate) substitutes: Mutex<BTreeMap<String, String>>,
    /// The lines of `authorized_keys` that each node has got over SSH.
    pub(crate) operators: Mutex<BTreeMap<String, Vec<String>>>,
    /// The nodes whose services were restarted without another configuration, in their order.
    pub(crate) restarted: Mutex<Vec<(String, BTreeSet<Unit>)>>,
    /// The persistent volumes of the agents.
    pub(crate) volumes: Mutex<Volumes>,
    /// The roles of Marathon and of its applications.
    pub(crate) roles: Mutex<Roles>,
    /// The state of each virtual machine that only operations ask for.
    pub(crate) machines: Mutex<Machines>,
    /// The files of the masters. A copy of the nodes starts without any.
    pub(crate) disks: MasterDisks,
    /// The applications of Marathon.
    pub(crate) applications: Arc<Mutex<Applications>>,
    /// The applications with persistent volumes, and the contents of these volumes.
    pub(crate) residents: Arc<Mutex<Residents>>,
    /// The masters whose ingress was drained, in their order.
    pub(crate) ingress_drains: Mutex<Vec<String>>,
    /// The tasks whose connections were drained, each with whether it was killed afterwards.
    pub(crate) drained_tasks: Mutex<BTreeMap<String, bool>>,
    /// Stopped units that are no daemons, by node and name, each with whether it can start.
    pub(crate) stopped: Mutex<BTreeMap<(String, String), bool>>,
    /// Masters that are restarting.
    pub(crate) restarting: Mutex<BTreeSet<String>>,
}

impl FakeNodes {
    /// Copies the nodes' state without their faults.
    pub(crate) fn fork(&self) -> Self {
        let configured = self.configured.lock().expect("no panic").clone();
        let voters = self.voters.lock().expect("no panic").clone();
        let agents = self.agents.lock().expect("no panic").clone();
        let upgrade = self.upgrade.lock().expect("no panic").clone();
        let passwords = self.passwords.lock().expect("no panic").clone();
        Self {
            residents: Arc::new(Mutex::new(self.residents().clone())),
            roles: Mutex::new(self.roles.lock().expect("no panic").clone()),
            machines: Mutex::new(self.machines.lock().expect("no panic").clone()),
            leaders: Mutex::new(self.leaders.lock().expect("no panic").clone()),
            passwords: Mutex::new(passwords),
            host_keys: Mutex::new(self.host_keys.lock().expect("no panic").clone()),
            tunnels: Mutex::new(self.tunnels.lock().expect("no panic").clone()),
            substitutes: Mutex::new(self.substitutes.lock().expect("no panic").clone()),
            scheduler: Mutex::new(self.scheduler.lock().expect("no panic").clone()),
            upgrade: Mutex::new(upgrade),
            configured: Mutex::new(configured),
            voters: Mutex::new(voters),
            agents: Mutex::new(agents),
            ..Self::default()
        }
    }

    /// The number of changes to each node's configuration.
    pub(crate) fn change_counts(&self) -> BTreeMap<String, usize> {
        self.configured
            .lock()
            .expect("no panic")
            .iter()
            .map(|(name, (_, times))| (name.clone(), *times))
            .collect()
    }
}

pub(crate) fn unhealthy_error(at: &NodeEndpoint, lacks: &str) -> node::Error {
    node::Error::Unhealthy { node: at.node.name(), lacks: lacks.to_owned(), waited: Duration::ZERO }
}
