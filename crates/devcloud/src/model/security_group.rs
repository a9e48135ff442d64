//! Security groups and their rules. Machines contain the ids of their groups.

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Direction, Key, MachineState, Model, Service, VirtualMachine, entity};
use crate::driver::{self, Ports};

/// Name of the group that every account has.
pub(crate) const DEFAULT_GROUP: &str = "default";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SecurityGroup {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) account: Uuid,
    pub(crate) name: String,
    pub(crate) description: Option<String>,
}

entity!(SecurityGroup, "security group");

/// Rule that lets the members of a group exchange some traffic with a peer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SecurityGroupRule {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) group: Uuid,
    pub(crate) direction: Direction,
    pub(crate) traffic: Traffic,
    pub(crate) peer: Peer,
}

entity!(SecurityGroupRule, "security group rule", keys: |rule| vec![Key::of(rule.group)]);

/// Packets that a rule applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Traffic {
    All,
    Tcp(Ports),
    Udp(Ports),
    /// ICMP with a type and a code; `-1` means any.
    Icmp(i16, i16),
    /// All packets of the protocol with this number.
    Numbered(u8),
}

/// Other end of the traffic of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Peer {
    Range(IpNet),
    /// The running members of the group with this id.
    Group(Uuid),
}

impl Model {
    /// Returns true if security groups filter the traffic of this network.
    pub(crate) fn has_security_groups(&self, network: Uuid) -> bool {
        self.offering_of(network).is_some_and(|offering| offering.services.contains(&Service::SecurityGroup))
    }

    /// Finds an account's group by its name; case is ignored.
    pub(crate) fn security_group_named(&self, account: Uuid, name: &str) -> Option<&SecurityGroup> {
        self.security_groups.iter().find(|it| it.account == account && it.name.eq_ignore_ascii_case(name))
    }

    /// Returns the id of an account's group `default`, and creates the group if it is missing.
    pub(crate) fn default_security_group(&mut self, account: Uuid) -> Uuid {
        // The id follows from the account's, so that the group takes no id from the sequence of a seed.
        let id = Uuid::from_u128(account.as_u128() ^ 0xffff_ffff_ffff);
        if !self.security_groups.contains(id) {
            let (number, name) = (self.next_number(), DEFAULT_GROUP.to_owned());
            let description = Some("Default Security Group".to_owned());
            self.security_groups.insert(SecurityGroup { number, id, account, name, description });
        }
        id
    }

    /// Returns the rules of a group, in the order of their creation.
    pub(crate) fn rules_of_group(&self, group: Uuid) -> impl Iterator<Item = &SecurityGroupRule> {
        self.security_group_rules.with_key(Key::of(group)).filter(move |rule| rule.group == group)
    }

    /// Returns the account of a rule's group.
    pub(crate) fn owner_of_group_rule(&self, rule: Uuid) -> Option<Uuid> {
        Some(self.security_groups.get(self.security_group_rules.get(rule)?.group)?.account)
    }

    /// Returns the members of a group, including destroyed ones.
    pub(crate) fn members_of(&self, group: Uuid) -> impl Iterator<Item = &VirtualMachine> {
        self.virtual_machines.iter().filter(move |machine| machine.security_groups.contains(&group))
    }

    /// Removes a group with its tags, its rules and the rules that name it.
    pub(crate) fn remove_security_group(&mut self, id: Uuid) {
        let rules =
            self.security_group_rules.remove_all(|rule| rule.group == id || rule.peer == Peer::Group(id));
        self.security_groups.remove(id);
        self.untag(rules.into_iter().chain([id]));
    }

    /// Returns what the security groups let through to and from each machine of a network.
    pub(crate) fn driver_filters(&self, network: Uuid) -> driver::Filters {
        let machines = self.machines_in(network).filter_map(|machine| {
            let nic = machine.nic_in(network)?;
            Some(driver::FilteredMachine {
                mac: nic.mac.clone(),
                address: nic.address,
                secondary: nic.secondary.iter().map(|(_, address)| *address).collect(),
                groups: machine.security_groups.clone(),
            })
        });
        let mut filters = driver::Filters { machines: machines.collect(), groups: Default::default() };
        for group in filters.machines.iter().flat_map(|machine| &machine.groups) {
            filters.groups.entry(*group).or_insert_with(|| {
                let rules = |direction| {
                    let rules = self.rules_of_group(*group).filter(|rule| rule.direction == direction);
                    rules.map(|rule| self.driver_group_rule(rule)).collect()
                };
                driver::GroupRules { ingress: rules(Direction::Ingress), egress: rules(Direction::Egress) }
            });
        }
        filters
    }

    fn driver_group_rule(&self, rule: &SecurityGroupRule) -> driver::GroupRule {
        let (protocol, ports, icmp) = match rule.traffic {
            Traffic::All => (None, None, None),
            Traffic::Tcp(ports) => (Some(6), Some(ports), None),
            Traffic::Udp(ports) => (Some(17), Some(ports), None),
            Traffic::Icmp(kind, code) => (Some(1), None, Some((kind, code))),
            Traffic::Numbered(number) => (Some(number), None, None),
        };
        let peers = match rule.peer {
            Peer::Range(range) => vec![range],
            Peer::Group(group) => {
                let running = self.members_of(group).filter(|member| member.state == MachineState::Running);
                running.flat_map(|member| &member.nics).map(|nic| IpNet::V4(nic.address.into())).collect()
            }
        };
        driver::GroupRule { protocol, ports, icmp, peers }
    }
}
