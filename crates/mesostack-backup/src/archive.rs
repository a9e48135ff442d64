//! The file of a backup: a compressed tar archive with the manifest first. The whole archive can be encrypted.

use std::{
    fs::File,
    io::{self, BufReader, BufWriter, Read, Write},
    path::{Path, PathBuf},
};

use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use mesostack_config::parent_folder;
use serde_json::Value;
use sha2::{Digest, Sha256};
use tar::{Builder, EntryType, Header};

use super::{
    BackupFile, Contents, Definitions, Error, Keys, Manifest, Recipient,
    encryption::encrypt,
    error::{local, unreadable},
    file::Origin,
    format::{Format, read_head},
    json_budget::JsonBudget,
    layers,
    manifest::{FileEntry, Refused},
    zookeeper::{Replay, transaction_in},
};

/// Largest size of all files together. ZooKeeper's memory and its logs are far smaller.
pub(super) const MAX_BYTES: u64 = 16 << 30;
/// Largest manifest.
const MAX_MANIFEST: u64 = 16 << 20;
/// Number of files of another archive in which a backup is searched.
const MAX_SEARCHED: usize = 100;

const MANIFEST: &str = "manifest.json";
const GROUPS: &str = "marathon/groups.json";
const APPS: &str = "marathon/apps.json";
const PODS: &str = "marathon/pods.json";
pub(super) const SECRETS: &str = "secrets.json.age";
/// Folder of ZooKeeper's files.
const ZOOKEEPER: &str = "zookeeper/";

/// A backup that was read completely, and is intact.
#[derive(Clone, Debug)]
pub struct Backup {
    pub manifest: Manifest,
    pub definitions: Definitions,
    pub contents: Contents,
}

impl Backup {
    /// Checks everything in the bytes of a backup.
    ///
    /// # Errors
    /// The file is no backup, damaged, too large, or has a newer format; or no key fits.
    pub fn of(file: &BackupFile, keys: &Keys) -> Result<Self, Error> {
        read(file, keys, None)
    }

    /// Returns the bytes from which this backup was read. Opens `path` only for a value that was made in another way.
    ///
    /// # Errors
    /// Those of [`BackupFile::open`].
    pub fn file(&self, path: &Path) -> Result<BackupFile, Error> {
        self.contents.origin.0.clone().map_or_else(|| BackupFile::open(path), Ok)
    }
}

/// A file to put into an archive.
#[derive(Clone, Debug)]
pub(super) enum NewFile {
    Stored { name: String, path: PathBuf },
    Text { path: &'static str, text: Vec<u8> },
}

/// A [`NewFile`] that can be read.
struct OpenFile<'a> {
    /// The path in the archive.
    path: String,
    bytes: u64,
    data: Box<dyn Read + 'a>,
}

impl NewFile {
    /// Returns the files with Marathon's definitions.
    pub(super) fn of_definitions(definitions: &Definitions) -> [Self; 3] {
        let Definitions { groups, apps, pods } = definitions;
        let file = |path, list: &[Value]| {
            let text = format!("{:#}\n", Value::from(list.to_vec()));
            Self::Text { path, text: text.into_bytes() }
        };
        [file(GROUPS, groups), file(APPS, apps), file(PODS, pods)]
    }

    fn open(&self) -> io::Result<OpenFile<'_>> {
        match self {
            Self::Stored { name, path } => {
                let file = File::open(path)?;
                Ok(OpenFile {
                    path: format!("{ZOOKEEPER}{name}"),
                    bytes: file.metadata()?.len(),
                    data: Box::new(BufReader::new(file)),
                })
            }
            Self::Text { path, text } => {
                Ok(OpenFile { path: (*path).to_owned(), bytes: text.len() as u64, data: Box::new(&text[..]) })
            }
        }
    }
}

/// Checks that a new backup overwrites at most an earlier one, which can be damaged.
pub(super) fn check_target(target: &Path) -> Result<(), Error> {
    let metadata = match target.metadata() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        found => found.map_err(local(target))?,
    };
    if !metadata.is_file() {
        return Err(Error::NoRegularFile { path: target.to_owned() });
    }
    if metadata.len() == 0 || is_backup(target).map_err(local(target))? {
        return Ok(());
    }
    Err(Error::WouldOverwrite { path: target.to_owned() })
}

/// Returns true if a file begins like one that mesostack has written.
fn is_backup(path: &Path) -> io::Result<bool> {
    let head = read_head(File::open(path)?)?;
    if matches!(Format::of(&head, path), Ok(Format::Age)) {
        // A backup has no mark if 0.1.8 or the program `age` has encrypted it.
        let has_name = path.file_name().is_some_and(|name| name.to_string_lossy().contains(".tar.gz"));
        return Ok(super::encryption::has_mark(&head) || has_name);
    }
    let mut archive = tar::Archive::new(GzDecoder::new(&head[..]));
    let first = archive.entries()?.raw(true).next().and_then(Result::ok);
    Ok(first.is_some_and(|entry| &*entry.path_bytes() == MANIFEST.as_bytes()))
}

/// Returns the folder for temporary files. The folder of an encrypted backup may be shared, and so gets no plain data.
pub(super) fn folder_for_plain_data(target: &Path, recipients: &[Recipient]) -> PathBuf {
    if recipients.is_empty() { parent_folder(target).to_owned() } else { std::env::temp_dir() }
}

/// Writes a backup, and reads it as a check. `target` has it completely, or is as it was.
/// The whole backup is encrypted if there are `recipients`.
pub(super) fn write(
    target: &Path,
    mut manifest: Manifest,
    files: &[NewFile],
    recipients: &[Recipient],
) -> Result<Manifest, Error> {
    let folder = parent_folder(target);
    // Only its owner can read the new file.
    let create = |folder: &Path| {
        tempfile::Builder::new().prefix(".mesostack-backup.").tempfile_in(folder).map_err(local(folder))
    };
    let mut new = create(&folder_for_plain_data(target, recipients))?;
    for file in files {
        manifest.files.push(entry_of(file).map_err(local(target))?);
    }
    write_archive(new.as_file(), &manifest, files).map_err(local(target))?;
    let bytes: u64 = manifest.files.iter().map(|file| file.bytes).sum();
    if bytes > MAX_BYTES {
        return Err(Error::TooLarge { path: target.to_owned() });
    }
    // An earlier backup is replaced only by one that can be read.
    read_from(new.reopen().map_err(local(target))?, &Keys::default(), target, None)?;
    if !recipients.is_empty() {
        let plain = new.reopen().map_err(local(target))?;
        new = encrypt(recipients, plain, create(folder)?).map_err(local(target))?;
        new.as_file().sync_all().map_err(local(target))?;
    }
    new.persist(target).map_err(|error| Error::Local { path: target.to_owned(), source: error.error })?;
    File::open(folder).and_then(|folder| folder.sync_all()).map_err(local(folder))?;
    Ok(manifest)
}

/// Reads a file, and returns its entry for the manifest.
fn entry_of(file: &NewFile) -> io::Result<FileEntry> {
    let OpenFile { path, bytes, data } = file.open()?;
    let mut data = Hashing { from: data, hash: Sha256::new() };
    io::copy(&mut data, &mut io::sink())?;
    Ok(FileEntry { path, bytes, sha256: hex::encode(data.hash.finalize()) })
}

/// Writes the compressed archive, with the manifest first.
fn write_archive(to: &File, manifest: &Manifest, files: &[NewFile]) -> io::Result<()> {
    let mut archive = Builder::new(GzEncoder::new(BufWriter::new(to), Compression::default()));
    let mut add = |path: &str, bytes: u64, data: &mut dyn Read| {
        let mut header = Header::new_ustar();
        header.set_mode(0o600);
        header.set_size(bytes);
        header.set_mtime(manifest.created.as_second().max(0).cast_unsigned());
        archive.append_data(&mut header, path, data)
    };
    let text = serde_json::to_vec_pretty(manifest)?;
    add(MANIFEST, text.len() as u64, &mut &text[..])?;
    for file in files {
        let OpenFile { path, bytes, mut data } = file.open()?;
        add(&path, bytes, &mut data)?;
    }
    archive.into_inner()?.finish()?.flush()?;
    to.sync_all()
}

/// Reads a backup and checks everything in it. `unpack_to` gets ZooKeeper's files.
pub(super) fn read(file: &BackupFile, keys: &Keys, unpack_to: Option<&Path>) -> Result<Backup, Error> {
    let mut backup = read_from(file.reader(), keys, file.path(), unpack_to)?;
    backup.contents.origin = Origin(Some(file.clone()));
    Ok(backup)
}

/// Returns the error for a tar archive that does not begin with the manifest. `names` are those of its files.
fn other_archive(names: impl Iterator<Item = String>, path: &Path) -> Error {
    let path = path.to_owned();
    for name in names.take(MAX_SEARCHED) {
        if name.contains(".tar.gz") {
            return Error::Packed {
                path,
                form: "an archive around another archive",
                command: "tar -xf FILE",
            };
        }
        if name.contains("zookeeper/snapshot.") {
            return Error::Packed {
                path,
                form: "a backup whose unpacked files were packed again in another way",
                command: "tar --format=ustar -czf NEW manifest.json $(jq -r '.files[].path' manifest.json)",
            };
        }
    }
    Error::NotABackup { path, reason: format!("it does not begin with {MANIFEST}") }
}

fn read_from(from: impl Read, keys: &Keys, path: &Path, unpack_to: Option<&Path>) -> Result<Backup, Error> {
    let not_a_backup = |reason: String| Error::NotABackup { path: path.to_owned(), reason };
    let damaged = |reason: String| Error::Damaged { path: path.to_owned(), reason };
    let failed = |error: io::Error| unreadable(path, &error);
    let mut archive = tar::Archive::new(layers::open(from, keys, path)?);
    let mut entries = archive.entries().map_err(failed)?.raw(true);
    let first = entries.next().ok_or_else(|| not_a_backup("it is empty".to_owned()))?;
    let mut first = first.map_err(failed)?;
    if &*first.path_bytes() != MANIFEST.as_bytes() {
        let all = std::iter::once(first).chain(entries.map_while(Result::ok));
        return Err(other_archive(
            all.map(|entry| String::from_utf8_lossy(&entry.path_bytes()).into_owned()),
            path,
        ));
    }
    let mut budget = JsonBudget::default();
    let mut manifest = read_manifest(&mut first, &mut budget, path)?;
    let mut definitions = Definitions::default();
    let mut replay = None;
    for file in &manifest.files {
        let entry = entries.next().ok_or_else(|| damaged(format!("{} is missing", file.path)))?;
        let mut entry = entry.map_err(failed)?;
        let is_expected = &*entry.path_bytes() == file.path.as_bytes()
            && entry.header().entry_type() == EntryType::Regular
            && entry.size() == file.bytes;
        if !is_expected {
            return Err(damaged(format!("{} is not where the manifest has it", file.path)));
        }
        let in_file =
            |error: io::Error| failed(io::Error::new(error.kind(), format!("{}: {error}", file.path)));
        let mut data = Hashing { from: &mut entry, hash: Sha256::new() };
        match file.path.as_str() {
            GROUPS => definitions.groups = read_list(&mut data, &mut budget).map_err(in_file)?,
            APPS => definitions.apps = read_list(&mut data, &mut budget).map_err(in_file)?,
            PODS => definitions.pods = read_list(&mut data, &mut budget).map_err(in_file)?,
            SECRETS => {
                if let Some(part) = &mut manifest.of_cluster.secrets {
                    part.encrypted = read_text(&mut data, MAX_MANIFEST).map_err(in_file)?;
                }
            }
            other => {
                if let Some(name) = other.strip_prefix(ZOOKEEPER) {
                    read_zookeeper(name, &mut data, unpack_to, &mut replay).map_err(in_file)?;
                }
            }
        }
        io::copy(&mut data, &mut io::sink()).map_err(in_file)?;
        if hex::encode(data.hash.finalize()) != file.sha256 {
            return Err(damaged(format!("{} has another checksum than the manifest", file.path)));
        }
    }
    if entries.next().is_some() {
        return Err(damaged("it has more files than its manifest".to_owned()));
    }
    // The checksum of the compression is at the very end.
    io::copy(&mut archive.into_inner(), &mut io::sink()).map_err(failed)?;
    let replay = replay.ok_or_else(|| damaged("it has no snapshot of ZooKeeper".to_owned()))?;
    let contents = replay.finish().map_err(damaged)?;
    if let Some(wrong) = definitions.invalid() {
        return Err(damaged(format!("{} is no id of Marathon", wrong["id"])));
    }
    let part = &manifest.zookeeper;
    if contents.nodes != part.nodes || contents.ephemeral_nodes != part.ephemeral_nodes {
        return Err(damaged("ZooKeeper's data has another number of nodes than the manifest".to_owned()));
    }
    Ok(Backup { manifest, definitions, contents })
}

/// Reads the manifest of the backup at `path`, and checks the total size of the files that the manifest lists.
fn read_manifest(from: &mut impl Read, budget: &mut JsonBudget, path: &Path) -> Result<Manifest, Error> {
    let failed = |error: io::Error| unreadable(path, &error);
    let text = read_text(from, MAX_MANIFEST).map_err(failed)?;
    let text = budget.read(&text[..]).map_err(failed)?;
    let manifest = Manifest::parse(&text).map_err(|refused| {
        let path = path.to_owned();
        match refused {
            Refused::NotAManifest(reason) => Error::NotABackup { path, reason },
            Refused::Damaged(reason) => Error::Damaged { path, reason: format!("{MANIFEST}: {reason}") },
            Refused::Newer(found) => Error::Newer { path, found },
        }
    })?;
    let total = manifest.files.iter().try_fold(0_u64, |sum, file| sum.checked_add(file.bytes));
    if total.is_none_or(|total| total > MAX_BYTES) {
        return Err(Error::TooLarge { path: path.to_owned() });
    }
    Ok(manifest)
}

/// Reads one of ZooKeeper's files. Its name decides where it is unpacked, so only ZooKeeper's own names are accepted.
fn read_zookeeper(
    name: &str,
    data: impl Read,
    unpack_to: Option<&Path>,
    replay: &mut Option<Replay>,
) -> io::Result<()> {
    let target: Box<dyn Write> = match unpack_to {
        Some(folder) if transaction_in(name, "snapshot").or(transaction_in(name, "log")).is_some() => {
            Box::new(BufWriter::new(File::create_new(folder.join(name))?))
        }
        _ => Box::new(io::sink()),
    };
    match (transaction_in(name, "snapshot"), transaction_in(name, "log"), replay) {
        (Some(transaction), _, replay @ None) => {
            *replay = Some(Replay::of_snapshot(transaction, data, target)?);
            Ok(())
        }
        (_, Some(_), Some(replay)) => replay.log(data, target).map(drop),
        _ => Err(io::Error::other("it is not a file that can follow")),
    }
}

fn read_text(from: &mut impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    from.take(limit + 1).read_to_end(&mut text)?;
    if text.len() as u64 > limit {
        let message = format!("one of its files has more than the limit of {} MiB", limit >> 20);
        return Err(io::Error::new(io::ErrorKind::OutOfMemory, message));
    }
    Ok(text)
}

fn read_list(from: &mut impl Read, budget: &mut JsonBudget) -> io::Result<Vec<Value>> {
    Ok(serde_json::from_slice(&budget.read(from)?)?)
}

/// A reader that computes the checksum.
struct Hashing<R> {
    from: R,
    hash: Sha256,
}

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.from.read(buffer)?;
        self.hash.update(&buffer[..length]);
        Ok(length)
    }
}

#[cfg(test)]
mod tests;
