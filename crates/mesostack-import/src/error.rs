//! Errors of an import.

use std::{io, path::PathBuf};

use super::syntax::Place;

/// The reason why files cannot be imported. No variant has text of a file, since files can contain keys.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The file or folder cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Unreadable { path: PathBuf, source: io::Error },
    /// The file is too large.
    #[error("{} is larger than {} MB, which no file of Packer or Terraform needs", path.display(), most / 1_000_000)]
    TooLarge { path: PathBuf, most: u64 },
    /// Too many files.
    #[error("there are more than {most} files up to {}; name a folder with less in it", path.display())]
    TooMany { most: usize, path: PathBuf },
    /// The file is not valid HCL or JSON.
    #[error("{place}: this is not valid {language}: {message}")]
    Syntax { place: Place, language: &'static str, message: String },
    /// The file or folder has nothing to import.
    #[error("{} has no {missing}", path.display())]
    Nothing { path: PathBuf, missing: &'static str },
}
