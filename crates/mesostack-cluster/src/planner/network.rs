//! The cluster's network and its public address: what prevents a plan, and the steps that provide and remove both.
//!
//! A cluster has one public address. In the cluster's own isolated network, that is the source NAT address. In other
//! networks the cluster acquires an address.

use cloudstack::Id;

use super::machines::MachineChanges;
use crate::{
    desired::{Desired, WantedMachine},
    plan::Plan,
    state::{Observed, Obstacle, join_first_few},
    steps::{
        AcquireAddress, AcquireGivenAddress, AcquireOwnAddress, AwaitNetwork, CreateNetwork, DeleteAclList,
        DeleteNetwork, JoinNetwork, LeaveNetwork, ProvideAclList, ReleaseOwnAddress,
    },
};

pub(super) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let wanted = &desired.spec.network;
    obstacles.extend(observed.surroundings.problems.iter().cloned().chain(observed.move_obstacle(desired)));
    let Some(network) = observed.present_network() else {
        obstacles.extend(observed.networks_of_same_name.first().map(|id| taken_name(desired, observed, id)));
        return;
    };
    if !network.reference.matches(&wanted.name) {
        let message = format!(
            "cluster {} is in network {}, but the file says {}",
            desired.cluster(),
            network.reference.name,
            wanted.name
        );
        obstacles.push(
            Obstacle::new("network.name", message)
                .with_help("mesostack does not rename networks: write the existing name into the file"),
        );
    }
    if let Some(range) = network.range
        && range != wanted.range
    {
        let message = format!("the network has the range {range}, which cannot be changed");
        let help = match observed.network {
            Some(_) => "restore the range in the file, or undo a reservation of addresses in CloudStack. For another range, destroy the cluster first".to_owned(),
            None => format!("write `range = \"{range}\"` into [network]"),
        };
        obstacles.push(Obstacle::new("network.range", message).with_help(help));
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
    for (is_master, key) in [(true, "first_master"), (false, "first_agent")] {
        let of_role = |wanted: &&WantedMachine| wanted.is_master() == is_master;
        let taken = machines.to_create.iter().copied().filter(of_role).filter_map(|wanted| {
            let address = wanted.node.address;
            let node = wanted.node.name();
            Some(format!("{} has the address {address} of {node}", others.taken_addresses.get(&address)?))
        });
        let message = join_first_few(taken);
        if message.is_empty() {
            continue;
        }
        let help = match free_offset(desired, observed, is_master).filter(|_| observed.machines.is_empty()) {
            Some(offset) => {
                format!("write `{key} = {offset}` into [cluster]: the addresses from there on are free")
            }
            None if is_master => {
                "list free addresses in `cluster.master_addresses`, or move the other machine".to_owned()
            }
            None => "free some addresses of the network, or choose fewer agents".to_owned(),
        };
        obstacles.push(Obstacle::new(&format!("cluster.{key}"), message).with_help(help));
    }
    let names = machines.to_create.iter().map(|wanted| wanted.host_name.clone());
    let names = join_first_few(names.filter(|name| others.machine_names.contains(name)));
    if !names.is_empty() {
        let message = format!("the network has machines that are not this cluster's, with the names {names}");
        obstacles
            .push(Obstacle::new("cluster.name", message).with_help("choose another name for the cluster"));
    }
    let is_needed =
        |port: &u16| desired.open_ports.iter().any(|open| (open.first..=open.last).contains(port));
    obstacles.extend(taken_ports(observed, is_needed));
}

/// Reports the rules on these ports of the cluster's address that others have created.
pub(super) fn taken_ports(observed: &Observed, is_needed: impl Fn(&u16) -> bool) -> Option<Obstacle> {
    let taken = observed.surroundings.taken_ports.iter().filter(|(port, _)| is_needed(port));
    let rules = join_first_few(taken.map(|(port, machine)| format!("{port} → {machine}")));
    let message = format!("the cluster's public address has rules that are not the cluster's: {rules}");
    let help = "move these rules to another address. If somebody has renamed a load balancer rule of the cluster, give the rule \
                its earlier name again";
    (!rules.is_empty()).then(|| Obstacle::new("network.name", message).with_help(help))
}

/// Returns the lowest offset in the range from which all nodes of a role get free addresses.
fn free_offset(desired: &Desired, observed: &Observed, is_master: bool) -> Option<u32> {
    let (nodes, others): (Vec<_>, Vec<_>) =
        desired.machines.iter().partition(|wanted| wanted.is_master() == is_master);
    let others = others.iter().map(|wanted| wanted.node.address).collect::<std::collections::BTreeSet<_>>();
    let mut free = 0;
    // The first address is the router's in a network that mesostack creates, so the file cannot give it to a node.
    let last = (2_u32..).zip(desired.range().hosts().skip(1)).find(|(_, address)| {
        let is_taken =
            others.contains(address) || observed.surroundings.taken_addresses.contains_key(address);
        free = if is_taken { 0 } else { free + 1 };
        free == nodes.len()
    });
    Some(last?.0 + 1 - u32::try_from(nodes.len()).ok()?)
}

/// Reports that a network of others has the name of the cluster's network.
fn taken_name(desired: &Desired, observed: &Observed, network: &Id) -> Obstacle {
    let (what, help) = match (&observed.owner_of_same_name, &observed.changes_of_others.vpc_of_named_network) {
        (Some(owner), _) => (
            format!("belongs to cluster {owner}"),
            format!("a cluster cannot be renamed: to manage the existing cluster, write `name = \"{owner}\"` in \
                [cluster]. A second cluster needs another network.name"),
        ),
        (None, Some(vpc)) => (
            format!("is a tier of the VPC {vpc} that does not belong to this cluster"),
            "choose another name, or use that tier with `existing = true`".to_owned(),
        ),
        (None, None) => (
            "does not belong to this cluster".to_owned(),
            "`mesostack adopt` takes over a cluster that Terraform or another tool made in that network. For a new \
             cluster, choose another name, or use that network with `existing = true`"
                .to_owned(),
        ),
    };
    let message = format!("network {} ({network}) exists and {what}", desired.spec.network.name);
    Obstacle::new("network.name", message).with_help(help)
}

/// Adds the steps after which the network is the cluster's, and its router is not changing.
pub(super) fn steps(desired: &Desired, observed: &Observed, plan: &mut Plan) -> Vec<usize> {
    let to_join = observed.surroundings.network.as_ref().map(|network| network.reference.clone());
    let mut steps = Vec::from_iter(to_join.map(|network| plan.add(JoinNetwork { network }, [], [])));
    if observed.router_is_changing() {
        steps = vec![plan.add(AwaitNetwork, steps, [])];
    }
    if let Some(vpc) = observed.network_kind().missing_acl_list(observed) {
        let tier = observed.network.as_ref().map(|network| network.reference.clone());
        steps = vec![plan.add(ProvideAclList { vpc, tier }, steps, [])];
    }
    if let (None, Some(zone), Some(offering)) =
        (observed.present_network(), &observed.catalogue.zone, &observed.catalogue.network_offering)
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
    if observed.public_address().is_some() {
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

/// Adds the steps that remove the cluster's address, network and ACL lists, after the steps `before`. An existing network
/// only loses its tags.
pub(super) fn removal_steps(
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
            Some(_) => plan.add(DeleteNetwork { name: network.name, network: network.id }, before, disbanded),
        };
    }
    let everything = (0..plan.steps.len()).collect::<Vec<_>>();
    for list in &observed.acl_lists {
        plan.add(DeleteAclList { list: list.clone() }, everything.clone(), []);
    }
}
