//! Access to build machines as a small trait, so that tests can run a build without any machine.

use std::{fmt::Debug, path::Path};

use async_trait::async_trait;
use mesostack_config::deadline_factor;
use remote::{Command, Identity, OutputStream, RemoteFile, Session, Target, Wait, wait_until_reachable};
use tokio::time::Instant;

use crate::recipe::File;

/// Error of the connection to a machine or of an operation on it.
pub type Failure = Box<dyn std::error::Error + Send + Sync>;

/// Callback for a script's output, called once per line.
pub type OnLine<'a> = dyn FnMut(&str) + Send + 'a;

/// Opens connections to machines.
#[async_trait]
pub trait MachineAccess: Send + Sync + Debug {
    /// Waits until the machine answers, and logs in. Fails if the host key is not the expected one.
    async fn reach(
        &self,
        target: &Target,
        identity: &Identity,
        deadline: Instant,
    ) -> Result<Box<dyn Shell>, Failure>;

    /// Returns true if only machines that run can be reached, so that a simulated zone builds no image. Only such
    /// machines download packages, so only then is their source checked.
    fn needs_real_machines(&self) -> bool {
        false
    }
}

/// A machine that is logged in to.
#[async_trait]
pub trait Shell: Send + Sync {
    /// Writes files as root.
    async fn deliver(&self, files: &[File], deadline: Instant) -> Result<(), Failure>;

    /// Copies a large file into an existing folder of the machine, as root.
    async fn upload(&self, _from: &Path, _to: &str, _deadline: Instant) -> Result<(), Failure> {
        Err("this access to machines cannot upload a folder of packages".into())
    }

    /// Copies a large file from the machine, as root.
    async fn download(&self, _from: &str, _to: &Path, _deadline: Instant) -> Result<(), Failure> {
        Err("this access to machines cannot download a folder of packages".into())
    }

    /// Runs a script as root. `on_line` is called with each line of its output.
    async fn run(
        &self,
        script: &str,
        deadline: Instant,
        on_line: &mut OnLine<'_>,
    ) -> Result<ScriptOutcome, Failure>;
}

/// Result of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScriptOutcome {
    /// True if the exit status was 0.
    pub success: bool,
    /// Exit status as text, such as `exit status 1`.
    pub status: String,
    /// Complete standard output.
    pub stdout: String,
    /// Last lines of output, for error messages.
    pub last_lines: String,
}

/// Access over SSH.
#[derive(Clone, Copy, Debug, Default)]
pub struct Ssh;

#[async_trait]
impl MachineAccess for Ssh {
    async fn reach(
        &self,
        target: &Target,
        identity: &Identity,
        deadline: Instant,
    ) -> Result<Box<dyn Shell>, Failure> {
        Ok(Box::new(
            wait_until_reachable(
                target,
                identity,
                Wait::for_started_machine(deadline).lengthened(deadline_factor()),
            )
            .await?,
        ))
    }

    fn needs_real_machines(&self) -> bool {
        true
    }
}

#[async_trait]
impl Shell for Session {
    async fn upload(&self, from: &Path, to: &str, deadline: Instant) -> Result<(), Failure> {
        Ok(Session::upload(self, from, to, deadline).await?)
    }

    async fn download(&self, from: &str, to: &Path, deadline: Instant) -> Result<(), Failure> {
        Ok(Session::download(self, from, to, deadline).await?)
    }

    async fn deliver(&self, files: &[File], deadline: Instant) -> Result<(), Failure> {
        let files: Vec<RemoteFile> = files
            .iter()
            .map(|file| RemoteFile {
                path: file.path.clone(),
                mode: file.mode,
                owner: "root:root".to_owned(),
                contents: file.contents.to_vec(),
            })
            .collect();
        Ok(Session::deliver(self, &files, deadline).await?)
    }

    async fn run(
        &self,
        script: &str,
        deadline: Instant,
        on_line: &mut OnLine<'_>,
    ) -> Result<ScriptOutcome, Failure> {
        let command = Command::new(script).as_root();
        let output = Session::run(self, &command, deadline, |stream: OutputStream, line: &str| {
            // The manifest is one long line of standard output. Users see the other lines.
            if stream == OutputStream::Stderr || !line.starts_with('{') {
                on_line(line);
            }
        })
        .await?;
        Ok(ScriptOutcome {
            success: output.status.success(),
            status: output.status.to_string(),
            stdout: output.stdout_text(),
            last_lines: output.last_lines(),
        })
    }
}
