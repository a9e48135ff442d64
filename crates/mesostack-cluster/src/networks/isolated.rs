//! An isolated network. It has a virtual router of its own, and the firewall rules of a public address guard all its other rules.

use async_trait::async_trait;
use cloudstack::{
    Client, Error, Id,
    resource::{
        self, AssociateIpAddress, CreateFirewallRule, DeleteFirewallRule, ListEgressFirewallRules,
        ListFirewallRules, ListPublicIpAddresses, Protocol,
    },
};
use ipnet::Ipv4Net;
use mesostack_config::Spec;

use super::{Firewall, ListedRule, NetworkKind};
use crate::{
    convert,
    desired::Desired,
    engine::Engine,
    state::{EgressRule, Observed, OpenPortRange, UserResources},
};

#[derive(Clone, Copy, Debug)]
pub(super) struct Isolated {
    /// True if the network is the user's. Its source NAT address is the user's too.
    pub(super) is_existing: bool,
}

#[async_trait]
impl NetworkKind for Isolated {
    fn firewall(&self, desired: &Desired) -> Firewall {
        // An extra agent is set up through a port that no node has had.
        let ports = desired.open_ports.clone();
        let repair_ports = desired.ports_of_extra_agents();
        Firewall { ports, repair_ports, guards_load_balancer: true, ..Firewall::default() }
    }

    /// Leaves the egress rules of an existing network to the user.
    fn needs_egress_rule(&self, observed: &Observed) -> bool {
        let by_default = observed.network.as_ref().map(|network| network.egress_allowed);
        !(self.is_existing
            || by_default.unwrap_or(observed.catalogue.egress_allowed)
            || observed.is_egress_open())
    }

    fn has_own_address(&self) -> bool {
        self.is_existing
    }

    fn list_addresses(&self, network: &Id) -> ListPublicIpAddresses {
        ListPublicIpAddresses::new().associated_network_id(network)
    }

    fn acquire_address(&self, network: &Id) -> AssociateIpAddress {
        AssociateIpAddress::new().network_id(network)
    }

    async fn firewall_rules(&self, client: &Client, network: &Id) -> Result<Vec<ListedRule>, Error> {
        let listed = |rule: resource::FirewallRule| {
            let address = Some(rule.ip_address_id.clone());
            let is_being_removed = convert::is_being_removed(&rule.state);
            ListedRule {
                rule: convert::firewall_rule(rule, address.as_ref()),
                address,
                is_being_removed,
                acl: None,
            }
        };
        let rules = client.list(&ListFirewallRules::new().network_id(network)).await?;
        Ok(rules.into_iter().map(listed).collect())
    }

    async fn egress_rules(
        &self,
        client: &Client,
        network: &Id,
        guests: Ipv4Net,
    ) -> Result<Option<Vec<EgressRule>>, Error> {
        let rules = client.list(&ListEgressFirewallRules::new().network_id(network)).await?;
        Ok(Some(rules.into_iter().filter_map(|rule| convert::egress_rule(rule, guests)).collect()))
    }

    async fn open_ports(&self, engine: &Engine, address: &Id, opening: &OpenPortRange) -> Result<(), Error> {
        let command = CreateFirewallRule::new(address, Protocol::Tcp)
            .start_port(opening.first)
            .end_port(opening.last)
            .cidr_list(opening.sources.iter().map(ToString::to_string));
        engine.run_network_job(&command).await.map(drop)
    }

    async fn close_ports(&self, engine: &Engine, rule: &Id) -> Result<(), Error> {
        engine.run_network_job(&DeleteFirewallRule::new(rule)).await.map(drop)
    }

    /// Reports nothing: every server has firewall rules, and those of the cluster's address are the cluster's.
    async fn check(&self, _: &Client, _: &Spec, _: &mut UserResources) -> Result<(), Error> {
        Ok(())
    }
}
