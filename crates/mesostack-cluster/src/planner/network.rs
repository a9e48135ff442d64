//! The cluster's network and its public address: what prevents a plan, and the steps that provide and remove both.
//!
//! A cluster has one public address. In the cluster's own isolated network, that is the source NAT address. In other
//! networks the cluster acquires an address, except in a shared network.

use cloudstack::Id;
use ipnet::Ipv4Net;
use mesostack_config::{Node, Role};

use super::machines::MachineChanges;
use crate::{
    desired::{Desired, WantedMachine},
    plan::Plan,
    state::{Observed, Obstacle, join_first_few},
    steps::{
        AcquireAddress, AcquireGivenAddress, AcquireOwnAddress, AwaitNetwork, CreateNetwork, DeleteAclList,
        DeleteNetwork, DeleteSecurityGroups, JoinNetwork, JoinSharedNetwork, LeaveNetwork, ProvideAclList,
        ProvideSecurityGroup, ReleaseOwnAddress,
    },
};

pub(super) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let wanted = &desired.spec.network;
    obstacles.extend(
        observed.surroundings.problems.iter().cloned().chain(observed.network_kind_obstacle(desired)),
    );
    obstacles.extend(observed.shared_network_obstacles(desired));
    let Some(network) = observed.present_network() else {
        obstacles.extend(observed.networks_of_same_name.first().map(|id| taken_name(desired, observed, id)));
        if let Some(proxy) = desired.spec.unreachable_proxy() {
            obstacles.push(Obstacle::new(proxy.path, proxy.message).with_help(proxy.help));
        }
        return;
    };
    if !network.reference.matches(&wanted.name) {
        obstacles.push(
            NetworkObstacle::OtherName {
                cluster: desired.cluster(),
                present: &network.reference.name,
                wanted: &wanted.name,
            }
            .into(),
        );
    }
    if let Some(range) = network.range
        && range != wanted.range
    {
        let obstacle = match observed.network {
            Some(_) => NetworkObstacle::OtherRange { range },
            None => NetworkObstacle::OtherRangeBeforeJoining { range },
        };
        obstacles.push(obstacle.into());
    }
}

/// Reports the addresses, names and public ports of new machines that others have in an existing network.
pub(super) fn check_taken(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    obstacles: &mut Vec<Obstacle>,
) {
    let others = &observed.surroundings;
    for role in [Role::Master, Role::Agent] {
        let mut taken = Vec::new();
        for WantedMachine { node, .. } in machines.to_create.iter().copied() {
            if node.role == role
                && let Some(holder) = others.taken_addresses.get(&node.address)
            {
                taken.push(TakenAddress { holder, node });
            }
        }
        if taken.is_empty() {
            continue;
        }
        let free_offset =
            if observed.machines.is_empty() { free_offset(desired, observed, role) } else { None };
        obstacles.push(NetworkObstacle::TakenAddresses { role, taken, free_offset }.into());
    }
    let names = machines.to_create.iter().map(|wanted| wanted.host_name.clone());
    let names = names.filter(|name| others.machine_names.contains(name)).collect::<Vec<_>>();
    if !names.is_empty() {
        obstacles.push(NetworkObstacle::TakenHostNames { host_names: names }.into());
    }
    obstacles.extend(observed.lack_of_addresses(&machines.to_create));
    let is_needed =
        |port: &u16| desired.open_ports.iter().any(|open| (open.first..=open.last).contains(port));
    obstacles.extend(taken_ports(observed, is_needed));
}

/// Reports the rules on these ports of the cluster's address that others have created.
pub(super) fn taken_ports(observed: &Observed, is_needed: impl Fn(&u16) -> bool) -> Option<Obstacle> {
    let taken = observed.surroundings.taken_ports.iter().filter(|(port, _)| is_needed(port));
    let ports = taken.map(|(port, machine)| TakenPort { port: *port, machine }).collect::<Vec<_>>();
    if ports.is_empty() {
        return None;
    }
    Some(NetworkObstacle::TakenPorts { ports }.into())
}

/// Returns the lowest offset in the range from which all nodes of a role get free addresses.
fn free_offset(desired: &Desired, observed: &Observed, role: Role) -> Option<u32> {
    let (nodes, others): (Vec<_>, Vec<_>) =
        desired.machines.iter().partition(|wanted| wanted.node.role == role);
    let others = others.iter().map(|wanted| wanted.node.address).collect::<std::collections::BTreeSet<_>>();
    let mut free = 0;
    // The first address is the router's in a network that mesostack creates, so the file cannot give it to a node.
    for (offset, address) in (2_u32..).zip(desired.range().hosts().skip(1)) {
        let is_taken =
            others.contains(&address) || observed.surroundings.taken_addresses.contains_key(&address);
        free = if is_taken { 0 } else { free + 1 };
        if free == nodes.len() {
            return Some(offset + 1 - u32::try_from(nodes.len()).ok()?);
        }
    }
    None
}

/// Reports that a network of others has the name of the cluster's network.
fn taken_name(desired: &Desired, observed: &Observed, network: &Id) -> Obstacle {
    let name = &desired.spec.network.name;
    let obstacle = match (&observed.owner_of_same_name, &observed.changes_of_others.vpc_of_named_network) {
        (Some(owner), _) => NetworkObstacle::OfOtherCluster { name, network, owner },
        (None, Some(vpc)) => NetworkObstacle::TierOfOthers { name, network, vpc },
        (None, None) => NetworkObstacle::OfOthers { name, network },
    };
    obstacle.into()
}

/// Adds the steps after which the network is the cluster's, and its router is not changing.
pub(super) fn steps(desired: &Desired, observed: &Observed, plan: &mut Plan) -> Vec<usize> {
    let to_join_again = observed.network.as_ref().filter(|_| observed.lacks_cluster_id());
    let to_join =
        observed.surroundings.network.as_ref().or(to_join_again).map(|network| network.reference.clone());
    let mut steps = Vec::from_iter(to_join.map(|network| {
        if observed.keeps_record_on_groups() {
            plan.add(JoinSharedNetwork { network, range: desired.range() }, [], [])
        } else {
            plan.add(JoinNetwork { network }, [], [])
        }
    }));
    if observed.lacks_group_of_nodes() {
        steps.push(plan.add(ProvideSecurityGroup {}, [], []));
    }
    if observed.router_is_changing() {
        steps = vec![plan.add(AwaitNetwork, steps, [])];
    }
    if let Some(vpc) = observed.network_kind().missing_acl_list(observed) {
        let tier = observed.network.as_ref().map(|network| network.reference.clone());
        steps = vec![plan.add(ProvideAclList { vpc, tier }, steps, [])];
    }
    if observed.present_network().is_none()
        && let Some(zone) = &observed.catalogue.zone
        && let Some(offering) = &observed.catalogue.network_offering
    {
        let action = CreateNetwork {
            name: desired.spec.network.name.clone(),
            range: desired.range(),
            gateway: desired.gateway(),
            offering: offering.clone(),
            zone: zone.clone(),
            vpc: observed.surroundings.vpc.clone(),
        };
        steps = vec![plan.add(action, steps, [])];
    }
    steps
}

/// Adds the step that acquires the public address, if the cluster has none. Returns the steps after which it has one.
pub(super) fn address_steps(
    desired: &Desired,
    observed: &Observed,
    network: Vec<usize>,
    plan: &mut Plan,
) -> Vec<usize> {
    if !observed.lacks_public_address() {
        return network;
    }
    vec![match desired.spec.network.public_address {
        address if observed.network_kind().has_own_address() => {
            plan.add(AcquireOwnAddress { address }, network, [])
        }
        Some(address) => plan.add(AcquireGivenAddress { address }, network, []),
        None => plan.add(AcquireAddress, network, []),
    }]
}

/// Adds the steps that remove the cluster's address, network, ACL lists and security groups, after the steps `before`. An existing network
/// only loses its tags.
pub(super) fn removal_steps(
    desired: &Desired,
    observed: &Observed,
    mut before: Vec<usize>,
    disbanded: Option<usize>,
    plan: &mut Plan,
) {
    // An address of a VPC outlives the tier that it leads to.
    if let Some(own) = observed
        .public_address()
        .filter(|address| !address.source_nat && observed.network_kind().has_own_address())
    {
        before =
            vec![plan.add(ReleaseOwnAddress { id: own.id.clone(), address: own.address }, before, disbanded)];
    }
    if let Some(network) = observed.network.as_ref().map(|network| network.reference.clone()) {
        match observed.own_network() {
            None => plan.add(LeaveNetwork { network }, before, disbanded),
            Some(_) => plan.add(DeleteNetwork::new(network.name, network.id), before, disbanded),
        };
    }
    let everything = (0..plan.steps.len()).collect::<Vec<_>>();
    for list in &observed.acl_lists {
        plan.add(DeleteAclList { list: list.clone() }, everything.clone(), []);
    }
    let names = observed.security_group_names(desired.cluster());
    if !names.is_empty() {
        plan.add(DeleteSecurityGroups { names }, everything, []);
    }
}

/// The reason why the cluster cannot use the network that the file names.
#[derive(Debug, thiserror::Error)]
enum NetworkObstacle<'a> {
    #[error("cluster {cluster} is in network {present}, but the file says {wanted}")]
    OtherName { cluster: &'a str, present: &'a str, wanted: &'a str },
    #[error("the network has the range {range}, which cannot be changed")]
    OtherRange { range: Ipv4Net },
    #[error("the network has the range {range}, which cannot be changed")]
    OtherRangeBeforeJoining { range: Ipv4Net },
    #[error("{}", join_first_few(.taken))]
    TakenAddresses { role: Role, taken: Vec<TakenAddress<'a>>, free_offset: Option<u32> },
    #[error(
        "the network has machines that are not this cluster's, with the names {names}",
        names = join_first_few(.host_names)
    )]
    TakenHostNames { host_names: Vec<String> },
    #[error(
        "the cluster's public address has rules that are not the cluster's: {rules}",
        rules = join_first_few(.ports)
    )]
    TakenPorts { ports: Vec<TakenPort<'a>> },
    #[error("network {name} ({network}) exists and belongs to cluster {owner}")]
    OfOtherCluster { name: &'a str, network: &'a Id, owner: &'a str },
    #[error(
        "network {name} ({network}) exists and is a tier of the VPC {vpc} that does not belong to this cluster"
    )]
    TierOfOthers { name: &'a str, network: &'a Id, vpc: &'a str },
    #[error("network {name} ({network}) exists and does not belong to this cluster")]
    OfOthers { name: &'a str, network: &'a Id },
}

impl From<NetworkObstacle<'_>> for Obstacle {
    fn from(obstacle: NetworkObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            NetworkObstacle::OtherName { .. } => Self::new("network.name", message)
                .with_help("mesostack does not rename networks: write the existing name into the file"),
            NetworkObstacle::OtherRange { .. } => Self::new("network.range", message).with_help(
                "restore the range in the file, or undo a reservation of addresses in CloudStack. For \
                 another range, destroy the cluster first",
            ),
            NetworkObstacle::OtherRangeBeforeJoining { range } => Self::new("network.range", message)
                .with_help(format!("write `range = \"{range}\"` into [network]")),
            NetworkObstacle::TakenAddresses { role, free_offset, .. } => {
                Self::new(&format!("cluster.{}", offset_key(role)), message)
                    .with_help(taken_addresses_help(role, free_offset))
            }
            NetworkObstacle::TakenHostNames { .. } => {
                Self::new("cluster.name", message).with_help("choose another name for the cluster")
            }
            NetworkObstacle::TakenPorts { .. } => Self::new("network.name", message).with_help(
                "move these rules to another address. If somebody has renamed a load balancer rule of the \
                 cluster, give the rule its earlier name again",
            ),
            NetworkObstacle::OfOtherCluster { owner, .. } => {
                Self::new("network.name", message).with_help(format!(
                    "a cluster cannot be renamed: to manage the existing cluster, write `name = \"{owner}\"` \
                 in [cluster]. A second cluster needs another network.name"
                ))
            }
            NetworkObstacle::TierOfOthers { .. } => Self::new("network.name", message)
                .with_help("choose another name, or use that tier with `existing = true`"),
            NetworkObstacle::OfOthers { .. } => Self::new("network.name", message).with_help(
                "`mesostack adopt` takes over a cluster that Terraform or another tool made in that \
                 network. For a new cluster, choose another name, or use that network with `existing = \
                 true`",
            ),
        }
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{holder} has the address {} of {}", .node.address, .node.name())]
struct TakenAddress<'a> {
    holder: &'a str,
    node: &'a Node,
}

#[derive(Debug, thiserror::Error)]
#[error("{port} → {machine}")]
struct TakenPort<'a> {
    port: u16,
    machine: &'a str,
}

/// Returns the key in `[cluster]` that sets the first address of a role.
fn offset_key(role: Role) -> &'static str {
    match role {
        Role::Master => "first_master",
        Role::Agent => "first_agent",
    }
}

fn taken_addresses_help(role: Role, free_offset: Option<u32>) -> String {
    match free_offset {
        Some(offset) => format!(
            "write `{key} = {offset}` into [cluster]: the addresses from there on are free",
            key = offset_key(role)
        ),
        None if role == Role::Master => {
            "list free addresses in `cluster.master_addresses`, or move the other machine".to_owned()
        }
        None => "free some addresses of the network, or choose fewer agents".to_owned(),
    }
}
