//! The ways in which a node's new machine differs from its present machine. Fields have the names of CloudStack's replies.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::NodeName;
use serde_json::Value;

use super::machine_sizes::size_differences;
use crate::{
    desired::{Desired, WantedMachine},
    discovery::MachineRows,
    plan::{DifferenceKind, MachineDifference, PropertyChange},
    state::{Observed, ResourceRef, VirtualMachine},
};

/// The fields of a service offering that do not affect a machine, or that are compared with the machine itself.
const SKIPPED_OF_OFFERING: &str = "id name displaytext state created domain domainid zone zoneid hasannotations defaultuse \
    iscustomized diskofferingid diskofferingname diskofferingdisplaytext gpucardid vgpuprofileid cpunumber cpuspeed memory \
    rootdisksize offerha gpucardname vgpuprofilename gpucount";
/// The starts of the names of details that choose a machine's hardware. CloudStack writes many other details itself.
const HARDWARE_DETAILS: &str = "UEFI cpu.corespersocket guest.cpu. extraconfig io.policy iothreads nic. video. virtual.tpm. nestedVirtualizationFlag";

/// The host names of the machines that a command creates.
#[derive(Clone, Copy)]
pub(crate) struct NewMachines<'a> {
    pub(crate) of_plan: &'a [String],
    /// The machines that an upgrade replaces after the plan. The upgrade names their image itself.
    pub(crate) later: &'a [String],
}

/// Lists the differences between new machines and the machines that they replace.
pub(crate) fn of_replacements(
    desired: &Desired,
    observed: &Observed,
    new: NewMachines<'_>,
    rows: &MachineRows,
    may_expunge: bool,
) -> Vec<MachineDifference> {
    let desired = &desired.with_existing_agents(observed);
    let Some(image) = &observed.catalogue.template else { return Vec::new() };
    let mut nodes = BTreeMap::<PropertyChange, Vec<NodeName>>::new();
    for wanted in &desired.machines {
        let is_later = new.later.contains(&wanted.host_name);
        if !is_later && !new.of_plan.contains(&wanted.host_name) {
            continue;
        }
        let Some(old) = observed.counted_machine(&wanted.host_name) else { continue };
        let Some(offering) = observed.catalogue.offerings.get(&wanted.offering) else { continue };
        let machine = rows.machines.row(&old.reference.id);
        let is_reinstalled = !may_expunge && desired.expects_reinstall(observed, wanted, old);
        let replacement =
            Replacement { desired, observed, rows, wanted, old, machine, offering, image, is_reinstalled };
        let mut changes = replacement.changes();
        if !is_later && let Some(text) = reference("image", image, &old.template) {
            changes.push(PropertyChange { is_avoided_by_reinstall: false, text });
        }
        for change in changes {
            nodes.entry(change).or_default().push(NodeName::from(&wanted.node));
        }
    }
    nodes
        .into_iter()
        .map(|(change, nodes)| MachineDifference { nodes, kind: DifferenceKind::Property { change } })
        .collect()
}

/// A present machine, with the offering and the image of the new machine.
struct Replacement<'a> {
    desired: &'a Desired,
    observed: &'a Observed,
    rows: &'a MachineRows,
    wanted: &'a WantedMachine,
    old: &'a VirtualMachine,
    /// The row of `old`.
    machine: &'a Value,
    offering: &'a ResourceRef,
    image: &'a ResourceRef,
    is_reinstalled: bool,
}

impl Replacement<'_> {
    fn changes(&self) -> Vec<PropertyChange> {
        let mut changes = Vec::from_iter(self.root_disk());
        for text in self.of_image() {
            changes.push(PropertyChange { is_avoided_by_reinstall: false, text });
        }
        for text in [self.of_offering(), self.settings(), self.attachments()].concat() {
            changes.push(PropertyChange { is_avoided_by_reinstall: self.is_reinstalled, text });
        }
        changes
    }

    fn of_image(&self) -> Vec<String> {
        let new = self.rows.templates.row(&self.image.id);
        let old = self.rows.templates.row(&self.old.template.id);
        let mut differences = Vec::new();
        if !old.is_null() {
            for field in ["arch", "templatetag"] {
                differences.extend(difference(field, &new[field], &old[field]));
            }
        }
        if !self.machine.is_null() {
            for field in ["hypervisor", "passwordenabled"] {
                differences.extend(difference(field, &new[field], &self.machine[field]));
            }
        }
        if let Some(system) = self.machine.get("osdisplayname") {
            differences.extend(difference("OS type", &new["ostypename"], system));
        }
        differences
    }

    fn of_offering(&self) -> Vec<String> {
        let new = self.rows.offerings.row(&self.offering.id);
        let old = self.rows.offerings.row(&self.old.offering.id);
        let mut differences = size_differences(self.wanted, self.old, &self.observed.catalogue);
        let unlisted =
            if old.is_null() { ", whose storage and limits the cloud no longer shows" } else { "" };
        differences.extend(
            reference("service offering", self.offering, &self.old.offering).map(|text| text + unlisted),
        );
        differences.extend(difference("high availability", &new["offerha"], &self.machine["haenable"]));
        for field in ["gpucardname", "vgpuprofilename", "gpucount"] {
            differences.extend(difference(field, &new[field], &self.machine[field]));
        }
        let is_compared =
            |field: &&str| !old.is_null() && !SKIPPED_OF_OFFERING.split(' ').any(|skipped| skipped == *field);
        let compared = fields(new, old).filter(is_compared);
        differences.extend(compared.filter_map(|field| difference(field, &new[field], &old[field])));
        differences
    }

    /// Returns the difference in size. A reinstall keeps a size that is not the template's.
    fn root_disk(&self) -> Option<PropertyChange> {
        let catalogue = &self.observed.catalogue;
        let old = self.volumes("ROOT").next()?["size"].as_u64()?.div_ceil(1 << 30);
        let new = self.wanted.new_root_disk_gib(catalogue).filter(|new| *new != old)?;
        let is_enlarged = catalogue.template_sizes.get(&self.old.template.id).is_some_and(|gib| old > *gib);
        let is_kept = self.is_reinstalled && is_enlarged && old > new && self.wanted.root_disk.is_none();
        Some(PropertyChange {
            is_avoided_by_reinstall: is_kept,
            text: format!("root disk {new}GB instead of {old}GB"),
        })
    }

    /// Compares what a user can change on a machine or its root disk, and what a new machine gets from its image or its offering.
    fn settings(&self) -> Vec<String> {
        let new = &self.rows.templates.row(&self.image.id)["details"];
        let old = &self.machine["details"];
        let details =
            fields(new, old).filter(|name| HARDWARE_DETAILS.split(' ').any(|start| name.starts_with(start)));
        let mut differences =
            details.filter_map(|name| difference(name, &new[name], &old[name])).collect::<Vec<_>>();
        let offering = self.rows.offerings.row(&self.offering.id);
        for field in ["diskofferingname", "miniops", "maxiops"] {
            let own = self.volumes("ROOT").find_map(|root| root.get(field));
            differences.extend(
                own.and_then(|own| difference(&format!("root disk's {field}"), &offering[field], own)),
            );
        }
        differences
    }

    /// Lists what others have given to the present machine.
    fn attachments(&self) -> Vec<String> {
        let Self { desired, observed, wanted, old, machine, .. } = *self;
        let network = observed.network.as_ref().map(|network| network.reference.id.as_str());
        let other_nics = items(&machine["nic"]).filter(|nic| nic["networkid"].as_str() != network);
        let of_nics = |field: &'static str| items(&machine["nic"]).flat_map(move |nic| items(&nic[field]));
        let own_disk =
            observed.data_disks.by_agent.get(&wanted.host_name).map(|disk| disk.reference.id.as_str());
        let other_disks = self.volumes("DATADISK").filter(|disk| disk["id"].as_str() != own_disk);
        let own_group = desired.is_in_affinity_group(&wanted.node).then_some(&desired.affinity_group);
        let has_key_pair = desired.spec.access.used_key_pair().and_then(|name| old.uses_key_pair(name));
        let forwards = observed.port_forwarding_rules.iter().filter(|rule| rule.machine == old.reference.id);
        let ports =
            forwards.map(|rule| rule.public_ports.0).filter(|port| Some(*port) != wanted.node.ssh_port);
        let lost: [(&str, Vec<String>); 13] = [
            ("interface in the network", texts(other_nics, "networkname")),
            ("secondary address", texts(of_nics("secondaryip"), "ipaddress")),
            ("DHCP option", texts(of_nics("extradhcpoption"), "code")),
            ("static NAT from", texts([machine], "publicip")),
            ("port forwarding rule for the port", ports.map(|port| port.to_string()).collect()),
            ("volume", texts(other_disks, "name")),
            ("ISO", texts([machine], "isoname")),
            ("backup offering", texts([machine], "backupofferingname")),
            ("registered user-data", texts([machine], "userdataname")),
            ("instance group", texts([machine], "group")),
            ("tag", texts(items(&machine["tags"]), "key")),
            (
                "affinity group",
                old.affinity_groups.iter().filter(|name| Some(*name) != own_group).cloned().collect(),
            ),
            ("key pair", if has_key_pair == Some(false) { old.key_pairs.clone() } else { Vec::new() }),
        ];
        let lost = lost.into_iter().filter(|(_, names)| !names.is_empty());
        let lost = lost.map(|(kind, names)| format!("without the {kind} {}", names.join(", ")));
        let address = old.address.filter(|address| *address != wanted.node.address);
        lost.chain(address.map(|old| format!("address {} instead of {old}", wanted.node.address))).collect()
    }

    fn volumes(&self, kind: &'static str) -> impl Iterator<Item = &Value> {
        self.rows.volumes.all(&self.old.reference.id).iter().filter(move |volume| volume["type"] == kind)
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Lists the fields that at least one of two objects has.
fn fields<'a>(object: &'a Value, other: &'a Value) -> impl Iterator<Item = &'a str> {
    let all = [object, other].into_iter().filter_map(Value::as_object).flatten();
    all.map(|(name, _)| name.as_str()).collect::<BTreeSet<_>>().into_iter()
}

/// Returns a value as text, unless it means the same as a missing field.
fn text(value: &Value) -> Option<String> {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    (!["", "null", "false", "0", "{}"].contains(&text.as_str())).then_some(text)
}

fn texts<'a>(rows: impl IntoIterator<Item = &'a Value>, field: &str) -> Vec<String> {
    rows.into_iter().filter_map(|row| text(&row[field])).collect()
}

fn difference(name: &str, new: &Value, old: &Value) -> Option<String> {
    let missing = if new.is_boolean() || old.is_boolean() { "false" } else { "none" };
    let new = text(new).unwrap_or_else(|| missing.to_owned());
    let old = text(old).unwrap_or_else(|| missing.to_owned());
    (new != old).then(|| format!("{name} {new} instead of {old}"))
}

fn reference(kind: &str, new: &ResourceRef, old: &ResourceRef) -> Option<String> {
    (new.id != old.id)
        .then(|| format!("{kind} {} ({}) instead of {} ({})", new.name, new.id, old.name, old.id))
}
