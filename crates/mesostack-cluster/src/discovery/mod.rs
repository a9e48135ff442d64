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
//! - In a shared network, the second round has only the machines and the security groups. A cluster that does not exist lists
//!   the groups too if the account sees a shared network.
//! - An offering with local storage takes one more call, for the zones.
//! - An image with a lease takes one more call, which tells whether the cloud has leases turned on.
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
mod hazards;
mod key_pairs;
mod network;
mod network_contents;
mod offerings;
mod project;
mod removed;
mod replaced_machines;
mod root_disks;
pub(super) mod separated_machines;
mod shared_network;
mod snapshot_health;
pub(crate) mod snapshot_locations;
mod snapshots;
mod user_resources;

use cloudstack::{Client, ListCommand, resource::*};
use futures::try_join;
use mesostack_config::{AntiAffinity, Spec};

use self::shared_network::SharedLists;
use crate::{
    convert,
    desired::Desired,
    record::{self, templates::is_simulator},
    state::{
        AffinityGroup, Catalogue, Observed, Reading, ResourceRef, identity,
        names::{find_base, find_newest, find_only, resource_ref, unsuitable},
    },
};

pub use self::{
    account::read_allowance,
    adoption::{NetworkChoice, discover_for_adoption},
    build_disk::BuildDisk,
    catalogue::{find_zone, zone_in_templates},
    error::Error,
    offerings::{find_offering, fitting_offerings, offering_size},
    project::in_project,
    snapshots::read_snapshot_policies,
};
pub(super) use self::{
    catalogue::{ValidationReading, read_for_validation},
    replaced_machines::MachineRows,
};

/// Reads the cluster's resources, and the offerings and templates for new ones.
///
/// # Errors
/// The API keys are rejected, or a list call fails.
pub async fn discover(client: &Client, desired: &Desired) -> Result<Observed, Error> {
    let (existing, made_from) =
        try_join!(ClusterResources::read(client, desired), TemplatesAndOfferings::read(client))?;
    Observed::read_details(client, desired, existing, &made_from).await
}

/// Reads the cluster's resources without the network's rules. That is enough for
/// showing and for removing a cluster: rules are deleted with their network.
///
/// If the cluster does not exist, `catalogue.problems` says whether the zone does.
///
/// # Errors
/// The API keys are rejected, or a list call fails.
pub async fn discover_existing(client: &Client, desired: &Desired) -> Result<Observed, Error> {
    let ClusterResources { mut observed, mut balancers, shared } =
        ClusterResources::read(client, desired).await?;
    let id = observed.network.as_ref().map(|network| network.reference.id.clone());
    if let Some(id) = id.as_ref().filter(|_| observed.is_in_shared_network()) {
        observed.read_shared_machines(client, desired, id, shared).await?;
    } else if let Some(id) = id {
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
        observed.find_renamed_machines(client, &machines).await?;
        observed.add_machines(machines, &mut forwards);
        observed.separate_load_balancer_rules(&balancers);
        observed.find_moved_machines(client).await?;
    } else {
        // Another network of the account may have named the zone.
        let zones = list_zones_if_unknown(client, observed.catalogue.zone.as_ref());
        let (affinity_group, zones) = try_join!(list_affinity_group(client, desired), zones)?;
        observed.affinity_group = affinity_group;
        if observed.catalogue.zone.is_none() {
            observed.catalogue.look_up_zone(&desired.spec, &zones);
        }
    }
    observed.find_machines_without_record(client, desired).await?;
    observed.read_data_disks(client, desired).await?;
    observed.given_address = given_address::read(client, desired, &mut observed).await?;
    Ok(observed)
}

impl Observed {
    /// Reads everything that the first round did not.
    async fn read_details(
        client: &Client,
        desired: &Desired,
        existing: ClusterResources,
        made_from: &TemplatesAndOfferings,
    ) -> Result<Self, Error> {
        let spec = &desired.spec;
        let ClusterResources { mut observed, balancers, shared } = existing;
        observed.network_kind().check(client, spec, &mut observed.surroundings).await?;
        observed.check_redundant_routers(client).await?;
        let mut catalogue = match observed.present_network() {
            Some(network) => {
                let id = network.reference.id.clone();
                let zone = network.zone.clone();
                if observed.is_in_shared_network() {
                    observed.read_shared_machines(client, desired, &id, shared).await?;
                    observed.read_root_disks(client, desired).await?;
                } else {
                    observed.read_network(client, desired, &id, balancers).await?;
                }
                if adds_resources(&desired.with_existing_agents(&observed), &observed) {
                    let zone_of_new_address = observed.lacks_public_address().then_some(&zone.id);
                    observed.allowance =
                        Reading::Known(account::allowance(client, zone_of_new_address).await?);
                }
                Catalogue { zone: Some(zone), ..Catalogue::default() }
            }
            None => observed.read_for_new_network(client, spec, &made_from.templates).await?,
        };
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
        observed.read_hazards(client, spec, made_from).await?;
        let names = &observed.surroundings.machine_names;
        let has_names_of_nodes = names.iter().any(|name| identity::is_node_name(desired.cluster(), name));
        if observed.network.is_some() || has_names_of_nodes || !observed.networks_of_same_name.is_empty() {
            observed.find_machines_without_record(client, desired).await?;
        }
        observed.read_data_disks_and_offerings(client, desired, templates).await?;
        let has_kvm_machine = templates.iter().any(|template| {
            template.hypervisor == "KVM" && observed.machines.iter().any(|one| one.template.id == template.id)
        });
        observed.snapshots.is_kvm = has_kvm_machine || observed.hypervisor(spec, templates) == Some("KVM");
        Box::pin(observed.read_for_policies(client, desired)).await?;
        observed.given_address = given_address::read(client, desired, &mut observed).await?;
        Ok(observed)
    }

    /// Reads the limits for a cluster without a network. Returns a catalogue with the zone and the network offering.
    async fn read_for_new_network(
        &mut self,
        client: &Client,
        spec: &Spec,
        templates: &[Template],
    ) -> Result<Catalogue, Error> {
        // Templates name their zone, so zones need not be listed.
        let zone = zone_in_templates(&spec.cloud.zone, templates);
        let zones = list_zones_if_unknown(client, zone.as_ref());
        let zone_id = zone.as_ref().map(|zone| &zone.id);
        let mut for_zone = ListNetworkOfferings::new();
        for_zone.zone_id = zone_id.cloned();
        // Without a network there is hardly ever an affinity group. The step that creates the group
        // adopts the cluster's own and refuses another's, which saves a call here.
        let (mut zones, network_offerings, mut allowance) =
            try_join!(zones, list_all(client, for_zone), account::allowance(client, zone_id))?;
        let mut catalogue = Catalogue::default();
        // A zone with a free address and network offerings has isolated networks. Otherwise the zones
        // are listed to say what is wrong.
        let has_networks = allowance.free_address == Some(true) && !network_offerings.is_empty();
        match zone {
            Some(zone) if has_networks => catalogue.zone = Some(zone),
            _ => {
                if zones.is_empty() {
                    zones = list_all(client, ListZones::new()).await?;
                }
                catalogue.look_up_zone(spec, &zones);
            }
        }
        if catalogue.is_zone_unsuitable() {
            // The zone is reported already; a second message about its addresses would not help.
            allowance.free_address = None;
        } else {
            catalogue.look_up_network_offering(&spec.network, &network_offerings);
            let id = catalogue.network_offering.as_ref().map(|offering| &offering.id);
            let chosen = network_offerings.iter().find(|offering| Some(&offering.id) == id);
            self.surroundings.lacks_tcp_proxy =
                chosen.is_some_and(|offering| super::networks::suitable::lacks_tcp_proxy(&offering.service));
        }
        self.allowance = Reading::Known(allowance);
        Ok(catalogue)
    }
}

/// First round: the resources that show whether the cluster exists. 3 calls, and 2 more for a VPC or a shared network.
struct ClusterResources {
    /// The cluster with its network and its key pair, and nothing else yet.
    observed: Observed,
    /// Load balancer rules in all networks of the account.
    balancers: Vec<LoadBalancerRule>,
    shared: SharedLists,
}

impl ClusterResources {
    async fn read(client: &Client, desired: &Desired) -> Result<Self, Error> {
        let (mut networks, key_pairs, balancers, vpcs) = try_join!(
            list_all(client, ListNetworks::new()),
            list_all(client, ListSshKeyPairs::new()),
            list_all(client, ListLoadBalancerRules::new()),
            user_resources::Vpcs::read(client, desired),
        )?;
        let mut copies = record::add_deleted_tags(&mut networks, &balancers);
        let shared = Box::pin(SharedLists::read(client, desired, &networks)).await?;
        copies.extend(shared.add_records(desired.cluster(), &mut networks));
        let observed = network::find(desired, &networks, vpcs.named(desired))?
            .with_surroundings(desired, &networks, &vpcs)
            .with_shared_network(desired, &networks, &shared);
        let observed = observed.with_key_pairs(desired, key_pairs).with_record_copy(copies);
        Ok(Self { observed, balancers, shared })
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
    observed.lacks_public_address()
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
async fn list_zones_if_unknown(
    client: &Client,
    zone: Option<&ResourceRef>,
) -> Result<Vec<Zone>, cloudstack::Error> {
    if zone.is_some() { Ok(Vec::new()) } else { list_all(client, ListZones::new()).await }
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
    let groups = list_all(
        client,
        ListAffinityGroups::new().keyword(identity::affinity_group(cluster, AntiAffinity::Strict)),
    )
    .await?;
    let groups = groups.into_iter().filter(|group| identity::is_affinity_group(cluster, &group.name));
    let groups = groups.map(|group| convert::affinity_group(group, cluster));
    // The group of others matters only if it has the name that the cluster needs.
    let is_needed = |group: &AffinityGroup| {
        group.name == desired.affinity_group && desired.spec.cluster.anti_affinity != AntiAffinity::None
    };
    Ok(groups.filter(|group| group.managed || is_needed(group)).max_by_key(is_needed))
}
