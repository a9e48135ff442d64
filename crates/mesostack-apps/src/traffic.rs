//! The requests and the errors of each application at the ingress, as the masters count them.

use std::collections::BTreeMap;

use mesostack_node::ROUTES_PATH;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::{Client, client::soon, usage::INTERVAL};

/// The requests to an application at all masters. For a route of TCP, they are its connections.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Traffic {
    pub requests_per_second: f64,
    /// Answers with a status from 500 on, or failed connections.
    pub errors_per_second: f64,
    /// The sums since the last change of the cluster's routes.
    pub requests: f64,
    pub errors: f64,
}

/// The counters of one route on one master.
#[derive(Deserialize)]
struct Counters {
    id: String,
    counter: String,
    requests: f64,
    errors: f64,
}

#[derive(Deserialize)]
struct Report {
    applications: Vec<Counters>,
}

impl Client {
    /// Measures the applications that have routes, by their ids. There are none if the ingress does not answer.
    pub async fn traffic(&self) -> BTreeMap<String, Traffic> {
        let path = format!("{ROUTES_PATH}?embed=requests");
        let read = async || {
            let asked_at = Instant::now();
            let report = self.gateway.marathon.page::<Report>(&path, soon()).await.ok()?;
            Some((asked_at, report.applications))
        };
        let Some((began, before)) = read().await else { return BTreeMap::new() };
        sleep(INTERVAL).await;
        let Some((ended, after)) = read().await else { return BTreeMap::new() };
        between(&before, &after, (ended - began).as_secs_f64())
    }
}

fn between(before: &[Counters], after: &[Counters], seconds: f64) -> BTreeMap<String, Traffic> {
    let before = before.iter().map(|one| (&one.counter, one)).collect::<BTreeMap<_, _>>();
    let mut by_id = BTreeMap::<_, Traffic>::new();
    for now in after {
        let traffic = by_id.entry(now.id.clone()).or_default();
        traffic.requests += now.requests;
        traffic.errors += now.errors;
        // A master can miss the first question, and a change of the routes resets its counters.
        if let Some(earlier) = before.get(&now.counter).filter(|earlier| earlier.requests <= now.requests) {
            traffic.requests_per_second += (now.requests - earlier.requests) / seconds;
            traffic.errors_per_second += (now.errors - earlier.errors).max(0.0) / seconds;
        }
    }
    by_id
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counters(master: &str, requests: f64, errors: f64) -> Counters {
        Counters { id: "/web".to_owned(), counter: master.to_owned(), requests, errors }
    }

    #[test]
    fn the_rates_count_only_the_masters_that_have_answered_twice_without_a_reset() {
        let before = [counters("steady", 10.0, 1.0), counters("reset", 50.0, 0.0)];
        let after =
            [counters("steady", 16.0, 2.0), counters("reset", 4.0, 0.0), counters("late", 100.0, 5.0)];
        let wanted =
            Traffic { requests_per_second: 3.0, errors_per_second: 0.5, requests: 120.0, errors: 7.0 };
        assert_eq!(between(&before, &after, 2.0)["/web"], wanted);
    }
}
