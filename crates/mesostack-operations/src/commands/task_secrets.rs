//! Sets and removes the secrets of applications, in the same steps as [named logins](super::logins).

use std::collections::BTreeSet;

use futures::future::try_join_all;
use jiff::Timestamp;
use mesostack_config::Spec;
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::{
    Cause, LoggedSecrets, NodeEndpoint, SecretsCommand,
    protection::{SecretName, Secrets, TaskSecret, TaskSecrets, TeamSecrets},
};
use miette::Result;
use serde_json::json;

use super::{
    logins::{carry_out, masters, plan, read_secrets},
    protect::{APPLY_FIRST, after_plan},
};
use crate::{
    OBSERVE_TIMEOUT,
    change::{Confirmed, Planned, Proposal, permit},
    operation::Operation,
};

/// A change of the secrets that have one name.
#[derive(Clone, Debug)]
pub enum SecretChange {
    Set(TaskSecret),
    /// The removal of these users' secrets.
    Remove(BTreeSet<String>),
}

impl SecretChange {
    /// Returns the changed secrets. A change gets a number above `recorded`.
    fn applied_to(&self, name: &SecretName, mut secrets: TaskSecrets, recorded: u32) -> TaskSecrets {
        match self {
            Self::Set(secret) => secrets.put(name, secret, recorded),
            Self::Remove(users) => secrets.remove(name, users, recorded),
        }
        secrets
    }

    /// Returns the log's entry for the beginning of this change.
    fn for_log(&self, name: &SecretName) -> LoggedSecrets {
        let (method, users) = match self {
            Self::Set(secret) => ("SET", &secret.users),
            Self::Remove(users) => ("REMOVE", users),
        };
        let paths = users.iter().map(|user| format!("{user}/{name}")).collect();
        LoggedSecrets { time: Timestamp::now(), method, paths, is_done: false }
    }
}

/// Sets or removes a secret. Returns false if nothing had to change, and `None` if the user declines.
///
/// # Errors
/// The change was refused, or did not finish. The same change continues it.
pub async fn change_secret(
    operation: &Operation<'_>,
    name: &SecretName,
    requested: &SecretChange,
) -> Result<Option<bool>> {
    if let SecretChange::Set(secret) = requested {
        check_users(operation.desired.spec(), &secret.users)?;
    }
    let change = |planned: &Planned, mut secrets: Secrets| {
        let recorded = planned.observed.protection().task_secrets;
        secrets.of_tasks = requested.applied_to(name, secrets.of_tasks, recorded);
        Ok(secrets)
    };
    let changing = operation.run(&permit::SECRETS, async |operation| {
        let mut planned =
            plan(operation, &operation.desired, operation.observe(&operation.desired).await?).await?;
        operation.check(&mut planned, APPLY_FIRST).await?;
        let before = read_secrets(operation, &planned).await?;
        let of_teams = operation.team_secrets(&planned.observed).await?;
        let present = of_teams.over(&before.of_tasks);
        let is_unfinished = before.of_tasks.changes > planned.observed.protection().task_secrets;
        // A user without the secret is misspelled, or has lost the secret in an earlier run.
        if let SecretChange::Remove(users) = requested
            && !is_unfinished
        {
            let lacking = users.iter().filter(|user| present.of_user(name, user).is_none());
            check_users(operation.desired.spec(), &lacking.cloned().collect())?;
        }
        let wanted = requested.applied_to(name, present.clone(), 0);
        if let SecretChange::Set(secret) = requested {
            check_limits(operation.desired.spec(), &present, &wanted, secret)?;
        }
        let replaced = of_teams.changes_to(&wanted);
        let secrets = change(&planned, before)?.of_tasks;
        if wanted.values_of(name).is_none() {
            let message = format!("the cluster has no secret {name}");
            return Err(UserError::new(message, "`mesostack secrets list` shows its secrets").into());
        }
        let changes = secrets.changes > planned.observed.protection().task_secrets || !replaced.is_empty();
        let effect = match requested {
            _ if !changes => "The secrets stay as they are.".to_owned(),
            SecretChange::Set(secret) => {
                format!("All agents get the secret {}. No task restarts.", secret_of(name, &secret.users))
            }
            SecretChange::Remove(users) => {
                format!("All nodes lose the secret {}. No task restarts.", secret_of(name, users))
            }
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
            let operation = confirmed.operation;
            let logged = changes.then(|| requested.for_log(name));
            carry_out_logged(confirmed, planned, logged, &replaced, change).await?;
            if leaves_out_nodes {
                check_agents(operation).await?;
            }
            Ok(true)
        }))
    });
    changing.await
}

/// Works like [`carry_out`], and logs the change before its beginning and after its end. `replaced` has the new values of the
/// secrets that teams have set.
pub(crate) async fn carry_out_logged(
    confirmed: &Confirmed<'_>,
    planned: Planned,
    logged: Option<LoggedSecrets>,
    replaced: &TeamSecrets,
    change: impl FnOnce(&Planned, Secrets) -> Result<Secrets>,
) -> Result<()> {
    let operation = confirmed.operation;
    let masters = masters(operation, &planned)?;
    if let Some(logged) = &logged {
        log(operation, &masters, logged).await?;
    }
    carry_out(confirmed, planned, None, change).await?;
    let silent_agents = match masters.first() {
        Some(master) if !replaced.is_empty() => operation.change_team_secrets(master, replaced).await?,
        _ => Vec::new(),
    };
    if let Some(logged) = logged {
        log(operation, &masters, &LoggedSecrets { is_done: true, ..logged }).await?;
    }
    if !silent_agents.is_empty() {
        let message = format!("the secret has changed, but not yet on {}", silent_agents.join(", "));
        let help = "each agent gets the change as soon as it answers; `mesostack status` shows its state";
        return Err(UserError::new(message, help).into());
    }
    Ok(())
}

/// Adds a change to the log of each master, so that the loss of one master loses no line.
async fn log(operation: &Operation<'_>, masters: &[NodeEndpoint], change: &LoggedSecrets) -> Result<()> {
    let nodes = operation.nodes()?;
    let deadline = operation.time_budget.step_deadline(OBSERVE_TIMEOUT);
    let logging = async {
        let logged =
            try_join_all(masters.iter().map(|master| nodes.log_secrets(master, change, deadline))).await;
        logged.map(drop).context(match change.is_done {
            true => "the secret has changed, but a master's log of changes lacks that result",
            false => "the secret has not changed, since a master could not log the change",
        })
    };
    operation.cancellable(2 * OBSERVE_TIMEOUT, logging).await
}

/// Returns a text such as "token of db and shop".
pub fn secret_of(name: &SecretName, users: &BTreeSet<String>) -> String {
    format!("{name} of {}", Vec::from_iter(users.iter().map(String::as_str)).join(" and "))
}

/// Checks the limits that a new secret counts towards: those of each user's team, or those of all users outside of teams.
fn check_limits(
    spec: &Spec,
    before: &TaskSecrets,
    all: &TaskSecrets,
    new: &TaskSecret,
) -> Result<(), UserError> {
    let team_of =
        |name: &String| spec.teams.iter().position(|team| team.users.iter().any(|user| user.name == *name));
    let is_exceeded = |team: &Option<usize>| {
        all.has_grown_too_large(before, |one| {
            let users = one.users.iter().filter(|user| team_of(user) == *team).count();
            // The masters count a team's value once for each of its users.
            if team.is_some() { users } else { users.min(1) }
        })
    };
    let Some(exceeded) = new.users.iter().map(team_of).find(is_exceeded) else { return Ok(()) };
    let owner = if exceeded.is_some() { "team" } else { "cluster" };
    let count = TaskSecrets::MAX_COUNT;
    let size = TaskSecrets::MAX_TOTAL_SIZE;
    let message = format!("a {owner} has at most {count} secrets, with {size} bytes in all");
    Err(UserError::new(message, "`mesostack secrets remove` makes room"))
}

/// Checks that the agents have each user of a secret.
fn check_users(spec: &Spec, users: &BTreeSet<String>) -> Result<()> {
    let tasks = spec.tasks.as_ref();
    let is_known = |user: &str| {
        matches!(user, "root" | "nobody")
            || tasks.is_some_and(|tasks| tasks.user == user || tasks.users.contains_key(user))
    };
    if let Some(user) = users.iter().find(|user| !is_known(user)) {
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

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn a_teams_secret_counts_for_each_user_and_can_be_replaced_above_the_limit() {
        let text = "cloud.zone = 'z'\naccess.allow = ['198.18.0.1']\n[tasks]\nusers = ['a', 'b']\n[teams.shop]\nusers = ['web', 'db']";
        let (spec, _) = Spec::parse(text, "mesostack.toml", Path::new("/")).unwrap();
        let is_accepted = |users: [&str; 2], present: usize, name: &str| {
            let secret = TaskSecret::new(users.map(str::to_owned).into(), b"value");
            let mut before = TaskSecrets::default();
            (0..present).for_each(|at| before.put(&format!("s{at}").parse().unwrap(), &secret, 0));
            let after =
                SecretChange::Set(secret.clone()).applied_to(&name.parse().unwrap(), before.clone(), 0);
            check_limits(&spec, &before, &after, &secret).is_ok()
        };
        assert_eq!([99, 100].map(|present| is_accepted(["web", "db"], present, "new")), [true, false]);
        assert_eq!([199, 200].map(|present| is_accepted(["a", "b"], present, "new")), [true, false]);
        assert!(is_accepted(["web", "db"], 150, "s0"));
    }
}
