//! Images: recipe, build, manifest, and removal of old images.
//!
//! The modules [`key_pair`] and [`permissions`] have what an account needs besides an image: SSH key pairs, and the commands
//! that its role must allow. This crate does not know how a running cluster is changed or upgraded.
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
pub mod download;
mod error;
pub mod kept;
pub mod key_pair;
pub mod leftover;
mod limits;
mod lookup;
pub mod manifest;
mod obstacle;
pub mod package_source;
pub mod permissions;
pub mod recipe;
mod release;
mod signing_key;
pub mod support;
pub mod validate;

#[cfg(test)]
pub(crate) mod testing;

pub use build::{Builder, Built, typical_duration};
pub use error::{Error, Result};
pub use release::Release;
