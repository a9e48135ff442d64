//! The driver for real machines on this host: systemd-nspawn or QEMU machines, and virtual routers made of
//! network namespaces, nftables, dnsmasq, HAProxy and a metadata service.
//!
//! The host itself holds the state. Control groups show what runs, and namespaces and mounts show what
//! exists. A daemon that was killed at any time finds everything again, and a zone can be removed without
//! records. All items have the zone's name ([`names`]). A container's root runs on this host's kernel with most
//! privileges removed. Machines are for rehearsing a cluster and not for isolating hostile guests.
//!
//! The work is done by programs and kernel files of the host, on blocking threads. Every step has a deadline.

mod cgroup;
mod config;
mod data_disk;
mod devices;
mod disk;
mod dnsmasq;
mod down;
mod driver;
mod enter;
mod error;
mod files;
mod firewall;
mod gateway;
mod haproxy;
mod hardware;
mod host;
pub(crate) mod image_file;
mod image_layer;
pub(crate) mod isolation;
mod live_copy;
mod loops;
mod machine;
mod metadata;
mod mounts;
mod names;
mod namespace;
mod password;
mod process;
mod program;
pub(crate) mod qemu;
mod router;
mod security_groups;
mod uplink;

use ipnet::Ipv4Net;

use self::cgroup::Hierarchies;
pub use self::config::MachinesConfig;
pub(crate) use self::disk::size as tree_size;
pub(crate) use self::down::ExistingResources;
pub(crate) use self::down::existing_resources;
pub use self::down::remove_everything;
pub use self::driver::Machines;
pub(crate) use self::enter::Entrance;
pub use self::error::HostError;
use self::uplink::Uplink;
pub(crate) use self::uplink::{add_catch_all, remove_catch_all};
use crate::SharedNetwork;
use crate::zone_name::ZoneName;

/// Adds this process to the zone's control group, so that removing the zone ends it and every program it
/// runs.
///
/// First kills the programs of an earlier process of the zone, which would otherwise create unmanaged
/// resources.
///
/// # Errors
/// Returns an error if the host has no unified control groups or reserves them, or if a program cannot be
/// killed.
pub(crate) fn join_zone(zone: &ZoneName) -> Result<(), HostError> {
    let daemon = Hierarchies::find()?.zone(zone).child("daemon");
    daemon.kill()?;
    daemon.join()
}

/// Checks that nothing else on this host uses the range.
///
/// # Errors
/// Returns an error that names the user of the range, or says why the host's routes cannot be read.
pub(crate) fn check_public_range(zone: &ZoneName, range: Ipv4Net) -> Result<(), HostError> {
    Uplink { zone: zone.clone(), range, reachable: Vec::new(), host_ports: Vec::new() }.check_free()
}

/// Checks that this host can run a zone's shared network.
pub(crate) fn check_shared_network(zone: &ZoneName, network: SharedNetwork) -> Result<(), HostError> {
    if network.security_groups {
        security_groups::check_kernel()?;
    }
    uplink::check_range("shared", network.range.trunc(), |link| zone.owns_link(link), zone)
}
