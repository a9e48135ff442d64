//! Marathon's HTTP endpoints, which the leader serves.

use std::collections::HashMap;
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, Query, State};
use axum::http::header::{CONTENT_TYPE, LOCATION};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router, middleware};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::apps::{Apps, Change, Embed, Refused};
use super::{Marathon, events, groups, proxy};
use crate::master::now;
use crate::notice::{self, MARATHON_VERSION};
use crate::task::Statuses;

type Shared = State<Arc<Marathon>>;
type Parameters = Query<HashMap<String, String>>;
/// A refusal: its status and body.
type Refusal = (StatusCode, Json<Value>);

pub(super) fn router(marathon: &Arc<Marathon>) -> Router {
    Router::new()
        .route("/", get(root))
        .route("/ui", get(page))
        .route("/ui/", get(page))
        .route("/ping", get(|| async { "pong" }))
        .route("/metrics", get(metrics))
        .route("/v2/info", get(info))
        .route("/v2/leader", get(leader).delete(abdicate))
        .route("/v2/apps", post(create).get(list).put(update_several))
        .route("/v2/apps/", get(list))
        .route("/v2/apps/{*id}", get(show).put(update).patch(patch).delete(delete).post(restart))
        .route("/v2/groups/{*id}", axum::routing::put(replace_group).delete(delete_group))
        .route(
            "/v2/groups",
            get(|State(marathon): Shared| async move { Json(marathon.apps().groups()) }).put(replace_root),
        )
        .route("/v2/pods", get(no_pods).post(refuse_pod))
        .route("/v2/pods/", get(no_pods).post(refuse_pod))
        .route("/v2/pods/{*id}", get(pod).delete(pod).put(refuse_pod))
        .route("/v2/queue", get(|State(marathon): Shared| async move { Json(marathon.apps().queue(now())) }))
        .route("/v2/deployments", get(deployments))
        .route("/v2/tasks", get(|State(marathon): Shared| async move { Json(marathon.apps().all_tasks()) }))
        .route("/v2/tasks/delete", post(kill_tasks))
        .route("/v2/events", get(events::stream))
        .fallback(|| async { refused(StatusCode::INTERNAL_SERVER_ERROR, "URI not found") })
        // Only ZooKeeper limits the size of an application.
        .layer(DefaultBodyLimit::disable())
        .layer(middleware::from_fn_with_state(Arc::clone(marathon), proxy::leader_filter))
        .with_state(Arc::clone(marathon))
}

async fn root(State(marathon): Shared) -> Response {
    let location = format!("http://{}/ui/", marathon.configuration.own);
    (StatusCode::FOUND, [(LOCATION, location)]).into_response()
}

async fn page(State(marathon): Shared) -> Html<String> {
    let id = marathon.framework_id().clone().unwrap_or_else(|| "none yet".to_owned());
    let facts = [("Leader", marathon.configuration.own.clone()), ("Framework id", id)];
    Html(notice::page("Marathon", MARATHON_VERSION, &facts))
}

async fn info(State(marathon): Shared) -> Json<Value> {
    let configuration = &marathon.configuration;
    let mut info = json!({
        "name": configuration.framework_name,
        "version": MARATHON_VERSION,
        "buildref": "mesostack-standin",
        "elected": true,
        "leader": configuration.own,
        "marathon_config": {
            "master": configuration.master_shown(),
            "failover_timeout": configuration.failover_timeout,
            "framework_name": configuration.framework_name,
            "ha": configuration.elects,
            "checkpoint": true,
            "hostname": configuration.hostname,
            "mesos_leader_ui_url": configuration.mesos_leader_ui_url,
            "mesos_role": configuration.role,
            "mesos_user": configuration.user,
            "webui_url": configuration.webui_url,
        },
        "zookeeper_config": { "zk": configuration.ensemble.to_string() },
        "http_config": { "http_port": configuration.http_port, "https_port": 8443 },
    });
    if let (Some(id), Some(info)) = (marathon.framework_id().clone(), info.as_object_mut()) {
        info.insert("frameworkId".into(), id.into());
    }
    Json(info)
}

async fn leader(State(marathon): Shared) -> Json<Value> {
    Json(json!({ "leader": marathon.configuration.own }))
}

async fn abdicate(State(marathon): Shared) -> Json<Value> {
    tracing::info!("Asked to abdicate");
    marathon.abdicate.notify_one();
    Json(json!({ "message": "Leadership abdicated", "details": [] }))
}

async fn create(
    State(marathon): Shared,
    Query(parameters): Parameters,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Refusal> {
    let definition = definition(&headers, &body)?;
    let change = change(&marathon, &parameters);
    let mut apps = marathon.apps();
    let id = apps.create(definition, &change)?;
    Ok(deployed(&marathon, &apps, StatusCode::CREATED, &change, apps.show(&id, Embed::default())?))
}

async fn metrics(State(marathon): Shared) -> Json<Value> {
    let apps = marathon.apps();
    let count = |all: &Value, key: &str| all[key].as_array().map_or(0, Vec::len);
    let gauges = json!({
        "marathon.apps.active.gauge": { "value": count(&apps.list("", Embed::default()), "apps") },
        "marathon.instances.running.gauge": { "value": apps.running() },
        "marathon.deployments.active.gauge": { "value": apps.deployments().as_array().map_or(0, Vec::len) },
    });
    Json(json!({ "version": "4.0.0", "gauges": gauges }))
}

async fn list(State(marathon): Shared, Query(parameters): Query<Vec<(String, String)>>) -> Json<Value> {
    let given =
        |name: &'static str| parameters.iter().filter(move |(key, _)| key == name).map(|(_, value)| value);
    let embeds =
        |part: &str| given("embed").any(|value| value.ends_with(part) || value.ends_with("failures"));
    let embed = Embed { tasks: embeds("tasks"), last_failure: embeds("lastTaskFailure") };
    Json(marathon.apps().list(given("id").next().map_or("", String::as_str), embed))
}

/// Shows an application, or with `/tasks` or `/versions` after its id only that part.
async fn show(State(marathon): Shared, Path(id): Path<String>) -> Result<Response, Refusal> {
    let of_versions = id.strip_suffix("/versions").map(|id| (id, None));
    if let Some((id, version)) =
        of_versions.or_else(|| id.rsplit_once("/versions/").map(|(id, one)| (id, Some(one))))
    {
        return Ok(Json(marathon.apps().versions(&absolute(id), version)?).into_response());
    }
    let of_tasks = id.strip_suffix("/tasks");
    let shown = marathon.apps().show(&absolute(of_tasks.unwrap_or(&id)), Embed::ALL)?;
    let body = if of_tasks.is_some() { json!({ "tasks": shown["tasks"] }) } else { json!({ "app": shown }) };
    Ok(Json(body).into_response())
}

async fn no_pods() -> Json<Value> {
    Json(json!([]))
}

async fn pod(Path(id): Path<String>) -> Response {
    match id.trim_end_matches("::status") {
        "" => no_pods().await.into_response(),
        id => {
            refused(StatusCode::NOT_FOUND, &format!("Pod '{}' does not exist", absolute(id))).into_response()
        }
    }
}

async fn refuse_pod(_definition: Bytes) -> Refusal {
    Refused::unsupported("/", "pods").into()
}

async fn update(
    State(marathon): Shared,
    Path(id): Path<String>,
    Query(parameters): Parameters,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Refusal> {
    let definition = definition(&headers, &body)?;
    let change = change(&marathon, &parameters);
    let is_new = marathon.apps().update(&absolute(&id), definition, &change)?;
    let status = if is_new { StatusCode::CREATED } else { StatusCode::OK };
    Ok(deployed(&marathon, &marathon.apps(), status, &change, receipt(&change)))
}

/// Changes an application that exists.
async fn patch(
    state: Shared,
    id: Path<String>,
    parameters: Parameters,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Refusal> {
    state.apps().show(&absolute(&id), Embed::default())?;
    update(state, id, parameters, headers, body).await
}

/// Kills tasks. With `scale=true`, their applications get as many fewer instances.
async fn kill_tasks(
    State(marathon): Shared,
    Query(parameters): Parameters,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Refusal> {
    let mut lists: HashMap<String, Vec<String>> = definition(&headers, &body)?;
    let (ids, change) = (lists.remove("ids").unwrap_or_default(), change(&marathon, &parameters));
    let scales = parameters.get("scale").is_some_and(|scale| scale == "true");
    let tasks = marathon.apps().kill(&ids, scales.then_some(&change))?;
    if scales {
        return Ok(deployed(&marathon, &marathon.apps(), StatusCode::OK, &change, receipt(&change)));
    }
    marathon.resubscribe.notify_one();
    Ok(Json(json!({ "tasks": tasks })).into_response())
}

/// Changes all applications of a list, or none.
async fn update_several(
    State(marathon): Shared,
    Query(parameters): Parameters,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Refusal> {
    let definitions: Vec<Map<String, Value>> = definition(&headers, &body)?;
    change_all(&marathon, &parameters, |apps, change| {
        definitions.into_iter().try_for_each(|definition| {
            let id = absolute(definition.get("id").and_then(Value::as_str).unwrap_or_default());
            apps.update(&id, definition, change).map(drop)
        })
    })
}

async fn delete(
    State(marathon): Shared,
    Path(id): Path<String>,
    Query(parameters): Parameters,
) -> Result<Response, Refusal> {
    change_all(&marathon, &parameters, |apps, change| apps.delete(&absolute(&id), change))
}

async fn restart(
    State(marathon): Shared,
    Path(path): Path<String>,
    Query(parameters): Parameters,
) -> Result<Response, Refusal> {
    let Some(id) = path.strip_suffix("/restart") else {
        return Ok(StatusCode::METHOD_NOT_ALLOWED.into_response());
    };
    change_all(&marathon, &parameters, |apps, change| apps.restart(&absolute(id), change))
}

async fn replace_group(
    State(marathon): Shared,
    Path(id): Path<String>,
    Query(parameters): Parameters,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Refusal> {
    let group = definition::<Value>(&headers, &body)?;
    let id = absolute(group["id"].as_str().filter(|own| own.starts_with('/')).unwrap_or(&id));
    let replace = |apps: &mut Apps, change: &Change| {
        groups::replace(apps, &id, &group, &Change { partial: false, ..change.clone() })
    };
    if parameters.get("dryRun").is_none_or(|dry_run| dry_run != "true") {
        return change_all(&marathon, &parameters, replace);
    }
    let before = marathon.apps().clone();
    let mut after = before.clone();
    replace(&mut after, &Change { force: true, ..change(&marathon, &parameters) })?;
    Ok(Json(groups::steps(&before.below(&id), &after.below(&id))).into_response())
}

async fn replace_root(
    state: Shared,
    parameters: Parameters,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Refusal> {
    replace_group(state, Path(String::new()), parameters, headers, body).await
}

async fn delete_group(
    State(marathon): Shared,
    Path(id): Path<String>,
    Query(parameters): Parameters,
) -> Result<Response, Refusal> {
    let empty = json!({ "apps": [], "groups": [] });
    change_all(&marathon, &parameters, |apps, change| groups::replace(apps, &absolute(&id), &empty, change))
}

/// Makes all of a request's changes, or none.
fn change_all(
    marathon: &Marathon,
    parameters: &HashMap<String, String>,
    make: impl FnOnce(&mut Apps, &Change) -> Result<(), Refused>,
) -> Result<Response, Refusal> {
    let change = change(marathon, parameters);
    let mut apps = marathon.apps();
    let mut changed = apps.clone();
    make(&mut changed, &change)?;
    *apps = changed;
    Ok(deployed(marathon, &apps, StatusCode::OK, &change, receipt(&change)))
}

async fn deployments(State(marathon): Shared) -> Json<Value> {
    Json(marathon.apps().deployments())
}

/// Parses an application's definition.
fn definition<T: DeserializeOwned>(headers: &HeaderMap, body: &[u8]) -> Result<T, Refusal> {
    let kind = headers.get(CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
    if kind.is_some_and(|kind| !kind.starts_with("application/json")) {
        return Err(refused(StatusCode::UNSUPPORTED_MEDIA_TYPE, "Unsupported Media Type"));
    }
    if body.is_empty() {
        return Err(refused(StatusCode::BAD_REQUEST, "Please specify data in JSON format"));
    }
    serde_json::from_slice(body).map_err(|error| {
        let body = json!({ "message": "Invalid JSON", "details": error.to_string() });
        (StatusCode::BAD_REQUEST, Json(body))
    })
}

fn refused(status: StatusCode, message: &str) -> Refusal {
    (status, Json(json!({ "message": message })))
}

fn absolute(id: &str) -> String {
    format!("/{}", id.trim_matches('/'))
}

fn change(marathon: &Marathon, parameters: &HashMap<String, String>) -> Change {
    Change {
        deployment: uuid::Uuid::new_v4().to_string(),
        version: jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%S.%3fZ").to_string(),
        force: parameters.get("force").is_some_and(|force| force == "true"),
        partial: parameters.get("partialUpdate").is_none_or(|partial| partial != "false"),
        role: marathon.configuration.role.clone(),
    }
}

fn receipt(change: &Change) -> Value {
    json!({ "version": change.version, "deploymentId": change.deployment })
}

fn deployed(marathon: &Marathon, apps: &Apps, status: StatusCode, change: &Change, body: Value) -> Response {
    marathon.events.publish(apps, &Statuses::new());
    marathon.resubscribe.notify_one();
    (status, [("Marathon-Deployment-Id", change.deployment.clone())], Json(body)).into_response()
}

impl From<Refused> for Refusal {
    fn from(refused: Refused) -> Self {
        let status = StatusCode::from_u16(refused.status()).unwrap_or(StatusCode::BAD_REQUEST);
        let message = refused.to_string();
        let body = match &refused {
            Refused::Locked(locks) => {
                let deployments: Vec<Value> = locks.iter().map(|id| json!({ "id": id })).collect();
                json!({ "message": message, "deployments": deployments })
            }
            Refused::Invalid { path, error, .. } => {
                json!({ "message": message, "details": [{ "path": path, "errors": [error] }] })
            }
            Refused::Unsupported { path, .. } => {
                json!({ "message": message, "details": [{ "path": path, "errors": [message] }] })
            }
            _ => json!({ "message": message }),
        };
        (status, Json(body))
    }
}
