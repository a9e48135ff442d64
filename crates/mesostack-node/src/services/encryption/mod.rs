//! The service that sends a node's traffic to the other nodes through WireGuard.
//!
//! Each node makes its own private key. The public keys are tags in the cloud, of which a run makes a `PeerList` for the masters.
//! The other nodes fetch that list from the masters. So no node's configuration depends on its peers, and a new agent needs no
//! connection to the other agents. The program is `encryption` in the Python package.
//!
//! The encryption is in the network and not in the programs, since Mesos' ZooKeeper client has no TLS. IPsec instead of
//! WireGuard would need a separate kernel for each test.

use std::{net::Ipv4Addr, ops::RangeInclusive};

use mesostack_config::Role;
use serde::Serialize;

use super::firewall;
use crate::{
    data::{shell::Script, unit::Unit},
    files::{
        file::File,
        hang_check::HangCheck,
        programs::Program,
        service::{Inputs, Service, Start},
        unit_files::boot_unit,
    },
};

/// Port for the lists of peers. Only root can use it.
const PORT: u16 = 506;
/// UDP ports of WireGuard, one for each of its two devices.
pub const TUNNEL_PORTS: RangeInclusive<u16> = PORT + 1..=PORT + 2;
/// Pattern of the names of these devices.
pub(super) const DEVICES: &str = "mesostack-wg*";
/// Folder with the program, its settings, the private keys and the lists of peers.
pub(crate) const FOLDER: &str = "/etc/mesostack/encryption";
pub(super) const UNIT: &str = "mesostack-encryption.service";
/// Pattern of the units in which the service runs `wireguard-go`, if the kernel has no WireGuard.
const WIREGUARD_GO_UNITS: &str = "mesostack-wg?.service";
/// Unit that drops unencrypted packets from the start of a boot on, whether or not the program starts.
const RULES_UNIT: &str = "mesostack-encryption-rules.service";

pub(super) const SERVICE: Service = Service {
    name: "encryption",
    about: Some("WireGuard between the nodes"),
    units: &[UNIT, RULES_UNIT],
    role: None,
    files,
    start: Start::BeforeDaemons(script),
    hang_checks,
    ..Service::DEFAULTS
};

const PROGRAM: Program =
    Program { name: "encryption", folder: FOLDER, shared: &["files", "systemd", "typed_json"] };

/// Settings of the program. `encryption/wanted.py` explains the fields.
#[derive(Serialize)]
struct EncryptionSettings {
    address: Ipv4Addr,
    port: u16,
    generations: Vec<u32>,
    generation: u32,
    is_used: bool,
    is_required: bool,
}

fn files(Inputs { own, facts, .. }: Inputs<'_>) -> Vec<File> {
    let protection = facts.protection;
    if !protection.accepted.encryption {
        return Vec::new();
    }
    let mut files = PROGRAM.files(&EncryptionSettings {
        address: own.address,
        port: PORT,
        generations: protection.key_generations(),
        generation: protection.used_key_generation(),
        is_used: protection.used.encryption,
        is_required: protection.required.encryption,
    });
    let daemons = Unit::ALL.map(Unit::name).join(" ");
    let unit = format!(
        "# Written by mesostack\n[Unit]\nDescription=WireGuard between the nodes of the Mesos cluster\n\
         Wants=network-online.target\nAfter=network-online.target {RULES_UNIT}\nBefore={daemons}\nStartLimitIntervalSec=0\n\n\
         [Service]\nType=notify\nTimeoutStartSec=10min\nWatchdogSec=30\nWatchdogSignal=SIGKILL\n{}Restart=always\nRestartSec=1\n\n[Install]\nWantedBy=multi-user.target\n",
        PROGRAM.unit_lines("serve")
    );
    let rules = format!("{FOLDER}/rules.nft");
    let rules_unit = boot_unit(
        "Rules against unencrypted packets between nodes",
        &format!("ConditionPathExists={rules}\n"),
        &rules,
    );
    let units = [(UNIT, unit), (RULES_UNIT, rules_unit)];
    files.extend(units.map(|(name, text)| File::public(format!("/etc/systemd/system/{name}"), text, &[])));
    files
}

/// Creates the checks of a master. The program itself notices a hang later, and its master would accept requests without a tunnel
/// meanwhile. No TCP port of `wireguard-go` listens, so it is only killed if a signal has stopped it.
fn hang_checks(Inputs { own, facts, .. }: Inputs<'_>) -> Vec<HangCheck> {
    if own.role == Role::Master && facts.protection.accepted.encryption {
        vec![HangCheck::new(UNIT, PORT, ""), HangCheck::new(WIREGUARD_GO_UNITS, PORT + 1, "")]
    } else {
        Vec::new()
    }
}

/// Part of the set-up script that starts the service or removes it. A cluster that was never protected needs neither.
fn script(files: &[File]) -> Script {
    if files.iter().any(|file| file.path.starts_with(FOLDER)) {
        return PROGRAM.script(SERVICE.name, SERVICE.units);
    }
    if !files.iter().any(|file| file.path == firewall::RULES_PATH) {
        return Script::default();
    }
    let variables = Script::default().variables(&[("NAME", SERVICE.name), ("FOLDER", FOLDER)]);
    variables.array("UNITS", SERVICE.units).text(include_str!("remove.sh"))
}
