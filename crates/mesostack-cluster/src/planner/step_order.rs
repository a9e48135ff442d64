//! The order in which the subjects of the planner add their steps to a plan.

use cloudstack::Id;

use super::{
    Comparison, Prerequisites, absent_masters, admitted_sources, adopted_rules, affinity_group,
    client_addresses, delete_duplicate_networks, ensemble, firewall, former_masters, key_pairs, machines,
    moves, network,
    obsolete_agent_rules::ObsoleteAgentRules,
    removal, rules,
    set_up::{self, AccessSteps, NodesToConfigure, SetUpSteps},
    tags,
    unmanaged::Unmanaged,
};
use crate::{
    plan::Plan,
    steps::{RecordsWritten, RegisterKeyPair},
};

/// Adds the steps for the network, the rules, the machines and the nodes. Returns [`firewall::FirewallSteps::announced`].
pub(super) fn add_steps(
    comparison: Comparison<'_>,
    leftovers: &ObsoleteAgentRules<'_>,
    unmanaged: &Unmanaged,
    plan: &mut Plan,
) -> Vec<Id> {
    let Comparison { desired, observed, machines, ensemble_state } = comparison;
    let to_configure = NodesToConfigure::of(comparison);
    to_configure.describe_postponed(plan);
    let before = add_prerequisites(comparison, &to_configure, plan);

    let pruned = unmanaged.remove_rules(desired, &before, plan);
    let ports = firewall::steps(desired, observed, leftovers, &before, &pruned, plan);
    let admitted = admitted_sources::steps(desired, observed, &before, plan);
    let mut open_ports = [&ports.opened[..], &admitted].concat();
    open_ports.extend(admitted_sources::reach_nodes(desired, observed, &open_ports, plan));
    let (changing, staying) = client_addresses::split_rules(desired, observed, &machines.blocked);
    let balancers = rules::load_balancer_steps(desired, observed, &staying, &before, plan);
    let deployed = machines::deploy(desired, observed, machines, &before, plan);
    rules::member_steps(comparison, &staying, &balancers, &deployed, plan);
    let forwards = rules::port_forwarding_steps(comparison, &before, &deployed, plan);
    let own_rules =
        adopted_rules::OwnRulesSteps { opened: &ports.opened, closed: &ports.closed, forwards: &forwards };
    own_rules.add(desired, observed, &before, &deployed, plan);
    let unforwarded = leftovers.remove(&before, &ports.closed, plan);
    unmanaged.remove_others(desired, &before, &pruned.rules, plan);

    let written = add_wait_for_records(comparison, &before, plan);
    let started = machines::start(comparison, &before, &deployed, written, plan);
    let gone = before.discarded.values().copied().collect::<Vec<_>>();
    key_pairs::delete_earlier(desired, observed, machines, &gone, plan);

    let create_masters = set_up::master_creation_steps(desired, &deployed);
    let mut access_steps = AccessSteps {
        start_machine: started,
        port_forwarding: forwards,
        open_ports,
        create_masters,
        update_marks: before.tags,
        discard_masters: removal::discarded_masters(desired, &before.discarded),
    };
    let removed = ensemble::removal_steps(desired, machines, ensemble_state, &access_steps, plan);
    let masters_gone = [&access_steps.discard_masters[..], &removed.discarded].concat();
    let master_ports = former_masters::close_ports(desired, observed, leftovers, &masters_gone, plan);
    access_steps.open_ports.extend(master_ports.opened);
    SetUpSteps { comparison, to_configure: &to_configure, access_steps: &access_steps }
        .add(removed.left, plan);

    let removals = [ports.closed, unforwarded, gone, removed.discarded, master_ports.closed].concat();
    removal::forget_step(comparison, &access_steps, removals, plan);
    client_addresses::replace_rules(comparison, &changing, &deployed, plan);
    moves::restore_instances(desired, observed, plan);
    ports.announced
}

/// Adds the steps that rules and new machines depend on.
fn add_prerequisites(
    comparison: Comparison<'_>,
    to_configure: &NodesToConfigure<'_>,
    plan: &mut Plan,
) -> Prerequisites {
    let Comparison { desired, observed, machines, .. } = comparison;
    delete_duplicate_networks(desired, observed, plan);
    let mut before =
        Prerequisites { network: network::steps(desired, observed, plan), ..Prerequisites::default() };
    absent_masters::exclude(desired, observed, &before.network, plan);
    // No master may start while a group of another type has it.
    let ungrouped = affinity_group::delete_step(desired, observed, machines, plan);
    before.network.extend(ungrouped);
    before.discarded = removal::discard_steps(desired, observed, machines, &before, plan);
    let marks = set_up::reconfiguration_marks(desired, observed, to_configure);
    before.tags = tags::add_step(comparison, marks, &before, plan);
    before.deploy.extend(&before.network);
    before.deploy.extend(before.tags);
    if key_pairs::registers(desired, observed, machines) {
        // The tag is written first: the key pair is deleted with the cluster only if the tag says so.
        let name = desired.spec.access.key_pair.clone();
        before.deploy.push(plan.add(RegisterKeyPair { name }, before.tags, []));
    }
    before.deploy.extend(affinity_group::create_step(desired, observed, machines, ungrouped, plan));
    before.address = network::address_steps(desired, observed, before.network.clone(), plan);
    before
}

/// Adds a step that waits for all steps so far, if the next start of a machine also starts the router.
///
/// Until then CloudStack only stores rules and machines as records, which is quick. The router then starts once, with all of them.
fn add_wait_for_records(
    comparison: Comparison<'_>,
    before: &Prerequisites,
    plan: &mut Plan,
) -> Option<usize> {
    let Comparison { desired, observed, machines, .. } = comparison;
    if !observed.nothing_runs() || !machines.any_to_start() || !observed.network_kind().is_behind_router() {
        return None;
    }
    // A router that starts without an address takes any free one.
    let needed =
        if desired.spec.network.public_address.is_some() { before.address.clone() } else { Vec::new() };
    Some(plan.add(RecordsWritten, needed, 0..plan.steps.len()))
}
