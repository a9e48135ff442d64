//! The limit of a node's user-data to root: at the router, on a config drive, and in cloud-init's copies.
//!
//! It is part of the measure `firewall`. It has its own unit and its own table of rules, since only the running node knows the
//! router's addresses.

use mesostack_config::Spec;

use crate::{
    data::{shell::Script, unit::Unit},
    files::{
        file::File,
        restarts::{remove_service, restart_when_changed},
        service::Inputs,
    },
};

/// Unit that runs the program at each boot, before any task starts.
pub(super) const UNIT: &str = "mesostack-user-data.service";
/// Name of the table of rules.
const TABLE: &str = "mesostack-user-data";
const PROGRAM_PATH: &str = "/etc/mesostack/close-user-data";
/// Name of the node's record of these files.
const RECORD: &str = "user-data";
/// The router's ports for user-data, and its port for the machine's password.
const PORTS: [u16; 3] = [80, 443, 8080];

/// Returns the functions that find the places of the user-data.
pub(crate) fn places(spec: &Spec) -> Script {
    let routers = match spec.shared_network {
        Some(_) => include_str!("routers-of-shared-network.sh"),
        None => include_str!("routers.sh"),
    };
    Script::default()
        .variables(&[("TABLE", TABLE), ("FSTAB", "/etc/fstab")])
        .array("PORTS", PORTS)
        .array("LEASES", ["/run/systemd/netif/leases", "/run/NetworkManager", "/var/lib/dhcp"])
        .array(
            "COPIES",
            [
                "/var/lib/cloud",
                "/run/cloud-init",
                "/var/log/cloud-init.log",
                "/var/log/cloud-init-output.log",
            ],
        )
        .text(routers)
        .text(include_str!("user-data-places.sh"))
}

fn unit_path() -> String {
    format!("/etc/systemd/system/{UNIT}")
}

pub(crate) fn program(spec: &Spec) -> String {
    let script = places(spec)
        .variable("KNOWN_ROUTERS", "/etc/mesostack/routers")
        .text(include_str!("close-user-data.sh"));
    format!("#!/bin/bash\n# Written by mesostack\n{}", script.into_code())
}

/// Creates the files of a node, if the cluster requires the firewall.
pub(super) fn files(Inputs { spec, facts, .. }: Inputs<'_>) -> Vec<File> {
    if !facts.protection.required.firewall {
        return Vec::new();
    }
    // cloud-init has read the user-data before the network counts as online.
    let unit = format!(
        "# Written by mesostack\n[Unit]\nDescription=User-data for root only\nWants=network-online.target\n\
         After=network-online.target\nBefore={}\n\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart={PROGRAM_PATH}\n\n\
         [Install]\nWantedBy=multi-user.target\n",
        Unit::MesosAgent.name()
    );
    vec![
        File { mode: 0o755, ..File::public(PROGRAM_PATH, program(spec), &[]) },
        File::public(unit_path(), unit, &[]),
    ]
}

/// Returns the part of a set-up's script that starts or removes the unit, on a node with these files.
pub(super) fn script(files: &[File]) -> Script {
    let paths = [PROGRAM_PATH.to_owned(), unit_path()];
    if files.iter().any(|file| file.path == PROGRAM_PATH) {
        restart_when_changed(RECORD, &[UNIT], paths)
    } else {
        // The unit does not delete its rules when it stops, since tasks outlast the unit at a shutdown.
        let rules = format!("[ ! -e {PROGRAM_PATH} ] || nft delete table ip {TABLE} 2>/dev/null || true\n");
        Script::default().text(&rules).then(remove_service(RECORD, &[UNIT], paths))
    }
}
