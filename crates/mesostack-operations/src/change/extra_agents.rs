//! Changes with extra agents: these are created first, take tasks while others leave, and are removed at the end.

use mesostack_cluster::{Action, Applied, Desired, RequestedChanges, planner::plan_last_steps};
use mesostack_config::{Node, NodeName};
use miette::Result;

use super::{Confirmed, Planned};

/// Calls `reach` for the cluster with the extra agents, and then for the cluster without them. Returns the first result.
///
/// The next apply removes the extra agents that an error leaves.
pub(crate) async fn with_extra_agents<T, E>(
    desired: &Desired,
    extra_agents: &[Node],
    note: impl FnOnce(&str),
    reach: impl AsyncFn(&Desired) -> Result<T, E>,
) -> Result<T, E> {
    let reached = Box::pin(reach(&desired.with_extra_agents(extra_agents))).await?;
    note("removing the extra agents");
    let RequestedChanges { delete_data_disks, image, .. } = desired.changes().clone();
    let remaining_changes = RequestedChanges { delete_data_disks, image, ..RequestedChanges::default() };
    Box::pin(reach(&desired.clone().with_changes(remaining_changes))).await?;
    Ok(reached)
}

impl Confirmed<'_> {
    /// Carries out a plan, with the extra agents that it names. Returns the result of the plan's own steps.
    pub(crate) async fn apply_with_extra_agents(&self, planned: Planned) -> Result<Applied> {
        let Planned { desired, observed, plan, .. } = &planned;
        let extra_agents = &plan.service().extra_agents;
        if extra_agents.is_empty() {
            return self.apply(planned).await;
        }
        let desired = &desired.for_later_plans();
        // All new machines get the image that the user has seen in the plan.
        let image = &observed.catalogue.template;
        let reach =
            async |desired: &Desired| self.apply(self.operation.plan(desired, image.clone()).await?).await;
        let only_extra_agents = RequestedChanges {
            only: Some(extra_agents.iter().map(NodeName::from).collect()),
            remove: desired.changes().remove.clone(),
            ..RequestedChanges::default()
        };
        reach(&desired.with_extra_agents(extra_agents).with_changes(only_extra_agents)).await?;
        let applied =
            with_extra_agents(desired, extra_agents, |text| self.operation.command.note(text), reach).await?;
        if plan.last_actions().next().is_some() {
            let mut observed = self.operation.observe(desired).await?;
            if plan.last_actions().any(|action| matches!(action, Action::DeleteSnapshot(_))) {
                Box::pin(self.operation.read(observed.read_snapshots(&self.operation.client))).await?;
            }
            let plan = plan_last_steps(desired, &observed, plan);
            self.apply(Planned::new(desired, observed, plan)).await?;
        }
        Ok(applied)
    }
}
