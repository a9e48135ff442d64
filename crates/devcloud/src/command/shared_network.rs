//! The parameters of `createNetwork` for a shared network.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use uuid::Uuid;

use super::Call;
use super::network::named_range;
use crate::error::ApiError;
use crate::model::{SYSTEM_ACCOUNT, Shared, SharingDomain};

/// A checked request for a shared network.
pub(super) struct Request {
    pub(super) owner: Uuid,
    pub(super) gateway: Ipv4Addr,
    pub(super) range: Ipv4Net,
    pub(super) shared: Shared,
}

/// Checks the parameters of a new shared network.
pub(super) fn request(call: &Call<'_>) -> Result<Request, ApiError> {
    if !call.caller.root_admin {
        return Err(ApiError::invalid(
            "This user can only create an Isolated network, a L2 network or a Shared network with specifyVlan=false.",
        ));
    }
    let with = sharing_domain(call)?;
    let owner = if with.is_some() { SYSTEM_ACCOUNT } else { call.owner()? };
    let (gateway, range) = named_range(call)?
        .ok_or_else(|| ApiError::invalid("Gateway/netmask are required when creating Shared networks."))?;
    let (first, last) = pool(call, gateway, range)?;
    let vlan = vlan(call)?;
    for other in call.model.networks.iter() {
        let Some(shared) = other.shared else { continue };
        if shared.vlan == vlan {
            return Err(ApiError::invalid(format!("Network with vlan {vlan} already exists in the zone")));
        }
        if other.range.contains(&range) || range.contains(&other.range) {
            return Err(ApiError::invalid(
                "Specified CIDR for shared network conflict with CIDR of a shared network in the zone.",
            ));
        }
    }
    Ok(Request { owner, gateway, range, shared: Shared { vlan, first, last, with } })
}

/// Returns the domain that shares the network; `None` if the network is an account's or a project's own.
fn sharing_domain(call: &Call<'_>) -> Result<Option<SharingDomain>, ApiError> {
    let subdomains = call.arguments.boolean("subdomainaccess");
    if call.text_matches("acltype", "Domain") {
        return Ok(Some(SharingDomain { id: call.named_domain(), subdomains: subdomains.unwrap_or(true) }));
    }
    if !call.text_matches("acltype", "Account") {
        return Err(ApiError::invalid(
            "Incorrect aclType specified. Check the API documentation for supported types",
        ));
    }
    match subdomains {
        Some(_) => {
            Err(ApiError::invalid("Parameter subDomainAccess can be specified only with aclType=Domain"))
        }
        None => Ok(None),
    }
}

/// Returns the first and the last address of the pool.
fn pool(call: &Call<'_>, gateway: Ipv4Addr, range: Ipv4Net) -> Result<(Ipv4Addr, Ipv4Addr), ApiError> {
    let parse = |name: &str, shown: &str| {
        let parsed = call.arguments.text(name).map(str::parse::<Ipv4Addr>).transpose();
        parsed.map_err(|_| ApiError::invalid(format!("Invalid format for the {shown} parameter")))
    };
    let first = parse("startip", "startIp")?
        .ok_or_else(|| ApiError::invalid("Either IPv4 or IPv6 start and end address are mandatory"))?;
    let last = parse("endip", "endIp")?.unwrap_or(first);
    if !(range.network() < first && first <= last && last < range.broadcast()) {
        return Err(ApiError::invalid(format!(
            "The pool {first}-{last} is not a rising range of host addresses in {range}: correct startip and endip"
        )));
    }
    if (first..=last).contains(&gateway) {
        return Err(ApiError::invalid(format!(
            "The pool {first}-{last} contains the gateway {gateway}: correct startip and endip"
        )));
    }
    Ok((first, last))
}

fn vlan(call: &Call<'_>) -> Result<u16, ApiError> {
    let text = call.arguments.text("vlan").ok_or_else(|| {
        ApiError::invalid("Vlan has to be specified; corresponding offering says specifyVlan=true")
    })?;
    let number = text.trim_start_matches("vlan://").parse().ok().filter(|number| (1..=4094).contains(number));
    number.ok_or_else(|| ApiError::invalid(format!("Invalid vlan {text}: pass a number from 1 to 4094")))
}
