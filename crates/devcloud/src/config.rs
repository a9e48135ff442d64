//! Settings of a zone: address ranges, offerings, limits and delays.
//!
//! They are chosen before the zone is opened and can change between two openings. Persistent state is in the
//! records.

mod shared_network;
mod storage;

use std::net::Ipv4Addr;
use std::time::Duration;

use ipnet::Ipv4Net;

pub use self::shared_network::SharedNetwork;
pub use self::storage::{ImageStore, SnapshotFault, SnapshotMethod, Storage};
use crate::fault_rules::Faults;
use crate::latency::ApiLatencies;
use crate::version::CloudStackVersion;

/// Settings of a zone. [`ZoneConfig::default`] gives those of `mesostack zone up`.
#[derive(Clone, Debug)]
pub struct ZoneConfig {
    /// Name of the zone, in `listZones` and in the guests' metadata (`availability-zone`).
    pub name: String,
    /// CloudStack version that the zone answers as.
    pub cloudstack: CloudStackVersion,
    /// Type of the zone. Only an advanced zone has isolated networks.
    pub networking: Networking,
    /// True to list network offerings of a stock CloudStack in whose networks this zone runs no machines, such as
    /// those for L2 networks and routed networks.
    pub unsuitable_network_offerings: bool,
    /// Public addresses of the routers.
    pub public: PublicRange,
    /// Guest range of networks that are created without one.
    pub guest_range: Ipv4Net,
    /// Shortest prefix of a normal user's network (`network.guest.cidr.limit`; CloudStack: 22).
    pub shortest_guest_prefix: u8,
    /// Name server in `listNetworks` and, for root admins, in `listZones`.
    pub dns: Ipv4Addr,
    /// Service offerings: sizes of machines.
    pub service_offerings: Vec<ServiceOffering>,
    /// Number of hosts in the zone. Each machine is assigned to one when it starts, so that host
    /// anti-affinity has an effect. With the machines driver, all of them are this host.
    pub hosts: u32,
    /// Default limits of an account. `updateResourceLimit` overrides them.
    pub limits: Limits,
    /// True if normal users may expunge and recover machines (`allow.user.expunge.recover.vm`; CloudStack:
    /// no).
    pub users_may_expunge: bool,
    /// Maximum length of user-data in base64, in characters (`vm.userdata.max.length`).
    pub user_data_limit: usize,
    /// True to accept only signatures with CloudStack's own escaping. Otherwise those of older Go, Python and
    /// libcloud clients are accepted too.
    pub strict_signatures: bool,
    /// Interval at which a call or a job tries again to lock a public address or a network (CloudStack: 5 s).
    pub heartbeat: Duration,
    /// Interval at which the driver is asked which machines run, to notice those that stopped by themselves.
    /// `None` means never.
    pub watch: Option<Duration>,
    /// Time after which the router of a network without running machines is stopped (CloudStack: 600 s).
    /// `None` means never.
    pub network_gc: Option<Duration>,
    /// Time in which a destroyed machine can be recovered before it is expunged (`expunge.delay`).
    pub expunge_delay: Duration,
    /// Time for which the result of a finished job is kept (`job.expire.minutes`).
    pub job_retention: Duration,
    /// Normal user accounts to create besides `mesostack` and the root admin `admin`.
    pub accounts: Vec<String>,
    /// Source of the zone's time.
    pub clock: ClockSource,
    /// Seed that makes all ids and keys the same in every run. For tests only: the keys can be guessed.
    pub seed: Option<u64>,
    /// Time that calls and jobs take in addition to the driver's time.
    pub pace: ApiLatencies,
    /// Limit on the calls of an account. `None` means no limit, as in a stock CloudStack.
    pub throttle: Option<Throttle>,
    /// Faults to inject. Their seed also determines random latencies.
    pub faults: Faults,
}

/// Types of zones, by their networks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Networking {
    /// An advanced zone: networks are isolated, each with a virtual router.
    #[default]
    Advanced,
    /// An advanced zone with security groups. It has no isolated networks and no public addresses.
    SecurityGroups,
    /// A basic zone. It has only shared networks.
    Basic,
}

/// Limit on the calls of an account (`api.throttling`). Root admins are exempt.
///
/// Time is divided into windows. A window starts with the first call after the last window. A call over the
/// limit is answered with 429 and counts too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Throttle {
    /// Calls in a window. CloudStack's default of 25 allows half as many, since it counts a call with an API
    /// key twice.
    pub calls: u32,
    /// Length of a window (CloudStack: 1 s).
    pub window: Duration,
}

/// Delays before the zone's background tasks act. [`Delays::default`] are those of [`ZoneConfig::default`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delays {
    /// See [`ZoneConfig::network_gc`].
    pub network_gc: Option<Duration>,
    /// See [`ZoneConfig::expunge_delay`].
    pub expunge: Duration,
    /// See [`ZoneConfig::job_retention`].
    pub job_results: Duration,
    /// See [`ZoneConfig::heartbeat`].
    pub heartbeat: Duration,
}

impl Default for Delays {
    fn default() -> Self {
        let ZoneConfig { network_gc, expunge_delay, job_retention, heartbeat, .. } = ZoneConfig::default();
        Self { network_gc, expunge: expunge_delay, job_results: job_retention, heartbeat }
    }
}

/// Source of a zone's time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockSource {
    /// The host's clock.
    System,
    /// The host's clock at opening, then tokio's clock. With a paused runtime, time stands still and jumps.
    Runtime,
}

/// The zone's public addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PublicRange {
    /// The range, with its netmask.
    pub range: Ipv4Net,
    /// Gateway: the host's address in the range.
    pub gateway: Ipv4Addr,
    /// First address for routers.
    pub first: Ipv4Addr,
    /// Last address for routers.
    pub last: Ipv4Addr,
}

/// Size of a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceOffering {
    /// Name, unique in the zone.
    pub name: String,
    /// Number of virtual processors.
    pub processors: u32,
    /// Speed of each processor in MHz. Reported but not enforced.
    pub speed_mhz: u32,
    /// Memory in MiB.
    pub memory_mib: u64,
}

impl ServiceOffering {
    fn of(name: &str, processors: u32, speed_mhz: u32, memory_mib: u64) -> Self {
        Self { name: name.to_owned(), processors, speed_mhz, memory_mib }
    }
}

/// Limits on the resources of an account; `-1` means no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Machines, running or stopped.
    pub machines: i64,
    pub public_addresses: i64,
    pub volumes: i64,
    pub snapshots: i64,
    /// Templates and ISOs.
    pub templates: i64,
    /// Projects that the account owns.
    pub projects: i64,
    pub networks: i64,
    /// Virtual processors of all machines.
    pub processors: i64,
    /// MiB of memory of all machines.
    pub memory_mib: i64,
    /// GiB of all volumes.
    pub primary_storage_gib: i64,
    /// GiB of all templates, ISOs and snapshots.
    pub secondary_storage_gib: i64,
}

impl Limits {
    /// Default limits of a stock CloudStack (`max.account.*`).
    pub const CLOUDSTACK: Self = Self {
        machines: 20,
        public_addresses: 20,
        volumes: 20,
        snapshots: 20,
        templates: 20,
        projects: 10,
        networks: 20,
        processors: 40,
        memory_mib: 40_960,
        primary_storage_gib: 200,
        secondary_storage_gib: 400,
    };

    /// No limits.
    pub const NONE: Self = Self {
        machines: -1,
        public_addresses: -1,
        volumes: -1,
        snapshots: -1,
        templates: -1,
        projects: -1,
        networks: -1,
        processors: -1,
        memory_mib: -1,
        primary_storage_gib: -1,
        secondary_storage_gib: -1,
    };
}

impl Default for ZoneConfig {
    fn default() -> Self {
        Self {
            name: "devcloud".to_owned(),
            cloudstack: CloudStackVersion::default(),
            networking: Networking::default(),
            unsuitable_network_offerings: false,
            public: PublicRange {
                range: Ipv4Net::new_assert(Ipv4Addr::new(198, 18, 0, 0), 24),
                gateway: Ipv4Addr::new(198, 18, 0, 1),
                first: Ipv4Addr::new(198, 18, 0, 10),
                last: Ipv4Addr::new(198, 18, 0, 254),
            },
            guest_range: Ipv4Net::new_assert(Ipv4Addr::new(10, 1, 1, 0), 24),
            shortest_guest_prefix: 22,
            dns: Ipv4Addr::new(198, 18, 0, 1),
            service_offerings: vec![
                ServiceOffering::of("Small Instance", 1, 500, 512),
                ServiceOffering::of("Medium Instance", 1, 1000, 1024),
                ServiceOffering::of("t1.small", 1, 1000, 512),
                ServiceOffering::of("t1.medium", 2, 1000, 1024),
            ],
            hosts: 8,
            limits: Limits::CLOUDSTACK,
            users_may_expunge: true,
            user_data_limit: 32_768,
            strict_signatures: false,
            heartbeat: Duration::from_secs(5),
            watch: Some(Duration::from_secs(5)),
            network_gc: None,
            expunge_delay: Duration::from_secs(86_400),
            job_retention: Duration::from_secs(86_400),
            accounts: Vec::new(),
            clock: ClockSource::System,
            seed: None,
            pace: ApiLatencies::NONE,
            throttle: None,
            faults: Faults::default(),
        }
    }
}

impl ZoneConfig {
    /// Returns the settings with these delays.
    #[must_use]
    pub(crate) fn with_delays(self, delays: Delays) -> Self {
        let Delays { network_gc, expunge: expunge_delay, job_results: job_retention, heartbeat } = delays;
        Self { network_gc, expunge_delay, job_retention, heartbeat, ..self }
    }

    /// Returns settings for tests on a paused clock: time from the runtime, ids from a fixed seed, no limits.
    pub fn simulated_time() -> Self {
        Self { clock: ClockSource::Runtime, seed: Some(1), limits: Limits::NONE, ..Self::default() }
    }
}
