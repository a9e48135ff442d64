//! The remarks of `audit` on a node's updates. They come from the same metrics as the alerts.

use mesostack_messages::first_few;

use super::facts::{AuditFacts, AuditRemark};
use crate::data::one_line::one_line;

/// The program of an image that prints the metrics.
pub const UPDATE_METRICS_PROGRAM: &str = "/usr/lib/mesostack/update-metrics";
/// The beginning of that program, which defines the function `waiting_updates`.
pub const WAITING_UPDATES_SCRIPT: &str = include_str!("waiting-updates.sh");
/// Age of an image in days, after which `status` and the alerts report the image.
pub const MAX_IMAGE_DAYS: i64 = 60;
/// Age of a node's package lists in days, after which its waiting updates count as unknown.
pub const MAX_LISTS_DAYS: i64 = 3;
/// Next step for nodes with outdated packages.
pub(crate) const NEW_IMAGE: &str =
    "`mesostack image build` and `mesostack upgrade` give the nodes the present packages";

impl AuditFacts {
    /// Says what is outdated on the node, and what cannot be known. Each remark has its next step.
    pub fn remarks_on_updates(&self) -> Vec<AuditRemark> {
        const LOGS: &str = "each node fetches its lists daily, first within an hour of its boot. \
                            `mesostack ssh NODE -- sudo /usr/lib/mesostack/update-metrics --refresh` does that now, and shows errors";
        let number = |name| self.get(name).parse::<i64>().ok();
        let mut remarks = Vec::new();
        if self.get("docker-proxy") == "outdated" {
            let next_step = "`mesostack replace NODE` moves the tasks, and gives the node a new machine";
            let message =
                "Docker lacks the last change of the proxy's keys, since its restart would end tasks"
                    .to_owned();
            remarks.push(AuditRemark { message, next_step });
        }
        if self.get("update-metrics") == "missing" {
            let message = "updates are unknown, since the image has no collectors".to_owned();
            remarks.push(AuditRemark { message, next_step: NEW_IMAGE });
            return remarks;
        }
        match (number("security-updates"), number("lists-days")) {
            (Some(count @ 1..), _) => {
                let message = format!("security updates are waiting: {count}");
                remarks.push(AuditRemark { message, next_step: NEW_IMAGE });
            }
            (Some(_), Some(..MAX_LISTS_DAYS)) => {}
            (Some(_), _) => {
                let message = format!(
                    "waiting updates are unknown, since no package lists were fetched in the last {MAX_LISTS_DAYS} days"
                );
                remarks.push(AuditRemark { message, next_step: LOGS });
            }
            (None, _) => {
                let message = "waiting updates are unknown, since their collector has failed".to_owned();
                remarks.push(AuditRemark { message, next_step: LOGS });
            }
        }
        if number("kernel-replaced") == Some(1) {
            let message = "the running kernel has been replaced".to_owned();
            remarks.push(AuditRemark { message, next_step: NEW_IMAGE });
        }
        match self.get("replaced-libraries") {
            "none" => {}
            "" => {
                let message = "replaced libraries are unknown, since their collector has failed".to_owned();
                remarks.push(AuditRemark { message, next_step: "run the audit again" });
            }
            names => {
                let mut names = names.split(' ').collect::<Vec<_>>();
                names.sort_unstable();
                let message =
                    one_line(&format!("processes still use replaced libraries: {}", first_few(&names, 3)));
                remarks.push(AuditRemark { message, next_step: NEW_IMAGE });
            }
        }
        remarks
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Returns the remarks for a node whose program prints these metrics. `$now` is the present time.
    fn remarks(metrics: &str) -> Vec<String> {
        let script = format!(
            "UPDATE_METRICS=/bin/sh now=$(date +%s)\ndocker_has_other_proxy() {{ false; }}\n\
             waiting_updates() {{ timeout | grep ^apt_; }}\ntimeout() {{ cat <<END\n{metrics}\nEND\n}}\n{}",
            include_str!("audit-updates.sh")
        );
        let output = Command::new("bash").args(["-c", &script]).output().unwrap();
        let facts = AuditFacts::parse(&String::from_utf8(output.stdout).unwrap());
        facts.remarks_on_updates().into_iter().map(|remark| remark.message).collect()
    }

    const CURRENT: &str = "apt_upgrades_pending{origin=\"Debian:bookworm/stable\",arch=\"all\"} 4\nmesostack_kernel_replaced 0\n\
                           # TYPE node_processes_linking_deleted_libraries gauge\nmesostack_package_lists_timestamp_seconds $now";

    #[test]
    fn security_updates_and_a_replaced_kernel_and_library_are_named() {
        assert_eq!(remarks(CURRENT), [""; 0]);
        let outdated = r#"apt_upgrades_pending{origin="Debian:bookworm-security/stable-security",arch="amd64"} 2
apt_upgrades_pending{arch="all",origin="Ubuntu:noble/noble-security,Ubuntu:noble/noble-updates"} 1.0
node_processes_linking_deleted_libraries{library_path="/usr/lib/x86_64-linux-gnu", library_name="libssl.so.3"} 5
mesostack_kernel_replaced 1"#;
        assert_eq!(
            remarks(&format!("{CURRENT}\n{outdated}")),
            [
                "security updates are waiting: 3",
                "the running kernel has been replaced",
                "processes still use replaced libraries: libssl.so.3"
            ]
        );
    }

    #[test]
    fn missing_or_old_lists_and_failed_collectors_do_not_count_as_no_updates() {
        for time in ["0", "$((now - 3 * 86400))"] {
            assert!(remarks(&CURRENT.replace("$now", time))[0].contains("no package lists were fetched"));
        }
        assert_eq!(remarks("").iter().filter(|text| text.contains("collector has failed")).count(), 2);
    }
}
