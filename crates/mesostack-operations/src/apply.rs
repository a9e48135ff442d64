//! The commands that show one plan and apply it: `apply`, `replace`, `destroy` and `adopt`.

use std::time::Duration;

use cloudstack::resource::ListCapabilities;
use mesostack_cluster::{Action, Applied, Observed, SavedPlan, plan_destruction, spread_after_replacement};
use mesostack_messages::{ErrorContext, UserError, events::Event};
use miette::Result;
use tokio::time::Instant;

use super::{
    OBSERVE_TIMEOUT, Operation, Planned,
    change::{
        Confirmed, Proposal,
        permit::{self, Permit},
    },
    check_obstacles, kept_secrets,
};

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

/// The end of a command.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ApplyOutcome {
    /// The plan that was shown. The plan of a dry run was not shown yet, and can have obstacles.
    pub planned: Planned,
    /// The finished run. It is `None` for a plan without steps, and in a dry run.
    pub applied: Option<Applied>,
}

/// Returns the plan that [`apply`] would carry out. Changes nothing, and needs no lease.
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

async fn inspected_plan(operation: &Operation<'_>, request: ApplyRequest<'_>) -> Result<Planned> {
    let mut planned = if request.destroys {
        // Resources of a cluster can be left without its network.
        let mut observed = operation.observe_existing().await?;
        operation.read(observed.read_policies(&operation.client, &operation.desired)).await?;
        operation.lease.inspect(|lease| lease.expect_leftover_groups());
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
        Planned::new(&operation.desired, observed, plan)
    } else {
        let mut planned = operation.plan(&operation.desired, None).await?;
        spread_after_replacement(&planned.desired, &planned.observed, &mut planned.plan);
        if planned.desired.changes.replace.is_empty() {
            planned.plan.apply_prevent_destroy(&planned.desired, &planned.observed);
        }
        planned
    };
    if let Some(saved) = request.saved {
        operation.inspect(&mut planned, request.destroy_volumes).await?;
        check_obstacles(&planned.plan.obstacles, &operation.source)?;
        saved.check_current(&saved_plan(operation, &planned)?)?;
        if planned.removes_key_in_use() {
            let help = "let an operator who stays apply the plan, or run `mesostack apply` without a saved plan, which asks first";
            return Err(UserError::new("after this plan, the nodes would refuse your SSH key", help).into());
        }
    }
    if request.only_infrastructure {
        planned.plan = planned.plan.infrastructure_only();
    }
    if let Some(saved) = request.saved {
        let remark = saved.remark_on_updates(&saved_plan(operation, &planned)?);
        planned.plan.remarks.extend(remark);
    } else {
        operation.inspect(&mut planned, request.destroy_volumes).await?;
    }
    Ok(planned)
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
pub async fn apply(operation: &Operation<'_>, request: ApplyRequest<'_>) -> Result<Option<ApplyOutcome>> {
    apply_with_snapshots(operation, request, false).await
}

/// Works like [`apply`]. If it `deletes` snapshots, [`Plan::delete_snapshots`](mesostack_cluster::Plan::delete_snapshots) chooses them.
///
/// # Errors
/// Those of [`apply`].
pub async fn apply_with_snapshots(
    operation: &Operation<'_>,
    request: ApplyRequest<'_>,
    deletes: bool,
) -> Result<Option<ApplyOutcome>> {
    let question = if request.destroys { "Destroy all of this?" } else { "Apply this plan?" };
    let make_plan = async |operation: &Operation<'_>| {
        let mut planned = inspected_plan(operation, request).await?;
        let Planned { desired, observed, plan, .. } = &mut planned;
        if deletes {
            operation.read(observed.read_snapshots(&operation.client)).await?;
            plan.delete_snapshots(desired, observed, request.destroys);
        } else if request.destroys && desired.spec.cluster.has_data_disks() {
            operation.read(observed.read_snapshots(&operation.client)).await?;
            plan.remark_on_kept_snapshots(observed);
        }
        if request.destroys {
            plan.remarks.extend(ending_secrets(operation, observed).await);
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
async fn ending_secrets(operation: &Operation<'_>, observed: &Observed) -> Option<String> {
    observed.protection().filter(|recorded| recorded.logins.all > 0 || recorded.task_secrets > 0)?;
    let secrets = Box::pin(kept_secrets::read(operation, observed, true)).await.ok().flatten();
    let counts = secrets
        .map_or("all named logins and secrets of applications (no master says how many)".to_owned(), |all| {
            all.counts_text()
        });
    Some(format!(
        "! {counts}, and the certificate authority end with the cluster. Only a file of `mesostack backup` keeps them"
    ))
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

/// Works like [`apply_plan`], for a plan that may only write tags.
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
                planned.plan.remarks.extend(harms.warning());
            }
            let warning = lock_out_warning(operation, &planned).await?;
            planned.plan.remarks.extend(warning);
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
        if let Some(message) = lock_out_warning(operation, &planned).await? {
            operation.listener.on_event(Event::Warning { message });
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
        let mut now = planned.clone();
        operation.inspect(&mut now, false).await?;
        check_obstacles(&now.plan.obstacles, &operation.source)?;
        planned.plan.volume_loss.check_covers(now.plan.volume_loss)?;
    }
    provide_key(operation, &mut planned).await?;
    let applied = confirmed.apply_with_extra_agents(planned.clone()).await?;
    Ok(ApplyOutcome { planned, applied: Some(applied) })
}

/// Returns a warning if the plan blocks the access of this run to the cluster. The masters are asked only if the plan closes ports.
///
/// # Errors
/// The run was interrupted.
pub async fn lock_out_warning(operation: &Operation<'_>, planned: &Planned) -> Result<Option<String>> {
    if planned.removes_key_in_use() {
        return Ok(Some(
            "after this, the nodes refuse your SSH key: access.operators does not list it".to_owned(),
        ));
    }
    if !planned.plan.closes_ports() {
        return Ok(None);
    }
    let deadline = Instant::now() + CALLER_ADDRESS_TIMEOUT;
    let asking = async { Ok(operation.command.caller_address(&planned.observed, deadline).await) };
    let address = operation.cancellable(OBSERVE_TIMEOUT, asking).await?;
    Ok(address.filter(|address| !planned.desired.spec.access.lets_in(*address)).map(|address| {
        format!(
            "after this, the cluster cannot be reached from here: access.allow does not include {address}, the address of this \
             run"
        )
    }))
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
