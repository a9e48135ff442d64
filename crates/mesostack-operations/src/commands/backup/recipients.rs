//! The keys to which a backup is encrypted.

use mesostack_backup::Recipient;
use mesostack_cluster::{Observed, OperatorList};
use mesostack_messages::UserError;
use miette::Result;

use super::{BackupRequest, warn};
use crate::operation::Operation;

/// The reason why a backup is not encrypted to an operator's key.
#[derive(Clone, Copy, Debug, thiserror::Error)]
enum UnusedKey {
    #[error("the file of that key cannot be read; `mesostack validate` says why")]
    Unreadable,
    #[error("the cluster does not admit that key; get the team's present mesostack.toml")]
    NotAdmitted,
    #[error("only {} can decrypt; --recipient names another key", Recipient::KINDS)]
    CannotDecrypt,
    #[error(
        "the cluster has that operator, and the file lacks the key; get the team's present mesostack.toml"
    )]
    NotInFile,
}

/// Lists the operators whose keys can decrypt, and the recipients of the request.
pub(super) fn recipients(
    operation: &Operation<'_>,
    observed: &Observed,
    request: BackupRequest<'_>,
) -> Result<Vec<Recipient>> {
    let operators = &operation.desired.spec().access.operators;
    let recorded = &observed.record().operators;
    let warn_of = |name: &str, why: UnusedKey| {
        warn(operation, format!("the backup is not encrypted to a key of {name}: {why}"));
    };

    let mut recipients = Vec::new();
    let mut add = |name: &str, key: Option<&str>| match recipient(name, key, recorded) {
        Ok(recipient) => recipients.push(recipient),
        Err(why) => warn_of(name, why),
    };
    for operator in operators {
        add(&operator.name, operator.key().map(ToString::to_string).as_deref());
    }
    if recorded.is_empty()
        && let Some(shared_key) = operation.desired.key()
    {
        add("access.private_key", Some(&shared_key.public));
    }

    for name in recorded.names_without(&OperatorList::of(operators)) {
        // The loop above has named the operators whose key files cannot be read.
        let is_unreadable =
            operators.iter().any(|operator| operator.name == name && operator.key().is_none());
        if !is_unreadable {
            warn_of(&name.escape_debug().to_string(), UnusedKey::NotInFile);
        }
    }

    recipients.extend_from_slice(request.recipients);
    if recipients.is_empty() && request.encrypts_all {
        let message = "no backup was written, since no operator has a key that could decrypt it";
        return Err(UserError::new(message, "name a public key with --recipient").into());
    }
    Ok(recipients)
}

/// Makes a recipient of a key that mesostack.toml names. `recorded` has the operators that the cluster admits.
fn recipient(name: &str, key: Option<&str>, recorded: &OperatorList) -> Result<Recipient, UnusedKey> {
    let key = key.ok_or(UnusedKey::Unreadable)?;
    // An outdated file must not give the secrets to a removed operator.
    if !recorded.is_empty() && !recorded.has_key(key) {
        return Err(UnusedKey::NotAdmitted);
    }
    Recipient::new(name, key).ok_or(UnusedKey::CannotDecrypt)
}
