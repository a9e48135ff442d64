//! Sets and removes the secrets of applications, in the same steps as [named logins](super::logins).

use mesostack_config::Spec;
use mesostack_messages::UserError;
use mesostack_node::{
    Cause, SecretsCommand,
    protection::{SecretName, Secrets, TaskSecret, TaskSecrets},
};
use miette::Result;
use serde_json::json;

use super::{
    logins::{carry_out, plan, read_secrets},
    protect::{APPLY_FIRST, after_plan},
};
use crate::{
    OBSERVE_TIMEOUT,
    change::{Planned, Proposal, permit},
    operation::Operation,
};

/// Sets a secret, or removes it if `secret` has no users. Returns false if nothing had to change, and `None` if the user declines.
///
/// # Errors
/// The change was refused, or did not finish. The same change continues it.
pub async fn put_secret(
    operation: &Operation<'_>,
    name: &SecretName,
    secret: &TaskSecret,
) -> Result<Option<bool>> {
    check_users(operation.desired.spec(), secret)?;
    let change = |planned: &Planned, mut secrets: Secrets| {
        secrets.of_tasks.put(name, secret, planned.observed.protection().task_secrets);
        if secrets.of_tasks.is_too_large() {
            let count = TaskSecrets::MAX_COUNT;
            let size = TaskSecrets::MAX_TOTAL_SIZE;
            let message = format!("a cluster has at most {count} secrets, with {size} bytes in all");
            return Err(UserError::new(message, "`mesostack secrets remove` makes room").into());
        }
        Ok(secrets)
    };
    let changing = operation.run(&permit::SECRETS, async |operation| {
        let mut planned =
            plan(operation, &operation.desired, operation.observe(&operation.desired).await?).await?;
        operation.check(&mut planned, APPLY_FIRST).await?;
        let secrets = change(&planned, read_secrets(operation, &planned).await?)?.of_tasks;
        if !secrets.by_name.contains_key(name) {
            let message = format!("the cluster has no secret {name}");
            return Err(UserError::new(message, "`mesostack secrets list` shows its secrets").into());
        }
        let changes = secrets.changes > planned.observed.protection().task_secrets;
        let effect = if !changes {
            "The secrets stay as they are.".to_owned()
        } else if secret.users.is_empty() {
            format!("All nodes lose the secret {name}. No task restarts.")
        } else {
            format!("All agents get the secret {name}. No task restarts.")
        };
        let plan = planned.plan();
        let effects = after_plan(&planned, &effect);
        if operation.command.is_dry_run() {
            operation.show(
                "secrets",
                &json!({ "cluster": plan.cluster(), "changes": changes, "plan": plan }),
                &effects,
            )?;
        }
        // The plan leaves out the nodes that others have made unreachable.
        let leaves_out_nodes = plan.unresolved_drift().next().is_some();
        if plan.is_empty() && !changes {
            if leaves_out_nodes {
                check_agents(operation).await?;
            }
            return Ok(Proposal::Done(false));
        }
        Ok(Proposal::ask(format!("{effects}\nContinue?"), planned, async move |confirmed, planned| {
            carry_out(confirmed, planned, change).await?;
            if leaves_out_nodes {
                check_agents(confirmed.operation).await?;
            }
            Ok(true)
        }))
    });
    changing.await
}

/// Checks that the agents have each user of a secret.
fn check_users(spec: &Spec, secret: &TaskSecret) -> Result<()> {
    let tasks = spec.tasks.as_ref();
    let is_known = |user: &str| {
        matches!(user, "root" | "nobody")
            || tasks.is_some_and(|tasks| tasks.user == user || tasks.users.contains_key(user))
    };
    if let Some(user) = secret.users.iter().find(|user| !is_known(user)) {
        let help = "add the user to `users` in [tasks], so that every agent has that user";
        return Err(UserError::new(format!("mesostack.toml has no user {user:?}"), help).into());
    }
    Ok(())
}

/// Checks that each agent has the last change.
async fn check_agents(operation: &Operation<'_>) -> Result<()> {
    let observed = operation.observe(&operation.desired).await?;
    let nodes = operation.nodes()?;
    let deadline = operation.time_budget.step_deadline(OBSERVE_TIMEOUT);
    let asking = async { Ok(operation.inventory(&observed).outdated_secrets(&*nodes, deadline).await) };
    let problems = operation.cancellable(OBSERVE_TIMEOUT, asking).await?;
    match problems.iter().find(|problem| problem.cause == Cause::ChangeMissed(SecretsCommand::Secrets)) {
        Some(problem) => {
            Err(UserError::new(problem.to_string(), "`mesostack plan` says what prevents the set-up").into())
        }
        None => Ok(()),
    }
}
