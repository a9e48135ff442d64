//! Network namespaces, accessed by name.

use std::fs::{self, File};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use super::error::{At, HostError, Result};
use super::files::ignore_absent;
use super::program::ip;

/// Directory in which `ip netns` keeps namespaces.
pub(crate) const DIRECTORY: &str = "/run/netns";

/// File system type of a namespace's file (NSFS_MAGIC in linux/magic.h).
const NSFS_MAGIC: rustix::fs::FsWord = 0x6e73_6673;

/// Returns the path of a namespace.
pub(crate) fn path(name: &str) -> PathBuf {
    Path::new(DIRECTORY).join(name)
}

/// Returns true if the namespace exists. A killed `ip netns add` leaves only an ordinary file.
pub(crate) fn exists(name: &str) -> bool {
    rustix::fs::statfs(path(name)).is_ok_and(|found| found.f_type == NSFS_MAGIC)
}

/// Creates the namespace and enables its loopback interface. Returns false if it exists already.
pub(crate) fn ensure(name: &str) -> Result<bool> {
    if exists(name) {
        return Ok(false);
    }
    if path(name).exists() {
        fs::remove_file(path(name)).at("remove the unfinished namespace", &path(name))?;
    }
    ip("netns add").args([name]).run()?;
    // The zone does not use IPv6. Machines would wait for IPv6 addresses that never come.
    write_sysctl(name, "net/ipv6/conf/all/disable_ipv6", "1")?;
    write_sysctl(name, "net/ipv6/conf/default/disable_ipv6", "1")?;
    super::program::ip_in(name, "link set lo up").run()?;
    Ok(true)
}

/// Removes the namespace. Its interfaces disappear when the last process in it ends.
pub(crate) fn remove(name: &str) -> Result<()> {
    if exists(name) {
        ip("netns delete").args([name]).run()?;
    } else if path(name).exists() {
        fs::remove_file(path(name)).at("remove the unfinished namespace", &path(name))?;
    }
    Ok(())
}

/// Returns the names of all namespaces on the host.
pub(crate) fn all() -> Result<Vec<String>> {
    let directory = Path::new(DIRECTORY);
    match fs::read_dir(directory) {
        Ok(entries) => Ok(entries
            .filter_map(std::result::Result::ok)
            .filter_map(|entry| entry.file_name().into_string().ok())
            .collect()),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(error).at("list", directory),
    }
}

/// Runs a function inside the namespace, on a temporary thread. Sockets that it creates stay in the
/// namespace, whichever thread uses them.
pub(crate) fn inside<T: Send>(name: &str, act: impl FnOnce() -> T + Send) -> Result<T> {
    let path = path(name);
    let file = File::open(&path).at("open the namespace", &path)?;
    std::thread::scope(|scope| {
        scope
            .spawn(|| {
                move_into_link_name_space(file.as_fd(), Some(LinkNameSpaceType::Network))
                    .at("enter the namespace", &path)?;
                Ok(act())
            })
            .join()
            .map_err(|_| HostError::Other(format!("an operation in the namespace {name} panicked")))?
    })
}

/// Writes a kernel setting of the namespace, named as under `/proc/sys`. Ignores a setting that the kernel
/// lacks.
pub(crate) fn write_sysctl(name: &str, setting: &str, value: &str) -> Result<()> {
    let path = Path::new("/proc/sys").join(setting);
    ignore_absent(inside(name, || fs::write(&path, value))?).at("write", &path)
}
