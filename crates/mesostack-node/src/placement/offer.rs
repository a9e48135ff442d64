//! The resources of one agent, and whether an instance fits into them.

use std::collections::BTreeMap;

use mesos::{AgentCapacity, Amounts, DiskKind, FurtherDisk};

use super::{Request, UNRESERVED, ports::FreePorts, request::GpuAgents};

/// An agent with the resources that its tasks and the planned instances leave.
#[derive(Clone, Debug)]
pub struct Offer<'a> {
    pub(super) agent: &'a AgentCapacity,
    has_gpus: bool,
    /// The unreserved resources, with only the root disk.
    unreserved: Amounts,
    /// The same for each role with a reservation.
    reserved: BTreeMap<&'a str, Amounts>,
    ports: FreePorts<'a>,
    disks: Vec<FurtherDisk>,
}

impl<'a> Offer<'a> {
    pub fn new(agent: &'a AgentCapacity) -> Self {
        let mut by_role = BTreeMap::<&str, Amounts>::new();
        for (role, amounts) in agent.unused.iter().chain(&agent.dynamically_reserved) {
            let sum = by_role.entry(role).or_default();
            *sum = *sum + *amounts;
        }
        for disk in &agent.disks {
            by_role.entry(&disk.role).and_modify(|sum| *sum = *sum - disk.unused);
        }
        let all = agent.used + by_role.values().copied().sum();
        Self {
            agent,
            has_gpus: all.get("gpus") > 0.0,
            unreserved: by_role.remove(UNRESERVED).unwrap_or_default(),
            reserved: by_role,
            ports: FreePorts::of(agent),
            disks: agent.disks.clone(),
        }
    }

    /// Returns the agent's value in the field of a constraint.
    pub(super) fn field(&self, name: &str) -> Option<&'a str> {
        match name {
            "hostname" | "@hostname" => Some(&self.agent.agent.hostname),
            "@region" => self.agent.region.as_deref(),
            "@zone" => self.agent.zone.as_deref(),
            attribute => self.agent.attributes.get(attribute).map(String::as_str),
        }
    }

    /// Returns the unreserved resources with all disks, as quotas count them.
    pub(super) fn all_unreserved(&self) -> Amounts {
        self.unreserved + unreserved_space(&self.disks)
    }

    /// Returns true if an instance fits. `allowance` is the most unreserved resources that the quotas allow.
    pub(super) fn fits(&self, request: &Request<'_>, allowance: Amounts) -> bool {
        let missing = self.beyond_reservation(request);
        self.unreserved.covers(missing)
            && allowance.covers(missing)
            && (request.accepts_unreserved || missing == Amounts::default())
            && self.gpus_allow(request, allowance)
            && self.meets_constraints(request)
            && !request.closed_agents.contains(&self.agent.agent.hostname, self.field("group"))
            && self.ports.cover(request)
            && self.disks_after(request).is_some_and(|left| {
                allowance.covers(missing + unreserved_space(&self.disks) - unreserved_space(&left))
            })
    }

    pub(super) fn meets_constraints(&self, request: &Request<'_>) -> bool {
        request.checks.iter().all(|check| check.allows(self.field(check.field)))
    }

    /// Frees the reservation of an instance with volumes.
    pub(super) fn release(&mut self, request: &Request<'_>) {
        self.unreserved = self.unreserved + request.amounts;
        self.ports.release(request);
    }

    /// Takes the resources of an instance that fits. Returns the unreserved part.
    pub(super) fn take(&mut self, request: &Request<'_>) -> Amounts {
        let before = self.all_unreserved();
        self.unreserved = self.unreserved - self.beyond_reservation(request);
        if request.accepts_reserved
            && let Some(reserved) = self.reserved.get_mut(request.role)
        {
            *reserved = *reserved - request.amounts;
        }
        self.ports.take(request);
        self.disks = self.disks_after(request).unwrap_or_default();
        before - self.all_unreserved()
    }

    /// Returns the least that a running instance has of the unreserved resources. Marathon does not list an instance's reservations.
    pub(super) fn unreserved_part(&self, request: &Request<'_>) -> Amounts {
        match self.agent.used_reservations.get(request.role) {
            Some(used) if request.accepts_reserved => request.amounts - *used,
            _ => request.amounts,
        }
    }

    fn beyond_reservation(&self, request: &Request<'_>) -> Amounts {
        match self.reserved.get(request.role) {
            Some(reserved) if request.accepts_reserved => request.amounts - *reserved,
            _ => request.amounts,
        }
    }

    fn gpus_allow(&self, request: &Request<'_>, allowance: Amounts) -> bool {
        match request.gpu_agents {
            _ if !self.has_gpus => true,
            GpuAgents::All => true,
            GpuAgents::None => false,
            GpuAgents::WithoutUnusedGpus => {
                let reserved = self.reserved.get(request.role).copied().unwrap_or_default();
                (self.unreserved.limited_to(allowance) + reserved).get("gpus") == 0.0
            }
        }
    }

    /// Returns the further disks without the volumes of an instance, or `None` if a volume fits on no disk.
    fn disks_after(&self, request: &Request<'_>) -> Option<Vec<FurtherDisk>> {
        let mut disks = self.disks.clone();
        for volume in &request.volumes {
            let mut fitting = disks.iter_mut().filter(|disk| volume.fits_on(disk));
            if volume.needs.kind == DiskKind::Mount {
                fitting.next()?.unused = Amounts::default();
            } else {
                let emptiest = fitting.max_by_key(|disk| disk.unused)?;
                emptiest.unused = emptiest.unused - volume.size();
            }
        }
        Some(disks)
    }
}

fn unreserved_space(disks: &[FurtherDisk]) -> Amounts {
    disks.iter().filter(|disk| disk.role == UNRESERVED).map(|disk| disk.unused).sum()
}
