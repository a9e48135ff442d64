//! A tier of a VPC. It shares the VPC's router, and has an ACL list instead of firewall rules.
//!
//! An ACL list guards only what the router forwards, so each load balancer rule has its own list of sources. The ACL list of an
//! existing tier is never changed: its rules have no destination, and would open the port of every machine in the tier.

use async_trait::async_trait;
use cloudstack::{
    Client, Error, Id,
    resource::{
        AssociateIpAddress, CreateNetworkAcl, DeleteNetworkAcl, ListCapabilities, ListPublicIpAddresses,
        Network, NetworkAcl, Protocol, Vpc,
    },
};
use ipnet::Ipv4Net;
use mesostack_config::Spec;
use mesostack_node::SSH_PORT;

use super::{
    Firewall, ListedRule, NetworkKind,
    acl::{acl_rules, check_ssh, denies_egress, listed},
    cidr_list,
    obstacles::{AccessObstacle, AccessRemark, VpcObstacle},
    suitable::{LOAD_BALANCING, TIER_SERVICES, lacking_services},
};
use crate::{
    desired::Desired,
    engine::Engine,
    state::{
        EgressRule, Observed, Obstacle, OpenPortRange, ResourceRef, RuleLabel, UserResources, cloud_version,
        names::{find_only, resource_ref},
    },
};

#[derive(Clone, Debug)]
pub(super) struct VpcTier {
    pub(super) vpc: Id,
    /// The cluster's ACL list, or the ACL list that an existing tier has.
    pub(super) acl_list: Option<Id>,
    /// True if the tier and its ACL list are the user's.
    pub(super) is_existing: bool,
}

impl VpcTier {
    /// Returns the ACL list if that list is the cluster's, and so may be changed.
    fn own_acl_list(&self) -> Option<&Id> {
        if self.is_existing { None } else { self.acl_list.as_ref() }
    }
}

#[async_trait]
impl NetworkKind for VpcTier {
    fn firewall(&self, desired: &Desired) -> Firewall {
        // An ACL rule sees the port of the machine, so one rule is for all nodes.
        let ssh = OpenPortRange::new(SSH_PORT, SSH_PORT, desired.spec.access.allow.iter().copied());
        let ports = if self.is_existing { Vec::new() } else { vec![ssh] };
        Firewall { ports, opens_before_closing: true, label: RuleLabel::Acl, ..Firewall::default() }
    }

    /// Gives a repair the sources of the nodes' present rules, since the file can have an edit that nobody has applied.
    fn forward_sources(&self, desired: &Desired, observed: &Observed) -> Option<Vec<Ipv4Net>> {
        if !self.is_existing {
            return None;
        }
        let is_repair = desired.changes.only.is_some();
        if is_repair {
            let rules = &observed.port_forwarding_rules;
            for port in desired.machines.iter().filter_map(|wanted| wanted.node.ssh_port) {
                if let Some(applied) = rules.iter().find(|rule| rule.public_ports == (port, port)) {
                    return Some(Ipv4Net::aggregate(&applied.sources));
                }
            }
        }
        Some(Ipv4Net::aggregate(&desired.spec.access.allow))
    }

    fn balancer_sources(&self, desired: &Desired, port: u16) -> Option<Vec<Ipv4Net>> {
        let opening = desired.open_ports.iter().find(|open| (open.first..=open.last).contains(&port));
        opening.map(|opening| opening.sources.clone())
    }

    fn missing_acl_list(&self, observed: &Observed) -> Option<ResourceRef> {
        let attached = observed.network.as_ref().map(|network| network.tier.as_ref()?.acl_list.as_ref());
        let has_list =
            observed.acl_lists.first().is_some_and(|own| attached.is_none_or(|list| list == Some(own)));
        if self.is_existing || has_list { None } else { observed.surroundings.vpc.clone() }
    }

    /// Compares the whole rule, since a wider rule is removed only after the step.
    fn has_opened(&self, opening: &OpenPortRange, open: &[OpenPortRange]) -> bool {
        open.contains(opening)
    }

    fn has_own_address(&self) -> bool {
        true
    }

    fn list_addresses(&self, _: &Id) -> ListPublicIpAddresses {
        ListPublicIpAddresses::new().vpc_id(&self.vpc)
    }

    fn acquire_address(&self, _: &Id) -> AssociateIpAddress {
        AssociateIpAddress::new().vpc_id(&self.vpc)
    }

    async fn firewall_rules(&self, client: &Client, _: &Id) -> Result<Vec<ListedRule>, Error> {
        let own = self.own_acl_list();
        Ok(acl_rules(client, own).await?.iter().map(listed).collect())
    }

    async fn egress_rules(&self, _: &Client, _: &Id, _: Ipv4Net) -> Result<Option<Vec<EgressRule>>, Error> {
        Ok(None)
    }

    async fn open_ports(&self, engine: &Engine, _: &Id, opening: &OpenPortRange) -> Result<(), Error> {
        let Some(list) = self.own_acl_list() else { return Ok(()) };
        let rules = acl_rules(&engine.client, Some(list)).await?;
        // With a number, the server refuses a call that arrives twice.
        let number = (1..=u32::MAX).find(|number| rules.iter().all(|rule| rule.number != *number));
        let command = CreateNetworkAcl::new(list, Protocol::Tcp)
            .number(number.unwrap_or_default())
            .action("allow")
            .traffic_type("ingress")
            .start_port(opening.first)
            .end_port(opening.last)
            .cidr_list(opening.sources.iter().map(ToString::to_string));
        let Err(error) = engine.run_network_job(&command).await else { return Ok(()) };
        let is_made = |rule: &NetworkAcl| listed(rule).rule.open_ports.as_ref() == Some(opening);
        let exists =
            error.code() == Some(431) && acl_rules(&engine.client, Some(list)).await?.iter().any(is_made);
        if exists { Ok(()) } else { Err(error) }
    }

    async fn close_ports(&self, engine: &Engine, rule: &Id) -> Result<(), Error> {
        engine.run_network_job(&DeleteNetworkAcl::new(rule)).await.map(drop)
    }

    async fn check(
        &self,
        client: &Client,
        spec: &Spec,
        surroundings: &mut UserResources,
    ) -> Result<(), Error> {
        let version = client.call(&ListCapabilities::new()).await?.cloudstack_version;
        surroundings.problems.extend(balancer_obstacle(&version, "access.allow", &spec.access.allow));
        if let Some(ingress) = &spec.ingress {
            surroundings.problems.extend(balancer_obstacle(&version, "ingress.allow", &ingress.allow));
        }
        if self.is_existing {
            if !can_restrict_forwards(&version, spec) {
                surroundings
                    .problems
                    .push(AccessObstacle::ForwardsWithoutSources { version: &version }.into());
            }
            let rules = acl_rules(client, self.acl_list.as_ref()).await?;
            if denies_egress(&rules) {
                surroundings.remarks.push(AccessRemark::EgressOfAclList.to_string());
            }
            match check_ssh(&rules, &spec.access.allow) {
                Ok(None) => {}
                Ok(Some(remark)) => surroundings.remarks.push(remark.to_string()),
                Err(obstacle) => surroundings.problems.push(obstacle),
            }
        }
        Ok(())
    }
}

/// Returns false if port forwarding rules need a list of sources, and the server has no such lists.
pub(super) fn can_restrict_forwards(version: &str, spec: &Spec) -> bool {
    !cloud_version::is_before_4_19_2_or_4_20_1(version) || cidr_list(&spec.access.allow).is_empty()
}

/// Returns an obstacle if load balancer rules need the sources of the key `path`, and the server has no lists of sources.
fn balancer_obstacle(version: &str, path: &str, allow: &[Ipv4Net]) -> Option<Obstacle> {
    let lacks_lists = cloud_version::is_before(version, [4, 18, 0]);
    if lacks_lists && !cidr_list(allow).is_empty() {
        return Some(AccessObstacle::BalancerWithoutSources { version, path }.into());
    }
    None
}

/// Finds the VPC with this name or id in the file's zone.
pub(crate) fn find_vpc<'a>(spec: &Spec, wanted: &str, vpcs: &'a [Vpc]) -> Result<&'a Vpc, Obstacle> {
    let here =
        || vpcs.iter().filter(|vpc| resource_ref(&vpc.zone_id, &vpc.zone_name).matches(&spec.cloud.zone));
    let names = here().map(|vpc| resource_ref(&vpc.id, &vpc.name)).collect::<Vec<_>>();
    let found = find_only("network.vpc", "VPC", wanted, &names)?;
    here()
        .find(|vpc| vpc.id == found.id && vpc.state.eq_ignore_ascii_case("Enabled"))
        .ok_or_else(|| VpcObstacle::NotEnabled { vpc: wanted }.into())
}

/// The range that a tier has.
struct TierRange<'a> {
    tier: &'a str,
    range: Ipv4Net,
}

/// Lists the ranges of a VPC's tiers among the account's networks.
fn tier_ranges<'a>(vpc: &'a Vpc, networks: &'a [Network]) -> impl Iterator<Item = TierRange<'a>> {
    let tiers = networks.iter().filter(|network| network.vpc_id.as_ref() == Some(&vpc.id));
    tiers.filter_map(|tier| Some(TierRange { tier: &tier.name, range: tier.cidr.parse().ok()? }))
}

/// Lists the tiers of a VPC that have a public load balancer. CloudStack allows only one offering for them.
pub fn balancing_tiers<'a>(vpc: &'a Id, networks: &'a [Network]) -> impl Iterator<Item = &'a Network> {
    networks.iter().filter(move |tier| {
        tier.vpc_id.as_ref() == Some(vpc)
            && !tier.service.is_empty()
            && lacking_services(&tier.service, &[LOAD_BALANCING]).is_empty()
    })
}

fn overlap(one: Ipv4Net, other: Ipv4Net) -> bool {
    one.contains(&other) || other.contains(&one)
}

/// Lists the ranges of this prefix length in a VPC that overlap neither a tier nor `reserved`.
pub fn free_ranges(
    vpc: &Vpc,
    networks: &[Network],
    prefix: u8,
    reserved: Option<Ipv4Net>,
) -> impl Iterator<Item = Ipv4Net> + use<> {
    let taken = tier_ranges(vpc, networks).map(|tier| tier.range).chain(reserved).collect::<Vec<_>>();
    let all = vpc.cidr.parse::<Ipv4Net>().ok().and_then(|whole| whole.trunc().subnets(prefix).ok());
    all.into_iter().flatten().filter(move |range| !taken.iter().any(|other| overlap(*range, *other)))
}

/// Returns the reasons why CloudStack would refuse the file's network as a new tier of the VPC.
pub(crate) fn obstacles_to_new(spec: &Spec, vpc: &Vpc, networks: &[Network]) -> Vec<Obstacle> {
    let mut obstacles = Vec::from_iter(range_obstacle(spec.network.range, vpc, networks));
    let lacking = lacking_services(&vpc.service, TIER_SERVICES);
    if !lacking.is_empty() {
        obstacles.push(VpcObstacle::LacksServices { vpc: &vpc.name, lacking });
    }
    let has_other_offering = |tier: &&Network| {
        !resource_ref(&tier.network_offering_id, &tier.network_offering_name).matches(&spec.network.offering)
    };
    if let Some(tier) = balancing_tiers(&vpc.id, networks).find(has_other_offering) {
        obstacles.push(VpcObstacle::OtherBalancingOffering {
            tier: &tier.name,
            offering: &tier.network_offering_name,
        });
    }
    obstacles.into_iter().map(Obstacle::from).collect()
}

fn range_obstacle<'a>(wanted: Ipv4Net, vpc: &'a Vpc, networks: &'a [Network]) -> Option<VpcObstacle<'a>> {
    let first_free = || free_ranges(vpc, networks, wanted.prefix_len(), None).next();
    if let Ok(whole) = vpc.cidr.parse::<Ipv4Net>()
        && !whole.contains(&wanted)
    {
        return Some(VpcObstacle::RangeOutside { wanted, vpc: &vpc.name, whole, free: first_free() });
    }
    let TierRange { tier, range } = tier_ranges(vpc, networks).find(|tier| overlap(tier.range, wanted))?;
    Some(VpcObstacle::RangeOverlaps { wanted, tier, range, free: first_free() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_model::desired_from_toml;

    #[test]
    fn a_list_of_sources_needs_a_server_that_has_it_for_port_forwarding_rules() {
        let is_refused = |version, allow| !can_restrict_forwards(version, &desired_from_toml("", allow).spec);
        for version in ["4.18.2.5", "4.19.1.3", "4.20.0.0"] {
            assert!(is_refused(version, "'10.0.0.0/8'") && !is_refused(version, "'0.0.0.0/0'"), "{version}");
        }
        for version in ["4.19.2.0", "4.20.1.0", "4.22.0.0-SNAPSHOT", "24.0"] {
            assert!(!is_refused(version, "'10.0.0.0/8'"), "{version}");
        }
    }
}
