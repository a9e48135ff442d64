//! The findings about machines that the cloud destroys or stops at the end of their leases.

use std::collections::BTreeMap;

use cloudstack::resource::LeaseAction;
use jiff::Timestamp;
use mesostack_cluster::Observed;
use mesostack_config::HostName;
use mesostack_node::{Cause, Problem};

/// Returns one warning for the nodes that will be destroyed, and one for the nodes that will be stopped.
pub fn lease_problems(cluster: &str, observed: &Observed, now: Timestamp) -> Vec<Problem> {
    let mut by_action = BTreeMap::<bool, Vec<_>>::new();
    for machine in observed.machines.iter().filter(|machine| machine.state.is_usable()) {
        if let Some(lease) = observed.machine_leases.get(&machine.reference.id)
            && let Some(node) = HostName::without_cluster(cluster, &machine.reference.name)
        {
            by_action.entry(lease.action != LeaseAction::Stop).or_default().push((lease.end, node));
        }
    }
    let problems = by_action.into_iter().filter_map(|(destroys, mut leases)| {
        leases.sort_unstable();
        let (end, _) = leases.first()?;
        let cause = Cause::LeasesEnd {
            nodes: leases.iter().map(|(_, node)| (*node).to_owned()).collect(),
            destroys,
            first_end: end.strftime("%Y-%m-%d %H:%M UTC").to_string(),
            days_left: end.duration_since(now).as_hours() / 24,
        };
        Some(Problem { node: None, cause })
    });
    problems.collect()
}
