//! Accounts and their users.

use std::collections::BTreeMap;

use jiff::Timestamp;
use secrecy::SecretString;
use serde::{Deserialize, Deserializer, Serialize};
use uuid::Uuid;

use super::{Model, entity, secret};
use crate::driver::NetworkDomain;

/// Account, which owns resources.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Account {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) name: String,
    /// True for a root admin, who has access to everything. Others have access to their own resources.
    pub(crate) root_admin: bool,
    /// True for a domain admin, who has access to everything in the account's domain and below it.
    #[serde(default)]
    pub(crate) domain_admin: bool,
    /// Domain of the account; `None` is ROOT.
    #[serde(default)]
    pub(crate) domain: Option<Uuid>,
    #[serde(default, rename = "standing")]
    pub(crate) state: AccountState,
    /// True while the account is being removed. It can then neither act nor get new resources.
    #[serde(default, rename = "leaving")]
    pub(crate) being_removed: bool,
    /// Project whose resources this account owns. Nobody can log in to such an account.
    #[serde(default)]
    pub(crate) project: Option<Uuid>,
    #[serde(default, deserialize_with = "NetworkDomain::optional_from_records")]
    pub(crate) network_domain: Option<NetworkDomain>,
    #[serde(default)]
    pub(crate) api_key_access: ApiKeyAccess,
    pub(crate) created: Timestamp,
    /// Limits set by `updateResourceLimit`, by the number of the resource type.
    pub(crate) limits: BTreeMap<u8, i64>,
    // Older records have accounts with a single user.
    #[serde(alias = "user", deserialize_with = "one_or_several")]
    pub(crate) users: Vec<User>,
}

/// User of an account.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct User {
    pub(crate) id: Uuid,
    pub(crate) name: String,
    pub(crate) first_name: String,
    pub(crate) last_name: String,
    pub(crate) email: String,
    #[serde(default)]
    pub(crate) timezone: Option<String>,
    #[serde(default, rename = "standing")]
    pub(crate) state: AccountState,
    /// Time of creation; `None` means that it was created with the account.
    #[serde(default)]
    pub(crate) created: Option<Timestamp>,
    pub(crate) api_key: Option<String>,
    #[serde(default)]
    pub(crate) api_key_access: ApiKeyAccess,
    #[serde(with = "secret")]
    pub(crate) secret_key: SecretString,
    #[serde(with = "secret")]
    pub(crate) password: SecretString,
}

/// Permission of an account or a user to call with API keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(crate) enum ApiKeyAccess {
    #[default]
    Inherit,
    Enabled,
    Disabled,
}

impl User {
    /// Returns true if the user may call with API keys. The user's own permission comes before the account's.
    pub(crate) fn may_use_keys(&self, account: &Account) -> bool {
        match self.api_key_access {
            ApiKeyAccess::Inherit => account.api_key_access != ApiKeyAccess::Disabled,
            own => own == ApiKeyAccess::Enabled,
        }
    }
}

/// State of an account or a user.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum AccountState {
    #[default]
    Enabled,
    Disabled,
    Locked,
}

impl AccountState {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Enabled => "enabled",
            Self::Disabled => "disabled",
            Self::Locked => "locked",
        }
    }
}

fn one_or_several<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<User>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Users {
        Several(Vec<User>),
        One(Box<User>),
    }
    Ok(match Users::deserialize(deserializer)? {
        Users::Several(users) => users,
        Users::One(user) => vec![*user],
    })
}

entity!(Account, "account");

impl Account {
    /// Returns CloudStack's account type: 0 user, 1 root admin, 2 domain admin, 5 project.
    pub(crate) fn kind(&self) -> i64 {
        match (self.root_admin, self.domain_admin, self.project) {
            (_, _, Some(_)) => 5,
            (true, ..) => 1,
            (_, true, _) => 2,
            _ => 0,
        }
    }

    /// Returns the first user, who represents the account in answers.
    pub(crate) fn first_user(&self) -> Option<&User> {
        self.users.first()
    }
}

impl Model {
    /// Returns all users with their accounts.
    pub(crate) fn users(&self) -> impl Iterator<Item = (&Account, &User)> {
        self.accounts.iter().flat_map(|account| account.users.iter().map(move |user| (account, user)))
    }

    /// Returns a user and its account.
    pub(crate) fn user(&self, id: Uuid) -> Option<(&Account, &User)> {
        self.users().find(|(_, user)| user.id == id)
    }

    /// Returns a user for editing.
    pub(crate) fn edit_user(&mut self, id: Uuid) -> Option<&mut User> {
        let account = self.user(id)?.0.id;
        self.accounts.edit(account)?.users.iter_mut().find(|user| user.id == id)
    }

    /// Returns true if an account is being removed or does not exist.
    pub(crate) fn is_being_removed(&self, account: Uuid) -> bool {
        self.accounts.get(account).is_none_or(|account| account.being_removed)
    }

    /// Finds an account of a domain by name. Case is ignored, as in the real server's database.
    pub(crate) fn account_in(&self, domain: Option<Uuid>, name: &str) -> Option<&Account> {
        self.accounts
            .iter()
            .find(|account| account.domain == domain && account.name.eq_ignore_ascii_case(name))
    }
}
