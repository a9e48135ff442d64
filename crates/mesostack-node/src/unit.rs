//! The systemd units of a cluster's daemons. `service/daemons.rs` describes each daemon.
//!
//! All units are part of the image, and are disabled there. A node's set-up enables those of its role. The
//! packages' own units are not used: they differ between sources, and some packages have none.

use mesostack_config::{Packages, TaskFeatures};

use super::{File, Service, containers};

/// The unit of a daemon. A new service gets no variant, since that would change the digest of every node: see [`Service`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Unit {
    ZooKeeper,
    MesosMaster,
    MesosAgent,
    Marathon,
    /// HAProxy, which forwards to the elected Mesos master and the leading Marathon.
    Gateway,
}

impl Unit {
    /// All services.
    pub const ALL: [Self; 5] =
        [Self::ZooKeeper, Self::MesosMaster, Self::MesosAgent, Self::Marathon, Self::Gateway];

    /// Services of a master, in the order of their dependencies.
    pub const OF_MASTERS: [Self; 4] = [Self::ZooKeeper, Self::MesosMaster, Self::Marathon, Self::Gateway];

    /// Name of the systemd unit.
    pub const fn name(self) -> &'static str {
        match self {
            Self::ZooKeeper => "zookeeper.service",
            Self::MesosMaster => "mesos-master.service",
            Self::MesosAgent => "mesos-agent.service",
            Self::Marathon => "marathon.service",
            Self::Gateway => "mesos-gateway.service",
        }
    }
}

/// Creates the unit files for the image.
pub fn units(packages: &Packages) -> Vec<File> {
    let mut daemons = Service::all().filter_map(Service::daemon).collect::<Vec<_>>();
    daemons.sort_by_key(|daemon| daemon.unit);
    daemons.into_iter().map(|daemon| daemon.unit_file(packages)).collect()
}

/// Creates the image's files beside the units.
pub fn image_files(features: TaskFeatures) -> Vec<File> {
    let mut files = containers::image_files(features);
    files.push(File::program("prepare-master", include_str!("scripts/prepare-master.sh")));
    files
}

/// Keeps needrestart from restarting the services. Ubuntu runs it after its daily upgrades, on all masters at about the same
/// time and without regard to the quorum. The names of all other services begin with `mesostack-`.
pub(super) fn needrestart_config() -> File {
    let names = Unit::ALL.map(Unit::name).into_iter().chain(["docker.service", "containerd.service"]);
    let patterns = names.map(|name| format!("\\Q{name}\\E$")).chain(["mesostack-".to_owned()]);
    let lines = patterns.map(|pattern| format!("$nrconf{{override_rc}}{{qr(^{pattern})}} = 0;\n"));
    let text = format!("# Written by mesostack\n{}", lines.collect::<String>());
    File::public("/etc/needrestart/conf.d/mesostack.conf", text, &[])
}
