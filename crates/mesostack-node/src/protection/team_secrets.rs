//! The changes that teams have made to the secrets of their users. The nodes' service `team-secrets` keeps them.

use std::collections::BTreeMap;

use secrecy::{ExposeSecret, SecretString};
use serde_json::{Value, json};

use super::{SecretName, TaskSecret, TaskSecrets};

/// Values that count in place of the operators' secrets with the same user and name. A removed secret has no value.
#[derive(Clone, Debug, Default)]
pub struct TeamSecrets(BTreeMap<(String, SecretName), Option<TaskSecret>>);

impl TeamSecrets {
    /// Reads the values in Base64 by `USER/NAME`. Returns `None` if a key is wrong.
    pub(crate) fn of(values: BTreeMap<String, Option<String>>) -> Option<Self> {
        let entries = values.into_iter().map(|(key, base64)| {
            let (user, name) = key.split_once('/')?;
            let secret =
                base64.map(|text| TaskSecret { users: [user.to_owned()].into(), base64: text.into() });
            Some(((user.to_owned(), SecretName::of_secret(name).ok()?), secret))
        });
        entries.collect::<Option<_>>().map(Self)
    }

    /// Returns the request that gives the service these values.
    pub(crate) fn request(&self) -> SecretString {
        let text = |secret: &Option<TaskSecret>| json!(secret.as_ref().map(|one| one.base64.expose_secret()));
        let changes = self.paths().into_iter().zip(self.0.values().map(text));
        json!({ "changes": Value::from_iter(changes) }).to_string().into()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Lists the secrets, as in `shop/password`.
    pub fn paths(&self) -> Vec<String> {
        self.0.keys().map(|(user, name)| format!("{user}/{name}")).collect()
    }

    /// Sets or removes one user's secret.
    pub fn insert(&mut self, user: &str, name: &SecretName, value: Option<&TaskSecret>) {
        let of_user = value.map(|secret| TaskSecret { users: [user.to_owned()].into(), ..secret.clone() });
        self.0.insert((user.to_owned(), name.clone()), of_user);
    }

    /// Takes the values of later changes.
    pub fn extend(&mut self, later: Self) {
        self.0.extend(later.0);
    }

    /// Returns the secrets that tasks have, if the operators have set `secrets`.
    #[must_use]
    pub fn over(&self, secrets: &TaskSecrets) -> TaskSecrets {
        let mut all = secrets.clone();
        for ((user, name), value) in &self.0 {
            match value {
                Some(secret) => all.put(name, secret, 0),
                None => all.remove(name, &[user.clone()].into(), 0),
            }
        }
        all
    }

    /// Returns the `secrets` in whose place none of these values counts.
    #[must_use]
    pub fn beside(&self, secrets: &TaskSecrets) -> TaskSecrets {
        Self(self.0.keys().map(|key| (key.clone(), None)).collect()).over(secrets)
    }

    /// Returns the changes with which these values hide none of the `wanted` secrets.
    #[must_use]
    pub fn changes_to(&self, wanted: &TaskSecrets) -> Self {
        let mut changes = Self::default();
        for ((user, name), value) in &self.0 {
            let next = wanted.of_user(name, user);
            let is_same = match (value, next) {
                (Some(value), Some(next)) => value.has_value_of(next),
                (value, next) => value.is_none() && next.is_none(),
            };
            if !is_same {
                changes.insert(user, name, next);
            }
        }
        changes
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection, option, prelude::*};

    use super::*;

    type Values = BTreeMap<(String, String), Option<u8>>;

    fn values() -> impl Strategy<Value = Values> {
        collection::btree_map(("[xy]", "[ab]"), option::of(0..3_u8), 0..5)
    }

    fn secrets_of(values: &Values) -> TeamSecrets {
        let mut secrets = TeamSecrets::default();
        for ((user, name), value) in values {
            let secret = value.map(|byte| TaskSecret::new([].into(), &[byte]));
            secrets.insert(user, &name.parse().unwrap(), secret.as_ref());
        }
        secrets
    }

    proptest! {
        #[test]
        fn an_operators_change_counts_and_keeps_the_other_changes_of_teams(
            of_operators in values(), of_teams in values(), change in values(),
        ) {
            let stored = secrets_of(&of_operators).over(&TaskSecrets::default());
            let mut teams = secrets_of(&of_teams);
            let wanted = secrets_of(&change).over(&teams.over(&stored));
            teams.extend(teams.changes_to(&wanted));
            let reached = teams.over(&secrets_of(&change).over(&stored));
            prop_assert!(reached.set_since(&wanted).is_empty() && wanted.set_since(&reached).is_empty());
        }

        #[test]
        fn a_request_has_each_value(of_teams in values()) {
            let request = secrets_of(&of_teams).request();
            let changes = serde_json::from_str::<Value>(request.expose_secret()).unwrap()["changes"].take();
            let read = TeamSecrets::of(serde_json::from_value(changes).unwrap()).unwrap();
            prop_assert_eq!(read.paths().len(), of_teams.len());
            prop_assert!(read.changes_to(&secrets_of(&of_teams).over(&TaskSecrets::default())).is_empty());
        }
    }
}
