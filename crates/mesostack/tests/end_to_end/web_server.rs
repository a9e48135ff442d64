//! The web server of docs/start/first-cluster.md, while its cluster is changed.

use std::{
    net::IpAddr,
    thread::sleep,
    time::{Duration, Instant},
};

use serde_json::Value;

use crate::{first_cluster::PAGE, http, rehearsal::Rehearsal};

/// The time limit for both tasks to be healthy.
const TIMEOUT: Duration = Duration::from_secs(90);

/// Returns the definition of the application, as the page has it.
pub(crate) fn definition() -> &'static str {
    let (_, rest) = PAGE.split_once("cat > web.json <<'END'\n").expect("the page writes the definition");
    rest.split_once("\nEND\n").expect("the definition ends").0
}

/// Waits until both tasks are healthy, and requests each task's log from the task itself. Returns their ids.
pub(crate) fn answering_tasks(rehearsal: &Rehearsal, address: IpAddr) -> Vec<String> {
    let started = Instant::now();
    let shown = loop {
        let body =
            http::get(rehearsal, address, 8080, "/v2/apps/web").map(|reply| reply.body).unwrap_or_default();
        let shown: Value = serde_json::from_str(&body).unwrap_or_default();
        if shown["app"]["tasksHealthy"] == 2 {
            break shown;
        }
        assert!(started.elapsed() < TIMEOUT, "the web server is not healthy: {body}");
        sleep(Duration::from_millis(500));
    };
    let tasks = shown["app"]["tasks"].as_array().unwrap().iter().map(|task| {
        let id = task["id"].as_str().unwrap();
        let host = task["host"].as_str().unwrap();
        let request = format!("curl --fail --silent --show-error http://{host}:{}/stderr", task["ports"][0]);
        let log = rehearsal.run(&["ssh", "master-1", "--", &request]);
        assert!(log.contains(id) && log.contains("\"GET / HTTP/1.1\" 200"), "{id}: {log}");
        id.to_owned()
    });
    let mut tasks: Vec<_> = tasks.collect();
    tasks.sort();
    tasks
}
