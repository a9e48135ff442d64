//! Data disks of a machine: its block devices and their names.
//!
//! A file beside the machine's root lists them. The machine is started with them, and also reboots with them.
//! Disks are attached to a running machine, or detached, by device nodes in its `/dev`. No program of the
//! machine is run for this, and its symbolic links cannot lead outside its root.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, FileType, Mode, OFlags, ResolveFlags};
use uuid::Uuid;

use super::disk::Disks;
use super::error::{At, HostError, Result};
use super::machine::HostMachine;
use super::{enter, files, loops, qemu};
use crate::driver::{DataDisk, Machine};

/// Device node in a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Node {
    /// Path below the machine's root: `dev/vdb`.
    path: String,
    /// Block device on this host.
    device: PathBuf,
    /// Id of the volume.
    volume: Uuid,
}

/// Returns the name of the disk at a position. The second disk of a machine is `vdb`, like with KVM.
fn device_name(place: u32) -> String {
    let letter = |number: u32| char::from(b'a' + u8::try_from(number % 26).unwrap_or(0));
    match place {
        0..26 => format!("vd{}", letter(place)),
        _ => format!("vd{}{}", letter(place / 26 - 1), letter(place)),
    }
}

/// Returns a disk's serial number: the first 20 digits of its volume's id, like with KVM.
pub(super) fn serial(volume: Uuid) -> String {
    volume.simple().to_string().chars().take(20).collect()
}

/// Returns the nodes of a disk: one by its position, and one by its serial number.
fn device_nodes(disk: &DataDisk, device: &Path) -> [Node; 2] {
    let serial = serial(disk.volume);
    [format!("dev/{}", device_name(disk.place)), format!("dev/disk/by-id/virtio-{serial}")].map(|path| Node {
        path,
        device: device.to_owned(),
        volume: disk.volume,
    })
}

fn line(node: &Node) -> String {
    format!("/{} {} {}\n", node.path, node.device.display(), node.volume)
}

fn parse(line: &str) -> Option<Node> {
    let mut words = line.split(' ');
    let (path, device, volume) = (words.next()?, words.next()?, words.next()?);
    Some(Node {
        path: path.strip_prefix('/')?.to_owned(),
        device: PathBuf::from(device),
        volume: Uuid::try_parse(volume).ok()?,
    })
}

impl HostMachine<'_> {
    /// Makes every data disk of the machine a block device and stores their names.
    pub(super) fn provide(&self, machine: &Machine, disks: &Disks) -> Result<()> {
        let mut nodes = Vec::new();
        for disk in &machine.disks {
            nodes.extend(device_nodes(disk, &loops::attach(&disks.provide(disk)?)?));
        }
        self.write(&nodes)
    }

    /// Gives the running machine exactly these disks. Releases all disks of a machine that does not run.
    pub(crate) fn update_disks(&self, machine: &Machine, disks: &Disks) -> Result<()> {
        if !self.runs() {
            return self.clean_up();
        }
        if qemu::runs_machine(self.state, self.machine) {
            return self.check_qemu_disks(machine);
        }
        let guest = Guest::open(self)?;
        let had = self.nodes()?;
        let wanted: BTreeSet<Uuid> = machine.disks.iter().map(|disk| disk.volume).collect();
        let (kept, gone): (Vec<Node>, Vec<Node>) =
            had.into_iter().partition(|node| wanted.contains(&node.volume));
        for node in &gone {
            if loops::is_attached_to(&node.device, &disks.image(node.volume))
                && loops::is_taken(&node.device)?
            {
                return Err(HostError::Other(format!(
                    "{} is in use in the machine {}: unmount it there, then detach it again",
                    shortest_path_of(node, &gone),
                    machine.host_name
                )));
            }
        }
        for node in &gone {
            guest.remove(&node.path)?;
        }
        self.write(&kept)?;
        for volume in gone.iter().map(|node| node.volume).collect::<BTreeSet<_>>() {
            loops::release(&disks.image(volume))?;
        }
        self.provide(machine, disks)?;
        let nodes = self.nodes()?;
        // The disk was attached again at another position.
        for old in kept.iter().filter(|old| nodes.iter().all(|node| node.path != old.path)) {
            guest.remove(&old.path)?;
        }
        nodes.iter().try_for_each(|node| guest.make(node))
    }

    /// Releases the disks of a machine that does not run.
    pub(super) fn release_disks(&self) -> Result<()> {
        let disks = Disks::new(self.state);
        for volume in self.nodes()?.iter().map(|node| node.volume).collect::<BTreeSet<_>>() {
            loops::release(&disks.image(volume))?;
        }
        files::remove(&self.devices())
    }

    /// Returns the volumes of the machine's disks.
    pub(super) fn volumes(&self) -> Result<BTreeSet<Uuid>> {
        Ok(self.nodes()?.into_iter().map(|node| node.volume).collect())
    }

    fn nodes(&self) -> Result<Vec<Node>> {
        let path = self.devices();
        match fs::read_to_string(&path) {
            Ok(text) => Ok(text.lines().filter_map(parse).collect()),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
            Err(error) => Err(error).at("read", &path),
        }
    }

    fn write(&self, nodes: &[Node]) -> Result<()> {
        match nodes {
            [] => files::remove(&self.devices()),
            _ => files::write_whole(&self.devices(), nodes.iter().map(line).collect::<String>().as_bytes()),
        }
    }
}

/// Returns the shortest path of a disk in the machine.
fn shortest_path_of(of: &Node, among: &[Node]) -> String {
    let same = among.iter().filter(|node| node.volume == of.volume).map(|node| node.path.as_str());
    format!("/{}", same.min_by_key(|path| path.len()).unwrap_or(&of.path))
}

/// Root directory of a running machine.
struct Guest {
    root: File,
    path: PathBuf,
}

impl Guest {
    fn open(place: &HostMachine<'_>) -> Result<Self> {
        let first = enter::first_process(&place.group().child("payload")).ok_or_else(|| {
            HostError::Other(format!("the machine {} has no init process: it is stopping", place.machine))
        })?;
        let path = PathBuf::from(format!("/proc/{first}/root"));
        Ok(Self { root: File::open(&path).at("open", &path)?, path })
    }

    /// Opens a directory of the machine. Symbolic links are resolved within its root.
    fn directory(&self, path: &str) -> std::io::Result<OwnedFd> {
        let flags = OFlags::PATH | OFlags::DIRECTORY | OFlags::CLOEXEC;
        Ok(rustix::fs::openat2(&self.root, path, flags, Mode::empty(), ResolveFlags::IN_ROOT)?)
    }

    /// Creates the device node.
    fn make(&self, node: &Node) -> Result<()> {
        let made = || -> std::io::Result<()> {
            let number = fs::metadata(&node.device)?.rdev();
            let (above, name) = split(&node.path);
            let mut below = String::new();
            for part in above.split('/') {
                let directory = self.directory(if below.is_empty() { "." } else { &below })?;
                match rustix::fs::mkdirat(&directory, part, Mode::from_raw_mode(0o755)) {
                    Ok(()) | Err(rustix::io::Errno::EXIST) => {}
                    Err(error) => return Err(error.into()),
                }
                below = format!("{below}/{part}").trim_start_matches('/').to_owned();
            }
            let directory = self.directory(above)?;
            match rustix::fs::statat(&directory, name, AtFlags::SYMLINK_NOFOLLOW) {
                Ok(found)
                    if FileType::from_raw_mode(found.st_mode) == FileType::BlockDevice
                        && found.st_rdev == number =>
                {
                    return Ok(());
                }
                Ok(_) => rustix::fs::unlinkat(&directory, name, AtFlags::empty())?,
                Err(rustix::io::Errno::NOENT) => {}
                Err(error) => return Err(error.into()),
            }
            let mode = Mode::from_raw_mode(0o660);
            Ok(rustix::fs::mknodat(&directory, name, FileType::BlockDevice, mode, number)?)
        };
        made().at("create a device in the machine at", &self.path.join(&node.path))
    }

    /// Removes a device node, and with it anything mounted there for the machine.
    fn remove(&self, path: &str) -> Result<()> {
        let (above, name) = split(path);
        let removed = match self.directory(above) {
            Ok(directory) => {
                rustix::fs::unlinkat(&directory, name, AtFlags::empty()).map_err(std::io::Error::from)
            }
            Err(error) => Err(error),
        };
        match removed {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
            removed => removed.at("remove a device from the machine at", &self.path.join(path)),
        }
    }
}

fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or((".", path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disks_are_named_by_their_position() {
        let names = [1, 2, 4, 25, 26, 63].map(device_name);
        assert_eq!(names, ["vdb", "vdc", "vde", "vdz", "vdaa", "vdbl"]);
    }

    #[test]
    fn device_lines_parse_back_to_nodes() {
        let volume = Uuid::from_u128(0x1234_5678_9abc_def0_1234_5678_9abc_def0);
        let disk = DataDisk { volume, place: 1, layers: Vec::new(), bytes: 1 };
        let nodes = device_nodes(&disk, Path::new("/dev/loop7"));
        assert_eq!(line(&nodes[0]), format!("/dev/vdb /dev/loop7 {volume}\n"));
        assert_eq!(nodes[1].path, "dev/disk/by-id/virtio-123456789abcdef01234");
        for node in nodes {
            assert_eq!(parse(line(&node).trim_end()), Some(node));
        }
        assert_eq!(parse("torn"), None);
    }
}
