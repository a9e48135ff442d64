//! The file with the login of a store. An error continues a sentence about the file.

use remote::{Identity, KeyError};
use secrecy::{ExposeSecret, SecretString};

use super::{Store, address::PRIVATE_KEY};

pub(super) const HELP: &str = "name a file with the lines aws_access_key_id = … and aws_secret_access_key = … for S3, or a private SSH key for SFTP";

/// Adds the keys of a file like `~/.aws/credentials`, or of the shell's variables for S3.
pub(super) fn add_access_keys(text: &SecretString, store: &mut Store) -> Result<(), String> {
    for line in text.expose_secret().lines() {
        let Some((name, value)) = line.trim().trim_start_matches("export ").split_once('=') else { continue };
        let variable = match name.trim().to_ascii_lowercase().as_str() {
            "aws_access_key_id" => "AWS_ACCESS_KEY_ID",
            "aws_secret_access_key" => "AWS_SECRET_ACCESS_KEY",
            "region" | "aws_region" | "aws_default_region" => "AWS_DEFAULT_REGION",
            "aws_session_token" => {
                return Err("has temporary keys, which would expire; use those of a user".to_owned());
            }
            _ => continue,
        };
        let value = value.trim().trim_matches(['"', '\'']);
        if store.environment.insert(variable, value.to_owned()).is_some_and(|earlier| earlier != value) {
            return Err(
                "has several profiles; copy the one for the repository into a file of its own".to_owned()
            );
        }
    }
    for variable in ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"] {
        if store.environment.get(variable).is_none_or(String::is_empty) {
            return Err(format!("lacks the line {} = …", variable.to_ascii_lowercase()));
        }
    }
    Ok(())
}

pub(super) fn add_private_key(text: &SecretString, store: &mut Store) -> Result<(), String> {
    let key = match Identity::from_openssh_or_pem(text) {
        Err(KeyError::Encrypted { .. }) => {
            return Err("has a passphrase, which no node can type; `ssh-keygen -N '' -f FILE` makes a key without one".to_owned());
        }
        parsed => parsed.ok().and_then(|identity| identity.private_openssh()),
    };
    let key = key.ok_or("is no private SSH key")?;
    store.files.insert(PRIVATE_KEY, key.expose_secret().to_owned());
    Ok(())
}
