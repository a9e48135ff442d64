//! `mesostack secrets`: the secrets of applications.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{IsTerminal, Read},
    path::PathBuf,
};

use mesostack_config::{EncryptionTool, is_standard_input};
use mesostack_node::{
    TASK_SECRETS_FOLDER,
    protection::{SecretName, TaskSecret},
};
use mesostack_operations::commands::task_secrets::{SecretChange, change_secret, secret_of};
use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::credentials;
use crate::cli::{
    arguments::{OperationOptions, Secrets},
    run::Run,
    terminal::{
        Terminal,
        report::{ErrorContext, UserError},
        table::table,
    },
    usage::exit::Exit,
};

pub(super) async fn secrets(run: &Run, command: Secrets) -> miette::Result<Exit> {
    match command {
        Secrets::List => list(run).await,
        Secrets::Remove { name, user, options } => {
            Box::pin(change(run, name, SecretChange::Remove(user.into_iter().collect()), options)).await
        }
        Secrets::Set { name, user, from, options } => {
            let reading = run.until_interrupted(tokio::task::spawn_blocking(|| read_value(from))).await?;
            let value = reading.context("could not read the value")??;
            if value.ends_with(b"\r\n")
                || [&b"\xef\xbb\xbf"[..], b"\xff\xfe"].iter().any(|mark| value.starts_with(mark))
            {
                run.warn(
                    "the value has a line end of Windows or a byte order mark, and tasks get these bytes too",
                );
            }
            let secret = TaskSecret::new(user.into_iter().collect(), &value);
            drop(value);
            Box::pin(change(run, name, SecretChange::Set(secret), options)).await
        }
    }
}

async fn change(
    run: &Run,
    name: SecretName,
    change: SecretChange,
    options: OperationOptions,
) -> miette::Result<Exit> {
    let terminal = Terminal::open(run, options).await?;
    let Some(changed) = change_secret(&terminal.operation("secrets"), &name, &change).await? else {
        return Ok(run.unconfirmed());
    };
    let (mut result, text) = match &change {
        SecretChange::Set(secret) => {
            (described(&name, secret), format!("every agent has {}", paths(&name, secret).join(" and ")))
        }
        SecretChange::Remove(users) => (
            described(&name, &TaskSecret::new(BTreeSet::new(), b"")),
            format!("the cluster has no secret {} any more", secret_of(&name, users)),
        ),
    };
    result["changed"] = changed.into();
    run.print_result(&result, || text)?;
    Ok(Exit::Done)
}

async fn list(run: &Run) -> miette::Result<Exit> {
    let secrets = credentials::read_for_list(run).await?.of_tasks;
    let row = |(name, secret): (&SecretName, &TaskSecret)| {
        [name.to_string(), secret.size().to_string(), paths(name, secret).join(" ")]
    };
    let answer = secrets.iter().map(|(name, secret)| described(name, secret)).collect::<Vec<_>>();
    run.print_answer(&answer, || {
        if answer.is_empty() {
            "there are no secrets; `mesostack secrets set` makes one".to_owned()
        } else {
            table(["NAME", "BYTES", "FILES ON THE AGENTS"], &secrets.iter().map(row).collect::<Vec<_>>())
        }
    })?;
    Ok(Exit::Done)
}

fn paths(name: &SecretName, secret: &TaskSecret) -> Vec<String> {
    secret.users.iter().map(|user| format!("{TASK_SECRETS_FOLDER}/{user}/{name}")).collect()
}

fn described(name: &SecretName, secret: &TaskSecret) -> Value {
    json!({ "name": name, "users": secret.users, "bytes": secret.size(), "files": paths(name, secret) })
}

/// Reads the bytes of a file or of standard input. A terminal does not show the value.
fn read_value(from: Option<PathBuf>) -> miette::Result<Zeroizing<Vec<u8>>> {
    let mut value = Zeroizing::new(Vec::new());
    let limit = TaskSecret::MAX_SIZE;
    let name = from.as_ref().map(|path| path.display().to_string());
    let terminal = console::Term::stderr();
    let mut read = |source: &mut dyn Read| source.take(limit as u64 + 1).read_to_end(&mut value);
    let result = match from {
        Some(path) if !is_standard_input(&path) => File::open(path).and_then(|mut file| read(&mut file)),
        _ if std::io::stdin().is_terminal() => {
            let line = terminal.write_str("value: ").and_then(|()| terminal.read_secure_line());
            line.and_then(|line| read(&mut Zeroizing::new(line).as_bytes()))
        }
        _ => read(&mut std::io::stdin()),
    };
    let name = name.as_deref().unwrap_or("standard input");
    result.context(format!("could not read {name}"))?;
    // `echo` prints a line end for an empty variable.
    let is_empty = value.trim_ascii().is_empty();
    if is_empty || value.len() > limit {
        let problem = if is_empty { "is empty" } else { "is too large" };
        let help = format!("give a value of 1 to {limit} bytes, on standard input or with --from FILE");
        return Err(UserError::new(format!("{name} {problem}"), help).into());
    }
    // The other tools also encrypt files that applications decrypt themselves.
    let of_repositories = [EncryptionTool::Sops, EncryptionTool::AnsibleVault, EncryptionTool::GitCrypt];
    if let Some(tool) = EncryptionTool::of_file(&value).filter(|tool| of_repositories.contains(tool)) {
        let help = tool.advice_for_value();
        return Err(UserError::new(format!("{name} is still encrypted with {tool}"), help).into());
    }
    Ok(value)
}
