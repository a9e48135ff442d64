//! The keys of mesostack.toml for which the planner looks up problems.

pub(super) const ZONE: &str = "cloud.zone";
pub(super) const NETWORK_OFFERING: &str = "network.offering";
pub(super) const IMAGE_NAME: &str = "image.name";
pub(super) const SNAPSHOTS: &str = "snapshots";
