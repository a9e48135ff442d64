//! Errors of image operations.

use std::{io, path::PathBuf, time::Duration};

use mesostack_cluster::Obstacle;

/// Result of image operations.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Error of building, checking, listing or deleting an image.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A local file of the recipe cannot be read.
    #[error("{} cannot be read: {source}", path.display())]
    Unreadable { path: PathBuf, source: io::Error },

    /// A local file is not a Debian package.
    #[error("{} is not a Debian package", path.display())]
    NotAPackage { path: PathBuf },

    /// The program that makes the stand-in packages was not found.
    #[error(
        "packages = \"standin\" needs the program mesostack-standin{}; it belongs to mesostack: install both in one folder, or name its path in {variable}",
        looked_at.as_ref().map(|path| format!(" (looked for {})", path.display())).unwrap_or_default(),
        variable = super::recipe::STANDIN_VARIABLE,
    )]
    NoPackager { looked_at: Option<PathBuf> },

    /// The program that makes the stand-in packages failed.
    #[error("{} packages failed: {reason}", program.display())]
    Packager { program: PathBuf, reason: String },

    /// The image cannot be built from this configuration. Contains every problem with its key.
    #[error("the image cannot be built as described:\n{}", list(&obstacles.iter().map(in_a_line).collect::<Vec<_>>()))]
    Obstacles { obstacles: Vec<Obstacle> },

    /// The archive, its key or Marathon's container image is not as the build needs it.
    #[error("the source of the packages cannot be used:\n{}", list(problems))]
    PackageSource { problems: Vec<String> },

    /// A folder of packages cannot be read or written.
    #[error("the folder {} cannot be used: {problem}", path.display())]
    Folder { path: PathBuf, problem: crate::kept::FolderProblem },

    /// A download of the packages to this computer has failed.
    #[error("{reason}")]
    Download { reason: String },

    /// A machine of a build without access has stopped, but not by itself.
    #[error("the machine {machine} did not finish its work: {reason}. Build the image again")]
    StoppedFromOutside { machine: String, reason: String },

    /// The cloud or the machine returned an unusable answer.
    #[error("the image cannot be built:\n{}", list(problems))]
    Invalid { problems: Vec<String> },

    /// The cloud refused or failed a call.
    #[error("{doing}: {source}")]
    Cloud { doing: String, source: Box<cloudstack::Error> },

    /// The build machine could not be reached, or the connection failed.
    #[error("{doing}: {source}")]
    Machine { doing: String, source: Box<dyn std::error::Error + Send + Sync> },

    /// A step of the recipe failed inside the machine.
    #[error("step \"{step}\" failed in the machine ({status}): {said}")]
    Step { step: String, status: String, said: String },

    /// The machine printed no valid manifest.
    #[error("the machine's manifest cannot be read: {source}")]
    Manifest { source: serde_json::Error },

    /// An operation did not finish before the deadline.
    #[error("timed out after {} s: {waiting_for}", limit.as_secs())]
    Deadline { waiting_for: String, limit: Duration },

    /// The build was cancelled, for example with Ctrl-C.
    #[error("cancelled: {doing}")]
    Cancelled { doing: String },

    /// A temporary resource of a build could not be removed.
    #[error(
        "build {build} could not be cleaned up{}: {reason}; `mesostack image gc` tries again",
        if things.is_empty() { String::new() } else { format!(" ({} is still there)", things.join(", ")) }
    )]
    LeftBehind { build: String, things: Vec<String>, reason: String },

    /// A machine still uses the image.
    #[error("image {image} is in use by {}; destroy them first", machines.join(", "))]
    InUse { image: String, machines: Vec<String> },

    /// [`Builder::build_if_changed`](crate::Builder::build_if_changed) has made no template.
    #[error("no package has changed since the image {template}")]
    Unchanged { template: cloudstack::Id },

    /// The image does not exist.
    #[error("there is no image {image} built by mesostack in zone {zone}; `mesostack image list` shows all")]
    NoSuchImage { image: String, zone: String },

    /// Several images have this name.
    #[error("{} images are called {image}: give the id of one ({})", ids.len(), ids.join(", "))]
    Ambiguous { image: String, ids: Vec<String> },
}

impl Error {
    /// Returns a function that adds to an error of the cloud what was being done.
    pub(super) fn cloud(doing: &str) -> impl FnOnce(cloudstack::Error) -> Self {
        move |source| Self::Cloud { doing: doing.to_owned(), source: Box::new(source) }
    }

    /// Returns [`Self::Invalid`] with a single problem.
    pub(super) fn invalid(problem: impl Into<String>) -> Self {
        Self::Invalid { problems: vec![problem.into()] }
    }

    /// Returns the cause and the next step, if the cloud has refused a call for a known reason.
    pub fn refusal_advice(&self) -> Option<String> {
        let Self::Cloud { source, .. } = self else { return None };
        mesostack_cluster::refusal_advice(source)
    }

    /// Returns true if the build machine did not answer, as behind a firewall.
    pub fn may_be_blocked(&self) -> bool {
        let Self::Machine { source, .. } = self else { return false };
        matches!(source.downcast_ref(), Some(remote::Error::Unreachable { last, .. }) if last.may_be_blocked())
    }

    /// Returns true if the build machine never let the build log in, as when cloud-init does not run.
    pub fn may_lack_user_data(&self) -> bool {
        let Self::Machine { source, .. } = self else { return false };
        matches!(source.downcast_ref(), Some(remote::Error::Unreachable { .. }))
    }

    /// Returns true if the build machine's disk was full, as a failed program or apt-get says.
    pub fn is_disk_full(&self) -> bool {
        let text = self.to_string().to_lowercase();
        matches!(self, Self::Step { .. } | Self::Machine { .. })
            && (text.contains("no space left on device") || text.contains("have enough free space"))
    }
}

fn list(problems: &[String]) -> String {
    problems.iter().map(|problem| format!("  - {problem}")).collect::<Vec<_>>().join("\n")
}

fn in_a_line(obstacle: &Obstacle) -> String {
    let help = obstacle.help.as_ref().map(|help| format!(" ({help})")).unwrap_or_default();
    format!("{}: {}{help}", obstacle.path, obstacle.message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_is_recognised_in_the_output_of_a_step() {
        let failed =
            |said: &str| Error::Step { step: "install".into(), status: "1".into(), said: said.into() };
        assert!(failed("E: You don't have enough free space in /var/cache/apt/archives/.").is_disk_full());
        assert!(failed("write /var/tmp/1: no space left on device").is_disk_full());
        assert!(!failed("E: Unable to locate package htpo").is_disk_full());
    }

    #[test]
    fn a_machine_that_never_answered_may_be_behind_a_firewall() {
        let unreachable = |last| {
            let target = "debian@192.0.2.1:2201".to_owned();
            let waited = Duration::from_secs(60);
            let source = remote::Error::Unreachable { target, waited, last: Box::new(last) };
            Error::Machine { doing: "reach build machine".to_owned(), source: Box::new(source) }
        };
        let target = "debian@192.0.2.1:2201".to_owned();
        let refused = io::Error::from(io::ErrorKind::ConnectionRefused);
        let silent = remote::Error::Connect { target: target.clone(), source: refused };
        assert!(unreachable(silent).may_be_blocked());
        let refuses_key = remote::Error::Authentication { target, identity: "SHA256:…".to_owned() };
        let refuses_key = unreachable(refuses_key);
        assert!(!refuses_key.may_be_blocked() && refuses_key.may_lack_user_data());
        assert!(!Error::Cancelled { doing: "reach build machine".to_owned() }.may_be_blocked());
    }
}
