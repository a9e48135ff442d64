//! Images: recipe, build, manifest, and removal of old images.
//!
//! An image is the template that all nodes are created from. It contains ZooKeeper, Mesos, Marathon, HAProxy
//! and Java. No service is enabled, and no data of the build machine is left. The [recipe] is a pure function
//! of the specification. The [build] starts a machine from a base template, runs the recipe on it and makes a
//! template from it. [`leftover`] finds what a killed build has left, and [`catalogue`] lists the existing
//! images.
//!
//! Several images may have the same name. A build never changes older images, and a cluster uses the newest
//! one that is ready.

pub mod build;
pub mod catalogue;
mod error;
pub mod leftover;
mod limits;
mod lookup;
pub mod manifest;
pub mod package_source;
pub mod recipe;
mod release;
pub mod validate;

#[cfg(test)]
pub(crate) mod testing;

pub(crate) use build::typical_duration;
pub use build::{Builder, Built};
pub use error::{Error, Result};
pub use release::Release;
