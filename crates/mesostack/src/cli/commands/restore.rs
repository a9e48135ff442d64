//! `mesostack restore`: brings a cluster back to the state of a backup, or sends its applications to Marathon.

use std::path::Path;

use mesostack_messages::counted;
use mesostack_operations::{
    restore,
    restore::{LONGEST, RestoreRequest, Restored, read_backup, restore_applications},
};

use crate::cli::{
    arguments::Restore,
    run::Run,
    terminal::{Terminal, report::UserError},
    usage::exit::Exit,
};

pub(super) async fn restore(run: &Run, arguments: Restore) -> miette::Result<Exit> {
    let (file, time_budget) = (&arguments.backup, run.time_budget());
    // A file that cannot be used is refused before anything else.
    let backup = run.run_cancellable(time_budget.step_deadline(LONGEST), read_backup(file)).await?;
    if arguments.apps_only && backup.manifest.marathon.is_none() {
        let message = "the backup has no list of applications: Marathon did not answer when it was taken";
        return Err(UserError::new(message, "without --apps-only, Marathon's own state is restored").into());
    }
    let terminal = Terminal::open(run, arguments.options).await?;
    let terminal = Terminal { time_budget, ..terminal };
    let operation = terminal.operation("restore");
    if arguments.apps_only {
        let sent = restore_applications(&operation, &backup, arguments.replace).await?;
        let Some(sent) = sent else { return Ok(run.unconfirmed()) };
        run.print_result(&sent, || match sent.created.len() + sent.replaced.len() {
            0 => format!("{}Marathon has all applications of the backup", sent.text()),
            count => format!("{} sent; Marathon starts the tasks", counted(count, "definition")),
        })?;
        return Ok(Exit::Done);
    }
    let request = RestoreRequest {
        file,
        backup: &backup,
        folder: Path::new(""),
        destroy_volumes: arguments.destroy_volumes,
    };
    let Some(restored) = restore::restore(&operation, request).await? else { return Ok(run.unconfirmed()) };
    print_restored(run, &restored)?;
    Ok(Exit::Done)
}

pub(super) fn print_restored(run: &Run, restored: &Restored) -> miette::Result<()> {
    let Restored { cluster, restored: file, nodes, applications, .. } = restored;
    let applications =
        applications.map(|count| format!(" and {}", counted(count, "application"))).unwrap_or_default();
    run.print_result(restored, || {
        format!(
            "cluster {cluster} has the state of {}: {} of ZooKeeper{applications}",
            file.display(),
            counted(nodes, "node")
        )
    })
}
