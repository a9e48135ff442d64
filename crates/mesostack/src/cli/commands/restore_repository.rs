//! `mesostack restore --repository`: opens a run, and creates a cluster from it. Also `mesostack restore --start`.

use jiff::Timestamp;
use mesostack_backup::repository::{SavedRun, WantedRun, open_run};
use mesostack_config::Store;
use mesostack_messages::{counted, time_text};
use mesostack_operations::commands::restore::{
    LONGEST, RunRequest, lacks_image, needs_creation, restore_run, start_held, time_of_interrupted_restore,
};

use super::{
    image::build_from_folder,
    restore::{NEW_ACCESS, applications, print_restored},
};
use crate::cli::{
    arguments::Restore,
    cluster::backup_keys,
    run::Run,
    terminal::{Terminal, report::UserError},
    usage::exit::Exit,
};

pub(super) fn store_of<'a>(terminal: &'a Terminal<'_>) -> Result<&'a Store, UserError> {
    let repository = terminal.cluster.spec().repository.as_ref();
    let help = "give the file the section [repository] of the cluster that has saved the data";
    repository
        .map(|repository| &repository.store)
        .ok_or_else(|| UserError::new("mesostack.toml names no repository", help))
}

/// Reads a run with the operator's key.
pub(super) async fn open<'a>(
    terminal: &'a Terminal<'_>,
    arguments: &Restore,
    wanted: WantedRun<'_>,
) -> miette::Result<SavedRun<'a>> {
    let store = store_of(terminal)?;
    let keys = match &arguments.identity {
        Some(file) => backup_keys::load(terminal.run, Some(file)).await?,
        None => super::restore::keys_for_secrets(terminal, None).await?,
    };
    terminal.run.within(LONGEST, async { Ok(open_run(store, &keys, wanted).await?) }).await
}

/// Returns the time after which no run may be taken. The original can have saved newer runs since a restore has begun.
fn latest_time(
    begun_with: Option<Timestamp>,
    before: Option<Timestamp>,
) -> Result<Option<Timestamp>, UserError> {
    match begun_with {
        Some(time) if before.is_some_and(|before| before < time) => Err(UserError::new(
            format!(
                "an unfinished restore has begun with the run of {}, which is after --before",
                time_text(time)
            ),
            "finish that restore without --before, or first run `mesostack destroy --delete-data-disks`",
        )),
        _ => Ok(begun_with.or(before)),
    }
}

pub(super) async fn restore_cluster(run: &Run, arguments: &Restore) -> miette::Result<Exit> {
    let terminal = Terminal::open(run, arguments.options).await?;
    store_of(&terminal)?;
    let observed = terminal.read(terminal.cluster.observe_any()).await?;
    if !needs_creation(&observed) {
        let message =
            format!("cluster {} exists, so nothing was restored", terminal.cluster.desired.cluster());
        let help = "--app restores one application, and `mesostack restore --start` starts the held ones. For a copy of the \
                    whole cluster, use a file with another zone or another name";
        return Err(UserError::new(message, help).into());
    }
    let source = arguments
        .repository
        .as_ref()
        .and_then(Option::as_deref)
        .unwrap_or(terminal.cluster.desired.cluster());
    let before = latest_time(time_of_interrupted_restore(&observed), arguments.before)?;
    let saved = open(&terminal, arguments, WantedRun { source, before, application: None }).await?;
    let request =
        RunRequest { run: &saved, applications: applications(arguments), allows_empty: arguments.empty };
    let operation = terminal.operation("restore");
    request.check(&operation, &observed)?;
    if lacks_image(&operation).await? {
        let overview = request.overview();
        operation.show(
            "restore_image",
            &overview,
            &format!("{}the zone has no image, so one is built first", overview.text()),
        )?;
        if arguments.options.confirmation.dry_run || !operation.confirm("Build the image?").await? {
            return Ok(run.unconfirmed());
        }
        let packages = run.within(LONGEST, async { Ok(saved.fetch_packages().await?) }).await?;
        Box::pin(build_from_folder(run, packages.as_deref())).await?;
    }
    let Some(restored) = Box::pin(restore_run(&operation, request)).await? else {
        return Ok(run.unconfirmed());
    };
    run.print_note(NEW_ACCESS);
    if !arguments.start {
        run.print_note("no application and no schedule runs. `mesostack restore --start` starts all, and `mesostack apps scale` one");
    }
    print_restored(run, &restored)?;
    Ok(Exit::Done)
}

pub(super) async fn start(terminal: &Terminal<'_>) -> miette::Result<Exit> {
    let Some(started) = start_held(&terminal.operation("restore")).await? else {
        return Ok(terminal.run.unconfirmed());
    };
    terminal.run.print_result(&started, || match started.started.len() {
        0 => "no restore holds an application or a schedule".to_owned(),
        count => format!("{} sent; Marathon starts the tasks", counted(count, "definition")),
    })?;
    Ok(Exit::Done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unfinished_restore_keeps_its_run_and_refuses_an_earlier_time() {
        let [earlier, begun, later] = [1, 2, 3].map(|second| Timestamp::from_second(second).ok());
        for before in [None, begun, later] {
            assert_eq!(latest_time(begun, before).unwrap(), begun);
            assert_eq!(latest_time(None, before).unwrap(), before);
        }
        assert!(latest_time(begun, earlier).unwrap_err().to_string().contains("after --before"));
    }
}
