//! Reads the cluster's state from CloudStack in a fixed number of paged list calls.
//!
//! An existing cluster takes 12 calls in two rounds; the calls of a round run concurrently.
//!
//! - The first round finds the cluster's network, and what new machines would need: templates, key pairs and
//!   service offerings. It also lists the account's load balancer rules, so that their members can be
//!   requested in the second round. One of these rules has the copy of the network's tags.
//! - The second round reads the network: machines, addresses, three kinds of rules, and the members of the
//!   two load balancer rules.
//! - A third round reads the account's limits, only if something is missing. The root disks are listed only if the file
//!   gives them a size, or if a machine was stopped or migrated since the last set-up.
//! - The zone's machines are listed only if the network lacks a node's machine, or if the cluster's tags may be deleted.
//! - Data disks take one more call, and another three if a disk is missing.
//! - Snapshot policies take one more call, and another three if a policy is missing.
//! - A given public address takes up to two more calls while the cluster does not have it.
//! - A tier has no egress rules, and takes up to three more calls: for VPCs, for ACL lists and for the server's version.
//! - Redundant routers take one more call, for the server's version.
//!
//! A cluster that does not exist takes 8 calls, with the limits. No resource is requested on its own.

mod account;
mod adoption;
mod build_disk;
mod catalogue;
mod data_disks;
mod error;
mod given_address;
mod key_pairs;
mod network;
mod offerings;
mod project;
mod removed;
mod replaced_machines;
mod root_disks;
pub(super) mod separated_machines;
mod snapshot_health;
mod snapshots;
mod user_resources;

use cloudstack::{
    Client, Id, ListCommand,
    resource::{self, *},
};
use futures::{future, try_join};
use mesostack_config::{AntiAffinity, MESOS_PORT};

use crate::{
    convert,
    desired::Desired,
    record::{self, templates::is_simulator},
    state::{
        AffinityGroup, Catalogue, LoadBalancerRule, Observed, OpenPortRange, RulesBeingRemoved, identity,
        names::{find_base, find_newest, find_only, resource_ref, unsuitable},
    },
};

pub use self::{
    account::read_allowance,
    adoption::NetworkChoice,
    build_disk::BuildDisk,
    catalogue::{find_zone, zone_in_templates},
    error::Error,
    offerings::{find_offering, fitting_offerings, offering_size},
    project::in_project,
};
pub(super) use self::{catalogue::read_for_validation, replaced_machines::MachineRows};

impl Observed {
    /// Reads the cluster's resources, and the offerings and templates for new ones.
    ///
    /// # Errors
    /// The API keys are rejected, or a list call fails.
    pub async fn read(client: &Client, desired: &Desired) -> Result<Self, Error> {
        let (existing, made_from) =
            try_join!(ClusterResources::read(client, desired), TemplatesAndOfferings::read(client))?;
        Self::read_details(client, desired, existing, &made_from).await
    }

    /// Reads the cluster's resources without the network's rules, in up to 6 calls. That is enough for
    /// showing and for removing a cluster: rules are deleted with their network.
    ///
    /// If the cluster does not exist, `catalogue.problems` says whether the zone does.
    ///
    /// # Errors
    /// The API keys are rejected, or a list call fails.
    pub async fn read_existing(client: &Client, desired: &Desired) -> Result<Self, Error> {
        let ClusterResources { mut observed, mut balancers } =
            ClusterResources::read(client, desired).await?;
        if let Some(id) = observed.network.as_ref().map(|network| network.reference.id.clone()) {
            // In an existing network, the cluster's address is released alone, and others may have rules on it.
            let rules = async {
                if observed.is_in_existing_network() {
                    list_all(client, ListPortForwardingRules::new().network_id(&id)).await
                } else {
                    Ok(Vec::new())
                }
            };
            balancers.retain(|rule| rule.network_id == id && observed.is_in_existing_network());
            let (machines, addresses, mut forwards) = try_join!(
                list_all(client, ListVirtualMachines::new().network_id(&id)),
                list_all(client, observed.network_kind().list_addresses(&id)),
                rules,
            )?;
            observed.affinity_group = find_affinity_group(client, desired, &machines).await?;
            observed.add_addresses(addresses);
            observed.add_machines(machines, &mut forwards);
            observed.separate_load_balancer_rules(&balancers);
            observed.find_moved_machines(client).await?;
        } else {
            // Another network of the account may have named the zone.
            let zones = list_zones_unless(client, observed.catalogue.zone.is_some());
            let (affinity_group, zones) = try_join!(list_affinity_group(client, desired), zones)?;
            observed.affinity_group = affinity_group;
            if observed.catalogue.zone.is_none() {
                observed.catalogue.look_up_zone(&desired.spec.cloud.zone, &zones);
            }
        }
        observed.find_machines_without_record(client, desired).await?;
        observed.read_data_disks(client, desired).await?;
        observed.given_address = given_address::read(client, desired, &mut observed).await?;
        Ok(observed)
    }

    /// Adds the public addresses that the network can use, without those that are the user's.
    fn add_addresses(&mut self, mut addresses: Vec<PublicIpAddress>) {
        if self.network_kind().has_own_address() {
            self.surroundings.lacks_source_nat = !addresses.iter().any(|address| address.is_source_nat);
            let own = self.record().own_address();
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
    fn add_machines(&mut self, mut machines: Vec<VirtualMachine>, forwards: &mut Vec<PortForwardingRule>) {
        if let Some(network) = self.present_network().filter(|_| self.is_in_existing_network()) {
            let id = network.reference.id.clone();
            self.separate_others(&id, &mut machines, forwards);
        }
        let Some(network) = &self.network else { return };
        let protected = machines.iter().filter(|machine| machine.delete_protection);
        self.protected_machines = protected.map(|machine| machine.id.clone()).collect();
        removed::take(&mut machines, forwards, network, &mut self.removed);
        self.is_simulated = machines.iter().any(|machine| is_simulator(&machine.hypervisor));
        self.machines = convert::virtual_machines(machines, network);
    }

    /// Reads everything that the first round did not.
    async fn read_details(
        client: &Client,
        desired: &Desired,
        existing: ClusterResources,
        made_from: &TemplatesAndOfferings,
    ) -> Result<Self, Error> {
        let spec = &desired.spec;
        let ClusterResources { mut observed, balancers } = existing;
        let mut catalogue = Catalogue::default();
        observed.network_kind().check(client, spec, &mut observed.surroundings).await?;
        observed.check_redundant_routers(client).await?;
        match observed.present_network().map(|network| (network.reference.id.clone(), network.zone.clone())) {
            Some((id, zone)) => {
                observed.read_network(client, desired, &id, balancers).await?;
                if adds_resources(&desired.with_existing_agents(&observed), &observed) {
                    let needs_address = observed.public_address().is_none();
                    observed.allowance = account::allowance(client, Some(&zone.id), needs_address).await?;
                }
                catalogue.zone = Some(zone);
            }
            None => {
                // Templates name their zone, so zones need not be listed.
                let zone = zone_in_templates(&spec.cloud.zone, &made_from.templates);
                let zones = list_zones_unless(client, zone.is_some());
                let zone_id = zone.as_ref().map(|zone| &zone.id);
                let mut for_zone = ListNetworkOfferings::new();
                for_zone.zone_id = zone_id.cloned();
                // Without a network there is hardly ever an affinity group. The step that creates the group
                // adopts the cluster's own and refuses another's, which saves a call here.
                let (mut zones, network_offerings, mut allowance) =
                    try_join!(zones, list_all(client, for_zone), account::allowance(client, zone_id, true),)?;
                // A zone with a free address and network offerings has isolated networks. Otherwise the zones
                // are listed to say what is wrong.
                let has_networks = allowance.free_address == Some(true) && !network_offerings.is_empty();
                match zone.filter(|_| has_networks) {
                    Some(zone) => catalogue.zone = Some(zone),
                    None => {
                        if zones.is_empty() {
                            zones = list_all(client, ListZones::new()).await?;
                        }
                        catalogue.look_up_zone(&spec.cloud.zone, &zones);
                    }
                }
                if catalogue.is_zone_unsuitable() {
                    // The zone is reported already; a second message about its addresses would not help.
                    allowance.free_address = None;
                } else {
                    catalogue.look_up_network_offering(&spec.network, &network_offerings);
                    let id = catalogue.network_offering.as_ref().map(|offering| &offering.id);
                    let chosen = network_offerings.iter().find(|offering| Some(&offering.id) == id);
                    observed.surroundings.lacks_tcp_proxy = chosen.is_some_and(|offering| {
                        super::networks::suitable::lacks_tcp_proxy(&offering.service)
                    });
                }
                observed.allowance = allowance;
            }
        }
        let TemplatesAndOfferings { templates, offerings } = made_from;
        catalogue.look_up_node_offerings(spec, offerings);
        catalogue.look_up_chosen_image(desired, &observed, templates);
        // Without machines, the image tells what they would be. Without an image too, any template does.
        if observed.machines.is_empty() {
            let image = catalogue.template.as_ref().map(|image| &image.id);
            let mut candidates =
                templates.iter().filter(|template| image.is_none_or(|id| template.id == *id));
            observed.is_simulated = candidates.any(|template| is_simulator(&template.hypervisor));
        }
        observed.catalogue = catalogue;
        let names = &observed.surroundings.machine_names;
        let has_names_of_nodes = names.iter().any(|name| identity::is_node_name(desired.cluster(), name));
        if observed.network.is_some() || has_names_of_nodes || !observed.networks_of_same_name.is_empty() {
            observed.find_machines_without_record(client, desired).await?;
        }
        observed.read_data_disks_and_offerings(client, desired).await?;
        let images = || {
            observed
                .catalogue
                .template
                .iter()
                .chain(observed.machines.iter().map(|machine| &machine.template))
        };
        observed.snapshots.is_kvm =
            templates.iter().any(|one| one.hypervisor == "KVM" && images().any(|image| image.id == one.id));
        Box::pin(observed.read_for_policies(client, desired)).await?;
        observed.given_address = given_address::read(client, desired, &mut observed).await?;
        Ok(observed)
    }

    /// Reads the network's contents in one round. `balancers` are the account's load balancer rules.
    async fn read_network(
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
        self.add_machines(machines.clone(), &mut forwards);
        self.note_other_default_networks(&machines);
        self.read_root_disks(client, desired, &machines).await?;
        self.find_moved_machines(client).await?;
        self.replaces_adopted_rules =
            self.record().adopted_address().is_some() && desired.changes.replace_rules;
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
        let (going, firewall): (Vec<_>, Vec<_>) =
            firewall.into_iter().partition(|rule| rule.is_being_removed);
        let (going_forwards, forwards): (Vec<_>, Vec<_>) =
            forwards.into_iter().partition(|rule| convert::is_being_removed(&rule.state));
        self.rules_being_removed = RulesBeingRemoved {
            firewall_rules: going.into_iter().map(|rule| rule.for_address(ours.as_ref())).collect(),
            port_forwarding_rules: going_forwards.into_iter().map(convert::port_forwarding_rule).collect(),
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

    /// Chooses the cluster's load balancer rule for Mesos for the copy of the network's tags, if no rule has the copy yet.
    fn choose_rule_for_copy(&mut self, address: Option<&Id>) {
        if self.record_copy.rule.is_none() && self.network.is_some() && !self.keeps_adopted_rules() {
            let mut rules = self.load_balancer_rules.iter();
            let rule = rules.find(|rule| Some(&rule.address) == address && rule.public_port == MESOS_PORT);
            self.record_copy.rule = rule.map(|rule| rule.id.clone());
        }
    }

    /// Notes the nodes whose default route leads into another network. Their answers to the public address take that route.
    fn note_other_default_networks(&mut self, machines: &[VirtualMachine]) {
        let Some(network) = &self.network else { return };
        let own = &network.reference;
        let marked = network.record().marked_host_names();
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
                self.changes_of_others.unresolved.push((what, remedy));
            }
        }
    }
}

/// First round: the resources that show whether the cluster exists. 3 calls, and 2 more for a VPC.
struct ClusterResources {
    /// The cluster with its network and its key pair, and nothing else yet.
    observed: Observed,
    /// Load balancer rules in all networks of the account.
    balancers: Vec<resource::LoadBalancerRule>,
}

impl ClusterResources {
    async fn read(client: &Client, desired: &Desired) -> Result<Self, Error> {
        let (mut networks, key_pairs, balancers, vpcs) = try_join!(
            list_all(client, ListNetworks::new()),
            list_all(client, ListSshKeyPairs::new()),
            list_all(client, ListLoadBalancerRules::new()),
            user_resources::Vpcs::read(client, desired),
        )?;
        let copies = record::add_deleted_tags(&mut networks, &balancers);
        let found = network::find(desired, &networks, vpcs.named(desired))?
            .with_surroundings(desired, &networks, &vpcs);
        let observed = found.with_key_pairs(desired, key_pairs).with_record_copy(copies);
        Ok(Self { observed, balancers })
    }
}

/// First round: what machines are created from. 2 calls.
struct TemplatesAndOfferings {
    templates: Vec<Template>,
    offerings: Vec<ServiceOffering>,
}

impl TemplatesAndOfferings {
    async fn read(client: &Client) -> Result<Self, Error> {
        let (templates, offerings) = try_join!(
            list_all(client, ListTemplates::new(TemplateFilter::Executable)),
            list_all(client, ListServiceOfferings::new()),
        )?;
        Ok(Self { templates, offerings })
    }
}

/// Returns true if a plan would create or replace something, so that the account's limits matter.
pub(super) fn adds_resources(desired: &Desired, observed: &Observed) -> bool {
    observed.public_address().is_none()
        || desired.machines.iter().any(|wanted| {
            observed.machine(&wanted.host_name).is_none_or(|machine| {
                !machine.state.is_usable() || desired.must_replace(wanted, observed, machine)
            })
        })
}

/// Lists all pages.
async fn list_all<C: ListCommand>(client: &Client, command: C) -> Result<Vec<C::Item>, cloudstack::Error> {
    client.list(&command).await
}

/// Lists the zones, unless the cluster's zone is known already.
async fn list_zones_unless(client: &Client, is_known: bool) -> Result<Vec<Zone>, cloudstack::Error> {
    if is_known { Ok(Vec::new()) } else { list_all(client, ListZones::new()).await }
}

/// Returns the masters' affinity group. Its members name it, so it is looked up only if there are none.
async fn find_affinity_group(
    client: &Client,
    desired: &Desired,
    machines: &[VirtualMachine],
) -> Result<Option<AffinityGroup>, cloudstack::Error> {
    match convert::affinity_group_of(machines, desired.cluster()) {
        Some(group) => Ok(Some(group)),
        None => list_affinity_group(client, desired).await,
    }
}

async fn list_affinity_group(
    client: &Client,
    desired: &Desired,
) -> Result<Option<AffinityGroup>, cloudstack::Error> {
    let cluster = desired.cluster();
    let groups =
        list_all(client, ListAffinityGroups::new().keyword(identity::affinity_group(cluster, false))).await?;
    let groups = groups.into_iter().filter(|group| identity::is_affinity_group(cluster, &group.name));
    let groups = groups.map(|group| convert::affinity_group(group, cluster));
    // The group of others matters only if it has the name that the cluster needs.
    let is_needed = |group: &AffinityGroup| {
        group.name == desired.affinity_group && desired.spec.cluster.anti_affinity != AntiAffinity::None
    };
    Ok(groups.filter(|group| group.managed || is_needed(group)).max_by_key(is_needed))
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
