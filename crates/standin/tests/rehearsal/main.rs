//! Runs the stand-ins as programs with a real ZooKeeper, and checks them with the clients of the crate `mesos`. Needs
//! Java and Debian's `libzookeeper-java`. All traffic is on loopback.
//! All processes are killed at the end of a test, also of a failed one.

#![expect(clippy::unwrap_used, clippy::print_stderr, reason = "tests panic on errors, and print the logs")]

mod authentication;
mod daemon;
mod definitions;
mod drain;
mod election;
mod facts;
mod lost_agents;
mod maintenance;
mod marathon;
mod program;
mod relay;
mod sandboxes;
mod tasks;
mod zookeeper;

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use mesos::{Agent, Connect, Marathon, Master, TcpConnect};
use tokio::time::{Instant, sleep};

use daemon::Daemon;

/// The time limit for each wait. It is long, because other builds may use the machine.
const TIMEOUT: Duration = Duration::from_secs(60);

fn tcp() -> Arc<dyn Connect> {
    Arc::new(TcpConnect)
}

/// The deadline of one request. A wait has time for several.
fn soon() -> Instant {
    Instant::now() + TIMEOUT / 3
}

fn master(daemon: &Daemon) -> Master {
    Master::new(tcp(), daemon.address())
}

fn agent(daemon: &Daemon) -> Agent {
    Agent::new(tcp(), daemon.address())
}

fn marathon_at(daemon: &Daemon) -> Marathon {
    Marathon::new(tcp(), daemon.address())
}

/// Repeats `ask` until it returns a value. Panics with `what` after the time limit.
async fn until<T, F: Future<Output = Option<T>>>(what: &str, mut ask: impl FnMut() -> F) -> T {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        if let Some(answer) = ask().await {
            return answer;
        }
        assert!(Instant::now() < deadline, "waited in vain until {what}");
        sleep(Duration::from_millis(50)).await;
    }
}

/// Waits until an agent has saved its id. The master lists it a moment earlier.
async fn saved_id(daemon: &Daemon) {
    until("the agent is registered", || async {
        daemon.log_since_start().contains("Registered with master@").then_some(())
    })
    .await;
}

/// Waits until one of `masters` leads and its replica votes. Returns its index.
async fn leading(masters: &[Option<Daemon>]) -> usize {
    until("one master leads", || async {
        let mut elected = Vec::new();
        for (index, daemon) in masters.iter().enumerate() {
            let Some(daemon) = daemon else { continue };
            let metrics = master(daemon).metrics(soon()).await.ok()?;
            if metrics.elected() && metrics.log_recovered() {
                elected.push(index);
            }
        }
        assert!(elected.len() <= 1, "two masters lead: {elected:?}");
        elected.first().copied()
    })
    .await
}

/// Waits until `count` agents are active on the leader. Returns their ids.
async fn active_agents(leader: &Daemon, count: usize) -> Vec<String> {
    until(&format!("{count} agents are active"), || async {
        let agents = master(leader).agents(soon()).await.ok()?.leading()?;
        let mut ids: Vec<_> = agents.into_iter().filter(|agent| agent.active).map(|agent| agent.id).collect();
        ids.sort();
        (ids.len() == count).then_some(ids)
    })
    .await
}
