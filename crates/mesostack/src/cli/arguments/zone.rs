//! Arguments of `mesostack zone` and `mesostack demo`.

use std::{path::PathBuf, time::Duration};

use clap::{Args, Subcommand, ValueEnum};
use devcloud::{CloudStackVersion, SharedNetwork, host};
use serde::Serialize;

use crate::cli::{cluster::file::DEMO_FOLDER, commands::completion::names};

/// `mesostack zone …`
#[derive(Debug, Subcommand)]
pub(crate) enum Zone {
    /// Start the zone, unless it is running
    Up {
        #[command(flatten)]
        up: ZoneUp,
        #[command(flatten)]
        extras: ZoneExtras,
    },
    /// List the zones of this host
    List,
    /// Show the state of the zone, its addresses and its machines
    Status(ZoneName),
    /// Remove the zone and everything in it from this host
    Down(ZoneName),
    /// Print API keys for the zone as shell variables
    Credentials {
        #[command(flatten)]
        zone: ZoneName,
        /// Write the keys to ~/.cmk/config instead, as a profile with this name
        #[arg(long, value_name = "NAME", add = names::profiles())]
        profile: Option<String>,
    },
    /// List the API commands that a zone supports
    ///
    /// With --json, prints the answer of listApis for a root admin.
    Apis,
    /// Set, clear or show the injected faults of a running zone
    Faults(ZoneFaults),
    /// Show the clock of the zone, or move it forward
    Clock(ZoneClock),
    /// Run a command as root in a machine of the zone
    Exec {
        #[command(flatten)]
        zone: ZoneName,
        /// The machine, by its name or id
        machine: String,
        /// The command
        #[arg(trailing_var_arg = true, required = true, value_name = "COMMAND")]
        command: Vec<String>,
    },
    /// Print the last console output of a machine of the zone
    Console {
        #[command(flatten)]
        zone: ZoneName,
        /// The machine, by its name or id
        machine: String,
    },
    /// Cut a machine off from the router and all other machines, or from some
    ///
    /// Replaces the machine's earlier cut.
    Cut(ZoneCut),
    /// End the cut of a machine
    Reconnect(ZoneMachine),
    /// Pause all processes and packets of a machine, while the cloud says Running
    Freeze(ZoneMachine),
    /// Let a frozen machine continue
    Thaw(ZoneMachine),
    /// Print the last lines of the zone's log
    Logs {
        #[command(flatten)]
        zone: ZoneName,
        /// Number of lines
        #[arg(long, default_value_t = 100, value_name = "NUMBER")]
        lines: usize,
    },
    /// Save the state of a simulated zone under a name
    Snapshot {
        #[command(flatten)]
        zone: ZoneName,
        /// Name of the snapshot
        #[arg(value_name = "SNAPSHOT")]
        snapshot: host::SnapshotName,
    },
    /// Reset a simulated zone to a snapshot or to its first state; its keys stay the same
    Reset {
        #[command(flatten)]
        zone: ZoneName,
        /// Name of the snapshot; without it, the zone becomes empty
        #[arg(value_name = "SNAPSHOT")]
        snapshot: Option<host::SnapshotName>,
    },
    /// Serve the zone in the foreground; `up` starts this command
    #[command(hide = true)]
    Serve(ZoneUp),
}

/// A zone of this host.
#[derive(Args, Clone, Debug)]
pub(crate) struct ZoneName {
    /// The zone's name
    #[arg(long, default_value = "devcloud", add = names::zones())]
    pub(crate) name: host::ZoneName,
}

/// A machine of a zone.
#[derive(Args, Clone, Debug)]
pub(crate) struct ZoneMachine {
    #[command(flatten)]
    pub(crate) zone: ZoneName,
    /// The machine, by its name or id
    pub(crate) machine: String,
}

/// `mesostack zone cut`
#[derive(Args, Clone, Debug)]
pub(crate) struct ZoneCut {
    #[command(flatten)]
    pub(crate) target: ZoneMachine,
    /// Cut it off only from the other machines; the router still reaches it
    #[arg(long, conflicts_with = "from")]
    pub(crate) keep_router: bool,
    /// Cut it off only from these machines, with commas
    #[arg(long, value_name = "MACHINES", value_delimiter = ',')]
    pub(crate) from: Vec<String>,
    /// Drop only the packets of this direction
    #[arg(long, value_enum, value_name = "DIRECTION")]
    pub(crate) only: Option<Direction>,
    /// Drop this share of the packets, at random
    #[arg(long, default_value_t = 100, value_name = "PERCENT", value_parser = clap::value_parser!(u8).range(1..=100))]
    pub(crate) loss: u8,
}

/// The direction of a machine's packets.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Direction {
    /// To the machine
    Incoming,
    /// From the machine
    Outgoing,
}

/// Options of `mesostack zone up` that change the zone after its start
#[derive(Args, Debug, Default)]
pub(crate) struct ZoneExtras {
    /// Add the service offering t1.qemu, whose machines run under QEMU with their own kernel
    #[arg(long, conflicts_with = "simulator")]
    pub(crate) qemu: bool,
    /// Add a QCOW2 or raw disk image as a template, named as the file without its extension; implies --qemu
    #[arg(long, value_name = "FILE", conflicts_with = "simulator")]
    pub(crate) template: Option<PathBuf>,
    /// Use CloudStack's stock settings: users may not expunge machines
    #[arg(long)]
    pub(crate) stock: bool,
    /// Set use.external.dns: routers hand out only the zone's name server, which does not know the machines' names
    #[arg(long)]
    pub(crate) external_dns: bool,
}

/// `mesostack zone up`
#[derive(Args, Clone, Debug)]
pub(crate) struct ZoneUp {
    #[command(flatten)]
    pub(crate) zone: ZoneName,
    /// Port of the zone's API on 127.0.0.1
    #[arg(long, default_value_t = 8880)]
    pub(crate) port: u16,
    /// Range of the zone's public addresses
    #[arg(long, default_value = "198.18.0.0/24", value_name = "RANGE")]
    pub(crate) public_range: ipnet::Ipv4Net,
    /// CloudStack version that the zone imitates: 4.18, 4.20 or 4.22
    #[arg(long, default_value_t, value_name = "VERSION")]
    pub(crate) cloudstack: CloudStackVersion,
    /// Simulate the machines; for hosts that cannot run them
    #[arg(long)]
    pub(crate) simulator: bool,
    /// File with speed, limits and faults of the simulated zone
    #[arg(long, value_name = "FILE", requires = "simulator")]
    pub(crate) faults: Option<PathBuf>,
    /// Let the machines connect to this TCP port of this host, at the first address of the public range; can be used several times
    #[arg(long, value_name = "PORT", conflicts_with = "simulator", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) host_port: Vec<u16>,
    #[command(flatten)]
    pub(crate) shared: ZoneShared,
}

/// Options of `mesostack zone up` for the network `shared`
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct ZoneShared {
    /// Add the network `shared`, which all accounts may use
    #[arg(long)]
    shared_network: bool,
    /// Give the zone security groups in place of isolated networks and public addresses; implies --shared-network
    #[arg(long)]
    security_groups: bool,
    /// Range of the network `shared`; implies --shared-network [default: 198.19.0.0/24]
    #[arg(long, value_name = "RANGE")]
    shared_range: Option<ipnet::Ipv4Net>,
}

impl ZoneUp {
    /// Returns the kind of cloud that the options ask for.
    pub(crate) fn variant(&self) -> host::Variant {
        let ZoneShared { shared_network, security_groups, shared_range } = self.shared;
        let range =
            shared_range.or((shared_network || security_groups).then_some(SharedNetwork::DEFAULT_RANGE));
        host::Variant::new(self.cloudstack, range.map(|range| SharedNetwork::new(range, security_groups)))
    }
}

/// `mesostack zone faults`
#[derive(Args, Clone, Debug)]
pub(crate) struct ZoneFaults {
    #[command(flatten)]
    pub(crate) zone: ZoneName,
    #[command(flatten)]
    pub(crate) what: FaultsAction,
}

/// `mesostack zone clock`
#[derive(Args, Clone, Debug)]
pub(crate) struct ZoneClock {
    #[command(flatten)]
    pub(crate) zone: ZoneName,
    /// Move the clock forward by this time, such as 25h or 10m, and wait for everything that becomes due
    #[arg(long, value_name = "DURATION", value_parser = super::duration_or_zero)]
    pub(crate) forward: Option<Duration>,
    /// Let signatures expire by this clock too; without it, they expire by the clock of this host
    #[arg(long, requires = "forward")]
    pub(crate) signatures: bool,
}

/// An action on the faults of a zone.
#[derive(Args, Clone, Debug)]
#[group(required = true, multiple = false)]
pub(crate) struct FaultsAction {
    /// Replace the faults with those of this file; counters start again
    #[arg(long, value_name = "FILE")]
    pub(crate) set: Option<PathBuf>,
    /// Remove all faults
    #[arg(long)]
    pub(crate) clear: bool,
    /// Print the current file of faults
    #[arg(long)]
    pub(crate) show: bool,
}

/// The zone of `mesostack demo`, unless another is named.
pub(crate) const DEMO_ZONE: &str = "demo";

/// `mesostack demo`
#[derive(Args, Clone, Debug)]
pub(crate) struct Demo {
    /// Remove the demo's zone and files
    #[arg(long)]
    pub(crate) down: bool,
    /// Only start the zone and build the image, so that the demo then needs no internet access
    #[arg(long, conflicts_with_all = ["down", "simulator"])]
    pub(crate) prepare: bool,
    /// Folder for the files of the demo
    #[arg(long, value_name = "FOLDER", default_value = DEMO_FOLDER)]
    pub(crate) folder: PathBuf,
    /// The zone's name
    #[arg(long, default_value = DEMO_ZONE)]
    pub(crate) zone: host::ZoneName,
    /// Port of the zone's API on 127.0.0.1
    #[arg(long, default_value_t = 8881)]
    pub(crate) port: u16,
    /// Range of the zone's public addresses
    #[arg(long, default_value = "198.18.1.0/24", value_name = "RANGE")]
    pub(crate) public_range: ipnet::Ipv4Net,
    /// Simulate the machines
    #[arg(long)]
    pub(crate) simulator: bool,
    /// Source of Mesos [default: clusterd if its servers can be reached, else standin]
    #[arg(long, value_enum)]
    pub(crate) packages: Option<DemoPackages>,
}

/// Source of the demo's Mesos packages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub(crate) enum DemoPackages {
    /// The maintained Mesos distribution; needs internet access
    Clusterd,
    /// Stand-ins with the flags, ports and endpoints of the real programs
    Standin,
}
