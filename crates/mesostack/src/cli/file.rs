//! Reads `mesostack.toml` for a command, and writes files.

use std::{fs::Permissions, io::Write, os::unix::fs::PermissionsExt, path::Path};

use mesostack::{config::Document, parent_folder};
use tempfile::NamedTempFile;

use super::run::Run;

impl Run {
    /// Reads the file and shows its warnings.
    pub(crate) fn read_file(&self) -> miette::Result<Document> {
        let document = Document::read(&self.options.file)?;
        for warning in &document.warnings {
            self.warn(warning.to_string());
        }
        // A command uses only one file, so a second read has the same contents.
        let _ = self.document.set(document.clone());
        Ok(document)
    }
}

/// Writes a file completely or not at all. The umask can take permissions of `mode` away.
pub(super) fn write_whole(path: &Path, text: &str, mode: u32) -> std::io::Result<()> {
    Ok(write_beside(path, text, mode)?.persist(path).map(drop)?)
}

/// Writes a temporary file in the folder of `path`, so that it can take that name at once.
pub(super) fn write_beside(path: &Path, text: &str, mode: u32) -> std::io::Result<NamedTempFile> {
    let permissions = Permissions::from_mode(mode);
    let mut file = tempfile::Builder::new().permissions(permissions).tempfile_in(parent_folder(path))?;
    file.write_all(text.as_bytes())?;
    file.as_file().sync_all().map(|()| file)
}
