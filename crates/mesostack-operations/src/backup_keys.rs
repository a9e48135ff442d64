//! The keys to which a backup is encrypted.

use mesostack_backup::{Keys, Recipient};
use mesostack_cluster::{Desired, Observed, OperatorList};
use mesostack_config::Risk;
use secrecy::SecretString;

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

/// The private key of a run, with which that run can read its own files again.
#[derive(Clone, Debug)]
pub struct OwnKey {
    pub(crate) recipient: Recipient,
    pub(crate) keys: Keys,
}

impl OwnKey {
    /// Parses a key in OpenSSH's formats. Returns `None` if its type or size cannot decrypt.
    pub fn new(public: &str, private: &SecretString) -> Option<Self> {
        let keys = Some(Keys::parse(private)).filter(|keys| !keys.is_empty())?;
        Some(Self { recipient: Recipient::new("the key of the run", public)?, keys })
    }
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
        if recorded.is_empty()
            && let Some(shared_key) = desired.key()
        {
            let name = "access.private_key";
            found.add(name, recipient(name, Some(&shared_key.public), recorded));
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

/// Returns true if the SSH key of this run is known to be unable to decrypt a backup.
pub(crate) fn own_cannot_decrypt(desired: &Desired) -> bool {
    desired.key().is_some_and(|key| key.is_only_in_agent || Recipient::new("", &key.public).is_none())
}

/// Returns true if each key of the file is known to be unable to decrypt a backup.
pub(crate) fn are_missing(desired: &Desired) -> bool {
    let access = &desired.spec().access;
    if access.operators.is_empty() {
        return own_cannot_decrypt(desired);
    }
    let only_in_agent = desired.key().filter(|key| key.is_only_in_agent);
    let cannot_decrypt = |key: String| {
        Recipient::new("", &key).is_none() || only_in_agent.is_some_and(|own| blob(&own.public) == blob(&key))
    };
    access
        .operators
        .iter()
        .all(|operator| operator.key().map(ToString::to_string).is_some_and(cannot_decrypt))
}

/// Returns a public key without its type and its comment.
fn blob(key: &str) -> Option<&str> {
    key.split_whitespace().nth(1)
}

/// Returns the recipients of a whole file with ZooKeeper's data, besides the keys that a command names.
///
/// There are none if the user has accepted plain files, or if nobody could read an encrypted file.
pub fn default_recipients(desired: &Desired, observed: &Observed) -> Vec<Recipient> {
    if desired.spec().accepts(Risk::UnencryptedBackups) || are_missing(desired) {
        return Vec::new();
    }
    OperatorKeys::of(desired, observed).recipients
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
