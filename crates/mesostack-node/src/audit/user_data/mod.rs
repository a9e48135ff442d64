//! The check whether a task reaches its node's user-data.

use ipnet::Ipv4Net;
use mesostack_config::Spec;

use super::facts::{AuditFacts, AuditProblem, NEW_IMAGE, SECURE};
use crate::{data::one_line::one_line, protection::Protection, services::firewall::user_data_access::places};

/// Returns the script that tries to reach the user-data as a task's user. It needs root and bash, and changes nothing.
pub(super) fn user_data_audit_script(spec: &Spec) -> String {
    // A shared network can have several ranges, of which CloudStack shows only the first.
    let range = if spec.shared_network.is_some() { Ipv4Net::default() } else { spec.network.range };
    places(spec)
        .deadline_factor()
        .variable("FIRST", range.network().to_bits())
        .variable("LAST", range.broadcast().to_bits())
        .variable("PROCESSES", "/proc")
        .text(include_str!("audit-user-data.sh"))
        .into_text()
}

impl AuditFacts {
    /// Names the places at which a task reaches the user-data, from the output of `user_data_audit_script`.
    pub fn judge_user_data(&self, protection: Protection) -> Vec<AuditProblem> {
        let cure = if !protection.required.firewall {
            SECURE
        } else if self.get("firewall") == "missing" {
            NEW_IMAGE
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
