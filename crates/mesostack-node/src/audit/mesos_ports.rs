//! The check that tasks cannot command Mesos, its executors or Marathon.

use mesostack_config::{Node, POD_USER_ID, Role, Spec};

use super::facts::{APPLY, AuditFacts, AuditProblem, AuditRemark, SECURE};
use crate::{
    data::{
        ports::{MARATHON_LIBPROCESS_PORT, MASTER_PORT},
        shell::Script,
    },
    protection::Protection,
};

/// The status with which the filter refuses a message. Mesos itself answers 400 or 404 to the audit's message.
const REFUSED: &str = "403";

/// Returns the part of the audit's script for an agent. It follows the part for the user-data.
pub(super) fn mesos_ports_audit_script(spec: &Spec, node: &Node, masters: &[Node]) -> String {
    if node.role != Role::Agent || !spec.asks_for_closed_mesos_ports() {
        return String::new();
    }
    Script::default()
        .variable("MASTER", masters.first().map(|master| master.address.to_string()).unwrap_or_default())
        .variable("MASTER_PORT", MASTER_PORT)
        .variable("DRIVER_PORT", MARATHON_LIBPROCESS_PORT)
        .variable("POD_USER_ID", POD_USER_ID)
        .variable("HAS_CLOSED_PORTS", !spec.offers_executor_ports(node))
        .text(include_str!("audit-mesos-ports.sh"))
        .into_text()
}

impl AuditFacts {
    /// Names the programs that a task can command, from the output of `mesos_ports_audit_script`.
    pub fn judge_mesos_ports(&self, spec: &Spec, protection: Protection) -> Vec<AuditProblem> {
        // The missing firewall is a problem of its own.
        if self.get("firewall") == "missing" {
            return Vec::new();
        }
        let passes = |fact| self.get(fact).split_whitespace().any(|status| status != REFUSED);
        let checks = [
            (passes("messages-to-agent"), "every task can send the Mesos agent the messages of a master"),
            (passes("messages-to-master"), "every task can send the Mesos masters the messages of an agent"),
            (self.get("marathon-driver") == "open", "every task can send Marathon the messages of a master"),
            (
                !self.get("open-executor-ports").is_empty(),
                "every task can command the executors of other tasks",
            ),
        ];
        let cure = if spec.closes_mesos_ports(protection.required) { APPLY } else { SECURE };
        let failed = checks.into_iter().filter(|(is_open, _)| *is_open);
        failed.map(|(_, message)| AuditProblem { message: message.to_owned(), cure }).collect()
    }

    /// Says that executors have a port or a user from before the filter. Only a new task gets a new executor.
    pub fn remark_on_executors(&self) -> Option<AuditRemark> {
        let count = self.get("earlier-executors").parse::<u32>().ok()?;
        (count > 0).then(|| AuditRemark {
            message: "tasks outside of teams can command the executors of some running tasks".to_owned(),
            next_step: "after `mesostack apply --secure`, run `mesostack apps restart` for each application and pod",
        })
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use mesostack_config::Measures;

    use super::*;

    fn messages(facts: &str) -> Vec<String> {
        let text = "cloud.zone = 'z'\naccess.allow = ['198.18.0.1']";
        let (spec, _) = Spec::parse(text, "mesostack.toml", Path::new("/")).unwrap();
        let problems =
            AuditFacts::parse(facts).judge_mesos_ports(&spec, Protection::of_new_cluster(Measures::ALL));
        problems.into_iter().map(|problem| problem.message).collect()
    }

    #[test]
    fn a_message_that_mesos_answers_from_any_network_is_a_problem() {
        let closed =
            "messages-to-agent 403\nmessages-to-master \nmarathon-driver closed\nopen-executor-ports \n";
        assert_eq!(messages(closed), [""; 0]);
        let open = "messages-to-agent 403 404\nmessages-to-master 400\nmarathon-driver open\nopen-executor-ports 63001\n";
        assert_eq!(messages(open).len(), 4);
        assert_eq!(messages(&format!("{open}firewall missing\n")), [""; 0]);
    }

    #[test]
    fn executors_from_before_the_filter_are_named() {
        let remark = |facts| AuditFacts::parse(facts).remark_on_executors().is_some();
        assert_eq!(["", "earlier-executors 0", "earlier-executors 2"].map(remark), [false, false, true]);
    }
}
