//! Resources that the cluster needs, with names by which later runs find them.

pub(super) mod adopted;
mod agents;
mod client_addresses;
mod data_disks;
mod endpoints;
mod entrance;
mod existing;
mod hosts;
mod moves;
mod needs;
mod numbers;
pub(crate) mod operator_key;
mod operators;
mod parts;
mod ranges;
mod reinstall;
mod request;
mod restore;
mod rotation;
mod safe_defaults;
mod shared_network;
mod sizes;
mod spare_addresses;

use std::{borrow::Cow, net::Ipv4Addr, ops::RangeInclusive};

use cloudstack::Id;
use ipnet::Ipv4Net;
use mesostack_config::{self as config, AntiAffinity, CustomSize, DiskSize, Node, NodeName, Role, Spec};
use mesostack_node::{self as node, AgentInfo, Ensemble, Facts, protection::Protection};

use crate::{
    record::{MarkedConfiguration, SetUpMark, TagKind},
    state::{HasName, NameIndex, Observed, OpenPortRange, VirtualMachine, identity},
};

pub(super) use self::{
    agents::AgentChoice, hosts::hosts_mark, needs::Removal, shared_network::admitted_sources,
};
pub use self::{
    agents::RequestedChanges,
    entrance::Entrance,
    moves::MoveOptions,
    needs::Needs,
    ranges::Resize,
    request::{ClusterChange, Reads, Request},
    restore::{ClusterRestore, DiskSource, Restore},
};

/// All resources that the cluster needs. They follow from the configuration, the operator's key, the
/// command's options and the existing agents: see [`Desired::with_existing_agents`].
#[derive(Clone, Debug)]
pub struct Desired {
    pub(crate) spec: Spec,
    /// Operator's key on this machine; none if it has not been created yet.
    pub(crate) key: Option<OperatorKey>,
    /// The kind of plan that the command asks for.
    pub(crate) request: Request,
    /// Changes that the command requests in addition to the file.
    pub(crate) changes: RequestedChanges,
    /// Options for the tasks of agents that leave.
    pub(crate) moves: MoveOptions,
    /// Name of the masters' anti-affinity group.
    pub(crate) affinity_group: String,
    /// TCP ports that must be open.
    pub(crate) open_ports: Vec<OpenPortRange>,
    /// Load balancer rules for HAProxy on the masters.
    pub(crate) load_balancer_rules: Vec<WantedLoadBalancerRule>,
    /// The masters in order, then the agents in order.
    pub(crate) machines: NameIndex<WantedMachine>,
    /// True if `spec` has the numbers of the recorded agents, which no range changes.
    pub(crate) has_recorded_sizes: bool,
}

/// Operator's public key, as CloudStack registers it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperatorKey {
    /// Public key as a line of `authorized_keys`.
    pub public: String,
    /// CloudStack's fingerprint: the MD5 of the key's blob, as pairs of hexadecimal digits with colons.
    pub fingerprint: String,
    /// True if this computer has no file with the private key. ssh-agent can sign with a key, but cannot decrypt.
    pub is_only_in_agent: bool,
}

/// A load balancer rule for HAProxy on the masters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WantedLoadBalancerRule {
    pub name: &'static str,
    pub public_port: u16,
    /// HAProxy's port on each master.
    pub private_port: u16,
}

impl WantedLoadBalancerRule {
    /// Name of the ingress' rules.
    const INGRESS: &str = "ingress";

    /// Returns true for the rules of Mesos and Marathon.
    pub(crate) fn leads_to_gateway(self) -> bool {
        self.name != Self::INGRESS
    }

    /// Returns true if the rule leads to this private port, with or without `ingress.client_addresses`.
    pub(crate) fn can_lead_to(self, port: u16) -> bool {
        let forms = [false, true].map(|is_on| config::Ingress::private_port(self.public_port, is_on));
        port == self.private_port || !self.leads_to_gateway() && forms.contains(&port)
    }

    /// Returns true if a cluster's rule for this port has this name.
    pub(crate) fn is_name(name: &str, port: u16) -> bool {
        [("mesos", config::MESOS_PORT), ("marathon", config::MARATHON_PORT)].contains(&(name, port))
            || name == format!("{}-{port}", Self::INGRESS)
    }

    /// Returns the name, with the port if several rules share it.
    pub(crate) fn name_in_cloud(self) -> String {
        match self.name {
            Self::INGRESS => format!("{}-{}", self.name, self.public_port),
            name => name.to_owned(),
        }
    }
}

/// Virtual machine of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WantedMachine {
    pub node: Node,
    /// Name in the cloud.
    pub host_name: String,
    /// Name or id of the service offering.
    pub offering: String,
    /// Configuration key that names the service offering.
    pub(crate) offering_path: Cow<'static, str>,
    /// Processors and memory that the file gives.
    pub size: CustomSize,
    /// Start of the configuration keys that set them.
    pub(crate) size_prefix: Cow<'static, str>,
    /// Size of the root disk; `None` for that of the offering or the image.
    pub root_disk: Option<DiskSize>,
    /// Configuration key that sets the size of the root disk.
    pub root_disk_path: Cow<'static, str>,
}

impl WantedMachine {
    fn of(spec: &Spec, node: Node) -> Self {
        let (offering_path, offering) = match node.role {
            Role::Master => ("cluster.master_offering".into(), &*spec.cluster.master_offering),
            Role::Agent => spec.cluster.agent_offering_of(node.group.as_deref()),
        };
        let (root_disk_path, root_disk) = spec.cluster.root_disk_of(&node);
        let (size_prefix, size) = spec.cluster.custom_size_of(&node);
        Self {
            host_name: node::host_name(spec, &node),
            offering: offering.to_owned(),
            offering_path,
            size,
            size_prefix,
            root_disk,
            root_disk_path,
            node,
        }
    }

    pub(crate) fn is_master(&self) -> bool {
        self.node.role == Role::Master
    }
}

impl HasName for WantedMachine {
    fn name(&self) -> &str {
        &self.host_name
    }
}

impl Desired {
    /// Builds the resources for `spec` as if no agent existed yet.
    pub fn of(spec: &Spec, key: Option<OperatorKey>) -> Self {
        let mut desired = Self {
            key,
            request: Request::default(),
            changes: RequestedChanges::default(),
            moves: MoveOptions::default(),
            affinity_group: identity::affinity_group(&spec.cluster.name, spec.cluster.anti_affinity),
            open_ports: Vec::new(),
            load_balancer_rules: vec![
                WantedLoadBalancerRule {
                    name: "mesos",
                    public_port: config::MESOS_PORT,
                    private_port: node::GATEWAY_MESOS_PORT,
                },
                WantedLoadBalancerRule {
                    name: "marathon",
                    public_port: config::MARATHON_PORT,
                    private_port: node::GATEWAY_MARATHON_PORT,
                },
            ],
            machines: NameIndex::default(),
            has_recorded_sizes: false,
            spec: spec.clone(),
        };
        let ports = spec.ingress.iter().flat_map(config::Ingress::public_ports);
        let has_client_addresses = spec.ingress.iter().any(|ingress| ingress.client_addresses == Some(true));
        let rules = ports.map(|port| WantedLoadBalancerRule {
            name: WantedLoadBalancerRule::INGRESS,
            public_port: port,
            private_port: config::Ingress::private_port(port, has_client_addresses),
        });
        desired.load_balancer_rules.extend(rules);
        desired.with_agents(spec.agents())
    }

    /// Adds the changes that the command requests.
    #[must_use]
    pub fn with_changes(self, changes: RequestedChanges) -> Self {
        Self { changes, ..self }
    }

    /// Chooses the agents again, for the existing ones: they keep their names while they are needed.
    ///
    /// Leaves out the load balancer rules that adopted masters cannot serve. Chooses `ingress.client_addresses`,
    /// `logs.task_output_mb` and `[snapshots]` if the file does not, and adds the safe defaults and the settings of a shared network.
    #[must_use]
    pub fn with_existing_agents(&self, observed: &Observed) -> Self {
        let mut desired = self.clone();
        desired.adapt_to_shared_network(observed);
        let agents = desired.agents(observed);
        desired.choose_safe_defaults(&agents, observed);
        desired.end_safe_defaults(observed);
        desired.spec.team_labels = config::choose_labels(&desired.spec.teams, &observed.record().team_labels);
        desired.spec.has_had_teams |= observed.record().has_had_teams;
        let mut desired = desired.with_agents(agents);
        desired.open_ports_of_ranges(observed);
        desired.add_leaving_masters(observed);
        desired.choose_client_addresses(observed);
        desired.choose_rotation(observed);
        desired.choose_snapshots(observed);
        desired.load_balancer_rules.retain(|rule| adopted::can_balance(self, observed, rule.public_port));
        desired
    }

    /// Keeps the masters reachable that exist and are not in the file any more: their addresses stay known, and their
    /// ports open.
    fn add_leaving_masters(&mut self, observed: &Observed) {
        let masters = self.spec.cluster.masters;
        for number in masters + 1.. {
            let name = NodeName::master(number).host_name(self.cluster());
            let machine = observed.machine(&name).filter(|machine| machine.state.is_usable());
            let Some(address) = machine.and_then(|machine| machine.address) else { return };
            let addresses = &mut self.spec.cluster.master_addresses;
            if !addresses.is_empty() && addresses.len() < usize::from(number) {
                addresses.push(address);
            }
            let port = self.spec.node(Role::Master, number).and_then(|node| node.ssh_port);
            let first = self.spec.access.first_master_port;
            if let (Some(port), Some(range)) =
                (port, self.open_ports.iter_mut().find(|range| range.first == first))
            {
                range.last = port;
            }
        }
    }

    /// Returns the agents that the cluster is to have.
    pub fn agents(&self, observed: &Observed) -> Vec<Node> {
        let agents = self.agent_choice(observed).nodes().into_iter();
        self.avoid_taken_addresses(
            observed,
            agents.map(|agent| adopted::at_its_address(self, observed, agent)).collect(),
        )
    }

    /// Returns the protection that the nodes are to be configured with. An existing cluster keeps its own until the command
    /// requests another one.
    pub fn protection(&self, observed: &Observed) -> Protection {
        if let Some(requested) = self.changes.protection {
            return requested;
        }
        let current = observed.protection();
        if !observed.record().describes_nodes() {
            Protection::of_new_cluster(self.spec.security.measures)
        } else if current.has_secrets() && self.has_lost_secrets(observed) {
            current.with_lost_secrets()
        } else {
            current
        }
    }

    /// Returns true if the plan records that ZooKeeper refuses the writes of clients without a login.
    pub(crate) fn adds_zookeeper_logins(&self, observed: &Observed) -> bool {
        let authenticates = self.protection(observed).required.authentication;
        *self.request() == Request::RecordZooKeeperLogins || (observed.is_new_cluster() && authenticates)
    }

    /// Returns true if nodes were set up and there are no masters any more. New masters make new passwords, so the agents have
    /// to be configured again.
    pub(super) fn has_lost_secrets(&self, observed: &Observed) -> bool {
        let record = observed.record();
        // A recovery removes the number of masters. It can be killed while it replaces the tags of the agents.
        let is_recovering = observed.protection().has_secrets() && record.master_counts.is_empty();
        let mut usable = observed.machines.iter().filter(|machine| machine.state.is_usable());
        (record.has(TagKind::SetUp) || is_recovering)
            && !usable.any(|machine| self.role_of(machine) == Some(Role::Master))
    }

    /// Returns a node of the cluster; none if the file leaves no address or port for it.
    pub fn node(&self, name: NodeName, observed: &Observed) -> Option<Node> {
        let node = self.spec.node(name.role, name.number)?;
        Some(adopted::at_its_address(self, observed, node))
    }

    pub(super) fn agent_choice<'a>(&'a self, observed: &'a Observed) -> AgentChoice<'a> {
        AgentChoice { desired: self, observed, agents: self.known_agents(observed) }
    }

    fn with_agents(self, agents: Vec<Node>) -> Self {
        let masters = self.spec.masters();
        let open_ports = ports_to_open(&self.spec, &masters, &agents);
        let machines =
            masters.into_iter().chain(agents).map(|node| WantedMachine::of(&self.spec, node)).collect();
        Self { open_ports, machines, ..self }
    }

    pub fn cluster(&self) -> &str {
        &self.spec.cluster.name
    }

    /// Returns true if the node's machine belongs in the masters' anti-affinity group.
    pub(crate) fn is_in_affinity_group(&self, node: &Node) -> bool {
        node.role == Role::Master && self.spec.cluster.anti_affinity != AntiAffinity::None
    }

    pub(crate) fn range(&self) -> Ipv4Net {
        self.spec.network.range
    }

    /// Returns the router's address: the first one of the range.
    pub(crate) fn gateway(&self) -> Ipv4Addr {
        Ipv4Addr::from(u32::from(self.range().network()) + 1)
    }

    pub(crate) fn masters(&self) -> impl Iterator<Item = &WantedMachine> {
        // Masters come first, so the agents (up to thousands) are not searched.
        self.machines.iter().take_while(|machine| machine.node.role == Role::Master)
    }

    /// Returns the mark that says: this machine was set up with this configuration, for an
    /// ensemble of this size.
    pub(crate) fn set_up_mark(
        &self,
        node: &Node,
        ensemble: Ensemble,
        machine: &Id,
        facts: &Facts,
    ) -> SetUpMark {
        let configuration = node::render(&self.spec, ensemble, node, facts);
        let machine = machine.clone();
        let digest = MarkedConfiguration::Digest(configuration.digest.clone());
        match node.role {
            Role::Master => {
                let short = |unit| configuration.restart_digest(unit)[..8].to_owned();
                let services = Some(node::Unit::OF_MASTERS.map(short).into());
                SetUpMark::Master { machine, configuration: digest, masters: ensemble.masters, services }
            }
            Role::Agent => {
                let info = AgentInfo::from_flags(&self.spec.agent_flags(node)).encode();
                SetUpMark::Agent { machine, configuration: digest, info }
            }
        }
    }

    /// Returns true if the machine must be replaced: this command requests it, or an earlier run has started
    /// it.
    pub(crate) fn must_replace(
        &self,
        wanted: &WantedMachine,
        observed: &Observed,
        machine: &VirtualMachine,
    ) -> bool {
        // An agent that was being removed and whose name is needed again gets a new machine too.
        self.changes.replaces(&wanted.node)
            || wanted.node.role == Role::Agent && observed.pending_removal(machine).is_some()
    }

    /// Returns the ports for SSH to the agents, also to those that scaling can add; none if no agent has a port.
    pub fn agent_ports(&self) -> Option<RangeInclusive<u16>> {
        self.machines.iter().find(|machine| !machine.is_master())?.node.ssh_port?;
        let open = self.open_ports.iter().find(|open| open.first == self.spec.access.first_agent_port)?;
        Some(open.first..=open.last)
    }

    pub fn machine(&self, host_name: &str) -> Option<&WantedMachine> {
        self.machines.find_by_name(host_name)
    }
}

/// Lists the public ports of SSH, of the user interfaces and of the ingress, with their sources.
fn ports_to_open(spec: &Spec, masters: &[Node], agents: &[Node]) -> Vec<OpenPortRange> {
    let for_operators = |first, last| OpenPortRange::new(first, last, spec.access.allow.iter().copied());
    let last_ssh_port = |nodes: &[Node]| nodes.iter().filter_map(|node| node.ssh_port).max();
    let mut ranges = Vec::new();
    // One range from the first port to the highest used one. A range that changed with each agent in
    // between would cost a firewall update each time.
    if let Some(last) = last_ssh_port(masters) {
        ranges.push(for_operators(spec.access.first_master_port, last));
    }
    if let Some(last) = last_ssh_port(agents) {
        ranges.push(for_operators(spec.access.first_agent_port, last));
    }
    for port in [config::MESOS_PORT, config::MARATHON_PORT] {
        ranges.push(for_operators(port, port));
    }
    if let Some(ingress) = &spec.ingress {
        for port in ingress.public_ports() {
            ranges.push(OpenPortRange::new(port, port, ingress.allow.iter().copied()));
        }
    }
    ranges
}
