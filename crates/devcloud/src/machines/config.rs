//! Settings of the driver.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::Duration;

use ipnet::Ipv4Net;

use super::disk::Disks;
use crate::driver::BaseTemplate;
use crate::zone_name::ZoneName;

/// Settings of the driver.
#[derive(Clone, Debug)]
pub struct MachinesConfig {
    /// Name of the zone on this host.
    pub zone: ZoneName,
    /// Directory for layers, volumes, console logs and the routers' files. Only root may read it.
    pub state: PathBuf,
    /// Public range, at least a /29. The host has the first address.
    pub public_range: Ipv4Net,
    /// Time for a machine to power off before it is killed.
    pub stop_grace: Duration,
    /// Addresses and TCP ports that guests may reach in ranges that are otherwise closed to them, such as
    /// proxies and package mirrors on a closed network.
    pub reachable: Vec<(Ipv4Addr, u16)>,
    /// TCP ports that guests may reach at the host's address in the public range.
    pub host_ports: Vec<u16>,
    /// Templates whose layers are in the driver's directory of layers.
    pub base_templates: Vec<BaseTemplate>,
}

impl MachinesConfig {
    /// Returns the default settings: machines get 30 s to power off, and guests can reach no private range.
    pub fn new(zone: ZoneName, state: PathBuf, public_range: Ipv4Net) -> Self {
        Self {
            zone,
            state,
            public_range,
            stop_grace: Duration::from_secs(30),
            reachable: Vec::new(),
            host_ports: Vec::new(),
            base_templates: Vec::new(),
        }
    }

    /// Returns the directory of the layers. Each layer is a directory named by its id.
    pub fn layers(&self) -> PathBuf {
        Disks::new(&self.state).layers()
    }
}
