//! The reports of the masters' ingress, and the wait until they show a deployment.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::future::join_all;
use mesos::RunSpec;
use mesostack_apps::Change;
use mesostack_config::lengthened;
use mesostack_messages::first_few;
use mesostack_node::{ApplicationRoutes, NodeEndpoint, routes_are_current};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{Opened, TIMEOUT};
use crate::cli::{run::Run, terminal::report::Interrupted};

/// Time limit for the ingress after a deployment. `--deadline` can only shorten it.
const FOLLOW_TIMEOUT: Duration = Duration::from_secs(30);
/// Shortest pause between two readings.
const INTERVAL: Duration = Duration::from_millis(300);
/// Number of reports that a login asks for. A login cannot choose a master, but a gateway asks the masters in turn, and most
/// clusters have three.
const REPORTS_OF_LOGIN: usize = 3;
/// Largest number of ids in a message.
const MAX_IDS: usize = 5;

/// The routes and names that one master has reported.
struct Report {
    /// `None` for a login, which does not learn which master has answered.
    master: Option<String>,
    applications: Vec<ApplicationRoutes>,
}

/// Marathon's applications and pods, with the reports that were read right after them.
pub(super) struct Reading {
    pub(super) specs: Vec<RunSpec>,
    reports: Vec<Report>,
}

impl Reading {
    /// Returns the routes of the first report.
    pub(super) fn routes(&self) -> Option<&[ApplicationRoutes]> {
        self.reports.first().map(|report| &report.applications[..])
    }

    fn has_report_of(&self, master: &NodeEndpoint) -> bool {
        let name = Some(master.node.name());
        self.reports.iter().any(|report| report.master == name)
    }

    /// Returns those of the ids for which a report differs from Marathon, and the masters that have given these reports.
    fn late<'a>(&'a self, ids: &[&'a str]) -> Late<'a> {
        let specs = BTreeMap::from_iter(self.specs.iter().map(|one| (one.id.as_str(), one)));
        let mut late = Late::default();
        for Report { master, applications } in &self.reports {
            let reported = BTreeMap::from_iter(applications.iter().map(|one| (one.id.as_str(), one)));
            let is_late = |id: &&str| match (reported.get(id), specs.get(id)) {
                (Some(routes), Some(spec)) => !routes_are_current(routes, spec),
                (routes, spec) => routes.is_some() || spec.is_some(),
            };
            let of_master = Vec::from_iter(ids.iter().copied().filter(is_late));
            if !of_master.is_empty() {
                late.masters.extend(master.as_deref());
            }
            late.ids.extend(of_master);
        }
        late.ids.sort_unstable();
        late.ids.dedup();
        late
    }
}

#[derive(Default)]
struct Late<'a> {
    ids: Vec<&'a str>,
    masters: Vec<&'a str>,
}

impl Late<'_> {
    fn warning(&self) -> String {
        let masters = if self.masters.is_empty() { "a master".to_owned() } else { self.masters.join(", ") };
        format!(
            "the deployment has ended, but the ingress of {masters} has not followed it for {}, so requests can fail. Either a task \
             accepts no connection yet, or the ingress is behind Marathon: `mesostack apps` and `mesostack status` show which",
            first_few(&self.ids, MAX_IDS)
        )
    }
}

/// Returns the routes that the first answering master reports.
pub(super) async fn first_routes(opened: &Opened, deadline: Instant) -> Option<Vec<ApplicationRoutes>> {
    if opened.of_operator.is_none() {
        return report_of_gateway(opened).await.map(|report| report.applications);
    }
    for master in opened.client.masters() {
        if let Some(report) = report_of_master(opened, master, deadline).await {
            return Some(report.applications);
        }
    }
    None
}

async fn report_of_gateway(opened: &Opened) -> Option<Report> {
    let applications = opened.client.routes().await?.ok()?;
    Some(Report { master: None, applications })
}

async fn report_of_master(opened: &Opened, master: &NodeEndpoint, deadline: Instant) -> Option<Report> {
    let report = opened.client.nodes().ingress_report(master, deadline).await.ok()?;
    Some(Report { master: Some(master.node.name()), applications: report.applications()?.to_vec() })
}

/// Asks Marathon, and then these masters, or the gateway for a login.
async fn read(opened: &Opened, masters: &[&NodeEndpoint], deadline: Instant) -> miette::Result<Reading> {
    let specs = opened.client.list().await?;
    let reports = match opened.of_operator {
        _ if !opened.has_ingress => Vec::new(),
        Some(_) => join_all(masters.iter().map(|master| report_of_master(opened, master, deadline))).await,
        None => join_all((0..REPORTS_OF_LOGIN).map(|_| report_of_gateway(opened))).await,
    };
    Ok(Reading { specs, reports: reports.into_iter().flatten().collect() })
}

/// Waits until the ingress of each master serves the tasks that Marathon has for these changes. Returns the last reading.
///
/// The deployment has succeeded by now, so a late or silent master causes only a warning.
pub(super) async fn wait_for_routes(
    run: &Run,
    opened: &Opened,
    changes: &[Change],
) -> miette::Result<Reading> {
    let ids = Vec::from_iter(changes.iter().filter(|one| !one.is_of_group()).map(|one| one.id.as_str()));
    let mut masters = Vec::from_iter(opened.client.masters());
    let read_again = async || {
        let deadline = run.deadline(TIMEOUT);
        let reading = run.run_cancellable(deadline, read(opened, &masters, deadline)).await?;
        // Each further question to a master that is away would take seconds.
        masters.retain(|master| reading.has_report_of(master));
        Ok(reading)
    };
    let show = |id: &str| {
        let line = format!("{id}: waiting for the ingress");
        run.print_event("deploying", &json!({ "message": line }), || line.clone())
    };
    let end = run.deadline(FOLLOW_TIMEOUT).min(Instant::now() + lengthened(FOLLOW_TIMEOUT));
    let waited = run.stop.run_until_cancelled(read_until_current(&ids, end, read_again, show)).await;
    let advice = "the deployment has ended; `mesostack apps` shows the routes";
    let reading = waited.ok_or_else(|| Interrupted::with_advice(advice))??;
    let late = reading.late(&ids);
    if !late.ids.is_empty() {
        run.warn(late.warning());
    }
    let silent = opened.client.masters().iter().filter(|master| !reading.has_report_of(master));
    let silent = Vec::from_iter(silent.map(|master| master.node.name()));
    if !silent.is_empty() && !reading.reports.is_empty() {
        run.warn(format!(
            "the routes of {} are not checked, since the ingress there has given no report: `mesostack status` shows why",
            silent.join(", ")
        ));
    }
    Ok(reading)
}

/// Reads until no report is late for these ids, or until `end`. Calls `show` once for each id that is late.
async fn read_until_current(
    ids: &[&str],
    end: Instant,
    mut read: impl AsyncFnMut() -> miette::Result<Reading>,
    mut show: impl FnMut(&str) -> miette::Result<()>,
) -> miette::Result<Reading> {
    let mut not_shown = BTreeSet::from_iter(ids.iter().copied());
    loop {
        let began = Instant::now();
        let reading = read().await?;
        let late = reading.late(ids);
        if late.ids.is_empty() || Instant::now() >= end {
            return Ok(reading);
        }
        for id in late.ids {
            if not_shown.remove(id) {
                show(id)?;
            }
        }
        // The lists of a Marathon with many applications have megabytes.
        sleep(began.elapsed().clamp(INTERVAL, 10 * INTERVAL)).await;
    }
}

#[cfg(test)]
mod tests {
    use mesos::{DefinitionKind, Instance};

    use super::*;

    fn spec(id: &str, task: &str) -> RunSpec {
        RunSpec {
            kind: DefinitionKind::App,
            id: id.to_owned(),
            labels: BTreeMap::new(),
            wanted: 1,
            instances: vec![Instance { id: task.to_owned(), is_ready: true, ..Instance::default() }],
            is_deploying: false,
            changed_at: None,
            last_failure: None,
            needs: Default::default(),
        }
    }

    /// Returns a report with these ids, each with one task.
    fn report(master: Option<&str>, applications: &[(&str, &str)]) -> Report {
        let routes = |(id, task): &(&str, &str)| {
            serde_json::from_value(json!({ "id": id, "remarks": [], "routes": [], "tasks": [task] })).unwrap()
        };
        Report { master: master.map(str::to_owned), applications: applications.iter().map(routes).collect() }
    }

    /// Returns a reading in which Marathon has only /web, with the task `new`.
    fn reading(reports: Vec<Report>) -> Reading {
        Reading { specs: vec![spec("/web", "new")], reports }
    }

    #[test]
    fn a_report_is_late_for_a_new_a_changed_and_a_removed_application_of_the_command() {
        let late = |applications| {
            reading(vec![report(None, applications)]).late(&["/web", "/removed"]).ids.join(" ")
        };
        assert_eq!(late(&[]), "/web");
        assert_eq!(late(&[("/web", "old")]), "/web");
        assert_eq!(late(&[("/web", "new"), ("/removed", "a")]), "/removed");
        assert_eq!(late(&[("/web", "new"), ("/removed-by-others", "a")]), "");
    }

    #[test]
    fn the_warning_names_only_the_late_masters_and_each_id_once() {
        let warning = |reports| reading(reports).late(&["/web"]).warning();
        let current = report(Some("master-1"), &[("/web", "new")]);
        let of_operator =
            warning(vec![current, report(Some("master-2"), &[]), report(Some("master-3"), &[])]);
        assert!(
            of_operator.contains("of master-2, master-3 has not followed it for /web, so"),
            "{of_operator}"
        );
        assert!(warning(vec![report(None, &[])]).contains("of a master has not"));
    }

    /// Waits for a second master that follows after a time. Returns the seconds of the wait, and whether that master is still late.
    async fn wait_for_master(follows_after: Duration) -> (u64, bool) {
        let start = Instant::now();
        let read = async || {
            let task = if start.elapsed() >= follows_after { "new" } else { "old" };
            Ok(reading(vec![report(None, &[("/web", "new")]), report(None, &[("/web", task)])]))
        };
        let mut shown = Vec::new();
        let show = |id: &str| {
            shown.push(id.to_owned());
            Ok(())
        };
        let last = read_until_current(&["/web"], start + FOLLOW_TIMEOUT, read, show).await.unwrap();
        assert_eq!(shown.len(), usize::from(!follows_after.is_zero()));
        (start.elapsed().as_secs(), !last.late(&["/web"]).ids.is_empty())
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_ends_with_the_last_master_or_at_its_time_limit() {
        assert_eq!(wait_for_master(Duration::ZERO).await, (0, false));
        assert_eq!(wait_for_master(Duration::from_secs(7)).await, (7, false));
        assert_eq!(wait_for_master(Duration::MAX).await, (30, true));
    }

    #[tokio::test(start_paused = true)]
    async fn nothing_is_awaited_without_a_report() {
        let start = Instant::now();
        let read = async || Ok(reading(Vec::new()));
        read_until_current(&["/web"], start + FOLLOW_TIMEOUT, read, |id| panic!("{id} is shown"))
            .await
            .unwrap();
        assert_eq!(start.elapsed(), Duration::ZERO);
    }
}
