//! The keys to which a backup is encrypted.

use std::path::Path;

use mesostack_backup::Recipient;
use mesostack_cluster::{Desired, Observed, OpenChoice, OperatorList};
use mesostack_config::Risk;
use mesostack_messages::events::Event;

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

/// The operators' keys, divided by whether a backup is encrypted to them.
#[derive(Debug, Default)]
pub(crate) struct OperatorKeys {
    pub(crate) recipients: Vec<Recipient>,
    /// A warning for each key that is left out.
    pub(crate) warnings: Vec<String>,
}

impl OperatorKeys {
    pub(crate) fn of(desired: &Desired, observed: &Observed) -> Self {
        let operators = &desired.spec().access.operators;
        let recorded = &observed.record().operators;
        let mut found = Self::default();
        for operator in operators {
            let key = operator.key().map(ToString::to_string);
            found.add(&operator.name, recipient(&operator.name, key.as_deref(), recorded));
        }
        // A file is encrypted because this key can decrypt, so the key counts even if mesostack.toml is outdated.
        if let Some(own) = desired.key()
            && (recorded.is_empty() || desired.spec().access.operator_with(&own.public).is_none())
        {
            let name = "access.private_key";
            found.add(name, recipient(name, Some(&own.public), recorded));
        }
        for name in recorded.names_without(&OperatorList::of(operators)) {
            // The loop above has named the operators whose key files cannot be read.
            let is_unreadable =
                operators.iter().any(|operator| operator.name == name && operator.key().is_none());
            if !is_unreadable {
                found.add(&name.escape_debug().to_string(), Err(UnusedKey::NotInFile));
            }
        }
        found
    }

    fn add(&mut self, name: &str, key: Result<Recipient, UnusedKey>) {
        match key {
            Ok(recipient) => self.recipients.push(recipient),
            Err(why) => self.warnings.push(format!("the backup is not encrypted to a key of {name}: {why}")),
        }
    }
}

/// Returns true if the SSH key of this run cannot decrypt a backup. A run without a key creates one that can.
pub fn own_cannot_decrypt(desired: &Desired) -> bool {
    desired.key().is_some_and(|key| key.is_only_in_agent || Recipient::new("", &key.public).is_none())
}

/// Returns the recipients of a whole file with ZooKeeper's data, besides the keys that a command names.
///
/// There are none if the key of this run cannot decrypt. The other operators' keys may be in agents too, and nobody could then
/// read the file.
pub fn default_recipients(desired: &Desired, observed: &Observed) -> Vec<Recipient> {
    if own_cannot_decrypt(desired) { Vec::new() } else { OperatorKeys::of(desired, observed).recipients }
}

/// Warns of a file that is not encrypted as a whole, unless mesostack.toml accepts that.
pub(crate) fn warn_of_plain_file(operation: &Operation<'_>, file: &Path) {
    if !operation.desired.spec().accepts(Risk::UnencryptedBackups) {
        let help = OpenChoice::NoKeyForBackups.help();
        let message = format!(
            "{} is not encrypted, since the SSH key of this run could not decrypt it: {help}",
            file.display()
        );
        operation.listener.on_event(Event::Warning { message });
    }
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
