//! Limits of accounts, projects and domains.

use super::user::Account;
use crate::command::command;
use crate::id::Id;
use crate::lenient::reply_struct;

reply_struct! {
    /// A limit of an account.
    ResourceLimit {
        /// Number of the resource type: 0 virtual machines, 1 public addresses, 2 volumes, 3 snapshots, 4 templates,
        /// 6 networks, 8 processors, 9 memory in MiB, 10 primary storage in GiB, 11 secondary storage in GiB.
        "resourcetype" resource_type: u32,
        /// Name of the resource type, such as `user_vm`, `public_ip`, `cpu`, `memory`; absent on older servers.
        "resourcetypename" resource_type_name: Option<String>,
        /// The limit; -1 means unlimited.
        "max" max: i64,
        /// Name of the account.
        "account" account: Option<String>,
    }
}

command! {
    /// Lists the limits of the caller's account.
    ListResourceLimits("listResourceLimits") lists ResourceLimit;
    optional {
        /// Only the limit of this resource type.
        resource_type: u32,
        /// Name of another account; needs `domain_id`.
        account: String,
        /// Id of a domain.
        domain_id: Id,
    }
}

/// An account, a project or a domain, with its limits and the use of them.
#[derive(Clone, Debug, Default, PartialEq, serde::Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct LimitOwner {
    /// The name, the domain and most limits. All three kinds of owners report them as an account does.
    #[serde(flatten)]
    pub account: Account,
    /// Limit of secondary storage in GiB: a number or `Unlimited`.
    #[serde(rename = "secondarystoragelimit", deserialize_with = "crate::lenient::field")]
    pub secondary_storage_limit: String,
    /// Used secondary storage in GiB: a number with a fraction.
    #[serde(rename = "secondarystoragetotal", deserialize_with = "crate::lenient::field")]
    pub secondary_storage_total: String,
    /// Limit of snapshots: a number or `Unlimited`.
    #[serde(rename = "snapshotlimit", deserialize_with = "crate::lenient::field")]
    pub snapshot_limit: String,
    /// Number of snapshots.
    #[serde(rename = "snapshottotal", deserialize_with = "crate::lenient::field")]
    pub snapshot_total: u64,
    /// Id of a domain's parent.
    #[serde(rename = "parentdomainid", deserialize_with = "crate::lenient::field")]
    pub parent_domain_id: Id,
    /// Name of a domain's parent.
    #[serde(rename = "parentdomainname", deserialize_with = "crate::lenient::field")]
    pub parent_domain: String,
}

impl LimitOwner {
    /// Returns the limit of snapshots and their number; none without a limit.
    #[must_use]
    pub fn snapshots(&self) -> Option<(u64, u64)> {
        Some((self.snapshot_limit.trim().parse().ok()?, self.snapshot_total))
    }

    /// Returns the limit of secondary storage and the use of it in GiB, rounded up; none without a limit.
    #[must_use]
    pub fn secondary_storage_gib(&self) -> Option<(u64, u64)> {
        let used = self.secondary_storage_total.trim().parse::<f64>().ok()?.ceil();
        // The cloud's count can be negative, as the other counts can.
        let used = if used.is_sign_negative() { 0.0 } else { used };
        Some((self.secondary_storage_limit.trim().parse().ok()?, format!("{used:.0}").parse().ok()?))
    }
}

command! {
    /// Lists the caller's account with its limits.
    ListLimitsOfAccount("listAccounts") lists LimitOwner;
}

command! {
    /// Lists a project with its limits.
    ListLimitsOfProject("listProjects") lists LimitOwner;
    required {
        /// Id of the project.
        id: Id,
    }
}

command! {
    /// Lists a domain with its limits. By default, only administrators of the domain may do so.
    ListLimitsOfDomain("listDomains") lists LimitOwner;
    required {
        /// Id of the domain.
        id: Id,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// CloudStack 4.22 has counted -1 volumes after restores of disks and a destruction. It lowers each count without a lower bound.
    #[test]
    fn a_negative_use_counts_as_no_use() {
        let resources = [
            "vm",
            "ip",
            "network",
            "template",
            "volume",
            "cpu",
            "memory",
            "primarystorage",
            "secondarystorage",
            "snapshot",
        ];
        let owner = |total: &Value| {
            let mut reply = json!({});
            for resource in resources {
                reply[format!("{resource}limit")] = json!("20");
                reply[format!("{resource}total")] = total.clone();
            }
            serde_json::from_value::<LimitOwner>(reply).unwrap()
        };
        for total in [json!(-1), json!("-1"), json!(-2048)] {
            let negative = owner(&total);
            assert_eq!(negative.account, owner(&json!(0)).account, "{total}");
            assert_eq!(negative.snapshots(), Some((20, 0)), "{total}");
            assert_eq!(negative.secondary_storage_gib(), Some((20, 0)), "{total}");
        }
        let fraction = LimitOwner { secondary_storage_total: "-0.5".to_owned(), ..owner(&json!(0)) };
        assert_eq!(fraction.secondary_storage_gib(), Some((20, 0)));
    }
}
