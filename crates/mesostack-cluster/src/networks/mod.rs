//! The kinds of networks that a cluster can be in, each in a file behind [`NetworkKind`].
//!
//! | network | public address | who may connect |
//! | --- | --- | --- |
//! | isolated, the cluster's own | the source NAT address | firewall rules |
//! | isolated, existing | an address of its own | firewall rules |
//! | tier, the cluster's own | an address of its own | the ACL list for SSH; each load balancer rule has its sources |
//! | tier, existing | an address of its own | each port forwarding rule and each load balancer rule has its sources |
//! | shared | none | each node's own firewall, and a security group if the network has groups |
//!
//! The planner and the image build ask these modules what to do, and never which kind a network is.

mod acl;
pub(super) mod existing;
pub mod image_build;
mod isolated;
mod obstacles;
pub mod shared;
pub(crate) mod suitable;
pub mod tier;

use async_trait::async_trait;
use cloudstack::{
    Client, Error, Id,
    resource::{AssociateIpAddress, ListPublicIpAddresses},
};
use ipnet::Ipv4Net;
use mesostack_config::Spec;

use self::{isolated::Isolated, obstacles::MoveObstacle, shared::Shared, tier::VpcTier};
use crate::{
    convert::EVERYWHERE,
    desired::Desired,
    engine::Engine,
    state::{
        AclRule, EgressRule, FirewallRule, GroupUse, Observed, Obstacle, OpenPortRange, ResourceRef,
        RuleLabel, UserResources,
    },
};

/// The calls and rules that differ between the kinds of networks. The steps repeat the calls that fail.
#[async_trait]
pub(crate) trait NetworkKind: Send + Sync {
    /// Returns the firewall rules or ACL rules that enforce `access.allow` and `ingress.allow`.
    fn firewall(&self, desired: &Desired) -> Firewall;

    /// Returns true if the `open` ports show that the rule for an opening was created.
    fn has_opened(&self, opening: &OpenPortRange, open: &[OpenPortRange]) -> bool {
        open.iter().any(|rule| {
            let has_ports = rule.first <= opening.first && opening.last <= rule.last;
            has_ports
                && opening.sources.iter().all(|source| rule.sources.iter().any(|open| open.contains(source)))
        })
    }

    /// Returns the sources that a port forwarding rule itself has to accept. Returns `None` if they do not matter.
    fn forward_sources(&self, _: &Desired, _: &Observed) -> Option<Vec<Ipv4Net>> {
        None
    }

    /// Returns the sources that the load balancer rule of a port itself has to accept. Returns `None` if they do not matter.
    fn balancer_sources(&self, _: &Desired, _port: u16) -> Option<Vec<Ipv4Net>> {
        None
    }

    /// Returns the VPC in which the cluster's ACL list has to be created or attached, before the network and its rules.
    fn missing_acl_list(&self, _: &Observed) -> Option<ResourceRef> {
        None
    }

    /// Returns true if a plan has to add an egress rule, so that the nodes can reach other servers.
    fn needs_egress_rule(&self, _: &Observed) -> bool {
        false
    }

    /// Returns true if clients and operators reach the machines through the rules of a router, which starts with the first machine.
    fn is_behind_router(&self) -> bool {
        true
    }

    /// Returns true if the cloud chooses the address of each machine. Otherwise a machine has to get its node's address.
    fn chooses_addresses(&self) -> bool {
        false
    }

    /// Returns true if the cluster acquires an address beside the source NAT address, and releases that address itself.
    fn has_own_address(&self) -> bool;

    /// Names what the cluster's own network keeps as long as destroyed machines prevent its deletion.
    fn kept_by_network(&self) -> &'static str {
        if self.has_own_address() { "its range in the VPC" } else { "its public address" }
    }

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

    /// Creates a rule that opens ports of [`Firewall::ports`]. `guarded` is the public address, or the security group of the nodes.
    async fn open_ports(&self, engine: &Engine, guarded: &Id, opening: &OpenPortRange) -> Result<(), Error>;

    /// Deletes a rule of [`Self::firewall_rules`].
    async fn close_ports(&self, engine: &Engine, rule: &Id) -> Result<(), Error>;

    /// Reports why the server, or rules of others, would not let exactly the file's networks in.
    async fn check(
        &self,
        client: &Client,
        spec: &Spec,
        surroundings: &mut UserResources,
    ) -> Result<(), Error>;
}

/// The ports that firewall rules or ACL rules open, and the ways in which a plan may change these rules.
#[derive(Clone, Debug, Default)]
pub(crate) struct Firewall {
    pub(crate) ports: Vec<OpenPortRange>,
    /// The ports that a limited plan, such as a repair, may open. The file can have an edit that nobody has applied.
    pub(crate) repair_ports: Vec<OpenPortRange>,
    /// True if a limited plan may create a load balancer rule, since such a rule opens no port by itself.
    pub(crate) guards_load_balancer: bool,
    /// True if a new rule can be created before the rule that it replaces is removed.
    pub(crate) opens_before_closing: bool,
    /// The kind of the rules, by which a plan names them.
    pub(crate) label: RuleLabel,
}

/// Returns the parameter `cidrlist` for these sources. A rule without the parameter accepts all sources, on every server.
pub fn cidr_list(sources: &[Ipv4Net]) -> Vec<String> {
    if sources.contains(&EVERYWHERE) {
        return Vec::new();
    }
    sources.iter().map(ToString::to_string).collect()
}

/// A firewall rule or an ACL rule, as the cloud lists it.
#[derive(Clone, Debug)]
pub(crate) struct ListedRule {
    rule: FirewallRule,
    /// The public address; none for a rule that applies to all addresses.
    address: Option<Id>,
    pub(crate) is_being_removed: bool,
    /// The place and the effect of an ACL rule.
    pub(crate) acl: Option<AclRule>,
}

impl ListedRule {
    /// Returns true if the rule applies to this public address.
    pub(crate) fn is_for(&self, address: Option<&Id>) -> bool {
        self.address.is_none() || self.address.as_ref() == address
    }

    /// Returns the rule as it counts for the cluster's address: the rule of another address opens no port.
    pub(crate) fn for_address(self, ours: Option<&Id>) -> FirewallRule {
        if self.is_for(ours) { self.rule } else { FirewallRule { open_ports: None, ..self.rule } }
    }
}

impl Observed {
    /// Reports that the cluster is in another kind of network than the file says.
    pub(crate) fn network_kind_obstacle(&self, desired: &Desired) -> Option<Obstacle> {
        let network = self.network.as_ref()?;
        let is_existing = network.record.is_existing;
        let vpc = network.tier.as_ref().map(|tier| &tier.vpc);
        let wanted = &desired.spec.network;
        let has_other_vpc = match (&wanted.vpc, vpc) {
            (Some(_), Some(vpc)) => self.surroundings.vpc.as_ref().is_none_or(|named| named.id != vpc.id),
            (None, Some(_)) => !is_existing,
            (named, None) => named.is_some(),
        };
        let cluster = desired.cluster();
        let network = &network.reference.name;
        let obstacle = if is_existing && !wanted.existing {
            MoveObstacle::Existing { cluster, network }
        } else if !is_existing && wanted.existing {
            MoveObstacle::Own { cluster, network }
        } else if has_other_vpc {
            match vpc {
                Some(vpc) => MoveObstacle::Tier { cluster, network, vpc: &vpc.name },
                None => MoveObstacle::Isolated { cluster, network },
            }
        } else {
            return None;
        };
        Some(obstacle.into())
    }

    /// Returns the kind of the cluster's network, also before the network exists. The cloud decides, and not the file.
    pub(crate) fn network_kind(&self) -> Box<dyn NetworkKind> {
        let group = self.shared_network.as_ref().and_then(|shared| shared.groups.get(&GroupUse::Nodes));
        self.network_kind_with(self.acl_lists.first().cloned(), group.cloned())
    }

    /// Returns the kind of the network with the cluster's ACL list or the security group of its nodes, which a run may have created.
    pub(crate) fn network_kind_with(&self, own_list: Option<Id>, group: Option<Id>) -> Box<dyn NetworkKind> {
        if let Some(shared) = &self.shared_network {
            return Box::new(Shared { has_security_groups: shared.has_security_groups, group });
        }
        let is_existing = self.is_in_existing_network();
        let tier = self.present_network().and_then(|network| network.tier.as_ref());
        let vpc = match self.present_network() {
            Some(_) => tier.map(|tier| &tier.vpc),
            None => self.surroundings.vpc.as_ref(),
        };
        let acl_list = if is_existing { tier.and_then(|tier| tier.acl_list.clone()) } else { own_list };
        match vpc {
            Some(vpc) => Box::new(VpcTier { vpc: vpc.id.clone(), acl_list, is_existing }),
            None => Box::new(Isolated { is_existing }),
        }
    }
}
