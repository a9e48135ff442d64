//! The application of the demo: the web server of docs/start/first-cluster.md.

use std::time::Duration;

use mesos::{DefinitionKind, Health, Marathon, RunSpec};
use mesostack::transfer::NodeSelection;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::cli::{cluster::Cluster, run::Run};

const ID: &str = "/web";
/// Time limit without `--deadline`.
const TIMEOUT: Duration = Duration::from_secs(120);
/// Time limit for a request to Marathon.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
/// Time between two requests.
const INTERVAL: Duration = Duration::from_secs(1);

fn definition() -> Value {
    json!({
        "id": ID, "cmd": "python3 -m http.server $PORT0", "cpus": 0.1, "mem": 64, "instances": 2,
        "healthChecks": [{ "protocol": "MESOS_HTTP", "portIndex": 0, "delaySeconds": 0, "intervalSeconds": 2 }],
    })
}

/// Starts the web server unless it exists. Returns the URL of a healthy task, or the reason why there is none.
pub(super) async fn start(run: &Run) -> miette::Result<Result<String, String>> {
    let deadline = run.deadline(TIMEOUT);
    let starting = async {
        let cluster = Cluster::open(run).await?;
        let masters =
            cluster.select_endpoints(&cluster.observe_existing().await?, &NodeSelection::Masters)?;
        let nodes = cluster.nodes()?;
        loop {
            let url = match nodes.leading_marathon(&masters, Instant::now() + ANSWER_TIMEOUT).await {
                Some(marathon) => ask(&marathon).await.map_err(|error| error.to_string()).and_then(url),
                None => Err("no master's gateway finds the leading Marathon".to_owned()),
            };
            if url.is_ok() || Instant::now() >= deadline {
                return Ok(url);
            }
            sleep(INTERVAL).await;
        }
    };
    run.run_cancellable(deadline + 3 * ANSWER_TIMEOUT, starting).await
}

/// Returns the application's state. If there is none, it creates the application.
async fn ask(marathon: &Marathon) -> Result<Option<RunSpec>, mesos::Error> {
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    let state = marathon.run_spec(DefinitionKind::App, ID, deadline).await?;
    if state.is_none() {
        marathon.create(DefinitionKind::App, &definition(), deadline).await?;
    }
    Ok(state)
}

fn url(state: Option<RunSpec>) -> Result<String, String> {
    let state = state.ok_or("Marathon has not created it")?;
    let mut healthy = state.instances.iter().filter(|instance| instance.health == Some(Health::Passing));
    let url =
        healthy.find_map(|instance| Some(format!("http://{}:{}/", instance.host, instance.ports.first()?)));
    url.ok_or_else(|| match state.last_failure {
        Some(failure) => format!("its last task ended with \"{}\"", failure.message.escape_debug()),
        None => "none of its tasks passes the health check".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_web_server_is_that_of_the_tutorial() {
        let page = include_str!("../../../../../docs/start/first-cluster.md");
        let (_, rest) = page.split_once("web.json <<'END'").unwrap();
        let (file, _) = rest.split_once("END").unwrap();
        assert_eq!(serde_json::from_str::<Value>(file).unwrap(), definition());
    }
}
