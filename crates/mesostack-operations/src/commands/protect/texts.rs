//! The texts before and during a change of the protection.

use std::collections::BTreeSet;

use mesostack_cluster::{Action, OUTDATED_EXPORTS};
use mesostack_config::{EXECUTOR_PORTS, SafeDefault, Spec};
use mesostack_messages::counted;
use mesostack_node::protection::{Goal, Protection, Transition};
use miette::Result;
use serde_json::json;

use crate::{change::Planned, operation::Operation, zookeeper_logins};

/// Shows the effects that the question names in other runs.
pub(super) fn show_effects(
    operation: &Operation<'_>,
    planned: &Planned,
    goal: Goal,
    restarts: bool,
    overview: Option<&str>,
) -> Result<()> {
    let current = planned.observed.protection();
    let plan = planned.plan();
    let fields = json!({
        "cluster": plan.cluster(), "measures": goal.measures.names(), "restarts": restarts,
        "new_passwords": goal.generation != current.generation, "plan": plan,
    });
    let overview = overview.unwrap_or("The services are protected as the file says.");
    operation.show("protection", &fields, &after_plan(planned, overview))
}

/// Returns the question before the first change. Returns `None` without a change.
pub(super) fn question(planned: &Planned, overview: Option<String>) -> Option<String> {
    let question = match overview {
        Some(overview) => overview + "\nChange the protection of the services?",
        None if planned.plan().is_empty() => return None,
        None => "Continue?".to_owned(),
    };
    Some(after_plan(planned, &question))
}

/// Puts a plan before a text, if it has steps.
pub(crate) fn after_plan(planned: &Planned, text: &str) -> String {
    let plan = planned.plan();
    if plan.is_empty() {
        text.to_owned()
    } else if plan.steps().iter().any(|step| matches!(step.action, Action::ExcludeMaster(_))) {
        format!("First, since not all masters serve:\n{plan}\n\n{text}")
    } else {
        format!("First, as `mesostack apply` would do:\n{plan}\n\n{text}")
    }
}

/// Names what changes for users. `new_keys` is the number of nodes that get a new host key. Returns `None` without a change.
pub(super) fn overview(
    current: Protection,
    goal: Goal,
    closes_zookeeper: bool,
    new_keys: usize,
    safe_defaults: &BTreeSet<SafeDefault>,
    spec: &Spec,
) -> Option<String> {
    let of_keys = (new_keys > 0)
        .then(|| format!("The SSH host keys of {} change. {OUTDATED_EXPORTS}.", counted(new_keys, "node")));
    let of_zookeeper = closes_zookeeper.then(|| zookeeper_logins::EFFECTS.to_owned());
    let texts = overview_of_states(current, goal).into_iter().chain(of_zookeeper).chain(of_keys);
    let of_defaults = safe_defaults.iter().map(|default| effect_of(*default).to_owned());
    let closes_ports = safe_defaults.contains(&SafeDefault::ClosedMesosPorts)
        && spec.agents().iter().any(|agent| !spec.offers_executor_ports(agent));
    let of_ports = closes_ports.then(|| {
        format!(
            "Agents that offer no ports from {} on will then close them to tasks.",
            EXECUTOR_PORTS.start()
        )
    });
    texts.chain(of_defaults).chain(of_ports).reduce(|first, second| format!("{first} {second}"))
}

/// Returns false for the one default that is only a record. The gateways tell `apps` about the user of new applications.
pub(super) fn restarts_services(default: SafeDefault) -> bool {
    default != SafeDefault::ConfinedLogins
}

fn effect_of(default: SafeDefault) -> &'static str {
    match default {
        SafeDefault::UnprivilegedTasks | SafeDefault::UnprivilegedNewApplications => {
            "`mesostack apps` will give each new application that names no user the user nobody. Existing applications keep root."
        }
        SafeDefault::ClosedRootDisks => {
            "Marathon restarts on one master at a time, and will then create volumes on root disks only for caches. Existing \
             volumes stay."
        }
        SafeDefault::HiddenVariables => {
            "The gateways restart, and will then give read-only logins neither the values of variables nor Marathon's events."
        }
        SafeDefault::ConfinedLogins => "All logins for deployments have the limits of a team already.",
        SafeDefault::SeparatedTeams => {
            "A team's tasks will then connect only to each other and as [clients] says, and no task restarts. A team's task in a \
             bridge network counts as outside of teams if it has started before this version's first `apply`, so restart it first. \
             The checks of pods and of Docker will follow no redirect. A team's check with a fixed `port` that could reach others \
             goes on, and only operators can then change its definition."
        }
        SafeDefault::ClosedMesosPorts => {
            "Mesos restarts on the agents, and will then obey no task. Marathon's tasks keep running, but a job that is just \
             starting fails, and the tasks of frameworks without checkpointing end."
        }
    }
}

fn overview_of_states(current: Protection, goal: Goal) -> Option<String> {
    current.next(goal)?;
    let added = goal.measures.without(current.required);
    let removed = current.required.without(goal.measures);
    let changed = added.or(current.accepted.without(goal.measures));
    let changes_only_encryption = changed.names() == ["encryption"]
        && current.other_generation.is_none()
        && goal.generation == current.generation;
    let mut text = if changes_only_encryption {
        "The nodes change how they reach each other, and Mesos, Marathon and all tasks keep running."
            .to_owned()
    } else {
        "Masters restart one at a time, and agents keep their tasks.".to_owned()
    };
    if added.tls || added.password {
        text += " Clients of Mesos and Marathon will need https and a password afterwards.";
    }
    if !removed.is_empty() {
        text += &format!(" Without protection afterwards: {}.", removed.names().join(", "));
    }
    if goal.generation != current.generation {
        text += " All passwords change; `mesostack credentials` prints the new ones.";
        if current.logins.all > 0 {
            text += " Named logins keep theirs.";
        }
        if goal.measures.encryption && goal.masters_generation == goal.generation {
            text += " Each node gets a new key for WireGuard.";
        }
    }
    Some(text)
}

pub(super) fn describe(transition: Transition) -> &'static str {
    match transition {
        Transition::Accept => "the services learn the new protection, and still serve without it",
        Transition::Use => "clients inside the cluster change to it",
        Transition::Require => "the services require it",
    }
}
