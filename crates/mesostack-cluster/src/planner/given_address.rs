//! The public address that the file gives: the cluster acquires exactly this one, and its destruction reserves it.

use std::net::Ipv4Addr;

use crate::{
    desired::Desired,
    plan::Plan,
    state::{GivenAddress, Observed, Obstacle},
    steps::{Action, ReserveAddress},
};

const KEY: &str = "network.public_address";

pub(super) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let Some(given) = desired.spec.network.public_address else { return };
    let obstacle = match (observed.public_address().map(|own| own.address), &observed.given_address) {
        (Some(own), _) if own != given => GivenAddressObstacle::CannotChange { own },
        (None, Some(GivenAddress::Unavailable)) => GivenAddressObstacle::Unavailable { given },
        (None, Some(GivenAddress::InOtherNetwork(network))) => {
            GivenAddressObstacle::InOtherNetwork { given, network }
        }
        (None, Some(GivenAddress::InLeftNetwork { has_router: true, .. })) => {
            GivenAddressObstacle::KeptByRouter { given }
        }
        _ => return,
    };
    obstacles.push(obstacle.into());
}

/// Refuses a destruction that would release the cluster's address, and reserve another one.
pub(super) fn check_destruction(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let Some(given) = desired.spec.network.public_address else { return };
    let Some(own) = observed.public_address() else { return };
    if observed.public_addresses.iter().all(|other| other.address != given) {
        obstacles.push(GivenAddressObstacle::WouldReleaseOther { given, own: own.address }.into());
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

/// The reason why the cluster cannot have or keep the address that the file gives.
#[derive(Debug, thiserror::Error)]
enum GivenAddressObstacle<'a> {
    #[error("the cluster's network has the public address {own}, which cannot be changed")]
    CannotChange { own: Ipv4Addr },
    #[error("the public address {given} is neither free in this zone nor reserved for this account")]
    Unavailable { given: Ipv4Addr },
    #[error("the network {network} has the public address {given}")]
    InOtherNetwork { given: Ipv4Addr, network: &'a str },
    #[error("the network of the destroyed cluster keeps the public address {given} while its router runs")]
    KeptByRouter { given: Ipv4Addr },
    #[error("the cluster's network has the public address {own}, not {given}")]
    WouldReleaseOther { given: Ipv4Addr, own: Ipv4Addr },
}

impl From<GivenAddressObstacle<'_>> for Obstacle {
    fn from(obstacle: GivenAddressObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            GivenAddressObstacle::CannotChange { own } => Self::new(KEY, message)
                .with_help(format!("write \"{own}\", remove the key, or destroy the cluster first")),
            GivenAddressObstacle::Unavailable { .. } => Self::new(KEY, message).with_help(
                "choose another address: the API call `listPublicIpAddresses` with `allocatedonly=false` \
                 lists free and reserved addresses",
            ),
            GivenAddressObstacle::InOtherNetwork { .. } => {
                Self::new(KEY, message).with_help("release the address there, or choose another one")
            }
            GivenAddressObstacle::KeptByRouter { .. } => Self::new(KEY, message).with_help(
                "run the command again when the cloud has stopped that router: by default 10 to 20 \
                 minutes after the destruction",
            ),
            GivenAddressObstacle::WouldReleaseOther { own, .. } => {
                Self::new(KEY, message).with_help(format!(
                    "write \"{own}\" to keep that address in the account, or remove `network.public_address` \
                 to release the address"
                ))
            }
        }
    }
}
