//! Starts the executor of a task, in a sandbox at the same path as with the real agent.

use std::collections::BTreeMap;
use std::fs::{DirBuilder, File};
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::{DirBuilderExt as _, chown, fchown, symlink};
use std::path::{Path, PathBuf};

use tokio::process::Command;

use crate::executor::{self, Checkpoint, Launch};
use crate::flags::Flags;
use crate::protocol::Assignment;

/// The search path of tasks.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The agent's settings for its tasks.
#[derive(Debug)]
pub(super) struct Launcher {
    work_dir: PathBuf,
    ip: IpAddr,
    switch_user: bool,
    environment: BTreeMap<String, String>,
}

impl Launcher {
    pub(super) fn of(flags: &Flags, work_dir: &Path, ip: IpAddr) -> Result<Self, String> {
        let given = flags.get("executor_environment_variables").unwrap_or("{}");
        // The flag has JSON, or the path of a file with it.
        let file = given.starts_with('/').then(|| std::fs::read_to_string(given).unwrap_or_default());
        let mut environment: BTreeMap<String, String> =
            serde_json::from_str(file.as_deref().unwrap_or(given))
                .map_err(|_| "`executor_environment_variables` must only contain string values")?;
        environment.entry("PATH".to_owned()).or_insert_with(|| PATH.to_owned());
        let work_dir = std::fs::canonicalize(work_dir)
            .map_err(|error| format!("Failed to resolve {}: {error}", work_dir.display()))?;
        Ok(Self { work_dir, ip, switch_user: flags.is("switch_user"), environment })
    }

    /// The directory of the sandboxes of the agent with this id.
    pub(super) fn directory(&self, agent_id: &str) -> PathBuf {
        self.work_dir.join("slaves").join(agent_id)
    }

    /// The directory of the checkpoints of the agent's current id.
    fn meta(&self) -> PathBuf {
        self.work_dir.join("meta/slaves/latest")
    }

    /// Lists the checkpoints of the agent's earlier runs.
    pub(super) fn checkpoints(&self) -> Vec<Checkpoint> {
        let mut found = vec![self.meta()];
        for level in ["frameworks", "executors", "runs"] {
            let entries = found.iter().filter_map(|parent| std::fs::read_dir(parent.join(level)).ok());
            found = entries.flatten().flatten().map(|entry| entry.path()).collect();
        }
        found.into_iter().map(Checkpoint).collect()
    }

    /// Chooses the directories and variables of a task. Returns none if its ids cannot be names of directories.
    pub(super) fn plan(&self, assignment: Assignment) -> Option<(Launch, Checkpoint)> {
        let task = &assignment.task;
        let (framework, container) = (assignment.framework_id.as_str(), task.container());
        let is_name = |part: &str| !part.is_empty() && !part.contains('/') && part != "." && part != "..";
        if ![&task.agent_id, framework, &task.id, container].into_iter().all(is_name) {
            return None;
        }
        let run = format!("frameworks/{framework}/executors/{}/runs/{container}", task.id);
        let sandbox = self.directory(&task.agent_id).join(&run);
        let mut environment = self.environment.clone();
        environment.extend(task.environment.clone());
        environment.insert("MESOS_SANDBOX".to_owned(), sandbox.display().to_string());
        let launch = Launch { assignment, sandbox, owner: None, environment, ip: self.ip };
        Some((launch, Checkpoint(self.meta().join(run))))
    }

    /// Creates checkpoint and sandbox, and starts the executor.
    pub(super) fn start(&self, launch: &mut Launch, checkpoint: &Checkpoint) -> io::Result<()> {
        let user = launch.assignment.task.user.as_ref().unwrap_or(&launch.assignment.user).clone();
        if self.switch_user {
            launch.owner = ids_of(&std::fs::read_to_string("/etc/passwd")?, &user);
        }
        checkpoint.create(launch)?;
        if self.switch_user && launch.owner.is_none() {
            return Err(io::Error::other(format!("No such user '{user}'")));
        }
        let (stdout, stderr) = create_sandbox(launch)?;
        let mut executor = Command::new("/proc/self/exe")
            .arg0(executor::NAME)
            .arg(&checkpoint.0)
            .env_clear()
            .current_dir("/")
            .process_group(0)
            .stdin(checkpoint.lock()?)
            .stdout(stdout)
            .stderr(stderr)
            .spawn()?;
        let kept = checkpoint.keep_executor(executor.id().unwrap_or_default());
        if kept.is_err() {
            // Without its process id the executor could not be ended later.
            executor.start_kill()?;
        }
        tokio::spawn(async move { executor.wait().await });
        kept
    }
}

/// Creates the sandbox, and returns its `stdout` and `stderr`. The task's user gets the directory last, so that it
/// cannot put links in place of them.
fn create_sandbox(launch: &Launch) -> io::Result<(File, File)> {
    let (user, group) = launch.owner.unzip();
    std::fs::create_dir_all(launch.sandbox.parent().unwrap_or(&launch.sandbox))?;
    DirBuilder::new().mode(0o750).create(&launch.sandbox)?;
    symlink(&launch.sandbox, launch.sandbox.with_file_name("latest"))?;
    let output = |name: &str| {
        let file = File::options().create_new(true).append(true).open(launch.sandbox.join(name))?;
        fchown(&file, user, group).map(|()| file)
    };
    let outputs = (output("stdout")?, output("stderr")?);
    chown(&launch.sandbox, user, group)?;
    Ok(outputs)
}

/// Finds the ids of a user and of its group in the text of `/etc/passwd`. A static program has no name service.
fn ids_of(passwd: &str, user: &str) -> Option<(u32, u32)> {
    passwd.lines().find_map(|line| match line.split(':').collect::<Vec<_>>()[..] {
        [name, _, id, group, ..] if name == user => Some((id.parse().ok()?, group.parse().ok()?)),
        _ => None,
    })
}
