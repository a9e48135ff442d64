//! The text of `mesostack status`.

use std::fmt::Write;

use mesostack_config::Routine;
use mesostack_messages::time_text;
use mesostack_node::{
    AgentState, ApplicationProblem, FailingService, RoutineTimes, Status, Unit, ZooKeeperRole,
};
use mesostack_operations::strict::Verdict;

use super::{Report, usage};
use crate::cli::{
    cluster::health::HealthReport,
    terminal::{advice::advice_text, agent_groups::ready_in_groups},
};

/// Free space in MiB below which a disk counts as full.
const LOW_DISK_MB: u64 = 100;
/// Largest number of applications in the text.
const MAX_APPLICATIONS: usize = 10;
/// Largest number of reasons of `--strict` in the text.
const MAX_REASONS: usize = 10;

/// Formats the status: a line for each service, then problems with their next steps, then log lines of failing services.
pub(super) fn text(report: &Report) -> String {
    let HealthReport { status, failing, advice, notes, .. } = &report.health;
    if status.is_stopped() {
        return format!("cluster    stopped\n{}", advice_text(advice));
    }
    let applications = report.applications.as_deref().unwrap_or_default();
    let mut text = services_text(status, applications);
    for verdict in &report.scaling {
        let _ = writeln!(text, "scaling    {verdict}");
    }
    text.push_str(&usage::resources_text(&report.usage));
    text.extend(report.health.last_times.as_ref().map(routines_text));
    text.extend(
        report
            .health
            .repository
            .as_ref()
            .map(|copies| super::repository_text(copies, jiff::Timestamp::now())),
    );
    text.push_str(&advice_text(&status.causes(advice)));
    for note in notes {
        let _ = writeln!(text, "! {note}");
    }
    text.push_str(&applications_text(applications));
    text.push_str(&usage::frameworks_text(&report.usage));
    text + &logs_text(status, failing)
}

/// Formats a line for the cluster, and a line for each service.
fn services_text(status: &Status, applications: &[ApplicationProblem]) -> String {
    let mut text = String::new();
    let zookeeper: Vec<_> =
        status.zookeeper.iter().map(|server| format!("{} {}", server.node, role(server.role))).collect();
    let masters = status.masters.iter().map(|master| ServiceInstance {
        node: &master.node,
        answers: master.answers,
        leading: master.leading,
    });
    let marathon = status.marathon.iter().map(|instance| ServiceInstance {
        node: &instance.node,
        answers: instance.answers,
        leading: instance.leading,
    });
    let registered = status.agents.iter().filter(|agent| agent.registered && agent.active).count();
    let health = match (status.healthy, applications.iter().any(ApplicationProblem::is_marathon_stopped)) {
        (true, false) => "healthy",
        (true, true) => "healthy, but Marathon launches nothing",
        (false, _) => "not healthy",
    };
    let _ = writeln!(text, "cluster    {health}");
    let _ = writeln!(text, "ZooKeeper  {}", zookeeper.join(", "));
    let _ = writeln!(text, "Mesos      {}", leadership(masters));
    let _ = writeln!(text, "Marathon   {}", leadership(marathon));
    let agents = match status.agents.iter().any(|agent| agent.state == AgentState::Unknown) {
        true => "unknown".to_owned(),
        false => {
            format!("{registered} of {} registered{}", status.agents.len(), ready_in_groups(&status.agents))
        }
    };
    let _ = writeln!(text, "agents     {agents}");
    if !status.unexpected_agents.is_empty() {
        let _ = writeln!(text, "           unexpected: {}", status.unexpected_agents.join(", "));
    }
    text
}

/// Formats a line for the last backup, and a line for the watcher.
fn routines_text(times: &RoutineTimes) -> String {
    let last = |routine, what: &str| {
        times
            .get(&routine)
            .map_or("none recorded".to_owned(), |time| format!("{what} at {}", time_text(*time)))
    };
    let backup = last(Routine::Backup, "last finished");
    let watcher = last(Routine::Watcher, "last looked");
    format!("backup     {backup}\nwatcher    {watcher}\n")
}

/// Formats the last log lines of failing services.
fn logs_text(status: &Status, failing: &[FailingService]) -> String {
    let mut text = String::new();
    // Without a majority, only the log of a ZooKeeper that has failed can show a cause.
    let has_failed = |node: &str| {
        status.zookeeper.iter().any(|one| one.node == node && one.role != ZooKeeperRole::NotServing)
    };
    let failing = failing.iter().filter(|one| {
        !status.lacks_majority() || one.service == Unit::ZooKeeper.name() && has_failed(&one.node)
    });
    for FailingService { node, service, disk_free_mb, last_lines } in failing {
        let lines = if last_lines.is_empty() { "nothing".to_owned() } else { last_lines.join("\n  ") };
        let _ = writeln!(text, "\nlast log lines of {service} on {node}:\n  {lines}");
        if let Some(free) = disk_free_mb.filter(|free| *free < LOW_DISK_MB) {
            let _ = writeln!(text, "  the disk of {node} is almost full: {free} MB free");
        }
    }
    text
}

/// Formats the verdict of `--strict` with its first reasons.
pub(super) fn strict_text(verdict: &Verdict) -> String {
    let mut text = format!("\nstrict     {}\n", if verdict.passed { "passed" } else { "failed" });
    for reason in verdict.reasons.iter().take(MAX_REASONS) {
        let _ = writeln!(text, "  - {}", reason.message);
    }
    if verdict.reasons.len() > MAX_REASONS {
        let _ = writeln!(text, "  - {} more; --json lists all", verdict.reasons.len() - MAX_REASONS);
    }
    text
}

/// Lists the first applications that lack healthy instances. Neighbours with the same next step share it.
fn applications_text(problems: &[ApplicationProblem]) -> String {
    let (shown, others) = problems.split_at(problems.len().min(MAX_APPLICATIONS));
    let mut text = String::new();
    for same in shown.chunk_by(|one, other| one.next_step() == other.next_step()) {
        for problem in same {
            let _ = writeln!(text, "! {problem}");
        }
        let _ = writeln!(text, "  next: {}", same[0].next_step());
    }
    if !others.is_empty() {
        let _ = writeln!(
            text,
            "! {} more lack healthy instances; `mesostack status --json` lists all",
            others.len()
        );
    }
    text
}

fn role(role: ZooKeeperRole) -> &'static str {
    match role {
        ZooKeeperRole::Leader => "leads",
        ZooKeeperRole::Follower => "follows",
        ZooKeeperRole::Standalone => "is standalone",
        ZooKeeperRole::Observer => "observes",
        ZooKeeperRole::NotServing => "has no quorum",
        ZooKeeperRole::Down => "does not run",
        _ => "does not answer",
    }
}

/// The Mesos master or Marathon on one node.
struct ServiceInstance<'a> {
    node: &'a str,
    answers: bool,
    leading: bool,
}

/// Lists instances of a service by state: leading, ready, no answer.
fn leadership<'a>(instances: impl Iterator<Item = ServiceInstance<'a>>) -> String {
    let mut leads = Vec::new();
    let mut ready = Vec::new();
    let mut silent = Vec::new();
    for ServiceInstance { node, answers, leading } in instances {
        match (answers, leading) {
            (_, true) => leads.push(node),
            (true, false) => ready.push(node),
            (false, false) => silent.push(node),
        }
    }
    [(leads, "leading"), (ready, "ready"), (silent, "no answer")]
        .into_iter()
        .filter(|(nodes, _)| !nodes.is_empty())
        .map(|(nodes, state)| format!("{} {state}", nodes.join(", ")))
        .collect::<Vec<_>>()
        .join("; ")
}
