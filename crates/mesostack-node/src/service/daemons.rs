//! The daemons of a cluster: ZooKeeper, Mesos, Marathon and the gateway. Their units are part of the image, and they are checked by
//! their answers.

use mesostack_config::{Packages, Role};

use super::{HangCheck, Service, Start};
use crate::{
    AgentState, File, MasterStatus, Status, Unit, ZooKeeperRole, environment, haproxy, journal, ports,
    ports::{AGENT_PORT, GATEWAY_MESOS_PORT, MARATHON_PORT, MASTER_PORT, ZOOKEEPER_PORT},
    volume_placement, zookeeper,
};

/// The unit of a daemon, and its check.
#[derive(Debug)]
pub(crate) struct Daemon {
    pub(crate) unit: Unit,
    description: &'static str,
    /// Creates the unit's section `[Service]`.
    section: fn(&Packages) -> String,
    /// Judges the daemon on each node of a status.
    check: fn(&Status) -> Verdicts<'_>,
}

/// Names of nodes, each with the fault of its daemon if there is one.
type Verdicts<'a> = Vec<(&'a String, Option<Fault>)>;

/// The way in which a daemon does not work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The daemon needs a restart.
    Broken,
    /// The daemon is expected to recover by itself within minutes.
    Recovering,
    /// A restart of the daemon would not help.
    Blocked,
}

pub(super) const ZOOKEEPER: Service = Service {
    name: "zookeeper",
    about: None,
    units: &[Unit::ZooKeeper.name()],
    role: Some(Role::Master),
    files: |node| zookeeper::files(node.spec, node.ensemble.masters, node.own, node.facts.protection),
    hang_checks: |_| vec![HangCheck::new(Unit::ZooKeeper.name(), ZOOKEEPER_PORT, "srvr").seconds(10, 15)],
    start: Start::Daemon(Daemon {
        unit: Unit::ZooKeeper,
        description: "ZooKeeper server of the Mesos cluster",
        section: zookeeper_section,
        check: |status| {
            let leads = status.zookeeper.iter().any(|server| server.role == ZooKeeperRole::Leader);
            let fault = |role| match role {
                ZooKeeperRole::Down | ZooKeeperRole::Unreachable => Some(Fault::Broken),
                ZooKeeperRole::Standalone => (status.zookeeper.len() > 1).then_some(Fault::Broken),
                ZooKeeperRole::NotServing if leads => Some(Fault::Recovering),
                // Without a leader, the ensemble lacks other servers.
                ZooKeeperRole::NotServing | ZooKeeperRole::Observer => Some(Fault::Blocked),
                ZooKeeperRole::Leader | ZooKeeperRole::Follower => None,
            };
            status.zookeeper.iter().map(|server| (&server.node, fault(server.role))).collect()
        },
    }),
    ..Service::DEFAULTS
};

pub(super) const MESOS_MASTER: Service = Service {
    name: "mesos-master",
    about: None,
    units: &[Unit::MesosMaster.name()],
    role: Some(Role::Master),
    files: |node| vec![environment::master(node)],
    hang_checks: |_| vec![mesos_check(Unit::MesosMaster, MASTER_PORT).seconds(2, 12)],
    start: Start::Daemon(Daemon {
        unit: Unit::MesosMaster,
        description: "Mesos master",
        section: |_| MASTER_SECTION.to_owned(),
        check: |status| {
            let behind = if status.leading_master.is_some() { Fault::Recovering } else { Fault::Blocked };
            let fault = |one: &MasterStatus| unless_silent(one.answers, (!one.recovered).then_some(behind));
            status.masters.iter().map(|master| (&master.node, fault(master))).collect()
        },
    }),
    ..Service::DEFAULTS
};

pub(super) const MARATHON: Service = Service {
    name: "marathon",
    about: None,
    units: &[Unit::Marathon.name()],
    role: Some(Role::Master),
    files: |node| {
        [vec![environment::marathon(node), journal::marathon_logback()], volume_placement::files(node.spec)]
            .concat()
    },
    hang_checks: |node| {
        // With this header, an instance that does not lead refuses the request instead of forwarding it.
        let headers = format!("Host: marathon\r\nX-Marathon-Via: 1.1 {}:{MARATHON_PORT}", node.own.address);
        vec![HangCheck::get(Unit::Marathon.name(), MARATHON_PORT, "/ping", &headers).seconds(2, 12)]
    },
    start: Start::Daemon(Daemon {
        unit: Unit::Marathon,
        description: "Marathon, the scheduler for long-running services on Mesos",
        section: marathon_section,
        check: |status| {
            status.marathon.iter().map(|it| (&it.node, unless_silent(it.answers, None))).collect()
        },
    }),
    ..Service::DEFAULTS
};

pub(super) const MESOS_AGENT: Service = Service {
    name: "mesos-agent",
    about: None,
    units: &[Unit::MesosAgent.name()],
    role: Some(Role::Agent),
    files: |node| vec![environment::agent(node)],
    hang_checks: |_| vec![mesos_check(Unit::MesosAgent, AGENT_PORT).seconds(5, 20)],
    start: Start::Daemon(Daemon {
        unit: Unit::MesosAgent,
        description: "Mesos agent",
        section: |_| AGENT_SECTION.to_owned(),
        check: |status| {
            let fault = |state| match state {
                AgentState::Returning => Some(Fault::Recovering),
                AgentState::Gone => Some(Fault::Blocked),
                other => other.is_broken().then_some(Fault::Broken),
            };
            status.agents.iter().map(|agent| (&agent.node, fault(agent.state))).collect()
        },
    }),
    ..Service::DEFAULTS
};

pub(super) const GATEWAY: Service = Service {
    name: "gateway",
    about: Some("HAProxy"),
    units: &[Unit::Gateway.name()],
    role: Some(Role::Master),
    files: |node| haproxy::files(node.spec, node.masters, node.facts),
    hang_checks: |_| {
        vec![HangCheck::of_haproxy(
            Unit::Gateway.name(),
            GATEWAY_MESOS_PORT,
            "Host: mesos\r\nLibprocess-From: watch",
        )]
    },
    start: Start::Daemon(Daemon {
        unit: Unit::Gateway,
        description: "Gateway to the elected Mesos master and the leading Marathon",
        section: |_| GATEWAY_SECTION.to_owned(),
        check: |status| {
            let lag = |gateway| (!status.finds_leaders(gateway)).then_some(Fault::Recovering);
            status.gateways.iter().map(|one| (&one.node, unless_silent(one.answers, lag(one)))).collect()
        },
    }),
    ..Service::DEFAULTS
};

fn mesos_check(unit: Unit, port: u16) -> HangCheck {
    HangCheck::get(unit.name(), port, "/health", "Host: mesos")
}

/// Returns `fault` for a daemon that answers. A daemon that does not answer is broken.
fn unless_silent(answers: bool, fault: Option<Fault>) -> Option<Fault> {
    if answers { fault } else { Some(Fault::Broken) }
}

/// A daemon of a node that does not work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DaemonFault<'a> {
    pub node: &'a str,
    pub unit: Unit,
    pub fault: Fault,
}

impl Status {
    /// Lists the daemons that do not work, each with its node and its fault.
    pub fn faults(&self) -> impl Iterator<Item = DaemonFault<'_>> {
        Service::all().filter_map(Service::daemon).flat_map(|daemon| {
            let verdicts = (daemon.check)(self).into_iter();
            verdicts.filter_map(|(node, fault)| Some(DaemonFault { node, unit: daemon.unit, fault: fault? }))
        })
    }
}

impl Daemon {
    /// Creates the unit file for the image.
    pub(crate) fn unit_file(&self, packages: &Packages) -> File {
        let Self { unit, description, section, .. } = *self;
        let needs_zookeeper = matches!(unit, Unit::MesosMaster | Unit::Marathon);
        let after = if needs_zookeeper { format!(" {}", Unit::ZooKeeper.name()) } else { String::new() };
        // All daemons exit when they lose ZooKeeper or the leadership, so systemd has to restart them
        // without a limit. On an overloaded machine, a start can need more than systemd's 90 s.
        let text = format!(
            "# Written by mesostack\n[Unit]\nDescription={description}\nWants=network-online.target\n\
             After=network-online.target{after}\nStartLimitIntervalSec=0\n\n[Service]\n{}TimeoutStartSec=10min\nRestart=always\n\n\
             [Install]\nWantedBy=multi-user.target\n",
            section(packages)
        );
        File::public(format!("/etc/systemd/system/{}", unit.name()), text, &[unit])
    }
}

/// Class path of ZooKeeper and its logger, valid for the packages of all supported distributions. The jar of
/// ZooKeeper 3.4 (Ubuntu 22.04) does not name `slf4j-api.jar` itself.
pub const ZOOKEEPER_CLASSES: &str =
    "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-api.jar:/usr/share/java/slf4j-simple.jar";

/// Service section of ZooKeeper.
///
/// It runs Java directly, because Debian's package has no unit, and its start script writes no log. Every
/// start installs `myid`, so that the data directory can be emptied without losing it. The logger writes to
/// standard error, which is the journal. Without the option for log4j, ZooKeeper 3.4 would need log4j's
/// classes.
fn zookeeper_section(_: &Packages) -> String {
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
const MASTER_SECTION: &str = "\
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
const AGENT_SECTION: &str = "\
EnvironmentFile=/etc/mesostack/mesos-agent.env
ExecStartPre=/usr/bin/mkdir -p /var/lib/mesos/agent
ExecStart=/usr/bin/env mesos-agent
KillMode=process
Delegate=yes
LimitNOFILE=16384
RestartSec=1
";

/// File of the image with Java's options for a fast start of Marathon. Only an image with a class data archive has it.
pub const MARATHON_JAVA_VARIABLES: &str = "/usr/lib/mesostack/marathon-java.env";

/// Service section of Marathon. It runs from a package, or from a container image that the image build has
/// pulled. Its developers only publish the container image now.
///
/// The container mounts `/etc/hosts`, since podman's copy would miss later changes. Its Java 8 has no class data archive,
/// so three options save processor time at each start: no second compiler, no full collections while classes are loaded, and no
/// verification of the classes, which all come from the pulled image.
///
/// A container that has exited is started again, since podman's driver `vfs` takes seconds to delete and to copy a container's
/// files. A boot, a change of the variables and any other state of the container give a new container.
///
/// Marathon restarts without much of a pause, since its API is away until an instance is back.
fn marathon_section(packages: &Packages) -> String {
    match packages {
        Packages::ClusterD { marathon, .. } => format!(
            "ExecStart=/bin/sh -ec '\
             sum=$$(cat /proc/sys/kernel/random/boot_id /etc/mesostack/marathon.env | sha256sum | cut -c-64); \
             found=$$(podman container inspect --format \"{{{{.State.Status}}}} {{{{.Config.Labels.sum}}}}\" marathon 2>/dev/null) || true; \
             [ \"$$found\" = \"exited $$sum\" ] || \
             podman create --replace --name marathon --label sum=$$sum --pull never --log-driver none --network host \
             --user 65534:65534 --volume {log}:{log}:ro --volume /etc/hosts:/etc/hosts:ro \
             --env \"_JAVA_OPTIONS=-XX:TieredStopAtLevel=1 -XX:MetaspaceSize=128m -XX:-BytecodeVerificationRemote\" \
             --env-file /etc/mesostack/marathon.env {marathon} >/dev/null; \
             exec podman start --attach marathon'\n\
             ExecStop=/usr/bin/podman stop --ignore --time 10 marathon\n\
             RestartSec=500ms\n",
            log = journal::LOGBACK_CONFIG_PATH,
            marathon = marathon.local_name(),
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

/// Service section of the gateway.
const GATEWAY_SECTION: &str = "\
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
