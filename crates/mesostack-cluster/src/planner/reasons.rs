//! Reasons that a plan shows beside a step, derived from the network's tags and the machines' states.

use mesostack_config::{Node, Role};
use mesostack_messages::counted;
use mesostack_node::{self as node, AgentInfo, Ensemble, RestartEffect, Unit};

use super::{
    Comparison,
    machines::MachineChanges,
    set_up::{NodesToConfigure, wanted_mark},
};
use crate::{
    desired::{Desired, WantedMachine},
    record::{NodeState, SetUpMark},
    state::{MachineState, Observed},
};

/// Returns why an existing node gets a new machine, as far as the tags say.
pub(super) fn for_creating(
    wanted: &WantedMachine,
    observed: &Observed,
    machines: &MachineChanges<'_>,
) -> Option<String> {
    let name = wanted.host_name.as_str();
    if machines.destroys(name) {
        // The step that removes the old machine shows the reason.
        return None;
    }
    let why = match observed.node_state(name) {
        NodeState::BeingReplaced => "an earlier run started to replace it",
        NodeState::Lost | NodeState::Leaving | NodeState::Retired => "its machine is gone",
        // The host key is recorded before the machine is created.
        _ if observed.record().node(name).host_key.is_none() => return None,
        _ => "its machine is gone, or an earlier run was interrupted before it was created",
    };
    Some(why.to_owned())
}

/// Returns why an existing machine is started.
pub(super) fn for_starting(wanted: &WantedMachine, observed: &Observed) -> Option<String> {
    let why = match observed.machine(&wanted.host_name)?.state {
        MachineState::Changing => "it is being started, stopped or moved",
        _ => "it is stopped",
    };
    Some(why.to_owned())
}

/// Returns why a node is configured.
pub(super) fn for_configuring(
    desired: &Desired,
    wanted: &WantedMachine,
    observed: &Observed,
    to_configure: &NodesToConfigure<'_>,
) -> String {
    let name = wanted.host_name.as_str();
    let masters = desired.spec.cluster.masters;
    let was_interrupted = wanted.is_master() && observed.record().is_reconfiguring_masters;
    let why = match observed.record().node(name).set_up_mark.as_ref().filter(|mark| !mark.is_empty_replica())
    {
        _ if to_configure.new_machines.contains(name) => "its machine is replaced",
        _ if observed.record().node(name).has_outdated_logins => {
            "it has missed the removal of a login; it returns to the load balancer rules afterwards"
        }
        _ if observed.changes_of_others.reinstalled.contains(name) => {
            "its root disk is newer than its set-up: somebody has reinstalled the machine, or has migrated the disk"
        }
        _ if to_configure.started_machines.contains(name) => "its machine did not run",
        None => "it was never seen healthy",
        Some(_) if !observed.was_set_up(name) => "its machine is not the one that was set up",
        Some(mark) if was_interrupted || mark.is_reconfiguring() => {
            "a run that changed its configuration was interrupted"
        }
        Some(mark) if wanted.is_master() && mark.masters() != Some(masters) => {
            return format!("it is configured for another number of masters than {masters}");
        }
        Some(_) if !wanted.is_master() => match new_id_reason(desired, observed, &wanted.node) {
            Some(why) => {
                return format!("{why}; its tasks move to other agents, and it registers with a new id");
            }
            None => "its configuration changed; mesos-agent can restart, and keeps its tasks",
        },
        Some(mark) => {
            let next_mark = wanted_mark(desired, wanted, observed, Ensemble::of(masters));
            let after = next_mark.as_ref().and_then(SetUpMark::service_digests).unwrap_or_default();
            let before = mark.service_digests().unwrap_or_default();
            return format!("its configuration changed; {}", restarts(before, after));
        }
    };
    why.to_owned()
}

/// Says which services of a master restart when their digests change.
fn restarts(before: &[String], after: &[String]) -> String {
    if before.len() != after.len() {
        return "all its services can restart".to_owned();
    }
    let units = Unit::OF_MASTERS.into_iter().zip(before.iter().zip(after));
    let changed =
        units.filter(|(_, (before, after))| before != after).map(|(unit, _)| unit).collect::<Vec<_>>();
    // Marathon exits with its ZooKeeper server.
    let restarts =
        |unit: &Unit| changed.contains(unit) || *unit == Unit::Marathon && changed.contains(&Unit::ZooKeeper);
    let names =
        Unit::OF_MASTERS.into_iter().filter(restarts).map(|unit| unit.name().trim_end_matches(".service"));
    match names.collect::<Vec<_>>().as_slice() {
        [] => "no service restarts".to_owned(),
        [one] => format!("{one} restarts"),
        [others @ .., last] => format!("{} and {last} restart", others.join(", ")),
    }
}

/// Returns why an agent needs a new id with the flags of the file. Returns `None` if it keeps its id, and for a master.
pub(crate) fn new_id_reason(desired: &Desired, observed: &Observed, node: &Node) -> Option<String> {
    if node.role != Role::Agent {
        return None;
    }
    let recorded = observed.record().node(&node::host_name(&desired.spec, node));
    let Some(SetUpMark::Agent { info: before, .. }) = &recorded.set_up_mark else { return None };
    let before = before.as_deref().unwrap_or_default();
    let info = AgentInfo::from_flags(&desired.spec.agent_flags(node));
    let restart = match AgentInfo::decode(before) {
        _ if info.encode().unwrap_or_default() == before => RestartEffect::Continues,
        Some(before) => node::restart_effect(&before, &info),
        None => RestartEffect::NeedsNewId("its attributes or resources change".to_owned()),
    };
    match restart {
        RestartEffect::Continues => None,
        RestartEffect::NeedsNewId(why) | RestartEffect::MayNeedNewId(why) => Some(why),
    }
}

/// Returns why masters are removed.
pub(super) fn for_fewer_masters(desired: &Desired) -> String {
    format!("the file asks for {}", counted(desired.spec.cluster.masters, "master"))
}

/// Returns why masters are reconfigured one at a time.
pub(super) fn for_rolling_out(
    comparison: Comparison<'_>,
    group: &[&WantedMachine],
    to_configure: &NodesToConfigure<'_>,
) -> String {
    let Comparison { desired, observed, ensemble_state, .. } = comparison;
    let masters = desired.spec.cluster.masters;
    if ensemble_state.grows(masters) {
        return format!("the number of masters grows from {} to {masters}", ensemble_state.masters);
    }
    let reasons = group.iter().map(|wanted| for_configuring(desired, wanted, observed, to_configure));
    let reasons = reasons.collect::<Vec<_>>();
    match reasons.first() {
        Some(first) if reasons.iter().all(|why| why == first) => first.clone(),
        _ => {
            let each = group.iter().zip(&reasons);
            let each = each.map(|(wanted, why)| format!("{}: {why}", wanted.node.name()));
            each.collect::<Vec<_>>().join("; ")
        }
    }
}
