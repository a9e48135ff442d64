//! Templates that are disk images. The layer of such a template is one sparse file with a whole raw disk, and
//! a machine's root disk is a copy of that file.

use std::fs;
use std::path::{Path, PathBuf};

use uuid::Uuid;

use super::data_disk::{copy, move_into_place};
use super::disk::{Disks, download, size};
use super::error::{At, Result};
use super::{files, image_file};
use crate::driver::{CapturedLayer, LayerId};

impl Disks {
    /// Returns the topmost of these layers that is a whole disk. The layers below it do not matter.
    pub(super) fn whole_disk(&self, layers: &[LayerId]) -> Result<Option<PathBuf>> {
        let paths = layers.iter().map(|layer| self.layer(layer)).collect::<Result<Vec<_>>>()?;
        Ok(paths.into_iter().rfind(|path| path.is_file()))
    }

    /// Returns the size in bytes of the disk that these layers hold; `None` if they are trees of files.
    pub(super) fn whole_disk_bytes(&self, layers: &[LayerId]) -> Result<Option<u64>> {
        let bytes = |path: PathBuf| Ok(fs::metadata(&path).at("read the metadata of", &path)?.len());
        self.whole_disk(layers)?.map(bytes).transpose()
    }

    /// Downloads a QCOW2 or raw image as the layer `layer`, unless that exists.
    pub(super) fn fetch_image(&self, url: &str, layer: &LayerId) -> Result<CapturedLayer> {
        self.provide_file_layer(layer, |unfinished| {
            let downloaded = self.layers().join(format!(".{}.download", layer.0));
            let written =
                download(url, &downloaded).and_then(|()| image_file::write_raw(&downloaded, unfinished));
            files::remove(&downloaded)?;
            written
        })
    }

    /// Returns the file of a root disk. Creates it as a copy of `image` if it does not exist. It never shrinks.
    pub(super) fn provide_root_from_image(&self, volume: Uuid, image: &Path, bytes: u64) -> Result<PathBuf> {
        let length = |path: &Path| fs::metadata(path).map_or(0, |found| found.len());
        let bytes = bytes.max(length(image)).max(length(&self.image(volume)));
        self.provide_file(volume, bytes, |unfinished| {
            files::write_whole(&self.image_mark(volume), b"")?;
            copy(image, unfinished)
        })
    }

    /// Returns true if the volume has a root disk that was copied from a disk image.
    pub(super) fn is_from_image(&self, volume: Uuid) -> bool {
        self.image_mark(volume).exists() && self.image(volume).exists()
    }

    /// Copies the root disk of a machine from a disk image as the layer `layer`, unless that exists.
    pub(super) fn copy_root(&self, volume: Uuid, layer: &LayerId) -> Result<CapturedLayer> {
        self.provide_file_layer(layer, |unfinished| copy(&self.image(volume), unfinished))
    }

    /// Makes the layer `layer` from the file that `write` writes at the path that it is given, unless the layer
    /// exists.
    pub(super) fn provide_file_layer(
        &self,
        layer: &LayerId,
        write: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<CapturedLayer> {
        let path = self.layer(layer)?;
        if !path.exists() {
            let layers = self.layers();
            fs::create_dir_all(&layers).at("make", &layers)?;
            let unfinished = layers.join(format!(".{}.unfinished", layer.0));
            files::remove(&unfinished)?;
            let kept = write(&unfinished).and_then(|()| move_into_place(&unfinished, &path));
            files::remove(&unfinished)?;
            kept?;
        }
        Ok(CapturedLayer { bytes: size(&path)?, layer: layer.clone() })
    }

    /// Returns the path of the empty file which says that the volume's disk has its own boot loader.
    fn image_mark(&self, volume: Uuid) -> PathBuf {
        self.volume(volume).join("from-image")
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use super::*;
    use crate::machines::image_file::tests::raw_image;

    const VOLUME: Uuid = Uuid::from_u128(1);

    fn layers(names: &[&str]) -> Vec<LayerId> {
        names.iter().map(|name| LayerId((*name).into())).collect()
    }

    /// Returns disks with the disk image "base", and the path of that image.
    fn disks() -> (tempfile::TempDir, Disks, PathBuf) {
        let directory = tempfile::tempdir().expect("a directory");
        let disks = Disks::new(directory.path());
        fs::create_dir_all(disks.layers()).expect("layers");
        let base = disks.layers().join("base");
        fs::write(&base, raw_image()).expect("an image");
        (directory, disks, base)
    }

    #[test]
    fn a_root_disk_starts_as_the_image_and_only_grows() {
        let (_directory, disks, base) = disks();
        for (asked, expected) in [(0, 1024), (4096, 4096), (2048, 4096)] {
            let root = fs::read(disks.provide_root_from_image(VOLUME, &base, asked).expect("a disk"));
            let root = root.expect("its contents");
            assert_eq!(root.len(), expected);
            assert!(root.starts_with(&raw_image()));
        }
    }

    #[test]
    fn templates_and_snapshots_of_a_machine_from_an_image_are_images() {
        let (_directory, disks, base) = disks();
        let root = disks.provide_root_from_image(VOLUME, &base, 4096).expect("a disk");
        let root = fs::OpenOptions::new().write(true).open(root).expect("a file");
        root.write_all_at(b"written", 4089).expect("written");
        disks.capture(VOLUME, &LayerId("template".into())).expect("captured");
        disks.copy(VOLUME, &LayerId("snapshot".into())).expect("copied");
        for name in ["template", "snapshot"] {
            let image = disks.whole_disk(&layers(&["base", name])).expect("layers").expect("an image");
            assert!(fs::read(image).expect("its contents").ends_with(b"written"));
        }
        assert_eq!(fs::read(base).expect("the base"), raw_image());
    }

    #[test]
    fn a_template_of_a_machine_that_never_ran_is_the_image_below_it() {
        let (_directory, disks, base) = disks();
        disks.capture(VOLUME, &LayerId("template".into())).expect("captured");
        assert_eq!(disks.whole_disk(&layers(&["base", "template"])).expect("layers"), Some(base));
    }

    #[test]
    fn a_refused_image_leaves_no_file() {
        let (_directory, disks, _) = disks();
        let refused = disks.provide_file_layer(&LayerId("new".into()), |unfinished| {
            fs::write(unfinished, "text").at("write", unfinished)?;
            image_file::inspect(unfinished).map(drop)
        });
        assert!(refused.is_err());
        assert_eq!(files::names(&disks.layers()).expect("names"), ["base"]);
    }
}
