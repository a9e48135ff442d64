//! Root disks: stacks of read-only layers with one writable layer on top, joined by overlayfs.
//!
//! Capturing a disk renames its writable layer. The zone has recorded the new name before, so a repeated call
//! finds the layer and copies nothing. Root disks from disk images are in [`super::image_layer`].

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Duration;

use uuid::Uuid;

use super::error::{At, HostError, Result};
use super::program::Program;
use super::{files, loops, mounts};
use crate::driver::{CapturedLayer, LayerId};

/// Maximum size of a downloaded template, in bytes; the default of CloudStack's `max.template.iso.size`.
const LARGEST_TEMPLATE: u64 = 50 << 30;

/// Time limit for a download.
const FETCH_TIMEOUT: Duration = Duration::from_secs(3000);

/// Time limit for copying a whole disk.
pub(super) const COPY_TIMEOUT: Duration = Duration::from_secs(1800);

/// Directories of a zone's disks.
#[derive(Clone, Debug)]
pub(crate) struct Disks {
    state: PathBuf,
}

impl Disks {
    /// Uses the disks below the zone's state directory.
    pub(crate) fn new(state: &Path) -> Self {
        Self { state: state.to_owned() }
    }

    /// Returns the directory of all layers.
    pub(crate) fn layers(&self) -> PathBuf {
        self.state.join("layers")
    }

    /// Returns the directory of a layer. Names come from records; one with special characters is refused.
    pub(super) fn layer(&self, layer: &LayerId) -> Result<PathBuf> {
        let plain = !layer.0.is_empty()
            && !layer.0.starts_with('.')
            && layer.0.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.'));
        match plain {
            true => Ok(self.layers().join(&layer.0)),
            false => Err(HostError::Other(format!("\"{}\" is not a valid name of a layer", layer.0))),
        }
    }

    pub(super) fn volume(&self, volume: Uuid) -> PathBuf {
        self.state.join("volumes").join(volume.to_string())
    }

    /// Mounts the layers with the volume's writable layer at `root`. Creates the writable layer if there is
    /// none.
    pub(crate) fn mount(&self, volume: Uuid, layers: &[LayerId], root: &Path) -> Result<()> {
        let directory = self.volume(volume);
        for part in ["upper", "work"] {
            let path = directory.join(part);
            fs::create_dir_all(&path).at("make", &path)?;
        }
        fs::create_dir_all(root).at("make", root)?;
        for layer in layers {
            let path = self.layer(layer)?;
            if !path.is_dir() {
                return Err(HostError::Other(format!(
                    "the layer {} of volume {volume} is missing",
                    path.display()
                )));
            }
        }
        let lower: Vec<_> = layers.iter().rev().map(|layer| layer.0.as_str()).collect();
        if lower.is_empty() {
            return Err(HostError::Other(format!("the volume {volume} has no layer to start from")));
        }
        // Paths are relative to the layers' directory, since the kernel accepts only one page of options.
        let options = format!(
            "lowerdir={},upperdir={upper},workdir={work},index=off",
            lower.join(":"),
            upper = directory.join("upper").display(),
            work = directory.join("work").display()
        );
        let script = r#"cd "$0" && exec mount -t overlay overlay -o "$1" "$2""#;
        let (from, to) = (self.layers().display().to_string(), root.display().to_string());
        Program::new("sh").args(["-c", script, &from, &options, &to]).run()?;
        Ok(())
    }

    /// Turns the volume's writable layer into the layer `layer`, unless that exists.
    pub(crate) fn capture(&self, volume: Uuid, layer: &LayerId) -> Result<CapturedLayer> {
        if self.is_from_image(volume) {
            return self.copy_root(volume, layer);
        }
        let directory = self.volume(volume);
        let upper = directory.join("upper");
        let frozen = self.layer(layer)?;
        if !frozen.is_dir() {
            self.check_not_of_qemu(volume)?;
            self.unmount(volume)?;
            for path in [&upper, &self.layers()] {
                fs::create_dir_all(path).at("make", path)?;
            }
            // The machine's data must be on the disk before the new name is.
            File::open(&upper)
                .and_then(|directory| Ok(rustix::fs::syncfs(&directory)?))
                .at("sync", &upper)?;
            // Remains of an unmount in this directory belong to the old writable layer.
            files::remove_tree(&directory.join("work"))?;
            fs::rename(&upper, &frozen).at("freeze", &upper)?;
            files::sync_directory(&self.layers())?;
            files::sync_directory(&directory)?;
        }
        Ok(CapturedLayer { bytes: size(&frozen)?, layer: layer.clone() })
    }

    /// Downloads an archive of a root file system and unpacks it as a layer.
    pub(crate) fn fetch(&self, url: &str, layer: &LayerId) -> Result<CapturedLayer> {
        let fetched = self.layer(layer)?;
        if !fetched.is_dir() {
            let unfinished = self.layers().join(format!(".{}.unfinished", layer.0));
            let archive = self.layers().join(format!(".{}.tar", layer.0));
            files::remove_tree(&unfinished)?;
            fs::create_dir_all(&unfinished).at("make", &unfinished)?;
            let (from, to) = (archive.display().to_string(), unfinished.display().to_string());
            let unpacked = download(url, &archive).and_then(|()| {
                let program = Program::new("tar").args(["-x", "--numeric-owner", "-f", &from, "-C", &to]);
                program.within_time(COPY_TIMEOUT).run()
            });
            files::remove(&archive)?;
            unpacked?;
            fs::rename(&unfinished, &fetched).at("keep", &unfinished)?;
            files::sync_directory(&self.layers())?;
        }
        Ok(CapturedLayer { bytes: size(&fetched)?, layer: layer.clone() })
    }

    /// Copies the volume's writable layer as the layer `layer`, unless that exists. Includes overlayfs'
    /// whiteouts and attributes. The last writes of a running machine may be missing.
    pub(crate) fn copy(&self, volume: Uuid, layer: &LayerId) -> Result<CapturedLayer> {
        if self.is_from_image(volume) {
            return self.copy_root(volume, layer);
        }
        let upper = self.volume(volume).join("upper");
        let copied = self.layer(layer)?;
        if !copied.is_dir() {
            self.check_not_of_qemu(volume)?;
            let unfinished = self.layers().join(format!(".{}.unfinished", layer.0));
            for path in [&upper, &self.layers()] {
                fs::create_dir_all(path).at("make", path)?;
            }
            files::remove_tree(&unfinished)?;
            let (from, to) = (upper.display().to_string(), unfinished.display().to_string());
            Program::new("cp").args(["-a", "--reflink=auto", &from, &to]).within_time(COPY_TIMEOUT).run()?;
            File::open(&unfinished)
                .and_then(|directory| Ok(rustix::fs::syncfs(&directory)?))
                .at("sync", &unfinished)?;
            fs::rename(&unfinished, &copied).at("keep", &unfinished)?;
            files::sync_directory(&self.layers())?;
        }
        Ok(CapturedLayer { bytes: size(&copied)?, layer: layer.clone() })
    }

    /// Unmounts the volume. A machine that powered itself off leaves its disk mounted until it is started or
    /// stopped again.
    fn unmount(&self, volume: Uuid) -> Result<()> {
        let upper = format!("upperdir={}", self.volume(volume).join("upper").display());
        for mount in mounts::all()? {
            if mount.options.split(',').any(|option| option == upper) {
                mounts::unmount_if_mounted(&mount.place)?;
            }
        }
        Ok(())
    }

    /// Removes the volume. Its layers stay, since templates may use them.
    pub(crate) fn remove(&self, volume: Uuid) -> Result<()> {
        self.unmount(volume)?;
        loops::release(&self.image(volume))?;
        files::remove_tree(&self.volume(volume))
    }

    /// Returns the finished layers.
    pub(crate) fn finished_layers(&self) -> Result<Vec<LayerId>> {
        let names = files::names(&self.layers())?.into_iter();
        Ok(names.filter(|name| !files::is_unfinished(name)).map(LayerId).collect())
    }

    /// Removes what a killed process was creating or removing.
    pub(crate) fn remove_unfinished(&self) -> Result<()> {
        files::remove_unfinished(&self.layers())?;
        files::remove_unfinished(&self.state.join("volumes"))
    }

    pub(crate) fn remove_layer(&self, layer: &LayerId) -> Result<()> {
        files::remove_tree(&self.layer(layer)?)
    }
}

/// Downloads a template to a file.
pub(super) fn download(url: &str, to: &Path) -> Result<()> {
    // The size is not known before the download, so the kernel enforces the limit.
    Program::new("prlimit")
        .args([format!("--fsize={LARGEST_TEMPLATE}")])
        .line("curl -fsSL --globoff --proto =http,https,ftp --proto-redir =http,https --max-redirs 5")
        // A proxy would ask its own host.
        .line(if url.starts_with("http://127.0.0.1:") { "--noproxy 127.0.0.1" } else { "" })
        .args(["-o", &to.to_string_lossy(), "--", url])
        .within_time(FETCH_TIMEOUT)
        .run()
        .map(drop)
}

/// Returns the disk space that a tree uses, in bytes.
pub(crate) fn size(path: &Path) -> Result<u64> {
    use std::os::unix::fs::MetadataExt;
    let found = fs::symlink_metadata(path).at("read the metadata of", path)?;
    let mut bytes = found.blocks() * 512;
    if found.is_dir() {
        for entry in fs::read_dir(path).at("list", path)? {
            bytes += size(&entry.at("list", path)?.path())?;
        }
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn disks() -> (tempfile::TempDir, Disks) {
        let directory = tempfile::tempdir().expect("a directory");
        let disks = Disks::new(directory.path());
        fs::create_dir_all(disks.layers().join("base")).expect("a layer");
        (directory, disks)
    }

    fn write(disks: &Disks, volume: Uuid, text: &str) {
        let upper = disks.volume(volume).join("upper");
        fs::create_dir_all(&upper).expect("upper");
        fs::write(upper.join("file"), text).expect("file");
    }

    #[test]
    fn capturing_moves_the_written_files_into_the_layer() {
        let (_directory, disks) = disks();
        let (volume, layer) = (Uuid::from_u128(1), LayerId("frozen".into()));
        write(&disks, volume, "first");
        assert!(disks.capture(volume, &layer).expect("captured").bytes >= 5);
        assert_eq!(fs::read_to_string(disks.layers().join("frozen/file")).expect("file"), "first");
        assert!(!disks.volume(volume).join("upper/file").exists());
    }

    #[test]
    fn capturing_twice_under_one_name_changes_nothing() {
        let (_directory, disks) = disks();
        let (volume, layer) = (Uuid::from_u128(1), LayerId("frozen".into()));
        write(&disks, volume, "first");
        let first = disks.capture(volume, &layer).expect("captured");
        write(&disks, volume, "second");
        assert_eq!(disks.capture(volume, &layer).expect("captured"), first);
        assert_eq!(fs::read_to_string(disks.layers().join("frozen/file")).expect("file"), "first");
        assert_eq!(fs::read_to_string(disks.volume(volume).join("upper/file")).expect("file"), "second");
    }

    #[test]
    fn a_missing_layer_or_one_outside_the_zone_is_refused() {
        let (_directory, disks) = disks();
        for layer in ["gone", "../layers", "", ".", "a/b", "a:b", "a,b"] {
            let root = disks.state.join("root");
            let layers = [LayerId("base".into()), LayerId(layer.into())];
            assert!(disks.mount(Uuid::nil(), &layers, &root).is_err(), "{layer:?} was accepted");
        }
    }

    #[test]
    fn unfinished_layers_are_not_listed_and_are_removed() {
        let (_directory, disks) = disks();
        for name in [".snapshot-1.unfinished", "template-2.removed", "template-3"] {
            fs::create_dir_all(disks.layers().join(name).join("etc")).expect("a tree");
        }
        fs::write(disks.layers().join(".template-4.tar"), "half").expect("a file");
        let whole = || {
            let mut whole = disks.finished_layers().expect("layers");
            whole.sort();
            whole
        };
        assert_eq!(whole(), ["base", "template-3"].map(|name| LayerId(name.into())));
        disks.remove_unfinished().expect("removed");
        assert_eq!(whole(), ["base", "template-3"].map(|name| LayerId(name.into())));
        assert_eq!(files::names(&disks.layers()).expect("names").len(), 2);
    }

    #[test]
    fn removing_something_absent_succeeds() {
        let (_directory, disks) = disks();
        disks.remove(Uuid::nil()).expect("nothing to do");
        disks.remove_layer(&LayerId("gone".into())).expect("nothing to do");
        disks.remove_layer(&LayerId("base".into())).expect("removed");
        assert!(!disks.layers().join("base").exists());
    }
}
