//! `mesostack backup`: writes a backup, or checks one.

use std::{
    collections::BTreeMap,
    fmt::Write,
    path::{Path, PathBuf},
};

use jiff::Timestamp;
use mesostack_backup::{self as backup, Summary};
use mesostack_node::{one_line, repository::RepositoryReport};
use mesostack_operations::{
    backup_keys::own_cannot_decrypt,
    commands::backup::{BackupRequest, DiskSnapshots, MissingPart, Written, take_backup},
};
use serde::Serialize;

use super::status::repository_text;
use crate::cli::{
    arguments::{Backup, Confirmation, OperationOptions},
    cluster::{backup_keys, backup_path, backup_recipients},
    run::Run,
    terminal::{Terminal, progress::size, report::ErrorContext},
    usage::exit::Exit,
};

/// A written backup.
#[derive(Debug, Serialize)]
struct Answer<'a> {
    file: &'a Path,
    bytes: u64,
    missing: &'a [MissingPart],
    #[serde(skip_serializing_if = "Option::is_none")]
    repository: Option<&'a RepositoryReport>,
    #[serde(flatten)]
    summary: Summary<'a>,
}

/// A checked backup with what is in it.
#[derive(Debug, Serialize)]
struct Checked<'a> {
    file: &'a Path,
    #[serde(flatten)]
    summary: Summary<'a>,
    /// Number of nodes below each child of ZooKeeper's root.
    paths: &'a BTreeMap<String, u64>,
    applications: Vec<&'a str>,
}

pub(super) async fn backup(run: &Run, arguments: Backup) -> miette::Result<Exit> {
    if arguments.check
        && let Some(file) = &arguments.backup
    {
        return check(run, file, arguments.identity.as_deref()).await;
    }
    if let Some(path) = &arguments.backup {
        backup_path::check_target(run, path)?;
    }
    let recipients = &backup_recipients::read(run, &arguments.recipient)?;
    // A backup asks no question, since cron runs it.
    let confirmation = Confirmation { yes: true, dry_run: arguments.dry_run };
    let terminal =
        Terminal::open(run, OperationOptions { lease_options: arguments.lease_options, confirmation })
            .await?;
    let operation = terminal.operation("backup");
    let observed = terminal.read(terminal.cluster.observe_existing()).await?;
    if let Some(deleted) = observed.deleted_tags() {
        run.warn(deleted.with_its_help());
    }
    let encrypts_all = arguments.encrypt || !recipients.is_empty() || !own_cannot_decrypt(&operation.desired);
    let name = backup::default_name(operation.desired.cluster(), Timestamp::now(), encrypts_all);
    let request = BackupRequest { file: &target(arguments.backup, &name)?, recipients, encrypts_all };
    let snapshots = if arguments.snapshots {
        DiskSnapshots::Take { keep: arguments.keep.map(usize::from) }
    } else {
        DiskSnapshots::Omit { observed: &observed }
    };
    let Some(written) = Box::pin(take_backup(&operation, request, snapshots)).await? else {
        return Ok(run.unconfirmed());
    };
    print_taken(run, &written)
}

/// Returns the file to write: `name` in a folder, or the given file. A path that ends with a slash names a folder, which is
/// created if it is missing.
fn target(file: Option<PathBuf>, name: &str) -> miette::Result<PathBuf> {
    Ok(match file {
        Some(folder) if folder.is_dir() || folder.as_os_str().as_encoded_bytes().ends_with(b"/") => {
            std::fs::create_dir_all(&folder)
                .context(format!("could not create the folder {}", folder.display()))?;
            folder.join(name)
        }
        Some(file) => file,
        None => name.into(),
    })
}

fn print_taken(run: &Run, Written { taken, missing, repository }: &Written) -> miette::Result<Exit> {
    let repository = repository.as_ref();
    let summary = Summary::of(&taken.manifest);
    let failures = repository.map(failures_of_run).unwrap_or_default();
    for failure in &failures {
        run.warn(failure);
    }
    let copies = repository
        .filter(|report| report.failure.is_none())
        .map(|report| repository_text(report, Timestamp::now()));
    let text = format!(
        "{}{}file       {} ({})",
        summary.text(),
        copies.unwrap_or_default(),
        taken.file.display(),
        size(taken.bytes)
    );
    run.print_result(
        &Answer { file: &taken.file, bytes: taken.bytes, missing, repository, summary },
        || text,
    )?;
    Ok(if missing.is_empty() && failures.is_empty() { Exit::Done } else { Exit::Unhealthy })
}

fn failures_of_run(report: &RepositoryReport) -> Vec<String> {
    if let Some(reason) = &report.failure {
        return vec![format!("the cluster is not saved in the repository: {}", one_line(reason))];
    }
    let failures = report.instances.iter().filter_map(|instance| {
        Some(one_line(&format!(
            "{} has got no new copy in the repository: {}",
            instance.application,
            instance.failure.as_ref()?
        )))
    });
    failures.collect()
}

async fn check(run: &Run, file: &Path, identity: Option<&Path>) -> miette::Result<Exit> {
    let backup_keys::Opened { backup, keys } = backup_keys::open(run, file, identity).await?;
    let secrets = match (&backup.manifest.of_cluster.secrets, &keys) {
        (Some(part), Some(keys)) => Some(part.open(keys, file)?),
        _ => None,
    };
    let summary = Summary::of(&backup.manifest);
    let mut text = summary.text();
    let applications =
        backup.definitions.apps.iter().filter_map(|app| app["id"].as_str()).collect::<Vec<_>>();
    for (path, nodes) in &backup.contents.paths {
        let _ = writeln!(text, "  {}  {nodes}", path.escape_debug());
    }
    for id in &applications {
        let _ = writeln!(text, "  {id}");
    }
    text.push_str("the file is intact");
    if secrets.is_some() {
        text.push_str(", and the key decrypts its secrets");
    }
    run.print_answer(&Checked { file, summary, paths: &backup.contents.paths, applications }, || text)?;
    Ok(Exit::Done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_that_ends_with_a_slash_is_a_folder_even_if_it_is_missing() {
        let here = tempfile::tempdir().unwrap();
        let target = |path: &str| target(Some(here.path().join(path)), "mesos");
        let file = target("nightly/backups/").unwrap();
        assert_eq!(file.parent(), Some(&*here.path().join("nightly/backups")));
        std::fs::write(&file, "").unwrap();
        assert_eq!(target("plain").unwrap(), here.path().join("plain"));
        let error = target(&format!("{}/", file.display())).unwrap_err();
        assert!(error.to_string().starts_with("could not create the folder"), "{error}");
    }
}
