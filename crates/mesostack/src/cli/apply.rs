//! `mesostack apply`, `replace` and `destroy`: show a plan, ask for confirmation, apply the plan.

use std::time::Duration;

pub(super) use mesostack::operations::{CONFIRMATION_TIMEOUT, OBSERVE_TIMEOUT};
use mesostack::{
    cluster::{
        Applied, Observed, OperatorKey, Plan, find_or_make_key, interface_url, lease::Lease, plan_destruction,
    },
    config::{MARATHON_PORT, MESOS_PORT},
    counted,
    events::Event,
    operations::{Operation, observe_existing, protect::Change},
    protection::Protection,
    timeline::Estimate,
};
use serde_json::json;
use tokio::time::Instant;

use super::{
    arguments::{Apply, Confirmation, Destroy, LeaseOptions, Part, Replace},
    cloud::check_zone,
    cluster::Cluster,
    exit::Exit,
    lease::with_lease,
    plan::print_plan,
    protection,
    report::{ErrorContext, Interrupted},
    run::{Run, TimeBudget},
    saved_plan,
    simulated::check_machines_are_real,
    terminal::Terminal,
};
use crate::progress::readable;

/// Time limit for the health check of a cluster without changes.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(15);
/// Additional time for an answer after its deadline.
const ANSWER_GRACE: Duration = Duration::from_secs(1);
/// Largest number of problems in a message.
const MAX_PROBLEMS_SHOWN: usize = 10;

/// A command that applies a plan.
pub(super) struct PlanCommand<'a> {
    /// Name in the journal.
    pub(super) name: &'static str,
    pub(super) question: &'static str,
    pub(super) confirmation: Confirmation,
    /// True to check the health of a cluster without changes.
    pub(super) checks_health: bool,
    /// The lease; a dry run has none.
    pub(super) lease: Option<&'a Lease>,
    pub(super) time_budget: TimeBudget,
}

pub(super) async fn apply(run: &Run, arguments: Apply) -> miette::Result<Exit> {
    let time_budget = run.time_budget();
    let saved = arguments.plan.as_deref().map(saved_plan::read).transpose()?;
    let cluster = run
        .run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), open(run))
        .await?
        .with_removals(&arguments.removals)?;
    if arguments.secure {
        let (confirmation, lease_options) = (arguments.confirmation, arguments.lease_options);
        let terminal = Terminal { run, cluster, confirmation, lease_options, time_budget };
        return protection::change(&terminal, Change::ToFile).await;
    }
    with_lease(run, cluster, (arguments.lease_options, time_budget), async |run, cluster, lease| {
        let (observed, plan) =
            run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), cluster.plan()).await?;
        if observed.network.is_some() {
            lease.inspect(|lease| lease.expect_leftover_groups());
        }
        let destroy_volumes = arguments.removals.destroy_volumes;
        let confirmation =
            Confirmation { yes: arguments.confirmation.yes || saved.is_some(), ..arguments.confirmation };
        let inspect =
            async |plan| inspected(run, cluster, (&observed, plan), destroy_volumes, time_budget).await;
        let part = |plan| Part::select(arguments.only, plan);
        let plan = match &saved {
            Some(saved) => {
                let plan = inspect(plan).await?;
                cluster.check_obstacles(&plan)?;
                saved.check_current(&cluster.saved_plan(&plan, &observed)?)?;
                part(plan)
            }
            None => inspect(part(plan)).await?,
        };
        let command = PlanCommand {
            name: "apply",
            question: "Apply this plan?",
            confirmation,
            checks_health: arguments.only.is_none(),
            lease,
            time_budget,
        };
        confirm_and_apply(run, cluster, &command, observed, &plan).await
    })
    .await
}

pub(super) async fn replace(run: &Run, arguments: Replace) -> miette::Result<Exit> {
    let time_budget = run.time_budget();
    let cluster = run
        .run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), open(run))
        .await?
        .with_replacement(&arguments.node)?
        .with_moves(arguments.moves);
    let lease_options = (arguments.lease_options, time_budget);
    with_lease(run, cluster, lease_options, async |run, cluster, lease| {
        let (observed, plan) =
            run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), cluster.plan()).await?;
        lease.inspect(|lease| lease.expect_leftover_groups());
        let plan = inspected(run, cluster, (&observed, plan), arguments.destroy_volumes, time_budget).await?;
        let command = PlanCommand {
            name: "replace",
            question: "Apply this plan?",
            confirmation: arguments.confirmation,
            checks_health: false,
            lease,
            time_budget,
        };
        confirm_and_apply(run, cluster, &command, observed, &plan).await
    })
    .await
}

pub(super) async fn destroy(run: &Run, arguments: Destroy) -> miette::Result<Exit> {
    let time_budget = run.time_budget();
    let mut cluster = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), open(run)).await?;
    cluster.desired.changes.delete_data_disks = arguments.delete_data_disks;
    with_lease(run, cluster, (arguments.lease_options, time_budget), async |run, cluster, lease| {
        // Resources of a cluster can be left without its network.
        let observing = observe_existing(&cluster.client, &cluster.desired, &cluster.document.source);
        let observed = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), observing).await?;
        lease.inspect(|lease| lease.expect_leftover_groups());
        let plan = plan_destruction(&cluster.desired, &observed);
        let plan = inspected(run, cluster, (&observed, plan), arguments.destroy_volumes, time_budget).await?;
        let command = PlanCommand {
            name: "destroy",
            question: "Destroy all of this?",
            confirmation: arguments.confirmation,
            checks_health: false,
            lease,
            time_budget,
        };
        confirm_and_apply(run, cluster, &command, observed, &plan).await
    })
    .await
}

/// Opens the cluster, and checks that the cloud answers and has the zone. The lease is the first change, and a cloud that does
/// not answer is waited for then.
async fn open(run: &Run) -> miette::Result<Cluster> {
    let cluster = Cluster::open(run).await?;
    check_zone(&cluster.client, &cluster.document).await?;
    Ok(cluster)
}

/// Returns the plan with what only the nodes know. See [`Cluster::inspect`].
async fn inspected(
    run: &Run,
    cluster: &Cluster,
    (observed, plan): (&Observed, Plan),
    destroy_volumes: bool,
    time_budget: TimeBudget,
) -> miette::Result<Plan> {
    let inspecting = async { Ok(cluster.inspect(observed, plan, destroy_volumes).await) };
    run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), inspecting).await
}

/// Shows the plan, asks for confirmation and applies it. A dry run only shows it.
pub(super) async fn confirm_and_apply(
    run: &Run,
    cluster: &Cluster,
    command: &PlanCommand<'_>,
    observed: Observed,
    plan: &Plan,
) -> miette::Result<Exit> {
    if run.is_dry_run {
        let mut plan = plan.clone();
        plan.remarks.extend(lock_out_warning(run, cluster, (&observed, &plan), command.time_budget).await?);
        print_plan(run, cluster, &plan)?;
        plan.volume_loss.check()?;
        let remains = command.name == "apply" && plan.unresolved_drift().next().is_some();
        return Ok(Exit::of_preview(remains || !plan.is_empty()));
    }
    let estimated = cluster.estimated(plan);
    let estimate = estimated.estimate;
    if plan.obstacles.is_empty() || run.options.json {
        run.print_event("plan", &estimated, || estimated.to_string())?;
    }
    cluster.check_obstacles(plan)?;
    plan.volume_loss.check()?;
    let remains = plan.unresolved_drift().collect::<Vec<_>>();
    // An apply succeeds only if the whole cluster matches the file. Other commands have a smaller task.
    let exit = if command.name == "apply" && !remains.is_empty() { Exit::Failed } else { Exit::Done };
    if plan.is_empty() {
        let problems = if command.checks_health && remains.is_empty() {
            health_problems(run, cluster, &observed, command.time_budget).await?
        } else {
            None
        };
        let result = json!({
            "cluster": plan.cluster, "changed": false, "remains": remains,
            "healthy": problems.as_ref().map(Vec::is_empty), "problems": problems,
        });
        run.print_result(&result, String::new)?;
        if let Some(problems) = problems {
            run.print_note(&health_text(&problems));
        }
        return Ok(exit);
    }
    check_steps_on_nodes(&observed, plan)?;
    let mut question = command.question.to_owned();
    if let Some(message) = lock_out_warning(run, cluster, (&observed, plan), command.time_budget).await? {
        run.progress.listener().on_event(Event::Warning { message });
        question = format!("{question} You will lose your own access.");
    }
    if !run
        .run_cancellable(
            command.time_budget.step_deadline(CONFIRMATION_TIMEOUT),
            command.confirmation.confirm(run, &question),
        )
        .await?
    {
        run.print_note("nothing was changed");
        return Ok(Exit::Failed);
    }
    if !command.confirmation.yes {
        // The cluster has gone on while the question was open.
        let now = inspected(run, cluster, (&observed, plan.clone()), false, command.time_budget).await?;
        cluster.check_obstacles(&now)?;
        plan.volume_loss.check_covers(now.volume_loss)?;
    }
    let protection = cluster.desired.protection(&observed);
    let applied = apply_plan(run, cluster, command, observed, (plan, estimate)).await?;
    let result = json!({ "cluster": plan.cluster, "changed": true, "applied": applied, "remains": remains });
    run.print_result(&result, || text(&plan.cluster, &applied) + &addresses(command, &applied, protection))?;
    if !remains.is_empty() {
        let lines = remains.iter().map(|drift| format!("\n  {drift}")).collect::<String>();
        run.print_note(&format!("the cluster still differs from the file:{lines}"));
    }
    Ok(exit)
}

/// Returns a warning if the plan blocks the access of this run to the cluster.
async fn lock_out_warning(
    run: &Run,
    cluster: &Cluster,
    (observed, plan): (&Observed, &Plan),
    time_budget: TimeBudget,
) -> miette::Result<Option<String>> {
    let asking = async { Ok(cluster.locked_out_address(observed, plan).await) };
    let address = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), asking).await?;
    Ok(address.map(|address| {
        format!(
            "after this, the cluster cannot be reached from here: access.allow does not include {address}, the address of this \
             run"
        )
    }))
}

/// Returns the health problems of a cluster that matches the file. Returns `None` if the nodes cannot be asked.
///
/// Only the nodes are asked, not the cloud.
async fn health_problems(
    run: &Run,
    cluster: &Cluster,
    observed: &Observed,
    time_budget: TimeBudget,
) -> miette::Result<Option<Vec<String>>> {
    if cluster.spec().masters().is_empty() {
        return Ok(None);
    }
    let deadline = time_budget.step_deadline(HEALTH_TIMEOUT).min(Instant::now() + HEALTH_TIMEOUT);
    let asked = async { cluster.status(&cluster.nodes()?, observed, deadline).await };
    match run.run_cancellable(deadline + ANSWER_GRACE, asked).await {
        Ok(status) => Ok(Some(status.problems.iter().map(ToString::to_string).collect())),
        Err(error) if error.is::<Interrupted>() => Err(error),
        Err(error) => {
            run.print_note(&format!("the health of the cluster is unknown: {error}"));
            Ok(None)
        }
    }
}

/// Describes the health of a cluster without changes, and the next step if there are problems.
fn health_text(problems: &[String]) -> String {
    if problems.is_empty() {
        return "the cluster is healthy".to_owned();
    }
    let shown: String =
        problems.iter().take(MAX_PROBLEMS_SHOWN).map(|problem| format!("\n  ! {problem}")).collect();
    let more = match problems.len().saturating_sub(MAX_PROBLEMS_SHOWN) {
        0 => String::new(),
        more => format!("\n  and {more} more"),
    };
    format!(
        "the cluster matches the file, but it is not healthy:{shown}{more}\n`mesostack status` shows the last log lines of failing \
         services; `mesostack heal` repairs the cluster"
    )
}

/// Checks that the nodes can be set up, if the plan does that.
fn check_steps_on_nodes(observed: &Observed, plan: &Plan) -> miette::Result<()> {
    if plan.has_steps_on_nodes() {
        check_machines_are_real(observed)?;
    }
    Ok(())
}

/// Applies a plan, and writes the journal of the run. Creates the private key if the plan needs one and there is none.
async fn apply_plan(
    run: &Run,
    cluster: &Cluster,
    command: &PlanCommand<'_>,
    observed: Observed,
    (plan, estimate): (&Plan, Option<Estimate>),
) -> miette::Result<Applied> {
    check_steps_on_nodes(&observed, plan)?;
    let mut cluster = cluster.clone();
    if plan.needs_key() && cluster.identity.is_none() {
        let path = cluster.spec().access.private_key.clone();
        let identity = tokio::task::spawn_blocking(move || find_or_make_key(&path))
            .await
            .context("could not look for the private key")?
            .context("the private key cannot be used")?;
        cluster.desired.key = Some(OperatorKey::of(&identity));
        cluster.identity = Some(identity);
    }
    let PlanCommand { name, confirmation, lease, time_budget, .. } = *command;
    let terminal =
        Terminal { run, cluster, confirmation, lease_options: LeaseOptions::default(), time_budget };
    Operation { lease, ..terminal.operation(name) }.apply_with_extra_agents(observed, plan, estimate).await
}

/// Names the interfaces of a cluster that was applied as a whole.
fn addresses(command: &PlanCommand<'_>, applied: &Applied, protection: Option<Protection>) -> String {
    let Some(address) = applied.public_address.filter(|_| command.checks_health) else {
        return String::new();
    };
    let url = |port| interface_url(address, port, protection);
    let password = match protection.is_some_and(|protection| protection.required.password) {
        true => ", and `mesostack credentials` the password of the interfaces",
        false => "",
    };
    format!(
        "\nMesos      {}\nMarathon   {}\n`mesostack output` lists the nodes{password}",
        url(MESOS_PORT),
        url(MARATHON_PORT)
    )
}

fn text(cluster: &str, applied: &Applied) -> String {
    let took = readable(Duration::from_secs_f64(applied.seconds.max(0.0)));
    format!(
        "cluster {cluster}: {} done in {took}, with {} and {}",
        counted(applied.steps, "step"),
        counted(applied.calls, "call"),
        counted(applied.jobs, "job")
    )
}
