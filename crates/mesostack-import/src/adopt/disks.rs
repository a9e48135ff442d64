//! Disks that adopted machines have, and that new nodes would not get.

use std::collections::BTreeSet;

use mesostack_cluster::{Desired, Observed, VirtualMachine};
use mesostack_config::Role;

use super::proposal::Difference;

/// Reports that new nodes of a role get smaller root disks than its `machines` have.
pub(super) fn root_disk<'a>(
    desired: &Desired,
    observed: &Observed,
    role: Role,
    machines: impl Iterator<Item = &'a VirtualMachine>,
) -> Option<Difference> {
    let largest = machines.map(|machine| machine.size.root_disk_gib).max().filter(|gib| *gib > 0)?;
    // Adopted agents are in no group.
    let wanted =
        desired.machines().iter().find(|wanted| wanted.node.role == role && wanted.node.group.is_none())?;
    let new = match wanted.new_root_disk_gib(&observed.catalogue) {
        Some(gib) if gib >= largest => return None,
        Some(gib) => format!("{gib}GB"),
        None => "the image's size".to_owned(),
    };
    let key = wanted.root_disk_path.trim_start_matches("cluster.");
    let message = format!(
        "root disks have up to {largest}GB; new ones get {new}. `{key} = \"{largest}GB\"` keeps the size"
    );
    Some(Difference { path: wanted.root_disk_path.to_string(), message })
}

/// Reports the data disks that the `machines` of a role have, and that no node would use.
pub(super) fn data_disks<'a>(
    desired: &Desired,
    observed: &Observed,
    role: Role,
    machines: impl Iterator<Item = &'a VirtualMachine>,
) -> Option<Difference> {
    let ids = machines.map(|machine| &machine.reference.id).collect::<BTreeSet<_>>();
    let disks = observed.data_disks.of_others.iter();
    let disks = disks.filter(|disk| disk.machine.as_ref().is_some_and(|machine| ids.contains(&machine.id)));
    let largest = disks.clone().map(|disk| disk.size_gib).max()?;
    let names = disks.map(|disk| disk.reference.name.as_str()).collect::<BTreeSet<_>>();
    let names = Vec::from_iter(names).join(", ");
    let path = match role {
        Role::Master => "cluster.masters",
        Role::Agent => "cluster.agent_data_disk",
    };
    let new = match (role, desired.spec().cluster.agent_data_disk) {
        (Role::Master, _) => "new masters get none".to_owned(),
        (Role::Agent, Some(size)) => format!("new agents get an empty one of {size}"),
        (Role::Agent, None) => format!("`agent_data_disk = \"{largest}GB\"` gives new agents an empty one"),
    };
    let message = format!(
        "data disks of up to {largest}GB are detached and kept when their nodes are replaced ({names}); {new}"
    );
    Some(Difference { path: path.to_owned(), message })
}
