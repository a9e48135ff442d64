//! Check of the account's limits before a plan starts. All limits that the plan would exceed are reported at
//! once.

use std::collections::BTreeSet;

use mesostack_config::Node;

use super::{
    keys, machines,
    shortage::{LimitHolder, Shortage},
};
use crate::{
    desired::Desired,
    plan::Resources,
    state::{
        Allowance, Catalogue,
        LimitedResource::{self, *},
        Observed, Obstacle, Quota,
    },
};

pub use crate::desired::Needs;

/// The end of the advice if the root disks of replaced machines count.
const KEPT_DISKS_HELP: &str = ". This account may not expunge, so the root disk of a replaced machine still counts for \
     a day or two";

impl Needs {
    /// Returns what new machines take; none without new ones, or if their offerings have no known size.
    pub(crate) fn resources(&self) -> Option<Resources> {
        let resources = Resources {
            machines: self.rise(Machines),
            processors: self.rise(Processors),
            memory_mib: self.rise(Memory),
            disk_gib: self.rise(PrimaryStorage),
        };
        (resources.machines > 0 && resources.processors > 0).then_some(resources)
    }

    /// Adds up what an image that is not built yet needs.
    pub(crate) fn for_image_build(catalogue: &Catalogue) -> Self {
        let mut needs = Self::default();
        needs.add_new(Templates, catalogue.template.is_none().into());
        needs
    }
}

/// Reports the limits that a whole command would exceed: with its first plan, the machines `later` that it replaces afterwards,
/// and its extra agents.
pub(crate) fn of_command(
    desired: &Desired,
    observed: &Observed,
    later: &[String],
    extra_agents: &[Node],
    may_expunge: bool,
) -> Vec<Obstacle> {
    let mut desired = desired.clone();
    if !extra_agents.is_empty() {
        desired = desired.with_extra_agents(extra_agents);
    }
    let desired = desired.with_existing_agents(observed);
    let first = machines::classify(&desired, observed, &mut Vec::new()).limited_to(&desired).to_create;
    let names = first.iter().map(|wanted| &wanted.host_name).chain(later).collect::<BTreeSet<_>>();
    let machines = names.into_iter().filter_map(|name| desired.machine(name)).collect::<Vec<_>>();
    let needs = Needs::of_account(&desired, observed, &machines, may_expunge);
    let needs_volumes = needs.rise(Volumes);
    let mut obstacles = Vec::new();
    let allowance = desired.restore().allowance_after_copies(observed);
    check(&needs.with_data_disks(&desired, observed, &machines), &allowance, &mut obstacles);
    let keeps_disks = needs_volumes > Needs::of(observed, &machines).rise(Volumes);
    if keeps_disks {
        for help in obstacles.iter_mut().filter_map(|obstacle| obstacle.help.as_mut()) {
            help.push_str(KEPT_DISKS_HELP);
        }
    }
    obstacles
}

/// Reports the limits that `needs` would exceed.
pub fn check(needs: &Needs, allowance: &Allowance, obstacles: &mut Vec<Obstacle>) {
    let mut seen = BTreeSet::new();
    for &Quota { resource, limit, used } in &allowance.quotas {
        // A resource's first quota is the account's own.
        let holder = if seen.insert(resource) { LimitHolder::Account } else { LimitHolder::Domain };
        if let Some(peak) = needs.peak(resource, used)
            && peak > limit
        {
            let noun = &resource.to_string();
            let shortage = Shortage { allowance, holder, noun, name: resource.name(), limit, used, peak };
            obstacles.push(LimitObstacle::Exceeded { resource, shortage }.into());
        }
    }
    if needs.rise(Addresses) > 0 && allowance.free_address == Some(false) {
        obstacles.push(LimitObstacle::NoFreeAddress.into());
    }
}

/// A resource of which the plan would need too much.
#[derive(Debug, thiserror::Error)]
enum LimitObstacle<'a> {
    #[error("{shortage}")]
    Exceeded { resource: LimitedResource, shortage: Shortage<'a> },
    #[error("the zone has no free public address for the network")]
    NoFreeAddress,
}

impl From<LimitObstacle<'_>> for Obstacle {
    fn from(obstacle: LimitObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            LimitObstacle::Exceeded { resource, shortage } => {
                Self::new(resource.path(), message).with_help(shortage.help()).about_limit()
            }
            LimitObstacle::NoFreeAddress => Self::new(keys::ZONE, message)
                .with_help("release an address that is not needed, or ask the cloud's administrator for more")
                .about_limit(),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::state::Reading;
    use crate::{RequestedChanges, Size, discovery::adds_resources, test_model::*};

    fn quota(resource: LimitedResource, limit: u64, used: u64) -> Quota {
        Quota { resource, limit, used }
    }

    fn allowance_of(observed: &mut Observed) -> &mut Allowance {
        if observed.allowance.known().is_none() {
            observed.allowance = Reading::Known(Allowance::default());
        }
        let Reading::Known(allowance) = &mut observed.allowance else { unreachable!() };
        allowance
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
        observed.allowance = Reading::Known(allowed(vec![
            quota(Machines, 20, 18),
            quota(Volumes, 20, 14),
            quota(Processors, 10, 0),
            quota(Memory, 12 * 1024, 0),
            quota(PrimaryStorage, 200, 190),
            quota(Networks, 1, 1),
            quota(Addresses, 0, 0),
            quota(Templates, 0, 0),
        ]));
        allowance_of(&mut observed).free_address = Some(false);
        let plan = crate::planner::plan(&desired, &observed);
        let all_obstacles = plan.obstacles();
        let messages =
            all_obstacles.iter().map(|obstacle| format!("{}: {}", obstacle.path, obstacle.message));
        insta::assert_snapshot!(messages.collect::<Vec<_>>().join("\n"));
        assert!(plan.is_empty());
    }

    #[test]
    fn limits_do_not_matter_for_a_finished_cluster() {
        let desired = desired(3, 3);
        let mut observed = complete_cluster(&desired);
        assert!(!adds_resources(&desired, &observed));
        observed.allowance = Reading::Known(allowed(vec![quota(Machines, 0, 6), quota(Addresses, 0, 1)]));
        allowance_of(&mut observed).free_address = Some(false);
        let plan = crate::planner::plan(&desired, &observed);
        assert!(plan.is_empty() && plan.obstacles().is_empty(), "{plan}");
    }

    #[test]
    fn replacement_counts_only_with_the_difference_in_size() {
        let before = desired(1, 1);
        let mut desired = desired(1, 1);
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
        let full = [quota(Machines, 2, 2), quota(Volumes, 2, 2)];
        let larger = [quota(Processors, 6, 4), quota(Memory, 5120, 4096)];
        observed.allowance = Reading::Known(allowed(full.into_iter().chain(larger).collect()));
        let plan = crate::planner::plan(&desired, &observed);
        assert!(!plan.is_empty() && plan.obstacles().is_empty(), "{plan}");
        allowance_of(&mut observed).quotas[2].used = 5;
        let plan = crate::planner::plan(&desired, &observed);
        assert_eq!(plan.obstacles().len(), 1, "{plan}");
        assert!(plan.obstacles()[0].message.contains("6 allowed, 5 in use, 2 more needed"), "{plan}");
    }

    #[test]
    fn replacement_that_exceeds_a_limit_is_refused() {
        let before = desired(1, 1);
        let mut larger = desired(1, 1);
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
                quota(Processors, processors, 4),
                quota(Memory, memory, 4096),
                quota(PrimaryStorage, storage, 6),
            ])
        };
        observed.allowance = Reading::Known(quotas(6, 6144, 23));
        let plan = crate::planner::plan(&larger, &observed);
        assert!(!plan.is_empty() && plan.obstacles().is_empty(), "{plan}");
        observed.allowance = Reading::Known(quotas(5, 6143, 22));
        let plan = crate::planner::plan(&larger, &observed);
        let all_obstacles = plan.obstacles();
        let messages = all_obstacles.iter().map(|obstacle| obstacle.message.as_str()).collect::<Vec<_>>();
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
        let quotas = vec![quota(Volumes, 4, 0), quota(PrimaryStorage, 199, 0)];
        observed.allowance = Reading::Known(allowed(quotas));
        let plan = crate::planner::plan(&desired, &observed);
        let all_obstacles = plan.obstacles();
        let needed = all_obstacles.iter().filter_map(|obstacle| obstacle.message.rsplit(", ").next());
        assert_eq!(needed.collect::<Vec<_>>(), ["5 more needed", "200 more needed"]);
    }

    #[test]
    fn unreadable_limits_are_a_remark() {
        let desired = desired(1, 1);
        let mut observed = empty_zone(&desired);
        allowance_of(&mut observed).remarks.push("the account's limits: not allowed".to_owned());
        let plan = crate::planner::plan(&desired, &observed);
        assert!(!plan.is_empty() && plan.obstacles().is_empty(), "{plan}");
        assert_eq!(plan.remarks(), observed.known_allowance().remarks);
    }

    proptest! {
        #[test]
        fn plan_is_refused_exactly_if_it_exceeds_a_limit(
            masters in 1u16..6, agents in 0u16..30, limit in 0u64..60, used in 0u64..60,
        ) {
            let desired = desired(masters, agents);
            let mut observed = empty_zone(&desired);
            observed.allowance = Reading::Known(allowed(vec![quota(Machines, limit, used)]));
            let plan = crate::planner::plan(&desired, &observed);
            let fits = used + u64::from(masters + agents) <= limit;
            prop_assert_eq!(plan.obstacles().is_empty(), fits);
        }
    }
}
