//! Machines under QEMU, with their own kernel and a root disk of real size.
//!
//! QEMU runs in the machine's network namespace and control group, so it is found and removed like a
//! container. Its root disk is made at the first start. It is a copy of the template's disk image, which boots
//! through its own boot loader, or else an ext4 file system with the volume's layers, for the zone's kernel.

mod boot_options;
mod command;
mod monitor;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use uuid::Uuid;

pub(crate) use self::command::{Accelerator, PROGRAM};
use self::command::{Boot, Guest};
use super::cgroup::Limits;
use super::disk::Disks;
use super::error::{At, HostError, Result};
use super::machine::HostMachine;
use super::process::Detached;
use super::program::ip_in;
use super::{files, mounts, router};
use crate::driver::{LayerId, Machine};

/// Name of the layer with the kernel and its modules.
pub(crate) const KERNEL_LAYER: &str = "qemu-kernel";

/// Path of the kernel in its layer.
pub(crate) const KERNEL_IMAGE: &str = "boot/vmlinuz";

/// Factor by which a QEMU machine has more time to power off than a container.
const GRACE_FACTOR: u32 = 4;

/// Time between two presses of the power button. A guest that is still booting misses them.
const BUTTON_INTERVAL: Duration = Duration::from_secs(3);

/// Returns the path of the kernel of the zone with this state directory.
fn kernel(state: &Path) -> PathBuf {
    Disks::new(state).layers().join(KERNEL_LAYER).join(KERNEL_IMAGE)
}

/// Returns the path of the file that lists a machine's data disks while it runs under QEMU.
fn disk_list(state: &Path, machine: Uuid) -> PathBuf {
    state.join("machines").join(machine.to_string()).join("qemu-disks")
}

/// Returns true if the machine of the zone with this state directory was started under QEMU.
pub(crate) fn runs_machine(state: &Path, machine: Uuid) -> bool {
    disk_list(state, machine).exists()
}

/// Returns the machine's data disks with their sizes, a line for each.
fn listed_disks(machine: &Machine) -> String {
    let mut lines: Vec<_> =
        machine.disks.iter().map(|disk| format!("{} {}\n", disk.volume, disk.bytes)).collect();
    lines.sort();
    lines.concat()
}

impl HostMachine<'_> {
    /// Starts QEMU in the machine's network namespace. `connect` creates the links to the routers.
    pub(super) fn spawn_qemu(
        &self,
        machine: &Machine,
        root_bytes: u64,
        disks: &Disks,
        mtu: u32,
        connect: impl FnOnce() -> Result<()>,
    ) -> Result<()> {
        let accelerator = Accelerator::stored(self.state).ok_or_else(|| {
            HostError::Other(format!(
                "zone {0} is not prepared for machines under QEMU: run `mesostack zone up --name {0} --qemu`",
                self.zone
            ))
        })?;
        let (boot, root_disk) = self.provide_root_disk(machine, root_bytes, disks)?;
        let data_disks = machine.disks.iter().map(|disk| Ok((disk, disks.provide(disk)?)));
        let mut data_disks = data_disks.collect::<Result<Vec<_>>>()?;
        data_disks.sort_by_key(|(disk, _)| disk.place);

        let namespace = &self.namespace();
        for number in 0..machine.interfaces.len() {
            let bridge = router::bridge_of(&format!("eth{number}"));
            ip_in(namespace, &format!("link add {bridge} up type bridge")).run()?;
            ip_in(namespace, &format!("tuntap add tap{number} mode tap")).run()?;
            ip_in(namespace, &format!("link set tap{number} mtu {mtu} master {bridge} up")).run()?;
        }
        connect()?;

        files::write_whole(&disk_list(self.state, self.machine), listed_disks(machine).as_bytes())?;
        let guest = Guest { machine, accelerator, boot, root_disk, data_disks, mtu };
        let child = Detached {
            command: guest.command(),
            namespace: Some(namespace),
            group: &self.group(),
            // QEMU itself limits the guest's memory and processors.
            limits: Limits::default(),
            log: &self.console(),
            environment: &[],
        };
        let answers = || monitor::execute(namespace, "query-status").is_ok();
        self.wait_for_start(machine, PROGRAM, child.start()?, answers)
    }

    /// Returns how the machine boots, and the file of its root disk.
    fn provide_root_disk(&self, machine: &Machine, bytes: u64, disks: &Disks) -> Result<(Boot, PathBuf)> {
        if let Some(image) = disks.whole_disk(&machine.layers)? {
            return Ok((Boot::Disk, disks.provide_root_from_image(machine.volume, &image, bytes)?));
        }
        let root = self.root();
        let layers = [&[LayerId(KERNEL_LAYER.to_owned())], machine.layers.as_slice()].concat();
        disks.mount(machine.volume, &layers, &root)?;
        let options = boot_options::read(&root)?;
        let root_disk = disks.provide_root(machine.volume, &root, bytes)?;
        mounts::unmount_if_mounted(&root)?;
        Ok((Boot::Kernel { kernel: kernel(self.state), options }, root_disk))
    }

    /// Presses the power button until QEMU has ended. Returns false if the machine's time for that is over.
    pub(super) fn power_off_qemu(&self, grace: Duration) -> Result<bool> {
        let deadline = Instant::now() + grace * GRACE_FACTOR;
        while Instant::now() < deadline {
            if let Err(error) = monitor::execute(&self.namespace(), "system_powerdown") {
                tracing::debug!(machine = %self.machine, %error, "the power button could not be pressed");
            }
            if self.group().wait_until_empty(BUTTON_INTERVAL)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Checks that QEMU was started with exactly the data disks of `machine`.
    pub(super) fn check_qemu_disks(&self, machine: &Machine) -> Result<()> {
        let list = disk_list(self.state, self.machine);
        if fs::read_to_string(&list).at("read", &list)? == listed_disks(machine) {
            return Ok(());
        }
        Err(HostError::Other(format!(
            "machine {} runs under QEMU, whose data disks change only while it is stopped: stop it first",
            machine.host_name
        )))
    }

    /// Returns true if QEMU was started with this data disk.
    pub(super) fn has_qemu_disk(&self, volume: Uuid) -> bool {
        let list = fs::read_to_string(disk_list(self.state, self.machine));
        list.is_ok_and(|list| list.contains(&volume.to_string()))
    }

    /// Removes the record that the machine runs under QEMU.
    pub(super) fn forget_qemu(&self) -> Result<()> {
        files::remove(&disk_list(self.state, self.machine))
    }
}
