//! `mesostack apply --secure` and `mesostack rotate`: change the protection of a running cluster, state by state.

use std::time::Duration;

use mesostack::{
    cluster::{self, Observed, Plan, lease::Lease},
    node::{NodeEndpoint, SshNodes},
    protection::{DataAccess, Goal, Protection, Transition},
    transfer::NodeSelection,
};
use remote::Command;
use serde_json::json;

use super::{
    apply::{CONFIRMATION_TIMEOUT, OBSERVE_TIMEOUT, PlanCommand, apply_plan, check_effects},
    arguments::{Confirmation, Rotate},
    cluster::Cluster,
    exit::Exit,
    lease::with_lease,
    report::UserError,
    run::{Run, TimeBudget},
    simulated::check_machines_are_real,
};

/// Time limit for a master to change the access rights of the data in ZooKeeper.
const ACCESS_TIMEOUT: Duration = Duration::from_secs(120);
/// Number of rounds after which the cluster counts as one that cannot be repaired.
const MAX_REPAIRS: u32 = 3;

/// Goal of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    /// The measures of the file.
    ToFile,
    /// New passwords and certificates. With `all`, also for ZooKeeper, and for Marathon at the masters.
    NewPasswords { all: bool },
}

impl Change {
    /// Checks that the change can begin, and does not undo what an interrupted command has done.
    fn check(self, current: Protection, is_marathon_stopped: bool) -> Result<(), UserError> {
        let (message, help) = match self {
            _ if is_marathon_stopped => {
                ("an upgrade of Marathon was interrupted", "`mesostack upgrade` continues it")
            }
            Self::NewPasswords { .. } if current.accepted.is_empty() => {
                ("the services of this cluster have no passwords", "`mesostack apply --secure` protects them")
            }
            Self::NewPasswords { .. } if current.accepted != current.required => {
                ("a change of the protection was interrupted", "`mesostack apply --secure` continues it")
            }
            _ => return Ok(()),
        };
        Err(UserError::new(message, help))
    }

    /// Returns the goal for a cluster in its first round. An interrupted change of passwords continues.
    fn goal(self, current: Protection, cluster: &Cluster) -> Goal {
        let goal = Goal {
            measures: current.used,
            generation: current.newest_generation(),
            masters_generation: current.masters_generation,
        };
        let continues = |all: bool| current.other_generation.is_some() && (!all || current.changes_owner());
        match self {
            Self::ToFile => Goal { measures: cluster.spec().security.measures, ..goal },
            Self::NewPasswords { all } if continues(all) => goal,
            Self::NewPasswords { all } => {
                let generation = goal.generation + 1;
                let masters_generation = if all { generation } else { goal.masters_generation };
                Goal { generation, masters_generation, ..goal }
            }
        }
    }
}

pub(super) async fn rotate(run: &Run, arguments: Rotate) -> miette::Result<Exit> {
    let time_budget = run.time_budget();
    let cluster = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), Cluster::open(run)).await?;
    with_lease(run, cluster, (arguments.lease_options, time_budget), async |run, cluster, lease| {
        let new_passwords = Change::NewPasswords { all: arguments.all };
        change(run, cluster, (lease, time_budget), arguments.confirmation, new_passwords).await
    })
    .await
}

/// Changes the protection of a running cluster. Each state is a plan of its own, so an interrupted change continues.
pub(super) async fn change(
    run: &Run,
    cluster: &Cluster,
    (lease, time_budget): (&Lease, TimeBudget),
    confirmation: Confirmation,
    change: Change,
) -> miette::Result<Exit> {
    let (mut repairs, mut goal) = (0, None);
    let command = PlanCommand::protection(lease, time_budget);
    loop {
        let (observed, plan) = observe(run, cluster, time_budget).await?;
        lease.expect_leftover_groups();
        let current = observed.protection().unwrap_or_else(Protection::none);
        change.check(current, observed.is_marathon_stopped())?;
        let is_first = goal.is_none();
        let goal = *goal.get_or_insert_with(|| change.goal(current, cluster));
        if is_first {
            let help = "nothing was changed. Run `mesostack apply` first: its plan says what it needs";
            let plan = check_effects(run, cluster, (&observed, plan.clone()), help, time_budget).await?;
            let question = match plan.is_empty() {
                true => overview(current, goal),
                false => Some(format!("First, as `mesostack apply` would do:\n{plan}\n\nContinue?")),
            };
            let Some(question) = question else {
                run.print_result(&json!({ "cluster": plan.cluster, "changed": false }), String::new)?;
                run.print_note("the services are protected as the file says");
                return Ok(Exit::Done);
            };
            let confirmed = confirmation.confirm(run, &question);
            if !run.run_cancellable(time_budget.step_deadline(CONFIRMATION_TIMEOUT), confirmed).await? {
                run.print_note("nothing was changed");
                return Ok(Exit::Failed);
            }
        }
        if !plan.is_empty() {
            repairs += 1;
            if repairs > MAX_REPAIRS {
                let message = "the cluster still differs from the file after several repairs";
                return Err(UserError::new(message, "`mesostack plan` shows the differences").into());
            }
            if current.may_have_mixed_clients() && !current.used.authentication {
                // An earlier release stopped in this state: servers that were not configured yet refused Mesos and Marathon.
                change_data_access(run, cluster, &observed, DataAccess::Everyone, time_budget).await?.ok();
            }
            apply_plan(run, cluster, &command, observed, (&plan, None)).await?;
            continue;
        }
        let Some((transition, next)) = current.next(goal) else {
            let result =
                json!({ "cluster": plan.cluster, "changed": true, "measures": goal.measures.names() });
            run.print_result(&result, || done_text(change, goal))?;
            return Ok(Exit::Done);
        };
        repairs = 0;
        run.print_note(describe(transition));
        let target = cluster.clone().protecting(next);
        let plan = cluster::plan(&target.desired, &observed);
        target.check_obstacles(&plan)?;
        if plan.is_empty() {
            let message = "the change of the protection has no steps";
            return Err(UserError::new(message, "`mesostack plan` shows the state of the cluster").into());
        }
        if current.gives_data_to_owner_before(next) {
            let owner = DataAccess::Owner;
            if let Err(reason) = change_data_access(run, cluster, &observed, owner, time_budget).await? {
                // Mesos and Marathon have access to it all the same.
                run.print_note(&format!(
                    "data that ZooKeeper had before keeps its access rights: {reason}. Only the cluster's own nodes reach \
                     ZooKeeper; `mesostack rotate --all` tries again"
                ));
            }
        }
        apply_plan(run, &target, &command, observed, (&plan, None)).await?;
    }
}

async fn observe(run: &Run, cluster: &Cluster, time_budget: TimeBudget) -> miette::Result<(Observed, Plan)> {
    let (observed, plan) =
        run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), cluster.plan()).await?;
    cluster.check_obstacles(&plan)?;
    check_machines_are_real(&observed)?;
    if observed.machines.is_empty() {
        let message = "the cluster has no nodes yet";
        return Err(UserError::new(message, "`mesostack apply` creates a protected cluster").into());
    }
    Ok((observed, plan))
}

/// Question that names what changes for users. Returns `None` without a change.
fn overview(current: Protection, goal: Goal) -> Option<String> {
    current.next(goal)?;
    let (added, removed) = (goal.measures.without(current.required), current.required.without(goal.measures));
    let mut text = "Masters restart one at a time, and agents keep their tasks.".to_owned();
    if added.tls || added.password {
        text += " The interfaces of Mesos and Marathon will need https and a password afterwards.";
    }
    if !removed.is_empty() {
        text += &format!(" Without protection afterwards: {}.", removed.names().join(", "));
    }
    if goal.generation != current.generation {
        text += " All passwords change; `mesostack credentials` prints the new ones.";
    }
    Some(text + "\nChange the protection of the services?")
}

fn describe(transition: Transition) -> &'static str {
    match transition {
        Transition::Accept => "the services learn the new protection, and still serve without it",
        Transition::Use => "clients inside the cluster change to it",
        Transition::Require => "the services require it",
    }
}

fn done_text(change: Change, goal: Goal) -> String {
    match change {
        Change::ToFile if goal.measures.is_empty() => "the services are open, as the file says".to_owned(),
        Change::ToFile => format!(
            "the services are protected by {}; `mesostack credentials` prints the password",
            goal.measures.names().join(", ")
        ),
        Change::NewPasswords { .. } => {
            "the passwords and certificates are new; `mesostack credentials` prints the password".to_owned()
        }
    }
}

/// Changes the access rights of the data in ZooKeeper, through the first master that answers. Returns the reason if none could.
async fn change_data_access(
    run: &Run,
    cluster: &Cluster,
    observed: &Observed,
    access: DataAccess,
    time_budget: TimeBudget,
) -> miette::Result<Result<(), String>> {
    let masters = cluster.select_endpoints(observed, &NodeSelection::Masters)?;
    let nodes = cluster.nodes()?;
    let mut changed = Err("no master answers".to_owned());
    for master in &masters {
        let script = async {
            let deadline = time_budget.step_deadline(ACCESS_TIMEOUT);
            Ok(run_access_script(&nodes, master, access, deadline).await)
        };
        changed = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), script).await?;
        if changed.is_ok() {
            break;
        }
    }
    Ok(changed)
}

async fn run_access_script(
    nodes: &SshNodes,
    master: &NodeEndpoint,
    access: DataAccess,
    deadline: tokio::time::Instant,
) -> Result<(), String> {
    let session = nodes.reach(master, deadline).await.map_err(|error| error.to_string())?;
    let command = Command::new(mesostack::node::access_script(&master.node, access)).as_root();
    let output =
        session.run_checked("changing ZooKeeper's access rights", &command, deadline, |_, _| ()).await;
    output.map(drop).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use mesostack::config::Measures;

    use super::*;

    #[test]
    fn rotate_continues_only_its_own_interrupted_change() {
        let (rotate, mut state) = (Change::NewPasswords { all: false }, Protection::none());
        let mut allowed = Vec::new();
        for generation in [1, 2] {
            while let Some((_, next)) =
                state.next(Goal { measures: Measures::ALL, generation, masters_generation: 1 })
            {
                state = next;
                allowed.push(rotate.check(state, false).is_ok());
                assert!(Change::ToFile.check(state, false).is_ok());
            }
        }
        assert_eq!(allowed, [false, false, true, true, true, true]);
        assert!(rotate.check(state, true).is_err());
    }
}
