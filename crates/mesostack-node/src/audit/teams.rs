//! The check that an agent keeps the connections of teams apart.

use mesostack_config::{Node, Risk, Role, Spec};

use super::facts::{APPLY, AuditFacts, AuditProblem, SECURE};
use crate::data::{ports::SSH_PORT, shell::Script};

/// Returns the part of the audit's script for an agent of a cluster whose file asks for the separation of teams.
pub(super) fn teams_audit_script(spec: &Spec, node: &Node) -> String {
    let is_wanted = node.role == Role::Agent && !spec.accepts(Risk::TeamsReachEachOther);
    let first_user = spec.teams.iter().flat_map(|team| &team.users).next();
    let Some(user) = first_user.filter(|_| is_wanted) else { return String::new() };
    Script::default()
        .variable("TEAM_USER_ID", user.id)
        .variable("SSH_PORT", SSH_PORT)
        .text(include_str!("audit-teams.sh"))
        .into_text()
}

impl AuditFacts {
    /// Judges the output of `teams_audit_script`.
    pub fn judge_teams(&self, spec: &Spec) -> Option<AuditProblem> {
        (self.get("port-of-other-user") == "open").then(|| AuditProblem {
            message: "a team's task can connect to the ports of other users".to_owned(),
            cure: if spec.separates_teams() { APPLY } else { SECURE },
        })
    }
}
