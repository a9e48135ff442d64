//! Reads the machines, the public addresses and the rules of the cluster's network.

use cloudstack::{
    Client, Id,
    resource::{self, *},
};
use futures::{future, try_join};
use mesostack_config::MESOS_PORT;

use super::{Error, find_affinity_group, list_all, removed};
use crate::{
    convert,
    desired::Desired,
    record::templates::is_simulator,
    state::{
        LoadBalancerRule, MachineLease, MachineTimes, Observed, OpenPortRange, RulesBeingRemoved,
        UnresolvedChange,
    },
};

impl Observed {
    /// Reads the network's contents in one round. `balancers` are the account's load balancer rules.
    pub(super) async fn read_network(
        &mut self,
        client: &Client,
        desired: &Desired,
        id: &Id,
        balancers: Vec<resource::LoadBalancerRule>,
    ) -> Result<(), Error> {
        let listed = balancers.into_iter().filter(|rule| rule.network_id == *id).collect::<Vec<_>>();
        let balancers = future::try_join_all(
            listed.iter().cloned().map(|rule| load_balancer_rule(client, desired, rule)),
        );
        let forwards = desired.machines.iter().filter(|machine| machine.node.ssh_port.is_some()).count();
        let on_network = ListVirtualMachines::new().network_id(id);
        let forwarded = ListPortForwardingRules::new().network_id(id);
        let kind = self.network_kind();
        let (machines, addresses, mut firewall, egress, mut forwards, balancers) = try_join!(
            client.list_with_size_hint(&on_network, desired.machines.len()),
            list_all(client, kind.list_addresses(id)),
            kind.firewall_rules(client, id),
            kind.egress_rules(client, id, desired.range()),
            client.list_with_size_hint(&forwarded, forwards),
            balancers,
        )?;
        self.affinity_group = find_affinity_group(client, desired, &machines).await?;
        self.add_addresses(addresses);
        self.find_renamed_machines(client, &machines).await?;
        self.add_machines(machines.clone(), &mut forwards);
        self.note_other_default_networks(&machines);
        self.read_root_disks(client, desired).await?;
        self.find_moved_machines(client).await?;
        self.replaces_adopted_rules =
            self.record().adopted_address.is_some() && desired.changes.replace_rules;
        let ours = self.public_address().map(|address| address.id.clone());
        self.load_balancer_rules = balancers.into_iter().flatten().collect();
        let has_egress_rules = egress.is_some();
        self.egress_rules = egress.unwrap_or_default();
        if self.is_in_existing_network() {
            firewall.retain(|rule| rule.is_for(ours.as_ref()));
            self.separate_load_balancer_rules(&listed);
            if has_egress_rules {
                self.separate_egress_rules();
            }
        }
        self.choose_rule_for_copy(ours.as_ref());
        self.changes_of_others.acl_rules = firewall.iter().filter_map(|rule| rule.acl.clone()).collect();
        let (closing, firewall): (Vec<_>, Vec<_>) =
            firewall.into_iter().partition(|rule| rule.is_being_removed);
        let (removed_forwards, forwards): (Vec<_>, Vec<_>) =
            forwards.into_iter().partition(|rule| convert::is_being_removed(&rule.state));
        self.rules_being_removed = RulesBeingRemoved {
            firewall_rules: closing.into_iter().map(|rule| rule.for_address(ours.as_ref())).collect(),
            port_forwarding_rules: removed_forwards.into_iter().map(convert::port_forwarding_rule).collect(),
        };
        self.firewall_rules = firewall.into_iter().map(|rule| rule.for_address(ours.as_ref())).collect();
        // A firewall rule that opens only ports of the user's rules is the user's too.
        let is_taken = |open: &OpenPortRange| {
            self.surroundings.taken_ports.range(open.first..=open.last).next().is_some()
                && !desired.open_ports.iter().any(|wanted| wanted.overlaps(open))
        };
        self.firewall_rules.retain(|rule| !rule.open_ports.as_ref().is_some_and(is_taken));
        self.port_forwarding_rules = forwards.into_iter().map(convert::port_forwarding_rule).collect();
        Ok(())
    }

    /// Adds the public addresses that the network can use, without those that are the user's.
    pub(super) fn add_addresses(&mut self, mut addresses: Vec<PublicIpAddress>) {
        if self.network_kind().has_own_address() {
            self.surroundings.lacks_source_nat = !addresses.iter().any(|address| address.is_source_nat);
            let own = self.record().own_address;
            let network = self.network.as_ref().map(|network| &network.reference.id);
            let is_of_own_tier = |address: &PublicIpAddress| {
                !self.is_in_existing_network()
                    && network.is_some()
                    && address.associated_network_id.as_ref() == network
            };
            // A run can be killed after it has recorded an address, and somebody else can acquire that address afterwards.
            let is_own = |address: &PublicIpAddress| {
                let serves_others =
                    address.associated_network_id.as_ref().is_some_and(|other| Some(other) != network);
                own.is_some() && address.ip_address == own && !address.is_static_nat && !serves_others
            };
            addresses.retain(|address| is_own(address) || !address.is_source_nat && is_of_own_tier(address));
        }
        self.public_addresses = addresses.into_iter().filter_map(convert::address).collect();
    }

    /// Adds the machines of the network. Takes the rules of retired machines, and those that are the user's, out of `forwards`.
    pub(super) fn add_machines(
        &mut self,
        mut machines: Vec<VirtualMachine>,
        forwards: &mut Vec<PortForwardingRule>,
    ) {
        if let Some(network) = self.present_network()
            && self.is_in_existing_network()
        {
            let id = network.reference.id.clone();
            self.separate_others(&id, &mut machines, forwards);
        }
        let Some(network) = &self.network else { return };
        let protected = machines.iter().filter(|machine| machine.delete_protection);
        self.protected_machines = protected.map(|machine| machine.id.clone()).collect();
        removed::take(&mut machines, forwards, network, &mut self.removed);
        let leases = machines.iter().filter_map(|machine| {
            let lease =
                MachineLease { end: machine.lease_expiry_date?, action: machine.lease_expiry_action.clone() };
            Some((machine.id.clone(), lease))
        });
        self.machine_leases = leases.collect();
        let times = machines.iter().filter_map(|machine| {
            let times = MachineTimes { created: machine.created?, updated: machine.last_updated? };
            Some((machine.id.clone(), times))
        });
        self.machine_times = times.collect();
        self.is_simulated = machines.iter().any(|machine| is_simulator(&machine.hypervisor));
        self.machines = convert::virtual_machines(machines, network);
    }

    /// Chooses the cluster's load balancer rule for Mesos for the copy of the network's tags, if no rule has the copy yet.
    fn choose_rule_for_copy(&mut self, address: Option<&Id>) {
        if self.record_copy.rule.is_none() && self.network.is_some() && !self.keeps_adopted_rules() {
            let mut rules = self.load_balancer_rules.iter();
            let rule = rules.find(|rule| Some(&rule.address) == address && rule.public_port == MESOS_PORT);
            self.record_copy.rule = rule.map(|rule| rule.id.clone());
        }
    }

    /// Notes the nodes whose default route leads into another network. Their answers to the public address take that route.
    pub(super) fn note_other_default_networks(&mut self, machines: &[VirtualMachine]) {
        let Some(network) = &self.network else { return };
        let own = &network.reference;
        let marked = network.record.marked_host_names();
        for machine in machines.iter().filter(|machine| marked.contains_key(machine.id.as_str())) {
            if let Some(other) = machine.nic.iter().find(|nic| nic.is_default && nic.network_id != own.id) {
                let what = format!(
                    "virtual machine {}: its default network is {}",
                    machine.name, other.network_name
                );
                let remedy = format!(
                    "the node cannot be reached from outside; make {} its default network again in CloudStack",
                    own.name
                );
                self.changes_of_others.unresolved.push(UnresolvedChange { what, remedy });
            }
        }
    }
}

/// Returns a load balancer rule that is not being removed. Its members are requested only for ports that the
/// cluster uses.
async fn load_balancer_rule(
    client: &Client,
    desired: &Desired,
    rule: resource::LoadBalancerRule,
) -> Result<Option<LoadBalancerRule>, cloudstack::Error> {
    if convert::is_being_removed(&rule.state) {
        return Ok(None);
    }
    let ours = desired.load_balancer_rules.iter().any(|wanted| wanted.public_port == rule.public_port);
    // The state "Add" means that no machine was ever assigned.
    let members = match rule.state {
        RuleState::Add => Vec::new(),
        _ if !ours => Vec::new(),
        _ => list_all(client, ListLoadBalancerRuleInstances::new(&rule.id)).await?,
    };
    Ok(Some(convert::load_balancer_rule(rule, members)))
}
