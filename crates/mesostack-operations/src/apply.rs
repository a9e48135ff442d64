//! The commands that show one plan and apply it: `apply`, `replace`, `destroy` and `adopt`.

use std::time::Duration;

use cloudstack::resource::ListCapabilities;
use mesostack_cluster::{
    Action, Applied, CleanUp, Effect, Observed, SavedPlan, plan_destruction, spread_after_replacement,
};
use mesostack_config::lengthened;
use mesostack_messages::{ErrorContext, UserError, events::Event};
use miette::Result;
use tokio::time::Instant;

use super::{
    OBSERVE_TIMEOUT, Operation, Planned, Remark,
    change::{
        Confirmed, Proposal, Volumes,
        permit::{self, Permit},
    },
    check_obstacles, kept_secrets,
};

pub use crate::released_names::{apply, apply_plan, apply_with_snapshots};

/// Time limit for the masters to return the address that this run connects from.
const CALLER_ADDRESS_TIMEOUT: Duration = Duration::from_secs(10);

/// The plan that a command asks for. The operation's changes name the nodes to remove or replace.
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

impl ApplyRequest<'_> {
    fn volumes(self) -> Volumes {
        if self.destroy_volumes { Volumes::MayBeDestroyed } else { Volumes::MustStay }
    }
}

/// The user's decision about the existing snapshots of data disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Snapshots {
    Keep,
    /// [`Plan::delete_snapshots`](mesostack_cluster::Plan::delete_snapshots) chooses the snapshots to delete.
    Delete,
}

/// The end of a command.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ApplyOutcome {
    /// The plan that was shown. The plan of a dry run was not shown yet, and can have obstacles.
    pub planned: Planned,
    /// The finished run. It is `None` for a plan without steps, and in a dry run.
    pub applied: Option<Applied>,
}

/// Returns the plan that [`apply_or_destroy`] would carry out. Changes nothing, and needs no lease.
///
/// # Errors
/// The cloud cannot be read, or the saved plan is not current.
pub async fn preview(operation: &Operation<'_>, request: ApplyRequest<'_>) -> Result<Planned> {
    let mut planned = inspected_plan(operation, request).await?;
    name_last_copies(&mut planned);
    Ok(planned)
}

fn name_last_copies(Planned { plan, observed, .. }: &mut Planned) {
    let texts = plan.last_copies(observed);
    plan.remarks.extend(texts);
}

/// Makes the requested plan, adds what only the nodes know, and compares the plan with the saved plan of the request.
async fn inspected_plan(operation: &Operation<'_>, request: ApplyRequest<'_>) -> Result<Planned> {
    let mut planned = if request.destroys {
        Box::pin(plan_to_destroy(operation)).await?
    } else {
        Box::pin(plan_to_match_file(operation)).await?
    };
    // A saved plan has all steps, so the comparison comes before any step is left out.
    if let Some(saved) = request.saved {
        operation.inspect(&mut planned, request.volumes()).await?;
        check_saved_plan(operation, saved, &planned)?;
    }
    if request.only_infrastructure {
        planned.plan = planned.plan.infrastructure_only();
    }
    if let Some(saved) = request.saved {
        let remark = saved.remark_on_updates(&saved_plan(operation, &planned)?);
        planned.plan.remarks.extend(remark);
    } else {
        operation.inspect(&mut planned, request.volumes()).await?;
    }
    if planned.plan.steps.iter().any(|step| step.action.effect() == Effect::DeletesDisk) {
        operation.read(planned.observed.read_snapshots_before_deletion(&operation.client)).await?;
    }
    Ok(planned)
}

async fn plan_to_destroy(operation: &Operation<'_>) -> Result<Planned> {
    // Resources of a cluster can be left without its network.
    let mut observed = operation.observe_existing().await?;
    operation.read(observed.read_policies(&operation.client, &operation.desired)).await?;
    operation.expect_leftover_groups();
    let mut plan = plan_destruction(&operation.desired, &observed);
    if plan.steps.iter().any(|step| matches!(step.action, Action::DeleteNetwork(_))) {
        let command = ListCapabilities::new();
        let asking = async { Ok(operation.client.call(&command).await) };
        // Without an answer, the steps find out what the account may do.
        let answer = operation.cancellable(OBSERVE_TIMEOUT, asking).await?;
        if answer.is_ok_and(|capabilities| !capabilities.allow_user_expunge_recover_vm) {
            plan.describe_without_expunge(&observed);
        }
    }
    Ok(Planned::new(&operation.desired, observed, plan))
}

async fn plan_to_match_file(operation: &Operation<'_>) -> Result<Planned> {
    let is_apply = operation.desired.changes.replace.is_empty();
    let desired = if is_apply { &operation.desired.with_ranges_of_file() } else { &operation.desired };
    let mut planned = operation.plan(desired, None).await?;
    spread_after_replacement(&planned.desired, &planned.observed, &mut planned.plan);
    if is_apply {
        planned.plan.apply_prevent_destroy(&planned.desired, &planned.observed);
    }
    Ok(planned)
}

/// Checks that a saved plan equals the new plan, and may be applied without a question.
fn check_saved_plan(operation: &Operation<'_>, saved: &SavedPlan, planned: &Planned) -> Result<()> {
    check_obstacles(&planned.plan.obstacles, &operation.source)?;
    saved.check_current(&saved_plan(operation, planned)?)?;
    if planned.removes_key_in_use() {
        let help = "let an operator who stays apply the plan, or run `mesostack apply` without a saved plan, which asks first";
        return Err(UserError::new("after this plan, the nodes would refuse your SSH key", help).into());
    }
    Ok(())
}

/// Makes a saved plan, which includes the desired and the observed state.
///
/// # Errors
/// The plan cannot be written as JSON.
pub fn saved_plan(operation: &Operation<'_>, planned: &Planned) -> Result<SavedPlan> {
    let mut cloud = operation.client.endpoint().clone();
    // An address from the environment or a profile can contain secrets.
    let _ = cloud.set_username("");
    let _ = cloud.set_password(None);
    cloud.set_query(None);
    let Planned { desired, observed, plan, .. } = planned;
    SavedPlan::of(plan, desired, observed, cloud.as_str()).context("could not save the plan")
}

/// Shows the plan of [`preview`], asks the user, and carries the plan out. Returns `None` if the user does not want that.
///
/// # Errors
/// The plan was refused, or did not finish. The next apply continues it.
pub async fn apply_or_destroy(
    operation: &Operation<'_>,
    request: ApplyRequest<'_>,
    snapshots: Snapshots,
) -> Result<Option<ApplyOutcome>> {
    let question = if request.destroys { "Destroy all of this?" } else { "Apply this plan?" };
    let make_plan = async |operation: &Operation<'_>| {
        let mut planned = inspected_plan(operation, request).await?;
        let Planned { desired, observed, plan, .. } = &mut planned;
        if snapshots == Snapshots::Delete {
            operation.read(observed.read_snapshots(&operation.client)).await?;
            let clean_up = if request.destroys { CleanUp::Destroy } else { CleanUp::Apply };
            plan.delete_snapshots(desired, observed, clean_up);
        } else if request.destroys && desired.spec.cluster.has_data_disks() {
            operation.read(observed.read_snapshots(&operation.client)).await?;
            plan.remark_on_kept_snapshots(observed);
        }
        if request.destroys
            && let Some(remark) = ending_secrets(operation, observed).await
        {
            planned.add_remark(&remark);
        }
        name_last_copies(&mut planned);
        Ok(planned)
    };
    let permit = if request.destroys {
        &permit::DESTROY
    } else if operation.desired.changes.replace.is_empty() {
        &permit::APPLY
    } else {
        &permit::NEW_MACHINES
    };
    run_plan(operation, permit, question, make_plan).await
}

/// Says how many secrets and logins end with the cluster, if it has ever had any.
async fn ending_secrets(operation: &Operation<'_>, observed: &Observed) -> Option<Remark> {
    if !observed.protection().is_some_and(kept_secrets::has_had_any) {
        return None;
    }
    let answers = Box::pin(kept_secrets::read(operation, observed)).await.unwrap_or_default();
    Some(Remark::SecretsEnd { counts: answers.newest.map(|secrets| secrets.counts_text()) })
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
            if planned.plan.obstacles.is_empty() {
                let harms = operation.check_permit(permit, &planned).await?;
                if let Some(warning) = harms.warning() {
                    planned.add_remark(&warning);
                }
            }
            if let Some(warning) = lock_out_warning(operation, &planned).await? {
                planned.add_remark(&warning);
            }
            return Ok(Proposal::Done(ApplyOutcome { planned, applied: None }));
        }
        planned.estimate = operation.command.estimate(&planned.plan);
        // JSON includes the obstacles. People see them in the error, with their lines of the file.
        let text = if planned.plan.obstacles.is_empty() { planned.to_string() } else { String::new() };
        operation.show("plan", &planned, &text)?;
        if planned.plan.is_empty() && planned.plan.obstacles.is_empty() {
            return Ok(Proposal::Done(ApplyOutcome { planned, applied: None }));
        }
        let mut question = question.to_owned();
        if let Some(warning) = lock_out_warning(operation, &planned).await? {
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
        operation.inspect(&mut inspected_again, Volumes::MustStay).await?;
        check_obstacles(&inspected_again.plan.obstacles, &operation.source)?;
        planned.plan.volume_loss.check_covers(inspected_again.plan.volume_loss)?;
    }
    provide_key(operation, &mut planned).await?;
    let applied = confirmed.apply_with_extra_agents(planned.clone()).await?;
    Ok(ApplyOutcome { planned, applied: Some(applied) })
}

/// Returns a warning if the plan blocks the access of this run to the cluster. The masters are asked only if the plan closes ports.
///
/// # Errors
/// The run was interrupted.
pub async fn lock_out_warning(operation: &Operation<'_>, planned: &Planned) -> Result<Option<Remark>> {
    if planned.removes_key_in_use() {
        return Ok(Some(Remark::KeyLockedOut));
    }
    if !planned.plan.closes_ports() {
        return Ok(None);
    }
    let deadline = Instant::now() + lengthened(CALLER_ADDRESS_TIMEOUT);
    let asking = async { Ok(operation.command.caller_address(&planned.observed, deadline).await) };
    match operation.cancellable(OBSERVE_TIMEOUT, asking).await? {
        Some(address) if !planned.desired.spec.access.lets_in(address) => {
            Ok(Some(Remark::AddressLockedOut { address }))
        }
        _ => Ok(None),
    }
}

/// Creates the operator's key, if the plan of a new cluster needs a key and there is none.
pub(crate) async fn provide_key(
    operation: &Operation<'_>,
    Planned { plan, desired, .. }: &mut Planned,
) -> Result<()> {
    if plan.needs_key() && desired.key.is_none() && desired.spec.access.operators.is_empty() {
        desired.key = Some(operation.command.create_key().await?);
    }
    Ok(())
}
