//! Complete configuration of a node.

use std::fmt;

use jiff::civil::Date;
use sha2::{Digest, Sha256};

use super::{SecretPart, Unit, ports::IMAGE_DIRECTORY, secret_part::CannotIssue};
use crate::protection::Secrets;

/// A file on a node. `Debug` omits the contents unless every user may read them.
#[derive(Clone, PartialEq, Eq)]
pub struct File {
    /// Absolute path.
    pub path: String,
    /// Permissions, such as `0o644`.
    pub mode: u32,
    /// Owner and group, such as `root:root`.
    pub owner: String,
    pub contents: String,
    /// Services that read the file when they start. They have to restart when it changes.
    pub read_by: Vec<Unit>,
    /// Part of the contents that requires a restart when it changes. `None` means all of them.
    pub restart_relevant: Option<String>,
    /// Part of the contents that is a secret. [`Configuration::with_secrets`] adds it.
    pub secret: Option<SecretPart>,
}

impl File {
    /// Creates a file that every user on the node can read.
    pub(super) fn public(path: impl Into<String>, contents: String, read_by: &[Unit]) -> Self {
        Self {
            path: path.into(),
            mode: 0o644,
            owner: "root:root".to_owned(),
            contents,
            read_by: read_by.to_vec(),
            restart_relevant: None,
            secret: None,
        }
    }

    /// Creates a program of the image.
    pub(super) fn program(name: &str, script: &str) -> Self {
        Self { mode: 0o755, ..Self::public(format!("{IMAGE_DIRECTORY}/{name}"), script.to_owned(), &[]) }
    }

    /// Creates a file with a secret. `owner` can read it, and its group if that is not root's.
    pub(super) fn secret(path: impl Into<String>, owner: &str, secret: SecretPart, read_by: &[Unit]) -> Self {
        let mode = if owner == "root:root" { 0o600 } else { 0o640 };
        let secret = Some(secret);
        Self { mode, owner: owner.to_owned(), secret, ..Self::public(path, String::new(), read_by) }
    }
}

impl fmt::Debug for File {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let private = self.mode & 0o004 == 0 || self.secret.is_some();
        f.debug_struct("File")
            .field("path", &self.path)
            .field("mode", &self.mode)
            .field("owner", &self.owner)
            .field("contents", if private { &"(not shown)" } else { &self.contents })
            .field("read_by", &self.read_by)
            .finish()
    }
}

impl From<&File> for remote::RemoteFile {
    fn from(file: &File) -> Self {
        Self {
            path: file.path.clone(),
            mode: file.mode,
            owner: file.owner.clone(),
            contents: file.contents.clone().into_bytes(),
        }
    }
}

/// Complete configuration of a node: its files, and the services to enable and to disable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Configuration {
    pub files: Vec<File>,
    /// Services to run, in the order of their dependencies.
    pub enable: Vec<Unit>,
    /// Services of other roles, which must not run.
    pub disable: Vec<Unit>,
    /// SHA-256 over all fields above, in lower-case hexadecimal digits. Nodes with equal digests have equal
    /// configurations.
    pub digest: String,
    /// True if the master's empty replica of the registry has to be initialized before the master starts.
    /// This happens once, so the digest does not include it.
    pub initializes_registry: bool,
}

impl Configuration {
    pub(super) fn new(files: Vec<File>, enable: Vec<Unit>, disable: Vec<Unit>) -> Self {
        let mut sum = DigestBuilder::default();
        for file in &files {
            sum.file(file, &file.contents, SecretPart::identity);
        }
        for unit in &enable {
            sum.field("enable");
            sum.field(unit.name());
        }
        for unit in &disable {
            sum.field("disable");
            sum.field(unit.name());
        }
        let digest = sum.finish();
        Self { files, enable, disable, digest, initializes_registry: false }
    }

    /// Returns true if files lack their secrets.
    pub fn needs_secrets(&self) -> bool {
        self.files.iter().any(|file| file.secret.is_some())
    }

    /// Adds the secrets to the files. The digests stay: they describe a secret, and do not depend on it.
    ///
    /// # Errors
    /// Fails if a certificate cannot be issued.
    pub fn with_secrets(mut self, secrets: &Secrets, today: Date) -> Result<Self, CannotIssue> {
        for file in &mut self.files {
            if let Some(secret) = &file.secret {
                secret.add_to(&mut file.contents, secrets, today)?;
            }
        }
        Ok(self)
    }

    /// Returns the configuration without some services. They are stopped, and do not start with the machine.
    #[must_use]
    pub fn without(self, stopped: &[Unit]) -> Self {
        let (stopped, enable): (Vec<_>, Vec<_>) =
            self.enable.into_iter().partition(|unit| stopped.contains(unit));
        let is_read =
            |file: &File| file.read_by.is_empty() || file.read_by.iter().any(|unit| enable.contains(unit));
        let files = self.files.into_iter().filter(is_read).collect();
        Self::new(files, enable, [self.disable, stopped].concat())
    }

    /// Digest over the files of one service, as far as their changes require a restart.
    pub fn restart_digest(&self, unit: Unit) -> String {
        let mut sum = DigestBuilder::default();
        for file in self.files.iter().filter(|file| file.read_by.contains(&unit)) {
            sum.file(
                file,
                file.restart_relevant.as_ref().unwrap_or(&file.contents),
                SecretPart::restart_identity,
            );
        }
        sum.finish()
    }
}

/// Computes a digest over fields. The length precedes each field, so that different lists never produce the
/// same bytes.
#[derive(Default)]
struct DigestBuilder(Sha256);

impl DigestBuilder {
    fn field(&mut self, text: &str) {
        self.0.update((text.len() as u64).to_le_bytes());
        self.0.update(text.as_bytes());
    }

    fn file(&mut self, file: &File, contents: &str, identity: fn(&SecretPart) -> String) {
        self.field("file");
        self.field(&file.path);
        self.field(&format!("{:04o}", file.mode));
        self.field(&file.owner);
        self.field(contents);
        if let Some(secret) = &file.secret {
            self.field(&identity(secret));
        }
        for unit in &file.read_by {
            self.field(unit.name());
        }
    }

    fn finish(self) -> String {
        hex::encode(self.0.finalize())
    }
}
