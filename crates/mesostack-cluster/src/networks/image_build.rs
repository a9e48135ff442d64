//! Chooses the network of an image build, and tells the build how its machines are reached there.
//!
//! `image.network` decides. Without it, a build uses the cluster's tier or existing network if the build machine can reach the
//! package sources from there. Otherwise the build gets a temporary network: a tier in the file's VPC, or an isolated network.

use std::net::Ipv4Addr;

use cloudstack::{Client, Id, resource::*};
use ipnet::Ipv4Net;
use mesostack_config::{BuildAccess, Spec};

use super::{
    acl, existing,
    obstacles::AccessObstacle,
    shared,
    suitable::{ISOLATED_SERVICES, Services, TIER_SERVICES, build_services, find_offering},
    tier,
};
use crate::{
    convert,
    desired::Desired,
    record::is_network_of,
    state::{
        Obstacle, Site,
        names::{NamedResource, find_suitable, resource_ref},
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
    /// The facts of a shared network in which the build has to keep the neighbours out.
    pub neighbours: Option<Neighbours>,
    /// The ways in which the neighbours in a shared network can attack the first boot of a machine.
    pub warnings: Vec<String>,
    /// The name of the network, if its other machines can pose as the server of the user-data.
    pub forgeable: Option<String>,
}

/// A shared network. No router stands before the machines of a build there, so they are reached at their own addresses.
#[derive(Clone, Copy, Debug)]
pub struct Neighbours {
    pub has_security_groups: bool,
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
        return temporary_isolated(client, spec).await;
    }
    let networks = client.list(&ListNetworks::new()).await?;
    if let Some(name) = &spec.image.network {
        let is_here =
            |network: &&Network| network.zone_id.is_empty() || convert::is_in_zone(network, &spec.cloud.zone);
        let here = networks.iter().filter(is_here);
        let named = NamedResource { path: "image.network", kind: "network", wanted: name.as_str() };
        return match find_suitable(
            named,
            here,
            |network| resource_ref(&network.id, &network.name),
            super::suitable::lack_of_user_data,
        ) {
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
        Ok(network) if wanted.existing && shared::is_shared(network) => {
            in_existing(client, spec, network).await
        }
        Ok(network) if shared::is_shared(network) => temporary_isolated(client, spec).await,
        Ok(network) if network.vpc_id.is_none() && !existing::lets_traffic_out(client, network).await? => {
            let chosen = temporary_isolated(client, spec).await?;
            Ok(chosen.map_err(|temporary| {
                BuildNetworkObstacle::NoEgress { network: &network.name, temporary }.into()
            }))
        }
        Ok(network) if wanted.existing || is_network_of(network, &spec.cluster.name) => {
            in_existing(client, spec, network).await
        }
        Err(problem) if wanted.existing => Ok(Err(problem)),
        _ => match vpc {
            Some(vpc) => temporary_tier(client, spec, vpc, &networks).await,
            None => temporary_isolated(client, spec).await,
        },
    }
}

async fn in_existing(client: &Client, spec: &Spec, network: &Network) -> Chosen {
    // With `image.network` and another access, the user arranges who reaches the machines, and `access.allow` does not apply.
    let is_guarded = spec.image.network.is_none() || spec.image.access == BuildAccess::PortForwarding;
    let is_shared = shared::is_shared(network);
    let warnings = if is_shared { shared::warnings_of_build(spec, network) } else { Vec::new() };
    let forgeable = shared::lets_neighbours_pose_as_nodes(network).then(|| network.name.clone());
    if is_shared && is_guarded {
        let neighbours = Some(Neighbours { has_security_groups: shared::has_security_groups(network) });
        let origin = Origin::Existing { id: network.id.clone(), spare_addresses: Vec::new() };
        return Ok(Ok(BuildNetwork { origin, vpc: None, acl_list: None, neighbours, warnings, forgeable }));
    }
    if network.vpc_id.is_some() && spec.image.access == BuildAccess::PortForwarding {
        let rules = acl::acl_rules(client, network.acl_id.as_ref()).await?;
        if let Some(problem) =
            acl::check_ssh(&rules, &spec.access.allow).err().or(old_server(client, spec).await?)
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
    Ok(Ok(BuildNetwork {
        origin,
        vpc: network.vpc_id.clone(),
        acl_list: None,
        neighbours: None,
        warnings,
        forgeable,
    }))
}

/// Returns an obstacle if the server cannot limit the build's port forwarding rules in a tier to `access.allow`.
async fn old_server(client: &Client, spec: &Spec) -> Result<Option<Obstacle>, cloudstack::Error> {
    let version = client.call(&ListCapabilities::new()).await?.cloudstack_version;
    if tier::can_restrict_forwards(&version, spec) {
        return Ok(None);
    }
    Ok(Some(AccessObstacle::BuildForwardsWithoutSources { version: &version }.into()))
}

/// Finds the file's network offering, and checks that the offering has these services. Lists the zones only if an offering
/// is limited to some of them.
async fn offering_with(
    client: &Client,
    spec: &Spec,
    services: Services,
) -> Result<Result<Id, Obstacle>, cloudstack::Error> {
    let mut offerings = client.list(&ListNetworkOfferings::new().state("Enabled")).await?;
    if offerings.iter().any(|offering| !offering.zone_ids.is_empty()) {
        let zones = client.list(&ListZones::new()).await?;
        let mut zones = zones.iter().map(|zone| resource_ref(&zone.id, &zone.name));
        let zone = zones.find(|zone| zone.matches(&spec.cloud.zone));
        offerings.retain(|offering| Site::in_zone(zone.as_ref()).is_among(&offering.zone_ids));
    }
    Ok(find_offering(&spec.network.offering, offerings.iter(), services).map(|offering| offering.id.clone()))
}

/// Chooses a temporary isolated network.
async fn temporary_isolated(client: &Client, spec: &Spec) -> Chosen {
    let offering = offering_with(client, spec, build_services(spec.image.access, ISOLATED_SERVICES)).await?;
    Ok(offering.map(|offering| BuildNetwork {
        origin: Origin::Temporary { offering, range: spec.network.range },
        vpc: None,
        acl_list: None,
        neighbours: None,
        warnings: Vec::new(),
        forgeable: None,
    }))
}

/// Chooses a temporary tier of a VPC beside the account's `networks`.
async fn temporary_tier(client: &Client, spec: &Spec, vpc: &Vpc, networks: &[Network]) -> Chosen {
    let offering = match offering_with(client, spec, build_services(spec.image.access, TIER_SERVICES)).await?
    {
        Ok(offering) => offering,
        Err(problem) => return Ok(Err(problem)),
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
    let Some(range) = range else {
        return Ok(Err(BuildNetworkObstacle::NoFreeRange { vpc: &vpc.name }.into()));
    };
    let Some(list) = list else {
        return Ok(Err(BuildNetworkObstacle::AclListMissing { vpc: &vpc.name }.into()));
    };
    let origin = Origin::Temporary { offering, range };
    Ok(Ok(BuildNetwork {
        origin,
        vpc: Some(vpc.id.clone()),
        acl_list: Some(list.id),
        neighbours: None,
        warnings: Vec::new(),
        forgeable: None,
    }))
}

/// The reason why an image build has no network.
#[derive(Debug, thiserror::Error)]
enum BuildNetworkObstacle<'a> {
    #[error(
        "the network {network} lets no traffic out, and a temporary network is not possible: {}",
        .temporary.message
    )]
    NoEgress { network: &'a str, temporary: Obstacle },
    #[error("the VPC {vpc} has no free range for the temporary tier of a build")]
    NoFreeRange { vpc: &'a str },
    #[error("the VPC {vpc} has no ACL list default_allow for the temporary tier of a build")]
    AclListMissing { vpc: &'a str },
}

impl BuildNetworkObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::NoEgress { .. } => "network.name",
            Self::NoFreeRange { .. } | Self::AclListMissing { .. } => "network.vpc",
        }
    }

    fn help(&self) -> String {
        match self {
            Self::NoEgress { .. } => {
                "add an egress rule to the network, or name another network in `image.network`".to_owned()
            }
            Self::NoFreeRange { .. } | Self::AclListMissing { .. } => {
                "name an existing network or tier in `image.network`".to_owned()
            }
        }
    }
}

impl From<BuildNetworkObstacle<'_>> for Obstacle {
    fn from(obstacle: BuildNetworkObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}
