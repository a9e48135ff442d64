//! The bytes of a backup, which are read from their path only once.
//!
//! A restore needs the bytes again after it has made machines. By then a pipe is empty, and a file may be replaced or gone.
//! So they are kept as they have arrived, in a temporary file without a name.

use std::{
    fs::File,
    io::{self, Read},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use super::{
    Error, Keys,
    error::local,
    format::{Format, read_head},
    layers::{self, MAX_LAYER},
};

/// The bytes of a backup. Clones share them.
#[derive(Clone, Debug)]
pub struct BackupFile {
    path: PathBuf,
    bytes: Arc<File>,
}

impl BackupFile {
    /// Reads a file or a pipe to its end.
    ///
    /// # Errors
    /// The file cannot be read, is too large, or does not begin like a backup.
    pub fn open(path: &Path) -> Result<Self, Error> {
        let file = File::open(path).map_err(local(path))?;
        let metadata = file.metadata().map_err(local(path))?;
        if metadata.is_dir() {
            return Err(Error::NotABackup { path: path.to_owned(), reason: "it is a folder".to_owned() });
        }
        match Self::receive(&file, path) {
            // Without room for a copy, the open file still outlasts its removal.
            Err(Error::Local { .. }) if metadata.is_file() => {
                Ok(Self { path: path.to_owned(), bytes: file.into() })
            }
            received => received,
        }
    }

    /// Reads a stream to its end. Errors call it `path`.
    ///
    /// # Errors
    /// Those of [`Self::open`].
    pub fn receive(mut from: impl Read, path: &Path) -> Result<Self, Error> {
        let head = read_head(&mut from).map_err(local(path))?;
        Format::of(&head, path)?;
        let not_kept = |error: io::Error| {
            let folder = std::env::temp_dir();
            let message =
                format!("could not copy it to {}: {error}; TMPDIR names another folder", folder.display());
            local(path)(io::Error::new(error.kind(), message))
        };
        let mut copy = tempfile::tempfile().map_err(not_kept)?;
        if io::copy(&mut head.chain(from).take(MAX_LAYER), &mut copy).map_err(not_kept)? == MAX_LAYER {
            return Err(Error::TooLarge { path: path.to_owned() });
        }
        Ok(Self { path: path.to_owned(), bytes: copy.into() })
    }

    /// Returns true if the whole backup is encrypted, and none of these keys fits.
    pub fn needs_other_keys(&self, keys: &Keys) -> bool {
        matches!(layers::open(self.reader(), keys, &self.path), Err(Error::WrongKey { .. }))
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn reader(&self) -> impl Read {
        Reader { file: &self.bytes, position: 0 }
    }
}

/// The file from which data was read, if there is one. Equal data from different files is equal.
#[derive(Clone, Debug, Default)]
pub(super) struct Origin(pub(super) Option<BackupFile>);

impl PartialEq for Origin {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Origin {}

/// A reader with its own position in a shared file.
struct Reader<'a> {
    file: &'a File,
    position: u64,
}

impl Read for Reader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.file.read_at(buffer, self.position)?;
        self.position += length as u64;
        Ok(length)
    }
}
