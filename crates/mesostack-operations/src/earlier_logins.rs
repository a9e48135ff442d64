//! The safe defaults that a cluster's earlier logins would not notice. Only the masters know these logins.

use std::collections::BTreeSet;

use mesostack_cluster::planner::missing_defaults_of_logins;
use mesostack_config::{SafeDefault, Spec};
use mesostack_node::{
    protection::{LoginKind, LoginName, Logins},
    teams::RootAccess,
};

use crate::{change::Planned, kept_secrets, operation::Operation};

/// Lists the missing defaults that no login would notice. Lists none if the masters do not say which logins exist.
pub(crate) async fn unnoticed_defaults(
    operation: &Operation<'_>,
    planned: &Planned,
) -> BTreeSet<SafeDefault> {
    let Planned { desired, observed, .. } = planned;
    let missing = missing_defaults_of_logins(desired.clone().with_safe_defaults(observed).spec(), observed);
    if missing.is_empty() {
        return missing;
    }
    let answers = Box::pin(kept_secrets::read(operation, observed)).await.unwrap_or_default();
    let Some(secrets) = answers.newest else { return BTreeSet::new() };
    &missing & &unnoticed_by(&secrets.logins, planned)
}

/// Lists the defaults that come with the change to these logins, since the `new_login` could notice them afterwards.
pub(crate) fn defaults_of_change(
    mut logins: Logins,
    new_login: Option<&LoginName>,
    planned: &Planned,
) -> BTreeSet<SafeDefault> {
    if let Some(name) = new_login {
        logins.remove(name);
    }
    let mut defaults = unnoticed_by(&logins, planned);
    // The logins of a backup or of an interrupted run have seen no variable of a cluster that has never had a login.
    if planned.observed.protection().logins.all == 0 {
        defaults.insert(SafeDefault::HiddenVariables);
    }
    defaults
}

/// Lists the defaults for logins that none of these logins would notice. Lists none if the logins are outdated.
fn unnoticed_by(logins: &Logins, planned: &Planned) -> BTreeSet<SafeDefault> {
    let are_current = logins.changes().all >= planned.observed.protection().logins.all;
    let mut defaults = BTreeSet::from(SafeDefault::OF_LOGINS);
    defaults.retain(|default| are_current && is_unnoticed(*default, logins, planned.desired.spec()));
    defaults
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
        | SafeDefault::ClosedRootDisks
        | SafeDefault::ClosedMesosPorts
        | SafeDefault::SeparatedTeams => false,
    }
}
