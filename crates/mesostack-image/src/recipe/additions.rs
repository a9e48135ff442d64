//! The additions of users to an image, with all files already read: packages, files and scripts.
//!
//! The order is that of cloud-init: files, packages, scripts. So a file can add a package source or a package's configuration,
//! and a script finds everything in place. All of it happens after the installation of Mesos, and before the image is checked.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use mesostack_cluster::Obstacle;
use mesostack_config::{self as config, AddedPackage};
use sha2::{Digest, Sha256};

use super::{BUILD_DIRECTORY, File, Step, packages::file_name, quote, script, sources::install};
use crate::error::{Error, Result};

/// Largest file. All files of a recipe are in memory while they are copied.
const LARGEST_FILE: u64 = 100 << 20;
/// Files below this folder are certificates of authorities, which a program has to collect.
const CERTIFICATES: &str = "/usr/local/share/ca-certificates/";
pub(super) const OWN_SCRIPTS_KIND: &str = "run_own_scripts";

/// The additions of an image, with their files read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Additions {
    /// Words for apt-get: names of packages, and paths on the build machine.
    packages: Vec<String>,
    /// Files on the build machine.
    uploads: Vec<File>,
    files: Vec<StagedFile>,
    scripts: Vec<StagedScript>,
    environment: BTreeMap<String, String>,
    /// SHA-256 of each file by its path in the image, and of each script and package by its name.
    pub(super) digests: BTreeMap<String, String>,
    /// True if packages have to be copied.
    pub(super) has_local_packages: bool,
}

/// A file for the image.
#[derive(Clone, Debug, PartialEq, Eq)]
struct StagedFile {
    /// Path on the build machine.
    staged: String,
    /// Path in the image.
    path: String,
    mode: u32,
}

impl StagedFile {
    /// Returns the line of a script that copies the file into the image.
    fn copy_command(&self) -> String {
        let mode = self.mode;
        let staged = quote(&self.staged);
        let path = quote(&self.path);
        format!("install -D -m {mode:04o} -o root -g root -- {staged} {path}\n")
    }
}

/// A script that the build runs.
#[derive(Clone, Debug, PartialEq, Eq)]
struct StagedScript {
    name: String,
    /// Path on the build machine.
    staged: String,
}

impl Additions {
    /// Reads and checks all files.
    ///
    /// # Errors
    /// [`Error::Obstacles`] with every file that is missing, too large or not a script.
    pub fn load(additions: &config::Additions) -> Result<Self> {
        let mut obstacles = Vec::new();
        let mut loaded = Self { environment: additions.environment.clone(), ..Self::default() };
        for package in &additions.install {
            match package {
                AddedPackage::Name(name) => loaded.packages.push(name.clone()),
                AddedPackage::File(path) => {
                    match read(path, "image.install").and_then(|bytes| check_package(path, bytes)) {
                        Ok(contents) => loaded.add_package(path, contents),
                        Err(obstacle) => obstacles.push(obstacle.into()),
                    }
                }
            }
        }
        for file in &additions.files {
            match read(&file.source, "image.files") {
                Ok(contents) => {
                    loaded.record(&file.path, &contents);
                    let staged = loaded.upload("file", &file.source, 0o600, contents);
                    loaded.files.push(StagedFile { staged, path: file.path.clone(), mode: file.mode });
                }
                Err(obstacle) => obstacles.push(obstacle.into()),
            }
        }
        for script in &additions.scripts {
            match read(script, "image.scripts").and_then(|bytes| as_script(script, &bytes)) {
                Ok(contents) => {
                    let name = file_name(script);
                    loaded.record(&name, &contents);
                    let staged = loaded.upload("script", script, 0o700, contents);
                    loaded.scripts.push(StagedScript { name, staged });
                }
                Err(obstacle) => obstacles.push(obstacle.into()),
            }
        }
        if obstacles.is_empty() { Ok(loaded) } else { Err(Error::Obstacles { obstacles }) }
    }

    fn add_package(&mut self, path: &Path, contents: Vec<u8>) {
        self.record(&file_name(path), &contents);
        let staged = self.upload("package", path, 0o644, contents);
        self.packages.push(staged);
        self.has_local_packages = true;
    }

    /// Adds the digest of a file. Files of the same name get a number.
    fn record(&mut self, name: &str, contents: &[u8]) {
        let numbered = (2..).map(|number| format!("{name} ({number})"));
        let mut names = std::iter::once(name.to_owned()).chain(numbered);
        let free = names.find(|name| !self.digests.contains_key(name)).unwrap_or_default();
        self.digests.insert(free, hex::encode(Sha256::digest(contents)));
    }

    /// Adds a file for the build machine, and returns its path there. The number keeps files of the same name apart.
    fn upload(&mut self, kind: &str, source: &Path, mode: u32, contents: Vec<u8>) -> String {
        let path = format!("{BUILD_DIRECTORY}/{kind}-{}/{}", self.uploads.len(), file_name(source));
        self.uploads.push(File { path: path.clone(), mode, contents: contents.into() });
        path
    }

    pub(super) fn uploads(&self) -> &[File] {
        &self.uploads
    }

    /// Returns the steps for the additions; none if there are no additions.
    pub(super) fn steps(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        if !self.files.is_empty() {
            let copy: String = self.files.iter().map(StagedFile::copy_command).collect();
            let script = script(&[], &[&copy]);
            steps.push(Step { name: "copy your files", kind: "copy_own_files", script });
        }
        if !self.packages.is_empty() {
            // One of the files can be a package source.
            let adds_source = self.files.iter().any(|file| file.path.starts_with("/etc/apt/"));
            let refresh = include_str!("scripts/own_lists.sh");
            let words: Vec<String> = self.packages.iter().map(|word| quote(word)).collect();
            // The image has rsyslog already, without its service.
            let has_syslog = self.packages.iter().any(|word| word.split('=').next() == Some("rsyslog"));
            let syslog = if has_syslog { "systemctl enable rsyslog.service\n" } else { "" };
            let bodies = [if adds_source { refresh } else { "" }, &install(&words), syslog];
            let script = script(&[], &bodies);
            steps.push(Step { name: "install your packages", kind: "install_own_packages", script });
        }
        if !self.scripts.is_empty() {
            let script = script(&[], &[include_str!("scripts/own_script.sh"), &self.run_scripts()]);
            steps.push(Step { name: "run your scripts", kind: OWN_SCRIPTS_KIND, script });
        }
        steps
    }

    /// Returns the step that adds the certificates among the files. It precedes the downloads, which can need them.
    pub(super) fn certificates_step(&self) -> Option<Step> {
        let certificates = self.files.iter().filter(|file| file.path.starts_with(CERTIFICATES));
        let copy: String = certificates.map(StagedFile::copy_command).collect();
        if copy.is_empty() {
            return None;
        }
        let script = script(&[], &[&copy, include_str!("scripts/own_certificates.sh")]);
        Some(Step { name: "trust your certificates", kind: "trust_own_certificates", script })
    }

    fn run_scripts(&self) -> String {
        let variables = self.environment.iter().map(|(name, value)| quote(&format!("{name}={value}")));
        let mut text = format!("environment=({})\n", variables.collect::<Vec<_>>().join(" "));
        for StagedScript { name, staged } in &self.scripts {
            text.push_str(&format!("own_script {} {}\n", quote(name), quote(staged)));
        }
        text
    }
}

/// Reads a file that `key` names.
fn read(path: &Path, key: &'static str) -> Result<Vec<u8>, AdditionObstacle> {
    let unreadable = |error| AdditionObstacle::Unreadable { key, path: path.to_owned(), error };
    let size = fs::metadata(path).map_err(unreadable)?.len();
    if size > LARGEST_FILE {
        return Err(AdditionObstacle::TooLarge { key, path: path.to_owned(), mib: size >> 20 });
    }
    let contents = user_files::read_bytes(path, LARGEST_FILE).map_err(unreadable)?;
    // A script of the build can decrypt the files of other tools.
    if config::EncryptionTool::of_file(&contents) == Some(config::EncryptionTool::GitCrypt) {
        return Err(unreadable(io::Error::other(
            "it is still encrypted with git-crypt; run `git-crypt unlock` first",
        )));
    }
    Ok(contents)
}

fn check_package(path: &Path, contents: Vec<u8>) -> Result<Vec<u8>, AdditionObstacle> {
    if contents.starts_with(b"!<arch>\ndebian-binary") {
        return Ok(contents);
    }
    Err(AdditionObstacle::NoDebianPackage { path: path.to_owned() })
}

/// Returns a script as Linux runs it: in UTF-8 without a byte order mark, and with the line ends of Unix.
fn as_script(path: &Path, contents: &[u8]) -> Result<Vec<u8>, AdditionObstacle> {
    let text = user_files::decode_text(contents)
        .map_err(|error| AdditionObstacle::NoText { path: path.to_owned(), error })?;
    if !text.starts_with("#!") {
        return Err(AdditionObstacle::NoInterpreter { path: path.to_owned() });
    }
    Ok(text.replace("\r\n", "\n").into_bytes())
}

/// A reason why a local file cannot be added to an image.
#[derive(Debug, thiserror::Error)]
enum AdditionObstacle {
    #[error("cannot read {path}: {error}")]
    Unreadable { key: &'static str, path: PathBuf, error: io::Error },
    #[error("{path} has {mib} MiB; at most {most} are copied", most = LARGEST_FILE >> 20)]
    TooLarge { key: &'static str, path: PathBuf, mib: u64 },
    #[error("{path} is not a Debian package")]
    NoDebianPackage { path: PathBuf },
    #[error("cannot read {path}: {error}")]
    NoText { path: PathBuf, error: io::Error },
    #[error("{path} does not start with #!")]
    NoInterpreter { path: PathBuf },
}

impl From<AdditionObstacle> for Obstacle {
    fn from(obstacle: AdditionObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            AdditionObstacle::Unreadable { key, .. } => Self::new(key, message),
            AdditionObstacle::TooLarge { key, .. } => {
                Self::new(key, message).with_help("let a script download it")
            }
            AdditionObstacle::NoDebianPackage { path } => Self::new("image.install", message)
                .with_help(format!("`dpkg --info {}` shows what is wrong", path.display())),
            AdditionObstacle::NoText { .. } => Self::new("image.scripts", message)
                .with_help("if the file has binary data, add it to `image.files`, and run it from a script"),
            AdditionObstacle::NoInterpreter { .. } => Self::new("image.scripts", message)
                .with_help("write its interpreter into the first line: #!/bin/sh"),
        }
    }
}
