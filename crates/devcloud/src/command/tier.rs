//! Checks of a network that is a tier of a VPC.

use ipnet::Ipv4Net;
use serde_json::json;
use uuid::Uuid;

use super::{Call, vpc};
use crate::error::ApiError;
use crate::model::{Model, Network, NetworkOffering, Service, Vpc};

/// Maximum number of tiers in a VPC (`vpc.max.networks`).
const MAX_TIERS: usize = 3;

/// Checks that a VPC can have this new tier, in the order of CloudStack's checks.
pub(super) fn check_new(call: &Call<'_>, vpc: &Vpc, tier: &Network) -> Result<(), ApiError> {
    let model = &*call.model;
    let shown = vpc::describe(vpc);
    let list = tier.acl.and_then(|list| model.acl_lists.get(list));
    if let Some(list) = list.filter(|list| list.vpc.is_some_and(|own| own != vpc.id)) {
        return Err(ApiError::invalid(format!(
            "ACL [{}] does not belong to the VPC [{}].",
            list.id, vpc.number
        )));
    }
    if model.tiers_of(vpc.id).count() >= MAX_TIERS {
        return Err(ApiError::internal(format!("Number of networks per VPC cannot surpass [{MAX_TIERS}].")));
    }
    if call.arguments.text("gateway").is_none() {
        return Err(ApiError::invalid("Gateway/netmask are required when create network for VPC"));
    }
    let range = tier.range;
    if !vpc.range.contains(&range) {
        return Err(ApiError::invalid(format!("Network cidr {range} is not within vpc {shown} cidr")));
    }
    let overlaps = |other: Ipv4Net| other.contains(&range) || range.contains(&other);
    if let Some(other) = model.tiers_of(vpc.id).find(|other| overlaps(other.range)) {
        return Err(ApiError::invalid(format!(
            "Network cidr {range} crosses other network cidr {} belonging to the same vpc {shown}",
            describe(other)
        )));
    }
    if tier.account != vpc.account {
        let name = model.accounts.get(tier.account).map_or("", |account| account.name.as_str());
        return Err(ApiError::invalid(format!("VPC owner does not have access to account [{name}].")));
    }
    if !tier.domain.to_string().eq_ignore_ascii_case(&vpc.domain.to_string()) {
        return Err(ApiError::invalid(format!(
            "Network domain of the new network should match network domain of vpc {shown}"
        )));
    }
    model
        .network_offerings
        .get(tier.offering)
        .map_or(Ok(()), |offering| check_offering(model, vpc, tier.id, offering))
}

/// Checks that a tier can have an offering. The VPC needs its services, and all tiers with load balancing need the same
/// offering.
pub(super) fn check_offering(
    model: &Model,
    vpc: &Vpc,
    tier: Uuid,
    offering: &NetworkOffering,
) -> Result<(), ApiError> {
    let shown = vpc::describe(vpc);
    if let Some(service) = offering.services.iter().find(|service| !vpc::has_service(**service)) {
        return Err(ApiError::invalid(format!(
            "Service/provider combination {}/VpcVirtualRouter is not supported by VPC {shown}",
            service.name()
        )));
    }
    let balances = |offering: &NetworkOffering| offering.services.contains(&Service::Lb);
    let other = model.tiers_of(vpc.id).find(|other| {
        other.id != tier && other.offering != offering.id && model.offering_of(other.id).is_some_and(balances)
    });
    match other.filter(|_| balances(offering)) {
        None => Ok(()),
        Some(other) => Err(ApiError::invalid(format!(
            "Public LB service is already supported by network {} in VPC {shown}",
            describe(other)
        ))),
    }
}

/// Returns the description of a network in CloudStack's error texts.
pub(super) fn describe(network: &Network) -> String {
    format!("Network {}", json!({ "id": network.number, "name": network.name, "uuid": network.id }))
}
