//! Named logins for people, monitoring and frameworks. They are part of the masters' secrets, and `rotate` leaves them as they are.

use std::{collections::BTreeMap, fmt, str::FromStr};

use secrecy::SecretString;
use serde::{Deserialize, Serialize};

use super::secrets::password;

/// Largest length of a name. `audit` takes every word of 32 letters in the masters' secrets for a password.
const MAX_NAME_LENGTH: usize = 30;

/// Name of a login. It is safe in the configurations of HAProxy and Mesos, and is none of the cluster's own names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(try_from = "String")]
pub struct LoginName(String);

/// A text that is no name of a login.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidLoginName {
    #[error("a name begins with a letter, and has up to {MAX_NAME_LENGTH} of a-z, 0-9, `.`, `_` and `-`")]
    Characters,
    #[error("the cluster has this name for itself; choose another")]
    Reserved,
}

impl TryFrom<String> for LoginName {
    type Error = InvalidLoginName;

    fn try_from(text: String) -> Result<Self, InvalidLoginName> {
        let is_allowed = |letter| matches!(letter, 'a'..='z' | '0'..='9' | '.' | '_' | '-');
        let begins_well = text.starts_with(|letter: char| letter.is_ascii_lowercase());
        if !begins_well || text.len() > MAX_NAME_LENGTH || !text.chars().all(is_allowed) {
            return Err(InvalidLoginName::Characters);
        }
        match (text.as_str(), text.trim_end_matches(|letter: char| letter.is_ascii_digit())) {
            ("mesos" | "marathon", _) | (_, "agent-" | "operator-") => Err(InvalidLoginName::Reserved),
            _ => Ok(Self(text)),
        }
    }
}

impl FromStr for LoginName {
    type Err = InvalidLoginName;

    fn from_str(text: &str) -> Result<Self, InvalidLoginName> {
        text.to_owned().try_into()
    }
}

impl fmt::Display for LoginName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The rights of a login.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum LoginKind {
    /// The rights of the gateway's own user.
    Full,
    /// Requests for metrics and for the state of Mesos and Marathon.
    ReadOnly,
    /// Requests to the scheduler API. The name is the framework's principal.
    Framework,
}

impl LoginKind {
    pub const ALL: [Self; 3] = [Self::Full, Self::ReadOnly, Self::Framework];
}

impl fmt::Display for LoginKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Full => "full",
            Self::ReadOnly => "read-only",
            Self::Framework => "framework",
        })
    }
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Login {
    pub kind: LoginKind,
    #[serde(with = "super::secret_text")]
    pub password: SecretString,
}

/// Numbers of changes to the logins. They stand for the logins in tags and digests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub struct LoginChanges {
    /// All changes. Each restarts the gateways.
    pub all: u32,
    /// Changes to the logins of frameworks. Each restarts the Mesos masters too.
    pub frameworks: u32,
}

/// The logins of a cluster.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Logins {
    changes: LoginChanges,
    by_name: BTreeMap<LoginName, Login>,
}

impl Logins {
    pub fn changes(&self) -> LoginChanges {
        self.changes
    }

    pub fn get(&self, name: &LoginName) -> Option<&Login> {
        self.by_name.get(name)
    }

    /// Lists the logins by name.
    pub fn iter(&self) -> impl Iterator<Item = (&LoginName, &Login)> {
        self.by_name.iter()
    }

    pub(crate) fn of_kind(&self, kind: LoginKind) -> impl Iterator<Item = (&LoginName, &SecretString)> {
        self.iter().filter(move |(_, login)| login.kind == kind).map(|(name, login)| (name, &login.password))
    }

    /// Adds a login with a new password. Does nothing if the name has a login.
    pub fn add(&mut self, name: &LoginName, kind: LoginKind) {
        if self.get(name).is_none() {
            self.by_name.insert(name.clone(), Login { kind, password: password() });
            self.count_change(kind);
        }
    }

    pub fn remove(&mut self, name: &LoginName) {
        if let Some(removed) = self.by_name.remove(name) {
            self.count_change(removed.kind);
        }
    }

    fn count_change(&mut self, kind: LoginKind) {
        self.changes.all += 1;
        self.changes.frameworks += u32::from(kind == LoginKind::Framework);
    }

    /// Returns true if the cluster has never had a login.
    pub(super) fn is_unused(&self) -> bool {
        self.changes.all == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_one_word_and_none_of_the_clusters_own() {
        for name in ["prometheus", "ci.deploy_2", "agent-smith", "marathon2"] {
            assert!(name.parse::<LoginName>().is_ok(), "{name}");
        }
        for name in ["", "Ann", "1a", "a b", "a\nb", "a:b", "a\"", "a#", "${a}", &"a".repeat(31)] {
            assert_eq!(name.parse::<LoginName>(), Err(InvalidLoginName::Characters), "{name}");
        }
        for name in ["mesos", "marathon", "agent-2", "operator-17"] {
            assert_eq!(name.parse::<LoginName>(), Err(InvalidLoginName::Reserved), "{name}");
        }
    }
}
