//! A command of a task, which runs as a process group in the sandbox.

use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::Launch;

/// A process group. All its processes are killed on drop.
#[derive(Debug)]
pub(super) struct Group {
    leader: Child,
    id: Option<Pid>,
}

impl Group {
    pub(super) fn shell(launch: &Launch, command: &str) -> io::Result<Self> {
        Self::start(launch, "/bin/sh", &["-c".to_owned(), command.to_owned()])
    }

    /// Starts a program with the task's user and variables. It writes to the executor's outputs.
    pub(super) fn start(launch: &Launch, program: &str, arguments: &[String]) -> io::Result<Self> {
        let mut command = Command::new(program);
        command.args(arguments).env_clear().envs(&launch.environment);
        command.current_dir(&launch.sandbox).stdin(Stdio::null()).process_group(0);
        if let Some((user, group)) = launch.owner {
            command.uid(user).gid(group);
        }
        let leader = command.spawn()?;
        let id = leader.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?));
        Ok(Self { leader, id })
    }

    /// Waits for the first process. Returns whether it succeeded, and a text about its end.
    pub(super) async fn ended(&mut self) -> (bool, String) {
        match self.leader.wait().await {
            Ok(status) => (status.success(), describe(status)),
            Err(error) => (false, format!("Failed to get exit status for Command: {error}")),
        }
    }

    /// Sends SIGTERM, and SIGKILL if the first process still runs after `grace`. Returns a text about its end.
    pub(super) async fn terminate(&mut self, grace: Duration) -> String {
        self.signal(Signal::TERM);
        if timeout(grace, self.ended()).await.is_err() {
            self.signal(Signal::KILL);
        }
        self.ended().await.1
    }

    fn signal(&self, signal: Signal) {
        if let Some(id) = self.id {
            // It fails if the group has no process left.
            let _ = kill_process_group(id, signal);
        }
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
    }
}

/// Describes the end of a command in the words of Mesos.
fn describe(status: ExitStatus) -> String {
    match status.signal() {
        None => format!("Command exited with status {}", status.code().unwrap_or_default()),
        Some(9) => "Command terminated with signal Killed".to_owned(),
        Some(15) => "Command terminated with signal Terminated".to_owned(),
        Some(other) => format!("Command terminated with signal {other}"),
    }
}
