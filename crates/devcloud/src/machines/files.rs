//! Durable operations on files and directories: each is complete or has no effect, even if the power fails.

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;

use super::error::{At, HostError, Result};

/// Suffix of the name of something that is being removed.
const REMOVED: &str = ".removed";

/// Writes a file. After a crash it has the old contents or the new ones.
pub(crate) fn write_whole(path: &Path, contents: &[u8]) -> Result<()> {
    let directory = path.parent().unwrap_or(Path::new("/"));
    let mut file = tempfile::NamedTempFile::new_in(directory).at("make a file in", directory)?;
    file.write_all(contents).and_then(|()| file.as_file().sync_data()).at("write", path)?;
    file.persist(path).map_err(|error| error.error).at("write", path)?;
    sync_directory(directory)
}

/// Makes renames in a directory durable.
pub(crate) fn sync_directory(path: &Path) -> Result<()> {
    File::open(path).and_then(|directory| directory.sync_all()).at("sync", path)
}

/// Removes a file if it exists.
pub(crate) fn remove(path: &Path) -> Result<()> {
    ignore_absent(fs::remove_file(path)).at("remove", path)
}

/// Removes a directory or file if it exists. It is renamed first, so that a crash never leaves a part of it
/// under its own name.
pub(crate) fn remove_tree(path: &Path) -> Result<()> {
    let name = path
        .file_name()
        .and_then(|name| name.to_str())
        .ok_or_else(|| HostError::Other(format!("{} has no file name and is not removed", path.display())))?;
    let dying = path.with_file_name(format!("{name}{REMOVED}"));
    ignore_absent(remove_file_or_tree(&dying)).at("remove", &dying)?;
    ignore_absent(fs::rename(path, &dying)).at("remove", path)?;
    ignore_absent(remove_file_or_tree(&dying)).at("remove", &dying)
}

/// Returns the names in a directory; none if it does not exist.
pub(crate) fn names(directory: &Path) -> Result<Vec<String>> {
    match fs::read_dir(directory) {
        Ok(entries) => entries
            .map(|entry| Ok(entry.at("list", directory)?.file_name().to_string_lossy().into_owned()))
            .collect(),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(error).at("list", directory),
    }
}

/// Returns true if the name is that of something being created or removed.
pub(crate) fn is_unfinished(name: &str) -> bool {
    name.starts_with('.') || name.ends_with(REMOVED)
}

/// Removes what a killed process was creating or removing in a directory. No other process may work there.
pub(crate) fn remove_unfinished(directory: &Path) -> Result<()> {
    for name in names(directory)? {
        if is_unfinished(&name) {
            let path = directory.join(name);
            remove_file_or_tree(&path).at("remove", &path)?;
        }
    }
    Ok(())
}

fn remove_file_or_tree(path: &Path) -> std::io::Result<()> {
    if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
}

/// Treats a missing file or directory as success.
pub(super) fn ignore_absent(outcome: std::io::Result<()>) -> std::io::Result<()> {
    match outcome {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        outcome => outcome,
    }
}
