//! The commands that show one plan and apply it: `apply`, `replace`, `destroy` and `adopt`.

use futures::FutureExt;
use mesostack_cluster::{Applied, ClusterChange, PlanOptions, Request, SavedPlan, Volumes, lease};
use mesostack_messages::events::Event;
use miette::Result;

use crate::{
    Warning,
    change::{
        Confirmed, Planned, Proposal,
        permit::{self, Permit},
    },
    check_obstacles,
    earlier_logins::unnoticed_defaults,
    operation::Operation,
};

/// The end of a command.
#[derive(Clone, Debug)]
pub struct ApplyOutcome {
    /// The plan that was shown. The plan of a dry run was not shown yet, and can have obstacles.
    pub planned: Planned,
    /// The finished run. It is `None` for a plan without steps, and in a dry run.
    pub applied: Option<Applied>,
}

/// Returns the plan that [`change_cluster`] would carry out. Changes nothing, and needs no lease.
///
/// # Errors
/// The cloud cannot be read, or the saved plan is not current.
pub async fn plan_change(
    operation: &Operation<'_>,
    change: ClusterChange,
    options: PlanOptions<'_>,
) -> Result<Planned> {
    let mut desired = operation.desired.clone().with_request(Request::Change(change));
    let mut planned = operation.plan(&desired, None).boxed_local().await?;
    if change == ClusterChange::Apply {
        let safe_defaults = unnoticed_defaults(operation, &planned).boxed_local().await;
        if !safe_defaults.is_empty() {
            let names = Vec::from_iter(safe_defaults.iter().map(|default| default.name())).join(", ");
            desired = desired.adding_safe_defaults(safe_defaults);
            planned = Planned::with_image(&desired, planned.observed, None);
            planned.draft().add_warning(&format!("no login notices the new safe defaults: {names}"));
        }
    }
    planned.draft().complete(operation, options).boxed_local().await?;
    // A caller can use this value for another operation, which must not plan a destruction.
    planned.desired = desired.for_later_plans();
    Ok(planned)
}

/// Returns the plan of `apply` as `mesostack plan` shows it: with warnings of lost access and of another run.
///
/// # Errors
/// The cloud cannot be read.
pub async fn plan_with_warnings(operation: &Operation<'_>, options: PlanOptions<'_>) -> Result<Planned> {
    let lease = lease::current(&operation.client, operation.desired.cluster());
    let (planned, other_run) = tokio::join!(plan_change(operation, ClusterChange::Apply, options), lease);
    let mut planned = planned?;
    add_warning_of_access(operation, &mut planned).await?;
    // Without the permission to see the lease, the plan is right all the same.
    if let Ok(Some(held)) = other_run {
        planned.add_warning(&Warning::OtherRun(held));
    }
    Ok(planned)
}

/// Makes a saved plan, which includes the desired and the observed state.
///
/// # Errors
/// The plan cannot be written as JSON.
pub fn saved_plan(operation: &Operation<'_>, planned: &Planned) -> Result<SavedPlan> {
    operation.saved_plan(planned.plan(), &planned.desired, &planned.observed)
}

/// Shows the plan of [`plan_change`], asks the user, and carries the plan out. Returns `None` if the user does not want that.
///
/// # Errors
/// The plan was refused, or did not finish. The next apply continues it.
pub async fn change_cluster(
    operation: &Operation<'_>,
    change: ClusterChange,
    options: PlanOptions<'_>,
) -> Result<Option<ApplyOutcome>> {
    let permit = permit::of_change(change);
    let question = match change {
        ClusterChange::Apply | ClusterChange::Replace => "Apply this plan?",
        ClusterChange::Destroy => "Destroy all of this?",
    };
    run_plan(operation, permit, question, async |operation| plan_change(operation, change, options).await)
        .await
}

/// Shows the plan that `make_plan` returns, asks the user, and carries the plan out. The plan may only write tags.
///
/// # Errors
/// The plan was refused, or did not finish.
pub async fn apply_tags(
    operation: &Operation<'_>,
    question: &str,
    make_plan: impl AsyncFnOnce(&Operation<'_>) -> Result<Planned>,
) -> Result<Option<ApplyOutcome>> {
    run_plan(operation, &permit::ONLY_TAGS, question, make_plan).await
}

/// Shows the plan that `make_plan` returns, asks the user, and carries the plan out.
pub(crate) async fn run_plan(
    operation: &Operation<'_>,
    permit: &'static Permit,
    question: &str,
    make_plan: impl AsyncFnOnce(&Operation<'_>) -> Result<Planned>,
) -> Result<Option<ApplyOutcome>> {
    let applying = operation.run(permit, async |operation| {
        let mut planned = make_plan(operation).await?;
        if operation.command.is_dry_run() {
            if !planned.plan().has_obstacles() {
                let harms = operation.check_harms(permit, &planned).await?;
                if let Some(warning) = harms.warning() {
                    planned.add_warning(&warning);
                }
            }
            add_warning_of_access(operation, &mut planned).await?;
            return Ok(Proposal::Done(ApplyOutcome { planned, applied: None }));
        }
        planned.estimate = operation.command.estimate(planned.plan());
        // JSON includes the obstacles. People see them in the error, with their lines of the file.
        let text = if planned.plan().has_obstacles() { String::new() } else { planned.to_string() };
        operation.show("plan", &planned, &text)?;
        if planned.plan().is_empty() && !planned.plan().has_obstacles() {
            return Ok(Proposal::Done(ApplyOutcome { planned, applied: None }));
        }
        let mut question = question.to_owned();
        if let Some(warning) = warning_of_lock_out(operation, &planned).await? {
            operation.listener.on_event(Event::Warning { message: warning.to_string() });
            question.push_str(" You will lose your own access.");
        }
        Ok(Proposal::ask(question, planned, carry_out))
    });
    applying.await
}

async fn carry_out(confirmed: &Confirmed<'_>, mut planned: Planned) -> Result<ApplyOutcome> {
    let operation = confirmed.operation;
    if operation.command.waits_for_answers() {
        // The cluster has gone on while the question was open.
        let mut inspected_again = planned.clone();
        inspected_again.draft().inspect(operation, Volumes::MustStay).await?;
        check_obstacles(&inspected_again.plan().obstacles(), &operation.source)?;
        planned
            .plan()
            .volume_loss()
            .check_covers_before_moves(inspected_again.plan().volume_loss().clone())?;
    }
    provide_key(operation, &mut planned).await?;
    let applied = confirmed.apply_with_extra_agents(planned.clone()).await?;
    Ok(ApplyOutcome { planned, applied: Some(applied) })
}

/// Adds a warning to a plan that is only shown, if the plan blocks the access of this run or may do so.
///
/// Such a plan needs no answer of a master, since another computer may apply it.
async fn add_warning_of_access(operation: &Operation<'_>, planned: &mut Planned) -> Result<()> {
    let warnings = if operation.is_own_access_unknown(planned).await? {
        [warning_of_removed_key(planned), Some(Warning::AccessUnknown)]
    } else {
        [warning_of_lock_out(operation, planned).await?, None]
    };
    for warning in warnings.iter().flatten() {
        planned.add_warning(warning);
    }
    Ok(())
}

/// Returns a warning if the plan blocks the access of this run to the cluster. The masters are asked only if the plan closes ports.
///
/// # Errors
/// The run was interrupted, or the cluster is in a shared network, where only a run with access could undo the change.
pub(crate) async fn warning_of_lock_out(
    operation: &Operation<'_>,
    planned: &Planned,
) -> Result<Option<Warning>> {
    operation.check_own_access(planned).await?;
    if let Some(warning) = warning_of_removed_key(planned) {
        return Ok(Some(warning));
    }
    if !planned.plan().closes_ports() {
        return Ok(None);
    }
    let address = operation.own_address(planned).await?;
    let address = address.filter(|address| !planned.desired.spec().access.lets_in(*address));
    Ok(address.map(|address| Warning::AddressLockedOut { address }))
}

fn warning_of_removed_key(planned: &Planned) -> Option<Warning> {
    planned.plan().removes_key_in_use(&planned.desired, &planned.observed).then_some(Warning::KeyLockedOut)
}

/// Creates the operator's key, if the plan of a new cluster needs a key and there is none.
pub(crate) async fn provide_key(operation: &Operation<'_>, planned: &mut Planned) -> Result<()> {
    let desired = &planned.desired;
    if planned.plan().needs_key() && desired.key().is_none() && desired.spec().access.operators.is_empty() {
        planned.desired.set_key(operation.command.create_key().await?);
    }
    Ok(())
}
