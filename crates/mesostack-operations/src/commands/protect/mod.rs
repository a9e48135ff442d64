//! Changes the protection of a running cluster, state by state. Each state is a plan of its own, so an interrupted change
//! continues.

mod texts;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures::FutureExt;
use mesostack_cluster::{
    Observed, RequestedChanges,
    planner::{HostKeyChoice, encryption_obstacle, missing_safe_defaults, plan_host_keys},
};
use mesostack_config::{NodeName, Risk, SafeDefault, Spec};
use mesostack_messages::{
    UserError,
    events::{Listener, Steps},
};
use mesostack_node::{
    NodeEndpoint,
    protection::{DataAccess, Goal, Protection},
};
use miette::{Result, miette};
use tokio::time::Instant;

pub(crate) use self::texts::after_plan;
use self::texts::{describe, overview, question, restarts_services, show_effects};
use crate::{
    DeadlinePassed, Interrupted, OBSERVE_TIMEOUT, Repairs,
    change::{
        Confirmed, Planned, Proposal,
        permit::{self, Permit},
    },
    check_machines_are_real, check_obstacles,
    earlier_logins::unnoticed_defaults,
    node_requests::Services,
    operation::Operation,
    tunnels, zookeeper_logins,
};

/// Time limit for a master to change the access rights of the data in ZooKeeper.
const ACCESS_TIMEOUT: Duration = Duration::from_secs(120);

/// The advice for a plan that would destroy persistent volumes.
pub(crate) const APPLY_FIRST: &str =
    "nothing was changed. Run `mesostack apply` first: its plan says what it needs";

/// Goal of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// The measures of the file.
    ToFile,
    /// New passwords and certificates. With `all`, also for ZooKeeper, and for Marathon at the masters.
    NewPasswords { all: bool },
}

impl Change {
    fn permit(self) -> &'static Permit {
        match self {
            Self::ToFile => &permit::SECURE,
            Self::NewPasswords { .. } => &permit::SECRETS,
        }
    }

    /// Checks that the change can begin, and does not undo what an interrupted command has done.
    fn check(self, current: Protection, is_marathon_stopped: bool) -> Result<(), UserError> {
        if is_marathon_stopped {
            return Err(UserError::new(
                "an upgrade of Marathon was interrupted",
                "`mesostack upgrade` continues it",
            ));
        }
        if self == Self::ToFile {
            return Ok(());
        }
        if current.accepted.is_empty() {
            return Err(UserError::new(
                "the services of this cluster have no passwords",
                "`mesostack apply --secure` protects them",
            ));
        }
        if current.accepted != current.required {
            return Err(UserError::new(
                "a change of the protection was interrupted",
                "`mesostack apply --secure` continues it",
            ));
        }
        Ok(())
    }

    /// Returns the goal for a cluster in its first round. An interrupted change of passwords continues.
    pub(crate) fn goal(self, current: Protection, spec: &Spec) -> Goal {
        let goal = Goal {
            measures: current.used,
            generation: current.newest_generation(),
            masters_generation: current.masters_generation,
        };
        let continues = |all: bool| current.other_generation.is_some() && (!all || current.changes_owner());
        match self {
            Self::ToFile => Goal { measures: spec.security.measures, ..goal },
            Self::NewPasswords { all } if continues(all) => goal,
            Self::NewPasswords { all } => {
                let generation = goal.generation + 1;
                let masters_generation = if all { generation } else { goal.masters_generation };
                Goal { generation, masters_generation, ..goal }
            }
        }
    }
}

/// The end of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protected {
    /// The cluster needed no change.
    Unchanged,
    /// The cluster has reached this goal.
    Changed(Goal),
}

/// Changes the protection of a running cluster. Returns `None` if the user does not want that.
///
/// # Errors
/// The change was refused, or did not finish. The same change continues it.
pub async fn protect(operation: &Operation<'_>, change: Change) -> Result<Option<Protected>> {
    let protecting = operation.run(change.permit(), async |operation| {
        let mut planned = plan(operation, change).await?;
        if planned.desired.changes().only.is_some() {
            operation
                .command
                .note("the cloud's limits allow no new machines, so only the existing nodes are changed");
        }
        let current = planned.observed.protection();
        let goal = change.goal(current, operation.desired.spec());
        if goal.measures.encryption {
            let obstacle = encryption_obstacle(&planned.desired, &planned.observed);
            check_obstacles(obstacle.as_slice(), &operation.source)?;
        }
        operation.check(&mut planned, APPLY_FIRST).await?;
        let spec = operation.desired.spec();
        let closes_zookeeper = change == Change::ToFile
            && !spec.accepts(Risk::WritableZooKeeper)
            && goal.measures.authentication
            && zookeeper_logins::are_missing(operation, &planned.observed).await?;
        let replaces_host_keys =
            change == Change::ToFile && !goal.measures.is_empty() && !spec.accepts(Risk::ReadableHostKeys);
        let host_keys = replaces_host_keys.then_some(HostKeyChoice::FromUserData);
        let new_keys =
            host_keys.map_or(0, |choice| choice.host_names(&planned.desired, &planned.observed).len());
        let safe_defaults = match change {
            Change::ToFile => {
                let unnoticed = unnoticed_defaults(operation, &planned).boxed_local().await;
                &missing_safe_defaults(&planned.desired, &planned.observed) | &unnoticed
            }
            Change::NewPasswords { .. } => BTreeSet::new(),
        };
        let overview = overview(current, goal, closes_zookeeper, new_keys, &safe_defaults, spec);
        if operation.command.is_dry_run() {
            let restarts =
                current.next(goal).is_some() || safe_defaults.iter().copied().any(restarts_services);
            show_effects(operation, &planned, goal, restarts, overview.as_deref())?;
        }
        let Some(question) = question(&planned, overview) else {
            return Ok(Proposal::Done(Protected::Unchanged));
        };
        Ok(Proposal::ask(question, planned, async move |confirmed, planned| {
            let mut reached =
                reach_goal(confirmed, planned, change, goal, host_keys.filter(|_| new_keys > 0)).await?;
            if !safe_defaults.is_empty() {
                Box::pin(add_safe_defaults(confirmed, reached, safe_defaults)).await?;
                reached = Box::pin(plan(confirmed.operation, change)).await?;
            }
            if closes_zookeeper {
                zookeeper_logins::require_and_record(confirmed, reached).await?;
            }
            Ok(Protected::Changed(goal))
        }))
    });
    protecting.await
}

/// Carries out the plan, and then brings the cluster from state to state. Returns the last plan, which has no steps.
///
/// The chosen nodes get new `host_keys` before the first state, so that no holder of an earlier key can receive a state's secrets.
pub(crate) async fn reach_goal(
    confirmed: &Confirmed<'_>,
    mut planned: Planned,
    change: Change,
    goal: Goal,
    mut host_keys: Option<HostKeyChoice>,
) -> Result<Planned> {
    let mut repairs = Repairs::default();
    loop {
        let current = planned.observed.protection();
        if !goal.measures.encryption
            && let Some(next) = tunnels::abandoned(&planned, current)
        {
            change_state(confirmed, plan_state(planned, next), current, next).await?;
        } else if repairs.needs(planned.plan())? {
            if current.may_have_mixed_clients() && !current.used.authentication {
                // An earlier release stopped in this state: servers that were not configured yet refused Mesos and Marathon.
                change_data_access(confirmed, &planned.observed, DataAccess::Everyone).await?.ok();
            }
            confirmed.apply(planned).await?;
        } else if let Some(choice) = host_keys.take() {
            replace_host_keys(confirmed, planned, choice).await?;
        } else if let Some((transition, next)) = current.next(goal) {
            tunnels::check(confirmed.operation, &planned, current, next).await?;
            confirmed.operation.command.note(describe(transition));
            change_state(confirmed, plan_state(planned, next), current, next).await?;
        } else {
            return Ok(planned);
        }
        planned = plan(confirmed.operation, change).await?;
    }
}

/// Records these defaults, and configures the nodes for them. `unchanged` is the cluster's plan, which has no steps.
async fn add_safe_defaults(
    confirmed: &Confirmed<'_>,
    unchanged: Planned,
    safe_defaults: BTreeSet<SafeDefault>,
) -> Result<()> {
    let desired = unchanged.desired.adding_safe_defaults(safe_defaults);
    let planned = Planned::with_image(&desired, unchanged.observed, None);
    check_obstacles(&planned.plan().obstacles(), &confirmed.operation.source)?;
    confirmed.apply(planned).await.map(drop)
}

/// Gives the chosen nodes new host keys. `unchanged` is the cluster's plan, which has no steps.
pub(crate) async fn replace_host_keys(
    confirmed: &Confirmed<'_>,
    unchanged: Planned,
    choice: HostKeyChoice,
) -> Result<()> {
    let Planned { desired, observed, .. } = unchanged;
    let plan = plan_host_keys(&desired, &observed, choice);
    if plan.is_empty() {
        return Ok(());
    }
    confirmed.apply(Planned::new(&desired, observed, plan)).await.map(drop)
}

/// Returns the plan that `apply` would make, if the cluster can have this change.
pub(crate) async fn plan(operation: &Operation<'_>, change: Change) -> Result<Planned> {
    checked(operation, operation.plan(&operation.desired, None).await?, change).await
}

/// Returns a plan if it has no obstacles, and the cluster can have this change.
///
/// The change itself needs no new machine. So if only limits prevent the plan, the nodes without a machine are left to `apply`.
pub(crate) async fn checked(
    operation: &Operation<'_>,
    mut planned: Planned,
    change: Change,
) -> Result<Planned> {
    planned.draft().inspect_limits(operation).await?;
    let Planned { desired, observed, .. } = &planned;
    let obstacles = planned.plan().obstacles();
    if !obstacles.is_empty() && obstacles.iter().all(|obstacle| obstacle.is_limit) {
        let present = observed.machines.iter().filter(|machine| machine.state.is_usable());
        let only = Some(
            present
                .filter_map(|machine| NodeName::of_host(desired.cluster(), &machine.reference.name))
                .collect(),
        );
        let limited =
            desired.existing(observed).with_changes(RequestedChanges { only, ..desired.changes().clone() });
        planned = Planned::with_image(&limited, planned.observed, None);
    }
    check_obstacles(&planned.plan().obstacles(), &operation.source)?;
    check_machines_are_real(&planned.observed)?;
    if planned.observed.machines.is_empty() {
        let message = "the cluster has no nodes yet";
        return Err(UserError::new(message, "`mesostack apply` creates a protected cluster").into());
    }
    change.check(planned.observed.protection(), planned.observed.record().is_marathon_stopped)?;
    operation.check_permit(change.permit(), &planned).await?;
    Ok(planned)
}

/// Returns the plan that brings a cluster into the next state. `unchanged` is its plan, which has no steps.
pub(crate) fn plan_state(unchanged: Planned, next: Protection) -> Planned {
    let RequestedChanges { only, absent_masters, safe_defaults, .. } = unchanged.desired.changes().clone();
    let changes = RequestedChanges {
        protection: Some(next),
        only,
        absent_masters,
        safe_defaults,
        ..RequestedChanges::default()
    };
    Planned::with_image(&unchanged.desired.with_changes(changes), unchanged.observed, None)
}

/// Carries out the plan that [`plan_state`] has made for the state `next`.
pub(crate) async fn change_state(
    confirmed: &Confirmed<'_>,
    planned: Planned,
    current: Protection,
    next: Protection,
) -> Result<()> {
    let operation = confirmed.operation;
    check_obstacles(&planned.plan().obstacles(), &operation.source)?;
    if planned.plan().is_empty() {
        let message = "the change of the protection has no steps";
        return Err(UserError::new(message, "`mesostack plan` shows the state of the cluster").into());
    }
    if let Some(access) = current.data_access_before(next)
        && let Err(reason) = change_data_access(confirmed, &planned.observed, access).await?
    {
        let message = format!("the data in ZooKeeper still has its earlier access rights: {reason}");
        return Err(
            UserError::new(message, "check `mesostack status`, and run the same command again").into()
        );
    }
    confirmed.apply(planned).await.map(drop)
}

/// Changes the access rights of the data in ZooKeeper, through the first master that answers. Returns the reason if none could.
async fn change_data_access(
    confirmed: &Confirmed<'_>,
    observed: &Observed,
    access: DataAccess,
) -> Result<Result<()>> {
    let changed = confirmed.with_journal(async |listener| {
        let request = async |nodes: &dyn Services, master: &NodeEndpoint, deadline| {
            nodes.change_data_access(master, access, deadline).await?;
            if access == DataAccess::Owner && observed.record().requires_zookeeper_logins {
                // The rights of ZooKeeper's root name the earlier password too.
                zookeeper_logins::request(nodes, master, deadline).await?;
            }
            Ok(())
        };
        change_access_rights(confirmed.operation, observed, listener, request).await
    });
    match changed.await {
        Err(stopped) if stopped.is::<Interrupted>() || stopped.is::<DeadlinePassed>() => Err(stopped),
        changed => Ok(changed),
    }
}

/// Sends a request that changes ZooKeeper's access rights to one master after another, until the request succeeds.
pub(crate) async fn change_access_rights(
    operation: &Operation<'_>,
    observed: &Observed,
    listener: Arc<dyn Listener>,
    request: impl AsyncFn(&dyn Services, &NodeEndpoint, Instant) -> Result<()>,
) -> Result<()> {
    let masters = operation.inventory(observed).masters()?;
    let nodes = operation.nodes()?;
    let changing = async {
        let mut changed = Err(miette!("no master answers"));
        for master in &masters {
            let deadline = operation.time_budget.step_deadline(ACCESS_TIMEOUT);
            let asking = async { Ok(request(&*nodes, master, deadline).await) };
            changed = operation.cancellable(OBSERVE_TIMEOUT, asking).await?;
            if changed.is_ok() {
                break;
            }
        }
        changed
    };
    let steps = Steps { phase: "nodes", listener };
    steps.run("change ZooKeeper's access rights", changing.boxed_local(), |()| None).await
}

#[cfg(test)]
mod tests {
    use mesostack_config::Measures;

    use super::*;

    #[test]
    fn rotate_continues_only_its_own_interrupted_change() {
        let rotate = Change::NewPasswords { all: false };
        let mut state = Protection::none();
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
