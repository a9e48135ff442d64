//! The keys that the command line names for the encryption of a backup.

use std::path::Path;

use mesostack_apps::backup::{self, Backup, Keys, Recipient};
use mesostack_config::{expand_path, read_text};
use mesostack_operations::restore::{LONGEST, read_backup_with};
use secrecy::{ExposeSecret, SecretString};

use super::private_key;
use crate::cli::{
    run::Run,
    terminal::report::{ErrorContext, UserError},
};

/// Reads the values of `--recipient`: public keys, or files with a key in each line. No error quotes a value, which may be a private key.
pub(crate) fn recipients(values: &[String]) -> miette::Result<Vec<Recipient>> {
    let mut recipients = Vec::new();
    for (number, value) in (1..).zip(values) {
        let file = Some(expand_path(value)).filter(|path| path.is_file());
        let text = file
            .as_ref()
            .map_or(Ok(value.clone()), |path| read_text(path))
            .context(format!("could not read recipient {number}"))?;
        let lines = text.lines().map(|line| Vec::from_iter(line.split_whitespace()));
        let keys = lines.filter(|words| words.first().is_some_and(|first| !first.starts_with('#')));
        let keys = keys.map(|words| {
            Recipient::new(if file.is_some() { value } else { words[words.len() - 1] }, &words.join(" "))
        });
        recipients.extend(keys.collect::<Option<Vec<_>>>().filter(|keys| !keys.is_empty()).ok_or_else(
            || {
                let message = format!(
                    "recipient {number} is neither a usable public key, nor a file that has only such keys"
                );
                UserError::new(message, format!("backups can be encrypted to {}", Recipient::KINDS))
            },
        )?);
    }
    Ok(recipients)
}

/// Loads the private key in the file `identity`, or else the operator's SSH key.
pub(crate) async fn load(run: &Run, identity: Option<&Path>) -> miette::Result<Keys> {
    let loaded = match identity {
        Some(path) => {
            let text = SecretString::from(read_text(path).context("could not read the file of --identity")?);
            if text.expose_secret().contains("AGE-SECRET-KEY-") {
                return Ok(Keys::parse(&text));
            }
            private_key::load_file(run, path).await?
        }
        None if run.lacks_default_file() => None,
        None => {
            private_key::load_file(run, &run.read_file()?.spec.access.private_key).await.map_err(|error| {
                error.wrap_err(
                    "your SSH key cannot decrypt the backup; --identity names the file of another key",
                )
            })?
        }
    };
    Ok(loaded.and_then(|key| key.private_openssh()).map(|text| Keys::parse(&text)).unwrap_or_default())
}

/// Reads a backup, and returns it with the keys that were loaded. The operator's key is loaded only if the whole backup is encrypted.
pub(crate) async fn open(
    run: &Run,
    file: &Path,
    identity: Option<&Path>,
) -> miette::Result<(Backup, Option<Keys>)> {
    if identity.is_none() {
        match run.within(LONGEST, read_backup_with(file, Keys::default())).await {
            Err(error) if matches!(error.downcast_ref(), Some(backup::Error::WrongKey { .. })) => {}
            read => return Ok((read?, None)),
        }
    }
    let keys = load(run, identity).await?;
    Ok((run.within(LONGEST, read_backup_with(file, keys.clone())).await?, Some(keys)))
}

#[cfg(test)]
mod tests {
    use remote::Identity;

    use super::*;

    #[test]
    fn a_file_of_recipients_can_come_from_windows() {
        let (file, key) = (tempfile::NamedTempFile::new().unwrap(), Identity::generate().public_openssh());
        let text = format!("\u{feff}# the team\r\n{key}\tada\r\n\r\n  {key}\r\n");
        for bytes in [text.encode_utf16().flat_map(u16::to_le_bytes).collect(), text.into_bytes()] {
            std::fs::write(&file, bytes).unwrap();
            assert_eq!(recipients(&[file.path().display().to_string(), key.clone()]).unwrap().len(), 3);
        }
    }

    #[test]
    fn a_value_that_is_no_public_key_is_refused_and_not_shown() {
        let private = Identity::generate().private_openssh().unwrap();
        for value in [private.expose_secret(), "", "missing.pub", "ssh-ed25519 AAAA"] {
            let said = recipients(&[value.to_owned()]).unwrap_err().to_string();
            assert_eq!(
                said,
                "recipient 1 is neither a usable public key, nor a file that has only such keys"
            );
        }
    }
}
