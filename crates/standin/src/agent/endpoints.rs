//! The agent's HTTP endpoints. Most are available under `/name` and `/slave(1)/name`.

use std::collections::HashMap;
use std::sync::Arc;

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router, middleware};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{Agent, files};
use crate::master::{self, views::CAPABILITIES};
use crate::protocol::{PING, Ping};
use crate::{notice, realm, reply};

pub(super) type Shared = State<Arc<Agent>>;
type Parameters = Query<HashMap<String, String>>;

pub(super) fn router(agent: Arc<Agent>) -> Router {
    let realm = middleware::from_fn_with_state(Arc::clone(&agent.readonly), realm::authenticate);
    let endpoints = Router::new()
        .route("/flags", view(|agent| json!({ "flags": agent.flags.shown() })))
        .route("/state", view(state))
        .route("/containers", view(|agent| agent.tasks().statistics().into()))
        .route("/monitor/statistics", view(|agent| agent.tasks().statistics().into()))
        .route_layer(realm.clone())
        .route("/health", get(StatusCode::OK));
    Router::new()
        .route("/metrics/snapshot", get(snapshot))
        .route("/files/browse", get(files::browse))
        .route("/files/read", get(files::read))
        .route("/files/download", get(files::download))
        .route_layer(realm)
        .route(PING, post(ping))
        .route("/version", view(|_| notice::build()))
        .nest("/slave(1)", endpoints.clone())
        .merge(endpoints)
        .fallback(|| async { reply::not_found() })
        .with_state(agent)
}

/// A GET route with a view of the agent.
fn view(show: fn(&Agent) -> Value) -> axum::routing::MethodRouter<Arc<Agent>> {
    get(move |State(agent): Shared, Query(parameters): Parameters| async move {
        reply::json(&parameters, &show(&agent))
    })
}

async fn snapshot(State(agent): Shared, Query(parameters): Parameters) -> Response {
    agent.snapshots.wait().await;
    let knows_leader = agent.leader.borrow().is_some();
    let tasks = agent.tasks().count() as f64;
    let metrics = json!({
        // As in Mesos, the leader need not have accepted the agent.
        "slave/registered": f64::from(u8::from(knows_leader)),
        "slave/uptime_secs": master::now() - agent.started,
        "slave/recovery_errors": 0.0,
        "slave/tasks_running": tasks,
        "slave/executors_running": tasks,
        "slave/cpus_total": agent.info.resources.cpus,
        "slave/mem_total": agent.info.resources.mem,
        "slave/disk_total": agent.info.resources.disk,
    });
    reply::json(&parameters, &metrics)
}

fn state(agent: &Agent) -> Value {
    let leader = agent.leader.borrow().clone();
    let id = agent.identity().id().unwrap_or_default().to_owned();
    let resources = agent.info.resources.json();
    let mut state = json!({
        "standin": true,
        "pid": agent.info.pid(),
        "hostname": agent.info.hostname,
        "start_time": agent.started,
        "capabilities": CAPABILITIES,
        "master_hostname": leader.map(|master| master.hostname),
        "resources": resources,
        "unreserved_resources": resources,
        "reserved_resources": {},
        "attributes": agent.info.attributes,
        "flags": agent.flags.shown(),
        "frameworks": agent.tasks().frameworks(),
        "completed_frameworks": [],
        "id": id,
    });
    if let (Value::Object(state), Value::Object(build)) = (&mut state, notice::build()) {
        state.extend(build);
    }
    state
}

async fn ping(State(agent): Shared, Json(ping): Json<Ping>) -> Response {
    if agent.identity().id() != Some(ping.id.as_str()) {
        return (StatusCode::CONFLICT, "another agent is at this address").into_response();
    }
    *agent.pinged() = Instant::now();
    agent.report.notify_one();
    if !ping.connected {
        agent.disconnected.notify_one();
    }
    Json(()).into_response()
}
