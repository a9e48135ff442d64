//! Differences between the machines and the file.

use std::collections::BTreeMap;

use super::{
    image_builds::ImageBuilds,
    machine_sizes::size_differences,
    machines::MachineChanges,
    replacement_advice::checked,
    unmanaged::{Unmanaged, UnmanagedKind},
};
use crate::{
    desired::{Desired, WantedMachine},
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
    let mut with_other_image = Vec::new();
    let mut outside_of_group = Vec::new();
    let mut by_other_key_pair = BTreeMap::<String, Vec<_>>::new();
    let mut resized = BTreeMap::<_, Vec<_>>::new();
    let hint = |nodes: &[&WantedMachine]| checked(desired, observed, nodes, &replace_hint(nodes)) + UNDO;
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
            plan.add_changed(what, hint(&[wanted]));
        } else if let Some(size) = machine.size.differing_from(wanted.size) {
            let what = format!("virtual machine {name}: {size} instead of {}", wanted.size);
            plan.add_changed(what, hint(&[wanted]));
        } else if observed
            .catalogue
            .offerings
            .get(&wanted.offering)
            .is_some_and(|new| new.id != machine.offering.id)
        {
            let differences = size_differences(wanted, machine, &observed.catalogue).join(", ");
            resized.entry((&wanted.offering, differences)).or_default().push(wanted);
        }
        let gib = machine.size.root_disk_gib;
        if let Some(size) = wanted.root_disk.filter(|size| gib > 0 && gib != size.gib()) {
            let what = format!("virtual machine {name}: root disk of {gib}GB instead of {size}");
            plan.add_changed(what, hint(&[wanted]));
        }
        // A new machine would change all of the rest too.
        if observed.is_adopted(machine) {
            continue;
        }
        if template.is_some_and(|template| template.id != machine.template.id) {
            with_other_image.push(wanted);
        }
        if desired.is_in_affinity_group(&wanted.node)
            && !machine.affinity_groups.contains(&desired.affinity_group)
        {
            outside_of_group.push(wanted);
        }
        if desired.spec.access.used_key_pair().and_then(|name| machine.uses_key_pair(name)) == Some(false) {
            by_other_key_pair.entry(machine.key_pairs.join(", ")).or_default().push(wanted);
        }
    }
    for ((offering, differences), nodes) in resized.into_iter().filter(|((_, text), _)| !text.is_empty()) {
        let what = format!("{} created with an earlier service offering called {offering}", names(&nodes));
        plan.add_changed(
            what,
            format!("new machines get {differences}; to keep the size, name another offering in the file"),
        );
    }
    if let Some(template) = template
        && !with_other_image.is_empty()
    {
        let what = format!(
            "{} created from another image than {} ({})",
            names(&with_other_image),
            template.name,
            template.id
        );
        plan.add_changed(
            what,
            checked(
                desired,
                observed,
                &with_other_image,
                "`mesostack upgrade` replaces them one after another",
            ),
        );
    }
    for (other, nodes) in by_other_key_pair {
        let what = format!("{} created with key pair {other} instead of {key_pair}", names(&nodes));
        plan.add_changed(what, hint(&nodes));
    }
    if !outside_of_group.is_empty() {
        let what =
            format!("{} not in the affinity group {}", names(&outside_of_group), desired.affinity_group);
        plan.add_changed(what, format!("may share a host with another master; {}", hint(&outside_of_group)));
    }
}

fn names(nodes: &[&WantedMachine]) -> String {
    nodes.iter().map(|wanted| wanted.node.name()).collect::<Vec<_>>().join(", ")
}

fn replace_hint(nodes: &[&WantedMachine]) -> String {
    match nodes {
        [wanted] => format!("`mesostack replace {}` corrects it", wanted.node.name()),
        _ => "`mesostack replace NODE` corrects one of them".to_owned(),
    }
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
        unmanaged.add(UnmanagedKind::Machine { id: id.clone(), name: name.clone() }, text);
    }
}
