//! The nodes that get new SSH host keys without a new machine. A new machine gets its own key with its set-up.

use mesostack_config::Role;

use super::empty_plan;
use crate::{
    desired::{ClusterChange, Desired, Request, WantedMachine, adopted},
    plan::{Plan, Remark},
    state::Observed,
    steps::{Action, ReplaceHostKeys},
};

/// The nodes whose host keys a command replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HostKeyChoice {
    /// The nodes that are still known by the key in their user-data.
    FromUserData,
    OfRole(Role),
}

/// Lists the nodes that mesostack has set up, and whose machines and recorded keys stay. Adopted machines keep their owners' keys.
fn set_up_nodes<'a>(desired: &'a Desired, observed: &'a Observed) -> impl Iterator<Item = &'a WantedMachine> {
    desired.machines.iter().filter(|WantedMachine { host_name, node, .. }| {
        let stays =
            observed.machine(host_name).is_some_and(|machine| observed.pending_removal(machine).is_none());
        stays
            && observed.was_set_up(host_name)
            && observed.record().node(host_name).host_key.is_some()
            && desired.changes.include(node)
            && !desired.changes.replaces(node)
            && adopted::machine(desired, observed, node).is_none()
    })
}

impl HostKeyChoice {
    /// Lists the host names of the chosen nodes, whether their machines run or not.
    pub fn host_names(self, desired: &Desired, observed: &Observed) -> Vec<String> {
        let desired = desired.with_existing_agents(observed);
        let chosen = set_up_nodes(&desired, observed).filter(|wanted| match self {
            Self::FromUserData => observed.record().trusts_first_host_key(&wanted.host_name),
            Self::OfRole(role) => wanted.node.role == role,
        });
        chosen.map(|wanted| wanted.host_name.clone()).collect()
    }
}

/// Plans new host keys for a cluster that matches the file.
pub fn plan_host_keys(desired: &Desired, observed: &Observed, choice: HostKeyChoice) -> Plan {
    let mut plan = empty_plan(desired, observed);
    let host_names = choice.host_names(desired, observed);
    if !host_names.is_empty() {
        plan.add(ReplaceHostKeys { host_names }, [], []);
    }
    plan
}

/// Ends the changes of keys that a killed run or a reinstall has left.
///
/// A node's set-up ends such a change. Only `apply` has a step for the other nodes, so that a node that is away stops no other command.
pub(super) fn add_step(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let record = observed.record();
    let names = set_up_nodes(desired, observed).map(|wanted| wanted.host_name.clone());
    let changing = names.filter(|name| record.is_changing_host_key(name));
    let is_set_up = |name: &String| {
        plan.steps
            .iter()
            .any(|step| matches!(&step.action, Action::MarkSetUp(step) if step.host_names.contains(name)))
    };
    let (with_set_up, mut host_names): (Vec<_>, Vec<_>) = changing.partition(is_set_up);
    host_names
        .retain(|name| observed.runs(name) && *desired.request() == Request::Change(ClusterChange::Apply));
    let changed = [with_set_up, host_names.clone()].concat();
    if !changed.is_empty() {
        plan.add_remark(Remark::NewHostKeys { host_names: changed.clone() });
    }
    if !host_names.is_empty() {
        plan.add(ReplaceHostKeys { host_names }, [], 0..plan.steps.len());
    }
}
