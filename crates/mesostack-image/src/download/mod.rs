//! The download of Mesos and Marathon to a folder of this computer, without any cloud.

use std::{io, path::Path, process::Stdio};

use mesostack_config::{Spec, without_passwords};
use secrecy::ExposeSecret as _;
use tokio::{fs, io::AsyncWriteExt as _, process::Command};

pub use crate::recipe::Platform;
use crate::{
    Error, Result,
    kept::{Folder, NewFolder, Wanted},
    package_source,
    recipe::{Download, ResolvedPackages, registry_logins},
};

/// Fills a new folder from the sources in the file. Dropping the future ends the download, and removes its files.
///
/// # Errors
/// [`Error::PackageSource`], [`Error::Download`] or [`Error::Folder`].
pub async fn download(spec: &Spec, platform: Platform<'_>, target: &Path) -> Result<Folder> {
    let packages = ResolvedPackages::load(&spec.image.packages, None).await?;
    if !matches!(packages.wanted(), Wanted::Sources(_)) {
        let reason =
            "`image.packages` names a folder or the stand-ins. Name the sources there, such as \"clusterd\"";
        return Err(Error::Download { reason: reason.to_owned() });
    }
    let folder = NewFolder::begin(target)?;
    let download =
        packages.download(platform, &folder, registry_logins(spec)?.unwrap_or_default().expose_secret())?;
    package_source::check(&spec.image.packages, platform.base).await.accept()?;
    run(download).await.map_err(|error| Error::Download { reason: without_passwords(&error.to_string()) })?;
    folder.finish().await
}

/// Runs a script with all its children until this process closes the script's input, also by its own end.
const WHILE_INPUT_IS_OPEN: &str = include_str!("while-input-is-open.sh");

async fn run(Download { script, files }: Download) -> io::Result<()> {
    for (path, contents) in files {
        fs::create_dir_all(Path::new(&path).with_file_name("")).await?;
        fs::write(path, contents).await?;
    }
    let mut command = Command::new("bash");
    command.args(["--noprofile", "--norc", "-c", WHILE_INPUT_IS_OPEN]).process_group(0);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
    let mut input = child.stdin.take().ok_or(io::ErrorKind::BrokenPipe)?;
    input.write_all(format!("{script}\0").as_bytes()).await?;
    let output = child.wait_with_output().await?;
    if output.status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    let mut lines = Vec::from_iter(said.lines().map(|line| line.trim_start_matches("mesostack: ")));
    lines.dedup();
    Err(io::Error::other(lines.join("\n")))
}
