//! Secrets of applications. They are part of the masters' secrets, and each agent has them as files.

use std::collections::{BTreeMap, BTreeSet};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};

use super::LoginName;

/// Name of a secret, and of its files. [`SecretName::of_secret`] accepts more names than logins can have.
pub type SecretName = LoginName;

/// A text that is no name of a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a secret's name has up to 64 of A-Z, a-z, 0-9, `.`, `_` and `-`, with at most 30 letters and digits in a row. It does not begin \
     with `.` or `-`"
)]
pub struct InvalidSecretName;

impl SecretName {
    /// Reads the name of a secret, such as `DATABASE_URL` or `tls.key`.
    ///
    /// # Errors
    /// The text is no plain name of a file, or has a word that `audit` would take for a password.
    pub fn of_secret(text: &str) -> Result<Self, InvalidSecretName> {
        let is_word =
            |word: &str| word.len() <= 30 && word.chars().all(|letter| letter.is_ascii_alphanumeric());
        let is_name = (1..=64).contains(&text.len())
            && !text.starts_with(['.', '-'])
            && text.split(['.', '_', '-']).all(is_word);
        is_name.then(|| Self(text.to_owned())).ok_or(InvalidSecretName)
    }
}

fn read_by_name<'a, D: Deserializer<'a>>(source: D) -> Result<BTreeMap<SecretName, TaskSecret>, D::Error> {
    let all = BTreeMap::<String, TaskSecret>::deserialize(source)?.into_iter();
    all.map(|(name, secret)| Ok((SecretName::of_secret(&name).map_err(D::Error::custom)?, secret))).collect()
}

/// The secrets of applications.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct TaskSecrets {
    /// Number of the last change. Agents are set up again when the protection's tag has another number.
    pub changes: u32,
    /// A removed secret stays without users and without a value, so that agents delete its files.
    /// Agents keep the files of unknown names, which are the last copies if new masters have reached no agent.
    #[serde(deserialize_with = "read_by_name")]
    pub by_name: BTreeMap<SecretName, TaskSecret>,
}

/// A value, and the users whose tasks can read the value.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct TaskSecret {
    pub users: BTreeSet<String>,
    #[serde(with = "super::secret_text")]
    pub(crate) base64: SecretString,
}

impl TaskSecret {
    /// Largest number of bytes of a value.
    pub const MAX_SIZE: usize = 64 << 10;

    pub fn new(users: BTreeSet<String>, value: &[u8]) -> Self {
        Self { users, base64: BASE64_STANDARD.encode(value).into() }
    }

    /// Returns the number of bytes of the value.
    pub fn size(&self) -> usize {
        self.base64.expose_secret().trim_end_matches('=').len() * 3 / 4
    }
}

impl TaskSecrets {
    /// Largest number of secrets, and of the bytes of all values. Each set-up of a node sends all values.
    pub const MAX_COUNT: usize = 200;
    pub const MAX_TOTAL_SIZE: usize = 1 << 20;

    /// Lists the secrets by name.
    pub fn iter(&self) -> impl Iterator<Item = (&SecretName, &TaskSecret)> {
        self.by_name.iter().filter(|(_, secret)| !secret.users.is_empty())
    }

    /// Replaces a secret. A change gets a number above `recorded`, since new masters begin with 0 after the loss of all masters.
    pub fn put(&mut self, name: &SecretName, secret: &TaskSecret, recorded: u32) {
        let old = self.by_name.get(name).cloned().unwrap_or_default();
        if old.users != secret.users || old.base64.expose_secret() != secret.base64.expose_secret() {
            self.by_name.insert(name.clone(), secret.clone());
            self.changes = self.changes.max(recorded) + 1;
        }
    }

    pub fn is_too_large(&self) -> bool {
        let total = self.iter().map(|(_, secret)| secret.size()).sum::<usize>();
        self.iter().count() > Self::MAX_COUNT || total > Self::MAX_TOTAL_SIZE
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn secret(value: &[u8]) -> TaskSecret {
        TaskSecret::new(["shop".to_owned()].into(), value)
    }

    #[test]
    fn only_a_change_gets_a_new_number_which_is_above_the_recorded_one() {
        let mut all = TaskSecrets::default();
        let name = "db".parse().unwrap();
        let mut put = |secret: TaskSecret, recorded| {
            all.put(&name, &secret, recorded);
            (all.changes, all.iter().count())
        };
        assert_eq!(put(TaskSecret::default(), 0), (0, 0));
        assert_eq!(
            [put(secret(b"a"), 7), put(secret(b"a"), 7), put(secret(b"b"), 7)],
            [(8, 1), (8, 1), (9, 1)]
        );
        assert_eq!([put(TaskSecret::default(), 9), put(TaskSecret::default(), 10)], [(10, 0); 2]);
    }

    #[test]
    fn the_number_and_the_total_size_are_limited() {
        let is_too_large = |count, size| {
            let mut all = TaskSecrets::default();
            (0..count).for_each(|at| all.put(&format!("s{at}").parse().unwrap(), &secret(&vec![0; size]), 0));
            all.is_too_large()
        };
        assert_eq!([is_too_large(200, 1), is_too_large(201, 1)], [false, true]);
        assert_eq!([16, 17].map(|count| is_too_large(count, TaskSecret::MAX_SIZE)), [false, true]);
    }

    proptest! {
        #[test]
        fn the_size_is_that_of_the_value(value: Vec<u8>) {
            prop_assert_eq!(secret(&value).size(), value.len());
        }
    }
}
