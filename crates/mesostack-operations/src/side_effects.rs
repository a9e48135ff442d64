//! The steps that only `apply` may take.
//!
//! The commands that change secrets, logins and passwords first do what `apply` would do. Their file can be outdated, and often
//! nobody reads their plan. So they remove no node, and let nobody reach a service that was closed to them.

use std::collections::BTreeMap;

use futures::future::select_ok;
use mesostack_cluster::{Action, OpenPortRange, missing_ports};
use mesostack_config::Role;
use mesostack_messages::UserError;
use miette::Result;

use super::{HEALTH_TIMEOUT, OBSERVE_TIMEOUT, Operation, Planned};

/// Largest number of steps that the error lists.
const MAX_LINES: usize = 5;

/// Checks that a plan removes no node and widens no access.
pub(super) async fn check(operation: &Operation<'_>, planned: &Planned) -> Result<()> {
    let nodes = [planned.desired.spec.masters(), planned.desired.agents(&planned.observed)].concat();
    let ssh_ports =
        nodes.iter().filter_map(|node| Some((node.ssh_port?, node.role))).collect::<BTreeMap<_, _>>();
    let steps = planned.plan.steps.iter();
    let refused = steps.filter(|step| {
        removes_node(planned, &step.action)
            || keeps_fewer_snapshots(&step.action)
            || widens_access(planned, &ssh_ports, &step.action)
    });
    let lines = refused.map(|step| match step.line() {
        Some((sign, line)) => format!("\n  {} {line}", sign.as_char()),
        None => format!("\n  {}", step.action.name()),
    });
    let groups = newly_public_groups(operation, planned).await?;
    let lines = lines.chain(groups.iter().map(|group| format!("\n  + public routes for the group {group}")));
    let lines = lines.take(MAX_LINES).collect::<String>();
    if lines.is_empty() {
        return Ok(());
    }
    Err(UserError::new(
        format!(
            "mesostack.toml differs from the cluster, and this command ends no snapshots, removes no node and widens no access:{lines}"
        ),
        "if your file is outdated, get the team's present mesostack.toml. Otherwise run `mesostack apply` first, which shows all differences",
    ).into())
}

/// Lists the groups of `ingress.groups` that the first master to answer does not publish. The cloud does not know the groups.
async fn newly_public_groups(operation: &Operation<'_>, planned: &Planned) -> Result<Vec<String>> {
    let masters = operation.inventory(&planned.observed).masters_in_service();
    let can_change = planned.plan.has_steps_on_nodes() && !masters.is_empty();
    let Some(ingress) = planned.desired.spec.ingress.as_ref().filter(|_| can_change) else {
        return Ok(Vec::new());
    };
    let (nodes, deadline) = (operation.nodes()?, operation.time_budget.step_deadline(HEALTH_TIMEOUT));
    let asking = select_ok(
        masters.iter().map(|at| Box::pin(async { nodes.public_groups(at, deadline).await.ok_or(()) })),
    );
    let public =
        operation.cancellable(OBSERVE_TIMEOUT, async { Ok(asking.await.ok().map(|first| first.0)) }).await?;
    Ok(ingress
        .groups
        .iter()
        .filter(|group| public.as_ref().is_some_and(|all| !all.contains(group)))
        .cloned()
        .collect())
}

fn keeps_fewer_snapshots(action: &Action) -> bool {
    match action {
        Action::SetSnapshotPolicy(step) => step.kept > Some(step.keep),
        other => matches!(other, Action::DeleteSnapshotPolicy(_)),
    }
}

fn gets_new_machine(planned: &Planned, host_name: Option<&str>) -> bool {
    let mut actions = planned.plan.steps.iter().map(|step| &step.action);
    actions.any(|action| action.creates_machine() && action.host_name() == host_name)
}

fn removes_node(planned: &Planned, action: &Action) -> bool {
    let Planned { desired, observed, .. } = planned;
    match action {
        // A retired machine is no node any more.
        Action::Discard(_) | Action::Destroy(_) => {
            let name = action.host_name();
            name.and_then(|name| observed.machine(name)).is_some() && !gets_new_machine(planned, name)
        }
        // A lost agent would return with its data disk.
        Action::RemoveNodeTags(step) => {
            let mut nodes = step.host_names.iter().filter_map(|name| observed.node(desired.cluster(), name));
            nodes.any(|node| node.is_missing() && node.data_disk.is_some())
        }
        Action::RemoveMaster(_) => true,
        _ => false,
    }
}

fn widens_access(planned: &Planned, ssh_ports: &BTreeMap<u16, Role>, action: &Action) -> bool {
    let Planned { desired, observed, .. } = planned;
    let is_open = |ports: OpenPortRange| {
        let open = observed.firewall_rules.iter().filter_map(|rule| rule.open_ports.clone());
        missing_ports(&[ports], &open.collect::<Vec<_>>()).is_empty()
    };
    match action {
        // A narrower rule can replace another rule. A further node gets its SSH port for those who reach the first master.
        Action::OpenPorts(step) => {
            let (opening, port) = (&step.opening, desired.spec.access.first_master_port);
            let is_ssh = ssh_ports.contains_key(&opening.last);
            let of_master = OpenPortRange { first: port, last: port, ..opening.clone() };
            // A new rule of an ACL list can come before a denial.
            opening.sources.iter().any(|range| observed.changes_of_others.denies_ssh(range))
                || !(is_open(opening.clone()) || is_ssh && is_open(of_master))
        }
        // In a VPC, the rule itself has the sources.
        Action::CreateLoadBalancerRule(step) => {
            let earlier =
                observed.load_balancer_rules.iter().filter(|rule| Some(&rule.id) == step.replaces.as_ref());
            let earlier = earlier.flat_map(|rule| &rule.sources);
            step.sources.iter().any(|source| !earlier.clone().any(|open| open.contains(source)))
        }
        // The agents were reached only through the masters so far.
        Action::CreatePortForwardingRule(step) => {
            let is_of_agent = |port| ssh_ports.get(&port) == Some(&Role::Agent);
            observed.was_set_up(&step.host_name)
                && !gets_new_machine(planned, Some(&step.host_name))
                && is_of_agent(step.public_port)
                && !observed.port_forwarding_rules.iter().any(|rule| is_of_agent(rule.public_ports.0))
        }
        Action::ProvideAclList(_) => true,
        _ => false,
    }
}
