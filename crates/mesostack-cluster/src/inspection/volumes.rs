//! The persistent volumes on the agents that leave: which of them move to other agents, and which are lost.

use std::collections::BTreeSet;

use mesos::AgentVolumes;
use mesostack_config::Role;
use mesostack_node::{
    nodes::Nodes,
    placement::NoPlace,
    volume_changes::{Reason, VolumeRefusal},
};

use crate::{
    desired::{ClusterChange, Desired, Request},
    plan::Plan,
    planner::new_id_reason,
    state::{Observed, Obstacle, PersistentVolume, VolumeMoves},
    steps::Action,
    storage::volumes::VolumeSearch,
};

/// Adds the persistent volumes that the command moves or destroys to the plan.
pub(super) async fn inspect_volumes(
    plan: &mut Plan,
    desired: &Desired,
    observed: &Observed,
    nodes: Option<&dyn Nodes>,
    later: &[String],
) {
    let mut affected = machines_losing_volumes(plan, desired, observed);
    affected.extend(later.iter().map(String::as_str));
    let (losing, mut removed): (BTreeSet<_>, BTreeSet<_>) = affected.into_iter().partition(|name| {
        !desired.has_volumes_on_data_disk(name, observed) || deletes_data_disk(plan, observed, name)
    });
    // The disk of a removed agent is kept, and no task can use it.
    removed.retain(|name| desired.machine(name).is_none() && !later.iter().any(|replaced| replaced == name));
    let leaving = Vec::from_iter(losing.iter().chain(&removed).map(|name| (*name).to_owned()));
    let search = VolumeSearch::new(desired, observed, nodes);
    let found = search.on(losing.into_iter().collect()).await;
    let mover = nodes.filter(|_| moves_volumes(desired, later));
    let stranded = match mover {
        Some(_) => search.on(removed.into_iter().collect()).await.loss.volumes,
        None => Vec::new(),
    };
    plan.volume_loss = found.loss;
    plan.add_worded_remarks(found.remark);
    if let Some(nodes) = mover {
        add_moves(plan, desired, observed, nodes, stranded, leaving).await;
    }
}

/// Returns true for `apply`, `replace` and `upgrade` without `--allow-outage`. Repairs and automatic scaling stop no database.
fn moves_volumes(desired: &Desired, later: &[String]) -> bool {
    use ClusterChange::{Apply, Replace};
    let is_of_file =
        matches!(desired.request(), Request::Change(Apply | Replace) | Request::MatchFileAndRanges);
    (is_of_file || !later.is_empty()) && !desired.moves.allows_outage
}

/// Takes the volumes that can move out of the plan's loss. The `stranded` volumes would stay on disks that no agent has.
async fn add_moves(
    plan: &mut Plan,
    desired: &Desired,
    observed: &Observed,
    nodes: &dyn Nodes,
    stranded: Vec<PersistentVolume>,
    leaving: Vec<String>,
) {
    let mut volumes = [&plan.volume_loss.volumes[..], &stranded].concat();
    let ids = BTreeSet::from_iter(volumes.iter().filter_map(|volume| volume.application.clone()));
    if ids.is_empty() {
        return;
    }
    let masters = desired.running_masters(observed);
    let ids = Vec::from_iter(ids.iter().map(String::as_str));
    let Some(planned) = nodes.plan_volume_moves(&masters, &ids, &leaving).await else { return };
    let arrivals = planned
        .iter()
        .flatten()
        .map(|one| (one.id.clone(), one.arrivals().map(str::to_owned).collect()))
        .collect();
    let changes = nodes.volume_changes(&masters).await.unwrap_or_default();
    let registered = nodes.registered_volumes(&masters).await;
    // Without the masters' list, no agent counts as lost.
    let serves = |host: &str| {
        let is_serving = |one: &AgentVolumes| one.agent.hostname == host && one.agent.takes_tasks();
        registered.as_ref().is_none_or(|all| all.iter().any(is_serving))
    };
    let adds_agents = adds_agents(plan, observed);
    for refusal in planned.into_iter().filter_map(Result::err) {
        let is_changing = changes.iter().any(|change| change.id == refusal.id && !change.phase.is_finished());
        // The run waits for the change, or for the new agents, and plans again.
        if is_changing || adds_agents && matches!(refusal.reason, Reason::NoPlace(NoPlace::NoRoom)) {
            continue;
        }
        let is_own = |volume: &PersistentVolume| volume.application.as_ref() == Some(&refusal.id);
        volumes.retain(|volume| !is_own(volume));
        // `--destroy-volumes` can be meant for another volume, so no passing reason makes a volume lost.
        let passes = match refusal.reason {
            Reason::NoAnswer(_) | Reason::Restore | Reason::NoPlace(NoPlace::Competitor) => true,
            // The masters also refuse for the agent of another instance.
            Reason::OfMasters(_) => {
                plan.volume_loss.volumes.iter().any(|volume| is_own(volume) && serves(&volume.agent))
            }
            _ => false,
        };
        if passes || stranded.iter().any(is_own) {
            plan.add_obstacle(stranding(&refusal));
        } else {
            plan.add_worded_remarks([unmovable(&refusal)]);
        }
    }
    volumes.retain(|volume| volume.application.is_some());
    plan.volume_loss.volumes.retain(|volume| !volumes.contains(volume));
    *plan.volume_loss.moves = VolumeMoves { volumes, leaving, arrivals };
}

fn adds_agents(plan: &Plan, observed: &Observed) -> bool {
    plan.steps.iter().any(|step| match &step.action {
        Action::SetUp(step) => step.node.role == Role::Agent && observed.machine(&step.host_name).is_none(),
        _ => false,
    })
}

fn unmovable(VolumeRefusal { id, reason }: &VolumeRefusal) -> String {
    format!("the persistent volumes of {id} cannot move to another agent, since {reason}")
}

fn stranding(refusal: &VolumeRefusal) -> Obstacle {
    let next_step = match refusal.reason {
        Reason::OutdatedNodes => "run `mesostack apply` with the present agents first".to_owned(),
        Reason::NoPlace(NoPlace::NoRoom) => {
            "keep the agent, make room on another one, or change the constraints".to_owned()
        }
        _ => refusal.next_step(),
    };
    Obstacle::new("cluster.agents", unmovable(refusal))
        .with_help(format!("{next_step}. With --allow-outage, no volume moves"))
}

/// Returns true if the plan deletes the data disk that the agent mounts.
fn deletes_data_disk(plan: &Plan, observed: &Observed, host_name: &str) -> bool {
    observed.mounted_data_disk(host_name).is_some_and(|disk| {
        let mut actions = plan.steps.iter().map(|step| &step.action);
        actions.any(|action| matches!(action, Action::DeleteDataDisk(step) if step.disk == disk.reference))
    })
}

/// Lists the machines that the plan destroys, and the agents that get a new id. Marathon gives up the volumes of the old id.
fn machines_losing_volumes<'a>(plan: &'a Plan, desired: &Desired, observed: &Observed) -> Vec<&'a str> {
    let actions = plan.steps.iter().map(|step| &step.action);
    let losing = actions.filter(|action| match action {
        Action::Discard(_) | Action::Destroy(_) => true,
        Action::SetUp(step) => !step.fresh && new_id_reason(desired, observed, &step.node).is_some(),
        _ => false,
    });
    losing.filter_map(Action::host_name).collect()
}
