//! `mesostack restore`: chooses what is restored, and prints the result.

use std::path::Path;

use mesostack_backup::{Backup, Keys, SavedSecrets};
use mesostack_cluster::MoveOptions;
use mesostack_messages::counted;
use mesostack_operations::{
    commands::restore::{self, Applications, DiskChoice, RestoreRequest, Restored, UnknownVolumes},
    operation::Operation,
};
use serde_json::json;

use crate::cli::{
    arguments::Restore,
    cluster::backup_keys,
    run::Run,
    terminal::{Terminal, report::UserError},
    usage::exit::Exit,
};

pub(super) const NEW_ACCESS: &str =
    "`mesostack output` prints the public address, and `mesostack credentials` the new password";

pub(super) fn applications(arguments: &Restore) -> Applications {
    if arguments.start { Applications::Start } else { Applications::Hold }
}

pub(super) async fn restore(run: &Run, arguments: Restore) -> miette::Result<Exit> {
    if let Some(application) = &arguments.of_app.app {
        return Box::pin(super::restore_app::restore(run, application, &arguments)).await;
    }
    if arguments.repository.is_some() {
        return Box::pin(super::restore_repository::restore_cluster(run, &arguments)).await;
    }
    let choice = DiskChoice {
        snapshots: arguments.snapshot.clone(),
        kept_disk: arguments.kept_disk.clone(),
        empty: arguments.empty,
    };
    match &arguments.backup {
        Some(file) => Box::pin(from_backup(run, file, &arguments, &choice)).await,
        None if arguments.start => {
            Box::pin(super::restore_repository::start(&Terminal::open(run, arguments.options).await?)).await
        }
        None => Box::pin(disk(run, &arguments, &choice)).await,
    }
}

async fn disk(run: &Run, arguments: &Restore, choice: &DiskChoice) -> miette::Result<Exit> {
    let mut terminal = Terminal::open(run, arguments.options).await?;
    terminal.cluster.desired.set_moves(MoveOptions::new(false, arguments.allow_outage));
    let node = terminal.cluster.parse_node_name(arguments.disk.as_deref().unwrap_or_default())?;
    let unknown = if arguments.destroy_volumes { UnknownVolumes::Destroy } else { UnknownVolumes::Save };
    let operation = terminal.operation("restore");
    let Some(restored) = restore::restore_data_disk(&operation, node, choice, unknown).await? else {
        return Ok(run.unconfirmed());
    };
    let kept = restored.kept_disk.as_ref().map(|id| format!(
        "\nits earlier disk is kept. `mesostack restore --disk {node} --kept-disk {id}` undoes the restore, and \
         `mesostack apply --delete-data-disks` deletes the kept disk"
    ));
    let kind = if choice.empty { "an empty" } else { "the restored" };
    let mut lines = vec![format!("{node} has {kind} data disk{}", kept.unwrap_or_default())];
    lines.extend(restored.advice());
    run.print_result(&restored, || lines.join("\n"))?;
    Ok(Exit::Done)
}

async fn from_backup(
    run: &Run,
    file: &Path,
    arguments: &Restore,
    choice: &DiskChoice,
) -> miette::Result<Exit> {
    let time_budget = run.time_budget();
    // A file that cannot be used is refused before anything else.
    let backup_keys::Opened { backup, keys } =
        backup_keys::open(run, file, arguments.identity.as_deref()).await?;
    if arguments.apps_only && backup.manifest.marathon.is_none() {
        let message = "the backup has no list of applications: Marathon did not answer when it was taken";
        return Err(UserError::new(message, "without --apps-only, Marathon's own state is restored").into());
    }
    let terminal = Terminal { time_budget, ..Terminal::open(run, arguments.options).await? };
    let operation = terminal.operation("restore");
    let secrets = backup.manifest.of_cluster.secrets.as_ref();
    if arguments.apps_only {
        return only_applications(&terminal, &backup, arguments).await;
    }
    if arguments.secrets_only {
        let part = secrets.ok_or_else(|| {
            UserError::new(
                "the backup has no secrets",
                "`mesostack backup --check FILE` shows what a backup has",
            )
        })?;
        let saved = part.open(&keys_for_secrets(&terminal, keys).await?, file)?;
        return only_secrets(run, &operation, &saved, arguments).await;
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
        let restored =
            Box::pin(restore::restore_cluster(&operation, request, keys, choice, applications(arguments)))
                .await?;
        if restored.is_some() {
            run.print_note(NEW_ACCESS);
        }
        restored
    } else if choice.empty || !choice.snapshots.is_empty() {
        let message = "the cluster exists, so the restore of a backup changes no data disk";
        return Err(
            UserError::new(message, "give --snapshot or --empty to `mesostack restore --disk NODE`").into()
        );
    } else {
        restore::restore_zookeeper(&operation, request, keys.unwrap_or_default()).await?
    };
    let Some(restored) = restored else { return Ok(run.unconfirmed()) };
    print_restored(run, &restored)?;
    Ok(Exit::Done)
}

/// Returns the keys that were `loaded` for the file, or else the operator's key. A passphrase is not asked for twice.
pub(super) async fn keys_for_secrets(terminal: &Terminal<'_>, loaded: Option<Keys>) -> miette::Result<Keys> {
    match loaded.or_else(|| Some(Keys::parse(&terminal.cluster.identity.get()?.private_openssh()?))) {
        Some(keys) => Ok(keys),
        None => backup_keys::load(terminal.run, None).await,
    }
}

async fn only_applications(
    terminal: &Terminal<'_>,
    backup: &Backup,
    arguments: &Restore,
) -> miette::Result<Exit> {
    let Some(sent) =
        restore::restore_applications(&terminal.operation("restore"), backup, arguments.replace).await?
    else {
        return Ok(terminal.run.unconfirmed());
    };
    let text = || match sent.created.len() + sent.replaced.len() {
        0 => format!("{}Marathon has all applications of the backup", sent.text()),
        count => format!("{} sent; Marathon starts the tasks", counted(count, "definition")),
    };
    terminal.run.print_result(&sent, text)?;
    Ok(Exit::Done)
}

async fn only_secrets(
    run: &Run,
    operation: &Operation<'_>,
    saved: &SavedSecrets,
    arguments: &Restore,
) -> miette::Result<Exit> {
    let restored = restore::restore_secrets(operation, &saved.secrets, arguments.replace).await?;
    let Some(restored) = restored else { return Ok(run.unconfirmed()) };
    let result = json!({ "cluster": operation.desired.cluster(), "restored": restored });
    run.print_result(&result, || format!("{} restored", counted(restored.len(), "value")))?;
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
