//! `mesostack restore --app`: turns the options into a request, and prints the result.

use mesostack_backup::repository::{SavedRun, WantedRun};
use mesostack_messages::counted;
use mesostack_operations::commands::restore::{
    AppAction, AppRequest, BackupData, NotReady, RestoredApp, SavedData, restore_app,
};
use miette::Diagnostic;
use serde_json::json;

use super::{
    apps::failed_task::{Explanation, explain_application},
    restore_repository,
};
use crate::cli::{arguments::Restore, cluster::backup_keys, run::Run, terminal::Terminal, usage::exit::Exit};

pub(super) async fn restore(run: &Run, application: &str, arguments: &Restore) -> miette::Result<Exit> {
    let backup = match &arguments.backup {
        Some(file) => Some(backup_keys::open(run, file, arguments.identity.as_deref()).await?.backup),
        None => None,
    };
    let options = &arguments.of_app;
    let original = mesostack_apps::absolute(application);
    let terminal = Terminal::open(run, arguments.options).await?;
    let saved_run = match &arguments.repository {
        Some(source) => Some(Box::pin(open_run(&terminal, arguments, source.clone(), &original)).await?),
        None => None,
    };
    let action = if let Some(run) = &saved_run {
        AppAction::FromRepository { original, run }
    } else if let Some(undone) = &options.undo {
        AppAction::Undo { run: undone.clone() }
    } else if options.cancel {
        AppAction::Cancel
    } else if options.delete_replaced {
        AppAction::DeleteReplaced
    } else {
        AppAction::Restore(SavedData {
            application: original,
            before: arguments.before,
            snapshots: arguments.snapshot.clone(),
            volumes: options.volume.clone(),
            definitions: backup.as_ref().map(|backup| &backup.definitions),
            backup: backup.as_ref().map(|backup| BackupData::from(&backup.manifest)),
        })
    };
    let target = mesostack_apps::absolute(options.into.as_deref().unwrap_or(application));
    let request = AppRequest { target, action };
    let restored = match restore_app(&terminal.operation("restore"), &request).await {
        Ok(Some(restored)) => restored,
        Ok(None) => return Ok(run.unconfirmed()),
        Err(error) => return Box::pin(report_not_ready(run, error.downcast()?)).await,
    };
    run.print_result(&restored, || text(&request.action, &restored))?;
    Ok(Exit::Done)
}

/// Opens the newest run with the application, by default among the cluster's own runs.
async fn open_run<'a>(
    terminal: &'a Terminal<'_>,
    arguments: &Restore,
    source: Option<String>,
    application: &str,
) -> miette::Result<SavedRun<'a>> {
    restore_repository::store_of(terminal)?;
    let source = match source {
        Some(named) => Some(named),
        None => terminal.operation("restore").own_repository_folder().await?,
    };
    let source = source.as_deref().unwrap_or(terminal.cluster.desired.cluster());
    restore_repository::open(
        terminal,
        arguments,
        WantedRun { source, before: arguments.before, application: Some(application) },
    )
    .await
}

/// Prints why the application does not run on the restored data, and the undo.
async fn report_not_ready(run: &Run, failure: NotReady) -> miette::Result<Exit> {
    let Explanation { text, stderr } =
        explain_application(run, &failure.application).await.unwrap_or_default();
    let undo = failure.help().map(|help| help.to_string()).unwrap_or_default();
    let message = format!("{failure}. {undo}");
    let result = json!({
        "application": failure.application, "restore": failure.run, "healthy": false, "message": message, "stderr": stderr,
    });
    run.print_result(&result, || text + &message)?;
    Ok(Exit::Unhealthy)
}

fn text(action: &AppAction<'_>, restored: &RestoredApp) -> String {
    let RestoredApp { application, restore, was_interrupted, volumes, deleted } = restored;
    if let Some(restore) = restore {
        let start = if *was_interrupted {
            format!("the interrupted restore {restore} is finished: ")
        } else {
            String::new()
        };
        let command = format!("mesostack restore --app {application}");
        return format!(
            "{start}{} of {application} restored\nthe replaced data is kept. `{command} --undo {restore}` puts that data back, and \
             `{command} --delete-replaced` deletes it",
            counted(volumes.len(), "volume")
        );
    }
    match action {
        AppAction::FromRepository { .. } => {
            format!("{application} runs again, with {}", counted(volumes.len(), "volume"))
        }
        AppAction::Cancel => "no restore of an application is unfinished".to_owned(),
        _ => format!("{} with replaced data of {application} deleted", counted(deleted.len(), "folder")),
    }
}
