//! `mesostack restore`: chooses what is restored, and prints the result.

use std::path::Path;

use mesostack_backup::{Backup, Keys};
use mesostack_cluster::MoveOptions;
use mesostack_messages::counted;
use mesostack_operations::restore::{self, DiskChoice, RestoreRequest, Restored};
use serde_json::json;

use crate::cli::{
    arguments::Restore,
    cluster::backup_keys,
    run::Run,
    terminal::{Terminal, report::UserError},
    usage::exit::Exit,
};

pub(super) async fn restore(run: &Run, arguments: Restore) -> miette::Result<Exit> {
    let choice = DiskChoice {
        snapshots: arguments.snapshot.clone(),
        kept_disk: arguments.kept_disk.clone(),
        empty: arguments.empty,
    };
    let is_done = match &arguments.backup {
        Some(file) => Box::pin(from_backup(run, file, &arguments, &choice)).await?,
        None => Box::pin(disk(run, &arguments, &choice)).await?,
    };
    Ok(is_done.map_or(run.unconfirmed(), |()| Exit::Done))
}

async fn disk(run: &Run, arguments: &Restore, choice: &DiskChoice) -> miette::Result<Option<()>> {
    let mut terminal = Terminal::open(run, arguments.options).await?;
    terminal.cluster.desired.moves = MoveOptions::new(false, arguments.allow_outage);
    let node = terminal.cluster.parse_node_name(arguments.disk.as_deref().unwrap_or_default())?;
    let Some(restored) = restore::restore_disk(&terminal.operation("restore"), node, choice).await? else {
        return Ok(None);
    };
    let kept = restored.kept_disk.as_ref().map(|id| format!(
        "\nits earlier disk is kept. `mesostack restore --disk {node} --kept-disk {id}` undoes the restore, and \
         `mesostack apply --delete-data-disks` deletes the kept disk"
    ));
    let kind = if choice.empty { "an empty" } else { "the restored" };
    run.print_result(&restored, || format!("{node} has {kind} data disk{}", kept.unwrap_or_default()))
        .map(Some)
}

async fn from_backup(
    run: &Run,
    file: &Path,
    arguments: &Restore,
    choice: &DiskChoice,
) -> miette::Result<Option<()>> {
    let time_budget = run.time_budget();
    // A file that cannot be used is refused before anything else.
    let (backup, keys) = backup_keys::open(run, file, arguments.identity.as_deref()).await?;
    if arguments.apps_only && backup.manifest.marathon.is_none() {
        let message = "the backup has no list of applications: Marathon did not answer when it was taken";
        return Err(UserError::new(message, "without --apps-only, Marathon's own state is restored").into());
    }
    let terminal = Terminal { time_budget, ..Terminal::open(run, arguments.options).await? };
    let operation = terminal.operation("restore");
    let secrets = backup.manifest.of_cluster.secrets.as_ref();
    if arguments.apps_only {
        return applications(&terminal, &backup, arguments.replace).await;
    }
    if arguments.secrets_only {
        let part = secrets.ok_or_else(|| {
            UserError::new(
                "the backup has no secrets",
                "`mesostack backup --check FILE` shows what a backup has",
            )
        })?;
        let saved = part.open(&keys_for_secrets(&terminal, keys).await?, file)?;
        let Some(restored) = restore::restore_secrets(&operation, &saved.secrets, arguments.replace).await?
        else {
            return Ok(None);
        };
        let result = json!({ "cluster": operation.desired.cluster(), "restored": restored });
        return run
            .print_result(&result, || format!("{} restored", counted(restored.len(), "value")))
            .map(Some);
    }
    let request = RestoreRequest {
        file,
        backup: &backup,
        folder: Path::new(""),
        destroy_volumes: arguments.destroy_volumes,
    };
    let restored = if restore::needs_creation(&terminal.read(terminal.cluster.observe_any()).await?) {
        let keys = if secrets.is_some() {
            keys_for_secrets(&terminal, keys).await?
        } else {
            keys.unwrap_or_default()
        };
        let restored = Box::pin(restore::restore_cluster(&operation, request, keys, choice)).await?;
        restored.inspect(|_| {
            run.print_note(
                "`mesostack output` prints the public address, and `mesostack credentials` the new password",
            )
        })
    } else if choice.empty || !choice.snapshots.is_empty() {
        let message = "the cluster exists, so the restore of a backup changes no data disk";
        return Err(
            UserError::new(message, "give --snapshot or --empty to `mesostack restore --disk NODE`").into()
        );
    } else {
        restore::restore_with(&operation, request, keys.unwrap_or_default()).await?
    };
    restored.map(|restored| print_restored(run, &restored)).transpose()
}

/// Returns the keys that were `loaded` for the file, or else the operator's key. A passphrase is not asked for twice.
async fn keys_for_secrets(terminal: &Terminal<'_>, loaded: Option<Keys>) -> miette::Result<Keys> {
    match loaded.or_else(|| Some(Keys::parse(&terminal.cluster.identity.get()?.private_openssh()?))) {
        Some(keys) => Ok(keys),
        None => backup_keys::load(terminal.run, None).await,
    }
}

async fn applications(terminal: &Terminal<'_>, backup: &Backup, replace: bool) -> miette::Result<Option<()>> {
    let Some(sent) = restore::restore_applications(&terminal.operation("restore"), backup, replace).await?
    else {
        return Ok(None);
    };
    let text = || match sent.created.len() + sent.replaced.len() {
        0 => format!("{}Marathon has all applications of the backup", sent.text()),
        count => format!("{} sent; Marathon starts the tasks", counted(count, "definition")),
    };
    terminal.run.print_result(&sent, text).map(Some)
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
