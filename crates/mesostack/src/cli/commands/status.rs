//! `mesostack status`: shows the health of the cluster.

mod repository;
mod text;
mod usage;

use std::time::Duration;

use jiff::ZonedDateTime;
use mesostack_cluster::scaling;
use mesostack_messages::wait::{Check, until};
use mesostack_node::{ApplicationProblem, Usage};
use mesostack_operations::strict::{Readings, Strictness, Verdict};
use miette::IntoDiagnostic;
use serde::Serialize;
use serde_json::json;
use tokio::time::{Instant, sleep};

pub(super) use self::repository::repository_text;
use self::text::{strict_text, text};
use crate::cli::{
    arguments,
    cluster::{
        Cluster,
        health::{Applications, Depth, HealthReader, HealthReport, INTERVAL, TIMEOUT},
    },
    run::{Run, print},
    terminal::report::SimulatedMachines,
    usage::exit::Exit,
};

/// Interval for reading the applications of a cluster that is watched. Their list can have megabytes.
const APPLICATIONS_INTERVAL: Duration = Duration::from_secs(30);
/// Time after which a healthy result is read again before it is printed.
const MAX_AGE: Duration = Duration::from_secs(3);

/// Health of a cluster, and its applications that lack healthy instances.
#[derive(Debug, Serialize)]
struct Report {
    #[serde(flatten)]
    health: HealthReport,
    /// `None` if no Marathon has named them.
    applications: Option<Vec<ApplicationProblem>>,
    #[serde(flatten)]
    usage: Usage,
    /// The reasons why each range grows, shrinks or stays.
    scaling: Vec<scaling::Verdict>,
    /// `None` without `--strict`.
    strict: Option<Verdict>,
}

impl Report {
    fn new(mut health: HealthReport, applications: Applications) -> Self {
        if let Some(Err(reason)) = &applications {
            let note = format!("Marathon has not said which applications lack healthy instances: {reason}");
            health.remarks.push(note.clone());
            health.notes.push(note);
        }
        Self {
            health,
            applications: applications.and_then(Result::ok),
            usage: Usage::default(),
            scaling: Vec::new(),
            strict: None,
        }
    }

    /// Adds the verdict of `--strict`.
    fn judged(self, strictness: Strictness) -> Self {
        let HealthReport { status, warnings, unchecked, .. } = &self.health;
        let readings = Readings { status, warnings, applications: self.applications.as_deref(), unchecked };
        Self { strict: (strictness == Strictness::Strict).then(|| Verdict::of(readings)), ..self }
    }

    fn has_passed(&self) -> bool {
        self.strict.as_ref().map_or(self.health.status.healthy, |verdict| verdict.passed)
    }
}

pub(super) async fn status(run: &Run, arguments: arguments::Status) -> miette::Result<Exit> {
    let cluster = run.within(TIMEOUT, Cluster::open(run)).await?;
    let strictness = if arguments.strict { Strictness::Strict } else { Strictness::HealthOnly };
    let depth = if arguments.deep || arguments.strict { Depth::AllAgents } else { Depth::Usual };
    let mut reader =
        cluster.explain_missing_key(run, HealthReader::new(run, &cluster, depth, strictness)).await?;
    if arguments.watch {
        return watch(run, &cluster, reader).await;
    }
    let end = arguments.wait_healthy.map(|limit| Instant::now() + limit);
    let check = async || {
        let asked_at = Instant::now();
        let health = reader.read(&cluster).await;
        let is_last = end.is_none_or(|end| Instant::now() + INTERVAL >= end) || run.stop.is_cancelled();
        let report = match health {
            Ok(health) if health.status.healthy || is_last => {
                complete(&cluster, &mut reader, health, asked_at).await
            }
            other => other.map(|health| Report::new(health, None)),
        };
        match report.map(|report| report.judged(strictness)) {
            Ok(report) if report.has_passed() || is_last => Ok(Check::Done(report)),
            Err(error) if error.is::<SimulatedMachines>() || is_last => Err(error),
            // A cluster that is being created or repaired may not answer yet.
            _ => Ok(Check::again(INTERVAL)),
        }
    };
    let mut report = until(run, check).await?;
    reader.check_advice(&cluster, &mut report.health).await;
    run.print_answer(&report, || {
        text(&report) + &report.strict.as_ref().map(strict_text).unwrap_or_default()
    })?;
    Ok(if report.has_passed() { Exit::Done } else { Exit::Unhealthy })
}

/// Adds the applications and the use of the agents to the health.
async fn complete(
    cluster: &Cluster,
    reader: &mut HealthReader<'_>,
    health: HealthReport,
    asked_at: Instant,
) -> miette::Result<Report> {
    let status = &health.status;
    let (applications, usage, scaling) = tokio::join!(
        reader.read_applications(cluster, status),
        reader.read_usage(cluster, status),
        reader.read_scaling(cluster)
    );
    let applications = applications?;
    let health = recent(health, asked_at, reader.read(cluster)).await?;
    Ok(Report { usage: usage.unwrap_or_default(), scaling, ..Report::new(health, applications) })
}

/// Replaces a healthy result that has become old. Questions wait while a leader changes, so a slow run can have missed a fault.
async fn recent(
    health: HealthReport,
    asked_at: Instant,
    read_again: impl Future<Output = miette::Result<HealthReport>>,
) -> miette::Result<HealthReport> {
    if health.status.healthy && asked_at.elapsed() > MAX_AGE { read_again.await } else { Ok(health) }
}

/// A reading of `--watch`, in both forms.
struct WatchedStatus {
    text: String,
    json: String,
    /// The text without the times of the routines and the ages of copies. The watcher's time changes each minute, and is no reason to print a reading.
    compared: String,
}

impl WatchedStatus {
    fn of(mut report: Report) -> miette::Result<Self> {
        let json = serde_json::to_string(&report).into_diagnostic()?;
        let whole = text(&report);
        report.health.last_times = None;
        report.health.repository = None;
        Ok(Self { text: whole, json, compared: text(&report) })
    }

    fn of_error(error: &miette::Report) -> Self {
        let text = format!("! {error}\n");
        Self { compared: text.clone(), text, json: json!({ "error": error.to_string() }).to_string() }
    }
}

/// Prints the status whenever it changes, until the run is interrupted.
async fn watch(run: &Run, cluster: &Cluster, mut reader: HealthReader<'_>) -> miette::Result<Exit> {
    let mut last = String::new();
    let mut applications = None;
    let mut usage = Usage::default();
    let mut scaling = Vec::new();
    let mut due = Instant::now();
    loop {
        let reading = match reader.read(cluster).await {
            Ok(health) => {
                if due <= Instant::now() || !matches!(applications, Some(Ok(_))) {
                    applications = reader.read_applications(cluster, &health.status).await?;
                    usage = reader.read_usage(cluster, &health.status).await.unwrap_or_default();
                    scaling = reader.read_scaling(cluster).await;
                    due = Instant::now() + APPLICATIONS_INTERVAL;
                }
                WatchedStatus::of(Report {
                    usage: usage.clone(),
                    scaling: scaling.clone(),
                    ..Report::new(health, applications.clone())
                })?
            }
            Err(error) if run.stop.is_cancelled() || error.is::<SimulatedMachines>() => return Err(error),
            Err(error) => WatchedStatus::of_error(&error),
        };
        if reading.compared != last {
            if run.options.json {
                print(&reading.json)?
            } else {
                print(&format!("{}\n{}", ZonedDateTime::now().strftime("%H:%M:%S"), reading.text))?
            }
            last = reading.compared;
        }
        run.until_interrupted(sleep(INTERVAL)).await?;
    }
}

#[cfg(test)]
mod tests {
    use mesostack_node::{
        AdvisedCommand, AgentState, AgentStatus, ApplicationCause, Cause, FailingService, MarathonStatus,
        MasterStatus, Problem, Status, ZooKeeperRole, ZooKeeperStatus,
    };

    use super::*;

    /// Returns the arguments that the user adds to an advised command. A new kind of command also joins the test's list.
    fn arguments_of_user(command: AdvisedCommand<'_>) -> &'static [&'static str] {
        use AdvisedCommand::*;
        match command {
            AnyChangeWith { command: "secrets" } => &["remove", "name", "--user", "nobody"],
            AnyChangeWith { .. } => &["remove", "name"],
            SameRestore => &["backup.tar.gz"],
            Apply
            | BuildImage
            | CancelAppRestore { .. }
            | RestoreApp { .. }
            | RestoreAppFrom { .. }
            | DeleteReplacedData { .. }
            | Doctor
            | Heal
            | Logs { .. }
            | LogsOfService { .. }
            | Plan
            | Recover
            | Replace { .. }
            | RestartUnit { .. }
            | RestoreDisk { .. }
            | RestoreEmptyDisk { .. }
            | RestoreHostKey { .. }
            | Rotate
            | RotateAll
            | Revoke
            | Backup
            | Watch
            | ShowClock { .. }
            | ShowDataDiskUse { .. }
            | ShowDiskUse { .. }
            | ShowInodeUse { .. }
            | Start
            | Status
            | Stop
            | SynchronizeClock { .. }
            | Upgrade
            | WaitUntilHealthy => &[],
        }
    }

    #[test]
    fn each_kind_of_advised_command_is_a_valid_command_line() {
        use AdvisedCommand::*;
        let node = "agent-2";
        let commands = [
            AnyChangeWith { command: "credentials" },
            AnyChangeWith { command: "secrets" },
            Apply,
            BuildImage,
            DeleteReplacedData { application: "/db" },
            RestoreAppFrom { application: "/db", snapshot: "1" },
            Doctor,
            Heal,
            Logs { node },
            LogsOfService { node, service: "acme" },
            LogsOfService { node, service: "encryption" },
            LogsOfService { node, service: "ingress" },
            Plan,
            Recover,
            Replace { node },
            RestartUnit { node, unit: "mesostack-watch.service" },
            RestoreDisk { node },
            RestoreEmptyDisk { node },
            RestoreHostKey { node },
            Rotate,
            RotateAll,
            Revoke,
            Backup,
            Watch,
            SameRestore,
            RestoreApp { application: "/db" },
            CancelAppRestore { application: "/db" },
            ShowClock { node },
            ShowDataDiskUse { node },
            ShowDiskUse { node },
            ShowInodeUse { node },
            LogsOfService { node, service: "upkeep" },
            Start,
            Status,
            Stop,
            SynchronizeClock { node },
            Upgrade,
            WaitUntilHealthy,
        ];
        let mut program = crate::cli::usage::help::command();
        for command in commands {
            let mut words = vec!["mesostack"];
            words.extend(command.arguments());
            words.extend(arguments_of_user(command));
            if let Err(error) = program.try_get_matches_from_mut(words) {
                panic!("{command}\n{error}");
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_cluster_that_fails_during_a_slow_run_is_not_called_healthy() {
        let health = |healthy| HealthReport {
            status: Status { healthy, ..Status::default() },
            ..HealthReport::default()
        };
        let asked_at = Instant::now();
        let printed = async |first, second| {
            recent(health(first), asked_at, async { Ok(health(second)) }).await.unwrap().status.healthy
        };
        assert!(printed(true, false).await, "a quick run asks once");
        sleep(Duration::from_secs(8)).await;
        assert!(!printed(true, false).await);
        assert!(printed(true, true).await);
        assert!(!printed(false, true).await, "a problem that was seen is printed");
    }

    #[test]
    fn a_certificate_near_its_end_fails_only_the_strict_check_which_says_why() {
        let health = HealthReport {
            status: Status { healthy: true, ..Status::default() },
            warnings: vec![Problem::of("master-1", Cause::CertificateExpires { days_left: 0 })],
            ..HealthReport::default()
        };
        let plain = Report::new(health, Some(Ok(Vec::new()))).judged(Strictness::HealthOnly);
        assert!(plain.has_passed());
        let strict = plain.judged(Strictness::Strict);
        assert!(!strict.has_passed());
        let message = "the certificate of the gateway of master-1 expires within a day";
        assert_eq!(
            strict_text(strict.strict.as_ref().unwrap()),
            format!("\nstrict     failed\n  - {message}\n")
        );
        let json = serde_json::to_value(&strict).unwrap();
        assert_eq!(json["healthy"], true);
        assert_eq!(
            json["strict"],
            json!({ "passed": false, "reasons": [{ "kind": "certificate", "message": message }] })
        );
    }

    #[test]
    fn a_status_has_services_then_problems_with_next_steps_then_log_lines() {
        let agent = |node: &str, state| AgentStatus {
            node: node.into(),
            registered: state == AgentState::Active,
            active: state == AgentState::Active,
            id: None,
            state,
            group: (node == "agent-2").then(|| "gpu".into()),
        };
        let problems = vec![
            Problem::of("master-2", Cause::ZooKeeperSilent("no route".into())),
            Problem::of("agent-2", Cause::AgentGone),
            Problem::of("master-2", Cause::MarathonSilent("no route".into())),
        ];
        let status = Status {
            zookeeper: vec![
                ZooKeeperStatus { node: "master-1".into(), role: ZooKeeperRole::Leader },
                ZooKeeperStatus { node: "master-2".into(), role: ZooKeeperRole::Unreachable },
            ],
            masters: vec![
                MasterStatus { node: "master-1".into(), answers: true, recovered: true, leading: true },
                MasterStatus { node: "master-2".into(), answers: false, recovered: false, leading: false },
                MasterStatus { node: "master-3".into(), answers: true, recovered: true, leading: false },
            ],
            agents: vec![agent("agent-1", AgentState::Active), agent("agent-2", AgentState::Gone)],
            unexpected_agents: vec!["agent-9".into()],
            marathon: vec![MarathonStatus { node: "master-1".into(), answers: true, leading: true }],
            ..Status::default()
        };
        let failing = vec![FailingService {
            node: "agent-2".into(),
            service: "mesos-agent.service",
            disk_free_mb: Some(3),
            last_lines: vec!["Failed to start".into(), "ended".into()],
        }];
        let notes = vec!["a remark".to_owned()];
        let health = HealthReport { status, failing, advice: problems, notes, ..HealthReport::default() };
        assert_eq!(
            text(&Report::new(health, None)),
            "cluster    not healthy\n\
             ZooKeeper  master-1 leads, master-2 does not answer\n\
             Mesos      master-1 leading; master-3 ready; master-2 no answer\n\
             Marathon   master-1 leading\n\
             agents     1 of 2 registered (gpu 0 of 1)\n           unexpected: agent-9\n\
             ! ZooKeeper of master-2 does not answer: no route\n\
             ! Marathon of master-2 does not answer: no route\n\
             \x20 next: `mesostack heal` restarts the service, or else replaces the node; `mesostack logs master-2` shows why\n\
             ! agent-2 was marked as gone\n\
             \x20 next: Mesos never accepts this agent again: `mesostack replace agent-2` gives the node a new machine\n\
             ! a remark\n\n\
             last log lines of mesos-agent.service on agent-2:\n  Failed to start\n  ended\n\
             \x20 the disk of agent-2 is almost full: 3 MB free\n"
        );
    }

    #[test]
    fn a_marathon_that_launches_nothing_is_in_the_first_line_and_many_applications_are_counted() {
        let problem = |number| ApplicationProblem {
            kind: mesos::DefinitionKind::App,
            id: format!("/web-{number}"),
            running: 0,
            healthy: 0,
            wanted: 1,
            cause: ApplicationCause::MarathonStopped(None),
        };
        let health =
            HealthReport { status: Status { healthy: true, ..Status::default() }, ..HealthReport::default() };
        let report = Report::new(health, Some(Ok((0..1000).map(problem).collect())));
        let text = text(&report);
        assert!(text.starts_with("cluster    healthy, but Marathon launches nothing\n"), "{text}");
        assert_eq!((text.matches("! application").count(), text.matches("next:").count()), (10, 1));
        assert!(
            text.ends_with("! 990 more lack healthy instances; `mesostack status --json` lists all\n"),
            "{text}"
        );
        let json = serde_json::to_value(&report).unwrap();
        assert_eq!(
            (&json["healthy"], &json["applications"][999]["cause"]),
            (&json!(true), &json!("marathon_stopped"))
        );
    }
}
