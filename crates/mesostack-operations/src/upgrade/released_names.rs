//! The released forms of an upgrade, for programs written for earlier releases. mesostack itself calls none of them.

use std::{sync::Arc, time::Duration};

use mesostack_cluster::{Desired, Draft, Findings, Observed, Plan, Subjects, VolumeLoss};
use mesostack_config::NodeName;
use mesostack_node::Nodes;
use miette::Result;
use tokio::time::Instant;

use super::{
    Command, Error, Options, Rounds, Upgrade, UpgradeOverview, UpgradeRequest, Upgraded, plan_upgrade,
    rounds::{Labels, Round},
};
use crate::Operation;

/// Returns the steps that come first, and the nodes to replace. Changes nothing, and needs no lease.
///
/// # Errors
/// The state could not be read, or the upgrade would be refused.
pub async fn preview(operation: &Operation<'_>, request: UpgradeRequest) -> Result<(Plan, Upgrade)> {
    plan_upgrade(operation, request).await.map(|preview| (preview.plan, preview.upgrade))
}

impl UpgradeOverview<'_> {
    /// Describes the upgrade for people.
    pub fn text(&self, options: &Options) -> String {
        let mut main_remarks = self.plan.machine_differences();
        main_remarks.extend(self.plan.remark_on_jobs());
        self.describe(options, &Subjects::from_descriptions(self.plan), &main_remarks)
    }
}

impl<C: Command> Rounds<'_, C> {
    /// Reads the state of the cloud, and finds what is left to do.
    ///
    /// # Errors
    /// The state could not be read, or there is nothing to upgrade or no image.
    pub async fn observe(&self, deadline: Instant) -> Result<(Observed, Plan, Upgrade), C::Error> {
        let Round { observed, plan, upgrade, .. } = self.first_round(deadline, &mut None).await?;
        Ok((observed, plan, upgrade))
    }

    /// Replaces all nodes from another image. Returns `None` if the user does not want that.
    ///
    /// # Errors
    /// A node could not be replaced, or the cluster did not stay healthy. Another upgrade continues from there.
    pub async fn run(&self, observe_timeout: Duration) -> Result<Option<Upgraded>, C::Error> {
        let mut labels = None;
        let first = self.first_round(self.command.deadline(observe_timeout), &mut labels).await?;
        let overview = UpgradeOverview { upgrade: &first.upgrade, plan: &first.plan };
        if !overview.is_empty() && !self.command.confirm(&overview).await? {
            return Ok(None);
        }
        first.plan.volume_loss.check().map_err(Error::from)?;
        let command = &WithVolumeLoss { command: self.command, volume_loss: first.plan.volume_loss.clone() };
        let rounds = Rounds { command, client: self.client, desired: self.desired, options: self.options };
        rounds.carry_out(observe_timeout, first, labels).await.map(Some)
    }

    async fn first_round(&self, deadline: Instant, labels: &mut Labels) -> Result<Round, C::Error> {
        let ask_nodes = async |draft: Draft<'_>, replaced: &[NodeName]| {
            let Draft { plan, observed, .. } = draft;
            self.command
                .inspect(plan, (self.desired, &*observed), replaced)
                .await
                .map(|()| Findings::default())
        };
        Ok(self.observe_and_inspect(deadline, labels, ask_nodes).await?.first)
    }
}

/// Another program's command, which expects in each plan the volumes that its user has given up.
struct WithVolumeLoss<'a, C> {
    command: &'a C,
    volume_loss: VolumeLoss,
}

impl<C> WithVolumeLoss<'_, C> {
    fn added_to(&self, plan: &Plan) -> Plan {
        Plan { volume_loss: self.volume_loss.clone(), ..plan.clone() }
    }
}

impl<C: Command> Command for WithVolumeLoss<'_, C> {
    type Error = C::Error;

    fn deadline(&self, usual: Duration) -> Instant {
        self.command.deadline(usual)
    }

    fn read<T>(
        &self,
        deadline: Instant,
        work: impl Future<Output = Result<T, C::Error>>,
    ) -> impl Future<Output = Result<T, C::Error>> {
        self.command.read(deadline, work)
    }

    async fn pause(&self, duration: Duration) -> Result<(), C::Error> {
        self.command.pause(duration).await
    }

    fn nodes(&self) -> Result<Arc<dyn Nodes>, C::Error> {
        self.command.nodes()
    }

    async fn confirm(&self, overview: &UpgradeOverview<'_>) -> Result<bool, C::Error> {
        self.command.confirm(overview).await
    }

    fn note(&self, text: &str) {
        self.command.note(text);
    }

    fn check(&self, observed: &Observed, plan: &Plan) -> Result<(), C::Error> {
        self.command.check(observed, &self.added_to(plan))
    }

    async fn apply(&self, desired: &Desired, observed: Observed, plan: &Plan) -> Result<(), C::Error> {
        self.command.apply(desired, observed, &self.added_to(plan)).await
    }
}
