//! Finds out who has the public address that the file gives.

use std::net::Ipv4Addr;

use cloudstack::{
    Client, Error,
    resource::{ListNetworks, ListPublicIpAddresses, ListVpcs, NetworkState},
};

use crate::{
    desired::Desired,
    record::is_left_network,
    state::{GivenAddress, Observed, Obstacle},
};

/// Reads the state of the given address in up to two calls. Makes none if the file gives no address, or if the cluster has it.
///
/// An address of a VPC that no tier uses has no state: it is added to the problems of the surroundings.
pub(super) async fn read(
    client: &Client,
    desired: &Desired,
    observed: &mut Observed,
) -> Result<Option<GivenAddress>, Error> {
    let Some(given) = desired.spec.network.public_address else { return Ok(None) };
    if !observed.network_kind().is_behind_router()
        || observed.public_addresses.iter().any(|own| own.address == given)
    {
        return Ok(None);
    }
    let Some(zone) = observed.cluster_zone() else { return Ok(None) };
    let command = ListPublicIpAddresses::new().ip_address(given).allocated_only(false).zone_id(&zone.id);
    let listed = client.list(&command).await?.into_iter().find(|address| address.ip_address == Some(given));
    let Some(address) = listed else { return Ok(Some(GivenAddress::Unavailable)) };
    let network = match &address.associated_network_id {
        Some(id) => client.list(&ListNetworks::new().id(id)).await?.pop(),
        None => None,
    };
    if let Some(id) = &address.vpc_id
        && network.is_none()
        && observed.public_address().is_none()
    {
        // The role of a cluster without a VPC need not allow this call.
        let vpc =
            client.list(&ListVpcs::new()).await.unwrap_or_default().into_iter().find(|vpc| vpc.id == *id);
        let vpc = vpc.map_or_else(|| id.to_string(), |vpc| vpc.name);
        let obstacle = if address.is_source_nat {
            AddressObstacle::SourceNatOfVpc { vpc, given }
        } else {
            AddressObstacle::AcquiredByVpc { vpc, given }
        };
        observed.surroundings.problems.push(obstacle.into());
        return Ok(None);
    }
    Ok(Some(match (network, address.state.as_str()) {
        (Some(network), _) if is_left_network(&network, desired.cluster()) => GivenAddress::InLeftNetwork {
            id: address.id,
            has_router: network.state != NetworkState::Allocated,
        },
        (Some(network), _) => GivenAddress::InOtherNetwork(network.name),
        (None, "Free") => GivenAddress::Free(address.id),
        (None, "Reserved") => GivenAddress::Reserved(address.id),
        (None, _) => GivenAddress::Unavailable,
    }))
}

/// The reason why the cluster cannot acquire an address that a VPC has.
#[derive(Debug, thiserror::Error)]
enum AddressObstacle {
    #[error("the VPC {vpc} has the public address {given}")]
    SourceNatOfVpc { vpc: String, given: Ipv4Addr },
    #[error("the VPC {vpc} has the public address {given}")]
    AcquiredByVpc { vpc: String, given: Ipv4Addr },
}

impl AddressObstacle {
    fn help(&self) -> String {
        match self {
            Self::SourceNatOfVpc { .. } => {
                "choose another address: CloudStack does not release the source NAT address of a VPC"
                    .to_owned()
            }
            Self::AcquiredByVpc { .. } => {
                "the cluster acquires its address itself: release the address in CloudStack and reserve \
                 it for this account, or choose another address"
                    .to_owned()
            }
        }
    }
}

impl From<AddressObstacle> for Obstacle {
    fn from(obstacle: AddressObstacle) -> Self {
        Self::new("network.public_address", obstacle.to_string()).with_help(obstacle.help())
    }
}
