//! Directories and files of the zones on this host.

use std::fs;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use super::{At, Error, Result, Settings, SnapshotName, ZoneName};

/// Directories of all zones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZoneDirectories {
    /// Persistent data, with a directory for each zone under `zones`.
    pub state: PathBuf,
    /// Data that can be created again: base templates.
    pub cache: PathBuf,
}

impl ZoneDirectories {
    /// Returns `/var/lib/mesostack` and `/var/cache/mesostack` for root, and the user's own data and cache
    /// directories otherwise.
    ///
    /// # Errors
    /// Returns an error if the user has no home directory.
    pub fn standard() -> Result<Self> {
        if rustix::process::geteuid().is_root() {
            let (state, cache) = (PathBuf::from("/var/lib/mesostack"), PathBuf::from("/var/cache/mesostack"));
            return Ok(Self { state, cache });
        }
        let user_directory = |variable: &str, below_home: &str| {
            let named = std::env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
            named.or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(below_home)))
        };
        match (user_directory("XDG_DATA_HOME", ".local/share"), user_directory("XDG_CACHE_HOME", ".cache")) {
            (Some(state), Some(cache)) => {
                Ok(Self { state: state.join("mesostack"), cache: cache.join("mesostack") })
            }
            _ => Err(Error::Option("no directory for zones: set HOME or XDG_DATA_HOME".into())),
        }
    }

    fn zones(&self) -> PathBuf {
        self.state.join("zones")
    }

    pub(super) fn zone(&self, name: &ZoneName) -> ZoneFiles {
        ZoneFiles {
            directory: self.zones().join(name.as_str()),
            lock: self.zones().join(format!(".{name}.lock")),
        }
    }

    /// Lists the names of this host's zones, in alphabetical order.
    pub fn names(&self) -> Vec<ZoneName> {
        let entries = fs::read_dir(self.zones()).into_iter().flatten();
        let mut names: Vec<ZoneName> =
            entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect();
        names.sort();
        names
    }

    /// Returns the other zones of this host with their settings.
    pub(super) fn others(&self, than: &ZoneName) -> Vec<(String, Settings)> {
        let others = self.names().into_iter().filter(|name| name != than);
        others.filter_map(|name| Some((name.to_string(), self.zone(&name).settings().ok()??))).collect()
    }

    /// Creates the directory of all zones.
    pub(super) fn make(&self) -> Result<()> {
        fs::create_dir_all(self.zones()).at("make", &self.zones())
    }

    /// Removes the directories of all zones if they are empty.
    pub(super) fn remove_if_empty(&self) {
        let _ = fs::remove_dir(self.zones());
        let _ = fs::remove_dir(&self.state);
    }
}

/// Returns the error for a zone that this user does not have.
pub(super) fn no_zone(name: &ZoneName) -> Error {
    let of_root = Path::new("/var/lib/mesostack/zones").join(name.as_str());
    if !rustix::process::geteuid().is_root() && of_root.exists() {
        return Error::Option(format!(
            "zone {name} on this host belongs to root: run this command with sudo"
        ));
    }
    Error::NoZone(name.clone())
}

/// Files of one zone.
#[derive(Clone, Debug)]
pub(super) struct ZoneFiles {
    pub(super) directory: PathBuf,
    /// Lock that is held while the zone is created or removed. It is outside the zone's directory, which is
    /// removed with the zone.
    pub(super) lock: PathBuf,
}

impl ZoneFiles {
    pub(super) fn exists(&self) -> bool {
        self.directory.exists()
    }

    /// Creates the directory for the owner only, since it contains keys and the machines' disks.
    pub(super) fn make(&self) -> Result<()> {
        let mut builder = fs::DirBuilder::new();
        builder.recursive(true).mode(0o700).create(&self.directory).at("make", &self.directory)?;
        let owner_only = fs::Permissions::from_mode(0o700);
        fs::set_permissions(&self.directory, owner_only).at("close", &self.directory)
    }

    pub(super) fn log(&self) -> PathBuf {
        self.directory.join("serve.log")
    }

    pub(super) fn records(&self) -> PathBuf {
        self.directory.join("records.sqlite")
    }

    /// Returns the path of the fault file of a served zone.
    pub(super) fn faults(&self) -> PathBuf {
        self.directory.join("faults.toml")
    }

    /// Returns the path of the lock that the serving process holds. The file contains the process id.
    pub(super) fn serving(&self) -> PathBuf {
        self.directory.join("serve.lock")
    }

    /// Returns the path of the file with the keys of the default accounts. It exists while the zone is
    /// served.
    pub(super) fn keys(&self) -> PathBuf {
        self.directory.join("keys.json")
    }

    /// Removes unfinished files that a killed process left. Only for the process that serves the zone: no
    /// other process writes here then.
    pub(super) fn remove_unfinished(&self) -> Result<()> {
        let entries = fs::read_dir(&self.directory).at("list", &self.directory)?;
        for entry in entries {
            let entry = entry.at("list", &self.directory)?;
            let ours = entry.file_name().to_str().is_some_and(is_unfinished);
            if ours && entry.file_type().is_ok_and(|kind| kind.is_file()) {
                fs::remove_file(entry.path()).at("remove", &entry.path())?;
            }
        }
        Ok(crate::Records::remove_unfinished(&self.records())?)
    }

    /// Returns the path of a copy of the records.
    pub(super) fn snapshot(&self, name: &SnapshotName) -> PathBuf {
        self.directory.join("snapshots").join(format!("{name}.sqlite"))
    }

    /// Returns the names of all copies of the records.
    pub(super) fn snapshots(&self) -> Vec<String> {
        let Ok(entries) = fs::read_dir(self.directory.join("snapshots")) else { return Vec::new() };
        let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        names.filter_map(|name| name.strip_suffix(".sqlite").map(str::to_owned)).collect()
    }

    /// Returns the stored settings of the zone, if there are any.
    pub(super) fn settings(&self) -> Result<Option<Settings>> {
        let path = self.directory.join("settings.json");
        match fs::read(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            text => serde_json::from_slice(&text.at("read", &path)?)
                .map_err(std::io::Error::other)
                .at("read", &path),
        }
    }

    pub(super) fn write_settings(&self, settings: &Settings) -> Result<()> {
        let path = self.directory.join("settings.json");
        let text = serde_json::to_vec(settings).map_err(std::io::Error::other).at("write", &path)?;
        write_whole(&path, &text)
    }
}

/// Prefix of a file's name until it is complete; random letters and digits follow.
const UNFINISHED: &str = ".tmp";
const LETTERS: usize = 6;

fn is_unfinished(name: &str) -> bool {
    let letters = name.strip_prefix(UNFINISHED);
    letters.is_some_and(|rest| rest.len() == LETTERS && rest.bytes().all(|byte| byte.is_ascii_alphanumeric()))
}

/// Writes a file for its owner only. It is complete or does not exist.
pub(super) fn write_whole(path: &Path, text: &[u8]) -> Result<()> {
    use std::io::Write;
    let directory = path.parent().unwrap_or(Path::new("/"));
    // The file has mode 0600 from the start.
    let mut file = tempfile::Builder::new();
    let file = file.prefix(UNFINISHED).rand_bytes(LETTERS).tempfile_in(directory);
    let mut file = file.at("make a file in", directory)?;
    file.write_all(text).and_then(|()| file.as_file().sync_data()).at("write", path)?;
    file.persist(path).map_err(|error| error.error).at("write", path)?;
    Ok(())
}

/// Returns the last lines of a log; empty if there is no log.
pub(super) fn tail(log: &Path) -> String {
    const LINES: usize = 20;
    let text = fs::read(log).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let lines: Vec<_> = text.lines().collect();
    lines[lines.len().saturating_sub(LINES)..].join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unfinished_files_are_removed() {
        let directory = tempfile::tempdir().expect("a directory");
        let places =
            ZoneDirectories { state: directory.path().to_owned(), cache: directory.path().join("cache") };
        let place = places.zone(&"z".parse().expect("a name"));
        place.make().expect("made");
        write_whole(&place.keys(), b"{}").expect("written");
        // A process that is killed while writing leaves such a file.
        let builder =
            tempfile::Builder::new().prefix(UNFINISHED).rand_bytes(LETTERS).tempfile_in(&place.directory);
        let (_, cut_off) = builder.expect("a file").keep().expect("kept");
        for name in ["records.sqlite", "records.new", "records.new-wal"] {
            fs::write(place.directory.join(name), "").expect("written");
        }
        let others = [".tmp", ".tmp-notes", ".tmpabcdefg", "x.tmpabcdef", ".hidden"];
        for name in others {
            fs::write(place.directory.join(name), "theirs").expect("written");
        }
        fs::create_dir(place.directory.join(".tmpABC123")).expect("a directory");
        place.remove_unfinished().expect("removed");
        assert!(!cut_off.exists());
        let mut left: Vec<_> = fs::read_dir(&place.directory)
            .expect("listed")
            .map(|entry| entry.expect("an entry").file_name().into_string().expect("text"))
            .collect();
        left.sort();
        let mut kept: Vec<_> = others.iter().map(|name| (*name).to_owned()).collect();
        kept.extend([".tmpABC123", "keys.json", "records.sqlite"].map(str::to_owned));
        kept.sort();
        assert_eq!(left, kept);
    }
}
