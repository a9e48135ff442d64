//! The limit of a node's user-data to root: at the router, on a config drive, and in cloud-init's copies.
//!
//! It is part of the measure `firewall`. It has its own unit and its own table of rules, since only the running node knows the
//! router's addresses.

use mesostack_config::Spec;

use super::{
    AuditFacts, AuditProblem, File, Script, Unit, one_line,
    protection::Protection,
    service::{self, Inputs},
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
fn places() -> Script {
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
        .text(include_str!("scripts/user-data-places.sh"))
}

fn unit_path() -> String {
    format!("/etc/systemd/system/{UNIT}")
}

fn program() -> String {
    let script = places()
        .variable("KNOWN_ROUTERS", "/etc/mesostack/routers")
        .text(include_str!("scripts/close-user-data.sh"));
    format!("#!/bin/bash\n# Written by mesostack\n{}", script.into_code())
}

/// Creates the files of a node, if the cluster requires the firewall.
pub(super) fn files(Inputs { facts, .. }: Inputs<'_>) -> Vec<File> {
    if !facts.protection.is_some_and(|protection| protection.required.firewall) {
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
        File { mode: 0o755, ..File::public(PROGRAM_PATH, program(), &[]) },
        File::public(unit_path(), unit, &[]),
    ]
}

/// Returns the part of a set-up's script that starts or removes the unit, on a node with these files.
pub(super) fn script(files: &[File]) -> Script {
    let paths = [PROGRAM_PATH.to_owned(), unit_path()];
    if files.iter().any(|file| file.path == PROGRAM_PATH) {
        service::restart_when_changed(RECORD, &[UNIT], paths)
    } else {
        // The unit does not delete its rules when it stops, since tasks outlast the unit at a shutdown.
        let rules = format!("[ ! -e {PROGRAM_PATH} ] || nft delete table ip {TABLE} 2>/dev/null || true\n");
        Script::default().text(&rules).then(service::remove(RECORD, &[UNIT], paths))
    }
}

/// Returns the script that tries to reach the user-data as a task's user. It needs root and bash, and changes nothing.
pub fn user_data_audit_script(spec: &Spec) -> String {
    let range = spec.network.range;
    places()
        .deadline_factor()
        .variable("FIRST", range.network().to_bits())
        .variable("LAST", range.broadcast().to_bits())
        .variable("PROCESSES", "/proc")
        .text(include_str!("scripts/audit-user-data.sh"))
        .into_text()
}

impl AuditFacts {
    /// Names the places at which a task reaches the user-data, from the output of [`user_data_audit_script`].
    pub fn judge_user_data(&self, protection: Option<Protection>) -> Vec<AuditProblem> {
        let cure = if !protection.is_some_and(|protection| protection.required.firewall) {
            super::audit::SECURE
        } else if self.get("firewall") == "missing" {
            super::audit::NEW_IMAGE
        } else {
            "run `mesostack apply`. If its plan has no changes, run `sudo systemctl restart mesostack-user-data` on the node"
        };
        let places =
            |fact| Some(one_line(self.get(fact)).replace(' ', ", ")).filter(|places| !places.is_empty());
        let of_host = places("user-data-ports")
            .map(|ports| format!("tasks reach the node's user-data or password at {ports}"));
        let of_bridges = match places("user-data-bridge-ports") {
            Some(ports) => {
                Some(format!("tasks in bridge networks reach the node's user-data or password at {ports}"))
            }
            None => (of_host.is_none() && self.get("user-data-bridge-rules") == "0")
                .then(|| "no rule keeps tasks in bridge networks from the node's user-data".to_owned()),
        };
        let of_files =
            places("user-data-files").map(|files| format!("tasks can read the node's user-data in {files}"));
        let mut problems = [of_host, of_bridges, of_files]
            .into_iter()
            .flatten()
            .map(|message| AuditProblem { message, cure })
            .collect::<Vec<_>>();
        if self.get("user-data-trial") == "failed" {
            problems.push(AuditProblem {
                message: "the user-data could not be tried as a task's user, since `setpriv` has failed"
                    .to_owned(),
                cure: "install the package util-linux on the node, and in the base of the image",
            });
        }
        problems
    }
}

#[cfg(test)]
mod tests;
