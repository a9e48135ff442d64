//! The private keys that decrypt a backup: the file of `--identity`, or else the operator's SSH keys.

use std::path::{Path, PathBuf};

use mesostack_backup::{Backup, BackupFile, Keys, Recipient};
use mesostack_config::{decode_unencrypted, expand_path};
use mesostack_operations::commands::restore::LONGEST;
use remote::{Identity, KeyError};
use secrecy::{ExposeSecret, SecretString};
use user_files::read_bytes;
use zeroize::Zeroizing;

use super::{backup_path, private_key};
use crate::cli::{
    run::Run,
    terminal::report::{ErrorContext, Interrupted, UserError},
    usage::environment,
};

/// The default of `access.private_key`, and those of OpenSSH's default keys that can decrypt.
const DEFAULT_FILES: [&str; 3] = ["~/.ssh/mesostack", "~/.ssh/id_ed25519", "~/.ssh/id_rsa"];
/// The largest file with keys, in bytes.
const MAX_SIZE: u64 = 4 << 20;
const IDENTITY_HELP: &str = "name the file of a recipient's private key with --identity; a key in ssh-agent cannot decrypt. Nothing was changed";
const PASSPHRASE_HELP: &str = "name the key's file in a command on a terminal, and type the passphrase. Or copy the key, run `ssh-keygen -p -N '' -f COPY`, and add `--identity COPY`. A key in ssh-agent cannot decrypt";

/// A backup that was read and checked.
pub(crate) struct Opened {
    pub(crate) backup: Backup,
    /// The keys that were loaded to read the backup, if any were.
    pub(crate) keys: Option<Keys>,
}

/// Reads a backup, and returns it with the keys that were loaded. The operator's key is loaded only if the whole backup is encrypted.
pub(crate) async fn open(run: &Run, path: &Path, identity: Option<&Path>) -> miette::Result<Opened> {
    let file = backup_path::read(run, path).await?;
    let keys = match identity {
        Some(identity) => Some(load_file(run, identity).await?),
        None if needs_other_keys(run, &file, &Keys::default()).await? => Some(find(run, Some(&file)).await?),
        None => None,
    };
    let used = keys.clone().unwrap_or_default();
    let backup = in_thread(run, move || Backup::of(&file, &used)).await??;
    Ok(Opened { backup, keys })
}

/// Loads the private key in the file `identity`, or else the operator's SSH key.
pub(crate) async fn load(run: &Run, identity: Option<&Path>) -> miette::Result<Keys> {
    match identity {
        Some(path) => load_file(run, path).await,
        None => find(run, None).await,
    }
}

/// Loads the key of an encrypted file. The SSH key in use comes first, so that its passphrase is not asked for again.
pub(crate) async fn load_for(
    run: &Run,
    path: &Path,
    identity: Option<&Path>,
    in_use: Option<&Identity>,
) -> miette::Result<Keys> {
    if let Some(identity) = identity {
        return load_file(run, identity).await;
    }
    let file = backup_path::read(run, path).await?;
    let own = in_use.and_then(Identity::private_openssh).map(|text| Keys::parse(&text)).unwrap_or_default();
    if needs_other_keys(run, &file, &own).await? { find(run, Some(&file)).await } else { Ok(own) }
}

async fn in_thread<T: Send + 'static>(
    run: &Run,
    read: impl FnOnce() -> T + Send + 'static,
) -> miette::Result<T> {
    run.within(LONGEST, async {
        tokio::task::spawn_blocking(read).await.context("the backup could not be read")
    })
    .await
}

async fn needs_other_keys(run: &Run, file: &BackupFile, keys: &Keys) -> miette::Result<bool> {
    let file = file.clone();
    let keys = keys.clone();
    in_thread(run, move || file.needs_other_keys(&keys)).await
}

/// Lists the files that may have the operator's key, in the order in which they are tried.
fn candidates(run: &Run) -> miette::Result<Vec<PathBuf>> {
    if let Some(named) = environment::path(environment::SSH_KEY)? {
        return Ok(vec![named]);
    }
    let mut files = Vec::new();
    if !run.lacks_default_file() {
        files.push(run.read_file()?.spec.access.private_key);
    }
    for file in DEFAULT_FILES.map(expand_path) {
        if file.exists() && !files.contains(&file) {
            files.push(file);
        }
    }
    Ok(files)
}

/// Loads the operator's first usable key. With a `backup`, the key has to decrypt it. An error has the fault of each file.
async fn find(run: &Run, backup: Option<&BackupFile>) -> miette::Result<Keys> {
    let mut faults = Vec::new();
    let mut special_help = None;
    for path in candidates(run)? {
        match load_file(run, &path).await {
            Ok(keys) => match backup {
                Some(backup) if needs_other_keys(run, backup, &keys).await? => {
                    faults.push(format!("it is encrypted to other keys than {}", path.display()));
                }
                _ => return Ok(keys),
            },
            Err(error) if error.is::<Interrupted>() => return Err(error),
            Err(error) => {
                let help = error.help().map(|help| help.to_string());
                special_help = special_help.or(help.filter(|help| help != IDENTITY_HELP));
                faults.push(error.chain().take(2).map(ToString::to_string).collect::<Vec<_>>().join(": "))
            }
        }
    }
    if faults.is_empty() {
        let variable = environment::SSH_KEY.name;
        faults.push(format!("{variable} is not set, and none of {} exists", DEFAULT_FILES.join(", ")));
    }
    Err(UserError::new(
        format!("no key on this computer decrypts the backup: {}", faults.join("; ")),
        special_help.as_deref().unwrap_or(IDENTITY_HELP),
    )
    .into())
}

fn unusable(path: &Path, cause: &str, help: &str) -> miette::Report {
    UserError::new(format!("the key in {} cannot be used: {cause}", path.display()), help).into()
}

/// Loads a file or a pipe with keys of age, or with an SSH key. Fails unless it has a key that can decrypt.
async fn load_file(run: &Run, path: &Path) -> miette::Result<Keys> {
    let text = read_key_text(path)?;
    if text.expose_secret().to_ascii_uppercase().contains("AGE-SECRET-KEY") {
        return age_keys(run, path, &text);
    }
    if text.expose_secret().contains("AGE-PLUGIN-") {
        let help = "decrypt with `age -d -i KEY -o NEW FILE`, or name the key of another recipient";
        return Err(unusable(path, "it needs a plugin of age", help));
    }
    if text.expose_secret().split_whitespace().any(|word| Recipient::new("", word).is_some()) {
        return Err(unusable(path, "the file has only a public key of age", IDENTITY_HELP));
    }
    let identity = if path.is_file() {
        private_key::load_file(run, path).await?
    } else {
        Identity::from_openssh_or_pem(&text).map(Some)
    };
    let identity = identity.map_err(|error| unusable_ssh_key(path, &error))?;
    let keys = identity.and_then(|key| key.private_openssh()).map(|text| Keys::parse(&text));
    keys.filter(|keys| !keys.is_empty()).ok_or_else(|| wrong_type(path))
}

/// Describes the fault of an SSH key. The advice of [`KeyError`] is for logins: neither ssh-agent nor a new key decrypts a backup.
fn unusable_ssh_key(path: &Path, error: &KeyError) -> miette::Report {
    let has_wrong_type = || {
        path.is_file() && Identity::public_key_of(path).is_some_and(|key| Recipient::new("", &key).is_none())
    };
    match error {
        KeyError::Dsa { .. } | KeyError::SecurityKey { .. } => wrong_type(path),
        KeyError::Encrypted { .. } if has_wrong_type() => wrong_type(path),
        KeyError::Encrypted { .. } => {
            unusable(path, "it has a passphrase, and none was typed", PASSPHRASE_HELP)
        }
        other => unusable(path, &other.to_string(), IDENTITY_HELP),
    }
}

fn wrong_type(path: &Path) -> miette::Report {
    unusable(path, &format!("only {} can decrypt", Recipient::KINDS), IDENTITY_HELP)
}

fn read_key_text(path: &Path) -> miette::Result<SecretString> {
    let unreadable = |error: std::io::Error| unusable(path, &error.to_string(), IDENTITY_HELP);
    let bytes =
        Zeroizing::new(read_bytes(backup_path::or_standard_input(path), MAX_SIZE).map_err(unreadable)?);
    let start = bytes.trim_ascii_start();
    if start.is_empty() {
        return Err(unusable(path, "the file is empty", IDENTITY_HELP));
    }
    if start.starts_with(b"age-encryption.org/") || start.starts_with(b"-----BEGIN AGE ENCRYPTED") {
        return Err(unusable(
            path,
            "the file is itself encrypted with age",
            "write `--identity <(age -d KEY)`",
        ));
    }
    Ok(decode_unencrypted(&bytes).map_err(unreadable)?.into())
}

/// Parses keys of `age-keygen`. A damaged key beside intact keys causes only a warning.
fn age_keys(run: &Run, path: &Path, text: &SecretString) -> miette::Result<Keys> {
    let keys = Keys::parse(text);
    let damage = Keys::damaged_line(text).map(|line| {
        format!("line {line} has a key of age in which a character is missing, added or changed")
    });
    if keys.is_empty() {
        let cause = damage.as_deref().unwrap_or("its key of age is incomplete");
        return Err(unusable(path, cause, "copy the whole key again, as one line"));
    }
    if let Some(damage) = damage {
        run.warn(format!("{}: {damage}, so only its other keys are tried", path.display()));
    }
    Ok(keys)
}
