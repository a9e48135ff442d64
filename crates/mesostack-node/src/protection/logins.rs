//! Named logins for people, monitoring and frameworks. They are part of the masters' secrets, and `rotate` leaves them as they are.

use std::{collections::BTreeMap, fmt, str::FromStr};

use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};

use super::{DifferingSecrets, secrets::password};

/// Largest length of a name. `audit` takes every word of 32 letters in the masters' secrets for a password.
const MAX_NAME_LENGTH: usize = 30;

/// Name of a login. It is safe in the configurations of HAProxy and Mesos, and is none of the cluster's own names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(try_from = "String")]
pub struct LoginName(pub(super) String);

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

/// The group of applications that a login for deployments is limited to, such as `/shop`. The group `/` has all applications.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(try_from = "String")]
pub struct LoginGroup(String);

/// A text that is no id of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a group is written like /shop or /team/shop. Its names have a-z, 0-9, `.` and `-`, and are not tasks, versions or restart"
)]
pub struct InvalidLoginGroup;

impl Default for LoginGroup {
    fn default() -> Self {
        Self("/".to_owned())
    }
}

impl FromStr for LoginGroup {
    type Err = InvalidLoginGroup;

    /// Takes an id with or without its outer slashes. An empty text is refused, since an unset variable must not allow everything.
    fn from_str(text: &str) -> Result<Self, InvalidLoginGroup> {
        let names = text.strip_prefix('/').unwrap_or(text);
        let names = names.strip_suffix('/').unwrap_or(names);
        let is_name = |name: &str| {
            name.starts_with(|letter: char| letter.is_ascii_alphanumeric())
                && name.chars().all(|letter| matches!(letter, 'a'..='z' | '0'..='9' | '.' | '-'))
                && !["tasks", "versions", "restart"].contains(&name)
        };
        (text == "/" || text.len() <= 255 && names.split('/').all(is_name))
            .then(|| Self(format!("/{names}")))
            .ok_or(InvalidLoginGroup)
    }
}

impl TryFrom<String> for LoginGroup {
    type Error = InvalidLoginGroup;

    fn try_from(text: String) -> Result<Self, InvalidLoginGroup> {
        text.parse()
    }
}

impl fmt::Display for LoginGroup {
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
    /// Requests for the applications and pods of a group, and for their output.
    Deploy,
}

impl LoginKind {
    /// The kinds that have no group.
    pub const ALL: [Self; 3] = [Self::Full, Self::ReadOnly, Self::Framework];

    /// Lists every kind.
    pub(crate) fn each() -> impl Iterator<Item = Self> {
        Self::ALL.into_iter().chain([Self::Deploy])
    }
}

impl fmt::Display for LoginKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Full => "full",
            Self::ReadOnly => "read-only",
            Self::Framework => "framework",
            Self::Deploy => "deploy",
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
    /// The group of each login for deployments.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    groups: BTreeMap<LoginName, LoginGroup>,
}

impl Logins {
    /// Returns no logins, with the numbers of changes that the tags have. A later change then gets a number that no node knows.
    pub(crate) fn lost_after(changes: LoginChanges) -> Self {
        Self { changes, ..Self::default() }
    }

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

    /// Returns the group of each login for deployments.
    pub fn groups(&self) -> &BTreeMap<LoginName, LoginGroup> {
        &self.groups
    }

    /// Adds a login with a new password. Does nothing if the name has a login. The group limits only a login for deployments.
    pub fn add(&mut self, name: &LoginName, kind: LoginKind, group: &LoginGroup) {
        if self.get(name).is_none() {
            self.by_name.insert(name.clone(), Login { kind, password: password() });
            if kind == LoginKind::Deploy {
                self.groups.insert(name.clone(), group.clone());
            }
            self.count_change(kind);
        }
    }

    /// Gives each login a new password. This counts as a change even without logins, so that these secrets are the newest ones.
    pub(super) fn renew(&mut self) {
        for login in self.by_name.values_mut() {
            login.password = password();
        }
        let has_frameworks = self.of_kind(LoginKind::Framework).next().is_some();
        self.count_change(if has_frameworks { LoginKind::Framework } else { LoginKind::Full });
    }

    /// Takes the `saved` logins that are missing, and with [`DifferingSecrets::Replace`] those that differ. Returns their names.
    pub(super) fn restore<'a>(&mut self, saved: &'a Self, differing: DifferingSecrets) -> Vec<&'a LoginName> {
        let mut restored = Vec::new();
        for (name, login) in saved.iter() {
            let differs = |own: &Login| own.password.expose_secret() != login.password.expose_secret();
            if self.get(name).is_none_or(|own| differing == DifferingSecrets::Replace && differs(own)) {
                self.remove(name);
                self.by_name.insert(name.clone(), login.clone());
                self.groups.extend(saved.groups.get(name).map(|group| (name.clone(), group.clone())));
                self.count_change(login.kind);
                restored.push(name);
            }
        }
        restored
    }

    pub fn remove(&mut self, name: &LoginName) {
        self.groups.remove(name);
        if let Some(removed) = self.by_name.remove(name) {
            self.count_change(removed.kind);
        }
    }

    pub(super) fn count_change(&mut self, kind: LoginKind) {
        self.changes.all += 1;
        self.changes.frameworks += u32::from(kind == LoginKind::Framework);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_is_a_plain_id_and_only_a_slash_means_all_applications() {
        for (text, id) in [("/", "/"), ("shop", "/shop"), ("/team-1/shop.v2/", "/team-1/shop.v2")] {
            assert_eq!(text.parse::<LoginGroup>().unwrap().to_string(), id);
        }
        for text in [
            "",
            "//",
            " ",
            "/Shop",
            "/a//b",
            "/a/..",
            "/a/.",
            "/a_b",
            "/a/*",
            "/a/tasks",
            "/a\n",
            "C:/Git/shop",
        ] {
            assert_eq!(text.parse::<LoginGroup>(), Err(InvalidLoginGroup), "{text}");
        }
    }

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
