//! The services of a cluster and their systemd units.
//!
//! All units are part of the image, and are disabled there. A node's set-up enables those of its role. The
//! packages' own units are not used: they differ between sources, and some packages have none.

use super::{File, containers, journal, ports};
use crate::config::{Packages, TaskFeatures};

/// A service of the cluster.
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
    pub(crate) const OF_MASTERS: [Self; 4] =
        [Self::ZooKeeper, Self::MesosMaster, Self::Marathon, Self::Gateway];

    /// Name of the systemd unit.
    pub fn name(self) -> &'static str {
        match self {
            Self::ZooKeeper => "zookeeper.service",
            Self::MesosMaster => "mesos-master.service",
            Self::MesosAgent => "mesos-agent.service",
            Self::Marathon => "marathon.service",
            Self::Gateway => "mesos-gateway.service",
        }
    }

    fn text(self, packages: &Packages) -> String {
        let description = match self {
            Self::ZooKeeper => "ZooKeeper server of the Mesos cluster",
            Self::MesosMaster => "Mesos master",
            Self::MesosAgent => "Mesos agent",
            Self::Marathon => "Marathon, the scheduler for long-running services on Mesos",
            Self::Gateway => "Gateway to the elected Mesos master and the leading Marathon",
        };
        let after = match self {
            Self::MesosMaster | Self::Marathon => " zookeeper.service",
            _ => "",
        };
        let service = match self {
            Self::ZooKeeper => zookeeper(),
            Self::MesosMaster => MESOS_MASTER.to_owned(),
            Self::MesosAgent => MESOS_AGENT.to_owned(),
            Self::Marathon => marathon(packages),
            Self::Gateway => GATEWAY.to_owned(),
        };
        // All services exit when they lose ZooKeeper or the leadership, so systemd has to restart them
        // without a limit.
        format!(
            "# Written by mesostack\n[Unit]\nDescription={description}\nWants=network-online.target\n\
             After=network-online.target{after}\nStartLimitIntervalSec=0\n\n[Service]\n{service}Restart=always\n\n\
             [Install]\nWantedBy=multi-user.target\n"
        )
    }
}

/// Creates the unit files for the image.
pub fn units(packages: &Packages) -> Vec<File> {
    Unit::ALL
        .into_iter()
        .map(|unit| {
            File::public(format!("/etc/systemd/system/{}", unit.name()), unit.text(packages), &[unit])
        })
        .collect()
}

/// Creates the image's files beside the units.
pub(crate) fn image_files(features: TaskFeatures) -> Vec<File> {
    let mut files = containers::image_files(features);
    files.push(File::program("prepare-master", include_str!("scripts/prepare-master.sh")));
    files
}

/// Keeps needrestart from restarting the services. Ubuntu runs it after its daily upgrades, on all masters at about the same
/// time and without regard to the quorum.
pub(super) fn needrestart_config() -> File {
    let names = Unit::ALL.map(Unit::name).into_iter().chain(["docker.service", "containerd.service"]);
    let lines = names.map(|name| format!("$nrconf{{override_rc}}{{qr(^\\Q{name}\\E$)}} = 0;\n"));
    let text = format!("# Written by mesostack\n{}", lines.collect::<String>());
    File::public("/etc/needrestart/conf.d/mesostack.conf", text, &[])
}

/// Class path of ZooKeeper and its logger, valid for the packages of all supported distributions. The jar of
/// ZooKeeper 3.4 (Ubuntu 22.04) does not name `slf4j-api.jar` itself.
pub(crate) const ZOOKEEPER_CLASSES: &str =
    "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-api.jar:/usr/share/java/slf4j-simple.jar";

/// Service section of ZooKeeper.
///
/// It runs Java directly, because Debian's package has no unit, and its start script writes no log. Every
/// start installs `myid`, so that the data directory can be emptied without losing it. The logger writes to
/// standard error, which is the journal. Without the option for log4j, ZooKeeper 3.4 would need log4j's
/// classes.
fn zookeeper() -> String {
    let data = ports::ZOOKEEPER_DATA;
    let own = format!("{}/zookeeper", ports::CONFIG_DIRECTORY);
    format!(
        "User=zookeeper\n\
         Group=zookeeper\n\
         EnvironmentFile={own}/environment\n\
         ExecStartPre=+/usr/bin/install -d -o zookeeper -g zookeeper -m 0750 {data}\n\
         ExecStartPre=+/usr/bin/install -o zookeeper -g zookeeper -m 0644 -T {own}/myid {data}/myid\n\
         ExecStart=/usr/bin/java $ZOOKEEPER_JAVA_OPTIONS -Dzookeeper.jmx.log4j.disable=true \
         -cp {own}:{ZOOKEEPER_CLASSES} \
         org.apache.zookeeper.server.quorum.QuorumPeerMain {own}/zoo.cfg\n\
         SuccessExitStatus=143\n\
         LimitNOFILE=16384\n\
         RestartSec=1\n"
    )
}

/// Service section of the Mesos master. The program is searched in the path, because packages install it in
/// /usr/bin or /usr/sbin.
const MESOS_MASTER: &str = "\
User=mesos-master
Group=mesos-master
NoNewPrivileges=yes
EnvironmentFile=/etc/mesostack/mesos-master.env
ExecStartPre=+/usr/lib/mesostack/prepare-master
ExecStart=/usr/bin/env mesos-master
LimitNOFILE=16384
RestartSec=1
";

/// Service section of the Mesos agent. Tasks keep running when the agent restarts, so systemd only ends the
/// agent's own process. The agent creates its own cgroups.
const MESOS_AGENT: &str = "\
EnvironmentFile=/etc/mesostack/mesos-agent.env
ExecStartPre=/usr/bin/mkdir -p /var/lib/mesos/agent
ExecStart=/usr/bin/env mesos-agent
KillMode=process
Delegate=yes
LimitNOFILE=16384
RestartSec=1
";

/// File of the image with Java's options for a fast start of Marathon. Only an image with a class data archive has it.
pub(crate) const MARATHON_JAVA_VARIABLES: &str = "/usr/lib/mesostack/marathon-java.env";

/// Service section of Marathon. It runs from a package, or from a container image that the image build has
/// pulled. Its developers only publish the container image now.
///
/// It restarts without much of a pause, since its API is away until an instance is back.
fn marathon(packages: &Packages) -> String {
    match packages {
        Packages::ClusterD { marathon, .. } => format!(
            "ExecStart=/usr/bin/podman run --rm --replace --name marathon --pull never --log-driver none --network host \
             --user 65534:65534 --volume {log}:{log}:ro --env-file /etc/mesostack/marathon.env {marathon}\n\
             ExecStop=/usr/bin/podman stop --ignore --time 10 marathon\n\
             RestartSec=500ms\n",
            log = journal::LOGBACK_CONFIG_PATH,
        ),
        Packages::StandIn | Packages::Debs(_) => format!(
            "User=marathon\n\
             Group=marathon\n\
             NoNewPrivileges=yes\n\
             EnvironmentFile=-{MARATHON_JAVA_VARIABLES}\n\
             EnvironmentFile=/etc/mesostack/marathon.env\n\
             ExecStart=/usr/bin/env marathon\n\
             SuccessExitStatus=143\n\
             LimitNOFILE=16384\n\
             RestartSec=500ms\n"
        ),
    }
}

const GATEWAY: &str = "\
Type=notify
User=haproxy
Group=haproxy
ExecStartPre=/usr/sbin/haproxy -c -q -f /etc/mesostack/gateway.cfg
ExecStart=/usr/sbin/haproxy -Ws -f /etc/mesostack/gateway.cfg
ExecReload=/bin/kill -USR2 $MAINPID
KillMode=mixed
SuccessExitStatus=143
LimitNOFILE=16384
RestartSec=1
";
