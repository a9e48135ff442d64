//! The conditions for the next instance of an application or a pod.

use std::cmp::Reverse;

use mesos::{Amounts, DiskKind, FurtherDisk, Instance, RunSpec, VolumeNeeds};

use super::{Offer, Rules, UNRESERVED, constraints::Check, role_of};
use crate::data::volume_placement::{ClosedAgents, needs_data_disk};

/// The label that replaces Marathon's flag `gpu_scheduling_behavior`.
const GPU_LABEL: &str = "GPU_SCHEDULING_BEHAVIOR";

/// The conditions for the next instance. Each planned instance counts for the constraints.
#[derive(Clone, Debug)]
pub struct Request<'a> {
    pub(super) spec: &'a RunSpec,
    pub(super) role: &'a str,
    /// The resources of an instance, with its volumes on the root disk.
    pub(super) amounts: Amounts,
    /// The volumes on other disks, the largest first.
    pub(super) volumes: Vec<VolumeRequest<'a>>,
    pub(super) accepts_unreserved: bool,
    pub(super) accepts_reserved: bool,
    pub(super) gpu_agents: GpuAgents,
    /// The agents on which Marathon's plugin declines the instance.
    pub(super) closed_agents: ClosedAgents<'a>,
    pub(super) checks: Vec<Check<'a>>,
}

/// The agents with GPUs that an instance can use.
#[derive(Clone, Copy, Debug)]
pub(super) enum GpuAgents {
    None,
    WithoutUnusedGpus,
    All,
}

#[derive(Clone, Debug)]
pub(super) struct VolumeRequest<'a> {
    pub(super) needs: &'a VolumeNeeds,
    checks: Vec<Check<'a>>,
}

impl<'a> Request<'a> {
    /// Returns the conditions as if no instance ran.
    pub(super) fn new(spec: &'a RunSpec, rules: &Rules<'a>) -> Self {
        let role = role_of(spec);
        let accepts = |role, by_default| {
            if spec.needs.accepts_default_roles {
                by_default
            } else {
                spec.needs.roles.iter().any(|one| one == role)
            }
        };
        let accepts_own = accepts(role, rules.accepts_reserved_by_default);
        let accepts_unreserved = accepts(UNRESERVED, rules.accepts_unreserved_by_default);
        let (on_root, mut volumes): (Vec<_>, Vec<_>) = spec
            .needs
            .volumes
            .iter()
            .map(VolumeRequest::new)
            .partition(|one| one.needs.kind == DiskKind::Root);
        volumes.sort_by_key(|volume| Reverse(volume.needs.size));
        // Marathon takes this number from the version of any one counted instance, which the hashes of their generated ids choose. The smallest number allows the least.
        let counted = spec.instances.iter().filter(|instance| is_counted(instance, spec));
        let numbers =
            counted.map(|one| spec.versions.wanted_at_launch.get(&one.id).copied().unwrap_or(spec.wanted));
        let instances = numbers.min().unwrap_or(spec.wanted);
        Self {
            spec,
            role,
            amounts: spec.needs.amounts + on_root.iter().map(VolumeRequest::size).sum(),
            volumes,
            // Marathon makes the reservation for a volume only from unreserved resources.
            accepts_unreserved: spec.needs.is_resident
                || accepts_unreserved
                || accepts_own && role == UNRESERVED,
            accepts_reserved: !spec.needs.is_resident && accepts_own,
            gpu_agents: GpuAgents::of(spec, rules),
            closed_agents: if needs_data_disk(spec, rules.closes_root_disks) {
                rules.closed_to_volumes.clone()
            } else {
                ClosedAgents::default()
            },
            checks: spec.needs.constraints.iter().map(|one| Check::new(one, instances)).collect(),
        }
    }

    /// Returns true if Marathon's plugin keeps the instance from the agents without data disks.
    pub fn needs_data_disk(&self) -> bool {
        !self.closed_agents.is_empty()
    }

    pub(super) fn accepts(&self, role: &str) -> bool {
        if role == UNRESERVED { self.accepts_unreserved } else { self.accepts_reserved && role == self.role }
    }

    /// Returns true if an existing instance matters to the constraints.
    pub(super) fn counts(&self, instance: &Instance) -> bool {
        !self.checks.is_empty() && is_counted(instance, self.spec)
    }

    pub(super) fn add_instance(&mut self, on: &Offer<'a>) {
        for check in &mut self.checks {
            check.add_instance(on.field(check.field));
        }
    }

    /// Adds a planned instance. Marathon can then take the number of instances from the present version.
    pub(super) fn add_new_instance(&mut self, on: &Offer<'a>) {
        self.add_instance(on);
        for check in &mut self.checks {
            check.limit_instances(self.spec.wanted);
        }
    }

    pub(super) fn remove_instance(&mut self, on: &Offer<'a>) {
        for check in &mut self.checks {
            check.remove_instance(on.field(check.field));
        }
    }
}

fn is_counted(instance: &Instance, spec: &RunSpec) -> bool {
    instance.is_active && !spec.versions.outdated_instances.contains(&instance.id)
}

impl GpuAgents {
    fn of(spec: &RunSpec, rules: &Rules<'_>) -> Self {
        let is_restricted = match spec.labels.get(GPU_LABEL).map(String::as_str) {
            Some("restricted") => true,
            Some("unrestricted") => false,
            _ => rules.restricts_gpu_agents,
        };
        if !rules.offers_gpu_agents {
            Self::None
        } else if is_restricted && spec.needs.amounts.get("gpus") == 0.0 {
            Self::WithoutUnusedGpus
        } else {
            Self::All
        }
    }
}

impl<'a> VolumeRequest<'a> {
    fn new(needs: &'a VolumeNeeds) -> Self {
        Self { needs, checks: needs.constraints.iter().map(|one| Check::new(one, 1)).collect() }
    }

    pub(super) fn size(&self) -> Amounts {
        Amounts::of("disk", self.needs.size as f64)
    }

    pub(super) fn fits_on(&self, disk: &FurtherDisk) -> bool {
        disk.kind == self.needs.kind
            && disk.role == UNRESERVED
            && disk.unused.covers(self.size())
            && self.needs.max_size.is_none_or(|most| disk.unused.get("disk") <= most as f64)
            && self.checks.iter().all(|check| check.allows(Some(&disk.root)))
    }
}
