//! The ZooKeeper server of a master: its unit, the members of the ensemble, and the number of this server.

use mesostack_config::{Node, Packages, Role, Spec};

use crate::{
    data::{
        paths::{CONFIG_DIRECTORY, ZOOKEEPER_DATA},
        ports::ZOOKEEPER_PORT,
        unit::Unit,
    },
    files::{
        file::File,
        hang_check::HangCheck,
        own_flags,
        secret_part::{MastersPasswords, SecretPart},
        service::{Daemon, Service, Start},
    },
    protection::Protection,
};

/// Share of the master's memory that the heap can take, unless the file gives its size.
const HEAP_PERCENT: u8 = 20;

/// Options for Java, without the largest heap.
const JAVA_OPTIONS: &str = "-Xms64m -XX:+UseSerialGC -XX:+ExitOnOutOfMemoryError";

/// Option that keeps ZooKeeper from logging an error for each node that its owner creates: the owner has a second identity,
/// for which there is no provider.
const QUIET_OWNER: &str = "-Dorg.slf4j.simpleLogger.log.org.apache.zookeeper.server.PrepRequestProcessor=off";

/// Option that gives every client all rights.
const IGNORE_ACCESS_RIGHTS: &str = "-Dzookeeper.skipACL=yes";

/// File with the settings of a server.
pub(crate) const SETTINGS_PATH: &str = "/etc/mesostack/zookeeper/zoo.cfg";

/// File with the variables of a server.
pub(super) const ENVIRONMENT_PATH: &str = "/etc/mesostack/zookeeper/environment";

/// Class path of ZooKeeper and its logger, valid for the packages of all supported distributions. The jar of
/// ZooKeeper 3.4 (Ubuntu 22.04) does not name `slf4j-api.jar` itself.
pub const ZOOKEEPER_CLASSES: &str =
    "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-api.jar:/usr/share/java/slf4j-simple.jar";

pub(super) const SERVICE: Service = Service {
    name: "zookeeper",
    about: None,
    units: &[Unit::ZooKeeper.name()],
    role: Some(Role::Master),
    files: |node| files(node.spec, node.ensemble.masters, node.own, node.facts.protection),
    hang_checks: |_| vec![HangCheck::new(Unit::ZooKeeper.name(), ZOOKEEPER_PORT, "srvr").seconds(10, 15)],
    start: Start::Daemon(Daemon {
        unit: Unit::ZooKeeper,
        description: "ZooKeeper server of the Mesos cluster",
        section,
    }),
    ..Service::DEFAULTS
};

/// Returns the length of the servers' list while `masters` are in the ensemble, and the file asks for `wanted`.
///
/// An even number on the way has the list of the next odd one, whose last server does not run. Both lists need the same
/// majority of the same running servers. So the list changes once for two masters, and each change restarts ZooKeeper's leader.
pub fn listed_servers(masters: u16, wanted: u16) -> u16 {
    masters + u16::from(masters != wanted && masters > 2 && masters.is_multiple_of(2))
}

/// Creates the files of a server.
///
/// If Mesos and Marathon log in, their user has access to all data, also to that of a restored backup, whose owner had another
/// password. The server changes that password together with the clients on its own master, which ask this server first. So while the
/// masters change one at a time, each one can use what the others have created.
fn files(spec: &Spec, masters: u16, own: &Node, protection: Protection) -> Vec<File> {
    let servers = (1..=listed_servers(masters, spec.cluster.masters))
        .filter_map(|number| spec.node(Role::Master, number));
    let servers = servers.collect::<Vec<_>>();
    let mut settings = File::public(SETTINGS_PATH, configuration(&servers, own), &[Unit::ZooKeeper]);
    let mut options =
        format!("{} {JAVA_OPTIONS}", own_flags::heap_option(spec.daemons.zookeeper_heap, HEAP_PERCENT));
    if protection.has_secrets() && protection.ignores_access_rights() {
        options = format!("{options} {IGNORE_ACCESS_RIGHTS}");
    }
    if protection.accepted.authentication {
        settings.mode = 0o640;
        settings.owner = "root:zookeeper".to_owned();
        settings.secret = Some(SecretPart::ZooKeeperOwner(MastersPasswords::used(protection)));
        options = format!("{options} {QUIET_OWNER}");
    }
    let variables =
        own_flags::environment_lines(spec, Unit::ZooKeeper, &[("ZOOKEEPER_JAVA_OPTIONS", options)]);
    let own_number_path = format!("{CONFIG_DIRECTORY}/zookeeper/myid");
    vec![
        settings,
        File::public(own_number_path, format!("{}\n", own.number), &[Unit::ZooKeeper]),
        // The user's variables can be secrets.
        File { mode: 0o600, ..File::public(ENVIRONMENT_PATH, variables, &[Unit::ZooKeeper]) },
    ]
}

/// Configuration of a ZooKeeper server, with all members of the ensemble. ZooKeeper 3.4 to 3.9 can read it.
/// Therefore the client port has its own line.
///
/// The servers give up a silent leader after `syncLimit` ticks, which is 6 s. That is when clients give up a silent server too, so
/// the new leader is there before the sessions of Mesos end.
///
/// A follower tries five times to connect to a new leader, by default within half a second. If a busy leader opens its port later,
/// the ensemble has no quorum for `initLimit` ticks. The longer delay between the tries gives the leader 3 s.
fn configuration(masters: &[Node], own: &Node) -> String {
    let mut text = format!(
        "# Written by mesostack\n\
         tickTime=2000\n\
         initLimit=10\n\
         syncLimit=3\n\
         leaderConnectDelayDuringRetryMs=750\n\
         dataDir={ZOOKEEPER_DATA}\n\
         clientPort={ZOOKEEPER_PORT}\n\
         clientPortAddress={}\n\
         maxClientCnxns=120\n\
         # Without these two the disk fills up\n\
         autopurge.snapRetainCount=5\n\
         autopurge.purgeInterval=24\n\
         # It would take Marathon's port\n\
         admin.enableServer=false\n\
         4lw.commands.whitelist=srvr,mntr,ruok\n",
        own.address,
    );
    for master in masters {
        text.push_str(&format!("server.{}={}:2888:3888\n", master.number, master.address));
    }
    text
}

/// Returns the path of a file that exists from the start of a restore to its end.
pub(crate) fn restoring_file() -> String {
    format!("/etc/systemd/system/{}.d/mesostack-restore.conf", Unit::ZooKeeper.name())
}

/// Service section of ZooKeeper.
///
/// It runs Java directly, because Debian's package has no unit, and its start script writes no log. Every
/// start installs `myid`, so that the data directory can be emptied without losing it. The logger writes to
/// standard error, which is the journal. Without the option for log4j, ZooKeeper 3.4 would need log4j's
/// classes.
fn section(_: &Packages) -> String {
    let data = ZOOKEEPER_DATA;
    let own = format!("{CONFIG_DIRECTORY}/zookeeper");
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
