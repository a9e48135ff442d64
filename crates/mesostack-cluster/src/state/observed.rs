//! Resources of the cluster as they exist in the cloud. Plain data; `discovery` reads it.

use std::sync::LazyLock;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use cloudstack::{Id, is_same_name};
use ipnet::Ipv4Net;
use mesostack_config::{NodeName, Role, TaskFeatures};
use serde::{Deserialize, Serialize};

use super::{
    Allowance, ChangesOfOthers, DataDisks, GivenAddress, HasName, Hazard, MachineLease, NameIndex, Obstacle,
    OfferedSizes, OpenPortRange, Reading, RecordCopy, Removed, SharedNetwork, Size, Snapshots, Tier,
    UserResources, record::Record,
};

/// The cluster's existing resources, and the offerings and templates that new ones are created from.
#[derive(Clone, Debug, Default)]
pub struct Observed {
    pub network: Option<Network>,
    pub surroundings: UserResources,
    /// The further facts of a shared network.
    pub(crate) shared_network: Option<SharedNetwork>,
    /// The copy of the network's tags.
    pub record_copy: RecordCopy,
    /// Changes by another user or tool that a comparison with the file does not show.
    pub changes_of_others: ChangesOfOthers,
    /// ACL lists that were created for the cluster's tier. The first one counts; a repeated API call has created the others.
    pub acl_lists: Vec<Id>,
    /// True if this command replaces the rules that others made for an adopted cluster. The public address is
    /// then the source NAT address, as if the tag that names another one were gone.
    pub replaces_adopted_rules: bool,
    /// Empty networks that a repeated API call created in addition to the cluster's network.
    pub duplicate_networks: Vec<Id>,
    /// Networks with the name of the cluster's network that do not belong to the cluster.
    pub networks_of_same_name: Vec<Id>,
    /// The cluster that the first of these networks belongs to, if mesostack made or adopted it.
    pub owner_of_same_name: Option<String>,
    /// Another zone in which the account has a cluster of the same name. Both clusters use the same affinity
    /// group.
    pub zone_with_same_cluster_name: Option<ResourceRef>,
    pub public_addresses: Vec<PublicAddress>,
    /// The address that the file gives; none if the cluster has it, or if the file gives none.
    pub given_address: Option<GivenAddress>,
    /// Firewall rules of the public addresses, or the rules of the cluster's ACL list or of its security group.
    pub firewall_rules: Vec<FirewallRule>,
    pub egress_rules: Vec<EgressRule>,
    pub port_forwarding_rules: Vec<PortForwardingRule>,
    /// Rules whose removal has started but not finished. They may still be in force.
    pub rules_being_removed: RulesBeingRemoved,
    pub load_balancer_rules: Vec<LoadBalancerRule>,
    /// Virtual machines in the network.
    pub machines: NameIndex<VirtualMachine>,
    /// Virtual machines that CloudStack refuses to destroy, since they have delete protection.
    pub protected_machines: BTreeSet<Id>,
    /// The leases of virtual machines, by the machines' ids.
    pub machine_leases: BTreeMap<Id, MachineLease>,
    /// The times of virtual machines, by the machines' ids.
    pub machine_times: BTreeMap<Id, MachineTimes>,
    /// The remains of removed machines and clusters. They are not among the machines and their rules.
    pub removed: Removed,
    /// True if the virtual machines are simulated, or would be. What answers at the cluster's addresses is then
    /// something else.
    pub is_simulated: bool,
    /// Fingerprint of the registered key pair with the name that the file gives.
    pub key_pair: Option<String>,
    /// Name of another registered key pair with the operator's key.
    pub key_registered_as: Option<String>,
    pub affinity_group: Option<AffinityGroup>,
    pub data_disks: DataDisks,
    pub snapshots: Snapshots,
    pub catalogue: Catalogue,
    /// Hazards of the offerings and templates, each with the key of the file that names the resource.
    pub hazards: Vec<(String, Hazard)>,
    /// Limits of the account. They are not read if the plan adds nothing.
    pub allowance: Reading<Allowance>,
}

/// Rules that are being removed, or that a failed removal left in that state.
#[derive(Clone, Debug, Default)]
pub struct RulesBeingRemoved {
    pub firewall_rules: Vec<FirewallRule>,
    pub port_forwarding_rules: Vec<PortForwardingRule>,
}

/// Offerings and templates of the zone that match the names in the file. Kinds that are not needed are not
/// looked up: they are missing here and in `problems`.
#[derive(Clone, Debug, Default)]
pub struct Catalogue {
    pub zone: Option<ResourceRef>,
    pub network_offering: Option<ResourceRef>,
    /// True if the network offering allows outgoing traffic unless a rule denies it.
    pub egress_allowed: bool,
    /// Service offerings by the name or id that the file uses.
    pub offerings: BTreeMap<String, ResourceRef>,
    /// Sizes of the service offerings by the name or id that the file uses.
    pub sizes: BTreeMap<String, Size>,
    /// Values that the service offerings fix or leave open, by the name or id that the file uses.
    pub offered_sizes: BTreeMap<String, OfferedSizes>,
    /// Image of new machines: the newest ready template with the image's name, unless an upgrade chose another.
    pub template: Option<ResourceRef>,
    /// Creation time of that newest template, if an upgrade chose another.
    pub passed_over: Option<jiff::Timestamp>,
    /// Template sizes in GiB, rounded up.
    pub template_sizes: BTreeMap<Id, u64>,
    /// Templates whose root disks VMware cannot enlarge, each with the only size in bytes that a deployment may name, if any.
    pub fixed_sizes: BTreeMap<Id, Option<u64>>,
    /// Limits and Docker of the images with real Mesos, as their tags say.
    pub task_features: BTreeMap<Id, TaskFeatures>,
    /// Versions of Marathon in the images, as their tags say.
    pub marathon_versions: BTreeMap<Id, String>,
    /// Images without WireGuard, as their tags say.
    pub without_wireguard: BTreeSet<Id>,
    /// Names in the file that the cloud does not have or that cannot be used.
    pub problems: Vec<Obstacle>,
}

/// Id and name of a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceRef {
    pub id: Id,
    pub name: String,
}

impl ResourceRef {
    /// Returns true if `named` is this resource's id or name. Like CloudStack, it ignores the case of names.
    pub fn matches(&self, named: &str) -> bool {
        self.id == *named || is_same_name(&self.name, named)
    }
}

/// The cluster's network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    pub reference: ResourceRef,
    pub state: NetworkState,
    /// Range of the nodes' addresses; none if the cloud reports one that cannot be parsed. In a shared network, the record has it.
    pub range: Option<Ipv4Net>,
    pub zone: ResourceRef,
    pub offering: ResourceRef,
    /// True if outgoing traffic is allowed unless a rule denies it.
    pub egress_allowed: bool,
    /// The VPC and the ACL list, if the network is a tier.
    pub tier: Option<Tier>,
    /// The record is large, and each future of a command would otherwise have copies of it on the stack.
    pub record: Box<Record>,
}

/// State of a network, reduced to what matters for creating rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NetworkState {
    /// No router runs. CloudStack stores rules without applying them.
    Allocated,
    /// The router runs.
    Implemented,
    /// The router is being started or stopped, and CloudStack refuses rules.
    Changing,
}

impl NetworkState {
    /// Converts CloudStack's name of the state.
    pub fn of(state: &str) -> Self {
        match state {
            "Allocated" => Self::Allocated,
            "Implementing" | "Shutdown" | "Destroy" => Self::Changing,
            // "Implemented", and "Setup", which means the same for networks without a router of their own.
            _ => Self::Implemented,
        }
    }

    /// Returns true if the router is being started or stopped. In an allocated network that is so while a
    /// machine is being started, which `machine_is_changing` reports.
    pub fn is_changing(self, machine_is_changing: impl FnOnce() -> bool) -> bool {
        match self {
            Self::Changing => true,
            Self::Allocated => machine_is_changing(),
            Self::Implemented => false,
        }
    }
}

/// A public address of the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicAddress {
    pub id: Id,
    pub address: Ipv4Addr,
    /// True if the guests' outgoing traffic has this source address.
    pub source_nat: bool,
}

/// A firewall rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FirewallRule {
    pub id: Id,
    /// The open TCP ports; none for other protocols, other addresses, and sources that are not IPv4 ranges.
    pub open_ports: Option<OpenPortRange>,
    /// The IPv4 sources as the cloud lists them, which CloudStack compares with those of new rules.
    pub listed_sources: Vec<Ipv4Net>,
    /// Text that plans and messages show.
    pub text: String,
}

impl FirewallRule {
    /// Returns true if CloudStack refuses the opening beside this rule: they share a port and a source.
    pub(crate) fn conflicts_with(&self, opening: &OpenPortRange) -> bool {
        self.open_ports.as_ref().is_some_and(|open| open.overlaps(opening))
            && self.listed_sources.iter().any(|source| opening.sources.contains(source))
    }
}

/// An egress rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EgressRule {
    pub id: Id,
    /// True if the rule allows all outgoing traffic of all guests.
    pub allows_all: bool,
    /// The protocol, in lower case, if the rule allows all its outgoing traffic of all guests.
    pub open_protocol: Option<String>,
    /// Text that plans and messages show.
    pub text: String,
}

/// A port forwarding rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PortForwardingRule {
    pub id: Id,
    /// Id of the public address.
    pub address: Id,
    /// Protocol in lower case.
    pub protocol: String,
    /// First and last public port.
    pub public_ports: (u16, u16),
    /// First port on the virtual machine.
    pub private_port: u16,
    /// Id of the virtual machine.
    pub machine: Id,
    /// The sources that the rule itself accepts; empty if they are no IPv4 ranges.
    pub sources: Vec<Ipv4Net>,
}

/// A load balancer rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoadBalancerRule {
    pub id: Id,
    /// Id of the public address.
    pub address: Id,
    pub public_port: u16,
    /// Port on the members.
    pub private_port: u16,
    /// True if the protocol is the one that the private port needs: `tcp`, or `tcp-proxy` at the ingress' ports for it.
    pub is_tcp: bool,
    /// The sources that the rule itself accepts; empty if they are no IPv4 ranges.
    pub sources: Vec<Ipv4Net>,
    /// Ids of the assigned virtual machines. Requested only for public ports that the cluster uses.
    pub members: Vec<Id>,
}

/// The times that the cloud reports of a virtual machine.
#[derive(Clone, Copy, Debug)]
pub struct MachineTimes {
    pub(crate) created: jiff::Timestamp,
    /// The time of its last stop, start or migration.
    pub(crate) updated: jiff::Timestamp,
}

/// A virtual machine in the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VirtualMachine {
    /// Id and host name. An adopted machine has the host name of its node here.
    pub reference: ResourceRef,
    /// The machine's name in the cloud, if the machine was adopted under another name, was renamed, or is a substitute.
    pub name_in_cloud: Option<String>,
    pub state: MachineState,
    /// Address in the cluster's network. In a shared network, it is the node's address inside of WireGuard, once the node has one.
    pub address: Option<Ipv4Addr>,
    /// True if the machine has a NIC in another network too.
    pub in_other_networks: bool,
    pub offering: ResourceRef,
    pub template: ResourceRef,
    /// Names of the affinity groups.
    pub affinity_groups: Vec<String>,
    /// Names of the key pairs that the machine was created with, even if they were deleted since. Empty if
    /// the cloud does not report them. CloudStack splits names at white space.
    pub key_pairs: Vec<String>,
    /// Name or id of the host; only administrators see it.
    pub host: Option<String>,
    /// Processors, memory and root disk; zero if the cloud does not report them, or if the root disks were not listed.
    pub size: Size,
}

impl VirtualMachine {
    /// Returns true if `host` is the machine's address or one of its names, with or without a domain.
    pub fn has_host(&self, host: &str) -> bool {
        if let Ok(address) = host.parse::<Ipv4Addr>() {
            return self.address == Some(address);
        }
        let name = host.split('.').next().unwrap_or_default();
        name == self.reference.name || self.name_in_cloud.as_deref() == Some(name)
    }

    /// Returns whether the machine was created with that key pair; none if the cloud does not report it.
    pub fn uses_key_pair(&self, key_pair: &str) -> Option<bool> {
        let has = |piece: &str| self.key_pairs.iter().any(|name| is_same_name(name, piece));
        let pieces = |c: char| c == ',' || c.is_whitespace();
        (!self.key_pairs.is_empty())
            .then(|| key_pair.split(pieces).filter(|piece| !piece.is_empty()).all(has))
    }
}

impl HasName for VirtualMachine {
    fn name(&self) -> &str {
        &self.reference.name
    }
}

/// State of a virtual machine, reduced to what matters for a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum MachineState {
    Running,
    Stopped,
    /// The machine is being started, stopped or migrated.
    Changing,
    /// The first start failed. CloudStack cannot start such a machine again.
    Failed,
    /// The machine is destroyed or being destroyed.
    #[serde(rename = "going")]
    BeingDestroyed,
}

impl MachineState {
    /// Converts CloudStack's name of the state.
    pub fn of(state: &str) -> Self {
        match state {
            "Running" => Self::Running,
            "Stopped" | "Shutdown" => Self::Stopped,
            "Error" => Self::Failed,
            "Destroyed" | "Expunging" | "Expunged" => Self::BeingDestroyed,
            _ => Self::Changing,
        }
    }

    /// Returns false for machines that failed to start and for destroyed ones.
    pub fn is_usable(self) -> bool {
        !matches!(self, Self::Failed | Self::BeingDestroyed)
    }
}

/// The masters' affinity group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AffinityGroup {
    pub id: Id,
    pub name: String,
    /// True if the group is an anti-affinity group that was created for this cluster.
    pub managed: bool,
}

impl Observed {
    /// Returns the limits of the account as far as they were read. Nothing is limited if they were not read.
    pub(crate) fn known_allowance(&self) -> &Allowance {
        static UNLIMITED: LazyLock<Allowance> = LazyLock::new(Allowance::default);
        self.allowance.known().unwrap_or(&UNLIMITED)
    }

    /// Returns the network that the cluster is in, or the existing network that it will join.
    pub(crate) fn present_network(&self) -> Option<&Network> {
        self.network.as_ref().or(self.surroundings.network.as_ref())
    }

    /// Returns the zone of the cluster's network, or else the zone that the file names.
    pub(crate) fn cluster_zone(&self) -> Option<&ResourceRef> {
        self.network.as_ref().map(|network| &network.zone).or(self.catalogue.zone.as_ref())
    }

    /// Returns true if the cluster is in a shared network, or would be.
    pub fn is_in_shared_network(&self) -> bool {
        self.shared_network.is_some()
    }

    /// Returns a machine's address in a shared network. Returns `None` in other networks.
    pub(crate) fn machine_address(&self, machine: &VirtualMachine) -> Option<Ipv4Addr> {
        self.shared_network.as_ref()?.machine_addresses.get(&machine.reference.id).copied()
    }

    /// Indexes the machines by id.
    pub(crate) fn machines_by_id(&self) -> BTreeMap<&Id, &VirtualMachine> {
        self.machines.iter().map(|machine| (&machine.reference.id, machine)).collect()
    }

    /// Returns true if the egress rules together allow all traffic that matters: one rule for everything, or one
    /// for each protocol.
    pub(crate) fn is_egress_open(&self) -> bool {
        self.egress_rules.iter().any(|rule| rule.allows_all) || self.is_egress_open_by_protocol()
    }

    /// Returns true if there is a rule for all traffic of each protocol.
    pub(crate) fn is_egress_open_by_protocol(&self) -> bool {
        let allows = |protocol: &str| {
            self.egress_rules.iter().any(|rule| rule.open_protocol.as_deref() == Some(protocol))
        };
        ["tcp", "udp", "icmp"].into_iter().all(allows)
    }

    pub fn machine(&self, host_name: &str) -> Option<&VirtualMachine> {
        self.machines.find_by_name(host_name)
    }

    /// Returns true if there is a machine with this name, and it runs.
    pub fn runs(&self, host_name: &str) -> bool {
        self.machine(host_name).is_some_and(|machine| machine.state == MachineState::Running)
    }

    /// Lists hosts that run several masters, as a remark for each host. CloudStack can place them so in spite
    /// of their affinity group when machines start at the same time. Only administrators see hosts.
    pub fn masters_on_one_host(&self, cluster: &str) -> Vec<String> {
        let is_master =
            |name: &str| NodeName::of_host(cluster, name).is_some_and(|node| node.role == Role::Master);
        let mut hosts = BTreeMap::<&str, Vec<&str>>::new();
        for machine in self.machines.iter().filter(|machine| is_master(&machine.reference.name)) {
            if machine.state == MachineState::Running
                && let Some(host) = &machine.host
            {
                hosts.entry(host).or_default().push(&machine.reference.name);
            }
        }
        let crowded = hosts.into_iter().filter(|(_, masters)| masters.len() > 1);
        let remarks = crowded.map(|(host, masters)| {
            format!(
                "{} run on one host, {host}, and would fail together. Run `mesostack replace` for one of \
                 them, or ask the cloud's administrator to migrate it",
                masters.join(" and ")
            )
        });
        remarks.collect()
    }

    /// Returns true if the network has no router and no running machine. Rules can then be created in any
    /// order.
    pub(crate) fn nothing_runs(&self) -> bool {
        let network = self.present_network().is_none_or(|network| network.state == NetworkState::Allocated);
        network
            && self
                .machines
                .iter()
                .all(|machine| !matches!(machine.state, MachineState::Running | MachineState::Changing))
    }

    /// Returns true if the router is being started or stopped and so refuses rules. In an allocated network,
    /// the start of a machine starts the router.
    pub(crate) fn router_is_changing(&self) -> bool {
        let machine_changes = || self.machines.iter().any(|machine| machine.state == MachineState::Changing);
        self.present_network().is_some_and(|network| network.state.is_changing(machine_changes))
    }
}
