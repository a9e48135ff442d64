//! The metrics of `/metrics/snapshot`. The numbers of agents, frameworks and tasks are 0 on a master that does not
//! lead.

use std::collections::BTreeMap;

use super::cluster::Cluster;
use super::election::ElectionState;
use super::views;

/// All metrics. `running` is the time since the start, in seconds.
pub(super) fn snapshot(election: &ElectionState, cluster: &Cluster, running: f64) -> BTreeMap<String, f64> {
    let count = |number: usize| number as f64;
    let one = |yes: bool| f64::from(u8::from(yes));
    let agents = || cluster.agents.values();
    let frameworks = || cluster.frameworks.values();
    let connected = agents().filter(|agent| agent.connected).count();
    let active = agents().filter(|agent| agent.connected && !agent.entry.deactivated).count();
    let frameworks_connected = frameworks().filter(|framework| framework.connected).count();
    let tasks = || frameworks().flat_map(|framework| &framework.subscription.tasks);
    let cpus = agents().fold(0.0, |sum, agent| sum + agent.entry.info.resources.cpus);
    let mem = agents().fold(0.0, |sum, agent| sum + agent.entry.info.resources.mem);
    [
        ("master/elected", one(election.elected.is_some())),
        ("master/uptime_secs", running),
        ("master/slaves_active", count(active)),
        ("master/slaves_inactive", count(cluster.agents.len() - active)),
        ("master/slaves_connected", count(connected)),
        ("master/slaves_disconnected", count(cluster.agents.len() - connected)),
        ("master/slaves_unreachable", count(cluster.unreachable.len())),
        ("master/frameworks_active", count(frameworks_connected)),
        ("master/frameworks_inactive", count(cluster.frameworks.len() - frameworks_connected)),
        ("master/frameworks_connected", count(frameworks_connected)),
        ("master/frameworks_disconnected", count(cluster.frameworks.len() - frameworks_connected)),
        ("master/tasks_running", count(views::running(cluster, tasks()))),
        ("master/cpus_total", cpus),
        ("master/cpus_used", tasks().map(|task| task.cpus).sum()),
        ("master/mem_total", mem),
        ("master/mem_used", tasks().map(|task| task.mem).sum()),
        ("registrar/log/recovered", one(election.replicas.recovered)),
        ("registrar/log/ensemble_size", count(election.replicas.present.max(1))),
        ("registrar/queued_operations", 0.0),
    ]
    .into_iter()
    .map(|(name, value)| (name.to_owned(), value))
    .collect()
}
