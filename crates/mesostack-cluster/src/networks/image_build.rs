//! Chooses the network of an image build, and tells the build how its machines are reached there.
//!
//! `image.network` decides. Without it, a build uses the cluster's tier or existing network if the build machine can reach the
//! package sources from there. Otherwise the build gets a temporary network: a tier in the file's VPC, or an isolated network.

use std::net::Ipv4Addr;

use cloudstack::{Client, Id, resource::*};
use ipnet::Ipv4Net;
use mesostack_config::{BuildAccess, Spec};

use super::{
    existing,
    suitable::{build_services, find_offering},
    tier,
};
use crate::{
    desired::Desired,
    record::is_network_of,
    state::{
        Obstacle,
        names::{find_suitable, resource_ref},
    },
};

/// Prefix length of a temporary tier. It has room for the VPC's routers and the two machines.
const TIER_PREFIX: u8 = 28;

/// Network of the build machine.
#[derive(Clone, Debug)]
pub struct BuildNetwork {
    pub origin: Origin,
    /// The VPC, if the network is a tier.
    vpc: Option<Id>,
    /// CloudStack's list `default_allow`, for a temporary tier. The port forwarding rules have the sources, so that no ACL list can
    /// be left over.
    acl_list: Option<Id>,
}

#[derive(Clone, Debug)]
pub enum Origin {
    /// A temporary network for this build.
    Temporary { offering: Id, range: Ipv4Net },
    /// A network that exists and stays. The machines get addresses that no node needs; there are none unless the network is the cluster's.
    Existing { id: Id, spare_addresses: Vec<Ipv4Addr> },
}

impl BuildNetwork {
    pub fn is_temporary(&self) -> bool {
        matches!(self.origin, Origin::Temporary { .. })
    }

    /// Completes the command that creates the temporary network.
    pub fn creation(&self, mut command: CreateNetwork) -> CreateNetwork {
        command.vpc_id = self.vpc.clone();
        command.acl_id = self.acl_list.clone();
        command
    }

    /// Returns true if the new network needs a rule to let traffic out. Where traffic is allowed by default, a rule would deny it.
    pub fn needs_egress_rule(&self, created: &Network) -> bool {
        self.vpc.is_none() && created.egress_default_policy != Some(true)
    }

    /// Returns the command that acquires an address for the build alone. That address outlives the network, and has no firewall rules.
    /// Returns `None` if the build uses the source NAT address.
    pub fn own_address(&self) -> Option<AssociateIpAddress> {
        self.vpc.as_ref().map(|vpc| AssociateIpAddress::new().vpc_id(vpc))
    }

    /// Returns true if the build takes a public address of the account's limit.
    pub fn takes_address(&self, access: BuildAccess) -> bool {
        let is_forwarded = access == BuildAccess::PortForwarding;
        if self.vpc.is_some() { is_forwarded } else { self.is_temporary() }
    }
}

/// The result of the calls, and then that of the choice.
type Chosen = Result<Result<BuildNetwork, Obstacle>, cloudstack::Error>;

/// Chooses the network. Makes one call, and up to five more for a cluster in a VPC or in an existing network.
pub async fn choose(client: &Client, spec: &Spec) -> Chosen {
    let wanted = &spec.network;
    if spec.image.network.is_none() && !wanted.existing && wanted.vpc.is_none() {
        return temporary(client, spec, None).await;
    }
    let networks = client.list(&ListNetworks::new()).await?;
    if let Some(name) = &spec.image.network {
        let is_here = |it: &&Network| {
            it.zone_id.is_empty() || resource_ref(&it.zone_id, &it.zone_name).matches(&spec.cloud.zone)
        };
        let here = networks.iter().filter(is_here);
        let named = ("image.network", "network", name.as_str());
        return match find_suitable(named, here, |it| resource_ref(&it.id, &it.name), |_| None) {
            Ok(network) => in_existing(client, spec, network).await,
            Err(problem) => Ok(Err(problem)),
        };
    }
    let vpcs = if wanted.vpc.is_some() { client.list(&ListVpcs::new()).await? } else { Vec::new() };
    let vpc = match wanted.vpc.as_ref().map(|name| tier::find_vpc(spec, name, &vpcs)).transpose() {
        Ok(vpc) => vpc,
        Err(problem) => return Ok(Err(problem)),
    };
    match existing::choose(spec, vpc, &networks) {
        Ok(network) if network.vpc_id.is_none() && !existing::lets_traffic_out(client, network).await? => {
            let help = "add an egress rule to the network, or name another network in `image.network`";
            let message = |problem: Obstacle| {
                format!(
                    "the network {} lets no traffic out, and a temporary network is not possible: {}",
                    network.name, problem.message
                )
            };
            let chosen = temporary(client, spec, None).await?;
            Ok(chosen.map_err(|problem| Obstacle::new("network.name", message(problem)).with_help(help)))
        }
        Ok(network) if wanted.existing || is_network_of(network, &spec.cluster.name) => {
            in_existing(client, spec, network).await
        }
        Err(problem) if wanted.existing => Ok(Err(problem)),
        _ => temporary(client, spec, vpc.map(|vpc| (vpc, networks.as_slice()))).await,
    }
}

async fn in_existing(client: &Client, spec: &Spec, network: &Network) -> Chosen {
    if network.vpc_id.is_some() && spec.image.access == BuildAccess::PortForwarding {
        let rules = tier::acl_rules(client, network.acl_id.as_ref()).await?;
        if let Some(problem) =
            tier::check_ssh(&rules, &spec.access.allow).err().or(old_server(client, spec).await?)
        {
            return Ok(Err(problem));
        }
    }
    // CloudStack would choose any address, and a destroyed machine keeps its address where users may not expunge.
    let mut spare_addresses = Vec::new();
    if (spec.network.existing || spec.network.vpc.is_some()) && network.cidr.parse() == Ok(spec.network.range)
    {
        let machines = client.list(&ListVirtualMachines::new().network_id(&network.id)).await?;
        let taken = machines.iter().flat_map(|machine| &machine.nic).filter_map(|nic| nic.ip_address);
        let mut taken = taken.chain(network.gateway).collect::<std::collections::BTreeSet<_>>();
        spare_addresses = Desired::of(spec, None).spare_addresses(&uuid::Uuid::new_v4().to_string());
        spare_addresses.retain(|address| taken.insert(*address));
    }
    let origin = Origin::Existing { id: network.id.clone(), spare_addresses };
    Ok(Ok(BuildNetwork { origin, vpc: network.vpc_id.clone(), acl_list: None }))
}

/// Returns an obstacle if the server cannot limit the build's port forwarding rules in a tier to `access.allow`.
async fn old_server(client: &Client, spec: &Spec) -> Result<Option<Obstacle>, cloudstack::Error> {
    let version = client.call(&ListCapabilities::new()).await?.cloudstack_version;
    let help = "build with `image.access = \"none\"`, or name an isolated network in `image.network`";
    Ok(tier::forwards_obstacle(&version, spec).map(|problem| problem.with_help(help)))
}

/// Chooses a temporary isolated network, or a temporary tier of a VPC beside the account's `networks`.
async fn temporary(client: &Client, spec: &Spec, vpc: Option<(&Vpc, &[Network])>) -> Chosen {
    let offerings = client.list(&ListNetworkOfferings::new().state("Enabled")).await?;
    let services = build_services(spec.image.access, vpc.is_some());
    let wanted = spec.network.offering.as_str();
    let offering = match find_offering(wanted, offerings.iter(), services) {
        Ok(offering) => offering.id.clone(),
        Err(problem) => return Ok(Err(problem)),
    };
    let Some((vpc, networks)) = vpc else {
        let origin = Origin::Temporary { offering, range: spec.network.range };
        return Ok(Ok(BuildNetwork { origin, vpc: None, acl_list: None }));
    };
    if spec.image.access == BuildAccess::PortForwarding
        && let Some(problem) = old_server(client, spec).await?
    {
        return Ok(Err(problem));
    }
    let lists = client.list(&ListNetworkAclLists::new()).await?;
    let list = lists.into_iter().find(|list| list.name == "default_allow" && list.vpc_id.is_none());
    // Users take their ranges from the start of the VPC's range.
    let range = tier::free_ranges(vpc, networks, TIER_PREFIX, Some(spec.network.range)).last();
    let lacking = if range.is_none() { "free range" } else { "ACL list default_allow" };
    let chosen = range.zip(list).map(|(range, list)| {
        let origin = Origin::Temporary { offering, range };
        BuildNetwork { origin, vpc: Some(vpc.id.clone()), acl_list: Some(list.id) }
    });
    Ok(chosen.ok_or_else(|| {
        let message = format!("the VPC {} has no {lacking} for the temporary tier of a build", vpc.name);
        Obstacle::new("network.vpc", message).with_help("name an existing network or tier in `image.network`")
    }))
}
