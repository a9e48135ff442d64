//! Interface between a zone and the driver that runs its machines and networks.
//!
//! The model contains the zone's rules; a driver makes no decisions. It receives complete states: a network
//! with all its guests and rules, or a machine with its disks and interfaces. It changes the host to match.
//! Repeated calls do no harm, and a restart works like a first start. There are two drivers: `machines`
//! (systemd-nspawn, QEMU, nftables, dnsmasq, HAProxy) and `simulator` (records only).

mod acl;
mod checked_text;
mod filters;
mod tuning;

use std::{borrow::Cow, collections::BTreeMap, net::Ipv4Addr, sync::Arc};

use async_trait::async_trait;
use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub use self::acl::{Acl, AclRule};
pub use self::checked_text::{CookieName, HostName, InvalidText, MacAddress, NetworkDomain};
pub use self::filters::{FilteredMachine, Filters, GroupRule, GroupRules};
pub use self::tuning::{Capacity, Latencies};

/// Size of the largest packet in an ordinary network, in bytes.
pub(crate) const ETHERNET_MTU: u32 = 1500;

/// Id of an immutable layer of a root disk. Templates and machines are stacks of layers.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LayerId(pub String);

/// Machine to be run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    /// Id of the virtual machine.
    pub id: Uuid,
    /// Host name, unique within the network.
    pub host_name: HostName,
    /// Volume id of the root disk, which owns the writable layer.
    pub volume: Uuid,
    /// Read-only layers below the writable one, lowest first.
    pub layers: Vec<LayerId>,
    pub disks: Vec<DataDisk>,
    /// Interfaces, the default one first.
    pub interfaces: Vec<Interface>,
    /// Number of virtual processors, from the service offering.
    pub processors: u32,
    /// Memory in MiB, from the service offering.
    pub memory_mib: u64,
}

/// Data disk. Its contents stay until the volume is removed, whichever machine has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataDisk {
    /// Id of the volume.
    pub volume: Uuid,
    /// Position among the machine's disks; the root disk has 0.
    pub place: u32,
    /// Layers with the initial contents; empty for an empty disk. The last layer is a whole data disk, or a
    /// root disk's layer that needs those before it.
    pub layers: Vec<LayerId>,
    /// Size in bytes.
    pub bytes: u64,
}

/// Interface of a machine in a guest network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Interface {
    /// Id of the network.
    pub network: Uuid,
    /// Hardware address.
    pub mac: MacAddress,
    /// Address in the guest range.
    pub address: Ipv4Addr,
}

/// Guest network with the whole configuration of its virtual router.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Network {
    /// Id of the network.
    pub id: Uuid,
    /// The guest range.
    pub range: Ipv4Net,
    /// Address of the router in the guest range.
    pub gateway: Ipv4Addr,
    /// Domain of the guests' names.
    pub domain: NetworkDomain,
    /// Public addresses of the router.
    pub addresses: Vec<PublicAddress>,
    /// Machines that may ask for an address, a name or metadata, running or not.
    pub guests: Vec<Arc<Guest>>,
    /// Traffic that may reach a public address. All other traffic is dropped.
    pub ingress: Vec<IngressRule>,
    /// Default for traffic to the outside that matches no egress rule.
    pub egress_default: EgressDefault,
    /// Exceptions from `egress_default`.
    pub egress: Vec<EgressRule>,
    /// Rules of a tier of a VPC. A tier ignores `ingress`: its public addresses have no firewall.
    #[serde(default)]
    pub acl: Option<Acl>,
    /// Port forwarding rules.
    pub forwards: Vec<PortForwardingRule>,
    /// Static NAT: public address, guest address.
    pub static_nats: Vec<(Ipv4Addr, Ipv4Addr)>,
    /// Load balancer rules.
    pub balancers: Vec<LoadBalancerRule>,
}

/// A public address of a network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicAddress {
    pub address: Ipv4Addr,
    /// True if guests use this address for connections to the outside.
    pub source_nat: bool,
}

/// Data of a machine that the router needs: lease, name and metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Guest {
    /// Id of the virtual machine.
    pub machine: Uuid,
    /// Host name.
    pub host_name: HostName,
    /// Hardware address in this network.
    pub mac: MacAddress,
    /// Address in this network.
    pub address: Ipv4Addr,
    /// Answers of the metadata service under `/latest/meta-data/<name>`. Empty values are left out.
    pub metadata: Vec<(Cow<'static, str>, String)>,
    /// Answer of the metadata service under `/latest/user-data`, decoded.
    pub user_data: Option<Vec<u8>>,
    /// Password that the password service answers until the machine confirms it.
    #[serde(default)]
    pub password: Option<Password>,
}

/// Password of a machine. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Password(String);

impl Password {
    /// Creates a password from a text.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Returns the password as text.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl std::fmt::Debug for Password {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Password(..)")
    }
}

/// Protocol that a rule applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    Tcp,
    Udp,
    Icmp,
    /// Every protocol.
    All,
}

/// An inclusive range of ports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ports {
    pub first: u16,
    pub last: u16,
}

/// Rule that lets traffic reach a public address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IngressRule {
    pub address: Ipv4Addr,
    pub protocol: Protocol,
    /// Ports; `None` means all, or that the protocol has none.
    pub ports: Option<Ports>,
    /// ICMP type and code; `-1` or `None` means any.
    pub icmp: Option<(i16, i16)>,
    /// Source ranges of the traffic.
    pub sources: Vec<Ipv4Net>,
}

/// Default for traffic that matches no egress rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EgressDefault {
    /// Traffic passes; egress rules deny it.
    Allow,
    /// Traffic is dropped; egress rules allow it.
    Deny,
}

/// Exception from the network's egress default.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EgressRule {
    pub protocol: Protocol,
    /// Destination ports; `None` means all.
    pub ports: Option<Ports>,
    /// ICMP type and code; `-1` or `None` means any.
    pub icmp: Option<(i16, i16)>,
    /// Guests that the rule applies to; empty means the whole guest range.
    pub sources: Vec<Ipv4Net>,
    /// Destinations that the rule applies to; empty means all.
    pub destinations: Vec<Ipv4Net>,
}

/// A port forwarding rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortForwardingRule {
    pub address: Ipv4Addr,
    /// TCP or UDP.
    pub protocol: Protocol,
    /// Ports on the public address.
    pub public: Ports,
    /// Address of the guest.
    pub guest: Ipv4Addr,
    /// Ports on the guest; as many as public ones.
    pub private: Ports,
    /// Source ranges of the traffic; empty means all.
    #[serde(default)]
    pub sources: Vec<Ipv4Net>,
}

/// A load balancer rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadBalancerRule {
    /// Id of the rule.
    pub id: Uuid,
    pub address: Ipv4Addr,
    /// The port on the public address.
    pub public_port: u16,
    /// The port on the members.
    pub private_port: u16,
    /// Algorithm that chooses a member.
    pub algorithm: Algorithm,
    /// Guest addresses of the members.
    pub members: Vec<Ipv4Addr>,
    /// Method that keeps a client on one member; `None` means that clients can change members.
    pub stickiness: Option<Stickiness>,
    /// Source ranges of the connections; empty means all.
    #[serde(default)]
    pub sources: Vec<Ipv4Net>,
    /// True if members learn the client's address from the PROXY protocol.
    #[serde(default)]
    pub proxy_protocol: bool,
}

/// Method that keeps a client on the member it got first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stickiness {
    /// Cookie that the load balancer sets.
    BalancerCookie(CookieName),
    /// Cookie that the members set.
    MemberCookie(CookieName),
    /// Client's address.
    Source,
}

/// Load balancing algorithm, with CloudStack's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Algorithm {
    /// Members in turn.
    RoundRobin,
    /// Member with the fewest connections.
    LeastConn,
    /// Client's address.
    Source,
}

/// Writable layer of a disk that was captured as a read-only layer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CapturedLayer {
    /// New layer with what the volume had written. It is now the topmost layer below the volume's new, empty
    /// writable layer.
    pub layer: LayerId,
    /// Size of the layer in bytes.
    pub bytes: u64,
}

/// Template that a driver provides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BaseTemplate {
    /// Name in `listTemplates`.
    pub name: String,
    /// Description of the operating system in `listOsTypes`.
    pub os_type: String,
    /// Layers, lowest first.
    pub layers: Vec<LayerId>,
    /// Size of a root disk made from the template, in bytes.
    pub bytes: u64,
}

/// Machines and networks that were found running when the zone was opened again.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    /// Machines that run.
    pub running: Vec<Uuid>,
    /// Networks with a router.
    pub raised: Vec<Uuid>,
}

/// Items that a driver stores, except its own templates. The zone removes those that have no record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stored {
    /// Finished layers.
    pub layers: Vec<LayerId>,
    /// Volumes with written data.
    pub volumes: Vec<Uuid>,
    /// Machines with stored data besides the volume, such as a console log or a confirmed password.
    pub machines: Vec<Uuid>,
}

/// Reason why a driver failed.
#[derive(Debug, thiserror::Error)]
pub enum DriverError {
    /// The host or the simulated zone has no capacity (CloudStack's error 533).
    #[error("no capacity: {0}")]
    Capacity(String),
    /// Anything else; the text says what was tried and what happened.
    #[error("{0}")]
    Failed(String),
}

/// Method of stopping a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// Power button, then a kill after a grace period.
    Orderly,
    /// Immediate kill.
    Forced,
}

/// Runs a zone's machines and networks. Every method is idempotent and changes only what it is called for.
#[async_trait]
pub trait Driver: Send + Sync + std::fmt::Debug {
    /// Returns the name of the hypervisor in `listHypervisors`.
    fn hypervisor(&self) -> &'static str;

    /// Returns the templates that the driver provides.
    fn base_templates(&self) -> Vec<BaseTemplate> {
        Vec::new()
    }

    /// Sets the duration of operations and the capacity.
    ///
    /// # Errors
    /// The default method accepts only the default values, since real machines cannot change their speed.
    fn tune(&self, latencies: Latencies, capacity: Capacity) -> Result<(), DriverError> {
        if latencies == Latencies::default() && capacity == Capacity::default() {
            return Ok(());
        }
        Err(DriverError::Failed(
            "this zone has real machines: remove [capacity], and the times of routers and machines in [latency], from \
             the file; they work only in a simulated zone"
                .to_owned(),
        ))
    }

    /// Takes over the state that an earlier process left.
    ///
    /// Starts missing routers of the networks in `raised`. Removes machines and routers of this zone that are
    /// in neither list, and unfinished files.
    async fn recover(&self, machines: &[Machine], raised: &[Network]) -> Result<Recovered, DriverError>;

    /// Creates the network's router and configures it.
    async fn raise_network(&self, network: &Network) -> Result<(), DriverError>;

    /// Makes an existing router match `network`: addresses, leases, names, metadata and rules.
    async fn program_network(&self, network: &Network) -> Result<(), DriverError>;

    /// Sets whether routers hand out only the zone's name server, from their next configuration on.
    fn use_external_dns(&self, _enabled: bool) {}

    /// Sets the MTU of the networks that are raised from now on. They drop larger packets without a message, as VXLAN does.
    /// With `None`, they have the MTU of the host.
    fn use_small_mtu(&self, _mtu: Option<u32>) {}

    /// Sets the MTUs of single networks, by id. These networks ignore [`Driver::use_small_mtu`].
    fn use_network_mtus(&self, _mtus: BTreeMap<Uuid, u32>) {}

    /// Sets the gateways of the shared networks, by id. The router of such a network is not its gateway.
    fn use_shared_gateways(&self, _gateways: BTreeMap<Uuid, Ipv4Addr>) {}

    /// Makes a raised network let only this traffic through to and from its machines.
    async fn filter_network(&self, _network: Uuid, _filters: &Filters) -> Result<(), DriverError> {
        Ok(())
    }

    /// Ends a router's services and their connections, until [`Driver::raise_network`] is called. Guests still reach
    /// each other.
    async fn stop_router_services(&self, _network: Uuid) -> Result<(), DriverError> {
        Ok(())
    }

    /// Removes the router.
    async fn lower_network(&self, network: Uuid) -> Result<(), DriverError>;

    /// Starts the machine, and creates its writable layer if there is none. Returns when the machine has
    /// started, which is before it has booted.
    async fn start_machine(&self, machine: &Machine) -> Result<(), DriverError>;

    /// Starts the machine like [`Driver::start_machine`], with its own kernel and a root disk of this size.
    ///
    /// The default method is for drivers whose machines have neither kernels nor disks.
    async fn start_qemu_machine(&self, machine: &Machine, _root_bytes: u64) -> Result<(), DriverError> {
        self.start_machine(machine).await
    }

    /// Stops the machine and keeps its disk.
    async fn stop_machine(&self, machine: Uuid, how: Stop) -> Result<(), DriverError>;

    /// Stops the machine at once and removes all its data except the volume.
    async fn remove_machine(&self, machine: Uuid) -> Result<(), DriverError>;

    /// Gives a running machine exactly the data disks of `machine`, each with its size, and detaches all
    /// others.
    ///
    /// Detaches all disks of a machine that does not run: it gets them when it starts.
    ///
    /// # Errors
    /// Returns an error if a disk to detach is in use in the machine. The machine then keeps all its disks.
    async fn equip_machine(&self, machine: &Machine) -> Result<(), DriverError>;

    /// Makes a new, empty data disk begin with random bytes, as a new encrypted volume of CloudStack does.
    async fn randomize_disk(&self, _disk: &DataDisk) -> Result<(), DriverError> {
        Ok(())
    }

    /// Removes the written data of a volume that no running machine has: a root disk's writable layer, or a
    /// data disk.
    async fn remove_volume(&self, volume: Uuid) -> Result<(), DriverError>;

    /// Turns the writable layer of a stopped machine's volume into the layer `layer`.
    ///
    /// The zone records the layer's name first, so it can repeat the call after a crash. If the layer exists
    /// already, only its size is returned.
    async fn capture_volume(&self, volume: Uuid, layer: &LayerId) -> Result<CapturedLayer, DriverError>;

    /// Downloads a template and stores it as the layer `layer`. `disc` is true for an ISO. An existing layer
    /// is not downloaded again.
    async fn fetch_layer(&self, url: &str, disc: bool, layer: &LayerId)
    -> Result<CapturedLayer, DriverError>;

    /// Returns the size in bytes of the disk if these layers are a disk image with its own boot loader. Machines with
    /// such layers are started with [`Driver::start_qemu_machine`].
    ///
    /// The default method is for drivers without disk images.
    async fn disk_image_bytes(&self, _layers: &[LayerId]) -> Result<Option<u64>, DriverError> {
        Ok(None)
    }

    /// Copies the writable layer of a volume as the layer `layer`; the machine may be running. An existing
    /// layer is not copied again.
    async fn copy_volume(&self, volume: Uuid, layer: &LayerId) -> Result<CapturedLayer, DriverError>;

    /// Copies a whole data disk as the layer `layer`; it may be attached. The copy shows the disk at one
    /// point in time, as after a power failure. An existing layer is not copied again.
    async fn copy_disk(&self, disk: &DataDisk, layer: &LayerId) -> Result<CapturedLayer, DriverError>;

    /// Removes a layer that no template or machine uses.
    async fn remove_layer(&self, layer: &LayerId) -> Result<(), DriverError>;

    /// Returns the items that are stored now.
    async fn stored(&self) -> Result<Stored, DriverError>;

    /// Returns the machines that run now.
    async fn running(&self) -> Result<Vec<Uuid>, DriverError>;

    /// Returns the last lines of a machine's console, if there are any.
    async fn console(&self, machine: Uuid) -> Result<Option<String>, DriverError>;
}
