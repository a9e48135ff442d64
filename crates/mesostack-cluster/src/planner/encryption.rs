//! The parts of a plan for a cluster with encryption: the check of its images, and the step that publishes its keys.

use super::machines::MachineChanges;
use crate::{
    desired::{Desired, WantedMachine, adopted},
    plan::Plan,
    record::{Published, TagKind},
    state::{Observed, Obstacle, join_first_few},
    steps::{Action, PublishPeers},
};

fn is_encrypted(desired: &Desired, observed: &Observed) -> bool {
    desired.protection(observed).is_some_and(|protection| protection.accepted.encryption)
}

/// Refuses encryption on nodes whose image has no WireGuard, now or after this plan.
pub(super) fn check(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
) -> Option<Obstacle> {
    let is_replaced = |wanted: &WantedMachine| machines.destroys(&wanted.host_name);
    is_encrypted(desired, observed).then(|| lacking(desired, observed, is_replaced)).flatten()
}

/// Returns the obstacle to turning encryption on: a node that others have set up, or whose image has no WireGuard.
pub fn encryption_obstacle(desired: &Desired, observed: &Observed) -> Option<Obstacle> {
    let adopted =
        desired.machines.iter().filter(|wanted| adopted::machine(desired, observed, &wanted.node).is_some());
    let names = join_first_few(adopted.map(|wanted| wanted.node.name()));
    let message = format!(
        "mesostack cannot encrypt the traffic of {names}, since it has not set these adopted nodes up"
    );
    let help = "run `mesostack upgrade` first, which gives the nodes new machines";
    let adopted = (!names.is_empty()).then(|| Obstacle::new("security.encryption", message).with_help(help));
    adopted.or_else(|| lacking(desired, observed, |_| false))
}

fn lacking(
    desired: &Desired,
    observed: &Observed,
    is_replaced: impl Fn(&WantedMachine) -> bool,
) -> Option<Obstacle> {
    let catalogue = &observed.catalogue;
    if catalogue.without_wireguard.is_empty() {
        return None;
    }
    let lacking = desired.machines.iter().filter(|wanted| {
        let machine = observed.machine(&wanted.host_name).filter(|_| !is_replaced(wanted));
        let template = machine.map(|machine| &machine.template).or(catalogue.template.as_ref());
        template.is_some_and(|template| catalogue.without_wireguard.contains(&template.id))
    });
    let names = join_first_few(lacking.map(|wanted| wanted.node.name()));
    let help = "run `mesostack image build` first, and `mesostack upgrade` if the cluster has nodes";
    let message = format!("the image of {names} has no WireGuard, since an earlier mesostack built it");
    (!names.is_empty()).then(|| Obstacle::new("security.encryption", message).with_help(help))
}

/// Adds a last step if the masters have another list of peers than they need, or if this plan can change the list.
pub(super) fn add_step(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let record = observed.record();
    let is_encrypted = is_encrypted(desired, observed);
    let is_needed = match is_encrypted {
        false => TagKind::OF_ENCRYPTION.into_iter().any(|kind| record.has(kind)),
        true => {
            let changes_nodes = plan.steps.iter().any(|step| {
                use Action::*;
                matches!(
                    step.action,
                    SetUp(_) | RollOut(_) | InitializeRegistry(_) | Discard(_) | RemoveMaster(_)
                )
            });
            let wanted = observed.peer_list().filter(|list| !list.lines.is_empty());
            changes_nodes || wanted.is_some_and(|list| Some(Published::of(&list)) != record.published_peers())
        }
    };
    if is_needed {
        plan.add(PublishPeers { is_encrypted }, [], 0..plan.steps.len());
    }
}
