//! Disks that adopted machines have, and that new nodes would not get.

use super::proposal::Difference;
use crate::{
    cluster::{Desired, Observed, VirtualMachine},
    config::Role,
};

/// Reports that new nodes of a role get smaller root disks than its `machines` have.
pub(super) fn root_disk<'a>(
    (desired, observed): (&Desired, &Observed),
    role: Role,
    machines: impl Iterator<Item = &'a VirtualMachine>,
) -> Option<Difference> {
    let largest = machines.map(|machine| machine.size.root_disk_gib).max().filter(|gib| *gib > 0)?;
    // Adopted agents are in no group.
    let wanted =
        desired.machines.iter().find(|wanted| wanted.node.role == role && wanted.node.group.is_none())?;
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
