//! The description of a limit that a command would exceed.

use std::fmt;

use crate::state::{Allowance, Obstacle};

/// The holder of a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LimitHolder {
    /// The account, or the project in which the command runs.
    Account,
    /// A domain above the account or the project.
    Domain,
}

/// A limit that is below the use that a command would reach.
#[derive(Clone, Copy, Debug)]
pub struct Shortage<'a> {
    pub allowance: &'a Allowance,
    pub holder: LimitHolder,
    /// The resource in the message, such as `GiB of secondary storage`.
    pub noun: &'a str,
    /// CloudStack's name of the limit, such as `secondary_storage`.
    pub name: &'a str,
    pub limit: u64,
    pub used: u64,
    /// The highest use during the command.
    pub peak: u64,
}

impl Shortage<'_> {
    fn account_kind(&self) -> &'static str {
        if self.allowance.is_project { "project" } else { "account" }
    }

    pub(super) fn help(&self) -> String {
        let Self { name, peak, .. } = self;
        let owner = match self.holder {
            LimitHolder::Account => self.account_kind(),
            LimitHolder::Domain => "domain",
        };
        format!(
            "ask an administrator to raise the limit {name} to {peak}, or remove what the {owner} no \
                 longer needs"
        )
    }
}

impl fmt::Display for Shortage<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { noun, limit, used, peak, .. } = *self;
        let whose = if self.holder == LimitHolder::Domain { "a domain of " } else { "" };
        let kind = self.account_kind();
        let account = &self.allowance.account;
        let need = match peak.saturating_sub(used) {
            0 => "so a removed machine could not be created again".to_owned(),
            more => format!("{more} more needed"),
        };
        write!(f, "not enough {noun} for {whose}{kind} {account}: {limit} allowed, {used} in use, {need}")
    }
}

impl From<Shortage<'_>> for Obstacle {
    /// Creates an obstacle without a key.
    fn from(shortage: Shortage<'_>) -> Self {
        Self::new("", shortage.to_string()).with_help(shortage.help()).about_limit()
    }
}
