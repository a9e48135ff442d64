//! The writer of local files that an interruption must not leave incomplete.

use std::{
    fs::Permissions,
    io::{self, Write},
    os::unix::fs::PermissionsExt,
    path::Path,
};

use tempfile::NamedTempFile;

use crate::parent_folder;

/// Writes a file completely or not at all. The umask can take permissions of `mode` away.
pub fn write_whole(path: &Path, contents: impl AsRef<[u8]>, mode: u32) -> io::Result<()> {
    Ok(write_beside(path, contents, mode)?.persist(path).map(drop)?)
}

/// Writes a temporary file in the folder of `path`, so that it can take that name at once.
pub fn write_beside(path: &Path, contents: impl AsRef<[u8]>, mode: u32) -> io::Result<NamedTempFile> {
    let permissions = Permissions::from_mode(mode);
    let mut file = tempfile::Builder::new().permissions(permissions).tempfile_in(parent_folder(path))?;
    file.write_all(contents.as_ref())?;
    file.as_file().sync_all().map(|()| file)
}
