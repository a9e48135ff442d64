//! Data disks, and root disks of QEMU machines: sparse files that machines use as block devices.

use std::fs::{self, File, OpenOptions};
use std::path::{Path, PathBuf};

use uuid::Uuid;

use super::disk::{COPY_TIMEOUT, Disks};
use super::error::{At, HostError, Result};
use super::files;
use super::live_copy::copy_unchanged;
use super::program::Program;
use crate::driver::{CapturedLayer, DataDisk, LayerId};

/// Makes a file system from a stack of layers (`$1`, the topmost first) in the file `$2`. The stack is
/// mounted at `$3`, visible only to this program.
const MAKE_FILE_SYSTEM: &str = include_str!("scripts/make-file-system.sh");

impl Disks {
    /// Returns the path of a volume's file.
    pub(crate) fn image(&self, volume: Uuid) -> PathBuf {
        self.volume(volume).join("disk")
    }

    /// Returns the data disk's file with the right size. Creates it from the disk's initial layers if it does
    /// not exist.
    pub(crate) fn provide(&self, disk: &DataDisk) -> Result<PathBuf> {
        self.provide_file(disk.volume, disk.bytes, |unfinished| self.create_file(disk, unfinished))
    }

    /// Returns the file of an empty data disk. Creates it with random bytes at its start if it does not exist.
    pub(crate) fn provide_random(&self, disk: &DataDisk) -> Result<PathBuf> {
        self.provide_file(disk.volume, disk.bytes, |unfinished| {
            let mut start = vec![0; 2 << 20];
            rand::fill(&mut start[..]);
            fs::write(unfinished, start).at("make", unfinished)
        })
    }

    /// Returns the file of a QEMU machine's root disk. Creates it with the files below `tree` if it does not
    /// exist. It never shrinks, since that would destroy its file system.
    pub(crate) fn provide_root(&self, volume: Uuid, tree: &Path, bytes: u64) -> Result<PathBuf> {
        let before = fs::metadata(self.image(volume)).map_or(0, |found| found.len());
        self.provide_file(volume, bytes.max(before), |unfinished| {
            File::create(unfinished).and_then(|file| file.set_len(bytes)).at("make", unfinished)?;
            let program = Program::new("mke2fs").line("-q -F -t ext4 -E lazy_journal_init=1 -d");
            let program = program.args([tree.to_string_lossy(), unfinished.to_string_lossy()]);
            program.within_time(COPY_TIMEOUT).run().map(drop).map_err(|error| {
                HostError::Other(format!(
                    "could not copy the template to a root disk of {} MiB; a larger rootdisksize may help: {error}",
                    bytes >> 20
                ))
            })
        })
    }

    /// Checks that a root disk's written data is in its writable layer, and not in the file of a QEMU machine.
    pub(crate) fn check_not_of_qemu(&self, volume: Uuid) -> Result<()> {
        if !self.image(volume).exists() {
            return Ok(());
        }
        Err(HostError::Other(format!(
            "volume {volume} is the root disk of a QEMU machine and cannot become a template, a snapshot or a \
             container's disk: use a machine from a disk image, or one whose service offering has no host tag"
        )))
    }

    /// Returns a volume's file with this size. `create` writes a new one at the path that it is given.
    pub(super) fn provide_file(
        &self,
        volume: Uuid,
        bytes: u64,
        create: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<PathBuf> {
        let image = self.image(volume);
        if !image.exists() {
            let directory = self.volume(volume);
            fs::create_dir_all(&directory).at("make", &directory)?;
            let unfinished = directory.join(".disk.unfinished");
            files::remove(&unfinished)?;
            create(&unfinished)?;
            move_into_place(&unfinished, &image)?;
        }
        let file = OpenOptions::new().write(true).open(&image).at("open", &image)?;
        if file.metadata().at("read the metadata of", &image)?.len() != bytes {
            file.set_len(bytes).at("resize", &image)?;
        }
        Ok(image)
    }

    /// Creates the file of a new disk.
    fn create_file(&self, disk: &DataDisk, unfinished: &Path) -> Result<()> {
        let resized = |file: &File| file.set_len(disk.bytes).at("resize", unfinished);
        if let Some(whole) = self.whole_disk(&disk.layers)? {
            return copy(&whole, unfinished);
        }
        resized(&File::create(unfinished).at("make", unfinished)?)?;
        if disk.layers.is_empty() {
            return Ok(());
        }
        let together = self.volume(disk.volume).join(".tree");
        fs::create_dir_all(&together).at("make", &together)?;
        let mut layers = disk.layers.iter().rev().map(|layer| Ok(self.layer(layer)?.display().to_string()));
        let mut layers = layers.by_ref().collect::<Result<Vec<_>>>()?;
        if layers.len() == 1 {
            // overlayfs without a writable layer needs at least two layers.
            layers.push(together.display().to_string());
        }
        let arguments = [layers.join(":"), unfinished.display().to_string(), together.display().to_string()];
        let program = Program::new("unshare").line("--mount --propagation private -- sh -c");
        let result = program.args([MAKE_FILE_SYSTEM, "sh"]).args(arguments).within_time(COPY_TIMEOUT).run();
        remove_directory(&together)?;
        result.map(drop)
    }

    /// Copies the whole disk as the layer `layer`, unless the layer exists.
    pub(crate) fn copy_disk(&self, disk: &DataDisk, layer: &LayerId) -> Result<CapturedLayer> {
        self.provide_file_layer(layer, |unfinished| copy_unchanged(&self.provide(disk)?, unfinished))
    }
}

fn remove_directory(directory: &Path) -> Result<()> {
    fs::remove_dir(directory).at("remove", directory)
}

/// Copies a sparse file. Both files share their blocks if the file system supports that.
pub(super) fn copy(from: &Path, to: &Path) -> Result<()> {
    let program = Program::new("cp").args(["--sparse=always", "--reflink=auto", "--"]);
    program.args([from.to_string_lossy(), to.to_string_lossy()]).within_time(COPY_TIMEOUT).run().map(drop)
}

/// Renames a finished file, durable even if the power fails.
pub(super) fn move_into_place(unfinished: &Path, kept: &Path) -> Result<()> {
    File::open(unfinished).and_then(|file| file.sync_all()).at("sync", unfinished)?;
    fs::rename(unfinished, kept).at("keep", unfinished)?;
    files::sync_directory(kept.parent().unwrap_or(Path::new("/")))
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Seek, SeekFrom, Write};

    use super::*;
    use crate::machines::disk::size;

    fn disks() -> (tempfile::TempDir, Disks) {
        let directory = tempfile::tempdir().expect("a directory");
        let disks = Disks::new(directory.path());
        fs::create_dir_all(disks.layers()).expect("layers");
        (directory, disks)
    }

    fn disk(number: u128, layers: &[&str], bytes: u64) -> DataDisk {
        let layers = layers.iter().map(|layer| LayerId((*layer).into())).collect();
        DataDisk { volume: Uuid::from_u128(number), place: 1, layers, bytes }
    }

    fn write(path: &Path, at: u64, text: &str) {
        let mut file = OpenOptions::new().write(true).open(path).expect("a file");
        file.seek(SeekFrom::Start(at)).expect("a place");
        file.write_all(text.as_bytes()).expect("written");
    }

    fn read(path: &Path, at: u64, bytes: usize) -> String {
        let mut text = vec![0; bytes];
        let mut file = File::open(path).expect("a file");
        file.seek(SeekFrom::Start(at)).expect("a place");
        file.read_exact(&mut text).expect("read");
        String::from_utf8(text).expect("text")
    }

    #[test]
    fn a_new_disk_is_sparse_and_keeps_its_data_when_it_grows() {
        let (_directory, disks) = disks();
        let image = disks.provide(&disk(1, &[], 1 << 30)).expect("a disk");
        assert_eq!(fs::metadata(&image).expect("a file").len(), 1 << 30);
        assert!(size(&image).expect("a size") < 1 << 20);
        write(&image, 1 << 20, "kept");
        assert_eq!(disks.provide(&disk(1, &[], 2 << 30)).expect("the same"), image);
        assert_eq!(fs::metadata(&image).expect("a file").len(), 2 << 30);
        assert_eq!(read(&image, 1 << 20, 4), "kept");
    }

    #[test]
    fn a_disk_can_be_created_from_a_copy_of_another() {
        let (_directory, disks) = disks();
        let (first, layer) = (disk(1, &[], 1 << 20), LayerId("snapshot-1".into()));
        let image = disks.provide(&first).expect("a disk");
        write(&image, 4096, "then");
        let copied = disks.copy_disk(&first, &layer).expect("copied");
        write(&image, 4096, "now!");
        assert_eq!(disks.copy_disk(&first, &layer).expect("there already"), copied);
        let second = disks.provide(&disk(2, &["base", "snapshot-1"], 2 << 20)).expect("a disk");
        assert_eq!(read(&second, 4096, 4), "then");
        assert_eq!(fs::metadata(&second).expect("a file").len(), 2 << 20);
        disks.remove_layer(&layer).expect("removed");
        assert_eq!(disks.finished_layers().expect("layers"), []);
        disks.remove(first.volume).expect("removed");
        assert!(!image.exists());
        assert_eq!(read(&image_of(&disks, 2), 4096, 4), "then", "the other disk stays");
    }

    fn image_of(disks: &Disks, number: u128) -> PathBuf {
        disks.image(Uuid::from_u128(number))
    }

    #[test]
    fn a_disk_whose_layer_is_missing_is_not_made() {
        let (_directory, disks) = disks();
        assert!(disks.provide(&disk(1, &["gone"], 1 << 20)).is_err());
        assert!(!image_of(&disks, 1).exists());
    }
}
