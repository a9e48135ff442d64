//! The quotas of roles.

use std::collections::BTreeMap;

use hyper::StatusCode;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::Instant;

use super::{Master, Reply, leader_reply};
use crate::{Amounts, Error};

/// The quota of a top-level role. The default is that of a role without a quota.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quota {
    /// Resources that Mesos keeps free for the role.
    pub guarantee: Amounts,
    /// The most resources that the role gets.
    pub limit: Amounts,
    /// The role's reservations, and the unreserved resources of its tasks.
    pub consumed: Amounts,
}

impl Default for Quota {
    fn default() -> Self {
        Self { guarantee: Amounts::default(), limit: Amounts::UNLIMITED, consumed: Amounts::default() }
    }
}

/// The quotas by role.
pub type RoleQuotas = BTreeMap<String, Quota>;

impl Master {
    /// Returns the quotas by role. Roles without a quota are left out.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn quotas(&self, deadline: Instant) -> Result<Reply<RoleQuotas>, Error> {
        leader_reply(self.daemon.get("/roles", deadline).await?, |answer| {
            if answer.status == StatusCode::NOT_FOUND {
                return Ok(BTreeMap::new());
            }
            let mut roles = answer.json::<RolesReply>()?.roles;
            roles.retain(|role| !role.quota.limit.is_empty() || role.quota.guarantee != Amounts::default());
            Ok(roles.into_iter().map(|role| (role.name, role.quota.into())).collect())
        })
    }
}

#[derive(Deserialize)]
struct RolesReply {
    roles: Vec<RoleReply>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct RoleReply {
    name: String,
    quota: QuotaReply,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct QuotaReply {
    guarantee: Amounts,
    limit: BTreeMap<String, Value>,
    consumed: Amounts,
}

impl From<QuotaReply> for Quota {
    fn from(QuotaReply { guarantee, limit, consumed }: QuotaReply) -> Self {
        let limit_of =
            |name| Amounts::of(name, limit.get(name).and_then(Value::as_f64).unwrap_or(f64::INFINITY));
        Self { guarantee, limit: Amounts::NAMES.into_iter().map(limit_of).sum(), consumed }
    }
}
