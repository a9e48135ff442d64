//! Gives a running cluster the secrets and the named logins of a backup, in the same steps as any change of the logins.

use jiff::Timestamp;
use mesostack_node::{
    LoggedSecrets,
    protection::{ChangeCounts, DifferingSecrets, Secrets},
};
use miette::Result;
use serde_json::json;

use crate::{
    change::{Proposal, permit},
    commands::{
        logins::{plan, read_secrets},
        protect::{APPLY_FIRST, after_plan},
        task_secrets::carry_out_logged,
    },
    operation::Operation,
};

/// Adds the `saved` secrets and logins that the cluster lacks. With `replaces`, also restores those that differ, and the authority.
/// Returns a text for each change, or `None` if the user does not want the changes.
///
/// # Errors
/// The change was refused, or did not finish. The same restore continues it.
pub async fn restore_secrets(
    operation: &Operation<'_>,
    saved: &Secrets,
    replaces: bool,
) -> Result<Option<Vec<String>>> {
    let differing = if replaces { DifferingSecrets::Replace } else { DifferingSecrets::Keep };
    let restoring = operation.run(&permit::SECRETS, async |operation| {
        let mut planned =
            plan(operation, &operation.desired, operation.observe(&operation.desired).await?).await?;
        operation.check(&mut planned, APPLY_FIRST).await?;
        let mut secrets = read_secrets(operation, &planned).await?;
        let recorded = planned.observed.protection();
        let of_teams = operation.team_secrets(&planned.observed).await?;
        let before = of_teams.over(&secrets.of_tasks);
        let mut all = secrets.clone();
        all.of_tasks = before.clone();
        let restored = all.restore(saved, differing, recorded);
        let replaced = of_teams.changes_to(&all.of_tasks);
        // The masters' file does not need the secrets that teams have set.
        let mut for_masters = saved.clone();
        for_masters.of_tasks = of_teams.beside(&saved.of_tasks);
        secrets.restore(&for_masters, differing, recorded);
        let paths = all.of_tasks.set_since(&before);
        let logged = (!paths.is_empty()).then(|| LoggedSecrets {
            time: Timestamp::now(),
            method: "SET",
            paths,
            is_done: false,
        });
        // A trial on a copy finds the values that only --replace would change.
        let kept = all.restore(saved, DifferingSecrets::Replace, recorded);
        let mut lines = String::new();
        for what in &restored {
            lines += &format!("+ {what}, as in the backup\n");
        }
        for what in &kept {
            lines += &format!("  {what} differs, and stays as it is; --replace changes it\n");
        }
        let fields = json!({
            "cluster": planned.plan().cluster(),
            "restored": restored,
            "kept": kept,
            "plan": planned.plan(),
        });
        operation.show("restore_secrets", &fields, &after_plan(&planned, &lines))?;
        if planned.plan().is_empty()
            && replaced.is_empty()
            && secrets.changes() == ChangeCounts::from(recorded)
        {
            return Ok(Proposal::Done(restored));
        }
        let question = "Whoever has known these values can use them again. Restore them?";
        Ok(Proposal::ask(question, planned, async move |confirmed, planned| {
            let changing = carry_out_logged(confirmed, planned, logged, &replaced, |planned, mut secrets| {
                secrets.restore(&for_masters, differing, planned.observed.protection());
                Ok(secrets)
            });
            changing.await.map(|()| restored)
        }))
    });
    restoring.await
}
