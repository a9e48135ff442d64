//! Plans checked against a simulated cloud state.

mod agent_groups;
mod bastion;
mod client_addresses;
mod fewer_agents;
mod first_and_last;
mod foreign;
mod key_pairs;
mod limited;
mod masters;
mod mending;
mod obstacles;
mod properties;
mod recovery;
mod replacing;
mod tasks;
mod unreadable_tags;

use cloudstack::Id;
use mesostack_config::{
    AgentAccess::{self, Bastion},
    NodeName, Role,
};
use proptest::prelude::*;

use super::{plan, plan_agent_replacements};
use crate::{
    OperatorKey, RequestedChanges,
    engine::ConcurrencyGroup,
    plan::Plan,
    record::TagKind,
    state::*,
    steps::{Action, MarkSetUp, Phase, RecordsWritten, Sign},
    test_model::*,
};

fn has(plan: &Plan, what: impl Fn(&Action) -> bool) -> bool {
    plan.steps.iter().any(|step| what(&step.action))
}

fn lines(plan: &Plan) -> Vec<String> {
    plan.lines().into_iter().map(|(sign, line)| format!("{} {line}", sign.as_char())).collect()
}

#[track_caller]
fn blocked(plan: &Plan, what: &str) {
    assert!(plan.steps.is_empty(), "nothing is done while something is in the way");
    assert!(
        plan.obstacles().iter().any(|obstacle| obstacle.message.contains(what)),
        "{:#?}",
        plan.obstacles()
    );
}

fn operator_key() -> OperatorKey {
    OperatorKey {
        public: "ssh-ed25519 AAAA".to_owned(),
        fingerprint: "aa:bb".to_owned(),
        is_only_in_agent: false,
    }
}

/// Creates a cluster whose agents are reached in that way.
fn with_access(agents_by: AgentAccess, masters: u16, agents: u16) -> crate::desired::Desired {
    let nodes = format!("masters = {masters}\nagents = {agents}");
    let mut spec = desired_from_toml(&nodes, "\"10.0.0.0/8\"").spec;
    spec.access.agents = agents_by;
    crate::desired::Desired::of(&spec, Some(operator_key()))
}

/// Returns the names of the steps from the first one on a node.
fn on_nodes(plan: &Plan) -> Vec<String> {
    let steps = plan.steps.iter().skip_while(|step| step.action.phase() != Phase::Nodes);
    steps.map(|step| step.action.name()).collect()
}

/// Creates a cluster with a node to replace.
fn replacing(masters: u16, agents: u16, node: &str) -> crate::desired::Desired {
    let replace = [node.parse().expect("a node's name")].into();
    desired(masters, agents).with_changes(RequestedChanges { replace, ..RequestedChanges::default() })
}

/// Adds the option `--prune`.
fn pruning(desired: &crate::desired::Desired) -> crate::desired::Desired {
    desired.clone().with_changes(RequestedChanges { prune: true, ..desired.changes.clone() })
}

/// Creates a cluster with agents to remove by name.
fn without(masters: u16, agents: u16, remove: &[&str]) -> crate::desired::Desired {
    let remove = remove.iter().map(|name| name.parse().expect("a node's name")).collect();
    desired(masters, agents).with_changes(RequestedChanges { remove, ..RequestedChanges::default() })
}

/// Creates a cluster from which agents were removed by name.
fn thinned(masters: u16, agents: u16, gone: &[&str]) -> Observed {
    let mut observed = complete_cluster(&desired(masters, agents));
    let fewer = without(masters, agents - u16::try_from(gone.len()).expect("few"), gone);
    let next = plan(&fewer, &observed);
    assert!(next.obstacles().is_empty(), "{next}");
    simulate_plan(&fewer, &mut observed, &next);
    observed
}

fn agents(observed: &Observed) -> Vec<&str> {
    let names = observed.machines.iter().map(|machine| machine.reference.name.as_str());
    let mut names = names.filter_map(|name| name.strip_prefix("mesos-agent-")).collect::<Vec<_>>();
    names.sort_unstable();
    names
}

fn network(observed: &mut Observed) -> &mut Network {
    observed.network.as_mut().expect("a network")
}

/// Simulates an interrupted run. Any step can be missing, and then so are the steps that depend on it.
fn carry_out_some(
    desired: &crate::desired::Desired,
    observed: &mut Observed,
    plan: &Plan,
    done: impl Fn(usize) -> bool,
) {
    let desired = &desired.with_existing_agents(observed);
    let mut happened = vec![false; plan.steps.len()];
    for (at, step) in plan.steps.iter().enumerate() {
        // Steps in `once_over` only have to be finished, successfully or not. The barrier itself cannot fail.
        if (done(at) || step.action == Action::RecordsWritten(RecordsWritten))
            && step.after.iter().all(|before| happened[*before])
        {
            simulate_planned_step(desired, observed, &for_what_is_set_up(&step.action, plan, &happened));
            happened[at] = true;
        }
    }
}

/// Marks only the nodes that were set up.
fn for_what_is_set_up(action: &Action, plan: &Plan, happened: &[bool]) -> Action {
    let Action::MarkSetUp(MarkSetUp { host_names }) = action else { return action.clone() };
    let set_up = plan.steps.iter().zip(happened).filter(|(_, happened)| **happened);
    let set_up = set_up.filter(|(step, _)| matches!(step.action, Action::SetUp(_)));
    let set_up = set_up.filter_map(|(step, _)| step.action.host_name()).collect::<Vec<_>>();
    let marked = host_names.iter().filter(|name| set_up.contains(&name.as_str()));
    Action::MarkSetUp(MarkSetUp { host_names: marked.cloned().collect() })
}
