//! Check of the account's limits before a plan starts. All limits that the plan would exceed are reported at
//! once.

use crate::cluster::{
    desired::{Desired, WantedMachine},
    plan::Resources,
    state::{Allowance, Catalogue, GivenAddress, LimitedResource, Observed, Obstacle, Quota, VirtualMachine},
};

/// Resources that a plan adds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Needs {
    machines: u64,
    data_disks: u64,
    processors: u64,
    memory_mib: u64,
    storage_gib: u64,
    networks: u64,
    addresses: u64,
    templates: u64,
}

impl Needs {
    /// Adds up the network, its address and the machines in `missing`. A machine that replaces an existing
    /// one counts only with the difference in size. An offering that the zone does not have counts as zero;
    /// another check reports it.
    pub(crate) fn of(observed: &Observed, missing: &[&WantedMachine]) -> Self {
        let sizes = &observed.catalogue.sizes;
        // CloudStack no longer counts a machine whose first start failed.
        let counts = |machine: &&VirtualMachine| machine.state.is_usable();
        let gives_back = |wanted: &WantedMachine| {
            let retired = observed.removed.retired.get(&wanted.host_name);
            observed.machine(&wanted.host_name).or(retired).filter(counts)
        };
        let size_of = |machine: &VirtualMachine| {
            let known = sizes.iter().find(|(offering, _)| machine.offering.matches(offering));
            // A custom offering has no size.
            known.map(|(_, size)| *size).filter(|size| size.processors > 0).unwrap_or(machine.size)
        };
        let templates = &observed.catalogue.template_sizes;
        let more = |wanted: &&WantedMachine| {
            let size = wanted.new_size(&observed.catalogue);
            let before = gives_back(wanted);
            let given_back = before.map(size_of).unwrap_or_default();
            // Unknown sizes do not cause a refusal here; CloudStack checks the limit itself.
            let needed = wanted.new_root_disk_gib(&observed.catalogue).unwrap_or_default();
            let freed = before.map_or(0, |machine| match machine.size.root_disk_gib {
                // A root disk that was not listed is at least as large as its template, and as its offering says.
                0 => templates
                    .get(&machine.template.id)
                    .map_or(needed, |gib| given_back.root_disk_gib.max(*gib)),
                listed => listed,
            });
            (
                u64::from(size.processors.saturating_sub(given_back.processors)),
                size.memory_mib.saturating_sub(given_back.memory_mib),
                needed.saturating_sub(freed),
            )
        };
        let (mut processors, mut memory_mib, mut storage_gib) = (0, 0, 0);
        for (more_processors, more_mib, more_gib) in missing.iter().map(more) {
            processors += more_processors;
            memory_mib += more_mib;
            storage_gib += more_gib;
        }
        let has_address = observed.public_address().is_some()
            || observed.given_address.as_ref().is_some_and(GivenAddress::is_in_account);
        let needs_source_nat = observed.public_address().is_none() && observed.surroundings.lacks_source_nat;
        Self {
            machines: missing.iter().filter(|wanted| gives_back(wanted).is_none()).count() as u64,
            processors,
            memory_mib,
            storage_gib,
            networks: u64::from(observed.present_network().is_none()),
            addresses: u64::from(!has_address) + u64::from(needs_source_nat),
            ..Self::default()
        }
    }

    /// Adds the data disks that the machines in `missing` get, and that do not exist yet.
    pub(crate) fn with_data_disks(
        mut self,
        desired: &Desired,
        observed: &Observed,
        missing: &[&WantedMachine],
    ) -> Self {
        let lacking =
            missing.iter().filter(|wanted| !observed.data_disks.by_agent.contains_key(&wanted.host_name));
        for gib in lacking.filter_map(|wanted| desired.data_disk_gib(&wanted.node)) {
            self.data_disks += 1;
            self.storage_gib += gib;
        }
        self
    }

    /// Returns what new machines take; none without new ones, or if their offerings have no known size.
    pub(crate) fn resources(&self) -> Option<Resources> {
        let Self { machines, processors, memory_mib, storage_gib: disk_gib, .. } = *self;
        (machines > 0 && processors > 0).then_some(Resources { machines, processors, memory_mib, disk_gib })
    }

    /// Adds up what an image that is not built yet needs.
    pub(crate) fn for_image_build(catalogue: &Catalogue) -> Self {
        Self { templates: u64::from(catalogue.template.is_none()), ..Self::default() }
    }

    fn of_resource(&self, resource: LimitedResource) -> u64 {
        match resource {
            LimitedResource::Machines => self.machines,
            LimitedResource::Volumes => self.machines + self.data_disks,
            LimitedResource::Processors => self.processors,
            LimitedResource::Memory => self.memory_mib,
            LimitedResource::PrimaryStorage => self.storage_gib,
            LimitedResource::Networks => self.networks,
            LimitedResource::Addresses => self.addresses,
            LimitedResource::Templates => self.templates,
        }
    }
}

/// Returns the limits with the use that is left when the machines of `wanted` are gone, as they are in `after`.
pub(super) fn after_removal(before: &Observed, after: &Observed, wanted: &[&WantedMachine]) -> Allowance {
    let (with, without) = (Needs::of(before, wanted), Needs::of(after, wanted));
    let mut allowance = before.allowance.clone();
    for Quota { resource, used, .. } in &mut allowance.quotas {
        *used =
            used.saturating_sub(without.of_resource(*resource).saturating_sub(with.of_resource(*resource)));
    }
    allowance
}

/// Reports the limits that `needs` would exceed.
pub(crate) fn check(needs: &Needs, allowance: &Allowance, obstacles: &mut Vec<Obstacle>) {
    let owner = if allowance.is_project { "project" } else { "account" };
    for Quota { resource, limit, used } in &allowance.quotas {
        let need = needs.of_resource(*resource);
        let lacking = used.saturating_add(need).saturating_sub(*limit);
        if need == 0 || lacking == 0 {
            continue;
        }
        let message = format!(
            "not enough {resource} for {owner} {}: {limit} allowed, {used} in use, {need} more needed",
            allowance.account
        );
        let help = format!(
            "ask an administrator to raise the limit {} to {}, or remove what the {owner} no longer needs",
            resource.name(),
            used.saturating_add(need)
        );
        obstacles.push(Obstacle::new(resource.path(), message).with_help(help).about_limit());
    }
    if needs.addresses > 0 && allowance.free_address == Some(false) {
        let message = "the zone has no free public address for the network";
        let help = "release an address that is not needed, or ask the cloud's administrator for more";
        obstacles.push(Obstacle::new("cloud.zone", message).with_help(help).about_limit());
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::cluster::discovery::adds_resources;
    use crate::cluster::{RequestedChanges, Size, test_model::*};

    fn quota(resource: LimitedResource, limit: u64, used: u64) -> Quota {
        Quota { resource, limit, used }
    }

    fn allowed(quotas: Vec<Quota>) -> Allowance {
        Allowance { account: "ops".to_owned(), quotas, ..Allowance::default() }
    }

    #[test]
    fn all_exceeded_limits_are_reported() {
        let desired = desired(3, 3);
        let mut observed = empty_zone(&desired);
        let offering = desired.spec.cluster.master_offering.clone();
        observed
            .catalogue
            .sizes
            .insert(offering, Size { processors: 2, memory_mib: 2048, ..Size::default() });
        let template = observed.catalogue.template.as_ref().expect("an image").id.clone();
        observed.catalogue.template_sizes.insert(template, 3);
        observed.allowance = allowed(vec![
            quota(LimitedResource::Machines, 20, 18),
            quota(LimitedResource::Volumes, 20, 14),
            quota(LimitedResource::Processors, 10, 0),
            quota(LimitedResource::Memory, 12 * 1024, 0),
            quota(LimitedResource::PrimaryStorage, 200, 190),
            quota(LimitedResource::Networks, 1, 1),
            quota(LimitedResource::Addresses, 0, 0),
            quota(LimitedResource::Templates, 0, 0),
        ]);
        observed.allowance.free_address = Some(false);
        let plan = crate::cluster::plan(&desired, &observed);
        let messages =
            plan.obstacles.iter().map(|obstacle| format!("{}: {}", obstacle.path, obstacle.message));
        insta::assert_snapshot!(messages.collect::<Vec<_>>().join("\n"));
        assert!(plan.is_empty());
    }

    #[test]
    fn limits_do_not_matter_for_a_finished_cluster() {
        let desired = desired(3, 3);
        let mut observed = complete_cluster(&desired);
        assert!(!adds_resources(&desired, &observed));
        observed.allowance =
            allowed(vec![quota(LimitedResource::Machines, 0, 6), quota(LimitedResource::Addresses, 0, 1)]);
        observed.allowance.free_address = Some(false);
        let plan = crate::cluster::plan(&desired, &observed);
        assert!(plan.is_empty() && plan.obstacles.is_empty(), "{plan}");
    }

    #[test]
    fn replacement_counts_only_with_the_difference_in_size() {
        let (before, mut desired) = (desired(1, 1), desired(1, 1));
        let mut observed = complete_cluster(&before);
        desired.spec.cluster.agent_offering = "t1.large".to_owned();
        let replace = ["agent-1".parse().expect("a node's name")].into();
        let desired = Desired::of(&desired.spec, desired.key)
            .with_changes(RequestedChanges { replace, ..RequestedChanges::default() });
        observed.catalogue.offerings.insert("t1.large".to_owned(), named("t1.large"));
        for (offering, processors, memory_mib) in [("t1.medium", 2, 2048), ("t1.large", 4, 3072)] {
            let size = Size { processors, memory_mib, ..Size::default() };
            observed.catalogue.sizes.insert(offering.to_owned(), size);
        }
        let full = [quota(LimitedResource::Machines, 2, 2), quota(LimitedResource::Volumes, 2, 2)];
        let larger = [quota(LimitedResource::Processors, 6, 4), quota(LimitedResource::Memory, 5120, 4096)];
        observed.allowance = allowed(full.into_iter().chain(larger).collect());
        let plan = crate::cluster::plan(&desired, &observed);
        assert!(!plan.is_empty() && plan.obstacles.is_empty(), "{plan}");
        observed.allowance.quotas[2].used = 5;
        let plan = crate::cluster::plan(&desired, &observed);
        assert_eq!(plan.obstacles.len(), 1, "{plan}");
        assert!(plan.obstacles[0].message.contains("6 allowed, 5 in use, 2 more needed"), "{plan}");
    }

    #[test]
    fn replacement_that_exceeds_a_limit_is_refused() {
        let (before, mut larger) = (desired(1, 1), desired(1, 1));
        let mut observed = complete_cluster(&before);
        larger.spec.cluster.agent_offering = "t1.large".to_owned();
        let asking = |desired: &Desired, node: Option<&str>| {
            let replace = node.iter().map(|node| node.parse().expect("a node's name")).collect();
            Desired::of(&desired.spec, desired.key.clone())
                .with_changes(RequestedChanges { replace, ..RequestedChanges::default() })
        };
        assert!(!adds_resources(&asking(&larger, None), &observed), "nothing is made");
        let larger = asking(&larger, Some("agent-1"));
        assert!(adds_resources(&larger, &observed));
        // No configuration names the old offering any more, so the machine's own size counts.
        observed.machines[1].size = Size { processors: 2, memory_mib: 2048, ..Size::default() };
        observed.machines[1].offering = named("t1.small");
        observed.catalogue.offerings.insert("t1.large".to_owned(), named("t1.large"));
        let size = Size { processors: 4, memory_mib: 4096, root_disk_gib: 20, ..Size::default() };
        observed.catalogue.sizes.insert("t1.large".to_owned(), size);
        let template = observed.machines[1].template.id.clone();
        observed.catalogue.template_sizes.insert(template, 3);
        let quotas = |processors, memory, storage| {
            allowed(vec![
                quota(LimitedResource::Processors, processors, 4),
                quota(LimitedResource::Memory, memory, 4096),
                quota(LimitedResource::PrimaryStorage, storage, 6),
            ])
        };
        observed.allowance = quotas(6, 6144, 23);
        let plan = crate::cluster::plan(&larger, &observed);
        assert!(!plan.is_empty() && plan.obstacles.is_empty(), "{plan}");
        observed.allowance = quotas(5, 6143, 22);
        let plan = crate::cluster::plan(&larger, &observed);
        let messages = plan.obstacles.iter().map(|obstacle| obstacle.message.as_str()).collect::<Vec<_>>();
        assert_eq!(messages.len(), 3, "{messages:?}");
        assert!(
            messages[2].contains("GiB of primary storage") && messages[2].contains("17 more needed"),
            "{messages:?}"
        );
    }

    #[test]
    fn new_data_disks_count_as_volumes_and_storage() {
        let desired = desired_from_toml("masters = 1\nagents = 2\nagent_data_disk = '100GB'", "'10.0.0.0/8'");
        let mut observed = empty_zone(&desired);
        let quotas =
            vec![quota(LimitedResource::Volumes, 4, 0), quota(LimitedResource::PrimaryStorage, 199, 0)];
        observed.allowance = allowed(quotas);
        let plan = crate::cluster::plan(&desired, &observed);
        let needed = plan.obstacles.iter().filter_map(|obstacle| obstacle.message.rsplit(", ").next());
        assert_eq!(needed.collect::<Vec<_>>(), ["5 more needed", "200 more needed"]);
    }

    #[test]
    fn unreadable_limits_are_a_remark() {
        let desired = desired(1, 1);
        let mut observed = empty_zone(&desired);
        observed.allowance.remarks.push("the account's limits: not allowed".to_owned());
        let plan = crate::cluster::plan(&desired, &observed);
        assert!(!plan.is_empty() && plan.obstacles.is_empty(), "{plan}");
        assert_eq!(plan.remarks, observed.allowance.remarks);
    }

    proptest! {
        #[test]
        fn plan_is_refused_exactly_if_it_exceeds_a_limit(
            masters in 1u16..6, agents in 0u16..30, limit in 0u64..60, used in 0u64..60,
        ) {
            let desired = desired(masters, agents);
            let mut observed = empty_zone(&desired);
            observed.allowance = allowed(vec![quota(LimitedResource::Machines, limit, used)]);
            let plan = crate::cluster::plan(&desired, &observed);
            let fits = used + u64::from(masters + agents) <= limit;
            prop_assert_eq!(plan.obstacles.is_empty(), fits);
        }
    }
}
