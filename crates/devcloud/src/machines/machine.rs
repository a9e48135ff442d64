//! A virtual machine in its own network namespace and control group: systemd-nspawn on an overlay root, or
//! [`qemu`].

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rustix::process::Signal;
use uuid::Uuid;

use super::cgroup::{Group, Limits};
use super::disk::Disks;
use super::error::{At, HostError, Result};
use super::hardware::{self, Hardware};
use super::process::{Detached, tail};
use super::{files, mounts, namespace, qemu, router};
use crate::driver::{Machine, Stop};
use crate::zone_name::ZoneName;

/// Time limit for a machine's first process to run, or for QEMU to answer.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// Runs systemd-nspawn with the data disks that the file `$0` lists, and the script `$1` in the machine.
/// Repeats that if the exit status says that the machine has rebooted.
const START_SCRIPT: &str = include_str!("scripts/start-machine.sh");

/// Addition to the base template's network settings that turns link-local IPv6 on, and its path in the machine. It is
/// mounted, so that it does not become part of a template.
const LINK_LOCAL: (&str, &str) = (
    "[Network]\nLinkLocalAddressing=ipv6\nIPv6DuplicateAddressDetection=0\n",
    "/run/systemd/network/10-eth0.network.d/link-local.conf",
);

/// Directory in which systemd-nspawn keeps data about machines.
const NSPAWN_RUN: &str = "/run/systemd/nspawn";

/// Machine on this host, with its directories and its control group.
#[derive(Debug)]
pub(crate) struct HostMachine<'a> {
    pub(crate) zone: &'a ZoneName,
    pub(crate) machine: Uuid,
    /// Control group of the zone.
    pub(crate) group: &'a Group,
    /// State directory of the zone.
    pub(crate) state: &'a Path,
}

/// Program that runs a machine.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Runtime {
    /// systemd-nspawn. With `has_ipv6`, the interfaces get link-local addresses.
    Nspawn { has_ipv6: bool },
    /// QEMU, with a root disk of this size.
    Qemu { root_bytes: u64 },
}

/// Prefix of the names of machines' control groups.
const GROUP_PREFIX: &str = "machine-";

/// Returns the machine that a group of the zone belongs to, if there is one.
pub(crate) fn machine_of_group(name: &str) -> Option<Uuid> {
    Uuid::try_parse(name.strip_prefix(GROUP_PREFIX)?).ok()
}

/// Returns a machine's control group.
pub(crate) fn group_of(zone: &Group, machine: Uuid) -> Group {
    zone.child(&format!("{GROUP_PREFIX}{}", machine.simple()))
}

impl HostMachine<'_> {
    pub(super) fn directory(&self) -> PathBuf {
        self.state.join("machines").join(self.machine.to_string())
    }

    pub(super) fn root(&self) -> PathBuf {
        self.directory().join("root")
    }

    /// Returns the path of the console log.
    pub(crate) fn console(&self) -> PathBuf {
        self.directory().join("console.log")
    }

    /// Returns the path of the list of data disks, see [`super::devices`].
    pub(super) fn devices(&self) -> PathBuf {
        self.directory().join("devices")
    }

    /// Returns the files that show the machine its memory and processors.
    fn hardware(&self) -> Hardware {
        Hardware::new(self.directory().join("hardware"))
    }

    /// Updates the memory use that the running machine sees.
    pub(super) fn refresh_memory(&self) -> Result<()> {
        match self.group().memory_use() {
            Some(used) => self.hardware().refresh(used),
            None => Ok(()),
        }
    }

    pub(super) fn namespace(&self) -> String {
        self.zone.machine_namespace(self.machine)
    }

    /// Returns the machine's control group.
    pub(crate) fn group(&self) -> Group {
        group_of(self.group, self.machine)
    }

    /// Returns true if the machine runs.
    pub(crate) fn runs(&self) -> bool {
        self.group().populated()
    }

    /// Starts the machine unless it runs, and removes what an earlier run left. `connect` creates its links
    /// once the network namespace exists.
    pub(crate) fn start(
        &self,
        machine: &Machine,
        runtime: Runtime,
        disks: &Disks,
        mtu: u32,
        connect: impl FnOnce(&str) -> Result<()>,
    ) -> Result<()> {
        if self.runs() {
            return Ok(());
        }
        self.clean_up()?;
        let directory = self.directory();
        fs::create_dir_all(&directory).at("make", &directory)?;
        let started = (|| {
            namespace::ensure(&self.namespace())?;
            let connect = || connect(&self.namespace());
            let options = match runtime {
                Runtime::Qemu { root_bytes } => {
                    return self.spawn_qemu(machine, root_bytes, disks, mtu, connect);
                }
                Runtime::Nspawn { has_ipv6: true } => vec![self.enable_ipv6()?],
                Runtime::Nspawn { has_ipv6: false } => Vec::new(),
            };
            disks.check_not_of_qemu(machine.volume)?;
            connect()?;
            disks.mount(machine.volume, &machine.layers, &self.root())?;
            self.provide(machine, disks)?;
            self.spawn(machine, options)
        })();
        if started.is_err() {
            // Only the first error is returned.
            if let Err(error) = self.stop(Stop::Forced, Duration::ZERO) {
                tracing::warn!(machine = %self.machine, %error, "the remains of a failed start could not be removed");
            }
        }
        started
    }

    /// Turns IPv6 on in the machine's namespace. Returns the option with which systemd-nspawn mounts [`LINK_LOCAL`].
    fn enable_ipv6(&self) -> Result<String> {
        namespace::write_sysctl(&self.namespace(), "net/ipv6/conf/all/disable_ipv6", "0")?;
        let ((text, seen_at), file) = (LINK_LOCAL, self.directory().join("link-local.conf"));
        fs::write(&file, text).at("write", &file)?;
        // networkd does not run as root.
        fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).at("open", &file)?;
        Ok(format!("--bind-ro={}:{seen_at}", file.display()))
    }

    fn spawn(&self, machine: &Machine, options: Vec<String>) -> Result<()> {
        let group = self.group();
        let log = &self.console();
        let hardware = self.hardware();
        hardware.write(machine)?;
        let mut command = vec![
            "sh".to_owned(),
            "-c".into(),
            START_SCRIPT.into(),
            self.devices().display().to_string(),
            hardware::FIRST_PROCESS.into(),
            "systemd-nspawn".into(),
            "--quiet".into(),
            "--register=no".into(),
            "--keep-unit".into(),
            format!("--directory={}", self.root().display()),
            format!("--machine={}", self.zone.nspawn_machine(self.machine)),
            format!("--hostname={}", machine.host_name),
            format!("--network-namespace-path={}", namespace::path(&self.namespace()).display()),
            // networkd ignores the interface without this capability.
            "--capability=CAP_NET_ADMIN".into(),
            // Otherwise a machine's root could create device nodes for the host's devices, including its
            // disks.
            "--drop-capability=CAP_MKNOD".into(),
            "--kill-signal=SIGRTMIN+3".into(),
            "--resolv-conf=off".into(),
            "--timezone=off".into(),
            "--link-journal=no".into(),
        ];
        command.extend(hardware.options(machine));
        command.extend(options);
        let limits =
            Limits { memory: Some(machine.memory_mib << 20), processors: Some(machine.processors.max(1)) };
        let environment = &[
            // The host may use both versions of control groups. Machines get version 2.
            ("SYSTEMD_NSPAWN_UNIFIED_HIERARCHY", "1"),
            // Otherwise a machine in an existing namespace sees the host's interfaces under /sys.
            ("SYSTEMD_NSPAWN_API_VFS_WRITABLE", "network"),
        ];
        let child = Detached { command, namespace: None, group: &group, limits, log, environment }.start()?;
        // The group "payload" appears when systemd-nspawn has started the machine's first process.
        let payload = group.child("payload");
        self.wait_for_start(machine, "systemd-nspawn", child, || payload.populated())
    }

    /// Waits until `started` is true of the machine, which the process `child` of `program` runs.
    pub(super) fn wait_for_start(
        &self,
        machine: &Machine,
        program: &str,
        mut child: tokio::process::Child,
        started: impl Fn() -> bool,
    ) -> Result<()> {
        let deadline = Instant::now() + START_TIMEOUT;
        while !started() {
            let failed = match child.try_wait() {
                Ok(None) if Instant::now() < deadline => None,
                Ok(None) => Some(format!("{program} did not run it within {START_TIMEOUT:?}")),
                Ok(Some(status)) => Some(format!("{program} ended with {status}")),
                Err(error) => Some(format!("{program} cannot be watched: {error}")),
            };
            if let Some(failed) = failed {
                let console = tail(&self.console(), 2000).unwrap_or_default();
                return Err(HostError::Other(format!(
                    "machine {} ({}) did not start: {failed}; console: {}",
                    machine.host_name,
                    self.machine,
                    console.trim()
                )));
            }
            // Nothing reports the start. The wait is short, and this thread does not belong to
            // the runtime.
            std::thread::sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    /// Stops the machine and removes everything except its disk and console log.
    pub(crate) fn stop(&self, how: Stop, grace: Duration) -> Result<()> {
        let group = self.group();
        // A frozen machine cannot power off.
        if how == Stop::Orderly && group.populated() && !group.is_frozen() && !self.power_off(grace)? {
            tracing::warn!(machine = %self.machine, "the machine did not power off in time and was killed");
        }
        group.kill()?;
        self.clean_up()
    }

    /// Asks the machine to power off and waits for that. Returns false if its time for that is over.
    fn power_off(&self, grace: Duration) -> Result<bool> {
        if qemu::runs_machine(self.state, self.machine) {
            return self.power_off_qemu(grace);
        }
        let supervisor = self.group().child("supervisor");
        for pid in supervisor.members() {
            supervisor.signal(pid, Signal::TERM);
        }
        self.group().wait_until_empty(grace)
    }

    /// Removes what a stopped machine has left on the host.
    pub(super) fn clean_up(&self) -> Result<()> {
        self.reconnect()?;
        self.thaw()?;
        self.release_disks()?;
        self.forget_qemu()?;
        let root = self.root();
        let lock = lock_of(&root);
        mounts::unmount_if_mounted(&root)?;
        if let Some(lock) = lock {
            files::remove(&lock)?;
        }
        let propagated = Path::new(NSPAWN_RUN).join("propagate").join(self.zone.nspawn_machine(self.machine));
        let _ = fs::remove_dir(propagated);
        // The kernel removes a namespace some time later, but the links must be gone before the next start.
        router::delete_links(&self.namespace())?;
        namespace::remove(&self.namespace())?;
        self.group().remove()
    }

    /// Stops the machine and removes everything except its disk.
    pub(crate) fn remove_files(&self) -> Result<()> {
        self.stop(Stop::Forced, Duration::ZERO)?;
        files::remove_tree(&self.directory())
    }
}

/// Returns the path of systemd-nspawn's lock on a machine's root. Call it while the root is mounted, since
/// the name contains the inode of the root directory.
pub(crate) fn lock_of(root: &Path) -> Option<PathBuf> {
    let found = fs::metadata(root).ok()?;
    Some(Path::new(NSPAWN_RUN).join("locks").join(format!("inode-{}:{}", found.dev(), found.ino())))
}

/// Removes systemd-nspawn's data about all machines of the zone. Needed when there are no records of them.
pub(crate) fn clear_nspawn(zone: &ZoneName) {
    let Ok(entries) = fs::read_dir(Path::new(NSPAWN_RUN).join("propagate")) else { return };
    for entry in entries.filter_map(std::result::Result::ok) {
        if entry.file_name().to_str().is_some_and(|name| zone.owns_nspawn_machine(name)) {
            let _ = fs::remove_dir(entry.path());
        }
    }
}
