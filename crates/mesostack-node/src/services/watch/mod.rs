//! The watch, a service of every node. It restarts services that hang, and makes a master that cannot serve refuse connections.
//!
//! The virtual router only checks whether a master accepts connections. The program is `watch` in the Python package.

use std::{collections::BTreeMap, net::Ipv4Addr};

use mesostack_config::{Ingress, Role};
use serde::Serialize;

use crate::{
    data::{
        paths::{OPERATOR_FILE, ZOOKEEPER_URL_FILE},
        ports::{
            FOLLOWER_PORT, GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT, MARATHON_PORT, MASTER_PORT,
            ZOOKEEPER_PORT,
        },
        teams::labelled_ports,
        unit::Unit,
    },
    files::{
        file::File,
        hang_check::HangCheck,
        programs::Program,
        service::{Inputs, Service, Start},
    },
};

/// Port for the reports of masters over UDP, and for `status` on loopback. Only root can use it.
pub(crate) const PORT: u16 = 505;
/// File with the names of the services that refuse connections.
pub(super) const REFUSING_FILE: &str = "/run/mesostack-watch/refusing";
/// File with the addresses of the agents that the ingress avoids, because they lose packets.
pub(super) const AVOIDED_FILE: &str = "/run/mesostack-watch/avoided";

const UNIT: &str = "mesostack-watch.service";
const WATCH: Program = Program {
    name: "watch",
    folder: "/etc/mesostack/watch",
    shared: &["daemons", "http_client", "ingress_state", "systemd", "typed_json"],
};
/// The program that shortens elections. It has no unit: systemd runs it before and after the Mesos master and Marathon.
const ELECTIONS: Program = Program {
    name: "elections",
    folder: "/etc/mesostack/elections",
    shared: &["daemons", "typed_json", "zookeeper"],
};

pub(super) const SERVICE: Service = Service {
    name: "watch",
    about: Some(
        "Restarts services that hang, and takes a master that cannot serve out of the router's balancing",
    ),
    units: &[UNIT],
    role: None,
    files: |node| [watch_files(node), elections_files(node)].concat(),
    start: Start::AfterDaemons(|_| WATCH.script(SERVICE.name, &[UNIT])),
    ..Service::DEFAULTS
};

/// Settings of the watch. `watch/settings.py` explains the fields.
#[derive(Serialize)]
struct WatchSettings {
    address: Ipv4Addr,
    masters: Vec<Ipv4Addr>,
    port: u16,
    checks: Vec<HangCheck>,
    master: Option<WatchedMaster>,
}

#[derive(Serialize)]
struct WatchedMaster {
    gateway: BTreeMap<&'static str, u16>,
    ingress: Option<WatchedIngress>,
    daemons: Daemons,
    login_file: &'static str,
    refusing_file: &'static str,
    avoided_file: &'static str,
}

#[derive(Serialize)]
struct WatchedIngress {
    ports: Vec<u16>,
    follower_port: u16,
}

/// Settings of the elections. `elections/settings.py` explains the fields.
#[derive(Serialize)]
struct ElectionsSettings {
    address: Ipv4Addr,
    masters: Vec<Ipv4Addr>,
    daemons: Daemons,
    login_file: &'static str,
}

#[derive(Serialize)]
struct Daemons {
    mesos: UnitAndPort,
    marathon: UnitAndPort,
    zookeeper: UnitAndPort,
}

#[derive(Serialize)]
struct UnitAndPort {
    unit: &'static str,
    port: u16,
}

const DAEMONS: Daemons = Daemons {
    mesos: UnitAndPort { unit: Unit::MesosMaster.name(), port: MASTER_PORT },
    marathon: UnitAndPort { unit: Unit::Marathon.name(), port: MARATHON_PORT },
    zookeeper: UnitAndPort { unit: Unit::ZooKeeper.name(), port: ZOOKEEPER_PORT },
};

/// Creates the watch's files. systemd's watchdog restarts the watch itself. A master whose watch has stopped accepts all connections.
fn watch_files(node: Inputs<'_>) -> Vec<File> {
    let role = node.own.role;
    let master = (role == Role::Master).then(|| WatchedMaster {
        gateway: [("mesos", GATEWAY_MESOS_PORT), ("marathon", GATEWAY_MARATHON_PORT)].into(),
        ingress: node.spec.ingress.as_ref().map(|ingress| WatchedIngress {
            ports: ingress
                .public_ports()
                .chain(Ingress::PROXY_PORTS)
                .chain(labelled_ports(node.spec))
                .collect(),
            follower_port: FOLLOWER_PORT,
        }),
        daemons: DAEMONS,
        login_file: OPERATOR_FILE,
        refusing_file: REFUSING_FILE,
        avoided_file: AVOIDED_FILE,
    });
    let checks = node.services.iter().flat_map(|service| (service.hang_checks)(node)).collect();
    let unit = format!(
        "# Written by mesostack\n[Unit]\nDescription=Watches the services of the node\nWants=network-online.target\n\
         After=network-online.target\nStartLimitIntervalSec=0\n\n[Service]\nType=notify\nTimeoutStartSec=10min\nWatchdogSec={}\n\
         WatchdogSignal=SIGKILL\nRuntimeDirectory=mesostack-watch\n{}\
         ExecStopPost=-/usr/sbin/nft \"table inet mesostack-watch; delete table inet mesostack-watch\"\n\
         Restart=always\nRestartSec=500ms\n\n[Install]\nWantedBy=multi-user.target\n",
        if role == Role::Master { 5 } else { 15 },
        WATCH.unit_lines("settings.json"),
    );
    let mut files = WATCH.files(&WatchSettings {
        address: node.own.address,
        masters: node.master_addresses(),
        port: PORT,
        checks,
        master,
    });
    files.push(File::public(format!("/etc/systemd/system/{UNIT}"), unit, &[]));
    files
}

fn elections_files(node: Inputs<'_>) -> Vec<File> {
    if node.own.role == Role::Agent {
        return Vec::new();
    }
    let run = format!("-+/usr/bin/env -C {} {}", ELECTIONS.folder, ELECTIONS.command("settings.json"));
    let drop_ins = [
        (Unit::MesosMaster, format!("ExecStopPost={run} after-mesos")),
        (Unit::Marathon, format!("ExecStartPre={run} before-marathon\nExecStopPost={run} after-marathon")),
    ];
    let settings = ElectionsSettings {
        address: node.own.address,
        masters: node.master_addresses(),
        daemons: DAEMONS,
        login_file: ZOOKEEPER_URL_FILE,
    };
    let mut files = ELECTIONS.files(&settings);
    files.extend(drop_ins.map(|(unit, lines)| {
        let path = format!("/etc/systemd/system/{}.d/mesostack-watch.conf", unit.name());
        File::public(path, format!("# Written by mesostack\n[Service]\n{lines}\n"), &[])
    }));
    files
}
