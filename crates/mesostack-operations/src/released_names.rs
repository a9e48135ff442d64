//! The released forms of operations, for programs written for earlier releases. mesostack itself calls none of them.

use std::time::Duration;

use mesostack_backup::Keys;
use mesostack_cluster::{Applied, Observed, Plan};
use mesostack_config::NodeName;
use mesostack_timeline::Estimate;
use miette::Result;
use tokio::time::Instant;

use crate::{
    Operation, Planned,
    apply::{ApplyOutcome, ApplyRequest, Snapshots, apply_or_destroy, run_plan},
    backup::{BackupRequest, DiskSnapshots, Written, take_backup},
    change::{Confirmed, permit},
    restore::{
        DiskChoice, RestoreRequest, Restored, RestoredDisk, UnknownVolumes, restore_data_disk,
        restore_zookeeper,
    },
    upgrade::{self, Rounds, Upgrade, UpgradeOverview, Upgraded, rounds::Reading},
};

/// Shows the plan, asks the user, and carries the plan out. Deletes no snapshots. Returns `None` if the user does not want that.
///
/// # Errors
/// The plan was refused, or did not finish. The next apply continues it.
pub async fn apply(operation: &Operation<'_>, request: ApplyRequest<'_>) -> Result<Option<ApplyOutcome>> {
    apply_or_destroy(operation, request, Snapshots::Keep).await
}

/// Calls [`apply_or_destroy`].
pub async fn apply_with_snapshots(
    operation: &Operation<'_>,
    request: ApplyRequest<'_>,
    deletes: bool,
) -> Result<Option<ApplyOutcome>> {
    let snapshots = if deletes { Snapshots::Delete } else { Snapshots::Keep };
    apply_or_destroy(operation, request, snapshots).await
}

/// Works like [`apply`], with the plan that `make_plan` returns while the operation has the lease.
///
/// The plan may have any step, so this function is only for other programs.
///
/// # Errors
/// The plan was refused, or did not finish.
pub async fn apply_plan(
    operation: &Operation<'_>,
    question: &str,
    make_plan: impl AsyncFnOnce(&Operation<'_>) -> Result<Planned>,
) -> Result<Option<ApplyOutcome>> {
    run_plan(operation, &permit::OF_OTHER_PROGRAM, question, make_plan).await
}

/// Calls [`take_backup`] with [`DiskSnapshots::Take`].
pub async fn backup_with_snapshots(
    operation: &Operation<'_>,
    request: BackupRequest<'_>,
    keep: Option<usize>,
) -> Result<Option<Written>> {
    take_backup(operation, request, DiskSnapshots::Take { keep }).await
}

/// Replaces ZooKeeper's data on all masters. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same restore continues it.
pub async fn restore(operation: &Operation<'_>, request: RestoreRequest<'_>) -> Result<Option<Restored>> {
    restore_zookeeper(operation, request, Keys::default()).await
}

/// Calls [`restore_zookeeper`].
pub async fn restore_with(
    operation: &Operation<'_>,
    request: RestoreRequest<'_>,
    keys: Keys,
) -> Result<Option<Restored>> {
    restore_zookeeper(operation, request, keys).await
}

impl Operation<'_> {
    /// Carries out a plan that the user has confirmed, and writes the journal of the run.
    ///
    /// # Errors
    /// The nodes cannot be reached at all, or the run did not finish.
    #[deprecated = "use `operations::apply::apply_plan`, which takes the lease and asks the user"]
    pub async fn apply(
        &self,
        observed: Observed,
        plan: &Plan,
        estimate: Option<Estimate>,
    ) -> Result<Applied> {
        let planned = Planned { estimate, ..Planned::new(&self.desired, observed, plan.clone()) };
        Confirmed::by_other_program(self, plan).apply(planned).await
    }

    /// Carries out a plan that the user has confirmed, with the extra agents that it names.
    ///
    /// # Errors
    /// The nodes cannot be reached at all, or a run did not finish.
    #[deprecated = "use `operations::apply::apply`, which takes the lease and asks the user"]
    pub async fn apply_with_extra_agents(
        &self,
        observed: Observed,
        plan: &Plan,
        estimate: Option<Estimate>,
    ) -> Result<Applied> {
        let planned = Planned { estimate, ..Planned::new(&self.desired, observed, plan.clone()) };
        Confirmed::by_other_program(self, plan).apply_with_extra_agents(planned).await
    }
}

impl<C: upgrade::Command> Rounds<'_, C> {
    /// Reads the state of the cloud, and finds what is left to do.
    ///
    /// # Errors
    /// The state could not be read, or there is nothing to upgrade or no image.
    pub async fn observe(&self, deadline: Instant) -> Result<(Observed, Plan, Upgrade), C::Error> {
        let Reading { observed, plan, upgrade } = self.observe_and_inspect(deadline, &mut None).await?;
        Ok((observed, plan, upgrade))
    }

    /// Replaces all nodes from another image. Returns `None` if the user does not want that.
    ///
    /// # Errors
    /// A node could not be replaced, or the cluster did not stay healthy. Another upgrade continues from there.
    pub async fn run(&self, observe_timeout: Duration) -> Result<Option<Upgraded>, C::Error> {
        let mut labels = None;
        let first = self.observe_and_inspect(self.command.deadline(observe_timeout), &mut labels).await?;
        let overview = UpgradeOverview { upgrade: &first.upgrade, plan: &first.plan };
        if !overview.is_empty() && !self.command.confirm(&overview).await? {
            return Ok(None);
        }
        first.plan.volume_loss.check().map_err(upgrade::Error::from)?;
        self.carry_out(observe_timeout, first, labels).await.map(Some)
    }
}

/// Restores an agent's disk. Takes a snapshot of a kept disk first. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same restore continues it.
pub async fn restore_disk(
    operation: &Operation<'_>,
    node: NodeName,
    choice: &DiskChoice,
) -> Result<Option<RestoredDisk>> {
    restore_data_disk(operation, node, choice, UnknownVolumes::Save).await
}
