//! A shared network. Machines of other accounts are in it, and no router stands before the machines.
//!
//! So each node has its own firewall, which admits only `access.allow`, `ingress.allow` and WireGuard between the nodes. If the
//! network has security groups, a group with the same rules is the second filter, and keeps neighbours from forging addresses.

use std::{collections::BTreeSet, net::Ipv4Addr};

use async_trait::async_trait;
use cloudstack::{
    Client, Error, Id, UserSecurityGroupList,
    resource::{
        AssociateIpAddress, AuthorizeSecurityGroupIngress, DeleteSecurityGroup, ListProjects,
        ListPublicIpAddresses, ListSecurityGroups, Network, Protocol, RevokeSecurityGroupIngress,
        SECURITY_GROUP_SERVICE, SecurityGroup, SecurityGroupRule,
    },
};
use ipnet::Ipv4Net;
use mesostack_config::{NodeName, Risk, Role, Spec, unreachable_servers};
use mesostack_node::TUNNEL_PORTS;

use super::{Firewall, ListedRule, NetworkKind};
use crate::{
    convert,
    desired::{Desired, WantedMachine, admitted_sources},
    engine::{Engine, accept_not_found},
    record::Entry,
    state::{
        EgressRule, GroupUse, Observed, Obstacle, OpenPortRange, RuleLabel, UserResources, VirtualMachine,
        join_first_few, open_ports,
    },
};

pub use crate::convert::is_shared;

/// CloudStack's code for the deletion of a security group that a machine or a rule still uses.
const GROUP_IN_USE: u16 = 536;
/// The most characters that the cloud's name of a machine has after the node's host name.
const LONGEST_NAME_SUFFIX: usize = 8;
/// The longest host name that CloudStack accepts.
const LONGEST_HOST_NAME: usize = 63;

/// The advice for a machine whose address is in `network.range`.
pub(crate) const ADDRESS_IN_RANGE_HELP: &str = "destroy that machine in CloudStack and apply again, since the next one may get another \
    address. A cluster's range cannot change. To prevent such addresses, ask the cloud's administrator for all ranges of the network, \
    run `mesostack destroy`, and choose a `network.range` outside of them";

#[derive(Clone, Debug)]
pub(super) struct Shared {
    pub(super) has_security_groups: bool,
    /// The security group of the nodes, once it exists.
    pub(super) group: Option<Id>,
}

#[async_trait]
impl NetworkKind for Shared {
    fn firewall(&self, desired: &Desired) -> Firewall {
        let ports = if self.has_security_groups { wanted_rules(&desired.spec) } else { Vec::new() };
        Firewall { ports, opens_before_closing: true, label: RuleLabel::SecurityGroup, ..Firewall::default() }
    }

    /// Compares each source, since a group has a rule for each, and a wider rule is removed only after the step.
    fn has_opened(&self, opening: &OpenPortRange, open: &[OpenPortRange]) -> bool {
        let has_rule =
            |source: &Ipv4Net| open.contains(&OpenPortRange { sources: vec![*source], ..*opening });
        opening.sources.iter().all(has_rule)
    }

    fn is_behind_router(&self) -> bool {
        false
    }

    fn chooses_addresses(&self) -> bool {
        true
    }

    fn has_own_address(&self) -> bool {
        false
    }

    fn list_addresses(&self, network: &Id) -> ListPublicIpAddresses {
        ListPublicIpAddresses::new().associated_network_id(network)
    }

    fn acquire_address(&self, network: &Id) -> AssociateIpAddress {
        AssociateIpAddress::new().network_id(network)
    }

    async fn firewall_rules(&self, client: &Client, _: &Id) -> Result<Vec<ListedRule>, Error> {
        let Some(id) = &self.group else { return Ok(Vec::new()) };
        let groups = client.list(&ListSecurityGroups::new().id(id)).await?;
        let listed = |rule| ListedRule {
            rule: convert::group_rule(rule),
            address: None,
            is_being_removed: false,
            acl: None,
        };
        Ok(groups.iter().flat_map(|group| &group.ingress_rules).map(listed).collect())
    }

    /// Lists none. A group without egress rules lets all traffic out.
    async fn egress_rules(&self, _: &Client, _: &Id, _: Ipv4Net) -> Result<Option<Vec<EgressRule>>, Error> {
        Ok(None)
    }

    async fn open_ports(&self, engine: &Engine, group: &Id, opening: &OpenPortRange) -> Result<(), Error> {
        let command = AuthorizeSecurityGroupIngress::new(group, Protocol::Tcp)
            .start_port(opening.first)
            .end_port(opening.last)
            .cidr_list(opening.sources.iter().map(ToString::to_string));
        engine.run_network_job(&command).await.map(drop)
    }

    async fn close_ports(&self, engine: &Engine, rule: &Id) -> Result<(), Error> {
        engine.run_network_job(&RevokeSecurityGroupIngress::new(rule)).await.map(drop)
    }

    /// Reports nothing: the nodes' own firewalls let exactly the file's networks in.
    async fn check(&self, _: &Client, _: &Spec, _: &mut UserResources) -> Result<(), Error> {
        Ok(())
    }
}

/// Lists the ports that the security group opens for the file's networks.
fn wanted_rules(spec: &Spec) -> Vec<OpenPortRange> {
    let admitted = admitted_sources(spec).into_iter();
    admitted.map(|(port, sources)| OpenPortRange { first: port, last: port, sources }).collect()
}

/// Returns true if security groups filter the traffic of a network.
pub fn has_security_groups(network: &Network) -> bool {
    network.service.iter().any(|service| service.name.eq_ignore_ascii_case(SECURITY_GROUP_SERVICE))
}

/// Returns true if the machines of a network get their user-data on a config drive, and so ask no server for them.
fn has_config_drive(network: &Network) -> bool {
    let of_user_data = network.service.iter().filter(|service| service.name.eq_ignore_ascii_case("UserData"));
    of_user_data
        .flat_map(|service| &service.providers)
        .any(|provider| provider.name.eq_ignore_ascii_case("ConfigDrive"))
}

/// Returns true if a machine of another account can attack the first boot. Even with security groups, it can take the name
/// `data-server`, at which cloud-init asks for the user-data.
pub fn lets_neighbours_pose_as_nodes(network: &Network) -> bool {
    is_shared(network) && !has_config_drive(network)
}

/// Returns true for the rule that admits WireGuard between the members of a group.
pub(crate) fn is_rule_for_members(rule: &SecurityGroupRule, group: &SecurityGroup) -> bool {
    convert::protocol(&rule.protocol) == Protocol::Udp
        && convert::port_range(rule.start_port, rule.end_port) == TUNNEL_PORTS
        && rule.security_group_name.as_ref() == Some(&group.name)
}

/// Names a group as a rule needs it: with the name of its account, which a project's group does not show.
///
/// # Errors
/// The project could not be listed.
pub async fn members_of(client: &Client, group: &SecurityGroup) -> Result<UserSecurityGroupList, Error> {
    let account = match &group.project_id {
        Some(id) => {
            client.list(&ListProjects::new().id(id)).await?.pop().and_then(|project| project.account_name)
        }
        None => None,
    };
    Ok(UserSecurityGroupList(vec![(account.unwrap_or_else(|| group.account.clone()), group.name.clone())]))
}

/// Lists the commands that have to precede a group's deletion. A group's own rule for its members prevents that deletion.
pub fn revocations(group: &SecurityGroup) -> Vec<RevokeSecurityGroupIngress> {
    let rules = group.ingress_rules.iter().filter(|rule| rule.security_group_name.is_some());
    rules.map(|rule| RevokeSecurityGroupIngress::new(&rule.id)).collect()
}

/// Deletes a group, which may be gone already. Returns false if a machine or a rule still uses the group.
///
/// # Errors
/// The call failed for another reason.
pub async fn delete_unused_group(client: &Client, group: &Id) -> Result<bool, Error> {
    match accept_not_found(client.call(&DeleteSecurityGroup::new(group)).await) {
        Err(error) if error.code() == Some(GROUP_IN_USE) => Ok(false),
        deleted => deleted.map(|()| true),
    }
}

/// Returns the first range for the nodes' addresses that neither the network nor the file's sources have.
pub fn free_nodes_range(network: Ipv4Net, sources: &[Ipv4Net], prefix: u8) -> Option<Ipv4Net> {
    let private = ["172.16.0.0/16", "192.168.0.0/16", "100.64.0.0/16"].into_iter();
    let mut ranges =
        private.filter_map(|range| range.parse::<Ipv4Net>().ok()?.subnets(prefix).ok()).flatten();
    ranges.find(|range| {
        !overlap(*range, network)
            && !overlap(bridge_subnet(*range), network)
            && !sources.iter().any(|source| range.contains(source))
    })
}

/// Returns the subnet that `prepare-bridge.sh` gives to the bridge of Mesos' containers on nodes with this range.
fn bridge_subnet(nodes: Ipv4Net) -> Ipv4Net {
    let first =
        if nodes.addr().octets().starts_with(&[192, 168]) { [172, 31, 254, 0] } else { [192, 168, 254, 0] };
    Ipv4Net::new_assert(first.into(), 24)
}

/// Returns true if two ranges have an address in common.
pub fn overlap(one: Ipv4Net, other: Ipv4Net) -> bool {
    one.contains(&other) || other.contains(&one)
}

/// Describes what the security groups let in beyond the file. There is nothing to describe in other networks.
pub fn weaknesses_of_groups(spec: &Spec, observed: &Observed) -> Vec<String> {
    let Some(shared) = &observed.shared_network else { return Vec::new() };
    let wanted = wanted_rules(spec);
    let is_wanted =
        |open: &OpenPortRange| open_ports::missing(std::slice::from_ref(open), &wanted).is_empty();
    let rules =
        observed.firewall_rules.iter().filter(|rule| !rule.open_ports.as_ref().is_some_and(is_wanted));
    let rules = rules.map(|rule| format!("the security group of the nodes admits {}", rule.text));
    let machines = shared.machines_in_other_groups.iter();
    rules
        .chain(
            machines.map(|name| {
                format!("the virtual machine {name} has other security groups than the cluster's")
            }),
        )
        .collect()
}

/// Returns true if the record says that the nodes admit these sources at this port already.
pub fn is_admitted(observed: &Observed, opening: &OpenPortRange) -> bool {
    let admitted = observed.record().admitted_sources.get(&opening.first).cloned().unwrap_or_default();
    opening.sources.iter().all(|source| admitted.iter().any(|wider| wider.contains(source)))
}

/// Warns of a shared network in which neighbours can forge addresses.
fn warning_of_forged_addresses(network: &str, has_security_groups: bool) -> Option<String> {
    (!has_security_groups).then(|| {
        format!(
            "the shared network {network} has no security groups, so another machine in it can forge addresses, and pass the \
             firewalls of nodes and build machines. If you do not trust all accounts in the network, ask the cloud's \
             administrator for a network with security groups"
        )
    })
}

/// Lists the ways in which the neighbours in a shared network can attack a build, except those that the file accepts.
pub(super) fn warnings_of_build(spec: &Spec, network: &Network) -> Vec<String> {
    let name = &network.name;
    let mut warnings = Vec::from_iter(warning_of_forged_addresses(name, has_security_groups(network)));
    if !has_config_drive(network) && !spec.accepts(Risk::NeighboursCanPoseAsNodes) {
        warnings.push(format!(
            "in the shared network {name}, another account can give a machine the name `data-server`. A build machine may \
             then run that machine's user-data as root. If you do not trust all accounts in the network, ask the cloud's \
             administrator for a network whose user-data come on a config drive"
        ));
    }
    warnings
}

/// Lists the ways in which the neighbours in a shared network can pass the nodes' firewalls. There are none in other networks.
pub fn warnings_of_neighbours(spec: &Spec, observed: &Observed) -> Vec<String> {
    let Some((shared, network)) = observed.shared_network.as_ref().zip(observed.present_network()) else {
        return Vec::new();
    };
    let network = &network.reference.name;
    let mut warnings = Vec::from_iter(warning_of_forged_addresses(network, shared.has_security_groups));
    let is_wide =
        |source: &&Ipv4Net| overlap(**source, shared.range) && source.prefix_len() < source.max_prefix_len();
    warnings.extend(spec.access.allow.iter().filter(is_wide).map(|source| {
        format!(
            "{source} in `access.allow` has addresses of the shared network {network}, so machines of other accounts reach SSH, \
             Mesos and Marathon. List only your own networks"
        )
    }));
    warnings
}

/// Warns that others can get the addresses of the masters' machines among these, which a plan removes. No other network has this risk.
pub(crate) fn warning_of_freed_addresses<'a>(
    desired: &Desired,
    observed: &Observed,
    removed: impl IntoIterator<Item = &'a VirtualMachine>,
) -> Option<String> {
    let is_master = |machine: &&VirtualMachine| {
        NodeName::of_host(desired.cluster(), &machine.reference.name)
            .is_some_and(|node| node.role == Role::Master)
    };
    let addresses =
        removed.into_iter().filter(is_master).filter_map(|machine| observed.machine_address(machine));
    let addresses = addresses.map(|address| address.to_string()).collect::<Vec<_>>();
    (!addresses.is_empty()).then(|| {
        format!("first remove {} from your DNS records and balancers, since another account can get a freed address", addresses.join(", "))
    })
}

impl Observed {
    /// Returns true if the nodes need a security group, and that group or its rule for WireGuard is missing.
    pub(crate) fn lacks_group_of_nodes(&self) -> bool {
        self.shared_network
            .as_ref()
            .is_some_and(|shared| shared.has_security_groups && !shared.admits_members)
    }

    /// Returns true if the record and its copy are on security groups.
    pub(crate) fn keeps_record_on_groups(&self) -> bool {
        self.shared_network.is_some()
    }

    /// Returns true if an interrupted `destroy` has left only the cluster's name in a record on groups.
    pub(crate) fn lacks_cluster_id(&self) -> bool {
        self.keeps_record_on_groups()
            && self.record().cluster_id.is_none()
            && !self.record().describes_nodes()
    }

    /// Returns the entry with the range of the nodes' addresses, if the record needs that entry and lacks it.
    pub(crate) fn missing_range_entry(&self, desired: &Desired) -> Option<Entry<'static>> {
        (self.shared_network.is_some() && self.record().nodes_range.is_none())
            .then(|| Entry::NodesRange(desired.range()))
    }

    /// Lists the names of the cluster's security groups that exist.
    pub(crate) fn security_group_names(&self, cluster: &str) -> Vec<String> {
        let Some(shared) = &self.shared_network else { return Vec::new() };
        shared.groups.keys().map(|group| GroupUse::name(*group, cluster, &shared.id)).collect()
    }

    /// Finds a machine that the plan needs, and whose address is in `network.range`. CloudStack shows users only the first of a
    /// network's ranges.
    fn machine_in_range_of_nodes(&self, desired: &Desired) -> Option<SharedObstacle> {
        let range = desired.spec.network.range;
        self.machines.iter().find_map(|machine| {
            let name = &machine.reference.name;
            let address = self.machine_address(machine).filter(|address| range.contains(address))?;
            let is_needed = desired.machine(name).is_some_and(|wanted| desired.changes.include(&wanted.node));
            is_needed.then(|| SharedObstacle::AddressOfMachine { name: name.clone(), address, range })
        })
    }

    /// Reports the nodes that a full shared network has no address for. A node with a machine, also a retired one, has an address.
    pub(crate) fn lack_of_addresses(&self, to_create: &[&WantedMachine]) -> Option<Obstacle> {
        // The choice of the network reports that for a new cluster.
        let shared =
            self.shared_network.as_ref().filter(|shared| shared.is_full && self.network.is_some())?;
        let lacks_machine =
            |name: &String| self.machine(name).is_none() && !self.removed.retired.contains_key(name);
        let nodes =
            Vec::from_iter(to_create.iter().map(|wanted| wanted.host_name.clone()).filter(lacks_machine));
        (!nodes.is_empty()).then(|| SharedObstacle::Full { network: shared.name.clone(), nodes }.into())
    }

    /// Reports the settings of the file that a shared network does not allow.
    pub(crate) fn shared_network_obstacles(&self, desired: &Desired) -> Vec<Obstacle> {
        let Some(shared) = &self.shared_network else { return Vec::new() };
        let spec = &desired.spec;
        let mut obstacles = Vec::from_iter(
            spec.measures_turned_off().into_iter().map(|measure| SharedObstacle::MeasureOff { measure }),
        );
        if spec.network.public_address.is_some() {
            obstacles.push(SharedObstacle::PublicAddress);
        }
        let range = spec.network.range;
        let sources = admitted_sources(spec).into_values().flatten().collect::<Vec<_>>();
        let free = free_nodes_range(shared.range, &sources, range.prefix_len());
        let hidden =
            sources.iter().filter(|source| range.contains(*source)).copied().collect::<BTreeSet<_>>();
        if overlap(range, shared.range) {
            obstacles.push(SharedObstacle::RangeOfMachines { range, machines: shared.range, free });
        } else if let Some(obstacle) = self.machine_in_range_of_nodes(desired) {
            obstacles.push(obstacle);
        } else if overlap(bridge_subnet(range), shared.range) && self.network.is_none() {
            obstacles.push(SharedObstacle::BridgeOfContainers { bridge: bridge_subnet(range), free });
        } else if !hidden.is_empty() {
            let free = free.filter(|_| self.network.is_none());
            obstacles.push(SharedObstacle::RangeOfSources { range, sources: Vec::from_iter(hidden), free });
        }
        let longest =
            [NodeName::master(spec.cluster.masters), NodeName::agent(spec.largest_cluster().all_agents())];
        if longest
            .iter()
            .any(|node| node.host_name(desired.cluster()).len() + LONGEST_NAME_SUFFIX > LONGEST_HOST_NAME)
        {
            obstacles.push(SharedObstacle::LongName);
        }
        let servers = unreachable_servers(spec).into_iter();
        let servers = servers.map(|server| Obstacle::new(server.path, server.message).with_help(server.help));
        obstacles.into_iter().map(Obstacle::from).chain(servers).collect()
    }
}

/// A setting that a cluster in a shared network cannot have.
#[derive(Debug, thiserror::Error)]
enum SharedObstacle {
    #[error(
        "a cluster in a shared network needs `security.{measure}`, since machines of other accounts are beside it"
    )]
    MeasureOff { measure: &'static str },
    #[error("a shared network has no public addresses")]
    PublicAddress,
    #[error(
        "in a shared network, `network.range` is for the nodes' addresses inside of WireGuard, and {range} overlaps the \
         machines' range {machines}"
    )]
    RangeOfMachines { range: Ipv4Net, machines: Ipv4Net, free: Option<Ipv4Net> },
    #[error(
        "the cloud has given the machine {name} the address {address}, which is in `network.range` ({range})"
    )]
    AddressOfMachine { name: String, address: Ipv4Addr, range: Ipv4Net },
    #[error(
        "with this `network.range`, the agents give {bridge} to their containers, and the shared network has these addresses"
    )]
    BridgeOfContainers { bridge: Ipv4Net, free: Option<Ipv4Net> },
    #[error(
        "the nodes could not answer {}, since their own addresses inside of WireGuard are in {range}",
        join_first_few(.sources)
    )]
    RangeOfSources { range: Ipv4Net, sources: Vec<Ipv4Net>, free: Option<Ipv4Net> },
    #[error(
        "in a shared network, each machine's name gets up to {LONGEST_NAME_SUFFIX} further characters, and would then have \
         more than {LONGEST_HOST_NAME}"
    )]
    LongName,
    #[error("the shared network {network} has no free address for {}", join_first_few(.nodes))]
    Full { network: String, nodes: Vec<String> },
}

impl From<SharedObstacle> for Obstacle {
    fn from(obstacle: SharedObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            SharedObstacle::MeasureOff { measure } => Self::new(&format!("security.{measure}"), message)
                .with_help(format!("write `{measure} = true` into [security], or use an isolated network")),
            SharedObstacle::PublicAddress => Self::new("network.public_address", message)
                .with_help("remove the key. `network.public_names` can name a balancer of your own"),
            SharedObstacle::RangeOfMachines { free: Some(free), .. }
            | SharedObstacle::BridgeOfContainers { free: Some(free), .. }
            | SharedObstacle::RangeOfSources { free: Some(free), .. } => Self::new("network.range", message)
                .with_help(format!("write `range = \"{free}\"` into [network]")),
            SharedObstacle::RangeOfMachines { free: None, .. }
            | SharedObstacle::BridgeOfContainers { free: None, .. } => Self::new("network.range", message)
                .with_help("write a private range into [network] that nothing around the cluster has"),
            SharedObstacle::AddressOfMachine { .. } => {
                Self::new("network.range", message).with_help(ADDRESS_IN_RANGE_HELP)
            }
            SharedObstacle::RangeOfSources { free: None, .. } => Self::new("access.allow", message)
                .with_help("remove these sources from `access.allow` and `ingress.allow`"),
            SharedObstacle::Full { .. } => Self::new("network.name", message).with_help(
                "ask the cloud's administrator to add a range to the network, or to expunge destroyed machines, which keep their \
                 addresses",
            ),
            SharedObstacle::LongName => {
                Self::new("cluster.name", message).with_help("choose a shorter name for the cluster")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_provider_of_user_data_counts_as_a_config_drive() {
        for (of_dhcp, of_user_data, expected) in
            [("VirtualRouter", "ConfigDrive", false), ("ConfigDrive", "VirtualRouter", true)]
        {
            let services = [("Dhcp", of_dhcp), ("UserData", of_user_data)]
                .map(|(name, provider)| json!({ "name": name, "provider": [{ "name": provider }] }));
            let network = serde_json::from_value(json!({ "id": "n", "service": services })).unwrap();
            assert_eq!(!has_config_drive(&network), expected);
        }
    }
}
