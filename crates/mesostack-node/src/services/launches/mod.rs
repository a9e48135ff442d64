//! The service on agents that lets a job run only once. The program is `launches` in the Python package.

use std::net::Ipv4Addr;

use mesostack_config::Role;
use serde::Serialize;

use crate::{
    data::ports::{LAUNCHES_PORT, TICKETS_PORT, ZOOKEEPER_PORT},
    files::{
        file::File,
        programs::Program,
        service::{Inputs, Service, Start},
    },
};

const UNIT: &str = "mesostack-launches.service";
/// User of `launches`. Tasks of the user `nobody` could end a process of the same user.
pub(super) const LAUNCHES_USER: &str = "daemon";
const PROGRAM: Program = Program {
    name: "launches",
    folder: "/etc/mesostack/launches",
    shared: &["http_client", "http_server", "tickets", "typed_json", "znodes", "zookeeper"],
};

pub(super) const SERVICE: Service = Service {
    name: "launches",
    about: Some("Lets a job run only once, and tells which users the agent has"),
    units: &[UNIT],
    role: Some(Role::Agent),
    files,
    start: Start::BeforeDaemons(|_| PROGRAM.script(SERVICE.name, &[UNIT])),
    ..Service::DEFAULTS
};

/// Settings of `launches`, as in its `settings.py`.
#[derive(Serialize)]
struct LaunchesSettings {
    port: u16,
    masters: Vec<Ipv4Addr>,
    zookeeper_port: u16,
    tickets_port: u16,
}

fn files(node: Inputs<'_>) -> Vec<File> {
    let settings = LaunchesSettings {
        port: LAUNCHES_PORT,
        masters: node.master_addresses(),
        zookeeper_port: ZOOKEEPER_PORT,
        tickets_port: TICKETS_PORT,
    };
    let lines = format!("User={LAUNCHES_USER}\nNoNewPrivileges=yes\n");
    PROGRAM.with_unit(&settings, UNIT, &SERVICE, &lines)
}
