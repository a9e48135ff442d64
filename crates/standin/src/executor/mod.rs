//! The stand-in for mesos-executor: a process that runs one task and its health checks. It outlives the agent that
//! started it. It kills the task on SIGTERM, and when the agent's id is removed or replaced.

mod checkpoint;
mod health;
mod process;

use std::cell::RefCell;
use std::future::pending;
use std::io;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

pub(crate) use self::checkpoint::{Checkpoint, Launch};

use self::process::Group;
use crate::exit::Exit;
use crate::task::{Health, State, Status};
use crate::{log, master};

/// The name with which the agent calls the program.
pub(crate) const NAME: &str = "mesos-executor";

/// Runs the task of the checkpoint in the first argument.
pub(crate) fn main(arguments: &[String]) -> Exit {
    log::start("INFO");
    let [directory] = arguments else {
        return Exit::failed(1, "Only the stand-in for mesos-agent starts this executor");
    };
    let checkpoint = Checkpoint(directory.into());
    let status = RefCell::new(Status::default());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let (state, message) = runtime
        .and_then(|runtime| runtime.block_on(run(&checkpoint, &status)))
        .unwrap_or_else(|error| (State::Failed, format!("Failed to launch the command: {error}")));
    tracing::info!("{message}");
    checkpoint.keep_status(&Status { state, message, since: master::now(), ..status.into_inner() });
    Exit::Success { text: String::new() }
}

/// Runs the task until it ends. Returns its last state and the cause.
async fn run(checkpoint: &Checkpoint, status: &RefCell<Status>) -> io::Result<(State, String)> {
    let mut terminated = signal(SignalKind::terminate())?;
    let launch = checkpoint.launch()?;
    let task = &launch.assignment.task;
    for url in &task.downloads {
        let arguments = ["-fsSO", "--noproxy", "*", "--max-time", "60", url].map(str::to_owned);
        let (succeeded, _) = Group::start(&launch, "curl", &arguments)?.ended().await;
        if !succeeded {
            return Ok((State::Failed, format!("Failed to launch container: Failed to fetch {url}")));
        }
    }
    let mut group = match task.arguments.split_first() {
        Some((program, arguments)) => Group::start(&launch, program, arguments)?,
        None => Group::shell(&launch, &task.command)?,
    };
    tracing::info!("Started task {}", task.id);
    let health = vec![Health::default(); task.checks.len()];
    status.replace(Status { state: State::Running, since: master::now(), health, ..Status::default() });
    checkpoint.keep_status(&status.borrow());
    let by_marathon = tokio::select! {
        (succeeded, message) = group.ended() => {
            return Ok((if succeeded { State::Finished } else { State::Failed }, message));
        }
        cause = unhealthy(&launch, checkpoint, status) => cause,
        _ = terminated.recv() => None,
        () = removed(checkpoint) => None,
    };
    let message = group.terminate(Duration::from_secs(task.kill_grace.into())).await;
    Ok(match by_marathon {
        Some(cause) => {
            (State::KilledByMarathon, format!("Task was killed since health check failed. Reason: {cause}"))
        }
        None => (State::Killed, message),
    })
}

/// Runs the checks until one has failed too often. Returns the cause if it is a check of Marathon.
async fn unhealthy(launch: &Launch, checkpoint: &Checkpoint, status: &RefCell<Status>) -> Option<String> {
    let checks = launch.assignment.task.checks.iter().enumerate().map(|(index, check)| async move {
        let report = |health: &Health| {
            status.borrow_mut().health[index] = health.clone();
            checkpoint.keep_status(&status.borrow());
        };
        let ended = health::monitor(launch, check, report).await;
        (!check.of_mesos).then_some(ended)
    });
    match checks.collect::<FuturesUnordered<_>>().next().await {
        Some(cause) => cause,
        None => pending().await,
    }
}

/// Waits until the checkpoint is gone. Its path leads through the link to the agent's id.
async fn removed(checkpoint: &Checkpoint) {
    while checkpoint.0.exists() {
        sleep(Duration::from_secs(1)).await;
    }
}
