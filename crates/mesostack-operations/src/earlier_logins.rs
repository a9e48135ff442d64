//! The safe defaults that a cluster's earlier logins would not notice. Only the masters know these logins.

use std::collections::BTreeSet;

use mesostack_cluster::planner::missing_defaults_of_logins;
use mesostack_config::{SafeDefault, Spec};
use mesostack_node::{
    protection::{LoginKind, Logins},
    teams::RootAccess,
};

use crate::{change::Planned, kept_secrets, operation::Operation};

/// Lists the missing defaults that no login would notice. Lists none if the masters do not say which logins exist.
pub(crate) async fn unnoticed_defaults(
    operation: &Operation<'_>,
    planned: &Planned,
) -> BTreeSet<SafeDefault> {
    let Planned { desired, observed, .. } = planned;
    let desired = desired.clone().with_safe_defaults(observed);
    let mut missing = missing_defaults_of_logins(desired.spec(), observed);
    if missing.is_empty() {
        return missing;
    }
    let answers = Box::pin(kept_secrets::read(operation, observed)).await.unwrap_or_default();
    let logins = answers.newest.map(|secrets| secrets.logins);
    let logins = logins.filter(|logins| logins.changes().all >= observed.protection().logins.all);
    missing.retain(|default| {
        logins.as_ref().is_some_and(|logins| is_unnoticed(*default, logins, desired.spec()))
    });
    missing
}

fn is_unnoticed(default: SafeDefault, logins: &Logins, spec: &Spec) -> bool {
    match default {
        SafeDefault::HiddenVariables => logins.iter().all(|(_, login)| login.kind != LoginKind::ReadOnly),
        SafeDefault::ConfinedLogins => {
            let has_limits = |name: String| spec.teams.iter().any(|team| team.name == name);
            logins.groups().values().all(|group| RootAccess::team_of(group).is_some_and(has_limits))
        }
        SafeDefault::UnprivilegedTasks
        | SafeDefault::UnprivilegedNewApplications
        | SafeDefault::ClosedRootDisks => false,
    }
}
