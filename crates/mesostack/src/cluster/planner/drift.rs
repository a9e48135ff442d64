//! Differences between the machines and the file.

use std::collections::BTreeMap;

use super::{
    image_builds::ImageBuilds,
    machines::MachineChanges,
    unmanaged::{Unmanaged, UnmanagedKind},
};
use crate::cluster::{
    desired::Desired,
    plan::Plan,
    state::{MachineState, Observed, ResourceRef, VirtualMachine, identity},
};

/// The end of each advice to replace a machine. Lists do not show whether the file or the machine has changed.
const UNDO: &str = "; a change that somebody made in CloudStack can be undone there instead";

/// Reports machines that differ from the file, and collects unmanaged ones.
pub(super) fn describe_machines(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    builds: &ImageBuilds<'_>,
    unmanaged: &mut Unmanaged,
    plan: &mut Plan,
) {
    let template = observed.catalogue.template.as_ref();
    let mut older = Vec::new();
    let mut outside = Vec::new();
    let mut made_with = BTreeMap::<String, Vec<String>>::new();
    let key_pair = &desired.spec.access.key_pair;
    for machine in &observed.machines {
        let name = &machine.reference.name;
        let Some(wanted) = desired.machine(name) else {
            if !identity::is_node_name(desired.cluster(), name) {
                add_unmanaged_machine(machine, builds, unmanaged);
            }
            continue;
        };
        if machine.state == MachineState::Failed || machines.replaced.contains_key(name.as_str()) {
            continue;
        }
        if !machine.offering.matches(&wanted.offering) {
            let what =
                format!("virtual machine {name}: {} instead of {}", machine.offering.name, wanted.offering);
            plan.add_changed(what, replace_hint(&wanted.node.name()));
        } else if let Some(size) = machine.size.differing_from(wanted.size) {
            let what = format!("virtual machine {name}: {size} instead of {}", wanted.size);
            plan.add_changed(what, replace_hint(&wanted.node.name()));
        }
        let gib = machine.size.root_disk_gib;
        if let Some(size) = wanted.root_disk.filter(|size| gib > 0 && gib != size.gib()) {
            let what = format!("virtual machine {name}: root disk of {gib}GB instead of {size}");
            plan.add_changed(what, replace_hint(&wanted.node.name()));
        }
        // A new machine would change all of the rest too.
        if observed.is_adopted(machine) {
            continue;
        }
        if template.is_some_and(|template| template.id != machine.template.id) {
            older.push(wanted.node.name());
        }
        if desired.is_in_affinity_group(&wanted.node)
            && !machine.affinity_groups.contains(&desired.affinity_group)
        {
            outside.push(wanted.node.name());
        }
        if desired.spec.access.used_key_pair().and_then(|name| machine.uses_key_pair(name)) == Some(false) {
            made_with.entry(machine.key_pairs.join(", ")).or_default().push(wanted.node.name());
        }
    }
    if let (Some(template), false) = (template, older.is_empty()) {
        let what = format!(
            "{} created from another image than {} ({})",
            older.join(", "),
            template.name,
            template.id
        );
        plan.add_changed(what, "`mesostack upgrade` replaces them one after another");
    }
    for (other, nodes) in made_with {
        let what = format!("{} created with key pair {other} instead of {key_pair}", nodes.join(", "));
        plan.add_changed(what, replace_one_hint(&nodes));
    }
    if !outside.is_empty() {
        let what = format!("{} not in the affinity group {}", outside.join(", "), desired.affinity_group);
        plan.add_changed(
            what,
            format!("may share a host with another master; {}", replace_one_hint(&outside)),
        );
    }
}

fn replace_one_hint(nodes: &[String]) -> String {
    match nodes {
        [one] => replace_hint(one),
        _ => format!("`mesostack replace NODE` corrects one of them{UNDO}"),
    }
}

fn replace_hint(name: &str) -> String {
    format!("`mesostack replace {name}` corrects it{UNDO}")
}

/// A machine that is in another network too is protected: somebody else may need it.
fn add_unmanaged_machine(machine: &VirtualMachine, builds: &ImageBuilds<'_>, unmanaged: &mut Unmanaged) {
    let ResourceRef { id, name } = &machine.reference;
    let text = format!("virtual machine {name}");
    if builds.has_machine(id) {
        unmanaged.add_protected(text, ImageBuilds::NOTE);
    } else if machine.in_other_networks {
        unmanaged.add_protected(text, "not part of this cluster, and in another network too; kept");
    } else {
        unmanaged.add(UnmanagedKind::Machine(id.clone(), name.clone()), text);
    }
}
