//! The check whether a node in a shared network is closed to its neighbours.

use mesostack_config::{Role, Spec};
use sha2::{Digest, Sha256};

use super::facts::{APPLY, AuditFacts, AuditProblem};
use crate::{
    data::shell::Script,
    services::shared_network::{LOADED_PATH, RULES_PATH, rules},
};

/// Returns the script that reads the node's rules. It is empty in other networks. It needs root, and changes nothing.
pub(super) fn shared_network_audit_script(spec: &Spec) -> String {
    if spec.shared_network.is_none() {
        return String::new();
    }
    let variables = [("TABLE", rules::TABLE), ("RULES", RULES_PATH), ("LOADED", LOADED_PATH)];
    Script::default().variables(&variables).text(include_str!("audit-shared-network.sh")).into_text()
}

/// Compares the output of `shared_network_audit_script` with the rules that the file gives to a node of this role.
pub fn judge_shared_network(facts: &AuditFacts, spec: &Spec, role: Role) -> Option<AuditProblem> {
    let wanted = rules::of_node(spec.network.range, &spec.shared_network.as_ref()?.admitted, role);
    if facts.get("shared-network-rules") != hex::encode(Sha256::digest(wanted)) {
        let message = "the node's firewall admits other sources than `access.allow` and `ingress.allow`";
        return Some(AuditProblem { message: message.to_owned(), cure: APPLY });
    }
    (facts.get("shared-network-table") != "loaded").then(|| AuditProblem {
        message: "the rules that keep the neighbours in the shared network out are not in force".to_owned(),
        cure: "run `sudo systemctl restart mesostack-shared-network` on the node",
    })
}
