//! Builds a layer with mmdebstrap and copies it into a zone. A failed build leaves no layer.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, ErrorKind};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::host_packages::{HostPackages, SUITE};
use super::recipe::{PACKAGES, Recipe};

/// Time limit of a whole build on a slow connection, in seconds.
const DEADLINE_SECONDS: &str = "1800";

/// Debian's own keys, for hosts that are not Debian.
const KEYRING: &str = "/usr/share/keyrings/debian-archive-keyring.gpg";

/// Reason why the base template or the kernel could not be provided.
#[derive(Debug, thiserror::Error)]
pub enum BaseError {
    /// mmdebstrap could not be started.
    #[error("could not run {program}: {source}; install the package {program}")]
    Start {
        program: &'static str,
        /// Error of the operating system.
        source: std::io::Error,
    },
    /// A step failed.
    #[error("could not {what}: {output}")]
    Step {
        /// Action that failed.
        what: &'static str,
        /// Last lines of its output.
        output: String,
    },
    /// A file or directory could not be handled.
    #[error("could not {action} {}: {source}", path.display())]
    Path {
        /// Action that failed, as a verb.
        action: &'static str,
        /// Path it was tried on.
        path: PathBuf,
        /// Error of the operating system.
        source: std::io::Error,
    },
}

pub(super) trait At<T> {
    fn at(self, action: &'static str, path: &Path) -> Result<T, BaseError>;
}

impl<T> At<T> for std::io::Result<T> {
    fn at(self, action: &'static str, path: &Path) -> Result<T, BaseError> {
        self.map_err(|source| BaseError::Path { action, path: path.to_owned(), source })
    }
}

/// Returns the size in bytes of a base template's layer, or `None` if the layer does not exist.
pub(super) fn size_of(layer: &Path) -> Option<u64> {
    layer.is_dir().then(|| crate::machines::tree_size(layer).ok()).flatten()
}

/// Copies the tree `cached` as a zone's layer, and returns its size in bytes. `fill` builds the tree if the
/// cache does not have it.
pub(super) fn provide_layer(
    cached: &Path,
    layer_path: &Path,
    fill: impl FnOnce(&Path) -> Result<(), BaseError>,
    before_copy: impl FnOnce(),
) -> Result<u64, BaseError> {
    if let Some(bytes) = size_of(layer_path) {
        return Ok(bytes);
    }
    for path in [cached, layer_path].into_iter().filter_map(Path::parent) {
        fs::create_dir_all(path).at("make", path)?;
    }
    // Only one build runs on this host at a time. The second caller finds the result of the first.
    let lock_path = cached.with_file_name("base.lock");
    let lock = File::create(&lock_path).at("make", &lock_path)?;
    lock.lock().at("lock", &lock_path)?;
    if !cached.is_dir() {
        build(cached, fill)?;
    }
    drop(lock);
    before_copy();
    copy_into_zone(cached, layer_path)?;
    size_of(layer_path).ok_or_else(|| BaseError::Step {
        what: "read a layer",
        output: format!("{} is not a readable directory", layer_path.display()),
    })
}

fn build(result: &Path, fill: impl FnOnce(&Path) -> Result<(), BaseError>) -> Result<(), BaseError> {
    let building = result.with_extension("building");
    remove(&building)?;
    if let Err(error) = fill(&building) {
        // The next build removes what is left here.
        if let Err(error) = remove(&building) {
            tracing::warn!(%error, "the files of a failed build could not be removed");
        }
        return Err(error);
    }
    File::open(&building).and_then(|tree| Ok(rustix::fs::syncfs(&tree)?)).at("sync", &building)?;
    fs::rename(&building, result).at("name", result)
}

/// Builds the base template in the directory `tree`.
pub(super) fn base_template(recipe: &Recipe, tree: &Path, progress: &dyn Fn(&str)) -> Result<(), BaseError> {
    progress("mmdebstrap to build the base template (Debian 12); this is done once");
    let what = "build the base template with mmdebstrap (does this host reach its Debian mirror?)";
    mmdebstrap(what, &recipe.packages, "minbase", &PACKAGES.join(","), tree, progress)?;
    finish(recipe, tree)
}

/// Runs mmdebstrap with these packages, separated by commas. `what` names the action in an error.
pub(super) fn mmdebstrap(
    what: &'static str,
    host: &HostPackages,
    variant: &str,
    packages: &str,
    tree: &Path,
    progress: &dyn Fn(&str),
) -> Result<(), BaseError> {
    let mut command = Command::new("timeout");
    command
        .args(["--foreground", "--kill-after=10", DEADLINE_SECONDS, "mmdebstrap"])
        .args([
            "--mode=root",
            "--format=directory",
            &format!("--variant={variant}"),
            "--dpkgopt=force-unsafe-io",
        ])
        .arg("--aptopt=Acquire::Languages \"none\"")
        .args(host.settings.iter().map(|setting| format!("--aptopt={}", setting.trim_end_matches(';'))))
        .arg(format!("--include={packages}"));
    if Path::new(KEYRING).exists() {
        command.arg(format!("--keyring={KEYRING}"));
    }
    command.arg(SUITE).arg(tree).args(&host.sources);
    // mmdebstrap unpacks with the caller's umask.
    let mut child = command
        .env("LC_ALL", "C.UTF-8")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|source| BaseError::Start { program: "mmdebstrap", source })?;
    let mut last = Vec::new();
    if let Some(said) = child.stderr.take() {
        for line in BufReader::new(said).lines().map_while(Result::ok) {
            if let Some(step) = step_of(&line) {
                progress(&step);
            }
            last.push(line);
            if last.len() > 15 {
                last.remove(0);
            }
        }
    }
    let status = child.wait().map_err(|source| BaseError::Start { program: "mmdebstrap", source })?;
    if status.success() {
        return Ok(());
    }
    Err(BaseError::Step { what, output: last.join("\n") })
}

/// Describes the step that a line of mmdebstrap announces. Other lines are remarks, progress bars and output of other programs.
fn step_of(line: &str) -> Option<String> {
    let step = line.strip_prefix("I: ")?.strip_suffix("...")?;
    Some(format!("mmdebstrap, which is {step}"))
}

fn finish(recipe: &Recipe, tree: &Path) -> Result<(), BaseError> {
    for (path, text) in recipe.files() {
        let path = tree.join(path);
        if let Some(directory) = path.parent() {
            fs::create_dir_all(directory).at("make", directory)?;
        }
        fs::write(&path, text).at("write", &path)?;
    }
    run_inside("finish the base template", tree, &["/bin/sh", "-c", &recipe.script()])
}

/// Runs a command with `tree` as its root. `what` names the action in an error.
pub(super) fn run_inside(what: &'static str, tree: &Path, command: &[&str]) -> Result<(), BaseError> {
    let output = Command::new("timeout")
        .args(["--kill-after=5", "120", "chroot"])
        .arg(tree)
        .args(command)
        .env_clear()
        .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
        .env("LC_ALL", "C.UTF-8")
        .output()
        .map_err(|source| BaseError::Start { program: "chroot", source })?;
    if output.status.success() {
        return Ok(());
    }
    Err(BaseError::Step { what, output: String::from_utf8_lossy(&output.stderr).trim().to_owned() })
}

/// Copies the cached tree, with hard links if both directories are on one file system. Layers are never
/// written to, so the links are safe and need no space.
fn copy_into_zone(cached: &Path, layer_path: &Path) -> Result<(), BaseError> {
    let arriving = layer_path.with_extension("arriving");
    remove(&arriving)?;
    let copy = |how: &str| {
        Command::new("cp")
            .args(["--archive", how, "--no-target-directory"])
            .args([cached, &arriving])
            .output()
            .map_err(|source| BaseError::Start { program: "cp", source })
    };
    let mut output = copy("--link")?;
    if !output.status.success() {
        remove(&arriving)?;
        output = copy("--reflink=auto")?;
    }
    if !output.status.success() {
        return Err(BaseError::Step {
            what: "copy a layer into the zone",
            output: String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        });
    }
    fs::rename(&arriving, layer_path).at("name", layer_path)
}

pub(super) fn remove(tree: &Path) -> Result<(), BaseError> {
    match fs::remove_dir_all(tree) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error).at("remove", tree),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_steps_of_mmdebstrap_are_reported() {
        assert_eq!(step_of("I: extracting archives...").unwrap(), "mmdebstrap, which is extracting archives");
        for other in
            ["I: success in 117.2078 seconds", "I: automatically chosen format: directory", "Unpacking..."]
        {
            assert_eq!(step_of(other), None, "{other}");
        }
    }
}
