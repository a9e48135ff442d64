//! The public address that the file gives: the cluster acquires exactly this one, and its destruction reserves it.

use crate::{
    desired::Desired,
    plan::Plan,
    state::{GivenAddress, Observed, Obstacle},
    steps::{Action, ReserveAddress},
};

pub(super) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let Some(given) = desired.spec.network.public_address else { return };
    let (message, help) = match (observed.public_address().map(|own| own.address), &observed.given_address) {
        (Some(own), _) if own != given => (
            format!("the cluster's network has the public address {own}, which cannot be changed"),
            format!("write \"{own}\", remove the key, or destroy the cluster first"),
        ),
        (None, Some(GivenAddress::Unavailable)) => (
            format!("the public address {given} is neither free in this zone nor reserved for this account"),
            "choose another address: the API call `listPublicIpAddresses` with `allocatedonly=false` lists free and \
             reserved addresses".to_owned(),
        ),
        (None, Some(GivenAddress::InOtherNetwork(network))) => (
            format!("the network {network} has the public address {given}"),
            "release the address there, or choose another one".to_owned(),
        ),
        (None, Some(GivenAddress::InLeftNetwork { has_router: true, .. })) => (
            format!("the network of the destroyed cluster keeps the public address {given} while its router runs"),
            "run the command again when the cloud has stopped that router: by default 10 to 20 minutes after the destruction"
                .to_owned(),
        ),
        _ => return,
    };
    obstacles.push(Obstacle::new("network.public_address", message).with_help(help));
}

/// Refuses a destruction that would release the cluster's address, and reserve another one.
pub(super) fn check_destruction(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let (Some(given), Some(own)) = (desired.spec.network.public_address, observed.public_address()) else {
        return;
    };
    if observed.public_addresses.iter().all(|other| other.address != given) {
        let message = format!("the cluster's network has the public address {}, not {given}", own.address);
        let help = format!(
            "write \"{}\" to keep that address in the account, or remove `network.public_address` to release the \
                address",
            own.address
        );
        obstacles.push(Obstacle::new("network.public_address", message).with_help(help));
    }
}

/// Adds the step that reserves the address after the networks are deleted. A free address is reserved too: an earlier
/// destruction may have been interrupted.
pub(super) fn reserve_step(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let Some(address) = desired.spec.network.public_address else { return };
    let own = observed.public_addresses.iter().find(|own| own.address == address);
    let id = match (own, &observed.given_address) {
        (Some(own), _) => &own.id,
        (None, Some(GivenAddress::Free(id) | GivenAddress::InLeftNetwork { id, .. })) => id,
        _ => return,
    };
    let deletions = (0..plan.steps.len()).filter(|at| {
        matches!(plan.steps[*at].action, Action::DeleteNetwork(_) | Action::ReleaseOwnAddress(_))
    });
    let deletions = deletions.collect::<Vec<_>>();
    plan.add(ReserveAddress { id: id.clone(), address }, [], deletions);
}
