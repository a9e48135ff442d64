//! The section `[cluster]`: masters and agents, their names and their addresses.

use std::{borrow::Cow, net::Ipv4Addr};

use mesostack_messages::counted;

use super::{
    DEFAULT_OFFERING, NodeName,
    access::{Access, AgentAccess},
    addresses::{AddressBlock, InvalidAddressBlock, check_block, first_shared_offset},
    agent_group::{self, AgentGroup, GROUPS},
    agent_range::RangeKeys,
    base_path::BasePath,
    custom_size::{CustomSize, SizeKeys},
    disk_size::DiskSize,
    mistake::Mistake,
    name_rules::{MAX_HOST_NAME_LENGTH, check_host_label},
    network::{Network, SHORTEST_PREFIX},
    node::{Node, Role},
    ports::{PortOwner, SshPorts, port_conflicts},
    section::{Findings, Located, Section, defaults},
};

/// The name of a cluster whose file has none.
pub const DEFAULT_NAME: &str = "mesos";

/// Each master is a ZooKeeper server, and their ids are 1 to 255.
const MAX_MASTERS: u16 = 255;

/// The number of agents above which [`AgentAccess::Bastion`] is recommended. Each port forwarding rule costs a call, and the
/// virtual router applies all rules again at each change.
const MAX_FORWARDED_AGENTS: u16 = 200;

/// The masters and agents of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cluster {
    /// Name of the cluster. It is part of the host names, and a tag of all resources in the cloud.
    pub name: String,
    /// Number of masters, at least 1.
    pub masters: u16,
    /// Number of agents without a group.
    pub agents: u16,
    /// Groups of further agents.
    pub groups: Vec<AgentGroup>,
    /// Service offering of the masters.
    pub master_offering: String,
    /// Service offering of the agents, except for groups with another one.
    pub agent_offering: String,
    /// Processors and memory of the masters, for a custom offering.
    pub master_size: CustomSize,
    /// Processors and memory of the agents, for a custom offering.
    pub agent_size: CustomSize,
    /// Placement of the masters on hosts.
    pub anti_affinity: AntiAffinity,
    /// Size of the masters' root disks; `None` for that of the offering or the image.
    pub master_root_disk: Option<DiskSize>,
    /// Size of the agents' root disks, except for groups with another one; `None` for that of the offering or the image.
    pub agent_root_disk: Option<DiskSize>,
    /// Size of the agents' data disks, except for groups with another one; `None` for no data disk.
    pub agent_data_disk: Option<DiskSize>,
    /// Name or id of the data disks' disk offering.
    pub data_disk_offering: Option<String>,
    /// Address of master-1, as an offset from the start of the network's range.
    pub first_master: u32,
    /// Address of agent-1, as an offset from the start of the network's range.
    pub first_agent: u32,
    /// Addresses of all masters, if they do not follow one another. Otherwise empty.
    pub master_addresses: Vec<Ipv4Addr>,
}

/// Placement of the masters on the zone's hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AntiAffinity {
    /// Each master has a host of its own, or does not start.
    Strict,
    /// Masters share a host only if they must.
    NonStrict,
    /// The masters have no affinity group.
    None,
}

impl AntiAffinity {
    /// Returns the word in the file.
    pub fn name(self) -> &'static str {
        match self {
            Self::Strict => "strict",
            Self::NonStrict => "non-strict",
            Self::None => "none",
        }
    }
}

impl Cluster {
    /// Returns true if the file gives any agent a data disk.
    pub fn has_data_disks(&self) -> bool {
        self.agent_data_disk.is_some() || self.groups.iter().any(|group| group.data_disk.is_some())
    }

    pub(super) fn read(mut keys: Section<'_, '_>, base_path: &BasePath, range_keys: &mut RangeKeys) -> Self {
        let placements = [AntiAffinity::Strict, AntiAffinity::NonStrict, AntiAffinity::None];
        let cluster = Self {
            name: keys.text("name", DEFAULT_NAME),
            masters: keys.number("masters", 0..=MAX_MASTERS, 3),
            agents: keys.number("agents", 0..=u16::MAX, 3),
            groups: agent_group::read(&mut keys, base_path, range_keys),
            master_offering: keys.text("master_offering", DEFAULT_OFFERING),
            agent_offering: keys.text("agent_offering", DEFAULT_OFFERING),
            master_size: CustomSize::read(&mut keys, SizeKeys::MASTER),
            agent_size: CustomSize::read(&mut keys, SizeKeys::AGENT),
            anti_affinity: keys.choice("anti_affinity", placements.map(|one| (one.name(), one))),
            master_root_disk: DiskSize::read(&mut keys, "master_root_disk"),
            agent_root_disk: DiskSize::read(&mut keys, "agent_root_disk"),
            agent_data_disk: DiskSize::read_or_none(&mut keys, "agent_data_disk"),
            data_disk_offering: keys.optional_text("data_disk_offering").map(|offering| offering.value),
            first_master: keys.number("first_master", 0..=65535, 20),
            first_agent: keys.number("first_agent", 0..=65535, 100),
            master_addresses: read_addresses(&mut keys),
        };
        keys.reject_unknown_keys();
        cluster
    }

    /// Returns the key with the root disk of a node, and its value.
    pub fn root_disk_of(&self, node: &Node) -> (Cow<'static, str>, Option<DiskSize>) {
        match node.role {
            Role::Master => ("cluster.master_root_disk".into(), self.master_root_disk),
            Role::Agent => self.agent_root_disk_of(node.group.as_deref()),
        }
    }

    /// Checks the section, and that every node gets an address and a port.
    pub(super) fn check(&self, network: &Network, access: &Access, found: &mut Findings) {
        self.check_names(found);
        self.check_quorum(found);
        // A problem of the range itself is reported already.
        if network.has_valid_range() {
            self.check_addresses(network, found);
        }
        self.check_ports(access, found);
        self.recommend_bastion(access, found);
    }

    fn check_names(&self, found: &mut Findings) {
        let span = found.spans.of("cluster.name");
        if let Err(message) = check_host_label(&self.name) {
            let help = "host names start with the name of the cluster, such as mesos-master-1";
            found.add_problem(Mistake::new(span, message).help(help));
            return;
        }
        let last_master = NodeName::master(self.masters.max(1)).host_name(&self.name);
        let last_agent = NodeName::agent(self.all_agents().max(1)).host_name(&self.name);
        let longest = std::cmp::max_by_key(last_master, last_agent, String::len);
        if longest.len() > MAX_HOST_NAME_LENGTH {
            let message = format!(
                "the host name `{longest}` has {} characters; {MAX_HOST_NAME_LENGTH} are possible",
                longest.len()
            );
            found.add_problem(Mistake::new(span, message).help("choose a shorter name for the cluster"));
        }
    }

    fn check_quorum(&self, found: &mut Findings) {
        match self.masters {
            0 => {
                let problem =
                    Mistake::new(found.spans.of("cluster.masters"), "a cluster needs at least one master");
                found.add_problem(problem.help("with 3 masters the cluster survives the loss of one"));
            }
            1 => found.warn("cluster.masters", "one master: the cluster does not survive its loss"),
            even if even % 2 == 0 => {
                let odd = even - 1;
                let survived = (even - 1) / 2;
                let quorum = super::majority(even);
                let message = format!(
                    "{even} masters survive the loss of {survived}, the same as {}; the quorum is {quorum}",
                    counted(odd, "master")
                );
                found.warn("cluster.masters", message);
            }
            _ => {}
        }
    }

    fn addresses(&self, role: Role) -> AddressBlock {
        match role {
            Role::Master => AddressBlock { first: self.first_master, count: self.masters.into() },
            Role::Agent => AddressBlock {
                first: self.first_agent,
                count: self.agent_counts().map(|(_, count)| u32::from(count)).sum(),
            },
        }
    }

    fn check_addresses(&self, network: &Network, found: &mut Findings) {
        let mut masters = self.addresses(Role::Master);
        let agents = self.addresses(Role::Agent);
        if !self.master_addresses.is_empty() {
            self.check_master_addresses(network, agents, found);
            masters.count = 0;
        }
        for (block, role) in [(masters, "master"), (agents, "agent")] {
            let key = format!("cluster.first_{role}");
            match check_block(network.range, block) {
                Ok(()) => {}
                Err(InvalidAddressBlock::ReservedAddress) => {
                    let message = format!(
                        "`{key}` must be 2 or more: 0 is the network's address, 1 the virtual router's"
                    );
                    found.add_problem(Mistake::new(found.spans.of(&key), message));
                }
                Err(InvalidAddressBlock::TooManyNodes(most)) => {
                    let count = block.count;
                    let first = block.first;
                    let message = format!(
                        "{} has only {} from `{key} = {first}` on, which is too few for {}",
                        network.range,
                        counted(most, "address"),
                        counted(count, role)
                    );
                    let nodes = format!("cluster.{role}s");
                    let (span, label) = match found.spans.first_written(&["network.range"]) {
                        Some(range) => (range, "too small"),
                        None => {
                            let maximum = format!("cluster.max_{role}s");
                            let written = found.spans.first_written(&[&maximum, &nodes, &key, GROUPS]);
                            (written.unwrap_or_else(|| found.spans.of(&nodes)), "too many")
                        }
                    };
                    found.add_problem(Mistake::new(span, message).label(label).help(format!(
                        "use a wider `network.range` (up to /{SHORTEST_PREFIX}), a lower `{key}` or fewer {role}s"
                    )));
                }
            }
        }
        if let Some(offset) = first_shared_offset(masters, agents) {
            let master = offset - u64::from(masters.first) + 1;
            let agent = offset - u64::from(agents.first) + 1;
            let message = format!("master-{master} and agent-{agent} would get the same address");
            let written =
                ["cluster.first_agent", "cluster.first_master", "cluster.masters", "cluster.agents", GROUPS];
            let span =
                found.spans.first_written(&written).unwrap_or_else(|| found.spans.of("cluster.first_agent"));
            let help = "change `cluster.first_master` or `cluster.first_agent`";
            found.add_problem(Mistake::new(span, message).help(help));
        }
    }

    /// Checks the list of the masters' addresses, which takes the place of `first_master`.
    fn check_master_addresses(&self, network: &Network, agents: AddressBlock, found: &mut Findings) {
        let span = found.spans.of("cluster.master_addresses");
        let offset = |address: &Ipv4Addr| address.to_bits().checked_sub(network.range.network().to_bits());
        let is_usable = |address: &&Ipv4Addr| {
            let block = offset(address).map(|first| AddressBlock { first, count: 1 });
            block.is_some_and(|block| check_block(network.range, block).is_ok())
        };
        let is_agent = |address: &&Ipv4Addr| {
            let block = offset(address).map(|first| AddressBlock { first, count: 1 });
            block.is_some_and(|block| first_shared_offset(block, agents).is_some())
        };
        let list = &self.master_addresses;
        let message = if list.len() != usize::from(self.masters) {
            format!(
                "`cluster.master_addresses` has {} for {}",
                counted(list.len(), "address"),
                counted(self.masters, "master")
            )
        } else if let Some(address) = list.iter().find(|address| !is_usable(address)) {
            format!("no master can have the address {address} in {}", network.range)
        } else if let Some((at, address)) =
            list.iter().enumerate().find(|(at, address)| list[..*at].contains(address))
        {
            format!("master-{} has the address {address} of another master", at + 1)
        } else if let Some(address) = list.iter().find(is_agent) {
            format!("an agent would get the address {address} too; change `cluster.first_agent`")
        } else {
            return;
        };
        found.add_problem(Mistake::new(span, message));
    }

    fn check_ports(&self, access: &Access, found: &mut Findings) {
        let agents = if access.agents == AgentAccess::PortForwarding { self.all_agents() } else { 0 };
        let of_masters = SshPorts { first: access.first_master_port.into(), count: self.masters.into() };
        let of_agents = SshPorts { first: access.first_agent_port.into(), count: agents.into() };
        for conflict in port_conflicts(of_masters, of_agents) {
            let moves_agent = matches!(conflict.owner_to_move(), PortOwner::Agent(_));
            let role = if moves_agent { "agent" } else { "master" };
            let other = if moves_agent { "master" } else { "agent" };
            let keys =
                [role, other].map(|role| (format!("access.first_{role}_port"), format!("cluster.{role}s")));
            let [(port, nodes), (other_port, other_nodes)] = &keys;
            let maximum = format!("cluster.max_{role}s");
            let span = found.spans.first_written(&[port, &maximum, nodes, other_port, other_nodes, GROUPS]);
            let span = span.unwrap_or_else(|| found.spans.of(port));
            let mut help = format!("change `{port}` or use fewer {role}s");
            if role == "agent" {
                help.push_str("; with `access.agents = \"bastion\"` agents need no ports");
            }
            found.add_problem(Mistake::new(span, conflict.to_string()).help(help));
        }
    }

    fn recommend_bastion(&self, access: &Access, found: &mut Findings) {
        let count = self.all_agents();
        if access.agents == AgentAccess::PortForwarding && count > MAX_FORWARDED_AGENTS {
            let message = format!(
                "{count} agents need {count} port forwarding rules; with `access.agents = \"bastion\"` they are reached \
                 through the masters and need none"
            );
            found.warn("cluster.agents", message);
        }
    }
}

/// Reads `master_addresses`.
fn read_addresses(keys: &mut Section<'_, '_>) -> Vec<Ipv4Addr> {
    let entries = keys.texts("master_addresses").map(|entries| entries.value).unwrap_or_default();
    let mut addresses = Vec::new();
    for Located { value, span } in entries {
        match value.trim().parse() {
            Ok(address) => addresses.push(address),
            Err(_) => {
                keys.found.add_problem(Mistake::new(span, format!("`{value}` is not an IPv4 address")));
            }
        }
    }
    addresses
}

impl Default for Cluster {
    fn default() -> Self {
        defaults(|keys| {
            Self::read(keys, &BasePath { folder: "/".into(), home: None }, &mut RangeKeys::default())
        })
    }
}
