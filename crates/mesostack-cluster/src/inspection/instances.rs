//! The effects of a command on the instances of Marathon's applications, and the extra agents that avoid them.

use std::collections::BTreeSet;

use mesos::{AgentCapacity, Amounts, RunSpec};
use mesostack_config::{Node, Role};
use mesostack_node::{
    nodes::{RunningTasks, Workloads},
    placement::Rules,
};

use super::jobs::{awaited_jobs, remark_on_jobs};
use crate::{
    desired::Desired,
    moves::{Jobs, Layout, LossCause, address_of, empty_copy, settled_workloads, take_back},
    plan::{Plan, Remark},
    planner::new_id_reason,
    state::{Observed, Obstacle, VolumeMoves, join_first_few},
    steps::Action,
};

impl Plan {
    /// Turns the losses for lack of room into remarks, which do not advise `--surge`.
    pub(crate) fn remove_surge_advice(&mut self) {
        let without_room =
            self.service.instance_losses.extract_if(.., |loss| loss.cause == LossCause::NoRoom);
        for loss in without_room.collect::<Vec<_>>() {
            self.add_remark(Remark::FewerInstances { loss });
        }
    }
}

/// Adds the effects on applications to a plan. `later` has the machines that the command replaces after the plan.
pub(super) async fn inspect_service(
    plan: &mut Plan,
    desired: &Desired,
    observed: &Observed,
    nodes: &dyn RunningTasks,
    later: &[String],
) {
    let LeavingAgents { mut removed, replaced } = leaving_agents(plan, desired, observed, later);
    let needing_room = if desired.moves.surge {
        replaced.iter().cloned().chain(unmarked_agents(plan, desired, observed)).collect()
    } else {
        Vec::new()
    };
    if removed.is_empty() && replaced.is_empty() && needing_room.is_empty() {
        return;
    }
    if desired.moves.allows_outage {
        plan.add_remark(Remark::OutageAllowed);
        return;
    }
    let mut answer = settled_workloads(nodes, &desired.running_masters(observed)).await;
    if let Some(workloads) = &mut answer {
        let jobs = awaited_jobs(&Jobs::take_from(workloads), &[&removed[..], &replaced].concat());
        plan.remarks.extend(remark_on_jobs(jobs));
    }
    let Some(Workloads { mut capacity, run_specs: Some(mut run_specs), mut quotas }) = answer else {
        plan.add_remark(Remark::UnknownWorkloads);
        return;
    };
    take_back(&observed.record().moves, &mut capacity.agents, &mut run_specs, &mut quotas);
    let offered = capacity.agents.iter().filter(|agent| agent.agent.takes_tasks());
    let offered = offered.filter_map(address_of).collect::<BTreeSet<_>>();
    let mut agents = capacity.agents;
    take_room_of_volumes(&mut agents, &run_specs, &plan.volume_loss.moves);
    let full = if needing_room.is_empty() {
        Default::default()
    } else {
        Layout::new(&agents, &run_specs, Rules::new(&quotas, &desired.spec))
            .full_groups(&removed, &needing_room)
    };
    if !full.is_empty() {
        let Some(extra_agents) = desired.choose_extra_agents(observed, &full) else {
            plan.add_obstacle(RoomObstacle::NoExtraAgent);
            return;
        };
        let alike = extra_agents.iter().filter_map(|extra| {
            let model = needing_room.iter().find(|other| other.group == extra.group)?;
            empty_copy(&agents, &run_specs, model, extra)
        });
        agents.extend(alike.collect::<Vec<_>>());
        removed.retain(|agent| extra_agents.iter().all(|extra| extra.number != agent.number));
        plan.service.extra_agents = extra_agents;
    }
    let expected =
        Layout::new(&agents, &run_specs, Rules::new(&quotas, &desired.spec)).forecast(&removed, &replaced);
    plan.service.instance_losses = expected.losses;
    // The room on new agents is not known yet. The run checks it when they are there.
    let is_new = |action: &Action| match action {
        Action::SetUp(step) => step.node.role == Role::Agent && !offered.contains(&step.node.address),
        _ => false,
    };
    if !expected.unmovable.is_empty() && !plan.steps.iter().any(|step| is_new(&step.action)) {
        let unmovable = expected
            .unmovable
            .iter()
            .map(|(application, agents)| UnmovableTasks { application, agents })
            .collect();
        let can_add_surge = !replaced.is_empty() && !desired.moves.surge && desired.has_surge_option();
        plan.add_obstacle(RoomObstacle::NoRoom { unmovable, can_add_surge });
    }
}

/// Takes the room of the instances whose volumes move. They move before all other tasks.
fn take_room_of_volumes(agents: &mut [AgentCapacity], run_specs: &[RunSpec], moves: &VolumeMoves) {
    for spec in run_specs {
        let sizes = spec.needs.volumes.iter().map(|volume| Amounts::of("disk", volume.size as f64));
        let needed = spec.needs.amounts + sizes.sum();
        for host in moves.arrivals.get(&spec.id).into_iter().flatten() {
            let own = agents.iter_mut().filter(|one| one.agent.hostname == *host);
            own.filter_map(|one| one.unused.get_mut("*")).for_each(|unused| *unused = *unused - needed);
        }
    }
}

/// The agents whose tasks have to move.
struct LeavingAgents {
    removed: Vec<Node>,
    /// The agents that return with a new machine or a new id.
    replaced: Vec<Node>,
}

fn leaving_agents(plan: &Plan, desired: &Desired, observed: &Observed, later: &[String]) -> LeavingAgents {
    let leaving = plan.steps.iter().map(|step| &step.action).filter(|action| match action {
        Action::SetUp(step) => !step.fresh && new_id_reason(desired, observed, &step.node).is_some(),
        other => matches!(other, Action::Drain(_)),
    });
    let leaving = leaving
        .filter_map(Action::host_name)
        .chain(later.iter().map(String::as_str))
        .collect::<BTreeSet<_>>();
    let mut removed = Vec::new();
    let mut replaced = Vec::new();
    for host_name in leaving {
        let agents = if desired.machine(host_name).is_some() { &mut replaced } else { &mut removed };
        agents.extend(running_agent(desired, observed, host_name));
    }
    LeavingAgents { removed, replaced }
}

/// Lists the running agents that the plan sets up again, and whose set-up marks an interrupted run has removed.
///
/// Without its mark, the plan cannot tell whether an agent needs a new id, for which the agent's tasks have to move.
fn unmarked_agents(plan: &Plan, desired: &Desired, observed: &Observed) -> Vec<Node> {
    let set_up_again = plan.steps.iter().filter_map(|step| match &step.action {
        Action::SetUp(step) if !step.fresh => Some(step.host_name.as_str()),
        _ => None,
    });
    let unmarked = set_up_again.filter(|host_name| observed.record().node(host_name).set_up_mark.is_none());
    unmarked.filter_map(|host_name| running_agent(desired, observed, host_name)).collect()
}

/// Returns an agent with the address and the group that its machine has.
fn running_agent(desired: &Desired, observed: &Observed, host_name: &str) -> Option<Node> {
    let agent = desired.node_of(observed.machine(host_name)?).filter(|node| node.role == Role::Agent)?;
    Some(agent.in_group(observed.record().node(host_name).group.as_deref()))
}

/// The reason why the tasks of leaving agents cannot move.
#[derive(Debug, thiserror::Error)]
enum RoomObstacle<'a> {
    #[error("no address or no port is left for an extra agent")]
    NoExtraAgent,
    #[error("the other agents have no room for the tasks of {all}", all = join_first_few(.unmovable))]
    NoRoom { unmovable: Vec<UnmovableTasks<'a>>, can_add_surge: bool },
}

impl From<RoomObstacle<'_>> for Obstacle {
    fn from(obstacle: RoomObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            RoomObstacle::NoExtraAgent => {
                Self::new("cluster.first_agent", message).with_help("run the command without --surge")
            }
            RoomObstacle::NoRoom { can_add_surge, .. } => {
                Self::new("cluster.agents", message).with_help(format!(
                    "{surge}add agents, or lower the number of instances. --allow-outage ends the tasks all \
                 the same",
                    surge = if can_add_surge { "add --surge for a temporary extra agent, " } else { "" }
                ))
            }
        }
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{application} on {agents}")]
struct UnmovableTasks<'a> {
    application: &'a str,
    agents: &'a str,
}
