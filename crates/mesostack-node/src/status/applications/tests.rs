//! Tests with shortened replies of Marathon 1.11.24.

use std::time::Duration;

use hyper::Response;
use serde_json::{Value, json};

use super::*;
use crate::scripted_http::scripted;

/// Returns a Marathon that has these replies.
fn marathon(replies: &Value) -> Marathon {
    let replies = replies.clone();
    let connect = scripted(move |_, request| {
        let body = match request.uri().path() {
            "/v2/deployments" => replies["deployments"].clone(),
            "/v2/queue" => json!({ "queue": replies["queue"] }),
            "/v2/apps" => json!({ "apps": replies["apps"] }),
            "/v2/pods/::status" => replies["pods"].clone(),
            other => panic!("{other}"),
        };
        Response::builder().header("date", replies["date"].as_str().unwrap()).body(body.to_string()).unwrap()
    });
    Marathon::new(connect, Address::new("10.0.0.11", 8080))
}

async fn problems(replies: &Value) -> Vec<ApplicationProblem> {
    read_problems(&marathon(replies), Instant::now() + Duration::from_secs(5)).await.unwrap()
}

async fn causes(replies: &Value) -> Vec<ApplicationCause> {
    problems(replies).await.into_iter().map(|problem| problem.cause).collect()
}

async fn messages(replies: &Value) -> Vec<String> {
    problems(replies).await.iter().map(ToString::to_string).collect()
}

fn replies(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

/// `/good` runs, `/new` is one second old, and `/warming` and `/pod-warming` are in the grace period of their health checks.
#[tokio::test(start_paused = true)]
async fn each_cause_is_named_and_ordinary_deployments_come_last() {
    let mixed = replies(include_str!("mixed.json"));
    assert_eq!(
        messages(&mixed).await,
        [
            "application /crash (0 of 1 running): a task failed on 127.0.0.1: Command exited with status 7",
            "application /ends (0 of 1 running): its tasks end, and Marathon delays the next launch",
            "application /ill (1 of 1 running, 0 healthy): a task on 127.0.0.1 fails its health check",
            "pod /pod-crash (0 of 1 running): a task failed on 127.0.0.1: Command exited with status 5",
            "pod /pod-nowhere (0 of 1 running): no offer fits: a constraint is not met on 1 agent",
            "application /shop/big (0 of 1 running): no offer fits: too little memory on 1 agent",
            "application /new (0 of 1 running): instances are starting, or have not passed their health checks yet",
            "pod /pod-warming (1 of 1 running, 0 healthy): instances are starting, or have not passed their health checks yet",
            "application /warming (1 of 1 running, 0 healthy): instances are starting, or have not passed their health checks yet",
        ]
    );
    let problems = problems(&mixed).await;
    assert!(!problems.iter().any(ApplicationProblem::is_marathon_stopped));
    assert!(problems[0].next_step().starts_with("`mesostack apps logs /crash` shows"));
    assert_eq!(json!(problems[0])["next_step"], problems[0].next_step());
}

#[tokio::test(start_paused = true)]
async fn the_application_that_stops_marathon_is_named_first_with_the_way_out() {
    let problems = problems(&replies(include_str!("group-by.json"))).await;
    let causes =
        problems.iter().map(|problem| (problem.id.as_str(), problem.cause.clone())).collect::<Vec<_>>();
    assert_eq!(
        causes,
        [
            ("/spread", ApplicationCause::StopsMarathon("hostname".into())),
            ("/after", ApplicationCause::MarathonStopped(Some("/spread".into()))),
        ]
    );
    assert!(problems[0].cause.next_step().contains("DELETE /v2/leader"));
}

#[tokio::test(start_paused = true)]
async fn a_marathon_that_launches_nothing_is_found_after_the_removal_of_the_cause() {
    let mut replies = replies(include_str!("group-by-removed.json"));
    let found = problems(&replies).await;
    assert_eq!(
        found.iter().map(|problem| &problem.cause).collect::<Vec<_>>(),
        [&ApplicationCause::MarathonStopped(None); 2]
    );
    // Applications look the same while their deployment waits for those that they depend on.
    replies["deployments"] =
        json!([{ "currentActions": [{ "action": "ScaleApplication", "app": "/database" }] }]);
    assert_eq!(causes(&replies).await, [ApplicationCause::Starting, ApplicationCause::Starting]);
}

/// Returns the replies for `/crash` alone after a change, with an empty queue.
fn crash(change: impl FnOnce(&mut Value)) -> Value {
    let mixed = replies(include_str!("mixed.json"));
    let mut app = mixed["apps"].as_array().unwrap().iter().find(|app| app["id"] == "/crash").unwrap().clone();
    change(&mut app);
    json!({ "date": mixed["date"], "deployments": [], "queue": [], "apps": [app], "pods": [] })
}

#[tokio::test(start_paused = true)]
async fn failures_before_a_change_do_not_count() {
    assert!(matches!(causes(&crash(|_| ())).await[..], [ApplicationCause::Failed(_)]));
    let scaled = |app: &mut Value| app["version"] = json!("2026-12-25T18:32:07Z");
    assert_eq!(causes(&crash(scaled)).await, [ApplicationCause::Starting]);
    let mended = |app: &mut Value| {
        app["lastTaskFailure"]["timestamp"] = json!("2026-12-25T18:32:07Z");
        app["versionInfo"]["lastConfigChangeAt"] = json!("2026-12-25T18:32:06Z");
    };
    assert_eq!(causes(&crash(mended)).await, [ApplicationCause::Starting]);
}

#[tokio::test(start_paused = true)]
async fn a_task_that_runs_again_is_named_only_soon_after_repeated_failures() {
    for (launches, failed_at, count) in [(7, "18:32:00", 1), (7, "18:31:00", 0), (2, "18:32:00", 0)] {
        let replies = crash(|app| {
            app["tasks"][0]["state"] = json!("TASK_RUNNING");
            app["tasks"][0]["id"] = json!(format!("crash.instance-1._app.{launches}"));
            app["lastTaskFailure"]["timestamp"] = json!(format!("2026-12-25T{failed_at}Z"));
        });
        assert_eq!(problems(&replies).await.len(), count, "{launches} launches, failed at {failed_at}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_task_that_a_restore_has_lost_is_no_problem_once_its_instance_runs_again() {
    for (state, count) in [("TASK_RUNNING", 0), ("TASK_STAGING", 1)] {
        let replies = crash(|app| {
            app["tasks"][0]["state"] = json!(state);
            app["tasks"][0]["id"] = json!("crash.instance-1._app.7");
            app["lastTaskFailure"]["message"] = json!("Reconciliation: Task is unknown");
            app["lastTaskFailure"]["timestamp"] = json!("2026-12-25T18:32:00Z");
        });
        assert_eq!(problems(&replies).await.len(), count, "{state}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_instance_on_a_lost_agent_is_named_and_so_is_its_volume() {
    let lost = |state: &str, volume: Value| {
        crash(|app| {
            app["tasks"][0]["state"] = json!(state);
            app["lastTaskFailure"] = Value::Null;
            app["container"] = json!({ "volumes": [volume] });
        })
    };
    let host = || "127.0.0.1".to_owned();
    let persistent = || json!({ "persistent": {} });
    assert_eq!(causes(&lost("TASK_UNREACHABLE", json!({}))).await, [ApplicationCause::Unreachable(host())]);
    assert_eq!(
        causes(&lost("TASK_UNREACHABLE", persistent())).await,
        [ApplicationCause::WaitsForVolume(host())]
    );

    let mut ended = lost("TASK_KILLED", persistent());
    assert_eq!(causes(&ended).await, [ApplicationCause::Starting]);
    ended["queue"] = json!([replies(include_str!("mixed.json"))["queue"][3]]);
    ended["queue"][0]["app"]["id"] = json!("/crash");
    assert_eq!(causes(&ended).await, [ApplicationCause::WaitsForVolume(host())]);

    let mut pod = replies(include_str!("mixed.json"))["pods"][2].clone();
    pod["spec"]["volumes"] = json!([persistent()]);
    pod["instances"][0]["containers"][0]["status"] = json!("TASK_UNREACHABLE");
    ended["apps"] = json!([]);
    ended["pods"] = json!([pod]);
    assert_eq!(causes(&ended).await, [ApplicationCause::WaitsForVolume(host())]);
}

#[tokio::test(start_paused = true)]
async fn a_task_whose_agent_fetches_its_image_for_a_minute_lacks_no_offer() {
    let mut staging = replies(include_str!("staging.json"));
    assert_eq!(causes(&staging).await, [ApplicationCause::Starting]);
    // Another agent's offer did not fit before the task was launched.
    let mut declined = staging.clone();
    declined["queue"][0]["processedOffersSummary"]["rejectSummaryLastOffers"] =
        json!([{ "reason": "InsufficientMemory", "declined": 1 }]);
    assert_eq!(causes(&declined).await, [ApplicationCause::Starting]);
    staging["apps"][0]["tasks"] = json!([]);
    assert_eq!(causes(&staging).await, [ApplicationCause::NoOffer]);
}

#[tokio::test(start_paused = true)]
async fn an_instance_has_the_start_of_its_task() {
    let replies = crash(|app| app["tasks"][0]["startedAt"] = json!("2026-12-25T18:31:23.589Z"));
    let deadline = Instant::now() + Duration::from_secs(5);
    let run_specs = marathon(&replies).run_specs(deadline).await.unwrap();
    assert_eq!(run_specs[0].instances[0].started_at.unwrap().to_string(), "2026-12-25T18:31:23.589Z");
}
