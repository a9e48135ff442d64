//! Reads a cluster in a shared network: its security groups, which have its record and its rules, and its machines.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::{
    Client, Id,
    resource::{ListSecurityGroups, ListVirtualMachines, Network, SecurityGroup, VirtualMachine},
};
use futures::try_join;

use super::{Error, find_affinity_group, list_all, resource_ref};
use crate::{
    convert,
    desired::Desired,
    networks::shared::{has_security_groups, is_rule_for_members, lets_neighbours_pose_as_nodes},
    record::{self, Record},
    state::{GroupUse, Observed, RecordCopy, SharedNetwork, UnresolvedChange},
};

/// The second round for a cluster that may be in a shared network.
#[derive(Debug, Default)]
pub(super) struct SharedLists {
    /// The security groups of all clusters whose names begin like this cluster's.
    groups: Vec<SecurityGroup>,
    /// The shared network that the file names, with the account's machines in it.
    named: Option<(Id, Vec<VirtualMachine>)>,
}

impl SharedLists {
    /// Makes up to 2 calls. Makes none if no shared network can have this cluster, or a cluster of the same name in another zone.
    pub(super) async fn read(
        client: &Client,
        desired: &Desired,
        networks: &[Network],
    ) -> Result<Self, Error> {
        let spec = &desired.spec;
        let mut in_zone = networks.iter().filter(|network| convert::is_in_zone(network, &spec.cloud.zone));
        let has_cluster =
            |network: &Network| Record::of_network(network).cluster.as_deref() == Some(desired.cluster());
        let is_in_other_kind = in_zone.clone().any(has_cluster);
        let can_have_cluster = |network: &Network| {
            convert::is_shared(network)
                && !(is_in_other_kind && convert::is_in_zone(network, &spec.cloud.zone))
        };
        if !networks.iter().any(can_have_cluster) {
            return Ok(Self::default());
        }
        let is_named = |network: &&Network| {
            convert::is_shared(network)
                && resource_ref(&network.id, &network.name).matches(&spec.network.name)
        };
        let named = in_zone.find(is_named).filter(|_| spec.network.existing && !is_in_other_kind);
        let groups = async {
            let keyword = format!("{}{}-", GroupUse::PREFIX, desired.cluster());
            match list_all(client, ListSecurityGroups::new().keyword(keyword)).await {
                // A role without the command has no cluster in a shared network.
                Err(error) if error.is_forbidden() && named.is_none() => Ok(Vec::new()),
                listed => listed,
            }
        };
        let machines = async {
            let Some(network) = named else { return Ok(None) };
            let machines = machines_in(client, desired, &network.id).await?;
            Ok(Some((network.id.clone(), machines)))
        };
        let (groups, named) = try_join!(groups, machines)?;
        Ok(Self { groups, named })
    }

    /// Gives each shared network the cluster's tags for that network. Returns the copies by the ids of the networks.
    pub(super) fn add_records(&self, cluster: &str, networks: &mut [Network]) -> BTreeMap<Id, RecordCopy> {
        let shared = networks.iter_mut().filter(|network| convert::is_shared(network));
        shared
            .map(|network| {
                (network.id.clone(), record::take_record_of_groups(network, cluster, &self.groups))
            })
            .collect()
    }
}

async fn machines_in(
    client: &Client,
    desired: &Desired,
    network: &Id,
) -> Result<Vec<VirtualMachine>, cloudstack::Error> {
    client.list_with_size_hint(&ListVirtualMachines::new().network_id(network), desired.machines.len()).await
}

impl Observed {
    /// Adds the cluster's security groups and their rules, if its network is a shared one. An interrupted run can have left groups
    /// without tags, so the groups also count for a network that the cluster is not in.
    pub(super) fn with_shared_network(
        mut self,
        desired: &Desired,
        networks: &[Network],
        lists: &SharedLists,
    ) -> Self {
        let present = self.present_network().map(|network| &network.reference.id);
        let id = present.or(lists.named.as_ref().map(|(id, _)| id));
        let listed = networks.iter().find(|network| Some(&network.id) == id && convert::is_shared(network));
        let Some((listed, range)) = listed.and_then(|listed| Some((listed, listed.cidr.parse().ok()?)))
        else {
            return self;
        };
        let group = |of: GroupUse| of.find(&lists.groups, desired.cluster(), &listed.id);
        let mut admits_members = false;
        if let Some(group) = group(GroupUse::Nodes) {
            let (for_members, others): (Vec<_>, Vec<_>) =
                group.ingress_rules.iter().partition(|rule| is_rule_for_members(rule, group));
            admits_members = !for_members.is_empty();
            self.firewall_rules = others.into_iter().map(convert::group_rule).collect();
            if !group.egress_rules.is_empty() {
                self.changes_of_others.unresolved.push(UnresolvedChange {
                    what: format!("security group {}: egress rules", group.name),
                    remedy: "with an egress rule, a group blocks all other outgoing traffic, also between the nodes. Delete these \
                             rules in CloudStack"
                        .to_owned(),
                });
            }
        }
        // The nodes send the PROXY header themselves.
        self.surroundings.lacks_tcp_proxy = false;
        self.shared_network = Some(SharedNetwork {
            id: listed.id.clone(),
            name: listed.name.clone(),
            lets_neighbours_pose_as_nodes: lets_neighbours_pose_as_nodes(listed),
            is_full: listed.can_use_for_deploy == Some(false),
            range,
            has_security_groups: has_security_groups(listed),
            groups: GroupUse::ALL.into_iter().filter_map(|of| Some((of, group(of)?.id.clone()))).collect(),
            admits_members,
            machine_addresses: BTreeMap::new(),
            machines_in_other_groups: Vec::new(),
        });
        self
    }

    /// Adds the machines of a shared network and the masters' affinity group. Returns the machines as the cloud has listed them.
    pub(super) async fn read_shared_machines(
        &mut self,
        client: &Client,
        desired: &Desired,
        network: &Id,
        lists: SharedLists,
    ) -> Result<(), Error> {
        let machines = match lists.named {
            Some((named, machines)) if named == *network => machines,
            _ => machines_in(client, desired, network).await?,
        };
        self.affinity_group = find_affinity_group(client, desired, &machines).await?;
        self.find_renamed_machines(client, &machines).await?;
        self.add_machines(machines.clone(), &mut Vec::new());
        self.separate_machine_addresses();
        self.note_other_groups(&machines);
        self.note_other_default_networks(&machines);
        Ok(self.find_moved_machines(client).await?)
    }

    /// Gives each machine its node's address, which is recorded with WireGuard's keys, and keeps the machine's own address apart.
    fn separate_machine_addresses(&mut self) {
        let (Some(shared), Some(network)) = (&mut self.shared_network, &self.network) else { return };
        for machine in self.machines.iter_mut() {
            shared
                .machine_addresses
                .extend(machine.address.map(|address| (machine.reference.id.clone(), address)));
            machine.address =
                network.record.node(&machine.reference.name).public_keys().first().map(|key| key.address);
        }
    }

    /// Notes the nodes whose machines somebody has given other security groups.
    fn note_other_groups(&mut self, listed: &[VirtualMachine]) {
        let Some(shared) = self.shared_network.as_mut().filter(|shared| shared.has_security_groups) else {
            return;
        };
        let own = shared.groups.get(&GroupUse::Nodes);
        let usable = self.machines.iter().filter(|machine| machine.state.is_usable());
        let nodes = usable.map(|machine| &machine.reference.id).collect::<BTreeSet<_>>();
        for machine in listed.iter().filter(|machine| nodes.contains(&machine.id)) {
            if machine.security_groups.iter().map(|group| &group.id).ne(own) || own.is_none() {
                let names =
                    machine.security_groups.iter().map(|group| group.name.as_str()).collect::<Vec<_>>();
                self.changes_of_others.unresolved.push(UnresolvedChange {
                    what: format!("virtual machine {}: security groups [{}]", machine.name, names.join(", ")),
                    remedy: "a node needs exactly the cluster's group, whose name ends with -nodes. Stop the machine in CloudStack, \
                             give it that group, and apply again"
                        .to_owned(),
                });
                shared.machines_in_other_groups.push(machine.name.clone());
            }
        }
    }
}
