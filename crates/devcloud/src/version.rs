//! CloudStack versions that a zone can answer as, and the differences between them.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A CloudStack version that a zone can answer as.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum CloudStackVersion {
    /// CloudStack 4.18. 4.19 has the same differences, but lists snapshots as 4.20 does.
    #[serde(rename = "4.18")]
    V4_18,
    /// CloudStack 4.20. 4.21 has the same differences.
    #[serde(rename = "4.20")]
    V4_20,
    /// CloudStack 4.22, the default.
    #[default]
    #[serde(rename = "4.22")]
    V4_22,
}

/// Differences of a version. Code reads these fields and never compares versions.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Differences {
    /// Version as users write it.
    name: &'static str,
    /// Release in `listCapabilities`, hosts, routers and XML replies.
    pub(crate) release: &'static str,
    /// Text of a failed `destroyVirtualMachine` job if the caller may not expunge.
    pub(crate) expunge_refused: &'static str,
    /// True if a call that creates a rule locks the rule's public address.
    pub(crate) locks_addresses: bool,
    /// True if `listNetworks` filters by `name` instead of ignoring it.
    pub(crate) finds_networks_by_name: bool,
    /// True if the setting `vm.distinct.hostname.scope` exists.
    pub(crate) host_name_scopes: bool,
    /// True if a restore takes `rootdisksize`, and makes a disk at least as large as its template.
    pub(crate) restore_resizes: bool,
    /// True if a port forwarding rule takes a `cidrlist`. Releases before 4.19.2 and 4.20.1 refuse the parameter.
    pub(crate) forwards_have_sources: bool,
    /// True if `updateLoadBalancerRule` takes a `cidrlist` instead of ignoring it.
    pub(crate) updates_balancer_sources: bool,
    /// True if the stock offering for tiers lets a public address have several purposes.
    pub(crate) tiers_conserve: bool,
    /// True if `listSnapshotPolicies` needs neither a policy's id nor a volume's.
    pub(crate) lists_policies_by_owner: bool,
    /// True if `listSnapshots` knows the stores of a snapshot, and takes `showunique` and `locationtype`. CloudStack 4.19 does.
    pub(crate) lists_snapshot_stores: bool,
}

impl CloudStackVersion {
    /// All versions, the oldest first.
    pub const ALL: [Self; 3] = [Self::V4_18, Self::V4_20, Self::V4_22];

    /// Returns true for the default version.
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the version's differences.
    pub(crate) const fn differences(self) -> &'static Differences {
        match self {
            Self::V4_18 => &Differences {
                name: "4.18",
                release: "4.18.2.0",
                expunge_refused: "Parameter expunge can be passed by Admin only. Or when the \
                                  allow.user.expunge.recover.vm key is set.",
                locks_addresses: false,
                finds_networks_by_name: false,
                host_name_scopes: false,
                restore_resizes: false,
                forwards_have_sources: false,
                updates_balancer_sources: false,
                tiers_conserve: false,
                lists_policies_by_owner: false,
                lists_snapshot_stores: false,
            },
            Self::V4_20 => &Differences {
                name: "4.20",
                release: "4.20.0.0",
                expunge_refused: "Account does not have permission for expunging.",
                locks_addresses: true,
                finds_networks_by_name: false,
                host_name_scopes: false,
                restore_resizes: true,
                forwards_have_sources: false,
                updates_balancer_sources: false,
                tiers_conserve: false,
                lists_policies_by_owner: false,
                lists_snapshot_stores: true,
            },
            Self::V4_22 => &Differences {
                name: "4.22",
                release: "4.22.0.0",
                expunge_refused: "Account does not have permission for expunging.",
                locks_addresses: true,
                finds_networks_by_name: true,
                host_name_scopes: true,
                restore_resizes: true,
                forwards_have_sources: true,
                updates_balancer_sources: true,
                tiers_conserve: true,
                lists_policies_by_owner: true,
                lists_snapshot_stores: true,
            },
        }
    }
}

impl fmt::Display for CloudStackVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.differences().name)
    }
}

/// Text that is not a supported version.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a zone can't answer as CloudStack {0:?}: choose 4.18, 4.20 or 4.22")]
pub struct UnknownCloudStackVersion(String);

impl FromStr for CloudStackVersion {
    type Err = UnknownCloudStackVersion;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let known = Self::ALL.into_iter().find(|version| version.differences().name == text.trim());
        known.ok_or_else(|| UnknownCloudStackVersion(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_version_parses_from_its_own_text() {
        for version in CloudStackVersion::ALL {
            let text = version.to_string();
            assert_eq!(text.parse(), Ok(version));
            assert_eq!(serde_json::to_string(&version).expect("JSON"), format!("{text:?}"));
            assert!(version.differences().release.starts_with(&text));
        }
    }

    #[test]
    fn an_unknown_version_is_refused_with_a_list_of_known_ones() {
        let error = "4.19".parse::<CloudStackVersion>().expect_err("refused").to_string();
        for version in CloudStackVersion::ALL {
            assert!(error.contains(&version.to_string()), "{error}");
        }
    }
}
