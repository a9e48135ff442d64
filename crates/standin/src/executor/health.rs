//! A task's health checks. The executor also runs those that the real Marathon runs from its own machine.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use axum::body::Body;
use hyper::Request;
use hyper::header::HOST;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

use super::Launch;
use super::process::Group;
use crate::task::{Check, Health, Probe};
use crate::{http, master};

/// Repeats a check, and reports each change of its results. Returns the last cause when the task must be killed.
pub(super) async fn monitor(launch: &Launch, check: &Check, report: impl Fn(&Health)) -> String {
    let seconds = |seconds: u32| Duration::from_secs(seconds.into());
    let grace_ends = Instant::now() + seconds(check.grace);
    let mut health = Health::default();
    sleep(seconds(check.delay)).await;
    loop {
        let limit = seconds(check.timeout);
        let result = timeout(limit, probe(launch, check, limit)).await;
        let result = result.unwrap_or_else(|_| Err(format!("Timed out after {} s", check.timeout)));
        if record(&mut health, &result, Instant::now() < grace_ends, master::now()) {
            report(&health);
        }
        if let Err(cause) = result {
            tracing::warn!("Health check failed: {cause}");
            if check.max_failures > 0 && health.consecutive_failures >= check.max_failures {
                return cause;
            }
        }
        sleep(seconds(check.interval.max(1))).await;
    }
}

/// Adds a result. Returns false for one that changes nothing: a repeated success, or a failure in the grace period.
fn record(health: &mut Health, result: &Result<(), String>, in_grace: bool, now: f64) -> bool {
    match result {
        Ok(()) if health.alive() == Some(true) => return false,
        Ok(()) => {
            health.first_success.get_or_insert(now);
            health.last_success = Some(now);
            health.consecutive_failures = 0;
        }
        Err(_) if in_grace && health.first_success.is_none() => return false,
        Err(cause) => {
            health.last_failure = Some((now, cause.clone()));
            health.consecutive_failures += 1;
        }
    }
    true
}

async fn probe(launch: &Launch, check: &Check, limit: Duration) -> Result<(), String> {
    let ip = if check.of_mesos { Ipv4Addr::LOCALHOST.into() } else { launch.ip };
    match &check.probe {
        Probe::Command(command) => {
            let mut group = Group::shell(launch, command).map_err(|error| error.to_string())?;
            let (succeeded, message) = group.ended().await;
            if succeeded { Ok(()) } else { Err(message) }
        }
        Probe::Tcp { port } => {
            TcpStream::connect((ip, *port)).await.map(drop).map_err(|error| error.to_string())
        }
        Probe::Http { port, path } => get(SocketAddr::new(ip, *port), path, limit).await,
    }
}

async fn get(peer: SocketAddr, path: &str, limit: Duration) -> Result<(), String> {
    let request = Request::get(path).header(HOST, peer.to_string()).body(Body::empty());
    let request = request.map_err(|error| error.to_string())?;
    let reply = http::forward(peer, request, limit, limit).await.map_err(|failure| failure.to_string())?;
    match reply.status().as_u16() {
        200..400 => Ok(()),
        _ => Err(format!("Unexpected HTTP response code: {}", reply.status())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_count_after_the_grace_period_or_the_first_success() {
        let (failed, mut health) = (Err("refused".to_owned()), Health::default());
        assert!(!record(&mut health, &failed, true, 1.0));
        assert_eq!(health.alive(), None);
        assert!(record(&mut health.clone(), &failed, false, 1.0));
        assert!(record(&mut health, &Ok(()), true, 2.0) && !record(&mut health, &Ok(()), true, 3.0));
        assert!(record(&mut health, &failed, true, 4.0) && record(&mut health, &failed, true, 5.0));
        assert_eq!((health.alive(), health.consecutive_failures), (Some(false), 2));
        assert!(record(&mut health, &Ok(()), false, 6.0));
        assert_eq!((health.alive(), health.first_success), (Some(true), Some(2.0)));
    }
}
