//! The files of the masters, in a temporary folder. The real scripts of backups and restores run on them.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::{Mutex, OnceLock},
};

use flate2::read::GzDecoder;
use mesostack_node::ZOOKEEPER_DATA;
use tempfile::TempDir;

/// A backup of a real ZooKeeper, with three applications.
pub(crate) const BACKUP: &[u8] = include_bytes!("../../../mesostack-backup/src/archive/version-1.tar.gz");
/// The log that has all its data. Its snapshot is that of an empty server.
const LOG: &str = "log.100000001";
/// A file among the data that a master had first.
const FIRST: &str = "first";

/// The programs that the scripts need of a master.
const PROGRAMS: &str = include_str!("master_programs.sh");

/// The folders of the masters, by host key.
#[derive(Debug, Default)]
pub(crate) struct MasterDisks {
    folder: OnceLock<TempDir>,
    disks: Mutex<BTreeMap<String, Disk>>,
}

/// The root folder of a master.
#[derive(Clone, Debug)]
pub(crate) struct Disk(PathBuf);

impl MasterDisks {
    /// Returns a folder for the user's files. It disappears with the nodes.
    pub(crate) fn folder(&self) -> &Path {
        self.folder.get_or_init(|| tempfile::tempdir().expect("a folder")).path()
    }

    /// Copies the user's files, and the disks with these host keys.
    pub(crate) fn copy_from(&self, other: &Self, host_keys: &[String]) {
        for file in other.folder().read_dir().expect("a folder").map(|entry| entry.expect("an entry")) {
            if file.path().is_file() {
                fs::hard_link(file.path(), self.folder().join(file.file_name())).expect("a link");
            }
        }
        for key in host_keys {
            let disk = self.of(key);
            fs::remove_dir_all(&disk.0).expect("a folder");
            assert!(
                Command::new("cp")
                    .arg("-a")
                    .arg(other.of(key).0)
                    .arg(&disk.0)
                    .status()
                    .expect("cp")
                    .success()
            );
            disk.write_settings();
        }
    }

    /// Returns the disk of a machine. A new one has an empty ZooKeeper.
    pub(crate) fn of(&self, host_key: &str) -> Disk {
        let mut disks = self.disks.lock().expect("no panic");
        let root = self.folder().join(format!("disk-{}", disks.len()));
        disks.entry(host_key.to_owned()).or_insert_with(|| Disk::create(root)).clone()
    }
}

impl Disk {
    fn create(root: PathBuf) -> Self {
        let disk = Self(root);
        disk.write_settings();
        fs::create_dir(disk.live()).expect("a folder");
        fs::write(disk.live().join(FIRST), "").expect("a file");
        disk.unpack("snapshot.0");
        disk
    }

    fn write_settings(&self) {
        let folder = self.0.join("etc/mesostack/zookeeper");
        fs::create_dir_all(&folder).expect("a folder");
        fs::write(folder.join("zoo.cfg"), format!("dataDir={}\n", self.0.display())).expect("a file");
    }

    /// Returns the place of a path in ZooKeeper's folder.
    pub(crate) fn path_of(&self, path: &str) -> PathBuf {
        Path::new(path).strip_prefix(ZOOKEEPER_DATA).map_or(path.into(), |rest| self.0.join(rest))
    }

    fn live(&self) -> PathBuf {
        self.0.join("version-2")
    }

    fn unpack(&self, name: &str) {
        let mut archive = tar::Archive::new(GzDecoder::new(BACKUP));
        let mut entries = archive.entries().expect("an archive").map(|entry| entry.expect("an entry"));
        let mut entry =
            entries.find(|entry| entry.path_bytes().ends_with(name.as_bytes())).expect("the file");
        entry.unpack(self.live().join(name)).expect("a file");
    }

    /// Gives ZooKeeper the data that the backup has.
    pub(crate) fn fill(&self) {
        self.unpack(LOG);
    }

    /// Returns true if ZooKeeper has the data that the backup has.
    pub(crate) fn is_filled(&self) -> bool {
        self.live().join(LOG).exists()
    }

    /// Returns true if ZooKeeper's data came from a restore.
    pub(crate) fn is_restored(&self) -> bool {
        self.live().is_dir() && !self.live().join(FIRST).exists()
    }

    /// Returns true if the data from before the first restore is kept.
    pub(crate) fn keeps_first_data(&self) -> bool {
        self.0.join("before-restore").join(FIRST).exists()
    }

    /// Returns the number of folders with data that a repeated restore has found.
    pub(crate) fn later_copies(&self) -> usize {
        let folders = self.0.read_dir().expect("a folder").map(|entry| entry.expect("an entry").path());
        folders
            .filter(|folder| {
                folder.to_string_lossy().contains("/before-restore.") && folder.join(LOG).exists()
            })
            .count()
    }

    /// Runs `ls -lR` on the disk, to compare it with an earlier state.
    pub(crate) fn listing(&self) -> Vec<u8> {
        self.run("ls -lR --full-time \"$root\"")
    }

    pub(crate) fn has_unfinished_restore(&self) -> bool {
        self.0.join("etc/systemd/system/zookeeper.service.d/mesostack-restore.conf").exists()
    }

    pub(crate) fn runs(&self, service: &str) -> bool {
        !self.0.join(format!("{service}.service.stopped")).exists()
    }

    /// Runs a script with this folder in place of `/etc`, and returns its output.
    pub(crate) fn run(&self, script: &str) -> Vec<u8> {
        self.try_run(script).unwrap_or_else(|error| panic!("{script}\n{error}"))
    }

    /// Works like [`Self::run`], but returns the error of a script that fails.
    pub(crate) fn try_run(&self, script: &str) -> Result<Vec<u8>, String> {
        let script =
            format!("{PROGRAMS}{}", script.replace("=/etc/", "=$root/etc/").replace(ZOOKEEPER_DATA, "$root"));
        let mut bash = Command::new("bash");
        let output =
            bash.args(["--noprofile", "--norc", "-c", &script]).env("root", &self.0).output().expect("bash");
        if output.status.success() {
            Ok(output.stdout)
        } else {
            Err(String::from_utf8_lossy(&output.stderr).into_owned())
        }
    }
}
