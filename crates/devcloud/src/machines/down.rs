//! Removal of a zone that is known only by its name. Its parts are found by names, control groups and mounts
//! and not by records, so this works after any crash and can be repeated.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use ipnet::Ipv4Net;

use super::cgroup::Hierarchies;
use super::error::{At, HostError, Result};
use super::names::Owner;
use super::{loops, machine, mounts, namespace, router, uplink};
use crate::zone_name::ZoneName;

/// Resources of a zone that exist on this host.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ExistingResources {
    /// True if the public bridge exists.
    pub bridge: bool,
    /// Number of routers, counted by their namespaces.
    pub routers: usize,
    /// Number of running machines.
    pub machines: usize,
}

/// Returns the resources of the zone that exist on this host.
///
/// # Errors
/// Returns an error if the host has no unified control groups or its namespaces cannot be listed.
pub(crate) fn existing_resources(zone: &ZoneName) -> Result<ExistingResources, HostError> {
    let groups = Hierarchies::find()?.zone(zone).children();
    let runs = |name: &str| machine::machine_of_group(name).is_some();
    Ok(ExistingResources {
        bridge: uplink::link_exists(&zone.public_bridge()),
        routers: namespace::all()?
            .iter()
            .filter(|name| matches!(zone.owner(name), Some(Owner::Router(_))))
            .count(),
        machines: groups.iter().filter(|group| runs(group.name()) && group.populated()).count(),
    })
}

/// Removes everything of the zone from this host: processes, mounts, namespaces, interfaces, rules, routes
/// and the state directory with all disks.
///
/// Removes only items with the zone's name, and continues if an item cannot be removed. `public_range` is
/// needed to find the route; `None` means that the zone has stored none.
///
/// # Errors
/// Returns all failures in one error.
pub fn remove_everything(
    zone: &ZoneName,
    state: &Path,
    public_range: Option<Ipv4Net>,
) -> Result<(), HostError> {
    let mut failures = Vec::new();
    let mut step = |outcome: Result<()>| failures.extend(outcome.err().map(|error| error.to_string()));

    let group = Hierarchies::find()?.zone(zone);
    step(group.kill());
    step(unmount_below(state));
    step(loops::release_below(state, &[]));
    step(remove_namespaces(zone));
    step(uplink::lower(zone, public_range));
    machine::clear_nspawn(zone);
    step(group.remove());
    group.remove_parent_if_unused();
    step(remove_state(state));

    if failures.is_empty() { Ok(()) } else { Err(HostError::Other(failures.join("; "))) }
}

fn remove_namespaces(zone: &ZoneName) -> Result<()> {
    for name in namespace::all()?.into_iter().filter(|name| zone.owner(name).is_some()) {
        // Removed explicitly, since links of a deleted namespace stay visible on the host for a while.
        router::delete_links(&name)?;
        namespace::remove(&name)?;
    }
    Ok(())
}

fn unmount_below(state: &Path) -> Result<()> {
    let mounted: BTreeSet<_> = mounts::all()?
        .into_iter()
        .map(|mount| mount.place)
        .filter(|place| place.starts_with(state) && place != state)
        .collect();
    for place in mounted.iter().rev() {
        let lock = machine::lock_of(place);
        mounts::unmount_if_mounted(place)?;
        if let Some(lock) = lock {
            super::files::remove(&lock)?;
        }
    }
    Ok(())
}

fn remove_state(state: &Path) -> Result<()> {
    if state.exists() { fs::remove_dir_all(state).at("remove", state) } else { Ok(()) }
}
