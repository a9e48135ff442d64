//! Plans that stop a whole cluster, and start it again.
//!
//! Agents are drained, so that Marathon's definitions stay as they are. The masters stop last, and all at once. Mesos counts
//! a framework's `failover_timeout` only in the memory of a running master, so the time of a stop does not count.

use jiff::Timestamp;
use mesostack_config::{Node, Role};

use super::{
    empty_plan,
    snapshot_policies::{add_pause, add_return, deletions_of_all},
};
use crate::{
    desired::Desired,
    plan::Plan,
    record::{Entry, TagKind},
    state::{ClusterState, MachineState, Observed, Obstacle, VirtualMachine},
    steps::{AwaitNetwork, AwaitService, EndTasks, ResumeTasks, Start, Stop, WriteTags},
};

/// Returns the obstacle to the changes of a stopped cluster. Any other command would start the machines with drained agents.
pub fn stop_obstacle(observed: &Observed) -> Option<Obstacle> {
    ClusterState::Stopped { since: observed.record().stopped_since.as_deref()? }.obstacle()
}

/// The way in which a stop treats tasks that could not be ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopMode {
    /// The machines stop only after all tasks have ended.
    AfterTasks,
    /// The machines stop in any case.
    Forced,
}

/// Plans to pause the snapshot policies, to end all tasks and to stop all machines.
pub fn plan_stop(desired: &Desired, observed: &Observed, now: Timestamp, mode: StopMode) -> Plan {
    let mut plan = checked_plan(desired, observed);
    if !plan.obstacles.is_empty() {
        return plan;
    }
    let mut before = Vec::new();
    if observed.record().stopped_since.is_none() {
        before.push(plan.add(WriteTags::setting(vec![Entry::Stopped(now).tag()]), [], []));
    }
    // A policy would replace all earlier snapshots with copies of one state.
    add_pause(observed, &mut plan, deletions_of_all(observed), &before);
    let masters = machines(desired, observed, Role::Master);
    let agents = machines(desired, observed, Role::Agent);
    let running = agents.iter().filter(|machine| machine.state != MachineState::Stopped);
    let running = running.filter_map(|machine| desired.node_of(machine)).collect::<Vec<_>>();
    if !running.is_empty() && !observed.is_simulated {
        let is_forced = mode == StopMode::Forced;
        before = vec![plan.add(EndTasks { agents: running, is_forced }, before, [])];
    }
    for group in [agents, masters] {
        let running = group.into_iter().filter(|machine| machine.state != MachineState::Stopped);
        let stops = running
            .map(|machine| plan.add(Stop { host_name: machine.reference.name.clone() }, before.clone(), []));
        before.extend(stops.collect::<Vec<_>>());
    }
    plan
}

/// Plans to start all machines, to set the snapshot policies again, to let the agents take tasks, and to wait for the nodes and the applications.
///
/// The plan is the same without the tag of a stop, so that it finishes any earlier start.
pub fn plan_start(desired: &Desired, observed: &Observed) -> Plan {
    let mut plan = checked_plan(desired, observed);
    if !plan.obstacles.is_empty() {
        return plan;
    }
    // CloudStack stops the router of a network without running machines.
    let mut network = Vec::new();
    if observed.router_is_changing() {
        network.push(plan.add(AwaitNetwork, [], []));
    }
    let mut over = Vec::new();
    for role in [Role::Master, Role::Agent] {
        let stopped = machines(desired, observed, role)
            .into_iter()
            .filter(|machine| machine.state != MachineState::Running);
        let starts = stopped.map(|machine| Start { host_name: machine.reference.name.clone(), fresh: false });
        let starts = starts.map(|start| plan.add(start, network.clone(), over.clone()));
        over.extend(starts.collect::<Vec<_>>());
    }
    add_return(desired, observed, &mut plan, &over);
    // An agent whose removal has begun stays drained.
    let staying = |role| -> Vec<Node> {
        let all = machines(desired, observed, role).into_iter();
        all.filter(|machine| observed.pending_removal(machine).is_none())
            .filter_map(|machine| desired.node_of(machine))
            .collect()
    };
    if !observed.is_simulated {
        over.push(plan.add(ResumeTasks { agents: staying(Role::Agent) }, network, over.clone()));
        plan.add(AwaitService { nodes: [Role::Master, Role::Agent].map(staying).concat() }, over, []);
    } else if observed.record().stopped_since.is_some() {
        plan.add(WriteTags::removing(vec![TagKind::Stopped.key()]), over, []);
    }
    super::data_disks::insert_attachments(desired, observed, &mut plan);
    plan
}

fn machines<'a>(desired: &Desired, observed: &'a Observed, role: Role) -> Vec<&'a VirtualMachine> {
    observed
        .machines
        .iter()
        .filter(|machine| machine.state.is_usable() && desired.role_of(machine) == Some(role))
        .collect()
}

/// Returns a plan without steps, with the obstacles to both commands.
fn checked_plan(desired: &Desired, observed: &Observed) -> Plan {
    let mut plan = empty_plan(desired, observed);
    plan.add_obstacles(observed.changes_of_others.lost_record.clone());
    plan.check(|obstacles| super::recovery::check(desired, observed, obstacles));
    if observed.record().cluster.is_none() && plan.obstacles.is_empty() {
        plan.add_obstacle(StopObstacle::NoCluster { cluster: desired.cluster() });
    }
    if let Some(machine) = observed.machines.iter().find(|machine| observed.is_adopted(machine)) {
        plan.add_obstacle(StopObstacle::AdoptedNode { host_name: &machine.reference.name });
    }
    plan
}

/// The reason why a cluster can be neither stopped nor started.
#[derive(Debug, thiserror::Error)]
enum StopObstacle<'a> {
    #[error("there is no cluster {cluster}")]
    NoCluster { cluster: &'a str },
    #[error("others have set up {host_name}, so its services may not return after a stop")]
    AdoptedNode { host_name: &'a str },
}

impl From<StopObstacle<'_>> for Obstacle {
    fn from(obstacle: StopObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            StopObstacle::NoCluster { .. } => Self::new("cluster", message)
                .with_help("`mesostack apply` creates it, and `mesostack list` shows the account's clusters"),
            StopObstacle::AdoptedNode { .. } => {
                Self::new("cluster", message).with_help("`mesostack upgrade` replaces the adopted nodes")
            }
        }
    }
}
