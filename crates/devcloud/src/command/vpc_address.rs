//! Public addresses of VPCs. Such an address joins a tier with its first rule, and leaves the tier with its last rule.

use std::net::Ipv4Addr;

use uuid::Uuid;

use super::public_ip_address::{network_of, no_free_address, view};
use super::{AcceptedJob, Call, tier, vpc};
use crate::error::ApiError;
use crate::fault_rules::must_fail;
use crate::model::{AddressState, Resource};
use crate::queues::OperationQueue;

/// Allocates a public address for a VPC. With `for_tier`, the job releases the address again and fails, as in CloudStack.
pub(super) fn associate(
    call: &mut Call<'_>,
    vpc: Uuid,
    wanted: Option<Ipv4Addr>,
    for_tier: bool,
) -> Result<AcceptedJob, ApiError> {
    let owner = call.model.vpcs.get(vpc).ok_or_else(vpc::not_found)?.account;
    call.check_limit(owner, Resource::PublicAddresses, 1)?;
    let (id, holder) = match for_tier {
        true => (call.model.take_address(owner, None, wanted, call.now), None),
        false => (call.model.take_vpc_address(vpc, wanted, call.now), Some(vpc)),
    };
    let id = id.ok_or_else(no_free_address)?;
    Ok(AcceptedJob::creating(id, "IpAddress", OperationQueue::Vpc(vpc), move |job| async move {
        let failed = || ApiError::internal("Failed to assign IP address");
        let refused = || {
            ApiError::invalid(
                "Can't assign ip to the network directly when network belongs to VPC.Specify vpcId to associate ip \
                 address to VPC",
            )
        };
        let error = for_tier.then(refused).or_else(|| must_fail().then(failed));
        job.core
            .change(|model, _| {
                // The address may have been released with its VPC, and allocated again.
                let address = model.public_ip_addresses.edit(id).filter(|address| {
                    (address.state, address.account, address.vpc)
                        == (AddressState::Allocating, Some(owner), holder)
                });
                let address = address.ok_or_else(failed)?;
                address.state = AddressState::Allocated;
                if error.is_some() {
                    model.release(id);
                }
                Ok(())
            })
            .await?;
        error.map_or(Ok(()), Err)?;
        job.render("ipaddress", |model| model.public_ip_addresses.get(id), view).ok_or_else(failed)
    }))
}

/// Returns the network for a new rule of an address. A VPC's address without a tier joins the tier `networkid`; any other
/// address ignores that parameter. `rule` names the kind of rule in an error.
pub(super) fn network_for_rule(call: &mut Call<'_>, id: Uuid, rule: &str) -> Result<Uuid, ApiError> {
    let address = call.model.public_ip_addresses.get(id);
    let Some(address) = address.filter(|address| address.vpc.is_some() && address.network.is_none()) else {
        return network_of(call, id);
    };
    if address.state != AddressState::Allocated {
        return Err(ApiError::invalid(format!("Ip address {} is not allocated yet", address.address)));
    }
    let network = call.arguments.id("networkid").and_then(|network| call.model.networks.get(network));
    let network = network.ok_or_else(|| {
        ApiError::invalid(format!(
            "Unable to create {rule} for the ipAddress id={} as ip is not associated with any network and no networkId \
             is passed in",
            address.number
        ))
    })?;
    if network.vpc != address.vpc {
        return Err(ApiError::invalid(format!(
            "Ip address {} is not assigned to the network {}",
            address.address,
            tier::describe(network)
        )));
    }
    let network = network.id;
    if let Some(address) = call.model.public_ip_addresses.edit(id) {
        address.network = Some(network);
    }
    Ok(network)
}

/// Parses `openfirewall`, which is true by default. The address of a VPC has no firewall.
pub(super) fn opens_firewall(call: &Call<'_>, address: Uuid) -> Result<bool, ApiError> {
    let in_vpc = call.model.public_ip_addresses.get(address).is_some_and(|address| address.vpc.is_some());
    match call.arguments.boolean("openfirewall") {
        Some(true) if in_vpc => {
            Err(ApiError::invalid("Can't have openFirewall=true when IP address belongs to VPC"))
        }
        wanted => Ok(wanted.unwrap_or(!in_vpc)),
    }
}
