//! Plans with extra agents: these are created first, take tasks while others leave, and are removed at the end.

use miette::Result;

use super::{Operation, change::Consent, check_obstacles};
use crate::{
    cluster::{Applied, Desired, Observed, Plan, RequestedChanges, plan_keeping_marathon},
    config::NodeName,
    timeline::Estimate,
};

impl Operation<'_> {
    /// Carries out a plan, with the extra agents that it names. Returns the result of the plan's own steps.
    ///
    /// # Errors
    /// See [`Operation::apply`]. The next apply removes an extra agent that is left.
    pub async fn apply_with_extra_agents(
        &self,
        observed: Observed,
        plan: &Plan,
        estimate: Option<Estimate>,
    ) -> Result<Applied> {
        let extra_agents = &plan.service.extra_agents;
        if extra_agents.is_empty() {
            return self.apply(observed, plan, estimate).await;
        }
        let with_extra = self.desired.with_extra_agents(extra_agents);
        let only = Some(
            extra_agents.iter().map(|agent| NodeName { role: agent.role, number: agent.number }).collect(),
        );
        let first = RequestedChanges {
            only,
            remove: self.desired.changes.remove.clone(),
            ..RequestedChanges::default()
        };
        self.apply_again(with_extra.clone().with_changes(first), plan).await?;
        let applied = self.apply_again(with_extra, plan).await?;
        let delete_data_disks = self.desired.changes.delete_data_disks;
        let last = RequestedChanges { delete_data_disks, ..RequestedChanges::default() };
        self.apply_again(self.desired.clone().with_changes(last), plan).await?;
        Ok(applied)
    }

    /// Plans for the cluster as it is now, and carries that out. The user has agreed to the effects of `confirmed`.
    async fn apply_again(&self, desired: Desired, confirmed: &Plan) -> Result<Applied> {
        let operation = Operation { desired, ..self.clone() };
        let (mut observed, consent) = (operation.observe().await?, Consent::to(confirmed));
        let plan = plan_keeping_marathon(&operation.desired, &mut observed);
        check_obstacles(&plan.obstacles, &self.source)?;
        consent.check(&observed, &plan)?;
        let plan = Plan { volume_loss: consent.volume_loss, ..plan };
        operation.apply(observed, &plan, None).await
    }
}
