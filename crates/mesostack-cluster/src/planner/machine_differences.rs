//! The ways in which a node's new machine differs from its present machine. Fields have the names of CloudStack's replies.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::machine_sizes::size_differences;
use crate::{
    desired::{Desired, WantedMachine},
    discovery::MachineRows,
    plan::NEW_MACHINE,
    state::{Observed, ResourceRef, VirtualMachine, join_first_few},
};

/// The fields of a service offering that do not affect a machine, or that are compared with the machine itself.
const SKIPPED_OF_OFFERING: &str = "id name displaytext state created domain domainid zone zoneid hasannotations defaultuse \
    iscustomized diskofferingid diskofferingname diskofferingdisplaytext gpucardid vgpuprofileid cpunumber cpuspeed memory \
    rootdisksize offerha gpucardname vgpuprofilename gpucount";
/// The starts of the names of details that choose a machine's hardware. CloudStack writes many other details itself.
const HARDWARE_DETAILS: &str = "UEFI cpu.corespersocket guest.cpu. extraconfig io.policy iothreads nic. video. virtual.tpm. nestedVirtualizationFlag";

/// Returns a remark for each difference, with the nodes that have it. An upgrade names the image of the machines `later` itself.
pub(crate) fn remarks(
    (desired, observed): (&Desired, &Observed),
    (created, later): (&[String], &[String]),
    rows: &MachineRows,
    may_expunge: bool,
) -> Vec<String> {
    let desired = &desired.with_existing_agents(observed);
    let mut nodes = BTreeMap::<(bool, String), Vec<String>>::new();
    let is_replaced = |name: &String| created.contains(name) || later.contains(name);
    for wanted in desired.machines.iter().filter(|wanted| is_replaced(&wanted.host_name)) {
        let catalogue = &observed.catalogue;
        let made_from = catalogue.offerings.get(&wanted.offering).zip(catalogue.template.as_ref());
        let Some((old, (offering, image))) = observed.counted_machine(&wanted.host_name).zip(made_from)
        else {
            continue;
        };
        let machine = rows.machines.row(&old.reference.id);
        let replacement = Replacement { desired, observed, rows, wanted, old, machine, offering, image };
        let is_reinstalled = !may_expunge && desired.expects_reinstall(observed, wanted, old);
        let other_image =
            reference("image", image, &old.template).filter(|_| !later.contains(&wanted.host_name));
        let of_image = other_image.into_iter().chain(replacement.of_image()).map(|text| (false, text));
        let others = [replacement.of_offering(), replacement.settings(), replacement.attachments()].concat();
        let others = others.into_iter().map(|text| (is_reinstalled, text));
        for difference in of_image.chain(replacement.root_disk(is_reinstalled)).chain(others) {
            nodes.entry(difference).or_default().push(wanted.node.name());
        }
    }
    let remarks = nodes.into_iter().map(|((is_kept_by_reinstall, text), nodes)| {
        let condition = if is_kept_by_reinstall {
            ", if CloudStack refuses to reinstall the present machine"
        } else {
            ""
        };
        format!("{NEW_MACHINE} {}: {text}{condition}", join_first_few(&nodes))
    });
    remarks.collect()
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
}

impl Replacement<'_> {
    fn of_image(&self) -> Vec<String> {
        let [new, old] = [self.image, &self.old.template].map(|image| self.rows.templates.row(&image.id));
        let of_template = ["arch", "templatetag"].map(|field| (field, old));
        let of_machine = ["hypervisor", "passwordenabled"].map(|field| (field, self.machine));
        let known = of_template.into_iter().chain(of_machine).filter(|(_, old)| !old.is_null());
        let fields = known.filter_map(|(field, old)| difference(field, &new[field], &old[field]));
        let system =
            self.machine.get("osdisplayname").and_then(|old| difference("OS type", &new["ostypename"], old));
        fields.chain(system).collect()
    }

    fn of_offering(&self) -> Vec<String> {
        let [new, old] = [self.offering, &self.old.offering].map(|one| self.rows.offerings.row(&one.id));
        let mut found = size_differences(self.wanted, self.old, &self.observed.catalogue);
        let unlisted =
            if old.is_null() { ", whose storage and limits the cloud no longer shows" } else { "" };
        found.extend(
            reference("service offering", self.offering, &self.old.offering).map(|text| text + unlisted),
        );
        found.extend(difference("high availability", &new["offerha"], &self.machine["haenable"]));
        for field in ["gpucardname", "vgpuprofilename", "gpucount"] {
            found.extend(difference(field, &new[field], &self.machine[field]));
        }
        let is_compared =
            |field: &&str| !old.is_null() && !SKIPPED_OF_OFFERING.split(' ').any(|one| one == *field);
        let compared = fields(new, old).filter(is_compared);
        found.extend(compared.filter_map(|field| difference(field, &new[field], &old[field])));
        found
    }

    /// Returns the difference in size, and true if a reinstall avoids it. CloudStack keeps a size that is not the template's.
    fn root_disk(&self, is_reinstalled: bool) -> Option<(bool, String)> {
        let catalogue = &self.observed.catalogue;
        let old = self.volumes("ROOT").next()?["size"].as_u64()?.div_ceil(1 << 30);
        let new = self.wanted.new_root_disk_gib(catalogue).filter(|new| *new != old)?;
        let is_enlarged = catalogue.template_sizes.get(&self.old.template.id).is_some_and(|gib| old > *gib);
        let is_kept = is_reinstalled && is_enlarged && old > new && self.wanted.root_disk.is_none();
        Some((is_kept, format!("root disk {new}GB instead of {old}GB")))
    }

    /// Compares what a user can change on a machine or its root disk, and what a new machine gets from its image or its offering.
    fn settings(&self) -> Vec<String> {
        let new = &self.rows.templates.row(&self.image.id)["details"];
        let old = &self.machine["details"];
        let details =
            fields(new, old).filter(|name| HARDWARE_DETAILS.split(' ').any(|start| name.starts_with(start)));
        let mut found =
            details.filter_map(|name| difference(name, &new[name], &old[name])).collect::<Vec<_>>();
        let offering = self.rows.offerings.row(&self.offering.id);
        for field in ["diskofferingname", "miniops", "maxiops"] {
            let own = self.volumes("ROOT").find_map(|root| root.get(field));
            found.extend(
                own.and_then(|own| difference(&format!("root disk's {field}"), &offering[field], own)),
            );
        }
        found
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
            ("key pair", old.key_pairs.iter().filter(|_| has_key_pair == Some(false)).cloned().collect()),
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
fn fields<'a>(one: &'a Value, other: &'a Value) -> impl Iterator<Item = &'a str> {
    let all = [one, other].into_iter().filter_map(Value::as_object).flatten();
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
    let [new, old] = [new, old].map(|value| text(value).unwrap_or_else(|| missing.to_owned()));
    (new != old).then(|| format!("{name} {new} instead of {old}"))
}

fn reference(kind: &str, new: &ResourceRef, old: &ResourceRef) -> Option<String> {
    (new.id != old.id)
        .then(|| format!("{kind} {} ({}) instead of {} ({})", new.name, new.id, old.name, old.id))
}
