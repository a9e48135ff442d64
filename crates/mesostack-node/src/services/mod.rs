//! The services of nodes: a folder for each, with its scripts.
//! A service's files are a pure function of [`Inputs`](crate::files::service::Inputs).
//!
//! Rendering, the set-up script, the watch, `heal`, `logs` and `status` take their lists from here.
//! To add a service, describe it in a folder like `rotation/`, and append its [`Service`] to [`ADDED`].
//! Nodes that do not get its files keep their digests.
//!
//! Some folders have no [`Service`], since they have no unit of their own: another service or `rendering` adds their files.
//! Folders import each other in one direction. A name that two folders need from each other belongs in `data`.

mod acme;
pub(crate) mod authentication;
pub(crate) mod containers;
pub(crate) mod data_disk;
pub(crate) mod encryption;
pub(crate) mod firewall;
pub(crate) mod gateway;
pub(crate) mod group_filter;
pub(crate) mod ingress;
mod launches;
mod logs;
pub(crate) mod marathon;
pub(crate) mod mesos;
pub(crate) mod mesos_filter;
pub(crate) mod own_znodes;
pub(crate) mod proxy;
mod relay;
pub(crate) mod repository;
mod rotation;
pub(crate) mod scheduler;
pub(crate) mod shared_network;
pub(crate) mod task_secrets;
mod tasks;
pub(crate) mod team_secrets;
pub(crate) mod teams;
pub(crate) mod upkeep;
pub(crate) mod volume_changes;
pub(crate) mod volume_placement;
pub(crate) mod watch;
pub(crate) mod zookeeper;

use crate::files::service::Service;

/// The services whose files precede the files of flags and of secrets. A node's digest depends on the order of its files.
pub(crate) const BASIC: &[Service] = &[
    zookeeper::SERVICE,
    mesos::MASTER,
    marathon::SERVICE,
    mesos::AGENT,
    gateway::SERVICE,
    tasks::SERVICE,
    containers::SERVICE,
];

/// The services that are not part of the image. Their files are the last ones of a node.
pub(crate) const ADDED: &[Service] = &[
    // Other services listen at the address that this one gives to the node.
    shared_network::SERVICE,
    firewall::SERVICE,
    logs::SERVICE,
    ingress::SERVICE,
    watch::SERVICE,
    encryption::SERVICE,
    group_filter::SERVICE,
    rotation::SERVICE,
    launches::SERVICE,
    scheduler::SERVICE,
    upkeep::SERVICE,
    proxy::SERVICE,
    acme::SERVICE,
    teams::SERVICE,
    relay::SERVICE,
    mesos_filter::SERVICE,
    team_secrets::SERVICE,
    volume_changes::ON_MASTERS,
    volume_changes::ON_AGENTS,
    repository::SERVICE,
];

impl Service {
    /// Lists all services.
    pub fn all() -> impl Iterator<Item = &'static Self> {
        BASIC.iter().chain(ADDED)
    }
}
