//! Secrets of applications. They are part of the masters' secrets, and each agent has them as files.

use std::collections::{BTreeMap, BTreeSet};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};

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

/// The secrets of applications. Each secret belongs to a user and a name.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(try_from = "Stored")]
pub struct TaskSecrets {
    /// Number of the last change. Agents are set up again when the protection's tag has another number.
    pub changes: u32,
    /// The values of each name. No user has two values of one name.
    ///
    /// The name of a removed secret stays without values, so that agents delete its files.
    /// Agents keep the files of unknown names, which are the last copies if new masters have reached no agent.
    by_name: BTreeMap<SecretName, Vec<TaskSecret>>,
}

/// The secrets as a master's file, an agent's copy or a backup has them.
#[derive(Deserialize)]
struct Stored {
    changes: u32,
    by_name: BTreeMap<String, StoredValues>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum StoredValues {
    List(Vec<TaskSecret>),
    /// The form up to version 6 of the masters' file. A removed secret has no users.
    One(TaskSecret),
}

impl TryFrom<Stored> for TaskSecrets {
    type Error = InvalidSecretName;

    fn try_from(stored: Stored) -> Result<Self, Self::Error> {
        let mut by_name = BTreeMap::new();
        for (name, values) in stored.by_name {
            let mut values = match values {
                StoredValues::List(values) => values,
                StoredValues::One(value) => vec![value],
            };
            values.retain(|value| !value.users.is_empty());
            by_name.insert(SecretName::of_secret(&name)?, values);
        }
        Ok(Self { changes: stored.changes, by_name })
    }
}

/// A value, and the users whose tasks can read the value.
#[derive(Clone, Debug, Deserialize, Serialize)]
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

    pub(super) fn has_value_of(&self, other: &Self) -> bool {
        self.base64.expose_secret() == other.base64.expose_secret()
    }

    /// Returns the number of bytes of the value.
    pub fn size(&self) -> usize {
        self.base64.expose_secret().trim_end_matches('=').len() * 3 / 4
    }
}

impl TaskSecrets {
    /// Largest number of secrets, and of the bytes of all values, for each team and for all other users together. Each set-up of a node sends all values.
    pub const MAX_COUNT: usize = 200;
    pub const MAX_TOTAL_SIZE: usize = 1 << 20;

    /// Lists the values by name.
    pub fn iter(&self) -> impl Iterator<Item = (&SecretName, &TaskSecret)> {
        self.by_name.iter().flat_map(|(name, values)| values.iter().map(move |value| (name, value)))
    }

    /// Returns the values of a name, or `None` if no secret has ever had that name.
    pub fn values_of(&self, name: &SecretName) -> Option<&[TaskSecret]> {
        self.by_name.get(name).map(Vec::as_slice)
    }

    /// Returns the value that a user has under a name.
    pub fn of_user(&self, name: &SecretName, user: &str) -> Option<&TaskSecret> {
        self.values_of(name)?.iter().find(|value| value.users.contains(user))
    }

    /// Lists the secrets that `earlier` lacks or has with another value, as in `shop/password`.
    pub fn set_since(&self, earlier: &Self) -> Vec<String> {
        let all =
            self.iter().flat_map(|(name, secret)| secret.users.iter().map(move |user| (name, secret, user)));
        let set = all.filter(|(name, secret, user)| {
            !earlier.of_user(name, user).is_some_and(|old| old.has_value_of(secret))
        });
        set.map(|(name, _, user)| format!("{user}/{name}")).collect()
    }

    /// Gives the secret's users its value. Other users keep their values of that name.
    ///
    /// A change gets a number above `recorded`, since new masters begin with 0 after the loss of all masters.
    pub fn put(&mut self, name: &SecretName, secret: &TaskSecret, recorded: u32) {
        let is_same = |old: &TaskSecret| old.has_value_of(secret);
        if secret.users.iter().all(|user| self.of_user(name, user).is_some_and(is_same)) {
            return;
        }
        self.take_from(name, &secret.users, recorded).push(secret.clone());
    }

    /// Removes the secret of each of these users. Other users keep their values of that name.
    pub fn remove(&mut self, name: &SecretName, users: &BTreeSet<String>, recorded: u32) {
        if users.iter().any(|user| self.of_user(name, user).is_some()) {
            self.take_from(name, users, recorded);
        }
    }

    /// Counts a change in which these users lose their values of a name. Returns the values of the other users.
    fn take_from(
        &mut self,
        name: &SecretName,
        users: &BTreeSet<String>,
        recorded: u32,
    ) -> &mut Vec<TaskSecret> {
        self.changes = self.changes.max(recorded) + 1;
        let values = self.by_name.entry(name.clone()).or_default();
        for value in values.iter_mut() {
            value.users.retain(|user| !users.contains(user));
        }
        values.retain(|value| !value.users.is_empty());
        values
    }

    /// Returns true if the values exceed a limit together, and by more than `before`. `times` says how often a value counts.
    pub fn has_grown_too_large(&self, before: &Self, times: impl Fn(&TaskSecret) -> usize) -> bool {
        let count = |all: &Self| all.iter().map(|(_, one)| times(one)).sum::<usize>();
        let size = |all: &Self| all.iter().map(|(_, one)| times(one) * one.size()).sum::<usize>();
        count(self) > Self::MAX_COUNT.max(count(before))
            || size(self) > Self::MAX_TOTAL_SIZE.max(size(before))
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection, option, prelude::*};
    use serde_json::json;

    use super::*;

    fn secret(value: &[u8]) -> TaskSecret {
        TaskSecret::new(["shop".to_owned()].into(), value)
    }

    #[test]
    fn only_a_change_gets_a_new_number_which_is_above_the_recorded_one() {
        let mut all = TaskSecrets::default();
        let name = "db".parse().unwrap();
        let mut change = |value: Option<&[u8]>, recorded| {
            match value {
                Some(value) => all.put(&name, &secret(value), recorded),
                None => all.remove(&name, &["shop".to_owned()].into(), recorded),
            }
            (all.changes, all.iter().count())
        };
        assert_eq!(change(None, 0), (0, 0));
        assert_eq!(
            [change(Some(b"a"), 7), change(Some(b"a"), 7), change(Some(b"b"), 7)],
            [(8, 1), (8, 1), (9, 1)]
        );
        assert_eq!([change(None, 9), change(None, 10)], [(10, 0); 2]);
    }

    #[test]
    fn the_form_with_one_value_for_each_name_is_read_whole() {
        let stored = json!({ "changes": 3, "by_name": {
            "DB_PASSWORD": { "users": ["db", "shop"], "base64": "YQ==" },
            "removed": { "users": [], "base64": "" },
        } });
        let newest = json!({ "changes": 3, "by_name": {
            "DB_PASSWORD": [{ "users": ["db", "shop"], "base64": "YQ==" }],
            "removed": [],
        } });
        for form in [stored, newest.clone()] {
            assert_eq!(json!(serde_json::from_value::<TaskSecrets>(form).unwrap()), newest);
        }
    }

    #[test]
    fn the_number_and_the_total_size_are_limited() {
        let is_too_large = |count, size| {
            let mut all = TaskSecrets::default();
            (0..count).for_each(|at| all.put(&format!("s{at}").parse().unwrap(), &secret(&vec![0; size]), 0));
            all.has_grown_too_large(&TaskSecrets::default(), |_| 1)
        };
        assert_eq!([is_too_large(200, 1), is_too_large(201, 1)], [false, true]);
        assert_eq!([16, 17].map(|count| is_too_large(count, TaskSecret::MAX_SIZE)), [false, true]);
    }

    proptest! {
        #[test]
        fn a_change_concerns_only_the_users_that_it_names(
            changes in collection::vec(("[ab]", collection::btree_set("[xyz]", 1..3), option::of(0..3_u8)), 0..20),
        ) {
            let mut all = TaskSecrets::default();
            let mut expected = BTreeMap::new();
            for (name, users, value) in changes {
                let name = SecretName::of_secret(&name).unwrap();
                match value {
                    Some(value) => all.put(&name, &TaskSecret::new(users.clone(), &[value]), 0),
                    None => all.remove(&name, &users, 0),
                }
                for user in users {
                    match value {
                        Some(value) => expected.insert((name.clone(), user), BASE64_STANDARD.encode([value])),
                        None => expected.remove(&(name.clone(), user)),
                    };
                }
            }
            let mut files = Vec::new();
            for (name, value) in all.iter() {
                let file = |user: &String| ((name.clone(), user.clone()), value.base64.expose_secret().to_owned());
                files.extend(value.users.iter().map(file));
            }
            files.sort();
            prop_assert_eq!(files, Vec::from_iter(expected));
        }

        #[test]
        fn the_size_is_that_of_the_value(value: Vec<u8>) {
            prop_assert_eq!(secret(&value).size(), value.len());
        }
    }
}
