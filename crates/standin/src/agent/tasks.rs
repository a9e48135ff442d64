//! The agent's tasks. The agent reports their statuses to the master, whose reply lists the tasks that should run.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::Path;
use std::time::Duration;

use rustix::process::{Signal, kill_process};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::Agent;
use super::launcher::Launcher;
use crate::executor::{Checkpoint, Launch};
use crate::protocol::{Assignment, Authenticated, Report, TASKS};
use crate::task::{State, Status, Statuses};
use crate::{http, master, resources};

/// The time between two readings of the executors' statuses.
const INTERVAL: Duration = Duration::from_millis(250);
/// The pause after a failed report.
const RETRY: Duration = Duration::from_secs(2);
/// The time limit for a report.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The number of ended tasks whose sandboxes are kept.
const MAX_ENDED: usize = 50;
/// The processors and the memory (MB) of an executor.
const EXECUTOR: (f64, f64) = (0.1, 32.0);

/// The tasks of an agent that run or have ended, the oldest first.
#[derive(Debug)]
pub(super) struct Tasks(Vec<Run>);

#[derive(Debug)]
struct Run {
    launch: Launch,
    checkpoint: Checkpoint,
    status: Status,
    /// Set until the master no longer lists the task.
    wanted: bool,
}

impl Tasks {
    /// Finds the tasks of the agent's earlier runs.
    pub(super) fn recover(launcher: &Launcher) -> Self {
        let recovered = launcher.checkpoints().into_iter().filter_map(|checkpoint| {
            let mut run = Run {
                launch: checkpoint.launch().ok()?,
                checkpoint,
                status: Status::default(),
                wanted: true,
            };
            run.read_status();
            Some(run)
        });
        let mut runs: Vec<Run> = recovered.collect();
        runs.sort_by(|one, other| {
            one.launch.assignment.task.since.total_cmp(&other.launch.assignment.task.since)
        });
        Self(runs)
    }

    /// Starts the new tasks, kills those that are not listed, and removes the oldest sandboxes.
    fn update(&mut self, launcher: &Launcher, wanted: Vec<Assignment>) {
        self.keep_only(&wanted);
        for assignment in wanted {
            let id = assignment.task.id.clone();
            if let Some(known) = self.0.iter_mut().find(|run| run.id() == id) {
                known.wanted = true;
                continue;
            }
            let Some((launch, checkpoint)) = launcher.plan(assignment) else {
                tracing::error!("Failed to launch task {id}: its id cannot be the name of a directory");
                continue;
            };
            let mut run = Run { launch, checkpoint, status: Status::default(), wanted: true };
            tracing::info!("Launching task {id}");
            if let Err(error) = launcher.start(&mut run.launch, &run.checkpoint) {
                run.end(State::Failed, format!("Failed to launch container: {error}"));
            }
            self.0.push(run);
        }
        let mut surplus = self.0.iter().filter(|run| run.is_done()).count().saturating_sub(MAX_ENDED);
        self.0.retain(|run| {
            let removed = surplus > 0 && run.is_done();
            if removed {
                surplus -= 1;
                run.remove_directories();
            }
            !removed
        });
    }

    /// Tells the executors of all other tasks to kill them.
    pub(super) fn keep_only(&mut self, wanted: &[Assignment]) {
        for run in &mut self.0 {
            if run.wanted && !wanted.iter().any(|assignment| assignment.task.id == run.id()) {
                run.wanted = false;
                if let Some(Err(error)) = run.checkpoint.executor().map(|pid| kill_process(pid, Signal::TERM))
                {
                    tracing::warn!("Failed to kill task {}: {error}", run.id());
                }
            }
        }
    }

    /// Reads the statuses. Returns those for the master: an end is reported as long as the master lists the task.
    pub(super) fn statuses(&mut self) -> Statuses {
        self.0.iter_mut().filter(|run| !run.status.state.is_terminal()).for_each(Run::read_status);
        let reported = self.0.iter().filter(|run| !run.is_done());
        reported.map(|run| (run.id().to_owned(), run.status.clone())).collect()
    }

    /// Returns true if the path is in a sandbox.
    pub(super) fn contains(&self, path: &Path) -> bool {
        self.0.iter().any(|run| path.starts_with(&run.launch.sandbox))
    }

    fn running(&self) -> impl Iterator<Item = &Run> {
        self.0.iter().filter(|run| run.status.state == State::Running)
    }

    pub(super) fn count(&self) -> usize {
        self.running().count()
    }

    /// The frameworks with their executors, in the format of `/state`.
    pub(super) fn frameworks(&self) -> Vec<Value> {
        let mut frameworks: BTreeMap<&str, (&Assignment, Vec<Value>, Vec<Value>)> = BTreeMap::new();
        for run in &self.0 {
            let of = &run.launch.assignment;
            let (_, executors, completed) =
                frameworks.entry(&of.framework_id).or_insert_with(|| (of, Vec::new(), Vec::new()));
            let list = if run.status.state.is_terminal() { completed } else { executors };
            list.push(run.executor());
        }
        frameworks
            .into_values()
            .map(|(of, executors, completed)| {
                json!({
                    "id": of.framework_id, "name": of.framework, "user": of.user, "checkpoint": true,
                    "roles": [of.task.role()], "executors": executors, "completed_executors": completed,
                })
            })
            .collect()
    }

    /// The containers in the format of `/monitor/statistics` and `/containers`. Their usage is not measured.
    pub(super) fn statistics(&self) -> Vec<Value> {
        self.running()
            .map(|run| {
                let Assignment { task, framework_id, .. } = &run.launch.assignment;
                let (cpus, mem) = (task.cpus + EXECUTOR.0, (task.mem + EXECUTOR.1) * f64::from(1 << 20));
                json!({
                    "executor_id": task.id, "executor_name": run.name(), "source": task.id,
                    "framework_id": framework_id, "container_id": task.container(),
                    "statistics": {
                        "cpus_soft_limit": cpus, "mem_limit_bytes": mem, "mem_soft_limit_bytes": mem,
                        "timestamp": master::now(),
                    },
                })
            })
            .collect()
    }
}

impl Run {
    fn id(&self) -> &str {
        &self.launch.assignment.task.id
    }

    fn is_done(&self) -> bool {
        !self.wanted && self.status.state.is_terminal()
    }

    fn read_status(&mut self) {
        // The lock is checked first, because an executor writes its last status before it ends.
        let runs = self.checkpoint.executor_runs();
        if let Some(status) = self.checkpoint.status() {
            self.status = status;
        }
        if self.status.state.is_terminal() {
            tracing::info!("Task {} is {}: {}", self.id(), self.status.state.name(), self.status.message);
        } else if !runs {
            self.end(
                if self.wanted { State::Failed } else { State::Killed },
                "Executor terminated".to_owned(),
            );
        }
    }

    /// Records the end of a task that has no executor.
    fn end(&mut self, state: State, message: String) {
        tracing::warn!("Task {} is {}: {message}", self.id(), state.name());
        self.status = Status { state, message, since: master::now(), health: Vec::new() };
        self.checkpoint.keep_status(&self.status);
    }

    /// Removes the two directories `executors/ID`.
    fn remove_directories(&self) {
        for directory in [&self.launch.sandbox, &self.checkpoint.0] {
            let executor = directory.ancestors().nth(2).filter(|executor| executor.exists());
            if let Some(Err(error)) = executor.map(std::fs::remove_dir_all) {
                tracing::warn!("Failed to remove {}: {error}", directory.display());
            }
        }
    }

    fn name(&self) -> String {
        format!("Command Executor (Task: {}) (Command: {})", self.id(), self.launch.assignment.task.command)
    }

    fn executor(&self) -> Value {
        let Assignment { task, framework_id, .. } = &self.launch.assignment;
        let shown = json!([task.shown(framework_id, &self.status)]);
        let (tasks, completed) =
            if self.status.state.is_terminal() { (json!([]), shown) } else { (shown, json!([])) };
        json!({
            "id": task.id, "name": self.name(), "source": task.id, "container": task.container(),
            "directory": self.launch.sandbox, "role": task.role(),
            "resources": resources::scalars(task.cpus + EXECUTOR.0, task.mem + EXECUTOR.1),
            "tasks": tasks, "queued_tasks": [], "completed_tasks": completed,
        })
    }
}

/// Reports the statuses after each change, registration and ping, and applies the master's reply. The reports follow
/// one another, so an older list of tasks never replaces a newer one.
pub(super) async fn follow_master(agent: &Agent) -> Infallible {
    let mut reported = None;
    loop {
        tokio::select! {
            () = sleep(INTERVAL) => {}
            () = agent.report.notified() => reported = None,
        }
        let statuses = agent.tasks().statuses();
        let master = agent.registered.borrow().clone();
        let id = agent.identity().id().map(str::to_owned);
        let (Some(master), Some(id)) = (master, id) else { continue };
        if reported.as_ref() == Some(&statuses) {
            continue;
        }
        let report = Authenticated { credential: agent.credential.clone(), message: Report { id, statuses } };
        match http::post::<Option<Vec<Assignment>>>(master.socket, TASKS, &report, TIMEOUT).await {
            Ok(wanted) => {
                reported = Some(report.message.statuses);
                if let Some(wanted) = wanted {
                    agent.tasks().update(&agent.launcher, wanted);
                }
            }
            Err(failure) => {
                tracing::warn!("Failed to report the tasks: {failure}; trying again");
                sleep(RETRY).await;
            }
        }
    }
}
