//! Control groups, which show what belongs to the zone and limit what a machine uses.
//!
//! Every process that the zone starts outside its daemon is in its own group below the zone's group. The
//! groups therefore show what runs. They need no file with process ids, survive the daemon, and are not
//! confused by reused process ids. All processes of a group can be killed at once, including those of a
//! machine, which survive the death of `systemd-nspawn`.

use std::fs::{self, File};
use std::io::{Read, Seek};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};

use super::error::{At, HostError, Result};
use super::files::ignore_absent;
use crate::zone_name::ZoneName;

/// Directory of all zones within each hierarchy.
const PARENT: &str = "mesostack";

/// Mounted hierarchies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hierarchies {
    /// Unified hierarchy (version 2). Hybrid hosts have it besides those of version 1.
    unified: PathBuf,
    /// Hierarchies of version 1 with their controllers.
    version_1: Vec<(String, PathBuf)>,
}

impl Hierarchies {
    /// Finds the hierarchies that are mounted on this host.
    pub(crate) fn find() -> Result<Self> {
        let path = Path::new("/proc/self/mountinfo");
        let text = fs::read_to_string(path).at("read", path)?;
        Self::parse(&text).ok_or_else(|| {
            HostError::Other(
                "no unified control group hierarchy (cgroup2) is mounted; machines need one, mounted at \
                 /sys/fs/cgroup or /sys/fs/cgroup/unified"
                    .into(),
            )
        })
    }

    fn parse(mountinfo: &str) -> Option<Self> {
        let mut unified = None;
        let mut older = Vec::new();
        for line in mountinfo.lines() {
            let (left, right) = line.split_once(" - ")?;
            let mount_point = PathBuf::from(left.split(' ').nth(4)?);
            let mut right = right.split(' ');
            match (right.next()?, right.next_back()?) {
                ("cgroup2", _) if unified.is_none() => unified = Some(mount_point),
                ("cgroup", options) => {
                    let controllers = options.split(',').map(|option| option.trim_start_matches("name="));
                    older.extend(controllers.map(|name| (name.to_owned(), mount_point.clone())));
                }
                _ => {}
            }
        }
        Some(Self { unified: unified?, version_1: older })
    }

    fn of(&self, controller: &str) -> Option<&Path> {
        self.version_1.iter().find(|(name, _)| name == controller).map(|(_, path)| path.as_path())
    }

    /// Returns the group of the whole zone.
    pub(crate) fn zone(&self, zone: &ZoneName) -> Group {
        let mut older: Vec<_> =
            self.version_1.iter().map(|(_, path)| path.join(PARENT).join(zone.as_str())).collect();
        older.dedup();
        Group { hierarchies: self.clone(), name: Path::new(PARENT).join(zone.as_str()), version_1: older }
    }
}

/// Control group, in all hierarchies that have it.
#[derive(Clone, Debug)]
pub(crate) struct Group {
    hierarchies: Hierarchies,
    name: PathBuf,
    version_1: Vec<PathBuf>,
}

/// Limits of a group. `None` means no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Limits {
    /// Memory in bytes.
    pub(crate) memory: Option<u64>,
    /// Processors.
    pub(crate) processors: Option<u32>,
}

/// Memory that a group uses, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct MemoryUse {
    /// Total.
    pub(crate) total: u64,
    /// Part that caches files and can be reclaimed.
    pub(crate) cached: u64,
}

/// Period for sharing processor time, in microseconds; the kernel's default.
const PERIOD: u32 = 100_000;

impl Group {
    /// Returns a group within this one.
    pub(crate) fn child(&self, name: &str) -> Self {
        Self {
            hierarchies: self.hierarchies.clone(),
            name: self.name.join(name),
            version_1: self.version_1.iter().map(|path| path.join(name)).collect(),
        }
    }

    fn path(&self) -> PathBuf {
        self.hierarchies.unified.join(&self.name)
    }

    /// Creates the group and sets its limits, as far as the host's controllers allow. Returns the files into
    /// which a process must write its id to join the group.
    pub(crate) fn make(&self, limits: Limits) -> Result<Vec<PathBuf>> {
        let path = self.path();
        fs::create_dir_all(&path).at("make the control group", &path)?;
        let mut members = vec![path.join("cgroup.procs")];
        if limits != Limits::default() {
            self.enable_controllers();
            if let Some(bytes) = limits.memory {
                let text = bytes.to_string();
                self.limit("memory", "memory.max", &text, "memory.limit_in_bytes", &text, &mut members);
            }
            if let Some(processors) = limits.processors {
                let quota = (u64::from(processors) * u64::from(PERIOD)).to_string();
                let both = format!("{quota} {PERIOD}");
                self.limit("cpu", "cpu.max", &both, "cpu.cfs_quota_us", &quota, &mut members);
            }
        }
        Ok(members)
    }

    /// Moves this process into the group.
    pub(crate) fn join(&self) -> Result<()> {
        for file in self.make(Limits::default())? {
            fs::write(&file, std::process::id().to_string()).at("join the control group by", &file)?;
        }
        Ok(())
    }

    /// Enables the controllers for this group. Ignores errors, since a host may reserve them.
    fn enable_controllers(&self) {
        let mut directory = self.hierarchies.unified.clone();
        for part in &self.name {
            for controller in ["+memory", "+cpu"] {
                let _ = fs::write(directory.join("cgroup.subtree_control"), controller);
            }
            directory.push(part);
        }
    }

    /// Sets one limit in the hierarchy that has its controller.
    fn limit(
        &self,
        controller: &str,
        unified_file: &str,
        unified_value: &str,
        older_file: &str,
        older_value: &str,
        members: &mut Vec<PathBuf>,
    ) {
        let unified = self.path().join(unified_file);
        let outcome = match self.hierarchies.of(controller) {
            _ if unified.exists() => fs::write(&unified, unified_value),
            Some(hierarchy) => {
                let older = hierarchy.join(&self.name);
                let outcome =
                    fs::create_dir_all(&older).and_then(|()| fs::write(older.join(older_file), older_value));
                if outcome.is_ok() {
                    members.push(older.join("cgroup.procs"));
                }
                outcome
            }
            None => Err(std::io::ErrorKind::Unsupported.into()),
        };
        if let Err(error) = outcome {
            tracing::debug!(group = %self.name.display(), controller, %error, "the host cannot set this limit");
        }
    }

    /// Returns the group's memory use; `None` if the host does not measure it.
    pub(crate) fn memory_use(&self) -> Option<MemoryUse> {
        let read = |directory: &Path, total: &str, cached: &str| {
            let total = fs::read_to_string(directory.join(total)).ok()?.trim().parse().ok()?;
            let stat = fs::read_to_string(directory.join("memory.stat")).ok()?;
            let mut lines = stat.lines().filter_map(|line| line.split_once(' '));
            let cached = lines.find(|(name, _)| *name == cached)?.1.parse().ok()?;
            Some(MemoryUse { total, cached })
        };
        let older = || {
            let directory = self.hierarchies.of("memory")?.join(&self.name);
            read(&directory, "memory.usage_in_bytes", "total_cache")
        };
        read(&self.path(), "memory.current", "file").or_else(older)
    }

    /// Returns true if any process is in the group or below it.
    pub(crate) fn populated(&self) -> bool {
        fs::read_to_string(self.path().join("cgroup.events")).is_ok_and(|events| is_populated(&events))
    }

    /// Returns true if the group's processes were told to stop.
    pub(crate) fn is_frozen(&self) -> bool {
        fs::read_to_string(self.path().join("cgroup.freeze")).is_ok_and(|value| value.trim() == "1")
    }

    /// Stops all processes in the group and below it, or lets them continue. Stopped processes can be killed.
    pub(crate) fn set_frozen(&self, frozen: bool) -> Result<()> {
        let path = self.path().join("cgroup.freeze");
        fs::write(&path, if frozen { "1" } else { "0" }).at("write", &path)
    }

    /// Waits until the group has no process left. Returns false if that takes longer than `timeout`.
    pub(crate) fn wait_until_empty(&self, timeout: Duration) -> Result<bool> {
        let deadline = Instant::now() + timeout;
        let path = self.path().join("cgroup.events");
        let mut file = match File::open(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(true),
            file => file.at("open", &path)?,
        };
        loop {
            let mut events = String::new();
            // If the group was removed in the meantime, it is empty.
            if file.rewind().and_then(|()| file.read_to_string(&mut events)).is_err()
                || !is_populated(&events)
            {
                return Ok(true);
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Ok(false);
            }
            let left =
                Timespec::try_from(left).map_err(|_| HostError::Other("the timeout is too long".into()))?;
            // The kernel reports a change of this file as an exceptional condition.
            match poll(&mut [PollFd::new(&file, PollFlags::PRI)], Some(&left)) {
                Ok(_) | Err(rustix::io::Errno::INTR) => {}
                Err(error) => return Err(error).at("watch", &path),
            }
        }
    }

    /// Returns the processes directly in the group.
    pub(crate) fn members(&self) -> Vec<Pid> {
        let text = fs::read_to_string(self.path().join("cgroup.procs")).unwrap_or_default();
        text.lines().filter_map(|line| Pid::from_raw(line.parse().ok()?)).collect()
    }

    /// Sends a signal to a process directly in the group. Returns false if it is not there.
    pub(crate) fn signal(&self, pid: Pid, signal: Signal) -> bool {
        // Opens the process before the check, since a process id can be reused in between.
        pidfd_open(pid, PidfdFlags::empty())
            .is_ok_and(|process| self.members().contains(&pid) && pidfd_send_signal(process, signal).is_ok())
    }

    /// Sends a signal to the process whose id is in a file. Returns false if that process is not in the
    /// group.
    pub(crate) fn signal_process_in(&self, file: &Path, signal: Signal) -> bool {
        fs::read_to_string(file)
            .ok()
            .and_then(|text| Pid::from_raw(text.trim().parse().ok()?))
            .is_some_and(|pid| self.signal(pid, signal))
    }

    /// Kills all processes in the group and below it, and waits until they are gone.
    pub(crate) fn kill(&self) -> Result<()> {
        if !self.path().exists() {
            return Ok(());
        }
        let kill = self.path().join("cgroup.kill");
        let deadline = Instant::now() + Duration::from_secs(10);
        while self.populated() {
            // Kernels before 5.14 lack this file. There the processes are killed one by one until none is
            // left.
            if fs::write(&kill, "1").is_err() {
                self.kill_one_by_one();
            }
            if self.wait_until_empty(Duration::from_millis(200))? {
                break;
            }
            if Instant::now() > deadline {
                return Err(HostError::Other(format!(
                    "processes in the control group {} cannot be killed: {:?}",
                    self.name.display(),
                    self.members()
                )));
            }
        }
        Ok(())
    }

    fn kill_one_by_one(&self) {
        for pid in self.members() {
            self.signal(pid, Signal::KILL);
        }
        for child in self.children() {
            child.kill_one_by_one();
        }
    }

    /// Returns the groups directly below this one.
    pub(crate) fn children(&self) -> Vec<Self> {
        directories(&self.path())
            .iter()
            .filter_map(|path| Some(self.child(path.file_name()?.to_str()?)))
            .collect()
    }

    /// Returns the last part of the group's name.
    pub(crate) fn name(&self) -> &str {
        self.name.file_name().and_then(|name| name.to_str()).unwrap_or_default()
    }

    /// Removes the empty group and all groups below it from all hierarchies.
    pub(crate) fn remove(&self) -> Result<()> {
        for path in std::iter::once(self.path()).chain(self.version_1.iter().cloned()) {
            remove_tree(&path).at("remove the control group", &path)?;
        }
        Ok(())
    }

    /// Removes the directory of all zones if it is empty.
    pub(crate) fn remove_parent_if_unused(&self) {
        let roots = std::iter::once(&self.hierarchies.unified)
            .chain(self.hierarchies.version_1.iter().map(|(_, path)| path));
        for root in roots {
            let _ = fs::remove_dir(root.join(PARENT));
        }
    }
}

fn is_populated(events: &str) -> bool {
    events.lines().any(|line| line == "populated 1")
}

fn directories(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(path) else { return Vec::new() };
    entries
        .filter_map(std::result::Result::ok)
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
        .collect()
}

/// Removes a group's directories, deepest first. The files in them cannot be removed separately.
fn remove_tree(path: &Path) -> std::io::Result<()> {
    for below in directories(path) {
        remove_tree(&below)?;
    }
    ignore_absent(fs::remove_dir(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_cgroup_versions_are_found_on_a_hybrid_host() {
        let found = Hierarchies::parse(
            "22 27 0:21 / /proc rw,relatime - proc proc rw\n\
             30 29 0:26 / /sys/fs/cgroup/cpu rw,relatime - cgroup cgroup rw,cpu,cpuacct\n\
             36 29 0:32 / /sys/fs/cgroup/systemd rw,relatime shared:5 - cgroup cgroup rw,name=systemd\n\
             37 29 0:33 / /sys/fs/cgroup/unified rw,relatime - cgroup2 cgroup2 rw\n",
        )
        .expect("hierarchies");
        assert_eq!(found.unified, Path::new("/sys/fs/cgroup/unified"));
        assert_eq!(found.of("cpuacct"), Some(Path::new("/sys/fs/cgroup/cpu")));
        assert_eq!(found.of("systemd"), Some(Path::new("/sys/fs/cgroup/systemd")));
        assert_eq!(found.of("memory"), None);
    }

    #[test]
    fn a_host_without_cgroup2_is_detected() {
        assert_eq!(Hierarchies::parse("30 29 0:26 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n"), None);
    }
}
