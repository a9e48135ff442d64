//! The name under which the files of a source are kept. It changes only when the user asks for another version or source.

use std::fmt;

use mesostack_config::without_passwords;
use sha2::{Digest as _, Sha256};

/// A kind of source in `image.packages`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SourceKind {
    ClusterD,
    Marathon,
    Apt,
    Url,
    File,
}

/// The name of a source, such as `marathon-0123456789abcdef`. Images store it, so its computation must not change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SourceKey {
    pub(crate) kind: SourceKind,
    /// The values of the file that choose the contents, without passwords.
    pub(crate) request: String,
}

impl SourceKey {
    pub(crate) fn new(kind: SourceKind, request: &str) -> Self {
        Self { kind, request: without_passwords(request) }
    }

    /// Returns true if the source has other files for each release of the base.
    pub(super) fn depends_on_release(&self) -> bool {
        matches!(self.kind, SourceKind::ClusterD | SourceKind::Apt)
    }

    pub(crate) fn is_download(&self) -> bool {
        self.kind != SourceKind::File
    }
}

impl fmt::Display for SourceKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            SourceKind::ClusterD => "clusterd",
            SourceKind::Marathon => "marathon",
            SourceKind::Apt => "apt",
            // Both are named by their checksum.
            SourceKind::Url | SourceKind::File => "deb",
        };
        write!(f, "{kind}-{}", short_digest(&self.request))
    }
}

pub(super) fn short_digest(text: &str) -> String {
    hex::encode(&Sha256::digest(text)[..8])
}
