//! Converts virtual machines and their affinity groups.

use cloudstack::{Id, resource};

use crate::{
    record,
    state::{AffinityGroup, MachineState, NameIndex, Network, ResourceRef, Size, VirtualMachine, identity},
};

/// Converts the network's machines. Adopted and renamed machines get the host names of their nodes.
pub(crate) fn virtual_machines(
    machines: Vec<resource::VirtualMachine>,
    network: &Network,
) -> NameIndex<VirtualMachine> {
    let machines = machines.into_iter().map(|machine| virtual_machine(machine, &network.reference.id));
    record::with_node_names(machines.collect(), &network.record)
}

pub(crate) fn virtual_machine(machine: resource::VirtualMachine, network: &Id) -> VirtualMachine {
    let name = record::host_name_of(&machine).to_owned();
    let nic = machine.nic.iter().find(|nic| nic.network_id == *network);
    VirtualMachine {
        address: nic.and_then(|nic| nic.ip_address),
        in_other_networks: machine.nic.iter().any(|nic| nic.network_id != *network),
        state: MachineState::of(machine.state.as_str()),
        name_in_cloud: (machine.name != name).then_some(machine.name),
        reference: ResourceRef { id: machine.id, name },
        offering: ResourceRef { id: machine.service_offering_id, name: machine.service_offering_name },
        template: ResourceRef { id: machine.template_id, name: machine.template_name },
        affinity_groups: machine.affinity_group.into_iter().map(|group| group.name).collect(),
        key_pairs: if machine.key_pairs.is_empty() {
            machine.key_pair.into_iter().collect()
        } else {
            machine.key_pairs.0
        },
        host: machine.host_name.or(machine.host_id.map(|id| id.to_string())),
        size: Size {
            processors: machine.cpu_number.unwrap_or_default(),
            processor_mhz: machine.cpu_speed.unwrap_or_default(),
            memory_mib: machine.memory.unwrap_or_default(),
            ..Size::default()
        },
    }
}

pub(crate) fn affinity_group(group: resource::AffinityGroup, cluster: &str) -> AffinityGroup {
    let described = group.description.as_deref() == Some(&identity::description(cluster));
    let is_anti_affinity = group.type_.ends_with(identity::ANTI_AFFINITY);
    AffinityGroup { managed: is_anti_affinity && described, id: group.id, name: group.name }
}

/// Returns the masters' affinity group as one of its members names it. Only this cluster's runs assign its
/// machines to a group of that name, so the group is the cluster's.
pub(crate) fn affinity_group_of(
    machines: &[resource::VirtualMachine],
    cluster: &str,
) -> Option<AffinityGroup> {
    let mut ours =
        machines.iter().filter(|machine| identity::is_node_name(cluster, record::host_name_of(machine)));
    let group = ours.find_map(|machine| {
        machine.affinity_group.iter().find(|group| identity::is_affinity_group(cluster, &group.name))
    })?;
    Some(AffinityGroup { id: group.id.clone(), name: group.name.clone(), managed: true })
}
