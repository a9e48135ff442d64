//! Finds out who has the public address that the file gives.

use cloudstack::{
    Client, Error,
    resource::{ListNetworks, ListPublicIpAddresses, NetworkState},
};

use crate::cluster::{
    desired::Desired,
    record::is_left_network,
    state::{GivenAddress, Observed},
};

/// Reads the state of the given address in up to two calls. Makes none if the file gives no address, or if the cluster has it.
pub(super) async fn read(
    client: &Client,
    desired: &Desired,
    observed: &Observed,
) -> Result<Option<GivenAddress>, Error> {
    let is_missing = |given: &_| observed.public_addresses.iter().all(|own| own.address != *given);
    let zone = observed.network.as_ref().map(|network| &network.zone).or(observed.catalogue.zone.as_ref());
    let (Some(given), Some(zone)) = (desired.spec.network.public_address.filter(is_missing), zone) else {
        return Ok(None);
    };
    let command = ListPublicIpAddresses::new().ip_address(given).allocated_only(false).zone_id(&zone.id);
    let listed = client.list(&command).await?.into_iter().find(|address| address.ip_address == Some(given));
    let Some(address) = listed else { return Ok(Some(GivenAddress::Unavailable)) };
    let network = match &address.associated_network_id {
        Some(id) => client.list(&ListNetworks::new().id(id)).await?.pop(),
        None => None,
    };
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
