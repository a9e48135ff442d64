//! The application of the demo: the web server of docs/start/first-cluster.md.

use std::{io, net::SocketAddr, time::Duration};

use mesos::{DefinitionKind, Health, Marathon, RunSpec};
use mesostack_config::lengthened;
use mesostack_messages::wait::{Check, poll};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::{Instant, timeout},
};

use crate::cli::{cluster::Cluster, run::Run};

const ID: &str = "/web";
/// Port at the public address.
pub(super) const PORT: u16 = 10000;
/// Time limit without `--deadline`.
const TIMEOUT: Duration = Duration::from_secs(120);
/// Time limit for a request to Marathon.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
/// Time between two requests.
const INTERVAL: Duration = Duration::from_secs(1);

fn definition() -> Value {
    json!({
        "id": ID, "cmd": "exec python3 -m http.server $PORT0", "cpus": 0.1, "mem": 64, "instances": 2,
        "healthChecks": [{ "protocol": "MESOS_HTTP", "portIndex": 0, "delaySeconds": 0, "intervalSeconds": 2 }],
        "labels": { "HAPROXY_GROUP": "external", "HAPROXY_0_PORT": PORT.to_string(), "HAPROXY_0_MODE": "http" },
    })
}

/// Starts the web server unless it exists. Returns its URL, or the reason why it does not answer.
pub(super) async fn start(run: &Run) -> miette::Result<Result<String, String>> {
    let deadline = run.deadline(TIMEOUT);
    let starting = async {
        let (cluster, observed) = Cluster::open_existing(run).await?;
        let masters = cluster.inventory(&observed).masters()?;
        let nodes = cluster.nodes()?;
        let check = async || {
            let healthy =
                match nodes.leading_marathon(&masters, Instant::now() + lengthened(ANSWER_TIMEOUT)).await {
                    Some(marathon) => {
                        ask(&marathon).await.map_err(|error| error.to_string()).and_then(check_health)
                    }
                    None => Err("no master's gateway finds the leading Marathon".to_owned()),
                };
            let url = match (healthy, masters.first()) {
                (Ok(()), Some(master)) => request((master.public_address, PORT).into()).await,
                (other, _) => Err(other.err().unwrap_or_default()),
            };
            if url.is_ok() { Check::Done(url) } else { Check::again_until(INTERVAL, deadline, url) }
        };
        Ok(poll(check).await)
    };
    run.run_cancellable(deadline + 3 * lengthened(ANSWER_TIMEOUT), starting).await
}

/// Returns the application's state. If there is none, it creates the application.
async fn ask(marathon: &Marathon) -> Result<Option<RunSpec>, mesos::Error> {
    let deadline = Instant::now() + lengthened(ANSWER_TIMEOUT);
    let state = marathon.run_spec(DefinitionKind::App, ID, deadline).await?;
    if state.is_none() {
        marathon.create(DefinitionKind::App, &definition(), deadline).await?;
    }
    Ok(state)
}

/// Sends a request through the ingress. Returns the URL if a task answers.
async fn request(address: SocketAddr) -> Result<String, String> {
    let url = format!("http://{address}/");
    let exchange = async {
        let mut stream = TcpStream::connect(address).await?;
        let mut start = [0; 12];
        stream.write_all(b"GET / HTTP/1.0\r\n\r\n").await?;
        stream.read_exact(&mut start).await.map(|_| start)
    };
    match timeout(lengthened(ANSWER_TIMEOUT), exchange)
        .await
        .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    {
        Ok(start) if start.ends_with(b" 200") => Ok(url),
        Ok(start) => Err(format!("{url} answers with {}", start.escape_ascii())),
        Err(error) => Err(format!("{url}: {error}")),
    }
}

fn check_health(state: Option<RunSpec>) -> Result<(), String> {
    let state = state.ok_or("Marathon has not created it")?;
    if state.instances.iter().any(|instance| instance.health == Some(Health::Passing)) {
        return Ok(());
    }
    Err(match state.last_failure {
        Some(failure) => format!("its last task ended with \"{}\"", failure.message.escape_debug()),
        None => "none of its tasks passes the health check".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_web_server_is_that_of_the_tutorial() {
        let page = include_str!("../../../../../../docs/start/first-cluster.md");
        let (_, rest) = page.split_once("web.json <<'END'").unwrap();
        let (file, _) = rest.split_once("END").unwrap();
        // The demo keeps its port, since the web server of a running demo has that port in its label.
        let file = file.replace("\"8000\"", &format!("\"{PORT}\""));
        assert_eq!(serde_json::from_str::<Value>(&file).unwrap(), definition());
    }
}
