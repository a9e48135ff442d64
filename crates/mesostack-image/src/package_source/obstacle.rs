//! The reasons why a build cannot use the source of its packages, and the alternatives.

use std::fmt;

use jiff::Timestamp;
use mesostack_cluster::Obstacle;

use super::web::Failure;

/// A reason why a build would fail to get its packages.
#[derive(Debug, thiserror::Error)]
pub(super) enum SourceObstacle {
    #[error("{part} is gone: {failure}")]
    Gone { part: Part, failure: Failure, instead: Alternative },
    #[error("{problem}")]
    UnusableKey { problem: KeyProblem, instead: Alternative },
    #[error("{}", joined(.suites))]
    UnusableSuites { suites: Vec<UnusableSuite>, instead: Alternative },
}

impl From<SourceObstacle> for Obstacle {
    fn from(obstacle: SourceObstacle) -> Self {
        let help = match &obstacle {
            SourceObstacle::Gone { instead, .. }
            | SourceObstacle::UnusableKey { instead, .. }
            | SourceObstacle::UnusableSuites { instead, .. } => instead.to_string(),
        };
        Self::new("image.packages", obstacle.to_string()).with_help(help)
    }
}

fn joined(suites: &[UnusableSuite]) -> String {
    suites.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

/// A part of the package source.
#[derive(Clone, Copy, Debug)]
pub(super) enum Part {
    Archive,
    Key,
    Package,
    MarathonImage,
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Archive => "the archive",
            Self::Key => "the archive's key",
            Self::Package => "ClusterD's package",
            Self::MarathonImage => "Marathon's container image",
        })
    }
}

/// A reason not to trust the file with the archive's key.
#[derive(Debug, thiserror::Error)]
pub(super) enum KeyProblem {
    #[error("{file} has the fingerprint {actual}, and not {pinned}; do not use this key before you know why")]
    OtherFingerprint { file: String, actual: String, pinned: String },
    #[error("the archive's key {pinned} {end}")]
    Ended { pinned: String, end: KeyEnd },
    #[error("{file} has {count} keys, and not exactly one")]
    WrongCount { file: String, count: usize },
}

/// The reason why a key is not valid any more.
#[derive(Debug, thiserror::Error)]
pub(super) enum KeyEnd {
    #[error("was revoked")]
    Revoked,
    #[error("expired on {}", .at.strftime("%F"))]
    Expired { at: Timestamp },
}

/// A suite from which a build cannot install.
#[derive(Debug, thiserror::Error)]
#[error("for {base}, the archive has {problem}")]
pub(super) struct UnusableSuite {
    pub(super) base: &'static str,
    pub(super) problem: SuiteProblem,
}

/// The reason why a build cannot install from a suite.
#[derive(Debug, thiserror::Error)]
pub(super) enum SuiteProblem {
    #[error("no signed release: {failure}")]
    NoRelease { failure: Failure },
    #[error("a release signed by {}, which is no valid part of the key {pinned}", .issuers.join(", "))]
    OtherIssuers { issuers: Vec<String>, pinned: String },
    #[error("a release that expired on {}", .at.strftime("%F"))]
    Expired { at: Timestamp },
    #[error("no ClusterD {version}…")]
    NoVersion { version: String },
}

/// A change of mesostack.toml that avoids an obstacle.
#[derive(Debug)]
pub(super) enum Alternative {
    CopyOfMarathon,
    CopyOfPackage,
    /// A line that names the package itself, and lacks the checksum.
    PackageWithoutKey {
        line: String,
    },
    /// Lines for other bases or versions. Each line is enough.
    OtherOffers {
        lines: Vec<String>,
    },
}

impl fmt::Display for Alternative {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CopyOfMarathon => f.write_str(
                "name a copy in `image.packages.clusterd`: \
                 `marathon = \"registry.example.org/marathon@sha256:…\"`",
            ),
            Self::CopyOfPackage => f.write_str("name a copy in `package`"),
            Self::PackageWithoutKey { line } => write!(
                f,
                "under [image], write {line} with a checksum that you got in a way you trust, or name a mirror"
            ),
            Self::OtherOffers { lines } => write!(f, "under [image], write {}", lines.join(", or ")),
        }
    }
}
