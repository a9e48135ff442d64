//! The parts of a plan for a cluster with encryption: the check of its images, and the step that publishes its keys.

use mesostack_config::NodeName;

use super::machines::MachineChanges;
use crate::{
    desired::{Desired, WantedMachine, adopted},
    plan::Plan,
    record::{Published, TagKind},
    state::{Observed, Obstacle, join_first_few},
    steps::{Action, PublishPeers},
};

fn is_encrypted(desired: &Desired, observed: &Observed) -> bool {
    desired.protection(observed).accepted.encryption
}

/// Refuses encryption on nodes whose image has no WireGuard, now or after this plan.
pub(super) fn check(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
) -> Option<Obstacle> {
    if !is_encrypted(desired, observed) {
        return None;
    }
    check_images(desired, observed, |wanted| machines.destroys(&wanted.host_name))
}

/// Returns the obstacle to turning encryption on: a node that others have set up, or whose image has no WireGuard.
pub fn encryption_obstacle(desired: &Desired, observed: &Observed) -> Option<Obstacle> {
    let adopted =
        desired.machines.iter().filter(|wanted| adopted::machine(desired, observed, &wanted.node).is_some());
    let nodes = adopted.map(|wanted| NodeName::from(&wanted.node)).collect::<Vec<_>>();
    if !nodes.is_empty() {
        return Some(EncryptionObstacle::AdoptedNodes { nodes }.into());
    }
    check_images(desired, observed, |_| false)
}

fn check_images(
    desired: &Desired,
    observed: &Observed,
    is_replaced: impl Fn(&WantedMachine) -> bool,
) -> Option<Obstacle> {
    let catalogue = &observed.catalogue;
    if catalogue.without_wireguard.is_empty() {
        return None;
    }
    let lacking = desired.machines.iter().filter(|wanted| {
        let template = match observed.machine(&wanted.host_name) {
            Some(machine) if !is_replaced(wanted) => Some(&machine.template),
            _ => catalogue.template.as_ref(),
        };
        template.is_some_and(|template| catalogue.without_wireguard.contains(&template.id))
    });
    let nodes = lacking.map(|wanted| NodeName::from(&wanted.node)).collect::<Vec<_>>();
    if nodes.is_empty() {
        return None;
    }
    Some(EncryptionObstacle::NoWireGuard { nodes }.into())
}

/// Adds a last step if the masters have another list of peers than they need, or if this plan can change the list.
pub(super) fn add_step(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let record = observed.record();
    let is_encrypted = is_encrypted(desired, observed);
    let is_needed = if is_encrypted {
        let changes_nodes = plan.steps.iter().any(|step| {
            use Action::*;
            matches!(
                step.action,
                SetUp(_) | RollOut(_) | InitializeRegistry(_) | Discard(_) | RemoveMaster(_)
            )
        });
        let wanted = observed.peer_list().filter(|list| !list.lines.is_empty());
        changes_nodes || wanted.is_some_and(|list| Some(Published::of(&list)) != record.published_peers)
    } else {
        TagKind::OF_ENCRYPTION.into_iter().any(|kind| record.has(kind))
    };
    if is_needed {
        plan.add(PublishPeers { is_encrypted }, [], 0..plan.steps.len());
    }
}

/// Nodes whose traffic cannot be encrypted.
#[derive(Debug, thiserror::Error)]
enum EncryptionObstacle {
    #[error(
        "mesostack cannot encrypt the traffic of {names}, since it has not set these adopted nodes up",
        names = join_first_few(.nodes)
    )]
    AdoptedNodes { nodes: Vec<NodeName> },
    #[error(
        "the image of {names} has no WireGuard, since an earlier mesostack built it",
        names = join_first_few(.nodes)
    )]
    NoWireGuard { nodes: Vec<NodeName> },
}

impl From<EncryptionObstacle> for Obstacle {
    fn from(obstacle: EncryptionObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            EncryptionObstacle::AdoptedNodes { .. } => Self::new("security.encryption", message)
                .with_help("run `mesostack upgrade` first, which gives the nodes new machines"),
            EncryptionObstacle::NoWireGuard { .. } => Self::new("security.encryption", message).with_help(
                "run `mesostack image build` first, and `mesostack upgrade` if the cluster has nodes",
            ),
        }
    }
}
