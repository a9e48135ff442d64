//! Copies files and folders to and from nodes over SSH.
//!
//! The data is a tar archive that is made while it is sent, so that any size needs little memory. It is unpacked into a hidden
//! folder beside the target. Only a complete copy gets its final name.

mod download;
mod place;
pub mod script;
mod upload;

use std::{
    io,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use miette::Diagnostic;

pub use self::{
    download::{Download, download},
    place::{NodeSelection, Place},
    upload::{Upload, upload},
};

/// Error of copying a file or folder.
#[derive(Debug, thiserror::Error, Diagnostic)]
pub enum Error {
    /// A file of this machine cannot be read or written.
    #[error("{}: {source}", path.display())]
    Local { path: PathBuf, source: io::Error },
    /// A folder is copied only on request.
    #[error("{path} is a folder")]
    #[diagnostic(help("add --recursive to copy it with everything in it"))]
    Folder { path: String },
    /// The login user has no permission on the node.
    #[error("{message}")]
    #[diagnostic(help("add --sudo to do it as root"))]
    NotAllowed { message: String },
    /// The node cannot copy, for example because a folder is missing.
    #[error("{message}")]
    Refused { message: String },
    /// The connection failed.
    #[error(transparent)]
    Remote(#[from] remote::Error),
}

/// Counts the bytes that were copied. Clones share the count.
#[derive(Clone, Debug, Default)]
pub struct Count(Arc<AtomicU64>);

impl Count {
    /// Returns the bytes until now.
    pub fn bytes(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    fn add(&self, bytes: usize) {
        self.0.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}

/// A reader that counts its bytes.
struct Counted<R> {
    reader: R,
    count: Count,
}

impl<R: io::Read> io::Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.reader.read(buffer)?;
        self.count.add(length);
        Ok(length)
    }
}

fn local(path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Error {
    let path = path.into();
    move |source| Error::Local { path, source }
}

#[cfg(test)]
mod tests;
