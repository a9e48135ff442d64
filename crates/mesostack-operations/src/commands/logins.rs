//! Adds and removes named logins.
//!
//! All masters get the new secrets first. Then a tag names their number of changes, so that a plan configures each master.
//!
//! A removal does not wait for masters that are down. Before anything else changes, each of them gets a tag and leaves the load balancer
//! rules of the gateways. So it gets no public request when it returns, until a later plan has set it up.

use futures::future::try_join_all;
use mesostack_cluster::{Desired, Observed, RequestedChanges};
use mesostack_config::{NodeName, lengthened};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::{
    self as node, NodeEndpoint,
    protection::{LoginChanges, LoginGroup, LoginKind, LoginName, Protection, Secrets},
};
use miette::Result;
use serde_json::json;
use tokio::time::Instant;

use super::protect::{self, APPLY_FIRST, Change, after_plan, change_state};
use crate::{
    HEALTH_TIMEOUT, OBSERVE_TIMEOUT, Repairs,
    change::{Confirmed, Planned, Proposal, permit},
    earlier_logins::defaults_of_change,
    operation::Operation,
};

/// A change to the logins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoginChange {
    Add(LoginName, LoginKind),
    /// Adds a login for deployments that is limited to a group.
    AddForGroup(LoginName, LoginGroup),
    Remove(LoginName),
}

impl LoginChange {
    /// Returns the secrets with this change. They have it already after an interrupted run.
    fn apply_to(&self, mut secrets: Secrets) -> Result<Secrets, UserError> {
        match self {
            Self::Add(name, kind) => add_login(&mut secrets, name, *kind, &LoginGroup::default())?,
            Self::AddForGroup(name, group) => add_login(&mut secrets, name, LoginKind::Deploy, group)?,
            Self::Remove(name) => secrets.logins.remove(name),
        }
        Ok(secrets)
    }

    fn new_login(&self) -> Option<&LoginName> {
        match self {
            Self::Add(name, _) | Self::AddForGroup(name, _) => Some(name),
            Self::Remove(_) => None,
        }
    }

    fn describe(&self) -> String {
        let for_deployments = |name: &LoginName, group: &LoginGroup| {
            format!("The login {name} is added, for deployments in the group {group}.")
        };
        match self {
            Self::Add(name, LoginKind::Deploy) => for_deployments(name, &LoginGroup::default()),
            Self::AddForGroup(name, group) => for_deployments(name, group),
            Self::Add(name, kind) => format!("The login {name} is added, of the kind {kind}."),
            Self::Remove(name) => format!("The login {name} is removed."),
        }
    }

    /// Checks that a cluster with this protection can use the new login.
    fn check(&self, current: Protection) -> Result<()> {
        if !current.required.password && !matches!(self, LoginChange::Remove(_)) {
            let help = "remove `password = false` from [security], and run `mesostack apply --secure`";
            return Err(UserError::new("Mesos and Marathon in this cluster ask for no login", help).into());
        }
        let has_principals = current.frameworks && current.required.authentication;
        if !has_principals && matches!(self, LoginChange::Add(_, LoginKind::Framework)) {
            let message = "frameworks do not log in to this cluster's masters, so a framework could pretend to be Marathon";
            let help = "add a login of the kind full. Only a cluster that was created with `security.authentication` keeps \
                        frameworks apart";
            return Err(UserError::new(message, help).into());
        }
        Ok(())
    }
}

/// Adds a login. Fails if the name exists with another kind or another group.
fn add_login(
    secrets: &mut Secrets,
    name: &LoginName,
    kind: LoginKind,
    group: &LoginGroup,
) -> Result<(), UserError> {
    let conflict = |difference: String| {
        let help = format!("`mesostack credentials remove {name}` removes it");
        UserError::new(format!("the login {name} exists, and {difference}"), help)
    };
    if let Some(login) = secrets.logins.get(name)
        && login.kind != kind
    {
        return Err(conflict(format!("is of the kind {}", login.kind)));
    }
    if let Some(other) = secrets.logins.groups().get(name)
        && other != group
    {
        return Err(conflict(format!("has the group {other}")));
    }
    secrets.logins.add(name, kind, group);
    Ok(())
}

/// Names the services that restart for a change of the logins.
fn restarted_services(current: LoginChanges, next: LoginChanges) -> Vec<&'static str> {
    let mut services = Vec::new();
    if next != current {
        services.push("the gateways");
    }
    if next.frameworks != current.frameworks {
        services.push("the Mesos masters");
    }
    services
}

/// Changes the logins of a running cluster. Returns false if it had this change before, and `None` if the user does not want it.
///
/// The removal of a name that the masters do not have returns false. It changes nothing, unless an earlier change was interrupted:
/// that can be the removal of this name, so it is finished.
///
/// # Errors
/// The change was refused, or did not finish. The same change continues it.
pub async fn change_logins(operation: &Operation<'_>, change: &LoginChange) -> Result<Option<bool>> {
    let changing = operation.run(&permit::SECRETS, async |operation| {
        let observed = operation.observe(&operation.desired).await?;
        let desired = match change {
            LoginChange::Add(..) | LoginChange::AddForGroup(..) => operation.desired.clone(),
            LoginChange::Remove(_) => without_absent_masters(operation, &observed).await?,
        };
        let mut planned = plan(operation, &desired, observed).await?;
        let current = planned.observed.protection();
        change.check(current)?;
        operation.check(&mut planned, APPLY_FIRST).await?;
        let secrets = read_secrets(operation, &planned).await?;
        let removes_unknown_name =
            matches!(change, LoginChange::Remove(name) if secrets.logins.get(name).is_none());
        let logins = change.apply_to(secrets)?.logins.changes();
        // An interrupted change has saved the secrets without their tag, or has not configured all masters.
        let is_configuring = current.logins.all > 0 && planned.observed.record().is_reconfiguring_masters;
        if removes_unknown_name && logins == current.logins && !is_configuring {
            return Ok(Proposal::Done(false));
        }

        let restarts = restarted_services(current.logins, logins);
        let effect = if removes_unknown_name {
            "An interrupted change of the masters is finished.".to_owned()
        } else if restarts.is_empty() {
            "The logins stay as they are.".to_owned()
        } else {
            format!(
                "{} One at a time, {} restart. Tasks keep running.",
                change.describe(),
                restarts.join(" and ")
            )
        };
        let plan = planned.plan();
        let mut effects = after_plan(&planned, &effect);
        let absent =
            desired.changes().absent_masters.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        if !absent.is_empty() && logins.frameworks != current.logins.frameworks {
            effects +=
                &format!(" Without {absent}, the registry of Mesos can lack its quorum during each restart.");
        }
        if operation.command.is_dry_run() {
            let fields = json!({ "cluster": plan.cluster(), "changes": !restarts.is_empty(), "plan": plan });
            operation.show("logins", &fields, &effects)?;
        }
        if plan.is_empty() && restarts.is_empty() {
            return Ok(Proposal::Done(false));
        }
        Ok(Proposal::ask(format!("{effects}\nContinue?"), planned, async move |confirmed, planned| {
            carry_out(confirmed, planned, change.new_login(), |_, secrets| Ok(change.apply_to(secrets)?))
                .await?;
            if !absent.is_empty() {
                confirmed.operation.command.note(&absent_masters_note(&absent));
            }
            if removes_unknown_name {
                confirmed.operation.command.note("the interrupted change is finished");
            }
            Ok(!removes_unknown_name)
        }))
    });
    changing.await
}

fn absent_masters_note(absent: &str) -> String {
    format!(
        "the change has not reached {absent}. A master that has missed it gets no public requests for Mesos and Marathon, \
         but knows the earlier logins inside the cluster's network. `mesostack heal` or `mesostack apply` sets it up again"
    )
}

/// Carries out plans until the cluster matches the file. Returns the last plan, which has no steps.
pub(crate) async fn repair(confirmed: &Confirmed<'_>, mut planned: Planned) -> Result<Planned> {
    let operation = confirmed.operation;
    let mut repairs = Repairs::default();
    while repairs.needs(planned.plan())? {
        let desired = planned.desired.clone();
        confirmed.apply(planned).await?;
        planned = plan(operation, &desired, operation.observe(&desired).await?).await?;
    }
    Ok(planned)
}

/// Carries out the plan, and then gives the masters the secrets that `change` makes of the present ones.
///
/// A change of the logins also adds safe defaults. `new_login` is the login that the command creates.
pub(crate) async fn carry_out(
    confirmed: &Confirmed<'_>,
    planned: Planned,
    new_login: Option<&LoginName>,
    change: impl FnOnce(&Planned, Secrets) -> Result<Secrets>,
) -> Result<()> {
    let operation = confirmed.operation;
    let mut planned = repair(confirmed, planned).await?;
    // The repairs can have added passwords.
    let secrets = change(&planned, read_secrets(operation, &planned).await?)?;
    let current = planned.observed.protection();
    let logins = secrets.logins.changes();
    let task_secrets = secrets.of_tasks.changes.max(current.task_secrets);
    if logins == current.logins && task_secrets == current.task_secrets {
        return Ok(());
    }
    let next = Protection { revision: current.revision + 1, logins, task_secrets, ..current };
    let masters = masters(operation, &planned)?;
    if logins != current.logins {
        let safe_defaults = defaults_of_change(secrets.logins.clone(), new_login, &planned);
        planned.desired = planned.desired.adding_safe_defaults(safe_defaults);
    }
    planned = protect::plan_state(planned, next);
    if logins != current.logins && current.required.password {
        check_reaches_masters(&planned)?;
    }
    save_secrets(operation, &masters, &secrets).await?;
    change_state(confirmed, planned, current, next).await
}

/// Checks that a plan sets masters up. The planner postpones their restarts while another master cannot be created.
fn check_reaches_masters(planned: &Planned) -> Result<(), UserError> {
    if planned.plan().has_steps_on_nodes() {
        return Ok(());
    }
    match planned.plan().unresolved_drift().next() {
        Some(drift) => Err(UserError::new(
            format!(
                "the logins were not changed, since the masters cannot restart now: {}: {}",
                drift.what, drift.note
            ),
            "`mesostack plan` says what the masters need. Run the command again when `mesostack apply` has succeeded",
        )),
        None => Ok(()),
    }
}

/// Returns the plan that `apply` would make. Logins need what new passwords need: passwords, and no interrupted change of the
/// measures.
pub(crate) async fn plan(
    operation: &Operation<'_>,
    desired: &Desired,
    observed: Observed,
) -> Result<Planned> {
    protect::checked(
        operation,
        Planned::with_image(desired, observed, None),
        Change::NewPasswords { all: false },
    )
    .await
}

/// Limits the command to the masters that have their vote, if they are most but not all. Otherwise it changes the whole cluster.
async fn without_absent_masters(operation: &Operation<'_>, observed: &Observed) -> Result<Desired> {
    let existing = operation.desired.existing(observed);
    let spec = existing.spec();
    let inventory = operation.inventory(observed);
    let runs = |master: &_| observed.runs(&node::host_name(spec, master));
    let running =
        spec.masters().into_iter().filter(runs).filter_map(|master| inventory.endpoint(master).ok());
    let running = running.collect::<Vec<_>>();
    let nodes = operation.nodes()?;
    let asking = async { Ok(nodes.status(&running, &[], Instant::now() + lengthened(HEALTH_TIMEOUT)).await) };
    let status = operation.cancellable(OBSERVE_TIMEOUT, asking).await?;
    let (present, absent): (Vec<_>, Vec<_>) =
        spec.masters().into_iter().partition(|master| status.missing_for_vote(&master.name()).is_none());
    if absent.is_empty() || present.len() < usize::from(spec.quorum()) {
        return Ok(operation.desired.clone());
    }
    let only = Some(present.iter().map(NodeName::from).collect());
    let absent_masters = absent.iter().map(|master| node::host_name(spec, master)).collect();
    Ok(existing.with_changes(RequestedChanges { only, absent_masters, ..RequestedChanges::default() }))
}

/// Returns the masters that the command changes, without those whose logins are outdated.
pub(super) fn masters(
    operation: &Operation<'_>,
    Planned { desired, observed, .. }: &Planned,
) -> Result<Vec<NodeEndpoint>> {
    let mut masters = desired.spec().masters();
    masters.retain(|master| {
        desired.changes().include(master)
            && !observed.record().node(&node::host_name(desired.spec(), master)).has_outdated_logins
    });
    operation.inventory(observed).existing_endpoints(masters)
}

/// Asks the masters, and returns the secrets with the newest logins.
pub(crate) async fn read_secrets(operation: &Operation<'_>, planned: &Planned) -> Result<Secrets> {
    let masters = masters(operation, planned)?;
    let nodes = operation.nodes()?;
    let deadline = operation.time_budget.step_deadline(OBSERVE_TIMEOUT);
    let reading = async {
        let texts = try_join_all(masters.iter().map(|master| nodes.read_secrets(master, deadline))).await;
        let texts = texts.context(
            "a new login, or a change of a secret, needs all masters, and removing a login needs a majority of them; `mesostack status` \
             shows what a master lacks",
        )?;
        let copies = texts.iter().flatten().map(Secrets::parse).collect::<Result<Vec<_>, _>>();
        let copies = copies.context("the secrets of a master cannot be used")?;
        let newest = copies
            .into_iter()
            .max_by_key(|secrets| (secrets.newest().map(|(generation, _)| generation), secrets.changes()));
        let help = "`mesostack apply` finishes the set-up of the masters";
        Ok(newest.ok_or_else(|| UserError::new("no master has the passwords", help))?)
    };
    operation.cancellable(2 * OBSERVE_TIMEOUT, reading).await
}

async fn save_secrets(operation: &Operation<'_>, masters: &[NodeEndpoint], secrets: &Secrets) -> Result<()> {
    let nodes = operation.nodes()?;
    let text = secrets.to_text();
    let deadline = operation.time_budget.step_deadline(OBSERVE_TIMEOUT);
    let saving = async {
        let saved =
            try_join_all(masters.iter().map(|master| nodes.save_secrets(master, &text, deadline))).await;
        saved.map(drop).context("the change could not be saved on all masters; the same command continues")
    };
    operation.cancellable(2 * OBSERVE_TIMEOUT, saving).await
}
