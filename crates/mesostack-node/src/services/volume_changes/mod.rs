//! The services that give an application with persistent volumes a new reservation, and keep its data.
//! The programs are `volume_changes` and `volume_folders` in the Python package.

use std::{collections::BTreeMap, net::Ipv4Addr};

use mesostack_config::Role;
use serde::Serialize;

use super::{scheduler::RESTORED_FILE, zookeeper::restoring_file};
use crate::{
    data::{
        paths::{OPERATOR_FILE, ZOOKEEPER_URL_FILE, agent_work_directory},
        ports::{GATEWAY_MESOS_PORT, MARATHON_PORT, ZOOKEEPER_PORT},
        repository::STORE_FILE,
        roles::has_role,
        volume_changes::{PLACEHOLDER_LABEL, RECORDS_NODE, VOLUMES_PATH},
        volume_placement::{CACHE, VOLUMES_LABEL},
    },
    files::{
        file::File,
        programs::Program,
        service::{Inputs, Service, Start},
        unit_files::unit_file,
    },
    placement::SharedRules,
};

const MASTERS_UNIT: &str = "mesostack-volume-changes.service";
pub(crate) const MASTERS_PROGRAM: Program = Program {
    name: "volume_changes",
    folder: "/etc/mesostack/volume-changes",
    shared: &["http_client", "http_server", "systemd", "typed_json", "znodes", "zookeeper"],
};
/// The socket to which the gateway passes the requests about changes of volumes.
pub(super) const SOCKET: &str = "/run/mesostack-volume-changes.sock";

/// systemd starts a service of the same name for each connection.
const AGENTS_UNIT: &str = "mesostack-volume-folders.socket";
const AGENTS_PROGRAM: Program = Program {
    name: "volume_folders",
    folder: "/etc/mesostack/volume-folders",
    shared: &["files", "locks", "restic", "typed_json"],
};
const AGENTS_PORT: u16 = 508;

pub(super) const ON_MASTERS: Service = Service {
    name: "volume-changes",
    about: Some("Gives applications new persistent volumes with the same data"),
    units: &[MASTERS_UNIT],
    role: Some(Role::Master),
    files: masters_files,
    fits_user_data: false,
    start: Start::BeforeDaemons(|files| {
        MASTERS_PROGRAM.script_if_present(files, ON_MASTERS.name, &[MASTERS_UNIT])
    }),
    ..Service::DEFAULTS
};

pub(super) const ON_AGENTS: Service = Service {
    name: "volume-folders",
    about: Some("Copies the data of persistent volumes, and fills new volumes"),
    units: &[AGENTS_UNIT],
    further_logging_units: &["mesostack-volume-folders@*"],
    role: Some(Role::Agent),
    files: agents_files,
    start: Start::BeforeDaemons(|files| {
        AGENTS_PROGRAM.script_if_present(files, ON_AGENTS.name, &[AGENTS_UNIT])
    }),
    ..Service::DEFAULTS
};

/// Settings of `volume_changes`, as in its `settings.py`.
#[derive(Serialize)]
pub(super) struct MastersSettings {
    masters: Vec<Ipv4Addr>,
    marathon_port: u16,
    zookeeper_port: u16,
    gateway_port: u16,
    agents_port: u16,
    socket: &'static str,
    socket_group: &'static str,
    path: &'static str,
    records_node: &'static str,
    placeholder_label: &'static str,
    root_disk_label: BTreeMap<&'static str, &'static str>,
    placement: SharedRules,
    zookeeper_login_file: &'static str,
    gateway_login_file: &'static str,
    restoring_file: String,
    restored_file: &'static str,
    store_file: &'static str,
}

/// Settings of `volume_folders`, as in its `settings.py`.
#[derive(Serialize)]
struct AgentsSettings<'a> {
    address: Ipv4Addr,
    masters: Vec<Ipv4Addr>,
    port: u16,
    work_directory: String,
    user_without_id: Option<&'a str>,
    paused_file: &'static str,
}

impl MastersSettings {
    pub(super) fn of(node: Inputs<'_>) -> Self {
        Self {
            masters: node.master_addresses_from_own(),
            marathon_port: MARATHON_PORT,
            zookeeper_port: ZOOKEEPER_PORT,
            gateway_port: GATEWAY_MESOS_PORT,
            agents_port: AGENTS_PORT,
            socket: SOCKET,
            socket_group: "haproxy",
            path: VOLUMES_PATH,
            records_node: RECORDS_NODE,
            placeholder_label: PLACEHOLDER_LABEL,
            root_disk_label: [(VOLUMES_LABEL, CACHE)].into(),
            placement: SharedRules::of(node.spec),
            zookeeper_login_file: ZOOKEEPER_URL_FILE,
            gateway_login_file: OPERATOR_FILE,
            restoring_file: restoring_file(),
            restored_file: RESTORED_FILE,
            store_file: STORE_FILE,
        }
    }
}

fn masters_files(node: Inputs<'_>) -> Vec<File> {
    if !has_role(node.spec) {
        return Vec::new();
    }
    MASTERS_PROGRAM.with_unit(
        &MastersSettings::of(node),
        MASTERS_UNIT,
        &ON_MASTERS,
        "Type=notify\nNoNewPrivileges=yes\n",
    )
}

fn agents_files(node: Inputs<'_>) -> Vec<File> {
    let Inputs { spec, own, .. } = node;
    if !has_role(spec) {
        return Vec::new();
    }
    let without_id = spec.tasks.as_ref().and_then(|tasks| tasks.user_without_id());
    let settings = AgentsSettings {
        address: own.address,
        masters: node.master_addresses(),
        port: AGENTS_PORT,
        work_directory: agent_work_directory(spec, own),
        user_without_id: without_id,
        paused_file: "/run/mesostack-paused",
    };
    // Each connection takes a process, and the tasks of one agent cannot take all connections.
    let socket = format!(
        "[Socket]\nListenStream={}:{AGENTS_PORT}\nFreeBind=yes\nMaxConnections=256\nMaxConnectionsPerSource=16\n\
         Accept=yes\nTriggerLimitBurst=0\n",
        own.address
    );
    let service = format!(
        "CollectMode=inactive-or-failed\n[Service]\nNoNewPrivileges=yes\nLogLevelMax=notice\nSyslogLevel=notice\n{}\
         StandardInput=socket\nStandardOutput=journal\nExecStopPost={}\nTimeoutStopSec=10min\n",
        AGENTS_PROGRAM.unit_lines("settings.json"),
        // Only a backup that was killed leaves work, and Python needs time to start.
        format_args!(
            "/bin/sh -c '[ $$SERVICE_RESULT = success ] || exec {}'",
            AGENTS_PROGRAM.command("settings.json clean-up")
        )
    );
    let units = [
        unit_file(&AGENTS_UNIT.replace(".socket", "@.service"), &ON_AGENTS, &service),
        unit_file(AGENTS_UNIT, &ON_AGENTS, &socket),
    ];
    [AGENTS_PROGRAM.files(&settings), units.into()].concat()
}
