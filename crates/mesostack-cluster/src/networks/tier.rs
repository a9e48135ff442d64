//! A tier of a VPC. It shares the VPC's router, and has an ACL list instead of firewall rules.
//!
//! An ACL list guards only what the router forwards, so each load balancer rule has its own list of sources. The ACL list of an
//! existing tier is never changed: its rules have no destination, and would open the port of every machine in the tier.

use async_trait::async_trait;
use cloudstack::{
    Client, Error, Id,
    resource::{
        AssociateIpAddress, CreateNetworkAcl, DeleteNetworkAcl, ListCapabilities, ListNetworkAcls,
        ListPublicIpAddresses, Network, NetworkAcl, Protocol, Vpc,
    },
};
use ipnet::Ipv4Net;
use mesostack_config::Spec;

use super::{
    Firewall, ListedRule, NetworkKind, SSH, cidr_list,
    existing::egress_remark,
    suitable::{cluster_services, lacking_services},
};
use crate::{
    convert,
    desired::Desired,
    engine::Engine,
    state::{
        AclRule, EgressRule, FirewallRule, Observed, Obstacle, OpenPortRange, ResourceRef, UserResources,
        names::{find_only, resource_ref},
        open_ports::join_ranges,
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

#[async_trait]
impl NetworkKind for VpcTier {
    fn firewall(&self, desired: &Desired) -> Firewall {
        // An ACL rule sees the port of the machine, so one rule is for all nodes.
        let ssh = OpenPortRange::new(SSH, SSH, desired.spec.access.allow.iter().copied());
        let ports = Vec::from_iter((!self.is_existing).then_some(ssh));
        Firewall { ports, opens_before_closing: true, is_acl: true, ..Firewall::default() }
    }

    /// Gives a repair the sources of the nodes' present rules, since the file can have an edit that nobody has applied.
    fn forward_sources(&self, desired: &Desired, observed: &Observed) -> Option<Vec<Ipv4Net>> {
        let is_repair = desired.changes.only.is_some();
        let mut ports =
            desired.machines.iter().filter_map(|wanted| wanted.node.ssh_port).filter(|_| is_repair);
        let rules = &observed.port_forwarding_rules;
        let applied = ports.find_map(|port| rules.iter().find(|rule| rule.public_ports == (port, port)));
        let sources = applied.map_or(&desired.spec.access.allow, |rule| &rule.sources);
        self.is_existing.then(|| Ipv4Net::aggregate(sources))
    }

    fn balancer_sources(&self, desired: &Desired, port: u16) -> Option<Vec<Ipv4Net>> {
        let opening = desired.open_ports.iter().find(|open| (open.first..=open.last).contains(&port));
        opening.map(|opening| opening.sources.clone())
    }

    fn missing_acl_list(&self, observed: &Observed) -> Option<ResourceRef> {
        let attached = observed.network.as_ref().map(|network| network.tier.as_ref()?.acl_list.as_ref());
        let has_list =
            observed.acl_lists.first().is_some_and(|own| attached.is_none_or(|list| list == Some(own)));
        observed.surroundings.vpc.clone().filter(|_| !self.is_existing && !has_list)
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
        let own = self.acl_list.as_ref().filter(|_| !self.is_existing);
        Ok(acl_rules(client, own).await?.iter().map(listed).collect())
    }

    async fn egress_rules(&self, _: &Client, _: &Id, _: Ipv4Net) -> Result<Option<Vec<EgressRule>>, Error> {
        Ok(None)
    }

    async fn open_ports(&self, engine: &Engine, _: &Id, opening: &OpenPortRange) -> Result<(), Error> {
        let Some(list) = self.acl_list.as_ref().filter(|_| !self.is_existing) else { return Ok(()) };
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

    async fn check(&self, client: &Client, spec: &Spec, found: &mut UserResources) -> Result<(), Error> {
        let version = client.call(&ListCapabilities::new()).await?.cloudstack_version;
        let ingress = spec.ingress.iter().map(|ingress| ("ingress.allow", &ingress.allow));
        let lists = [("access.allow", &spec.access.allow)].into_iter().chain(ingress);
        for (path, _) in lists.filter(|(_, allow)| !cidr_list(allow).is_empty()) {
            if numbers(&version).is_some_and(|version| version < [4, 18, 0]) {
                let message = format!(
                    "CloudStack {version} cannot enforce `{path}` in a VPC: ACL lists do not guard load balancer rules, and these \
                     rules have a list of sources only from 4.18"
                );
                found.problems.push(Obstacle::new(path, message).with_help("use an isolated network"));
            }
        }
        if self.is_existing {
            let help = "let mesostack create a tier with an ACL list of its own: set `network.vpc` without `network.existing`";
            found.problems.extend(forwards_obstacle(&version, spec).map(|obstacle| obstacle.with_help(help)));
            let rules = acl_rules(client, self.acl_list.as_ref()).await?;
            if denies_egress(&rules) {
                found.remarks.push(egress_remark("the rules of the tier's ACL list"));
            }
            match check_ssh(&rules, &spec.access.allow) {
                Ok(remark) => found.remarks.extend(remark),
                Err(obstacle) => found.problems.push(obstacle),
            }
        }
        Ok(())
    }
}

/// Lists the rules of an ACL list in the order in which they apply. Makes no call without a list.
pub(super) async fn acl_rules(client: &Client, list: Option<&Id>) -> Result<Vec<NetworkAcl>, Error> {
    let Some(list) = list else { return Ok(Vec::new()) };
    let mut rules = client.list(&ListNetworkAcls::new().acl_id(list)).await?;
    rules.sort_by_key(|rule| rule.number);
    Ok(rules)
}

/// Returns the incoming TCP connections that an ACL rule decides about.
fn matched(rule: &NetworkAcl) -> Option<OpenPortRange> {
    let is_tcp = matches!(convert::protocol(&rule.protocol), Protocol::Tcp | Protocol::All);
    let (first, last) = convert::port_range(rule.start_port, rule.end_port);
    Some(OpenPortRange::new(first, last, peers(rule, "ingress").filter(|_| is_tcp)?))
}

/// Returns the IPv4 sources or destinations of a rule for this direction. Returns `None` if the rule has none.
fn peers(rule: &NetworkAcl, direction: &str) -> Option<Vec<Ipv4Net>> {
    let ranges = rule.cidr_list.iter().filter(|range| !range.contains(':')).cloned().collect::<Vec<_>>();
    let has_ranges = !ranges.is_empty() || rule.cidr_list.is_empty();
    convert::parse_sources(&ranges)
        .filter(|_| has_ranges && rule.traffic_type.eq_ignore_ascii_case(direction))
}

/// Returns true if a rule denies outgoing traffic, and no earlier rule allows all of it. The router lets out what no rule matches.
fn denies_egress(rules: &[NetworkAcl]) -> bool {
    let rules = rules.iter().filter(|rule| !convert::is_being_removed(&rule.state));
    let allows_all = |(rule, destinations): &(&NetworkAcl, Vec<Ipv4Net>)| {
        allows(rule)
            && convert::protocol(&rule.protocol) == Protocol::All
            && destinations.contains(&convert::EVERYWHERE)
    };
    let outgoing = rules.filter_map(|rule| Some((rule, peers(rule, "egress")?)));
    outgoing.take_while(|rule| !allows_all(rule)).any(|(rule, _)| !allows(rule))
}

fn allows(rule: &NetworkAcl) -> bool {
    rule.action.eq_ignore_ascii_case("allow")
}

fn listed(rule: &NetworkAcl) -> ListedRule {
    let open_ports = matched(rule).filter(|_| allows(rule));
    let text = open_ports.as_ref().map_or_else(
        || format!("{} ({} {} {})", rule.number, rule.action, rule.traffic_type, rule.protocol),
        ToString::to_string,
    );
    let for_ssh = matched(rule).filter(|ports| (ports.first..=ports.last).contains(&SSH));
    let ssh_sources = for_ssh.map(|ports| ports.sources).unwrap_or_default();
    let id = rule.id.clone();
    let number = rule.number;
    ListedRule {
        acl: Some(AclRule { id, number, allows: allows(rule), ssh_sources, text: text.clone() }),
        // ACL rules may overlap, so no source conflicts with a new rule.
        rule: FirewallRule { id: rule.id.clone(), open_ports, listed_sources: Vec::new(), text },
        address: None,
        is_being_removed: convert::is_being_removed(&rule.state),
    }
}

/// Checks that the rules of the user's ACL list let SSH in. Returns a remark if they do so for only a part of `allow`.
pub(super) fn check_ssh(rules: &[NetworkAcl], allow: &[Ipv4Net]) -> Result<Option<String>, Obstacle> {
    let rules = rules.iter().filter(|rule| !convert::is_being_removed(&rule.state));
    let rules = rules.filter_map(|rule| Some((allows(rule), matched(rule)?)));
    let rules = rules.filter(|(_, ports)| (ports.first..=ports.last).contains(&SSH)).collect::<Vec<_>>();
    let mut restricted = Vec::new();
    let mut is_reachable = false;
    for wanted in allow {
        let mut allowed = Vec::new();
        let mut is_partly_denied = false;
        for (is_allowed, source) in
            rules.iter().flat_map(|(is, ports)| ports.sources.iter().map(move |it| (*is, it)))
        {
            let has_all = source.contains(wanted);
            let has_part = wanted.contains(source);
            if is_allowed && (has_all || has_part) {
                allowed.push(*source);
            }
            is_partly_denied |=
                !is_allowed && has_part && !allowed.iter().any(|earlier| earlier.contains(source));
            if has_all {
                break;
            }
        }
        is_reachable |= !allowed.is_empty();
        if is_partly_denied || !Ipv4Net::aggregate(&allowed).iter().any(|source| source.contains(wanted)) {
            restricted.push(*wanted);
        }
    }
    let restricted = join_ranges(&restricted);
    if is_reachable {
        let remark = format!("the ACL list of the tier does not let SSH in from all of {restricted}");
        return Ok((!restricted.is_empty()).then_some(remark));
    }
    let message = format!(
        "the ACL list of the tier does not let SSH in from {restricted}, and mesostack does not change that list"
    );
    let help = format!(
        "add a rule that allows incoming TCP port 22 from {restricted}. A tier with default_deny, or without an ACL list, needs \
         another list first"
    );
    Err(Obstacle::new("access.allow", message).with_help(help))
}

/// Returns an obstacle if port forwarding rules need a list of sources, and the server has no such lists.
pub(super) fn forwards_obstacle(version: &str, spec: &Spec) -> Option<Obstacle> {
    let message = format!(
        "CloudStack {version} cannot enforce `access.allow` in this tier: port forwarding rules have a list of sources only from \
         4.19.2 and 4.20.1"
    );
    (is_before_4_19_2_or_4_20_1(version) && !cidr_list(&spec.access.allow).is_empty())
        .then(|| Obstacle::new("access.allow", message))
}

/// Returns true for a CloudStack that lacks the changes that these two releases share.
pub(crate) fn is_before_4_19_2_or_4_20_1(version: &str) -> bool {
    numbers(version).is_some_and(|version| version < [4, 19, 2] || version == [4, 20, 0])
}

/// Parses the first three numbers of a version such as `4.22.0.0-SNAPSHOT`.
fn numbers(version: &str) -> Option<[u32; 3]> {
    let mut numbers = version.split(['.', '-']).map(|number| number.parse().ok());
    Some([numbers.next()??, numbers.next()??, numbers.next().flatten().unwrap_or_default()])
}

/// Finds the VPC with this name or id in the file's zone.
pub(crate) fn find_vpc<'a>(spec: &Spec, wanted: &str, vpcs: &'a [Vpc]) -> Result<&'a Vpc, Obstacle> {
    let here =
        || vpcs.iter().filter(|vpc| resource_ref(&vpc.zone_id, &vpc.zone_name).matches(&spec.cloud.zone));
    let names = here().map(|vpc| resource_ref(&vpc.id, &vpc.name)).collect::<Vec<_>>();
    let found = find_only("network.vpc", "VPC", wanted, &names)?;
    here().find(|vpc| vpc.id == found.id && vpc.state.eq_ignore_ascii_case("Enabled")).ok_or_else(|| {
        Obstacle::new("network.vpc", format!("the VPC {wanted} is not enabled"))
            .with_help("CloudStack disables a VPC while it is deleted: choose another VPC")
    })
}

/// Lists the tiers of a VPC among the account's networks, each with its range.
fn tiers<'a>(vpc: &'a Vpc, networks: &'a [Network]) -> impl Iterator<Item = (&'a Network, Ipv4Net)> {
    let tiers = networks.iter().filter(|network| network.vpc_id.as_ref() == Some(&vpc.id));
    tiers.filter_map(|tier| Some((tier, tier.cidr.parse().ok()?)))
}

/// Lists the tiers of a VPC that have a public load balancer. CloudStack allows only one offering for them.
pub fn balancing_tiers<'a>(vpc: &'a Id, networks: &'a [Network]) -> impl Iterator<Item = &'a Network> {
    networks.iter().filter(move |tier| {
        tier.vpc_id.as_ref() == Some(vpc)
            && !tier.service.is_empty()
            && lacking_services(&tier.service, &[("Lb", "")]).is_none()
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
    let taken = tiers(vpc, networks).map(|(_, range)| range).chain(reserved).collect::<Vec<_>>();
    let all = vpc.cidr.parse::<Ipv4Net>().ok().and_then(|whole| whole.trunc().subnets(prefix).ok());
    all.into_iter().flatten().filter(move |range| !taken.iter().any(|other| overlap(*range, *other)))
}

/// Returns the reasons why CloudStack would refuse the file's network as a new tier of the VPC.
pub(crate) fn obstacles_to_new(spec: &Spec, vpc: &Vpc, networks: &[Network]) -> Vec<Obstacle> {
    let wanted = &spec.network;
    let overlapped = tiers(vpc, networks).find(|(_, range)| overlap(*range, wanted.range));
    let name = &vpc.name;
    let range_problem = match (vpc.cidr.parse::<Ipv4Net>(), overlapped) {
        (Ok(whole), _) if !whole.contains(&wanted.range) => {
            Some(format!("is outside of {whole}, the range of the VPC {name}"))
        }
        (_, Some((tier, range))) => Some(format!("overlaps {range}, the range of the tier {}", tier.name)),
        _ => None,
    };
    let range = range_problem.map(|why| {
        let help = match free_ranges(vpc, networks, wanted.range.prefix_len(), None).next() {
            Some(free) => format!("write `range = \"{free}\"` into [network]"),
            None => {
                "the VPC has no free range of this size: choose a smaller range, or another VPC".to_owned()
            }
        };
        Obstacle::new("network.range", format!("{} {why}", wanted.range)).with_help(help)
    });
    let services = lacking_services(&vpc.service, cluster_services(true)).map(|lacking| {
        Obstacle::new("network.vpc", format!("the VPC {name} lacks {lacking}"))
            .with_help("choose a VPC with another offering")
    });
    let balancing = balancing_tiers(&vpc.id, networks).find(|tier| {
        !resource_ref(&tier.network_offering_id, &tier.network_offering_name).matches(&wanted.offering)
    });
    let balancing = balancing.map(|tier| {
        let message = format!(
            "the tier {} has load balancing with another offering, and CloudStack allows only one such offering in a VPC",
            tier.name
        );
        let offering = toml::Value::from(tier.network_offering_name.as_str());
        Obstacle::new("network.offering", message).with_help(format!("write `offering = {offering}` into [network]"))
    });
    [range, services, balancing].into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::planner::test_model::desired_from_toml;

    fn rule(action: &str, protocol: &str, ports: Option<(u16, u16)>, sources: &str) -> NetworkAcl {
        let (first, last) = ports.unzip();
        let rule = json!({ "action": action, "traffictype": "Ingress", "protocol": protocol, "startport": first,
            "endport": last, "cidrlist": sources });
        serde_json::from_value(rule).expect("a rule")
    }

    #[test]
    fn the_first_matching_rule_of_the_users_acl_list_decides_about_ssh() {
        let ssh = Some((22, 22));
        let office = "203.0.113.0/24";
        let check = |rules: &[NetworkAcl]| {
            check_ssh(rules, &[office.parse().expect("a range")]).ok().map(|it| it.is_some())
        };
        let whole = Some(false);
        let partly = Some(true);
        let allow_all = rule("Allow", "all", None, "0.0.0.0/0,::/0");
        let deny_all = rule("Deny", "all", None, "0.0.0.0/0");
        let refused = None;
        assert_eq!(check(&[]), refused);
        assert_eq!(check(&[allow_all.clone(), deny_all.clone()]), whole);
        assert_eq!(check(&[deny_all.clone(), allow_all.clone()]), refused);
        assert_eq!(check(&[rule("Allow", "6", Some((1, 1024)), office), deny_all.clone()]), whole);
        assert_eq!(check(&[rule("Allow", "tcp", ssh, "203.0.113.0/25,203.0.113.128/25")]), whole);
        assert_eq!(check(&[rule("Allow", "tcp", ssh, "203.0.113.7/32"), deny_all]), partly);
        assert_eq!(check(&[rule("Deny", "tcp", ssh, "203.0.113.7/32"), allow_all.clone()]), partly);
        assert_eq!(
            check(&[rule("Allow", "tcp", Some((80, 80)), office), rule("Allow", "udp", ssh, office)]),
            refused
        );
        assert_eq!(check(&[rule("Allow", "tcp", ssh, "::/0")]), refused);
        assert_eq!(check(&[NetworkAcl { traffic_type: "Egress".to_owned(), ..allow_all }]), refused);
    }

    #[test]
    fn outgoing_traffic_is_restricted_by_any_denial_before_a_rule_that_allows_everything() {
        let out = |action, protocol, destinations| NetworkAcl {
            traffic_type: "Egress".to_owned(),
            ..rule(action, protocol, None, destinations)
        };
        let allow_all = out("Allow", "all", "0.0.0.0/0,::/0");
        let deny_all = out("Deny", "all", "0.0.0.0/0");
        for (rules, expected) in [
            (vec![], false),
            (vec![deny_all.clone()], true),
            (vec![allow_all.clone(), deny_all.clone()], false),
            (vec![out("Deny", "udp", ""), allow_all], true),
            (vec![out("Allow", "tcp", "0.0.0.0/0"), deny_all.clone()], true),
            (vec![out("Allow", "all", "10.0.0.0/8"), deny_all.clone()], true),
            (vec![out("Allow", "all", "::/0"), deny_all.clone()], true),
            (vec![out("Allow", "tcp", "10.0.0.0/8")], false),
            (vec![out("Deny", "all", "::/0"), rule("Deny", "all", None, "0.0.0.0/0")], false),
            (vec![NetworkAcl { state: cloudstack::resource::RuleState::Deleting, ..deny_all }], false),
        ] {
            assert_eq!(denies_egress(&rules), expected, "{rules:?}");
        }
    }

    #[test]
    fn a_list_of_sources_needs_a_server_that_has_it_for_port_forwarding_rules() {
        let is_refused =
            |version, allow| forwards_obstacle(version, &desired_from_toml("", allow).spec).is_some();
        for version in ["4.18.2.5", "4.19.1.3", "4.20.0.0"] {
            assert!(is_refused(version, "'10.0.0.0/8'") && !is_refused(version, "'0.0.0.0/0'"), "{version}");
        }
        for version in ["4.19.2.0", "4.20.1.0", "4.22.0.0-SNAPSHOT", "24.0"] {
            assert!(!is_refused(version, "'10.0.0.0/8'"), "{version}");
        }
    }
}
