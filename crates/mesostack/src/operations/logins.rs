//! Adds and removes named logins.
//!
//! All masters get the new secrets first. Then a tag names their number of changes, so that a plan configures each master.

use futures::future::try_join_all;
use miette::Result;
use serde_json::json;

use super::{
    ErrorContext, OBSERVE_TIMEOUT, Operation, Planned, Repairs, UserError,
    change::{Confirmed, Proposal},
    protect::{self, APPLY_FIRST, Change, after_plan, change_state, protection_of},
};
use crate::{
    cluster::Observed,
    protection::{LoginKind, LoginName, Protection, Secrets},
};

/// A change to the logins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoginChange {
    Add(LoginName, LoginKind),
    Remove(LoginName),
}

impl LoginChange {
    /// Returns the secrets with this change. They have it already after an interrupted run.
    fn apply_to(&self, mut secrets: Secrets) -> Result<Secrets, UserError> {
        match self {
            Self::Add(name, kind) => {
                if let Some(other) = secrets.logins.get(name).filter(|login| login.kind != *kind) {
                    let message = format!("the login {name} exists, and is of the kind {}", other.kind);
                    let help = format!("`mesostack credentials remove {name}` removes it");
                    return Err(UserError::new(message, help));
                }
                secrets.logins.add(name, *kind);
            }
            Self::Remove(name) => secrets.logins.remove(name),
        }
        Ok(secrets)
    }

    fn describe(&self) -> String {
        match self {
            Self::Add(name, kind) => format!("The login {name} is added, of the kind {kind}."),
            Self::Remove(name) => format!("The login {name} is removed."),
        }
    }
}

/// Changes the logins of a running cluster. Returns false if it had this change before, and `None` if the user does not want it.
///
/// The removal of a name that the masters do not have returns false. It changes nothing, unless an earlier change was interrupted:
/// that can be the removal of this name, so it is finished.
///
/// # Errors
/// The change was refused, or did not finish. The same change continues it.
pub async fn change_logins(operation: &Operation<'_>, change: &LoginChange) -> Result<Option<bool>> {
    let changing = operation.run(async |operation| {
        let mut planned = plan(operation).await?;
        let current = protection_of(&planned);
        if !current.required.password && matches!(change, LoginChange::Add(..)) {
            let help = "remove `password = false` from [security], and run `mesostack apply --secure`";
            return Err(UserError::new("the interfaces of this cluster ask for no login", help).into());
        }
        let has_principals = current.frameworks && current.required.authentication;
        if !has_principals && matches!(change, LoginChange::Add(_, LoginKind::Framework)) {
            let message = "frameworks do not log in to this cluster's masters, so one could act as Marathon";
            let help = "add a login of the kind full. Only a cluster that was created with `security.authentication` keeps \
                        frameworks apart";
            return Err(UserError::new(message, help).into());
        }
        operation.check(&mut planned, APPLY_FIRST).await?;
        let (secrets, plan) = (read_secrets(operation, &planned.observed).await?, &planned.plan);
        let is_unknown = matches!(change, LoginChange::Remove(name) if secrets.logins.get(name).is_none());
        let logins = change.apply_to(secrets)?.logins.changes();
        // An interrupted change has saved the secrets without their tag, or has not configured all masters.
        let is_configuring = current.logins.all > 0 && planned.observed.record().is_reconfiguring_masters();
        if is_unknown && logins == current.logins && !is_configuring {
            return Ok(Proposal::Done(false));
        }
        let restarts = [
            ("the gateways", logins != current.logins),
            ("the Mesos masters", logins.frameworks != current.logins.frameworks),
        ];
        let restarts =
            restarts.into_iter().filter_map(|(what, restarts)| restarts.then_some(what)).collect::<Vec<_>>();
        let effects = after_plan(
            plan,
            &match restarts.is_empty() {
                _ if is_unknown => "An interrupted change of the masters is finished.".to_owned(),
                true => "The logins stay as they are.".to_owned(),
                false => format!(
                    "{} One at a time, {} restart. Tasks keep running.",
                    change.describe(),
                    restarts.join(" and ")
                ),
            },
        );
        if operation.command.is_dry_run() {
            let fields = json!({ "cluster": plan.cluster, "changes": !restarts.is_empty(), "plan": plan });
            operation.show("logins", &fields, &effects)?;
        }
        if plan.is_empty() && restarts.is_empty() {
            return Ok(Proposal::Done(false));
        }
        Ok(Proposal::ask(format!("{effects}\nContinue?"), planned, async move |confirmed, planned| {
            carry_out(confirmed, planned, change).await?;
            if is_unknown {
                confirmed.operation.command.note("the interrupted change is finished");
            }
            Ok(!is_unknown)
        }))
    });
    changing.await
}

async fn carry_out(confirmed: &Confirmed<'_>, mut planned: Planned, change: &LoginChange) -> Result<()> {
    let (operation, mut repairs) = (confirmed.operation, Repairs::default());
    while repairs.needs(&planned.plan)? {
        confirmed.apply(planned).await?;
        planned = plan(operation).await?;
    }
    // The repairs can have added passwords.
    let secrets = change.apply_to(read_secrets(operation, &planned.observed).await?)?;
    let current = protection_of(&planned);
    let next = Protection { revision: current.revision + 1, logins: secrets.logins.changes(), ..current };
    if next.logins != current.logins {
        save_secrets(operation, &planned.observed, &secrets).await?;
        change_state(confirmed, planned, next).await?;
    }
    Ok(())
}

/// Returns the plan that `apply` would make. Logins need what new passwords need: passwords, and no interrupted change of the
/// measures.
async fn plan(operation: &Operation<'_>) -> Result<Planned> {
    protect::plan(operation, Change::NewPasswords { all: false }).await
}

/// Asks all masters, and returns the secrets with the newest logins.
async fn read_secrets(operation: &Operation<'_>, observed: &Observed) -> Result<Secrets> {
    let (masters, nodes) = (operation.inventory(observed).masters()?, operation.nodes()?);
    let deadline = operation.time_budget.step_deadline(OBSERVE_TIMEOUT);
    let reading = async {
        let texts = try_join_all(masters.iter().map(|master| nodes.read_secrets(master, deadline))).await;
        let texts =
            texts.context("a change of the logins needs all masters; `mesostack heal` repairs them")?;
        let all = texts.iter().flatten().map(Secrets::parse).collect::<Result<Vec<_>, _>>();
        let all = all.context("the secrets of a master cannot be used")?;
        let newest = all
            .into_iter()
            .max_by_key(|one| (one.newest().map(|(generation, _)| generation), one.logins.changes()));
        let help = "`mesostack apply` finishes the set-up of the masters";
        Ok(newest.ok_or_else(|| UserError::new("no master has the passwords", help))?)
    };
    operation.cancellable(2 * OBSERVE_TIMEOUT, reading).await
}

async fn save_secrets(operation: &Operation<'_>, observed: &Observed, secrets: &Secrets) -> Result<()> {
    let (masters, nodes) = (operation.inventory(observed).masters()?, operation.nodes()?);
    let (text, deadline) = (secrets.to_text(), operation.time_budget.step_deadline(OBSERVE_TIMEOUT));
    let saving = async {
        let saved =
            try_join_all(masters.iter().map(|master| nodes.save_secrets(master, &text, deadline))).await;
        saved.map(drop).context("the logins could not be saved on all masters; the same command continues")
    };
    operation.cancellable(2 * OBSERVE_TIMEOUT, saving).await
}
