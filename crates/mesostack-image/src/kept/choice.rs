//! The choice of the image from which a build takes its packages. Pure functions.

use std::path::PathBuf;

use cloudstack::is_same_name;

use super::{Folder, FolderProblem, KeepingImage, SourceKey, SourceKind};
use crate::{Error, Release, Result};

/// The packages that a recipe installs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Wanted {
    /// The stand-ins, which come with mesostack. No image keeps them.
    StandIns,
    Sources(Vec<SourceKey>),
    Folder(Folder),
    /// A folder that this computer lacks. An image that was built from a folder of that name has its files.
    AbsentFolder(PathBuf),
}

/// The places from which a build gets its packages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Supply {
    pub(crate) image: Option<KeepingImage>,
    /// The sources whose files that image lacks.
    pub(crate) missing: Vec<SourceKey>,
    /// True if an image has the files of a missing source, but for another release of the base.
    pub(crate) is_for_new_release: bool,
}

impl Supply {
    pub(crate) fn downloads_marathon(&self) -> bool {
        self.missing.iter().any(|key| key.kind == SourceKind::Marathon)
    }

    pub(crate) fn downloads_mesos(&self) -> bool {
        self.missing.iter().any(|key| key.is_download() && key.kind != SourceKind::Marathon)
    }
}

impl Wanted {
    pub(crate) fn sources(&self) -> &[SourceKey] {
        if let Self::Sources(keys) = self { keys } else { &[] }
    }

    /// Returns true if a build can get files from an image or a folder.
    pub(crate) fn can_be_supplied(&self) -> bool {
        self.folder_name().is_some() || self.sources().iter().any(SourceKey::is_download)
    }

    pub(crate) fn folder_name(&self) -> Option<String> {
        let (Self::Folder(Folder { path, .. }) | Self::AbsentFolder(path)) = self else { return None };
        Some(path.file_name().unwrap_or_default().to_string_lossy().escape_default().to_string())
    }

    /// Chooses the image for a build. Files on this computer need no image.
    pub(crate) fn supply_of_build(&self, images: &[KeepingImage], new: NewImage<'_>) -> Result<Supply> {
        match self {
            Self::StandIns | Self::Folder(_) => Ok(Supply::default()),
            Self::AbsentFolder(_) => self.supply(images, new),
            Self::Sources(keys) => {
                Self::Sources(keys.iter().filter(|key| key.is_download()).cloned().collect())
                    .supply(images, new)
            }
        }
    }

    /// Chooses the image with the most of the wanted files. Among such images, it prefers the new image's name, and then the newest.
    pub(crate) fn supply(&self, images: &[KeepingImage], new: NewImage<'_>) -> Result<Supply> {
        let has = |image: &KeepingImage, key: &SourceKey| {
            image.copies.contains_key(&key.to_string())
                && (!key.depends_on_release() || new.may_have_release_of(image))
        };
        let count = |image: &KeepingImage| match self.folder_name() {
            Some(name) => usize::from(image.folder == Some(name)),
            None => self.sources().iter().filter(|key| has(image, key)).count(),
        };
        let useful = images.iter().filter(|image| count(image) > 0);
        let image =
            useful.max_by_key(|image| (count(image), is_same_name(&image.name, new.name), image.created));
        if let (Self::AbsentFolder(path), None) = (self, image) {
            return Err(Error::Folder { path: path.clone(), problem: FolderProblem::Absent });
        }
        let mut missing = self.sources().to_vec();
        missing.retain(|key| !image.is_some_and(|image| has(image, key)));
        let is_of_other_release = |key: &SourceKey| {
            images.iter().any(|image| image.copies.contains_key(&key.to_string()) && !has(image, key))
        };
        Ok(Supply {
            image: image.cloned(),
            is_for_new_release: missing.iter().any(is_of_other_release),
            missing,
        })
    }
}

/// The image that a build makes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NewImage<'a> {
    pub(crate) name: &'a str,
    pub(crate) base_id: &'a str,
    pub(crate) base_name: &'a str,
}

impl NewImage<'_> {
    /// Returns false only if the base's name tells another release. The build machine compares the true releases.
    fn may_have_release_of(self, image: &KeepingImage) -> bool {
        let releases =
            [Release::of(self.base_name), image.release].map(|release| release.filter(|one| one.exists()));
        self.base_id == image.base_id || !matches!(releases, [Some(one), Some(other)] if one != other)
    }
}
