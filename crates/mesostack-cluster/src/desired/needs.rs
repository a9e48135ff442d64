//! The amounts of limited resources that new machines need.

use std::collections::BTreeMap;

use super::{Desired, WantedMachine};
use crate::state::{GivenAddress, LimitedResource, LimitedResource::*, Observed, VirtualMachine};

/// The end of a machine that a new one replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Removal {
    /// The machine frees all its resources.
    Expunged,
    /// The machine's root disk still counts, since the account may not expunge.
    Destroyed,
    /// The machine stays, and gets a new root disk. CloudStack checks only the growth of that disk.
    Reinstalled,
}

/// The largest rise in the use of each resource during a plan. A resource without an entry is not checked by CloudStack.
///
/// A rise of zero or less still matters if the use is above the limit: CloudStack then refuses to give back what was freed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Needs(BTreeMap<LimitedResource, i64>);

impl Needs {
    /// Adds up the least that the network, its address and the machines in `missing` need, whatever the account may do.
    pub(crate) fn of(observed: &Observed, missing: &[&WantedMachine]) -> Self {
        let mut needs = Self::with_removal(observed, missing, |_, _| Removal::Expunged);
        needs.0.retain(|_, rise| *rise > 0);
        needs
    }

    /// Adds up the needs of an account that may expunge machines, or may not.
    pub(crate) fn of_account(
        desired: &Desired,
        observed: &Observed,
        missing: &[&WantedMachine],
        may_expunge: bool,
    ) -> Self {
        Self::with_removal(observed, missing, |wanted, old| match may_expunge {
            true => Removal::Expunged,
            false if desired.expects_reinstall(observed, wanted, old) => Removal::Reinstalled,
            false => Removal::Destroyed,
        })
    }

    /// Adds up the needs, if `removal` says how each replaced machine ends. Unknown sizes count as zero.
    pub(crate) fn with_removal(
        observed: &Observed,
        missing: &[&WantedMachine],
        removal: impl Fn(&WantedMachine, &VirtualMachine) -> Removal,
    ) -> Self {
        let catalogue = &observed.catalogue;
        let mut needs = Self::default();
        for wanted in missing {
            let old = observed.counted_machine(&wanted.host_name);
            let old_size = old.map(|old| {
                // A provider can give the name of a machine's offering to a new offering.
                let named = catalogue.offerings.iter().find(|(_, offering)| offering.id == old.offering.id);
                let known = named.and_then(|(name, _)| catalogue.sizes.get(name));
                // A custom offering has no size.
                known.copied().filter(|size| size.processors > 0).unwrap_or(old.size)
            });
            let size = wanted.new_size(catalogue);
            let old_size = old_size.unwrap_or_default();
            let gib = wanted.new_root_disk_gib(catalogue).unwrap_or_default();
            let old_gib = old.map_or(0, |old| match old.size.root_disk_gib {
                // A root disk that was not listed is at least as large as its template, and as its offering says.
                0 => catalogue
                    .template_sizes
                    .get(&old.template.id)
                    .map_or(gib, |of| old_size.root_disk_gib.max(*of)),
                listed => listed,
            });
            let removal = old.map(|old| removal(wanted, old));
            if removal == Some(Removal::Reinstalled) {
                needs.add_new(PrimaryStorage, gib.saturating_sub(old_gib));
                continue;
            }
            let expunged = u64::from(removal == Some(Removal::Expunged));
            needs.add(Machines, 1, old.is_some().into());
            needs.add(Processors, size.processors.into(), old_size.processors.into());
            needs.add(Memory, size.memory_mib, old_size.memory_mib);
            needs.add(Volumes, 1, expunged);
            needs.add(PrimaryStorage, gib, old_gib * expunged);
        }
        let has_address = !observed.lacks_public_address()
            || observed.given_address.as_ref().is_some_and(GivenAddress::is_in_account);
        let needs_source_nat = observed.lacks_public_address() && observed.surroundings.lacks_source_nat;
        needs.add_new(Networks, observed.present_network().is_none().into());
        needs.add_new(Addresses, u64::from(!has_address) + u64::from(needs_source_nat));
        needs
    }

    /// Adds the data disks that the machines in `missing` get, and that do not exist yet.
    pub(crate) fn with_data_disks(
        mut self,
        desired: &Desired,
        observed: &Observed,
        missing: &[&WantedMachine],
    ) -> Self {
        for gib in missing.iter().filter_map(|wanted| desired.new_data_disk_gib(wanted, observed)) {
            self.add_new(Volumes, 1);
            self.add_new(PrimaryStorage, gib);
        }
        self
    }

    /// Adds an amount that replaces nothing.
    pub fn add_new(&mut self, resource: LimitedResource, amount: u64) {
        if amount > 0 {
            self.add(resource, amount, 0);
        }
    }

    /// Adds an amount that is taken after `freed` is given back. Machines are created in any order, so no machine counts on
    /// what another one frees.
    fn add(&mut self, resource: LimitedResource, taken: u64, freed: u64) {
        let rise = i64::try_from(i128::from(taken) - i128::from(freed)).unwrap_or(i64::MAX);
        let sum = |others: &mut i64| *others = rise.max(*others).max(rise.saturating_add(*others));
        self.0.entry(resource).and_modify(sum).or_insert(rise);
    }

    /// Returns the amount by which the use of a resource rises at most.
    pub(crate) fn rise(&self, resource: LimitedResource) -> u64 {
        self.peak(resource, 0).unwrap_or_default()
    }

    /// Returns the limit that the plan needs if `used` is in use now; none if CloudStack does not check the resource.
    pub(crate) fn peak(&self, resource: LimitedResource, used: u64) -> Option<u64> {
        self.0.get(&resource).map(|rise| used.saturating_add_signed(*rise))
    }

    /// Lists the resources that CloudStack checks.
    pub(crate) fn resources_checked(&self) -> impl Iterator<Item = LimitedResource> {
        self.0.keys().copied()
    }
}

impl Observed {
    /// Returns a node's present or retired machine, if it counts against the limits. A machine whose first start failed does not.
    pub(crate) fn counted_machine(&self, host_name: &str) -> Option<&VirtualMachine> {
        self.machine(host_name)
            .or(self.removed.retired.get(host_name))
            .filter(|machine| machine.state.is_usable())
    }
}
