//! Finds machines of the cluster that its network or its record no longer leads to. A plan would create such a node a second time,
//! and a destruction would leave its machine running.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use cloudstack::{
    Client, Error, Id,
    resource::{GetVirtualMachineUserData, ListVirtualMachines, VirtualMachine},
};
use mesostack_node as node;
use secrecy::ExposeSecret as _;
use zeroize::Zeroizing;

use crate::{
    desired::Desired,
    record,
    state::{GroupUse, MachineState, Observed, Obstacle, identity, join_first_few},
};

/// The most machines with the names of nodes whose user-data is read.
const MAX_EXAMINED: usize = 3;
/// The advice for a cluster whose record is gone without a copy.
const NO_COPY_HELP: &str = "the nodes keep running, but mesostack has no copy of the tags. Write the tags back in CloudStack: a \
    saved plan lists them, and so does the output of the tool that deleted them. To give the cluster up";

impl Observed {
    /// Finds the machines whose name or display name somebody has edited before their set-up, by the host key in their user-data.
    /// Makes a call only if a node without a set-up lacks its machine, and another machine has one of its two names.
    pub(super) async fn find_renamed_machines(
        &mut self,
        client: &Client,
        machines: &[VirtualMachine],
    ) -> Result<(), Error> {
        let Some(network) = &mut self.network else { return Ok(()) };
        let marked = network.record.marked_host_names();
        let machines =
            Vec::from_iter(machines.iter().filter(|machine| exists(machine) && !record::is_retired(machine)));
        let mut present = BTreeSet::from_iter(machines.iter().map(|machine| {
            marked.get(machine.id.as_str()).copied().unwrap_or_else(|| record::host_name_of(machine))
        }));
        present.extend(marked.values().copied());
        let mut renamed = Vec::new();
        for machine in machines.iter().filter(|machine| !marked.contains_key(machine.id.as_str())) {
            for host_name in record::other_host_names(machine) {
                // A user's copy of a machine has the same user-data.
                if let Some(key) = &network.record.node(host_name).host_key
                    && !present.contains(host_name)
                    && read_user_data(client, &machine.id).await?.contains(key)
                {
                    present.insert(host_name);
                    renamed.push((machine.id.to_string(), host_name.to_owned()));
                }
            }
        }
        network.record.renamed_machines.extend(renamed);
        Ok(())
    }

    /// Reports the machines that were set up as nodes, and are now in other networks only. Makes a call only if the network lacks
    /// such a machine.
    pub(super) async fn find_moved_machines(&mut self, client: &Client) -> Result<(), Error> {
        let Some(network) = &self.network else { return Ok(()) };
        let mut missing = network.record.marked_host_names();
        for machine in self.machines.iter().chain(self.removed.retired.values()) {
            missing.remove(machine.reference.id.as_str());
        }
        if missing.is_empty() {
            return Ok(());
        }
        for machine in client.list(&ListVirtualMachines::new().zone_id(&network.zone.id)).await? {
            let is_elsewhere = machine.nic.iter().all(|nic| nic.network_id != network.reference.id);
            if is_elsewhere
                && exists(&machine)
                && let Some(node) = missing.get(machine.id.as_str())
            {
                let network = &network.reference.name;
                let obstacle = SeparationObstacle::MachineMoved { machine: &machine.name, node, network };
                self.changes_of_others.separated_machines.push(obstacle.into());
            }
        }
        Ok(())
    }

    /// Reports the machines that mesostack has created for the cluster, if neither a network nor a copy has the cluster's tags.
    /// Makes calls only then.
    pub(super) async fn find_machines_without_record(
        &mut self,
        client: &Client,
        desired: &Desired,
    ) -> Result<(), Error> {
        let cluster = desired.cluster();
        let is_node = |name: &str| identity::is_node_name(cluster, name);
        if let Some(network) = &self.network {
            // Its display text says that the network is the cluster's, so `destroy` needs no tags.
            let has_nodes = self.machines.iter().any(|machine| is_node(&machine.reference.name));
            if has_nodes && network.record.own_keys().next().is_none() {
                let network = &network.reference.name;
                let has_only_nodes = self.machines.iter().all(|machine| is_node(&machine.reference.name));
                let obstacle = if has_only_nodes && self.protected_machines.is_empty() {
                    SeparationObstacle::TagsDeleted { network }
                } else {
                    SeparationObstacle::TagsDeletedAndDestructionBlocked { network }
                };
                self.changes_of_others.lost_record = Some(obstacle.into());
            }
            return Ok(());
        }
        let untagged = &self.changes_of_others.untagged_networks;
        if untagged.is_empty() {
            return Ok(());
        }
        let Some(zone) = &self.catalogue.zone else { return Ok(()) };
        let mut machines = client.list(&ListVirtualMachines::new().zone_id(&zone.id)).await?;
        machines.retain(|machine| {
            exists(machine) && machine.nic.iter().any(|nic| untagged.contains(&nic.network_id))
        });
        let in_named_network = |machine: &&VirtualMachine| {
            machine.nic.iter().any(|nic| self.networks_of_same_name.contains(&nic.network_id))
        };
        let names = machines.iter().filter(in_named_network).map(|machine| machine.name.clone());
        self.changes_of_others.machines_in_named_network = names.collect();
        machines.retain(|machine| is_node(record::host_name_of(machine)));
        for machine in machines.iter().take(MAX_EXAMINED) {
            if node::is_user_data_of_node(&read_user_data(client, &machine.id).await?) {
                let names = machines.iter().map(|machine| &machine.name).collect();
                let network = machine.nic.first().map(|nic| nic.network_name.as_str()).unwrap_or_default();
                let obstacle = if machine.nic.iter().any(|nic| nic.type_.eq_ignore_ascii_case("Shared")) {
                    let groups = format!("{}{cluster}-", GroupUse::PREFIX);
                    SeparationObstacle::MachinesWithoutGroups { groups, machines: names }
                } else {
                    SeparationObstacle::MachinesWithoutRecord { network, machines: names }
                };
                self.changes_of_others.separated_machines.push(obstacle.into());
                break;
            }
        }
        Ok(())
    }
}

fn exists(machine: &VirtualMachine) -> bool {
    MachineState::of(machine.state.as_str()).is_usable()
}

/// Reads the user-data of a machine. The text can have a private host key, and is empty for a machine without user-data.
pub(crate) async fn read_user_data(client: &Client, id: &Id) -> Result<Zeroizing<String>, Error> {
    let user_data = client.call(&GetVirtualMachineUserData::new(id)).await?.user_data;
    let bytes = user_data.and_then(|data| BASE64_STANDARD.decode(data.0.expose_secret()).ok());
    Ok(Zeroizing::new(String::from_utf8_lossy(&Zeroizing::new(bytes.unwrap_or_default())).into_owned()))
}

/// A change by others after which the cluster's record no longer leads to its machines.
#[derive(Debug, thiserror::Error)]
enum SeparationObstacle<'a> {
    #[error("somebody has removed the virtual machine {machine} of node {node} from network {network}")]
    MachineMoved { machine: &'a str, node: &'a str, network: &'a str },
    #[error("somebody has deleted the cluster's tags from network {network}")]
    TagsDeleted { network: &'a str },
    #[error("somebody has deleted the cluster's tags from network {network}")]
    TagsDeletedAndDestructionBlocked { network: &'a str },
    #[error(
        "somebody has deleted the cluster's tags from network {network}, and the cluster's virtual \
         machines still exist: {}",
        join_first_few(.machines)
    )]
    MachinesWithoutRecord { network: &'a str, machines: Vec<&'a String> },
    #[error(
        "somebody has deleted the security groups {groups}…-record and {groups}…-copy, or the cluster's tags on them, and the \
         cluster's virtual machines still exist: {}",
        join_first_few(.machines)
    )]
    MachinesWithoutGroups { groups: String, machines: Vec<&'a String> },
}

impl SeparationObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::MachineMoved { .. } => "cluster",
            Self::TagsDeleted { .. }
            | Self::TagsDeletedAndDestructionBlocked { .. }
            | Self::MachinesWithoutRecord { .. }
            | Self::MachinesWithoutGroups { .. } => "network.name",
        }
    }

    fn help(&self) -> String {
        match self {
            Self::MachineMoved { .. } => {
                "add the machine to that network again in CloudStack, with its earlier address and as \
                 its default network. If you want a new machine for the node instead, destroy the \
                 present machine there"
                    .to_owned()
            }
            Self::TagsDeleted { .. } => format!("{NO_COPY_HELP}, run `mesostack destroy`"),
            Self::TagsDeletedAndDestructionBlocked { .. } => format!(
                "{NO_COPY_HELP}, first move other machines out of the network and turn off each delete \
                 protection"
            ),
            Self::MachinesWithoutRecord { .. } => {
                format!("{NO_COPY_HELP}, destroy its machines and release its public address in CloudStack")
            }
            Self::MachinesWithoutGroups { .. } => {
                "the nodes keep running, but mesostack has no copy of the tags, and can no longer change the cluster. To give it up, \
                 destroy these machines in CloudStack, and run `mesostack destroy`. `mesostack restore` then creates it from a backup"
                    .to_owned()
            }
        }
    }
}

impl From<SeparationObstacle<'_>> for Obstacle {
    fn from(obstacle: SeparationObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}
