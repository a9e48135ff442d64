//! Copies of data disks in use, which show one point in time.
//!
//! The disk's machine is paused. The kernel may still write its caches, so a copy counts only if the file did not
//! change meanwhile.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use super::data_disk::copy;
use super::error::{At, HostError, Result};
use super::files;
use super::host::Host;
use super::machine::HostMachine;
use crate::driver::{CapturedLayer, DataDisk, LayerId};

/// Name of the file that marks a paused machine, so that the zone can end the pause after a crash.
const PAUSED: &str = "paused-for-copy";

/// Time without writes before a copy. It is longer than a step of the clock that dates files.
const QUIET: Duration = Duration::from_millis(50);

/// Time limit for new attempts. By default, the kernel writes its caches within 35 s.
const ATTEMPTS_TIMEOUT: Duration = Duration::from_secs(120);

impl Host {
    /// Copies a data disk as a layer while its machine is paused. A frozen machine stays frozen.
    pub(super) fn copy_disk(&self, disk: &DataDisk, layer: &LayerId) -> Result<CapturedLayer> {
        for machine in self.running().into_iter().map(|id| self.host_machine(id)) {
            let has_disk = machine.volumes()?.contains(&disk.volume) || machine.has_qemu_disk(disk.volume);
            if has_disk && !machine.group().is_frozen() {
                files::write_whole(&machine.directory().join(PAUSED), b"")?;
                let copied =
                    machine.group().set_frozen(true).and_then(|()| self.disks.copy_disk(disk, layer));
                return machine.end_pause().and(copied);
            }
        }
        self.disks.copy_disk(disk, layer)
    }
}

impl HostMachine<'_> {
    /// Lets the machine continue, if it was paused for a copy.
    pub(super) fn end_pause(&self) -> Result<()> {
        let mark = self.directory().join(PAUSED);
        if mark.exists() && self.group().is_frozen() {
            self.group().set_frozen(false)?;
        }
        files::remove(&mark)
    }
}

/// Copies a file, again and again until it is not written to during the copy.
pub(super) fn copy_unchanged(from: &Path, to: &Path) -> Result<()> {
    let modified = || fs::metadata(from).and_then(|found| found.modified()).at("read the metadata of", from);
    let started = Instant::now();
    while started.elapsed() < ATTEMPTS_TIMEOUT {
        let before = modified()?;
        std::thread::sleep(QUIET);
        if modified()? == before && copy(from, to).and_then(|()| modified())? == before {
            return Ok(());
        }
    }
    Err(HostError::Other(format!("{} changed during each copy: stop its machine first", from.display())))
}
