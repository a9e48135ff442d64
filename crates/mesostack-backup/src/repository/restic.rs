//! The program restic on this computer.

use std::{ffi::OsStr, io::Write, process::Stdio, time::Duration};

use jiff::Timestamp;
use mesostack_config::{Store, lengthened};
use mesostack_node::{one_line, repository::OpenFolder};
use secrecy::ExposeSecret;
use serde::Deserialize;
use tempfile::NamedTempFile;
use tokio::{process::Command, time::timeout};

use super::Refusal;

/// Time limit for the first, short list. restic repeats a request to a store that is away for up to a quarter of an hour.
const LIST_TIMEOUT: Duration = Duration::from_mins(2);

#[derive(Clone, Copy, Debug)]
pub(super) struct Restic<'a> {
    pub(super) store: &'a Store,
    pub(super) folder: &'a OpenFolder,
}

#[derive(Clone, Debug, Deserialize)]
pub(super) struct Snapshot {
    pub(super) id: String,
    /// The time at which restic has begun to read the files.
    pub(super) time: Timestamp,
    #[serde(default)]
    pub(super) tags: Vec<String>,
}

impl Snapshot {
    /// Lists the values of the tags `NAME=VALUE` with this name.
    pub(super) fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.tags.iter().filter_map(move |tag| tag.strip_prefix(name)?.strip_prefix('='))
    }

    pub(super) fn tag<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.values(name).next()
    }
}

impl Restic<'_> {
    /// Lists a folder with few snapshots, which shows whether the store answers.
    pub(super) async fn few_snapshots(self) -> Result<Vec<Snapshot>, Refusal> {
        let listing = timeout(lengthened(LIST_TIMEOUT), self.snapshots());
        listing.await.map_err(|_| self.failed("the store does not answer"))?
    }

    pub(super) async fn snapshots(self) -> Result<Vec<Snapshot>, Refusal> {
        let listed = self.output(&["snapshots", "--json"]).await?;
        let parsed = serde_json::from_slice::<Option<_>>(&listed);
        Ok(parsed.map_err(|error| self.failed(&error.to_string()))?.unwrap_or_default())
    }

    /// Runs a command that only reads. The command ends when its future is dropped.
    pub(super) async fn output(self, arguments: &[impl AsRef<OsStr>]) -> Result<Vec<u8>, Refusal> {
        let mut command = Command::new("restic");
        // The user's own repository has nothing to do with this one.
        for (name, _) in std::env::vars_os() {
            if ["RESTIC_", "AWS_"].iter().any(|start| name.as_encoded_bytes().starts_with(start.as_bytes())) {
                command.env_remove(name);
            }
        }
        let mut files = Vec::new();
        for (variable, contents) in &self.store.files {
            let file = private_file(contents).map_err(|error| self.failed(&error.to_string()))?;
            command.env(variable, file.path());
            files.push(file);
        }
        command.envs(&self.store.environment);
        command.env("RESTIC_REPOSITORY", self.url()).env("RESTIC_PASSWORD", self.folder.key.expose_secret());
        command.args(["--no-lock", "--no-cache"]).args(&self.store.options).args(arguments);
        let output =
            command.stdin(Stdio::null()).kill_on_drop(true).output().await.map_err(Refusal::NoRestic)?;
        if output.status.success() {
            return Ok(output.stdout);
        }
        let errors = String::from_utf8_lossy(&output.stderr);
        if says_absent(&errors) {
            return Err(Refusal::Empty { url: self.store.url.clone() });
        }
        Err(self.failed(&Vec::from_iter(errors.lines().take(2)).join("; ")))
    }

    fn url(self) -> String {
        format!("{}/{}", self.store.url, self.folder.folder)
    }

    fn failed(self, reason: &str) -> Refusal {
        Refusal::Store { url: one_line(&self.url()), reason: one_line(reason) }
    }
}

/// Returns true if restic's messages say that the folder has no repository. S3 also says that a wrong login "does not exist".
pub(super) fn says_absent(errors: &str) -> bool {
    let absent = ["key does not exist", "bucket does not exist", "file does not exist", "no such file"];
    let mut of_config = errors.lines().filter(|line| line.contains("unable to open config file"));
    of_config.any(|line| absent.iter().any(|words| line.contains(words)))
}

/// Writes a file that only its owner can read, and that ends with the value.
fn private_file(contents: &str) -> std::io::Result<NamedTempFile> {
    let mut file = NamedTempFile::new()?;
    file.write_all(contents.as_bytes())?;
    Ok(file)
}
