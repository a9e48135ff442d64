//! The kinds of networks that a cluster can be in, each in a file behind [`NetworkKind`].
//!
//! | network | public address | who may connect |
//! | --- | --- | --- |
//! | isolated, the cluster's own | the source NAT address | firewall rules |
//! | isolated, existing | an address of its own | firewall rules |
//! | tier, the cluster's own | an address of its own | the ACL list for SSH; each load balancer rule has its sources |
//! | tier, existing | an address of its own | each port forwarding rule and each load balancer rule has its sources |

pub(crate) mod existing;
mod isolated;
pub(crate) mod suitable;
pub(crate) mod tier;

use async_trait::async_trait;
use cloudstack::{
    Client, Error, Id,
    resource::{AssociateIpAddress, ListPublicIpAddresses},
};
use ipnet::Ipv4Net;

use self::{isolated::Isolated, tier::VpcTier};
use super::{
    convert::EVERYWHERE,
    desired::Desired,
    engine::Engine,
    state::{EgressRule, FirewallRule, Observed, OpenPortRange, UserResources},
};
use crate::config::Spec;

/// The port of SSH on every node.
pub(in crate::cluster) const SSH: u16 = 22;

/// The calls and rules that differ between the kinds of networks. The steps repeat the calls that fail.
#[async_trait]
pub(in crate::cluster) trait NetworkKind: Send + Sync {
    /// Returns what enforces `access.allow` and `ingress.allow`.
    fn guard(&self) -> Guard;

    /// Returns true if the cluster acquires an address beside the source NAT address, and releases that address itself.
    fn has_own_address(&self) -> bool;

    /// Returns the command that lists the public addresses which the network can use.
    fn list_addresses(&self, network: &Id) -> ListPublicIpAddresses;

    /// Returns the command that acquires a public address for the network.
    fn acquire_address(&self, network: &Id) -> AssociateIpAddress;

    /// Lists the rules that [`Self::open_ports`] creates, and others of their kind.
    async fn firewall_rules(&self, client: &Client, network: &Id) -> Result<Vec<ListedRule>, Error>;

    /// Lists the egress rules. Returns `None` if this kind of network has no such rules.
    async fn egress_rules(
        &self,
        client: &Client,
        network: &Id,
        guests: Ipv4Net,
    ) -> Result<Option<Vec<EgressRule>>, Error>;

    /// Creates a rule that opens ports of [`Guard::firewall_ports`].
    async fn open_ports(&self, engine: &Engine, address: &Id, opening: &OpenPortRange) -> Result<(), Error>;

    /// Deletes a rule of [`Self::firewall_rules`].
    async fn close_ports(&self, engine: &Engine, rule: &Id) -> Result<(), Error>;

    /// Reports why the server, or rules of others, would not let exactly the file's networks in.
    async fn check_guard(&self, client: &Client, spec: &Spec, found: &mut UserResources)
    -> Result<(), Error>;
}

/// The resource that decides who may connect to the nodes' SSH ports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cluster) enum Guard {
    /// Firewall rules of the public address. They guard the load balancer rules too.
    FirewallRules,
    /// The cluster's ACL list. It does not guard load balancer rules.
    AclList,
    /// The list of sources in each port forwarding rule.
    SourceLists,
}

impl Guard {
    /// Returns the ports that firewall rules or ACL rules have to open.
    pub(in crate::cluster) fn firewall_ports(self, desired: &Desired) -> Vec<OpenPortRange> {
        match self {
            Self::FirewallRules => desired.open_ports.clone(),
            // An ACL rule sees the port of the machine.
            Self::AclList => vec![OpenPortRange::new(SSH, SSH, desired.spec.access.allow.iter().copied())],
            Self::SourceLists => Vec::new(),
        }
    }

    /// Returns the sources that a port forwarding rule itself has to accept. Returns `None` if they do not matter.
    ///
    /// A repair takes the sources of the nodes' present rules, since the file can have an edit that nobody has applied.
    pub(in crate::cluster) fn forward_sources(
        self,
        desired: &Desired,
        observed: &Observed,
    ) -> Option<Vec<Ipv4Net>> {
        let (rules, is_repair) = (&observed.port_forwarding_rules, desired.changes.only.is_some());
        let mut ports =
            desired.machines.iter().filter_map(|wanted| wanted.node.ssh_port).filter(|_| is_repair);
        let applied = ports.find_map(|port| rules.iter().find(|rule| rule.public_ports == (port, port)));
        let sources = applied.map_or(&desired.spec.access.allow, |rule| &rule.sources);
        (self == Self::SourceLists).then(|| Ipv4Net::aggregate(sources))
    }

    /// Returns the sources that the load balancer rule of a port itself has to accept. Returns `None` if they do not matter.
    pub(in crate::cluster) fn balancer_sources(self, desired: &Desired, port: u16) -> Option<Vec<Ipv4Net>> {
        let opening = desired.open_ports.iter().find(|open| (open.first..=open.last).contains(&port));
        opening.filter(|_| self != Self::FirewallRules).map(|opening| opening.sources.clone())
    }
}

/// Returns the parameter `cidrlist` for these sources. A rule without the parameter accepts all sources, on every server.
pub(crate) fn cidr_list(sources: &[Ipv4Net]) -> Vec<String> {
    sources.iter().filter(|_| !sources.contains(&EVERYWHERE)).map(ToString::to_string).collect()
}

/// A firewall rule or an ACL rule, as the cloud lists it.
#[derive(Clone, Debug)]
pub(in crate::cluster) struct ListedRule {
    rule: FirewallRule,
    /// The public address; none for a rule that applies to all addresses.
    address: Option<Id>,
    pub(in crate::cluster) is_being_removed: bool,
    /// True for an ACL rule that denies SSH, and that applies before every rule that allows SSH.
    pub(in crate::cluster) denies_ssh: bool,
}

impl ListedRule {
    /// Returns the text that plans and messages show.
    pub(in crate::cluster) fn text(&self) -> &str {
        &self.rule.text
    }

    /// Returns true if the rule applies to this public address.
    pub(in crate::cluster) fn is_for(&self, address: Option<&Id>) -> bool {
        self.address.is_none() || self.address.as_ref() == address
    }

    /// Returns the rule as it counts for the cluster's address: the rule of another address opens no port.
    pub(in crate::cluster) fn for_address(self, ours: Option<&Id>) -> FirewallRule {
        let is_ours = self.is_for(ours);
        FirewallRule { open_ports: self.rule.open_ports.filter(|_| is_ours), ..self.rule }
    }
}

impl Observed {
    /// Returns the kind of the cluster's network, also before the network exists. The cloud decides, and not the file.
    pub(in crate::cluster) fn network_kind(&self) -> Box<dyn NetworkKind> {
        self.network_kind_with(self.acl_lists.first().cloned())
    }

    /// Returns the kind of the network with the cluster's ACL list, which a run may have created.
    pub(in crate::cluster) fn network_kind_with(&self, own_list: Option<Id>) -> Box<dyn NetworkKind> {
        let is_existing = self.is_in_existing_network();
        let (vpc, present_list) = match self.present_network().map(|network| &network.tier) {
            Some(Some(tier)) => (Some(&tier.vpc), tier.acl_list.clone()),
            Some(None) => (None, None),
            None => (self.surroundings.vpc.as_ref(), None),
        };
        let acl_list = if is_existing { present_list } else { own_list };
        match vpc {
            Some(vpc) => Box::new(VpcTier { vpc: vpc.id.clone(), acl_list, is_existing }),
            None => Box::new(Isolated { is_existing }),
        }
    }
}
