//! The service that closes a node to its neighbours in a shared network, and gives the node its address in `network.range`.
//!
//! CloudStack chooses the address of each machine in a shared network, and can give a lost machine's address to somebody else.
//! So no daemon knows these addresses. The daemons use the nodes' addresses as in every other network, and those exist only inside
//! of WireGuard. The list of peers says which machine has which node, so a node on another machine changes no other node's files.
//!
//! The program is `shared_network` in the Python package.

pub(crate) mod rules;

use std::net::Ipv4Addr;

use mesostack_config::Spec;
use serde::Serialize;

use super::{encryption, ingress::units::RESOLVER};
use crate::{
    data::{paths::CLOUD_INIT_INSTANCES, shell::quote},
    files::{
        file::File,
        programs::Program,
        restarts::restart_when_changed,
        service::{Inputs, Service, Start},
        unit_files::{boot_unit, unit_file},
    },
};

const UNIT: &str = "mesostack-shared-network.service";
/// Unit that loads the rules before the network starts, whether or not the program starts.
const RULES_UNIT: &str = "mesostack-shared-network-rules.service";
pub(crate) const RULES_PATH: &str = "/etc/mesostack/shared-network/rules.nft";
/// File with the table as `nft` has listed it after the program's last change.
pub(crate) const LOADED_PATH: &str = "/run/mesostack-shared-network/loaded";

/// Mark that the packets of a sender with a token get, and that the node's firewall accepts. `actions/admission.rs` explains the tokens.
const ADMISSION_MARK: u32 = 0x6d73_0016;
/// Length of a token's period. A node also accepts the tokens of the previous and the next period, since clocks differ.
pub(crate) const TOKEN_SECONDS: i64 = 600;

const PROGRAM: Program = Program {
    name: "shared_network",
    folder: "/etc/mesostack/shared-network",
    shared: &["encryption/__init__", "encryption/peers", "files", "systemd", "typed_json"],
};

pub(super) const SERVICE: Service = Service {
    name: "shared-network",
    about: Some("Firewall and address of a node in a shared network"),
    units: &[UNIT, RULES_UNIT],
    role: None,
    files,
    start: Start::BeforeDaemons(|files| {
        if !PROGRAM.is_in(files) {
            return Default::default();
        }
        // The program notices the new rules, and adds the machines to them.
        let rules = restart_when_changed("shared-network-rules", &[RULES_UNIT], [RULES_PATH]);
        rules.then(PROGRAM.script(SERVICE.name, &[UNIT]))
    }),
    ..Service::DEFAULTS
};

/// Settings of the program. `shared_network/settings.py` explains the fields.
#[derive(Serialize)]
struct SharedNetworkSettings {
    address: Ipv4Addr,
    table: &'static str,
    rules_file: &'static str,
    loaded_file: &'static str,
    peers_folder: String,
    instances_folder: &'static str,
    admission_mark: u32,
    token_seconds: i64,
}

fn files(Inputs { spec, own, .. }: Inputs<'_>) -> Vec<File> {
    let Some(shared) = &spec.shared_network else { return Vec::new() };
    let mut files = PROGRAM.files(&SharedNetworkSettings {
        address: own.address,
        table: rules::TABLE,
        rules_file: RULES_PATH,
        loaded_file: LOADED_PATH,
        peers_folder: format!("{}/peers", encryption::FOLDER),
        instances_folder: CLOUD_INIT_INSTANCES,
        admission_mark: ADMISSION_MARK,
        token_seconds: TOKEN_SECONDS,
    });
    let section = format!(
        "Wants=network-online.target\nAfter=network-online.target {RULES_UNIT}\nBefore={} {RESOLVER}\n\n\
         [Service]\nType=notify\nTimeoutStartSec=10min\nWatchdogSec=30\nWatchdogSignal=SIGKILL\n\
         RuntimeDirectory=mesostack-shared-network\n{}Restart=always\nRestartSec=1\n",
        encryption::UNIT,
        PROGRAM.unit_lines("settings.json"),
    );
    let rules_unit = boot_unit("Rules against the neighbours in a shared network", "", RULES_PATH);
    files.extend([
        File::public(RULES_PATH, rules::of_node(spec.network.range, &shared.admitted, own.role), &[]),
        File::public(format!("/etc/systemd/system/{RULES_UNIT}"), rules_unit, &[]),
        unit_file(UNIT, &SERVICE, &section),
    ]);
    files
}

/// Returns the command that closes a new machine before sshd starts. It changes nothing on a node that has its own rules.
pub(crate) fn first_boot_command(spec: &Spec) -> Option<String> {
    let rules = rules::of_first_boot(&spec.shared_network.as_ref()?.admitted);
    Some(format!("nft list table {} >/dev/null 2>&1 || printf %s {} | nft -f -", rules::TABLE, quote(&rules)))
}
