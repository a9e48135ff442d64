//! Checks of the files that `mesostack.toml` names, before anything is created in the cloud.

use std::{
    fs::{self, File},
    io,
    os::unix::fs::FileTypeExt,
    path::Path,
};

use remote::{Identity, KeyError};

use super::{Credentials, LocalFiles, PackageSource, Packages, Spec, mistake::Mistake, source::Source};

/// Finds named files that cannot be used. A missing private key is no problem: `apply` makes one.
pub(super) fn check_files(spec: &Spec, source: &Source, files: LocalFiles) -> Vec<Mistake> {
    let mut problems = Vec::new();
    // A listed operator can use another key.
    if spec.access.operators.is_empty()
        && let Some(problem) = check_private_key(&spec.access.private_key, source)
    {
        problems.push(problem);
    }
    for (path, file) in needed_files(spec, files) {
        if let Err(error) = check_readable(file) {
            problems.push(source.problem(&path, format!("cannot read {}: {error}", file.display())));
        }
    }
    problems
}

/// Opens no pipe, since that would wait for a writer, and would end that writer's output.
fn check_readable(path: &Path) -> io::Result<()> {
    reject_device(path)?;
    if fs::metadata(path)?.file_type().is_fifo() { Ok(()) } else { File::open(path).map(drop) }
}

/// Returns true for a device such as /dev/zero, which can have no end.
fn is_device(path: &Path) -> bool {
    fs::metadata(path)
        .is_ok_and(|file| file.file_type().is_char_device() || file.file_type().is_block_device())
}

fn reject_device(path: &Path) -> io::Result<()> {
    if is_device(path) { Err(io::Error::other("it is a device, not a file")) } else { Ok(()) }
}

/// Lists the files that have to be readable, each with the path of its key.
fn needed_files(spec: &Spec, files: LocalFiles) -> Vec<(String, &Path)> {
    let mut needed = Vec::new();
    if let Some(file) = &spec.cloud.ca_file {
        needed.push(("cloud.ca_file".to_owned(), file.as_path()));
    }
    if files.includes_image() {
        let debs = match &spec.image.packages {
            Packages::Debs(sources) => sources.as_slice(),
            Packages::ClusterD { archive, .. } => {
                archive.package.as_deref().map(std::slice::from_ref).unwrap_or_default()
            }
            Packages::StandIn => &[],
        };
        for deb in debs {
            if let PackageSource::File(file) = deb {
                needed.push((format!("image.packages.debs.{}", file.display()), file.as_path()));
            }
        }
    }
    // Commands that need no keys work without this file.
    if let Credentials::Ini { file, .. } = &spec.cloud.credentials
        && is_device(file)
    {
        needed.push(("cloud.ini.file".to_owned(), file.as_path()));
    }
    needed
}

/// Returns a problem if the key exists and cannot be used. A passphrase is asked for when the key is needed.
fn check_private_key(path: &Path, source: &Source) -> Option<Mistake> {
    let problem = |message: String| source.problem("access.private_key", message);
    if !fs::exists(path).unwrap_or(true) {
        return None;
    }
    if let Err(error) = reject_device(path) {
        return Some(problem(format!("cannot read {}: {error}", path.display())));
    }
    let error = Identity::load(path).err()?;
    let help = match &error {
        KeyError::Encrypted { .. } => return None,
        KeyError::Exposed { .. } => Some(format!("run: chmod 600 {}", path.display())),
        KeyError::Unreadable { .. } => Some(
            "name a key that you can read, or a path without a file: mesostack makes a new key there"
                .to_owned(),
        ),
        _ => None,
    };
    Some(Mistake { help, ..problem(error.to_string()) })
}
