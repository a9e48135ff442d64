//! The leading master's state in the formats of its endpoints.

use serde_json::{Map, Value, json};

use super::Master;
use super::cluster::{Agent, Cluster, Entry, Framework};
use crate::task::{State, Task};
use crate::{notice, resources};

/// The capabilities of an agent 1.11.
pub(crate) const CAPABILITIES: [&str; 8] = [
    "MULTI_ROLE",
    "HIERARCHICAL_ROLE",
    "RESERVATION_REFINEMENT",
    "RESOURCE_PROVIDER",
    "RESIZE_VOLUME",
    "AGENT_OPERATION_FEEDBACK",
    "AGENT_DRAINING",
    "TASK_RESOURCE_LIMITS",
];

/// `/state`.
pub(super) fn state(master: &Master, cluster: &Cluster) -> Value {
    let election = master.election_state.borrow();
    let configuration = &master.configuration;
    let count = |agents: usize| agents as f64;
    let deactivated = cluster.agents.values().filter(|agent| !active(agent)).count();
    let mut state = notice::build();
    let shown = json!({
        "standin": true,
        "id": master.info.id,
        "pid": master.info.pid(),
        "hostname": master.info.hostname,
        "capabilities": ["AGENT_UPDATE", "AGENT_DRAINING", "QUOTA_V2"],
        "start_time": master.started,
        "activated_slaves": count(cluster.agents.len() - deactivated),
        "deactivated_slaves": count(deactivated),
        "unreachable_slaves": count(cluster.unreachable.len()),
        "slaves": agents(cluster),
        "recovered_slaves": recovered(cluster),
        "frameworks": frameworks(cluster),
        "completed_frameworks": [],
        "orphan_tasks": [],
        "unregistered_frameworks": [],
        "flags": configuration.flags.shown(),
    });
    extend(&mut state, shown);
    if let Some(name) = &configuration.cluster {
        extend(&mut state, json!({ "cluster": name }));
    }
    if let Some(elected) = election.elected {
        extend(&mut state, json!({ "elected_time": elected }));
    }
    if let Some(leader) = &election.leader {
        let info = json!({
            "id": leader.id, "pid": leader.pid(), "port": leader.port, "hostname": leader.hostname,
        });
        extend(&mut state, json!({ "leader": leader.pid(), "leader_info": info }));
    }
    state
}

fn extend(value: &mut Value, more: Value) {
    if let (Value::Object(value), Value::Object(more)) = (value, more) {
        value.extend(more);
    }
}

/// `/state-summary`.
pub(super) fn summary(master: &Master, cluster: &Cluster) -> Value {
    let add = |shown: &mut Value, tasks: usize| extend(shown, json!({ "TASK_RUNNING": tasks }));
    let mut slaves = agents(cluster);
    for agent in &mut slaves {
        let id = agent["id"].as_str().unwrap_or_default().to_owned();
        add(agent, running(cluster, cluster.tasks_on(&id).map(|(_, task)| task)));
    }
    let frameworks = cluster.frameworks.values().map(|framework| {
        let mut shown = framework_head(framework);
        add(&mut shown, running(cluster, framework.subscription.tasks.iter()));
        shown
    });
    let mut summary = json!({
        "hostname": master.info.hostname,
        "slaves": slaves,
        "frameworks": frameworks.collect::<Vec<_>>(),
    });
    if let Some(name) = &master.configuration.cluster {
        extend(&mut summary, json!({ "cluster": name }));
    }
    summary
}

/// `/slaves`: all agents, or the one with the given id.
pub(super) fn slaves(cluster: &Cluster, id: Option<&String>) -> Value {
    let wanted = |shown: &Value| id.is_none_or(|id| shown["id"] == id.as_str());
    let keep = |shown: Vec<Value>| shown.into_iter().filter(wanted).collect::<Vec<_>>();
    json!({ "slaves": keep(agents(cluster)), "recovered_slaves": keep(recovered(cluster)) })
}

/// `/frameworks`.
pub(super) fn all_frameworks(cluster: &Cluster) -> Value {
    json!({ "frameworks": frameworks(cluster), "completed_frameworks": [], "unregistered_frameworks": [] })
}

fn frameworks(cluster: &Cluster) -> Vec<Value> {
    cluster
        .frameworks
        .values()
        .map(|framework| {
            let mut shown = framework_head(framework);
            let more = json!({
                "user": framework.subscription.user,
                "failover_timeout": framework.subscription.failover_timeout,
                "checkpoint": true,
                "registered_time": framework.registered,
                "reregistered_time": framework.reregistered,
                "unregistered_time": 0.0,
                "roles": [framework.subscription.role.as_deref().unwrap_or("*")],
                "tasks": tasks_of(cluster, framework),
                "unreachable_tasks": [],
                "completed_tasks": [],
            });
            extend(&mut shown, more);
            shown
        })
        .collect()
}

/// The tasks of all frameworks.
pub(super) fn tasks(cluster: &Cluster) -> Vec<Value> {
    cluster.frameworks.values().flat_map(|framework| tasks_of(cluster, framework)).collect()
}

fn tasks_of(cluster: &Cluster, framework: &Framework) -> Vec<Value> {
    framework.subscription.tasks.iter().map(|task| task.shown(&framework.id, &cluster.status(task))).collect()
}

/// Counts the tasks that run.
pub(super) fn running<'t>(cluster: &Cluster, tasks: impl Iterator<Item = &'t Task>) -> usize {
    tasks.filter(|task| cluster.status(task).state == State::Running).count()
}

fn framework_head(framework: &Framework) -> Value {
    let subscription = &framework.subscription;
    let (cpus, mem) = sum(subscription.tasks.iter());
    json!({
        "id": framework.id,
        "name": subscription.name,
        "pid": format!("scheduler@{}:{}", subscription.ip, subscription.port),
        "hostname": subscription.hostname,
        "webui_url": subscription.webui_url,
        "capabilities": [],
        "active": framework.connected,
        "connected": framework.connected,
        "recovered": false,
        "used_resources": resources::scalars(cpus, mem),
        "offered_resources": resources::scalars(0.0, 0.0),
    })
}

fn active(agent: &Agent) -> bool {
    agent.connected && !agent.entry.deactivated
}

fn agents(cluster: &Cluster) -> Vec<Value> {
    cluster
        .agents
        .values()
        .map(|agent| {
            let mut shown = entry(&agent.entry);
            shown.insert("active".into(), json!(active(agent)));
            shown.insert("registered_time".into(), json!(agent.registered));
            if let Some(reregistered) = agent.reregistered {
                shown.insert("reregistered_time".into(), json!(reregistered));
            }
            let (cpus, mem) = used(cluster, &agent.entry.id);
            shown.insert("used_resources".into(), resources::scalars(cpus, mem));
            shown.insert("offered_resources".into(), resources::scalars(0.0, 0.0));
            if let (Some(info), Some(drain)) = (drain_info(cluster, agent), &agent.entry.drain) {
                shown.insert("drain_info".into(), info);
                shown.insert("estimated_drain_start_time_seconds".into(), json!(drain.started));
            }
            Value::Object(shown)
        })
        .collect()
}

fn recovered(cluster: &Cluster) -> Vec<Value> {
    cluster.recovered.values().map(|recovered| Value::Object(entry(recovered))).collect()
}

/// The processors and the memory (MB) of an agent's tasks.
pub(super) fn used(cluster: &Cluster, agent_id: &str) -> (f64, f64) {
    sum(cluster.tasks_on(agent_id).map(|(_, task)| task))
}

fn sum<'t>(tasks: impl Iterator<Item = &'t Task>) -> (f64, f64) {
    tasks.fold((0.0, 0.0), |(cpus, mem), task| (cpus + task.cpus, mem + task.mem))
}

fn entry(entry: &Entry) -> Map<String, Value> {
    let resources = entry.info.resources.json();
    let shown = json!({
        "id": entry.id,
        "hostname": entry.info.hostname,
        "port": entry.info.port,
        "pid": entry.info.pid(),
        "attributes": entry.info.attributes,
        "resources": resources,
        "unreserved_resources": resources,
        "reserved_resources": {},
        "deactivated": entry.deactivated,
        "version": entry.info.version,
        "capabilities": CAPABILITIES,
    });
    match shown {
        Value::Object(shown) => shown,
        _ => Map::new(),
    }
}

/// The state of an agent's draining, in the format of the operator API.
pub(super) fn drain_info(cluster: &Cluster, agent: &Agent) -> Option<Value> {
    let drain = agent.entry.drain.as_ref()?;
    let mut config = json!({ "mark_gone": drain.mark_gone });
    if let Some(seconds) = drain.max_grace_seconds {
        let nanoseconds = seconds.saturating_mul(1_000_000_000);
        extend(&mut config, json!({ "max_grace_period": { "nanoseconds": nanoseconds } }));
    }
    let state = if cluster.drained(agent) { "DRAINED" } else { "DRAINING" };
    Some(json!({ "state": state, "config": config }))
}
