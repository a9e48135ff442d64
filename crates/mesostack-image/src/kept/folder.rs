//! A folder of packages on this computer: its check, and its creation in one step.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, BufRead as _},
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use mesostack_config::read_text;
use sha2::{Digest as _, Sha256};

use crate::{Error, Result};

/// Name of the list of checksums.
pub(crate) const CHECKSUMS: &str = "SHA256SUMS";
pub(super) const MARATHON: &str = "marathon.tar";
pub(super) const SOURCES: &str = "sources.txt";

/// A folder whose files have the listed checksums.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Folder {
    pub path: PathBuf,
    /// The SHA-256 of each file, by the file's name.
    pub files: BTreeMap<String, String>,
}

/// A reason why a folder of packages cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum FolderProblem {
    #[error(
        "it does not exist, and the newest image was not built from it. Copy the folder there, or correct `image.packages`"
    )]
    Absent,
    #[error(
        "{name} cannot be read: {source}. Copy the whole folder that `mesostack image packages` has written"
    )]
    Unreadable { name: String, source: io::Error },
    #[error("line {line} of {CHECKSUMS} is not a checksum with the name of a package. Copy the folder again")]
    BadLine { line: usize },
    #[error(
        "{name} does not have its checksum from {CHECKSUMS}, so one of the two files has changed. Copy the folder again"
    )]
    Changed { name: String },
    #[error("{CHECKSUMS} has no checksum of {name:?}. Remove that file, or copy the folder again")]
    Unlisted { name: String },
    #[error("it has no .deb file. `mesostack image packages` writes a complete folder")]
    NoPackage,
    #[error(
        "it has no {MARATHON}. If Marathon is among its .deb files, write `packages = {{ debs = {{ folder = \"…\" }} }}`"
    )]
    NoContainerImage,
    #[error("it has Marathon's container image, so write `packages = {{ folder = \"…\" }}`")]
    UnusedContainerImage,
    #[error("it exists and is not empty. Name a new folder")]
    NotEmpty,
    #[error("it is a mount point. Name a new folder inside it")]
    MountPoint,
    #[error("it does not exist. Copy the folder there, or leave out --download")]
    AbsentForDownload,
    #[error(
        "the newest image was built from a folder of this name with other files, so this copy may be outdated. Remove this copy to \
         keep the image's packages, or run `mesostack image build --download` to take the folder's packages"
    )]
    OtherThanImage,
    #[error("it cannot be written: {0}")]
    Unwritable(io::Error),
    #[error(
        "the image's packages are not those that its build has recorded. With --download, they come from their sources"
    )]
    NotAsRecorded,
    #[error(
        "it lacks {name:?}, which {SOURCES} lists. Copy the whole folder that `mesostack image packages` has written"
    )]
    Incomplete { name: String },
    #[error(
        "{name} is for {package}, and the base is {base}. Choose a base with {package}, or name the packages' source in \
         `image.packages`. To try this package all the same, remove {SOURCES} and its line in {CHECKSUMS}"
    )]
    OtherRelease { name: String, package: String, base: String },
    #[error(
        "{name} is for {package}, and the base is for {base}. Choose a base for {package}, or name the packages' source in \
         `image.packages`"
    )]
    OtherArchitecture { name: String, package: &'static str, base: &'static str },
}

impl Folder {
    /// Reads each file of a folder, and compares the file with its checksum.
    pub(crate) async fn open(path: &Path) -> Result<Self> {
        let owned = path.to_owned();
        let checked = tokio::task::spawn_blocking(move || checked_files(&owned)).await;
        let files = checked.map_err(|error| Error::invalid(error.to_string()))?;
        Ok(Self {
            files: files.map_err(|problem| Error::Folder { path: path.to_owned(), problem })?,
            path: path.to_owned(),
        })
    }

    /// Returns true if Marathon is a container image, and not a .deb file.
    pub fn has_container_image(&self) -> bool {
        self.files.contains_key(MARATHON)
    }

    /// Returns the list of checksums in the form of `sha256sum`, whatever encoding the folder's list has.
    pub(crate) fn checksums(&self) -> String {
        self.files.iter().map(|(name, sum)| format!("{sum}  {name}\n")).collect()
    }

    /// Returns that list without sources.txt, which an export adds to the files of a folder that lacked it.
    pub(super) fn checksums_of_packages(&self) -> String {
        let mut packages = self.clone();
        packages.files.remove(SOURCES);
        packages.checksums()
    }
}

fn is_part(name: &str) -> bool {
    !name.starts_with('.') && (name.ends_with(".deb") || name == MARATHON || name == SOURCES)
}

/// Parses a list of checksums. A name cannot lead out of the folder.
pub(super) fn parse_checksums(text: &str) -> Result<BTreeMap<String, String>, FolderProblem> {
    let entry = |line: &str| {
        let (sum, name) = line.trim_end().split_once(' ')?;
        let name = name.trim_start_matches([' ', '*']).trim_start_matches("./");
        let is_plain = name.starts_with(|c: char| c != '-')
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "._+~%-".contains(c));
        let is_sum = sum.len() == 64 && sum.bytes().all(|byte| byte.is_ascii_hexdigit());
        (is_sum && is_plain && is_part(name)).then(|| (name.to_owned(), sum.to_ascii_lowercase()))
    };
    let lines = text.lines().zip(1..).filter(|(text, _)| !text.trim().is_empty());
    lines.map(|(text, line)| entry(text).ok_or(FolderProblem::BadLine { line })).collect()
}

fn listed_files(folder: &Path) -> Result<BTreeMap<String, String>, FolderProblem> {
    parse_checksums(&read_text(&folder.join(CHECKSUMS)).map_err(unreadable(CHECKSUMS))?)
}

fn checked_files(folder: &Path) -> Result<BTreeMap<String, String>, FolderProblem> {
    let files = listed_files(folder)?;
    for entry in fs::read_dir(folder).map_err(unreadable("it"))?.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if is_part(&name) && !files.contains_key(&name) {
            return Err(FolderProblem::Unlisted { name });
        }
    }
    for (name, sum) in &files {
        if sha256(&folder.join(name)).map_err(unreadable(name))? != *sum {
            return Err(FolderProblem::Changed { name: name.clone() });
        }
    }
    if files.keys().any(|name| name.ends_with(".deb")) { Ok(files) } else { Err(FolderProblem::NoPackage) }
}

pub(super) fn unreadable(name: &str) -> impl FnOnce(io::Error) -> FolderProblem {
    move |source| FolderProblem::Unreadable { name: name.to_owned(), source }
}

fn sha256(path: &Path) -> io::Result<String> {
    if !fs::metadata(path)?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    let mut file = io::BufReader::with_capacity(1 << 20, fs::File::open(path)?);
    let mut hash = Sha256::new();
    while let part @ [_, ..] = file.fill_buf()? {
        hash.update(part);
        let length = part.len();
        file.consume(length);
    }
    Ok(hex::encode(hash.finalize()))
}

/// A folder that gets its name only when it is complete. The next run removes what a killed run has left.
#[derive(Debug)]
pub(crate) struct NewFolder {
    target: PathBuf,
    /// A folder beside the target, for temporary files and for [`Self::files`].
    pub(crate) work: PathBuf,
}

impl NewFolder {
    pub(crate) fn begin(target: &Path) -> Result<Self> {
        let failed = |problem| Error::Folder { path: target.to_owned(), problem };
        let unwritable = |error| failed(FolderProblem::Unwritable(error));
        if target.exists() && !fs::read_dir(target).is_ok_and(|mut entries| entries.next().is_none()) {
            return Err(failed(FolderProblem::NotEmpty));
        }
        let absolute =
            fs::canonicalize(target).or_else(|_| std::path::absolute(target)).map_err(unwritable)?;
        let device = |path: &Path| fs::metadata(path).map(|metadata| metadata.dev()).ok();
        if device(&absolute) != device(&absolute.join("..")) {
            return Err(failed(FolderProblem::MountPoint));
        }
        let name = absolute.file_name().unwrap_or_default().to_string_lossy();
        let new =
            Self { work: absolute.with_file_name(format!(".{name}.mesostack-partial")), target: absolute };
        fs::remove_dir_all(&new.work).ok();
        fs::create_dir_all(new.files()).map_err(unwritable)?;
        Ok(new)
    }

    /// Returns the folder into which the files are written.
    pub(crate) fn files(&self) -> PathBuf {
        self.work.join("files")
    }

    /// Lists the names in the list of checksums, which has to have the SHA-256 `recorded`.
    pub(crate) fn listed_names(&self, recorded: Option<&str>) -> Result<Vec<String>> {
        if recorded.is_some() && sha256(&self.files().join(CHECKSUMS)).ok().as_deref() != recorded {
            return Err(self.failed(FolderProblem::NotAsRecorded));
        }
        Ok(listed_files(&self.files()).map_err(|problem| self.failed(problem))?.into_keys().collect())
    }

    /// Checks the files, writes them to the disk, and gives the folder its name.
    pub(crate) async fn finish(self) -> Result<Folder> {
        let Folder { path, files } = Folder::open(&self.files()).await?;
        for name in files.keys().map(String::as_str).chain([CHECKSUMS]) {
            fs::File::open(path.join(name))
                .and_then(|file| file.sync_all())
                .map_err(|error| self.unwritable(error))?;
        }
        fs::rename(&path, &self.target).map_err(|error| self.unwritable(error))?;
        Ok(Folder { path: self.target.clone(), files })
    }

    fn unwritable(&self, error: io::Error) -> Error {
        self.failed(FolderProblem::Unwritable(error))
    }

    fn failed(&self, problem: FolderProblem) -> Error {
        Error::Folder { path: self.target.clone(), problem }
    }
}

impl Drop for NewFolder {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.work).ok();
    }
}
