//! Adds and removes named logins.
//!
//! All masters get the new secrets first. Then a tag names their number of changes, so that a plan configures each master.
//!
//! A removal does not wait for masters that are down. Before anything else changes, each of them gets a tag and leaves the load balancer
//! rules of the gateways. So it gets no public request when it returns, until a later plan has set it up.

use futures::future::try_join_all;
use mesostack_cluster::{Desired, Observed, RequestedChanges};
use mesostack_config::{NodeName, Role};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::{
    self as node, NodeEndpoint,
    protection::{LoginGroup, LoginKind, LoginName, Protection, Secrets},
};
use miette::Result;
use serde_json::json;
use tokio::time::Instant;

use super::{
    HEALTH_TIMEOUT, OBSERVE_TIMEOUT, Operation, Planned, Repairs,
    change::{Confirmed, Proposal, permit},
    protect,
    protect::{APPLY_FIRST, Change, after_plan, change_state, protection_of},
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
    /// Returns the name, and the kind and the group of a login that is added.
    fn parts(&self) -> (&LoginName, Option<(LoginKind, LoginGroup)>) {
        match self {
            Self::Add(name, kind) => (name, Some((*kind, LoginGroup::default()))),
            Self::AddForGroup(name, group) => (name, Some((LoginKind::Deploy, group.clone()))),
            Self::Remove(name) => (name, None),
        }
    }

    /// Returns the secrets with this change. They have it already after an interrupted run.
    fn apply_to(&self, mut secrets: Secrets) -> Result<Secrets, UserError> {
        match self.parts() {
            (name, Some((kind, group))) => {
                let other_kind = secrets.logins.get(name).filter(|login| login.kind != kind);
                let other_group = secrets.logins.groups().get(name).filter(|other| **other != group);
                let other_kind = other_kind.map(|other| format!("is of the kind {}", other.kind));
                if let Some(other) = other_kind.or(other_group.map(|other| format!("has the group {other}")))
                {
                    let help = format!("`mesostack credentials remove {name}` removes it");
                    return Err(UserError::new(format!("the login {name} exists, and {other}"), help));
                }
                secrets.logins.add_for_group(name, kind, &group);
            }
            (name, None) => secrets.logins.remove(name),
        }
        Ok(secrets)
    }

    fn describe(&self) -> String {
        match self.parts() {
            (name, Some((LoginKind::Deploy, group))) => {
                format!("The login {name} is added, for deployments in the group {group}.")
            }
            (name, Some((kind, _))) => format!("The login {name} is added, of the kind {kind}."),
            (name, None) => format!("The login {name} is removed."),
        }
    }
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
        let current = protection_of(&planned);
        if !current.required.password && !matches!(change, LoginChange::Remove(_)) {
            let help = "remove `password = false` from [security], and run `mesostack apply --secure`";
            return Err(UserError::new("Mesos and Marathon in this cluster ask for no login", help).into());
        }
        let has_principals = current.frameworks && current.required.authentication;
        if !has_principals && matches!(change, LoginChange::Add(_, LoginKind::Framework)) {
            let message = "frameworks do not log in to this cluster's masters, so a framework could pretend to be Marathon";
            let help = "add a login of the kind full. Only a cluster that was created with `security.authentication` keeps \
                        frameworks apart";
            return Err(UserError::new(message, help).into());
        }
        operation.check(&mut planned, APPLY_FIRST).await?;
        let secrets = read_secrets(operation, &planned).await?;
        let is_unknown = matches!(change, LoginChange::Remove(name) if secrets.logins.get(name).is_none());
        let logins = change.apply_to(secrets)?.logins.changes();
        // An interrupted change has saved the secrets without their tag, or has not configured all masters.
        let is_configuring = current.logins.all > 0 && planned.observed.record().is_reconfiguring_masters();
        if is_unknown && logins == current.logins && !is_configuring {
            return Ok(Proposal::Done(false));
        }
        let restarts = [
            ("the gateways", logins != current.logins),
            ("the Mesos masters", logins.frameworks != current.logins.frameworks),
        ];
        let restarts =
            restarts.into_iter().filter_map(|(what, restarts)| restarts.then_some(what)).collect::<Vec<_>>();
        let plan = &planned.plan;
        let mut effects = after_plan(
            plan,
            &match restarts.is_empty() {
                _ if is_unknown => "An interrupted change of the masters is finished.".to_owned(),
                true => "The logins stay as they are.".to_owned(),
                false => format!(
                    "{} One at a time, {} restart. Tasks keep running.",
                    change.describe(),
                    restarts.join(" and ")
                ),
            },
        );
        let absent = desired.changes.absent_masters.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        if !absent.is_empty() && logins.frameworks != current.logins.frameworks {
            effects += &format!(" Without {absent}, the registry of Mesos can lack its quorum during each restart.");
        }
        if operation.command.is_dry_run() {
            let fields = json!({ "cluster": plan.cluster, "changes": !restarts.is_empty(), "plan": plan });
            operation.show("logins", &fields, &effects)?;
        }
        if plan.is_empty() && restarts.is_empty() {
            return Ok(Proposal::Done(false));
        }
        Ok(Proposal::ask(format!("{effects}\nContinue?"), planned, async move |confirmed, planned| {
            carry_out(confirmed, planned, |_, secrets| Ok(change.apply_to(secrets)?)).await?;
            if !absent.is_empty() {
                confirmed.operation.command.note(&format!(
                    "the change has not reached {absent}. A master that has missed it gets no public requests for Mesos and Marathon, \
                     but knows the earlier logins inside the cluster's network. `mesostack heal` or `mesostack apply` sets it up again"
                ));
            }
            if is_unknown {
                confirmed.operation.command.note("the interrupted change is finished");
            }
            Ok(!is_unknown)
        }))
    });
    changing.await
}

/// Carries out the plan, and then gives the masters the secrets that `change` makes of the present ones.
pub(super) async fn carry_out(
    confirmed: &Confirmed<'_>,
    mut planned: Planned,
    change: impl FnOnce(&Planned, Secrets) -> Result<Secrets>,
) -> Result<()> {
    let operation = confirmed.operation;
    let mut repairs = Repairs::default();
    while repairs.needs(&planned.plan)? {
        let desired = planned.desired.clone();
        confirmed.apply(planned).await?;
        planned = plan(operation, &desired, operation.observe(&desired).await?).await?;
    }
    // The repairs can have added passwords.
    let secrets = change(&planned, read_secrets(operation, &planned).await?)?;
    let current = protection_of(&planned);
    let logins = secrets.logins.changes();
    let task_secrets = secrets.of_tasks.changes.max(current.task_secrets);
    if (logins, task_secrets) == (current.logins, current.task_secrets) {
        return Ok(());
    }
    let next = Protection { revision: current.revision + 1, logins, task_secrets, ..current };
    let masters = masters(operation, &planned)?;
    planned = protect::plan_state(planned, next);
    if logins != current.logins && current.required.password {
        check_reaches_masters(&planned)?;
    }
    save_secrets(operation, &masters, &secrets).await?;
    change_state(confirmed, planned, current, next).await
}

/// Checks that a plan sets masters up. The planner postpones their restarts while another master cannot be created.
fn check_reaches_masters(Planned { plan, .. }: &Planned) -> Result<(), UserError> {
    match plan.drift.iter().find(|drift| drift.holds_up).filter(|_| !plan.has_steps_on_nodes()) {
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
pub(super) async fn plan(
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
    let spec = &existing.spec;
    let inventory = operation.inventory(observed);
    let runs = |master: &_| observed.runs(&node::host_name(spec, master));
    let running =
        spec.masters().into_iter().filter(runs).filter_map(|master| inventory.endpoint(master).ok());
    let running = running.collect::<Vec<_>>();
    let nodes = operation.nodes()?;
    let asking = async { Ok(nodes.status(&running, &[], Instant::now() + HEALTH_TIMEOUT).await) };
    let status = operation.cancellable(OBSERVE_TIMEOUT, asking).await?;
    let (present, absent): (Vec<_>, Vec<_>) =
        spec.masters().into_iter().partition(|master| status.missing_for_vote(&master.name()).is_none());
    if absent.is_empty() || present.len() < usize::from(spec.quorum()) {
        return Ok(operation.desired.clone());
    }
    let only =
        Some(present.iter().map(|master| NodeName { role: Role::Master, number: master.number }).collect());
    let absent_masters = absent.iter().map(|master| node::host_name(spec, master)).collect();
    Ok(existing.with_changes(RequestedChanges { only, absent_masters, ..RequestedChanges::default() }))
}

/// Returns the masters that the command changes, without those whose logins are outdated.
fn masters(
    operation: &Operation<'_>,
    Planned { desired, observed, .. }: &Planned,
) -> Result<Vec<NodeEndpoint>> {
    let mut masters = desired.spec.masters();
    masters.retain(|one| {
        desired.changes.include(one) && !observed.has_outdated_logins(&node::host_name(&desired.spec, one))
    });
    operation.inventory(observed).existing_endpoints(masters)
}

/// Asks the masters, and returns the secrets with the newest logins.
pub(super) async fn read_secrets(operation: &Operation<'_>, planned: &Planned) -> Result<Secrets> {
    let masters = masters(operation, planned)?;
    let nodes = operation.nodes()?;
    let deadline = operation.time_budget.step_deadline(OBSERVE_TIMEOUT);
    let reading = async {
        let texts = try_join_all(masters.iter().map(|master| nodes.read_secrets(master, deadline))).await;
        let texts = texts.context(
            "a new login, or a change of a secret, needs all masters, and removing a login needs a majority of them; `mesostack status` \
             shows what a master lacks",
        )?;
        let all = texts.iter().flatten().map(Secrets::parse).collect::<Result<Vec<_>, _>>();
        let all = all.context("the secrets of a master cannot be used")?;
        let newest =
            all.into_iter().max_by_key(|one| (one.newest().map(|(generation, _)| generation), one.changes()));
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
