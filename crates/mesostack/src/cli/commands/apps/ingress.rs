//! The reports of the masters' ingress, and the wait until they show a deployment.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::future::join_all;
use mesos::RunSpec;
use mesostack_apps::Change;
use mesostack_config::lengthened;
use mesostack_messages::{first_few, wait::Pace};
use mesostack_node::{ApplicationRoutes, IngressReport, routes_are_current, served_routes};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::{Opened, TIMEOUT, print_deploying};
use crate::cli::{run::Run, terminal::report::Interrupted};

/// Time limit for the ingress after a deployment. `--deadline` can only shorten it.
const FOLLOW_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for one report, and for a repeated request to Marathon.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause between two readings of a long wait.
const INTERVAL: Duration = Duration::from_millis(300);
/// Number of reports that a login asks for in one reading. Several of them can come from the same master.
const REPORTS_OF_LOGIN: usize = 3;
/// Largest number of ids in a message.
const MAX_IDS: usize = 5;

/// The origin of a report.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    /// A master by its name, which an operator reaches over SSH.
    Master(String),
    /// A request of a login. The gateway chooses the master that answers.
    Gateway { request: usize },
}

impl Source {
    /// Lists the sources that a command can ask. A cluster without an ingress has none.
    fn all(Opened { client, has_ingress, of_operator, .. }: &Opened) -> Vec<Self> {
        match of_operator {
            _ if !has_ingress => Vec::new(),
            Some(_) => client.masters().iter().map(|master| Self::Master(master.node.name())).collect(),
            None => (0..REPORTS_OF_LOGIN).map(|request| Self::Gateway { request }).collect(),
        }
    }

    /// Asks for a report. `routes_of` decides whether a master with a stopped service has routes. A login's request does not use it.
    async fn report(
        &self,
        Opened { client, .. }: &Opened,
        routes_of: fn(&IngressReport) -> Option<&[ApplicationRoutes]>,
        deadline: Instant,
    ) -> Option<Vec<ApplicationRoutes>> {
        let deadline = deadline.min(Instant::now() + lengthened(ANSWER_TIMEOUT));
        match self {
            Self::Master(name) => {
                let master = client.masters().iter().find(|master| master.node.name() == *name)?;
                let report = client.nodes().ingress_report(master, deadline).await.ok()?;
                routes_of(&report).map(<[_]>::to_vec)
            }
            Self::Gateway { .. } => timeout_at(deadline, client.routes()).await.ok()??.ok(),
        }
    }
}

/// Names the masters behind these sources, as far as they are known.
fn masters_of(sources: &[&Source]) -> String {
    let names = Vec::from_iter(sources.iter().filter_map(|source| match source {
        Source::Master(name) => Some(name.as_str()),
        Source::Gateway { .. } => None,
    }));
    if names.is_empty() { "a master".to_owned() } else { names.join(", ") }
}

type Reports = BTreeMap<Source, Vec<ApplicationRoutes>>;

/// Marathon's applications and pods, with the last report of each source that has answered.
struct Reading {
    specs: Vec<RunSpec>,
    reports: Reports,
}

/// The answers to a repeated reading.
#[derive(Default)]
struct Answers {
    /// `None` if Marathon has not answered.
    specs: Option<Vec<RunSpec>>,
    reports: Reports,
}

/// The ids for which a report differs from Marathon, and the sources of these reports.
#[derive(Default)]
struct Late<'a> {
    ids: BTreeSet<&'a str>,
    sources: Vec<&'a Source>,
}

impl Reading {
    fn late<'a>(&'a self, ids: &[&'a str]) -> Late<'a> {
        let specs = BTreeMap::from_iter(self.specs.iter().map(|one| (one.id.as_str(), one)));
        let mut late = Late::default();
        for (source, applications) in &self.reports {
            let reported = BTreeMap::from_iter(applications.iter().map(|one| (one.id.as_str(), one)));
            let is_late = |id: &&str| match (reported.get(id), specs.get(id)) {
                (Some(routes), Some(spec)) => !routes_are_current(routes, spec),
                (routes, spec) => routes.is_some() || spec.is_some(),
            };
            let of_source = Vec::from_iter(ids.iter().copied().filter(is_late));
            if !of_source.is_empty() {
                late.sources.push(source);
            }
            late.ids.extend(of_source);
        }
        late
    }

    /// Judges the last reading of a wait for these ids, in which these sources were asked.
    fn outcome(self, ids: &[&str], asked: &[Source]) -> Outcome {
        let late = self.late(ids);
        let mut warnings = Vec::new();
        if !late.ids.is_empty() {
            warnings.push(format!(
                "the deployment has ended, but the ingress of {} has not followed it for {}, so requests can fail. \
                 `mesostack apps` shows whether a task accepts no connection yet, and an operator's `mesostack status` shows other causes",
                masters_of(&late.sources),
                first_few(&Vec::from_iter(late.ids), MAX_IDS)
            ));
        }
        let silent = Vec::from_iter(asked.iter().filter(|source| !self.reports.contains_key(source)));
        if !silent.is_empty() {
            warnings.push(format!(
                "the routes of {} are not checked, since the ingress there does not run or does not answer: an operator's \
                 `mesostack status` shows why",
                masters_of(&silent)
            ));
        }
        let best = self.reports.iter().min_by_key(|(source, _)| late.sources.contains(source));
        let routes = best.map(|(_, routes)| routes.clone()).unwrap_or_default();
        Outcome { specs: self.specs, routes, warnings }
    }
}

/// The state after a wait for the ingress.
pub(super) struct Outcome {
    pub(super) specs: Vec<RunSpec>,
    /// The report of a master that is not late, if there is such a master.
    pub(super) routes: Vec<ApplicationRoutes>,
    pub(super) warnings: Vec<String>,
}

/// Returns the routes that the first answering master reports, also if its follower has stopped since.
pub(super) async fn first_routes(opened: &Opened, deadline: Instant) -> Option<Vec<ApplicationRoutes>> {
    for source in Source::all(opened) {
        if let Some(routes) = source.report(opened, IngressReport::applications, deadline).await {
            return Some(routes);
        }
    }
    None
}

async fn read_reports(opened: &Opened, sources: &[Source], deadline: Instant) -> Reports {
    let of =
        async |source: &Source| Some((source.clone(), source.report(opened, served_routes, deadline).await?));
    join_all(sources.iter().map(of)).await.into_iter().flatten().collect()
}

/// Waits until the ingress of each master serves the tasks that Marathon has for these changes.
///
/// The deployment has succeeded by now, so a late or silent master causes only a warning.
pub(super) async fn wait_for_routes(
    run: &Run,
    opened: &Opened,
    changes: &[Change],
) -> miette::Result<Outcome> {
    let ids = Vec::from_iter(changes.iter().filter(|one| !one.is_of_group()).map(|one| one.id.as_str()));
    let asked = Source::all(opened);
    let show = |id: &str| print_deploying(run, &format!("{id}: waiting for the ingress"));
    let wait = async {
        let specs = run.within(TIMEOUT, opened.client.list()).await?;
        let first =
            Reading { specs, reports: read_reports(opened, &asked, run.deadline(ANSWER_TIMEOUT)).await };
        let end = run.deadline(FOLLOW_TIMEOUT).min(Instant::now() + lengthened(FOLLOW_TIMEOUT));
        // Each further question to a master that is away would take seconds.
        let answering = Vec::from_iter(first.reports.keys().cloned());
        let read_again = async || {
            let listed = timeout(lengthened(ANSWER_TIMEOUT), opened.client.list()).await;
            let specs = listed.ok().and_then(Result::ok);
            Answers { specs, reports: read_reports(opened, &answering, end).await }
        };
        read_until_current(first, &ids, end, read_again, show).await
    };
    let waited = run.stop.run_until_cancelled(wait).await.filter(|_| !run.stop.is_cancelled());
    let advice = "the deployment has ended; `mesostack apps` shows the routes";
    let reading = waited.ok_or_else(|| Interrupted::with_advice(advice))??;
    Ok(reading.outcome(&ids, &asked))
}

/// Reads again until no report is late for these ids, or until `end`. Calls `show` once for each id that is late.
async fn read_until_current(
    mut reading: Reading,
    ids: &[&str],
    end: Instant,
    read_again: impl AsyncFn() -> Answers,
    mut show: impl FnMut(&str) -> miette::Result<()>,
) -> miette::Result<Reading> {
    let mut not_shown = BTreeSet::from_iter(ids.iter().copied());
    let mut pace = Pace::up_to(INTERVAL);
    loop {
        let pause = pace.next_pause();
        let late = reading.late(ids);
        if late.ids.is_empty() || Instant::now() + pause >= end {
            return Ok(reading);
        }
        for id in late.ids {
            if not_shown.remove(id) {
                show(id)?;
            }
        }
        sleep(pause).await;
        let Answers { specs, reports } = timeout_at(end, read_again()).await.unwrap_or_default();
        reading.specs = specs.unwrap_or(reading.specs);
        reading.reports.extend(reports);
    }
}

#[cfg(test)]
mod tests {
    use mesos::{DefinitionKind, Instance};
    use serde_json::json;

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
            versions: Default::default(),
            needs: Default::default(),
        }
    }

    fn master(number: u8) -> Source {
        Source::Master(format!("master-{number}"))
    }

    /// Returns a report with these ids, each with one task.
    fn report(applications: &[(&str, &str)]) -> Vec<ApplicationRoutes> {
        let routes = |(id, task): &(&str, &str)| {
            serde_json::from_value(json!({ "id": id, "remarks": [], "routes": [], "tasks": [task] })).unwrap()
        };
        applications.iter().map(routes).collect()
    }

    /// Returns a reading in which Marathon has only /web with the task `new`, and each source reports one task of /web.
    fn reading(tasks: &[(Source, &str)]) -> Reading {
        let reports = tasks.iter().map(|(source, task)| (source.clone(), report(&[("/web", task)])));
        Reading { specs: vec![spec("/web", "new")], reports: reports.collect() }
    }

    #[test]
    fn a_report_is_late_for_a_new_a_changed_and_a_removed_application_of_the_command() {
        let late = |applications| {
            let reading = Reading { reports: [(master(1), report(applications))].into(), ..reading(&[]) };
            Vec::from_iter(reading.late(&["/web", "/removed"]).ids).join(" ")
        };
        assert_eq!(late(&[]), "/web");
        assert_eq!(late(&[("/web", "old")]), "/web");
        assert_eq!(late(&[("/web", "new"), ("/removed", "a")]), "/removed");
        assert_eq!(late(&[("/web", "new"), ("/removed-by-others", "a")]), "");
    }

    #[test]
    fn the_outcome_names_late_and_silent_masters_and_has_the_routes_of_another_one() {
        let last = reading(&[(master(1), "old"), (master(2), "old"), (master(3), "new")]);
        let Outcome { routes, warnings, .. } = last.outcome(&["/web"], &[1, 2, 3, 4].map(master));
        assert_eq!(routes, report(&[("/web", "new")]));
        let [late, silent] = &warnings[..] else { panic!("{warnings:?}") };
        assert!(late.contains("of master-1, master-2 has not followed it for /web, so"), "{late}");
        assert!(silent.contains("of master-4 are not checked"), "{silent}");
    }

    #[test]
    fn a_login_is_warned_of_a_missing_report_and_a_cluster_without_an_ingress_is_not() {
        let warnings = |asked: &[Source]| reading(&[]).outcome(&["/web"], asked).warnings.concat();
        assert!(warnings(&[Source::Gateway { request: 0 }]).contains("of a master are not checked"));
        assert_eq!(warnings(&[]), "");
    }

    /// Returns the answers of these masters, without one of Marathon.
    fn answers(tasks: &[(Source, &str)]) -> Answers {
        Answers { specs: None, reports: reading(tasks).reports }
    }

    /// Waits after a first reading in which master-2 is late. `later` gives the further answers by the seconds that have passed.
    /// Returns the rounded seconds of the wait, and whether that master is still late.
    async fn wait(later: impl AsyncFn(u64) -> Answers) -> (u64, bool) {
        let start = Instant::now();
        let first = reading(&[(master(1), "new"), (master(2), "old")]);
        let mut shown = Vec::new();
        let show = |id: &str| {
            shown.push(id.to_owned());
            Ok(())
        };
        let read_again = async || later(start.elapsed().as_secs()).await;
        let last =
            read_until_current(first, &["/web"], start + FOLLOW_TIMEOUT, read_again, show).await.unwrap();
        assert_eq!(shown, ["/web"]);
        (start.elapsed().as_secs_f64().round() as u64, !last.late(&["/web"]).ids.is_empty())
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_ends_with_the_last_master_or_at_its_time_limit() {
        let with = |task| answers(&[(master(1), "new"), (master(2), task)]);
        assert_eq!(wait(async |second| with(if second < 7 { "old" } else { "new" })).await, (7, false));
        assert_eq!(wait(async |_| with("old")).await, (30, true));
    }

    #[tokio::test(start_paused = true)]
    async fn a_missing_answer_neither_ends_the_wait_nor_lengthens_it() {
        let with = |number| answers(&[(master(number), "new")]);
        assert_eq!(
            wait(async |second| if second < 7 { Answers::default() } else { with(2) }).await,
            (7, false)
        );
        assert_eq!(wait(async |_| with(1)).await, (30, true));
        assert_eq!(wait(async |_| std::future::pending().await).await, (30, true));
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_that_marathon_starts_during_the_wait_is_awaited() {
        let with = |task| Answers {
            specs: Some(vec![spec("/web", "newer")]),
            ..answers(&[(master(1), task), (master(2), task)])
        };
        assert_eq!(wait(async |second| with(if second < 7 { "new" } else { "newer" })).await, (7, false));
    }

    #[tokio::test(start_paused = true)]
    async fn current_reports_are_not_read_again() {
        let first = reading(&[(master(1), "new")]);
        let end = Instant::now() + FOLLOW_TIMEOUT;
        let waited = read_until_current(
            first,
            &["/web"],
            end,
            async || panic!("read again"),
            |id| panic!("{id} is shown"),
        );
        waited.await.unwrap();
    }
}
