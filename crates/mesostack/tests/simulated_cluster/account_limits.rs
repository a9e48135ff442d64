//! Limits that the administrator gives to the account of a test's cluster.

use cloudstack::Effect;

use crate::test_cluster::TestCluster;

/// A limit of the account, with CloudStack's number.
#[derive(Clone, Copy)]
pub(crate) enum Limit {
    Machines = 0,
    Volumes = 2,
    Snapshots = 3,
}

impl TestCluster {
    pub(crate) async fn set_account_limit(&self, limit: Limit, most: i64) {
        let accounts = self.client().raw("listAccounts", Effect::Read, &[]).await.expect("a list");
        let domain = accounts["account"][0]["domainid"].as_str().expect("a domain");
        let kind = (limit as u8).to_string();
        let most = most.to_string();
        let parameters =
            [("account", "mesostack"), ("domainid", domain), ("resourcetype", &kind), ("max", &most)];
        let admin = self.client_for_account("admin");
        admin.raw("updateResourceLimit", Effect::Write, &parameters).await.expect("a limit");
    }
}
