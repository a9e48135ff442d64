//! The master's HTTP endpoints, each under `/name` and `/master/name`. A master that does not lead redirects requests
//! for the leader to its advertised address, without a scheme. `/redirect` does that on the leader too.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{ConnectInfo, DefaultBodyLimit, Query, Request, State};
use axum::http::header::{ACCEPT, ALLOW, CONTENT_TYPE, LOCATION, USER_AGENT};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get, post};
use axum::{Extension, Json, Router};
use serde_json::{Value, json};

use super::api::{self, Call, NewSchedule, Outcome};
use super::cluster::Cluster;
use super::info::MasterInfo;
use super::{Master, members, messages, metrics, now, pages, registry, views};
use crate::protocol::{AGENTS, FRAMEWORKS, LOG, TASKS, UNREGISTER};
use crate::realm::{self, Principal};
use crate::replica::Status;
use crate::{notice, reply};

pub(super) type Shared = State<Arc<Master>>;
type Parameters = Query<HashMap<String, String>>;

pub(super) fn router(master: Arc<Master>) -> Router {
    let security = &master.configuration.security;
    let leader = middleware::from_fn_with_state(Arc::clone(&master), leader_only);
    // The layer of the leader is for the routes above it. The credentials are checked before a redirect.
    let readonly = Router::new()
        .route("/state", view(|master, cluster, _| views::state(master, cluster)))
        .route("/state-summary", view(|master, cluster, _| views::summary(master, cluster)))
        .route("/slaves", view(|_, cluster, parameters| views::slaves(cluster, parameters.get("slave_id"))))
        .route("/frameworks", view(|_, cluster, _| views::all_frameworks(cluster)))
        .route("/tasks", view(|_, cluster, _| json!({ "tasks": views::tasks(cluster) })))
        .route("/maintenance/status", view(|_, cluster, _| cluster.maintenance.status()))
        .route_layer(leader.clone())
        .route("/metrics/snapshot", get(snapshot))
        .route("/flags", get(flags))
        .route_layer(middleware::from_fn_with_state(Arc::clone(&security.readonly), realm::authenticate));
    let readwrite = Router::new()
        // A stand-in has no weights and quotas.
        .route("/weights", view(|_, _, _| json!([])))
        .route("/quota", view(|_, _, _| json!({})))
        .route(
            "/maintenance/schedule",
            view(|_, cluster, _| json!(cluster.maintenance.schedule)).post(update_schedule),
        )
        .route("/api/v1", any(operator_api))
        .route_layer(leader)
        .route_layer(middleware::from_fn_with_state(Arc::clone(&security.readwrite), realm::authenticate));
    let endpoints = Router::new()
        .route("/health", get(StatusCode::OK))
        .route("/redirect", get(redirect))
        .route("/version", get(version))
        .merge(readonly)
        .merge(readwrite);
    let between_stand_ins = Router::new()
        .route(AGENTS, post(members::register))
        .route(UNREGISTER, post(members::unregister))
        .route(TASKS, post(members::report))
        .route(FRAMEWORKS, post(members::subscribe).layer(DefaultBodyLimit::max(64 << 20)))
        .route(LOG, post(log))
        .layer(middleware::from_fn(cluster_only));
    Router::new()
        .route("/", get(pages::index))
        .route("/app/{*file}", get(pages::file))
        .merge(between_stand_ins)
        .nest("/master", endpoints.clone())
        .merge(endpoints)
        .fallback(messages::receive)
        .with_state(master)
}

/// Refuses requests that a proxy has forwarded: only the cluster's daemons may register.
async fn cluster_only(request: Request, next: Next) -> Response {
    if request.headers().contains_key("x-forwarded-for") {
        return StatusCode::FORBIDDEN.into_response();
    }
    next.run(request).await
}

/// A GET route with a view of the cluster.
fn view(
    show: fn(&Master, &Cluster, &HashMap<String, String>) -> Value,
) -> axum::routing::MethodRouter<Arc<Master>> {
    get(move |State(master): Shared, Query(parameters): Parameters| async move {
        reply::json(&parameters, &show(&master, &master.cluster(), &parameters))
    })
}

/// Serves requests on the leader, and redirects to it on other masters. Logs each request, like the real master.
async fn leader_only(
    State(master): Shared,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    request: Request,
    next: Next,
) -> Response {
    let path = full_path(request.uri());
    let agent = request.headers().get(USER_AGENT).and_then(|agent| agent.to_str().ok());
    let with = agent.map_or_else(String::new, |agent| format!(" with User-Agent='{agent}'"));
    tracing::info!("HTTP {} for {path} from {from}{with}", request.method());
    let election = master.election_state.borrow().clone();
    if election.elected.is_some() {
        return next.run(request).await;
    }
    if let Some(leader) = &election.leader {
        tracing::info!("Redirecting request for {path} to the leading master {}", leader.hostname);
    }
    to_leader(election.leader.as_ref(), &path)
}

/// A request's path and query, with the prefix `/master`.
fn full_path(uri: &Uri) -> String {
    let path = uri.path_and_query().map_or("", |path| path.as_str());
    format!("/master{}", path.strip_prefix("/master").unwrap_or(path))
}

fn to_leader(leader: Option<&MasterInfo>, path: &str) -> Response {
    match leader {
        Some(leader) => {
            let location = format!("//{}:{}{path}", leader.hostname, leader.port);
            (StatusCode::TEMPORARY_REDIRECT, [(LOCATION, location)]).into_response()
        }
        None => reply::refused(StatusCode::SERVICE_UNAVAILABLE, "No leader elected"),
    }
}

async fn log(State(master): Shared) -> Json<Status> {
    Json(master.replica().status())
}

async fn redirect(State(master): Shared) -> Response {
    to_leader(master.election_state.borrow().leader.as_ref(), "")
}

async fn version(Query(parameters): Parameters) -> Response {
    reply::json(&parameters, &notice::build())
}

async fn snapshot(State(master): Shared, Query(parameters): Parameters) -> Response {
    master.snapshots.wait().await;
    let election = master.election_state.borrow().clone();
    let values = metrics::snapshot(&election, &master.cluster(), now() - master.started);
    reply::json(&parameters, &json!(values))
}

async fn flags(State(master): Shared, Query(parameters): Parameters) -> Response {
    reply::json(&parameters, &json!({ "flags": master.configuration.flags.shown() }))
}

async fn operator_api(
    State(master): Shared,
    Extension(Principal(principal)): Extension<Principal>,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    if !master.election_state.borrow().serving {
        return reply::refused(StatusCode::SERVICE_UNAVAILABLE, "Master has not finished recovery");
    }
    if method != Method::POST {
        let reason =
            format!("405 Method Not Allowed. Expecting one of {{ 'POST' }}, but received '{method}'.");
        return (StatusCode::METHOD_NOT_ALLOWED, [(ALLOW, "POST")], reason).into_response();
    }
    if let Err((status, reason)) = negotiated(&headers) {
        return reply::refused(status, reason);
    }
    match api::parse(&body) {
        Ok(call) => execute(&master, principal, call).await,
        Err(reason) => reply::refused(StatusCode::BAD_REQUEST, reason),
    }
}

/// Replaces the maintenance schedule, like the call `UPDATE_MAINTENANCE_SCHEDULE`.
async fn update_schedule(
    State(master): Shared,
    Extension(Principal(principal)): Extension<Principal>,
    body: Bytes,
) -> Response {
    match serde_json::from_slice(&body) {
        Ok(schedule) => {
            let update_maintenance_schedule = NewSchedule { schedule };
            execute(&master, principal, Call::UpdateMaintenanceSchedule { update_maintenance_schedule }).await
        }
        Err(error) => {
            reply::refused(StatusCode::BAD_REQUEST, format!("Failed to parse the schedule: {error}"))
        }
    }
}

async fn execute(master: &Master, principal: Option<String>, call: Call) -> Response {
    let acls = &master.configuration.security.acls;
    if call.action().is_some_and(|action| !acls.allow(action, principal.as_deref(), None)) {
        return reply::forbidden();
    }
    let outcome = api::answer(master, &mut master.cluster(), call);
    match outcome {
        Outcome::Answer(value) => reply::json(&HashMap::new(), &value),
        Outcome::Refused(status, reason) => {
            reply::refused(StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_REQUEST), reason)
        }
        Outcome::Changed(departed) => match registry::store(master).await {
            Ok(()) => {
                members::notify(departed);
                StatusCode::OK.into_response()
            }
            Err(error) => reply::refused(StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
        },
    }
}

/// Checks that the request is JSON and accepts a reply in JSON.
fn negotiated(headers: &HeaderMap) -> Result<(), (StatusCode, &'static str)> {
    let text = |name| headers.get(name).map(|value| value.to_str().unwrap_or_default());
    match text(CONTENT_TYPE) {
        None => return Err((StatusCode::BAD_REQUEST, "Expecting 'Content-Type' to be present")),
        Some("application/json") => {}
        Some(_) => {
            let reason = "Expecting 'Content-Type' of application/json (this stand-in knows no protobuf)";
            return Err((StatusCode::UNSUPPORTED_MEDIA_TYPE, reason));
        }
    }
    let takes_json = |kind: &str| matches!(kind.trim(), "*/*" | "application/*" | "application/json");
    let accepted = text(ACCEPT).is_none_or(|accept| {
        accept.split(',').any(|kind| takes_json(kind.split(';').next().unwrap_or_default()))
    });
    let reason = "Expecting 'Accept' to allow 'application/json'";
    if accepted { Ok(()) } else { Err((StatusCode::NOT_ACCEPTABLE, reason)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirect_names_the_path_under_master() {
        for (uri, full) in [
            ("/state", "/master/state"),
            ("/master/state?jsonp=f", "/master/state?jsonp=f"),
            ("/api/v1", "/master/api/v1"),
        ] {
            assert_eq!(full_path(&uri.parse().unwrap()), full);
        }
    }
}
