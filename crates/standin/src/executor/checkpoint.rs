//! The files through which an agent and an executor communicate, so that each can outlive the other. They are in the
//! task's directory below `work_dir/meta`, where the real agent also keeps `pids/forked.pid`.

use std::collections::BTreeMap;
use std::fs::{DirBuilder, File};
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, flock};
use rustix::process::Pid;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::protocol::Assignment;
use crate::task::Status;

const LAUNCH: &str = "launch.json";
const STATUS: &str = "status.json";
const LOCK: &str = "executor.lock";
const PID: &str = "pids/forked.pid";

/// A task with the agent's settings for it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Launch {
    pub(crate) assignment: Assignment,
    pub(crate) sandbox: PathBuf,
    /// The ids of the user and of the group; none for those of the agent.
    pub(crate) owner: Option<(u32, u32)>,
    /// All variables of the task.
    pub(crate) environment: BTreeMap<String, String>,
    /// The agent's address.
    pub(crate) ip: IpAddr,
}

/// The directory with the files of a task.
#[derive(Debug, Clone)]
pub(crate) struct Checkpoint(pub(crate) PathBuf);

impl Checkpoint {
    /// Creates the directory. Other users cannot read it, because variables may hold passwords.
    pub(crate) fn create(&self, launch: &Launch) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(self.0.join("pids"))?;
        write(&self.0.join(LAUNCH), launch)
    }

    pub(crate) fn launch(&self) -> io::Result<Launch> {
        read(&self.0.join(LAUNCH))
    }

    pub(crate) fn status(&self) -> Option<Status> {
        read(&self.0.join(STATUS)).ok()
    }

    /// Saves the status. A failure is only logged, so that a full disk does not end the task.
    pub(crate) fn keep_status(&self, status: &Status) {
        if let Err(error) = write(&self.0.join(STATUS), status) {
            tracing::warn!("Failed to save the task's status in {}: {error}", self.0.display());
        }
    }

    /// Takes the lock that the executor holds as long as it runs. Unlike a process id, it is not given to another
    /// process after a reboot.
    pub(crate) fn lock(&self) -> io::Result<File> {
        let file = File::create(self.0.join(LOCK))?;
        flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(file)
    }

    pub(crate) fn executor_runs(&self) -> bool {
        File::open(self.0.join(LOCK))
            .is_ok_and(|file| flock(&file, FlockOperation::NonBlockingLockShared).is_err())
    }

    pub(crate) fn keep_executor(&self, pid: u32) -> io::Result<()> {
        std::fs::write(self.0.join(PID), pid.to_string())
    }

    /// The process id of the executor, if it runs.
    pub(crate) fn executor(&self) -> Option<Pid> {
        let pid = std::fs::read_to_string(self.0.join(PID)).ok()?.parse().ok()?;
        Pid::from_raw(pid).filter(|_| self.executor_runs())
    }
}

fn read<T: DeserializeOwned>(path: &Path) -> io::Result<T> {
    Ok(serde_json::from_slice(&std::fs::read(path)?)?)
}

fn write(path: &Path, value: &impl Serialize) -> io::Result<()> {
    let new = path.with_extension("new");
    std::fs::write(&new, serde_json::to_vec(value)?)?;
    std::fs::rename(new, path)
}
