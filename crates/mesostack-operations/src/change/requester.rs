//! The connections and the answers that an operation provides while its plan is completed.

use std::{sync::Arc, time::Duration};

use cloudstack::Client;
use futures::future::select_ok;
use mesostack_cluster::{
    Desired, Observed, Plan, SavedPlan,
    inspection::{Draft, Requester, SecretCounts},
    planner::LocalConditions,
    save_plan,
};
use mesostack_config::lengthened;
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::nodes::Nodes;
use miette::Result;
use tokio::time::Instant;

use crate::{
    OBSERVE_TIMEOUT, check_obstacles, inventory::Inventory, kept_secrets, local_conditions,
    operation::Operation,
};

/// Time limit for the login that tries the key in use.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(8);

impl Requester for Operation<'_> {
    fn client(&self) -> &Client {
        &self.client
    }

    fn local_conditions(&self) -> LocalConditions {
        local_conditions(&self.client, &self.desired)
    }

    fn connections(&self, observed: &Observed) -> Option<Arc<dyn Nodes>> {
        self.any_nodes(observed).ok()
    }

    fn wait_for<T>(&self, work: impl Future<Output = Result<T>>) -> impl Future<Output = Result<T>> {
        self.cancellable(OBSERVE_TIMEOUT, work)
    }

    /// Logs in only if the cluster has operators. A refused key is then known before the operators or the machines change.
    async fn try_key(&self, nodes: &dyn Nodes, draft: &Draft<'_>) {
        let masters = Inventory { desired: draft.desired, observed: draft.observed }.masters_in_service();
        let deadline = Instant::now() + lengthened(LOGIN_TIMEOUT);
        if !masters.is_empty() && !draft.desired.spec().access.operators.is_empty() {
            select_ok(masters.iter().map(|at| nodes.wait_until_reachable(at, deadline))).await.ok();
        }
    }

    async fn count_secrets(&self, observed: &Observed) -> SecretCounts {
        if !kept_secrets::has_had_any(observed.protection()) {
            return SecretCounts::NeverHadAny;
        }
        let answers = Box::pin(kept_secrets::read(self, observed)).await.unwrap_or_default();
        let Some(secrets) = answers.newest else { return SecretCounts::Unknown };
        let all = Box::pin(self.with_team_secrets(secrets, observed)).await;
        all.map_or(SecretCounts::Unknown, |all| SecretCounts::Known(all.totals()))
    }

    fn save(&self, draft: &Draft<'_>) -> Result<SavedPlan> {
        self.saved_plan(draft.plan(), draft.desired, draft.observed)
    }

    fn check_saved(&self, saved: &SavedPlan, draft: &Draft<'_>) -> Result<()> {
        check_obstacles(&draft.plan().obstacles(), &self.source)?;
        saved.check_current(&self.save(draft)?)?;
        if draft.plan().removes_key_in_use(draft.desired, draft.observed) {
            let help = "let an operator who stays apply the plan, or run `mesostack apply` without a saved plan, which asks first";
            return Err(UserError::new("after this plan, the nodes would refuse your SSH key", help).into());
        }
        Ok(())
    }
}

impl Operation<'_> {
    pub(crate) fn saved_plan(
        &self,
        plan: &Plan,
        desired: &Desired,
        observed: &Observed,
    ) -> Result<SavedPlan> {
        let mut cloud = self.client.endpoint().clone();
        // An address from the environment or a profile can contain secrets.
        let _ = cloud.set_username("");
        let _ = cloud.set_password(None);
        cloud.set_query(None);
        save_plan(plan, desired, observed, cloud.as_str()).context("could not save the plan")
    }
}
