//! The gateway's metrics of applications and pods that lack healthy instances.

use std::{
    net::Ipv4Addr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
};

use crate::metrics::{metrics, page, start};

/// An application whose texts look like parts of JSON. `healthy` is `None` without a health check.
pub(crate) fn application(id: &str, wanted: u32, running: u32, healthy: Option<u32>) -> Value {
    json!({
        "id": id, "cmd": "echo \"}} \"instances\":9 \\", "labels": { "id": "/other", "instances": "7", "status": "{" },
        "instances": wanted, "healthChecks": Vec::from_iter(healthy.map(|_| json!({ "path": "/" }))),
        "tasksRunning": running, "tasksHealthy": healthy.unwrap_or(0), "deployments": [{ "id": "1" }],
    })
}

fn pod(id: &str, states: &[&str]) -> Value {
    let instance =
        |state| json!({ "id": "1", "status": state, "containers": [{ "status": "TASK_RUNNING" }] });
    json!({
        "id": id, "spec": { "id": id, "scaling": { "kind": "fixed", "instances": 2 } }, "status": "STABLE",
        "instances": states.iter().map(instance).collect::<Value>(),
    })
}

/// Answers as a leading Marathon. Returns the number of requests for the applications.
pub(crate) async fn serve_applications(
    address: Ipv4Addr,
    apps: &[Value],
    pods: &[Value],
) -> Arc<AtomicUsize> {
    let listener = TcpListener::bind((address, 8080)).await.unwrap();
    let pages = Arc::new([json!(pods), json!({ "apps": apps })].map(|list| page(&list.to_string())));
    let requests = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&requests);
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let pages = Arc::clone(&pages);
            let counted = Arc::clone(&counted);
            tokio::spawn(async move {
                let mut request = [0; 4096];
                let _ = stream.read(&mut request).await;
                let is_apps = usize::from(String::from_utf8_lossy(&request).contains("/v2/apps"));
                counted.fetch_add(is_apps, Relaxed);
                let _ = stream.write_all(pages[is_apps].as_bytes()).await;
            });
        }
    });
    requests
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_applications_that_lack_instances_are_listed_among_thousands_and_the_list_is_kept() {
    let (cluster, masters, _) = start(Ipv4Addr::new(127, 90, 61, 0), "").await;
    let mut apps = vec![application("/down", 3, 1, None), application("/shop/ill", 2, 2, Some(1))];
    apps.extend([application("/lost", 1, 0, Some(1)), application("/paused", 0, 0, None)]);
    apps.extend(
        (0..5000).map(|number| application(&format!("/good-{number}"), 2, 2, (number % 2 == 0).then_some(2))),
    );
    let pods = [pod("/pod", &["STABLE", "DEGRADED"]), pod("/good-pod", &["STABLE"; 2]), pod("/no-pod", &[])];
    let requests = serve_applications(masters[2], &apps, &pods).await;
    let missing = [("/down", 2), ("/shop/ill", 1), ("/lost", 1), ("/pod", 1), ("/no-pod", 2)]
        .map(|(id, count)| format!("marathon_missing_instances{{application=\"{id}\"}} {count}\n"));
    for _ in 0..2 {
        let text = metrics(&cluster, masters[2], "applications").await;
        assert_eq!(text, format!("marathon_applications_listed 1\n{}", missing.concat()));
        assert_eq!(metrics(&cluster, masters[1], "applications").await, "marathon_applications_listed 0\n");
    }
    assert_eq!(requests.load(Relaxed), 1);
}
