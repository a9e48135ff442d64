//! The packages of an image, with all local files already read.
//!
//! Local files are read and the stand-in packages are made here, before anything is created in the cloud. The
//! recipe is a pure function of the result.

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use mesostack_config::{ContainerImage, PackageSource, Packages};
use sha2::{Digest, Sha256};

use crate::{
    error::{Error, Result},
    kept::{Folder, FolderProblem, SourceKey, SourceKind, Wanted},
    signing_key,
};

/// Environment variable with the path of the program that makes the stand-in packages. Needed if it is not
/// beside this executable.
pub const STANDIN_VARIABLE: &str = "MESOSTACK_STANDIN";

/// The largest package in bytes. A build keeps its local packages in memory.
const MAX_PACKAGE_SIZE: u64 = 1 << 30;

/// File name of the program that makes the stand-in packages.
const STANDIN_PROGRAM: &str = "mesostack-standin";

/// Packages of an image, with local files read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolvedPackages {
    pub(super) label: &'static str,
    pub(super) sources: Vec<Source>,
    /// The packages, if they do not come from `sources`.
    pub(super) given: Option<Wanted>,
}

/// A source of packages, with local files read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Source {
    ClusterD { archive: String, key: Key, fingerprint: String, version: String },
    MarathonImage(ContainerImage),
    Local(LocalFile),
    Url { url: String, sha256: String },
    Apt { source: String, key: Key, fingerprint: String, install: Vec<String> },
}

impl Source {
    /// Returns the name of the source's files in images. A renewed signing key or another password does not change it.
    pub(super) fn key(&self) -> SourceKey {
        match self {
            Self::ClusterD { archive, version, .. } => {
                SourceKey::new(SourceKind::ClusterD, &format!("{archive} {version}"))
            }
            Self::MarathonImage(image) => SourceKey::new(SourceKind::Marathon, &image.to_string()),
            Self::Local(file) => SourceKey::new(SourceKind::File, &file.sha256),
            Self::Url { sha256, .. } => SourceKey::new(SourceKind::Url, sha256),
            Self::Apt { source, install, .. } => {
                SourceKey::new(SourceKind::Apt, &format!("{source} {}", install.join(" ")))
            }
        }
    }
}

/// Key of an apt source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Key {
    Url(String),
    Local(LocalFile),
}

impl Key {
    async fn load(key: &str) -> Result<Self> {
        if key.starts_with("http://") || key.starts_with("https://") {
            Ok(Self::Url(key.to_owned()))
        } else {
            let path = Path::new(key);
            let contents = signing_key::read(path).map_err(unreadable(path))?;
            Ok(Self::Local(LocalFile::new(file_name(path), contents)))
        }
    }
}

/// A local file that is copied to the build machine.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct LocalFile {
    pub(super) name: String,
    pub(super) sha256: String,
    pub(super) contents: Arc<[u8]>,
}

impl std::fmt::Debug for LocalFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({} bytes, sha256 {})", self.name, self.contents.len(), self.sha256)
    }
}

impl LocalFile {
    fn new(name: String, contents: Vec<u8>) -> Self {
        Self { name, sha256: hex::encode(Sha256::digest(&contents)), contents: contents.into() }
    }

    async fn read(path: &Path) -> Result<Self> {
        let owned = path.to_owned();
        let reading = tokio::task::spawn_blocking(move || user_files::read_bytes(&owned, MAX_PACKAGE_SIZE));
        let contents = reading.await.unwrap_or_else(|error| Err(error.into())).map_err(unreadable(path))?;
        Ok(Self::new(file_name(path), contents))
    }
}

pub(super) fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned()
}

fn unreadable(path: &Path) -> impl FnOnce(io::Error) -> Error {
    move |source| Error::Unreadable { path: path.to_owned(), source }
}

impl ResolvedPackages {
    /// Reads every local file that `packages` names, and makes the stand-in packages if needed. `standin` is
    /// the path of the program that makes them. By default it is taken from [`STANDIN_VARIABLE`] or from the
    /// directory of this executable.
    ///
    /// # Errors
    /// [`Error::Unreadable`], [`Error::NotAPackage`], [`Error::NoPackager`] or [`Error::Packager`].
    pub async fn load(packages: &Packages, standin: Option<&Path>) -> Result<Self> {
        if let Some(path) = packages.folder() {
            return Self::of_folder(packages, path).await;
        }
        Ok(match packages {
            Packages::ClusterD { marathon, archive } => {
                let mesos = match &archive.package {
                    Some(package) => resolve(package).await?,
                    None => Source::ClusterD {
                        archive: archive.base_url.clone(),
                        key: Key::load(&archive.key).await?,
                        fingerprint: archive.fingerprint.clone(),
                        version: archive.version.clone(),
                    },
                };
                Self {
                    label: "clusterd",
                    sources: vec![mesos, Source::MarathonImage(marathon.clone())],
                    given: None,
                }
            }
            Packages::StandIn => Self {
                label: "standin",
                sources: stand_ins(&find_packager(standin)?).await?,
                given: Some(Wanted::StandIns),
            },
            Packages::Debs(list) => {
                let mut sources = Vec::with_capacity(list.len());
                for source in list {
                    sources.push(resolve(source).await?);
                }
                Self { label: "debs", sources, given: None }
            }
        })
    }

    async fn of_folder(packages: &Packages, path: &Path) -> Result<Self> {
        let (label, sources) = match packages {
            Packages::ClusterD { marathon, .. } => {
                ("clusterd", vec![Source::MarathonImage(marathon.clone())])
            }
            Packages::Debs(_) | Packages::StandIn => ("debs", Vec::new()),
        };
        if matches!(path.try_exists(), Ok(false)) {
            return Ok(Self { label, sources, given: Some(Wanted::AbsentFolder(path.to_owned())) });
        }
        let folder = Folder::open(path).await?;
        let problem = match (folder.has_container_image(), &sources[..]) {
            (true, []) => FolderProblem::UnusedContainerImage,
            (false, [_]) => FolderProblem::NoContainerImage,
            _ => return Ok(Self { label, sources, given: Some(Wanted::Folder(folder)) }),
        };
        Err(Error::Folder { path: path.to_owned(), problem })
    }

    pub(crate) fn wanted(&self) -> Wanted {
        self.given.clone().unwrap_or_else(|| Wanted::Sources(self.sources.iter().map(Source::key).collect()))
    }

    pub(super) fn local_files(&self) -> impl Iterator<Item = &LocalFile> {
        self.sources.iter().filter_map(|source| match source {
            Source::Local(file)
            | Source::Apt { key: Key::Local(file), .. }
            | Source::ClusterD { key: Key::Local(file), .. } => Some(file),
            _ => None,
        })
    }
}

async fn resolve(source: &PackageSource) -> Result<Source> {
    Ok(match source {
        PackageSource::Folder(path) => return Err(Error::NotAPackage { path: path.clone() }),
        PackageSource::File(path) => Source::Local(package(path).await?),
        PackageSource::Url { url, sha256 } => Source::Url { url: url.clone(), sha256: sha256.clone() },
        PackageSource::Apt { source, key, fingerprint, install } => Source::Apt {
            source: source.split_whitespace().collect::<Vec<_>>().join(" "),
            key: Key::load(key).await?,
            fingerprint: fingerprint.replace(' ', "").to_ascii_uppercase(),
            install: install.clone(),
        },
    })
}

/// Reads a Debian package: an `ar` archive whose first member is `debian-binary`.
async fn package(path: &Path) -> Result<LocalFile> {
    let file = LocalFile::read(path).await?;
    if file.contents.starts_with(b"!<arch>\ndebian-binary") {
        Ok(file)
    } else {
        Err(Error::NotAPackage { path: path.to_owned() })
    }
}

fn find_packager(given: Option<&Path>) -> Result<PathBuf> {
    if let Some(path) = given {
        return Ok(path.to_owned());
    }
    if let Some(path) = std::env::var_os(STANDIN_VARIABLE).filter(|path| !path.is_empty()) {
        return Ok(mesostack_config::expand_path(path));
    }
    let beside = std::env::current_exe().ok().and_then(|own| Some(own.parent()?.join(STANDIN_PROGRAM)));
    match beside {
        Some(path) if path.is_file() => Ok(path),
        looked_at => Err(Error::NoPackager { looked_at }),
    }
}

async fn stand_ins(packager: &Path) -> Result<Vec<Source>> {
    let failed = |reason: String| Error::Packager { program: packager.to_owned(), reason };
    let out = tempfile::tempdir().map_err(|error| failed(error.to_string()))?;
    let output = tokio::process::Command::new(packager)
        .arg("packages")
        .arg("--out")
        .arg(out.path())
        .kill_on_drop(true)
        .output()
        .await
        .map_err(|error| failed(error.to_string()))?;
    if !output.status.success() {
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(failed(format!("{}: {}", output.status, said.trim())));
    }
    let mut paths: Vec<PathBuf> = std::fs::read_dir(out.path())
        .map_err(|error| failed(error.to_string()))?
        .filter_map(|entry| entry.ok().map(|entry| entry.path()))
        .filter(|path| path.extension().is_some_and(|extension| extension == "deb"))
        .collect();
    if paths.is_empty() {
        return Err(failed("it made no package".to_owned()));
    }
    paths.sort();
    let mut sources = Vec::with_capacity(paths.len());
    for path in paths {
        sources.push(Source::Local(package(&path).await?));
    }
    Ok(sources)
}

#[cfg(test)]
mod tests {

    use super::*;

    #[tokio::test]
    async fn a_file_that_is_no_package_is_refused_before_anything_is_made() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("mesos.deb");
        std::fs::write(&path, "<html>404</html>").unwrap();
        let error =
            ResolvedPackages::load(&Packages::Debs(vec![PackageSource::File(path)]), None).await.unwrap_err();
        assert!(matches!(error, Error::NotAPackage { .. }), "{error}");
    }

    #[tokio::test]
    async fn a_package_past_the_limit_is_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(3 * MAX_PACKAGE_SIZE).unwrap();
        let error = package(file.path()).await.unwrap_err();
        let is_too_large = |source: &io::Error| source.kind() == io::ErrorKind::FileTooLarge;
        assert!(matches!(&error, Error::Unreadable { source, .. } if is_too_large(source)), "{error}");
    }

    #[tokio::test]
    async fn the_stand_ins_are_packaged_by_their_own_program_and_then_like_any_local_package() {
        let directory = tempfile::tempdir().unwrap();
        let program = directory.path().join("packager");
        let script = "#!/bin/sh\n[ \"$1 $2\" = 'packages --out' ] || exit 9\n\
            for name in mesos marathon; do printf '!<arch>\\ndebian-binary %s' $name > \"$3/$name.deb\"; done\n";
        // A child of another test would inherit a file that this process writes, and Linux runs no such file.
        let write = ["-c", r#"printf %s "$0" > "$1" && chmod 755 "$1""#, script];
        assert!(std::process::Command::new("sh").args(write).arg(&program).status().unwrap().success());
        let material = ResolvedPackages::load(&Packages::StandIn, Some(&program)).await.unwrap();
        let names: Vec<_> = material.local_files().map(|file| file.name.clone()).collect();
        assert_eq!(names, ["marathon.deb", "mesos.deb"]);
    }

    #[tokio::test]
    async fn a_packager_that_fails_is_quoted() {
        let error =
            ResolvedPackages::load(&Packages::StandIn, Some(Path::new("/bin/false"))).await.unwrap_err();
        assert!(error.to_string().contains("/bin/false"), "{error}");
    }
}
