//! The released forms of [`crate::commands::apply`].

use futures::FutureExt;
pub use mesostack_cluster::ExistingSnapshots as Snapshots;
use mesostack_cluster::{Applied, ClusterChange, PlanOptions, Request, SavedPlan, Volumes};
use miette::Result;

use super::{Operation, Planned, Remark};
use crate::{
    Warning,
    change::permit::{self, Permit},
    commands::apply as live,
};

/// The view of [`live::ApplyOutcome`], which describes the fields.
#[deprecated = "mesostack uses `commands::apply::ApplyOutcome`"]
#[doc(hidden)]
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ApplyOutcome {
    pub planned: Planned,
    pub applied: Option<Applied>,
}

impl From<live::ApplyOutcome> for ApplyOutcome {
    fn from(live: live::ApplyOutcome) -> Self {
        Self { planned: live.planned.into(), applied: live.applied }
    }
}

/// The plan that a command asks for. The operation's changes name the nodes to remove or replace.
#[deprecated = "mesostack uses `ClusterChange` and `PlanOptions`"]
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default)]
pub struct ApplyRequest<'a> {
    /// True to destroy the cluster, and false to make it match the file.
    pub destroys: bool,
    /// True if the persistent volumes that the plan names may be destroyed.
    pub destroy_volumes: bool,
    /// True to leave out the steps on nodes.
    pub only_infrastructure: bool,
    /// A saved plan that the whole plan has to equal.
    pub saved: Option<&'a SavedPlan>,
}

impl<'a> ApplyRequest<'a> {
    fn change(self, operation: &Operation<'_>) -> ClusterChange {
        if self.destroys {
            ClusterChange::Destroy
        } else if operation.desired.changes.replace.is_empty() {
            ClusterChange::Apply
        } else {
            ClusterChange::Replace
        }
    }

    fn options(self, snapshots: Snapshots) -> PlanOptions<'a> {
        let Self { destroy_volumes, only_infrastructure, saved, .. } = self;
        PlanOptions { volumes: Volumes::of_option(destroy_volumes), snapshots, only_infrastructure, saved }
    }
}

/// Returns the plan that [`apply`] would carry out. It names neither the snapshots that stay nor the secrets that end.
///
/// # Errors
/// The cloud cannot be read, or the saved plan is not current.
#[deprecated = "mesostack uses `commands::apply::plan_change`"]
#[doc(hidden)]
pub async fn preview(operation: &Operation<'_>, request: ApplyRequest<'_>) -> Result<Planned> {
    let change = Request::Change(request.change(operation));
    let operation = &operation.live();
    let desired = operation.desired.clone().with_request(change);
    let mut planned = operation.plan(&desired, None).boxed_local().await?;
    planned.draft().complete_preview(operation, request.options(Snapshots::Keep)).boxed_local().await?;
    planned.desired = desired.for_later_plans();
    Ok(planned.into())
}

#[deprecated = "mesostack uses `commands::apply::change_cluster`"]
#[doc(hidden)]
pub async fn apply_or_destroy(
    operation: &Operation<'_>,
    request: ApplyRequest<'_>,
    snapshots: Snapshots,
) -> Result<Option<ApplyOutcome>> {
    let outcome =
        live::change_cluster(&operation.live(), request.change(operation), request.options(snapshots))
            .await?;
    Ok(outcome.map(Into::into))
}

/// Shows the plan, asks the user, and carries the plan out. Deletes no snapshots. Returns `None` if the user does not want that.
///
/// # Errors
/// The plan was refused, or did not finish. The next apply continues it.
#[deprecated = "mesostack uses `commands::apply::change_cluster`"]
#[doc(hidden)]
pub async fn apply(operation: &Operation<'_>, request: ApplyRequest<'_>) -> Result<Option<ApplyOutcome>> {
    apply_or_destroy(operation, request, Snapshots::Keep).await
}

#[deprecated = "mesostack uses `commands::apply::change_cluster`"]
#[doc(hidden)]
pub async fn apply_with_snapshots(
    operation: &Operation<'_>,
    request: ApplyRequest<'_>,
    deletes: bool,
) -> Result<Option<ApplyOutcome>> {
    apply_or_destroy(operation, request, Snapshots::of_option(deletes)).await
}

/// Works like [`apply`], with the plan that `make_plan` returns while the operation has the lease. The plan may have any step.
///
/// # Errors
/// The plan was refused, or did not finish.
#[deprecated = "each command of mesostack has a permit for its steps"]
#[doc(hidden)]
pub async fn apply_plan(
    operation: &Operation<'_>,
    question: &str,
    make_plan: impl AsyncFnOnce(&Operation<'_>) -> Result<Planned>,
) -> Result<Option<ApplyOutcome>> {
    run_plan(operation, &permit::OF_OTHER_PROGRAM, question, make_plan).await
}

#[deprecated = "mesostack uses `commands::apply::apply_tags`"]
#[doc(hidden)]
pub async fn apply_tags(
    operation: &Operation<'_>,
    question: &str,
    make_plan: impl AsyncFnOnce(&Operation<'_>) -> Result<Planned>,
) -> Result<Option<ApplyOutcome>> {
    run_plan(operation, &permit::ONLY_TAGS, question, make_plan).await
}

async fn run_plan(
    operation: &Operation<'_>,
    permit: &'static Permit,
    question: &str,
    make_plan: impl AsyncFnOnce(&Operation<'_>) -> Result<Planned>,
) -> Result<Option<ApplyOutcome>> {
    let outcome = live::run_plan(&operation.live(), permit, question, async |leased| {
        Ok(make_plan(&Operation::of(leased, operation.command)).await?.live())
    })
    .await?;
    Ok(outcome.map(Into::into))
}

#[deprecated = "mesostack uses `commands::apply::saved_plan`"]
#[doc(hidden)]
pub fn saved_plan(operation: &Operation<'_>, planned: &Planned) -> Result<SavedPlan> {
    live::saved_plan(&operation.live(), &planned.live())
}

/// Returns a warning if the plan blocks the access of this run to the cluster.
///
/// # Errors
/// The run was interrupted.
#[deprecated = "mesostack uses `commands::apply::plan_with_warnings`"]
#[doc(hidden)]
pub async fn lock_out_warning(operation: &Operation<'_>, planned: &Planned) -> Result<Option<Remark>> {
    let warning = live::warning_of_lock_out(&operation.live(), &planned.live()).await?;
    Ok(warning.and_then(|warning| match warning {
        Warning::OutdatedFile { harmful_steps } => Some(Remark::OutdatedFile { harmful_steps }),
        Warning::KeyLockedOut => Some(Remark::KeyLockedOut),
        Warning::AddressLockedOut { address } => Some(Remark::AddressLockedOut { address }),
        Warning::OtherRun(held) => Some(Remark::OtherRun(held)),
        Warning::AccessUnknown => None,
    }))
}
