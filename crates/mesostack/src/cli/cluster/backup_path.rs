//! The path of a backup on the command line: values that name no local file, and the reading of pipes.

use std::{
    io::{self, IsTerminal},
    path::Path,
};

use mesostack_backup::BackupFile;
use mesostack_operations::commands::restore::LONGEST;

use crate::cli::{
    run::Run,
    terminal::report::{ErrorContext, UserError},
};

/// The subcommands of other programs for backups, and options without their dashes.
const COMMAND_WORDS: [&str; 25] = [
    "check",
    "create",
    "delete",
    "describe",
    "dry-run",
    "encrypt",
    "get",
    "help",
    "info",
    "inspect",
    "list",
    "ls",
    "now",
    "prune",
    "remove",
    "restore",
    "rm",
    "run",
    "show",
    "snapshot",
    "snapshots",
    "start",
    "status",
    "take",
    "verify",
];
const COPY_HELP: &str = "write the backup to a local folder, and then copy it, as in `mesostack backup --encrypt backups/ && rclone copy \
    backups/ REMOTE:`. If the value is a local path, begin it with `./`";

/// Returns true for `-`, unless a file has that name.
fn is_standard_input(path: &Path) -> bool {
    path == Path::new("-") && !path.exists()
}

/// Replaces `-` by the path of standard input, as `age` does for files with keys.
pub(super) fn or_standard_input(path: &Path) -> &Path {
    if is_standard_input(path) { Path::new("/dev/stdin") } else { path }
}

fn first_part(text: &str) -> &str {
    text.split('/').next().unwrap_or_default()
}

/// Splits `HOST:PATH`, as scp and rclone do. The colon in a time of day does not count.
fn host_and_path(text: &str) -> Option<(&str, &str)> {
    let is_digit = |letter: char| letter.is_ascii_digit();
    let (host, path) = text.split_once(':')?;
    let is_time = host.ends_with(is_digit) && path.starts_with(is_digit);
    (!host.contains('/') && !is_time).then_some((host, path))
}

/// Returns true for a URL, and for a path of scp, rclone or Windows.
fn is_remote(text: &str) -> bool {
    match host_and_path(text) {
        // A URL stays one, even if a folder has the name of its scheme.
        Some((_, path)) if path.starts_with("//") => true,
        Some(_) if Path::new(first_part(text)).exists() => false,
        Some((host, path)) => host.contains('@') || path.is_empty() || path.contains(['/', '\\', '~']),
        None => text.starts_with("\\\\"),
    }
}

fn is_stream(path: &Path) -> bool {
    // These are links, which can lead to a regular file.
    let is_descriptor = ["/dev/stdin", "/dev/stdout", "/dev/stderr"].map(Path::new).contains(&path)
        || path.starts_with("/dev/fd");
    is_descriptor || path.metadata().is_ok_and(|found| !found.is_file() && !found.is_dir())
}

/// Refuses a path for a new backup by which the user has probably meant something else. No error quotes a URL, which may have a token.
pub(crate) fn check_target(run: &Run, path: &Path) -> Result<(), UserError> {
    let text = &*path.to_string_lossy();
    let refuse =
        |cause: &str, help: &str| Err(UserError::new(format!("no backup was taken, since {cause}"), help));
    if is_remote(text) {
        return refuse("FILE is a URL or a path on another computer", COPY_HELP);
    }
    if text == "-" || is_stream(path) {
        return refuse("a backup cannot be written to standard output, a pipe or a device", COPY_HELP);
    }
    if Path::new(first_part(text)).exists() {
        return Ok(());
    }
    if COMMAND_WORDS.contains(&text) {
        let help = format!(
            "`mesostack backup` takes a backup, `mesostack backup --check FILE` shows one, and `mesostack list` shows the snapshots. \
             For a file of that name, write `./{text}`"
        );
        return refuse(&format!("`backup` has no subcommand `{text}`"), &help);
    }
    if text.starts_with(['$', '%', '~']) {
        let help =
            "set the variable, or write the path itself. For a file of that name, begin the path with `./`";
        return refuse(&format!("`{}` cannot be expanded", first_part(text)), help);
    }
    if host_and_path(text).is_some() {
        run.warn(format!("{text} is written as a file in the current folder, and not to another computer"));
    }
    Ok(())
}

/// Reads the bytes of a backup from a file, a pipe or standard input.
pub(super) async fn read(run: &Run, path: &Path) -> miette::Result<BackupFile> {
    let help = "name a local file, or send the backup through a pipe, as in `rclone cat REMOTE:FILE | mesostack backup --check -`";
    if !path.exists() && is_remote(&path.to_string_lossy()) {
        return Err(
            UserError::new("a backup cannot be read from a URL or from another computer", help).into()
        );
    }
    if is_standard_input(path) && io::stdin().is_terminal() {
        return Err(UserError::new("a backup cannot be read from a terminal", help).into());
    }
    if is_standard_input(path) || is_stream(path) {
        run.print_note("reading the backup until its pipe ends");
    }
    let path = path.to_owned();
    let reading = tokio::task::spawn_blocking(move || {
        if is_standard_input(&path) {
            BackupFile::receive(io::stdin(), Path::new("standard input"))
        } else {
            BackupFile::open(&path)
        }
    });
    run.within(LONGEST, async { Ok(reading.await.context("the backup could not be read")??) }).await
}
