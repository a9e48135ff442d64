//! The files of Mesos and Marathon that each image keeps, so that their sources are needed only once.
//!
//! An image has the files in one folder, and its tags name their sources. A later build starts a machine from that image, and the
//! build machine copies the folder from there. So every operator's build finds the files, and they do not pass the operator's computer.
//! Users can have the same folder outside of the cloud. docs/formats.md describes the folder and the tags.

mod choice;
mod copies;
mod fit;
mod folder;
mod source_key;

#[cfg(test)]
mod tests;

pub(crate) use choice::{NewImage, Supply, Wanted};
pub use copies::{KeepingImage, LastCopy, last_copies, list};
pub(crate) use copies::{has_kept_packages, tags_without_manifest};
pub(crate) use folder::{CHECKSUMS, NewFolder};
pub use folder::{Folder, FolderProblem};
pub(crate) use source_key::{SourceKey, SourceKind};

/// Path of the folder in an image.
pub(crate) const IN_IMAGE: &str = mesostack_node::repository::PACKAGES_FOLDER;
/// Path at which the build machine gets the folder of an earlier image or of the user.
pub(crate) const ARRIVED: &str = "/var/lib/mesostack-build/arrived";
