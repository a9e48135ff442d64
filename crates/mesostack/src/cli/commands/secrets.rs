//! `mesostack secrets`: the secrets of applications.

use std::{
    collections::BTreeSet,
    io::{self, IsTerminal},
    path::{Path, PathBuf},
    time::Duration,
};

use mesostack_apps::{ChangedSecret, Client};
use mesostack_config::EncryptionTool;
use mesostack_node::{
    TASK_SECRETS_FOLDER,
    protection::{SecretName, TaskSecret},
};
use mesostack_operations::commands::task_secrets::{SecretChange, change_secret, secret_of};
use serde_json::{Value, json};
use user_files::{is_standard_input, read_bytes, read_stream};
use zeroize::Zeroizing;

use super::{apps::client_of_login, credentials};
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

/// Time limit for a request with a login.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A secret without its value.
struct Listed {
    name: String,
    users: BTreeSet<String>,
    bytes: usize,
}

impl Listed {
    fn paths(&self) -> Vec<String> {
        self.users.iter().map(|user| format!("{TASK_SECRETS_FOLDER}/{user}/{}", self.name)).collect()
    }

    fn json(&self) -> Value {
        json!({ "name": self.name, "users": self.users, "bytes": self.bytes, "files": self.paths() })
    }
}

/// The change that the user asks for.
struct Asked {
    name: SecretName,
    users: BTreeSet<String>,
    /// `None` for a removal.
    value: Option<Zeroizing<Vec<u8>>>,
    options: OperationOptions,
}

pub(super) async fn secrets(run: &Run, login_file: Option<&Path>, command: Secrets) -> miette::Result<Exit> {
    let asked = match command {
        Secrets::List => return Box::pin(list(run, login_file)).await,
        Secrets::Remove { name, user, options } => {
            Asked { name, users: user.into_iter().collect(), value: None, options }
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
            Asked { name, users: user.into_iter().collect(), value: Some(value), options }
        }
    };
    // Only the cloud knows the agents that Mesos has lost.
    let (changed, agents) = match Box::pin(client_of_login(run, login_file)).await? {
        Some(client) => (change_with_login(run, &client, &asked).await?, "connected agent"),
        None => (Box::pin(change_as_operator(run, &asked)).await?, "agent"),
    };
    let Some(changed) = changed else { return Ok(run.unconfirmed()) };
    print_change(run, asked, &changed, agents)?;
    Ok(Exit::Done)
}

/// Returns `None` if the user declines.
async fn change_as_operator(run: &Run, asked: &Asked) -> miette::Result<Option<ChangedSecret>> {
    let change = match &asked.value {
        Some(value) => SecretChange::Set(TaskSecret::new(asked.users.clone(), value)),
        None => SecretChange::Remove(asked.users.clone()),
    };
    let terminal = Terminal::open(run, asked.options).await?;
    let changed = change_secret(&terminal.operation("secrets"), &asked.name, &change).await?;
    Ok(changed.map(|changed| ChangedSecret { changed, silent_agents: Vec::new() }))
}

/// Returns `None` if the user declines. Only a removal has a question, as in `apps`.
async fn change_with_login(
    run: &Run,
    client: &Client,
    asked: &Asked,
) -> miette::Result<Option<ChangedSecret>> {
    let Asked { name, users, value, options } = asked;
    let listed = run.within(TIMEOUT, client.secrets()).await?;
    if let Some(user) = users.iter().find(|user| !listed.users.contains(user)) {
        let help = format!("write --user {}", listed.users.join(" or --user "));
        return Err(UserError::new(format!("the login's team has no user {user:?}"), help).into());
    }
    let secret = secret_of(name, users);
    let effect = if value.is_some() {
        format!("All agents get the secret {secret}. No task restarts.")
    } else if users.iter().any(|user| listed.sizes.contains_key(&format!("{user}/{name}"))) {
        format!("All agents lose the secret {secret}. No task restarts.")
    } else {
        let help = "`mesostack secrets list` shows its secrets";
        return Err(UserError::new(format!("the team has no secret {secret}"), help).into());
    };
    if run.is_dry_run {
        run.print_event("secrets", &json!({ "changes": true }), || effect)?;
        return Ok(None);
    }
    if value.is_none() && !options.confirmation.confirm(run, &format!("{effect}\nContinue?")).await? {
        return Ok(None);
    }
    let changing = client.change_secret(name, users, value.as_ref().map(|bytes| bytes.as_slice()));
    run.within(TIMEOUT, changing).await.map(Some)
}

fn print_change(run: &Run, asked: Asked, changed: &ChangedSecret, agents: &str) -> miette::Result<()> {
    let Asked { name, users, value, .. } = asked;
    let ChangedSecret { changed, silent_agents } = changed;
    if !silent_agents.is_empty() {
        run.warn(format!(
            "no answer from {}: an agent gets the change as soon as it answers",
            silent_agents.join(", ")
        ));
    }
    let every = if silent_agents.is_empty() { "every" } else { "every other" };
    let removed = format!("the cluster has no secret {} any more", secret_of(&name, &users));
    let users = if value.is_some() { users } else { BTreeSet::new() };
    let listed =
        Listed { name: name.to_string(), users, bytes: value.as_ref().map_or(0, |bytes| bytes.len()) };
    let mut result = listed.json();
    result["changed"] = (*changed).into();
    run.print_result(&result, || match value {
        Some(_) => format!("{every} {agents} has {}", listed.paths().join(" and ")),
        None => removed,
    })
}

async fn list(run: &Run, login_file: Option<&Path>) -> miette::Result<Exit> {
    let mut secrets = Vec::new();
    if let Some(client) = client_of_login(run, login_file).await? {
        for (key, bytes) in run.within(TIMEOUT, client.secrets()).await?.sizes {
            let (user, name) = key.split_once('/').unwrap_or_default();
            secrets.push(Listed { name: name.to_owned(), users: [user.to_owned()].into(), bytes });
        }
    } else {
        for (name, secret) in credentials::read_task_secrets(run).await?.iter() {
            secrets.push(Listed {
                name: name.to_string(),
                users: secret.users.clone(),
                bytes: secret.size(),
            });
        }
    }
    let row = |one: &Listed| [one.name.clone(), one.bytes.to_string(), one.paths().join(" ")];
    run.print_answer(&Vec::from_iter(secrets.iter().map(Listed::json)), || {
        if secrets.is_empty() {
            "there are no secrets; `mesostack secrets set` makes one".to_owned()
        } else {
            table(["NAME", "BYTES", "FILES ON THE AGENTS"], &Vec::from_iter(secrets.iter().map(row)))
        }
    })?;
    Ok(Exit::Done)
}

/// Reads the bytes of a file or of standard input. A terminal does not show the value.
fn read_value(from: Option<PathBuf>) -> miette::Result<Zeroizing<Vec<u8>>> {
    let limit = TaskSecret::MAX_SIZE;
    let name = from.as_ref().map_or("standard input".to_owned(), |path| path.display().to_string());
    let refusal = |problem: &str| {
        let help = format!("give a value of 1 to {limit} bytes, on standard input or with --from FILE");
        UserError::new(format!("{name} {problem}"), help)
    };
    let terminal = console::Term::stderr();
    let read = match from {
        Some(path) if !is_standard_input(&path) => read_bytes(&path, limit as u64),
        _ if io::stdin().is_terminal() => {
            let line = terminal.write_str("value: ").and_then(|()| terminal.read_secure_line());
            line.and_then(|line| read_stream(Zeroizing::new(line).as_bytes(), limit as u64))
        }
        _ => read_stream(io::stdin(), limit as u64),
    };
    let value = match read {
        Err(error) if error.kind() == io::ErrorKind::FileTooLarge => {
            return Err(refusal("is too large").into());
        }
        read => Zeroizing::new(read.context(format!("could not read {name}"))?),
    };
    // `echo` prints a line end for an empty variable.
    if value.trim_ascii().is_empty() {
        return Err(refusal("is empty").into());
    }
    // The other tools also encrypt files that applications decrypt themselves.
    let of_repositories = [EncryptionTool::Sops, EncryptionTool::AnsibleVault, EncryptionTool::GitCrypt];
    if let Some(tool) = EncryptionTool::of_file(&value).filter(|tool| of_repositories.contains(tool)) {
        let help = tool.advice_for_value();
        return Err(UserError::new(format!("{name} is still encrypted with {tool}"), help).into());
    }
    Ok(value)
}
