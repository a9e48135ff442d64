//! The steps that record the sources which the nodes' own firewalls admit, and that lead to nodes with an earlier list.

use mesostack_config::AdmittedSources;
use mesostack_node::SSH_PORT;

use super::Prerequisites;
use crate::{
    desired::Desired,
    plan::Plan,
    record::SetUpMark,
    state::{Observed, OpenPortRange},
    steps::{AdmitSources, ReachNodes, RefuseSources},
};

/// Adds a step for each port whose recorded sources differ from the wanted ones. No node may be set up before the returned steps.
pub(super) fn steps(
    desired: &Desired,
    observed: &Observed,
    before: &Prerequisites,
    plan: &mut Plan,
) -> Vec<usize> {
    let Some(shared) = &desired.spec.shared_network else { return Vec::new() };
    let recorded = &observed.record().admitted_sources;
    // New machines wait for the other tags, so those are written first.
    let after = before.network.iter().copied().chain(before.tags).collect::<Vec<_>>();
    let mut steps = Vec::new();
    for opening in without(&shared.admitted, recorded) {
        steps.push(plan.add(AdmitSources { opening }, after.clone(), []));
    }
    // A repair after a killed run finds a source for SSH at any moment.
    let admitted = [after, steps.clone()].concat();
    for opening in without(recorded, &shared.admitted) {
        steps.push(plan.add(RefuseSources { opening }, admitted.clone(), []));
    }
    steps
}

/// Adds the step that leads to nodes whose firewalls can lack a source for SSH: the file has a new one, or a set-up was interrupted.
pub(super) fn reach_nodes(
    desired: &Desired,
    observed: &Observed,
    opened: &[usize],
    plan: &mut Plan,
) -> Option<usize> {
    let shared = desired.spec.shared_network.as_ref()?;
    let record = observed.record();
    let has_new_source =
        without(&shared.admitted, &record.admitted_sources).iter().any(|opening| opening.first == SSH_PORT);
    let can_lack_source = |name: &str| {
        has_new_source
            || record.is_reconfiguring_masters
            || record.node(name).set_up_mark.as_ref().is_some_and(SetUpMark::is_reconfiguring)
    };
    let mut names = desired.machines.iter().map(|wanted| wanted.host_name.as_str());
    let is_needed = desired.changes.only.is_none()
        && names.any(|name| observed.is_in_service(name) && can_lack_source(name));
    is_needed.then(|| plan.add(ReachNodes {}, opened.iter().copied(), []))
}

/// Lists the sources of each port that `others` lacks.
fn without(all: &AdmittedSources, others: &AdmittedSources) -> Vec<OpenPortRange> {
    let openings = all.iter().map(|(port, sources)| {
        let is_among_others = |source| others.get(port).is_some_and(|others| others.contains(source));
        let sources = sources.iter().filter(|source| !is_among_others(*source)).copied().collect();
        OpenPortRange { first: *port, last: *port, sources }
    });
    openings.filter(|opening| !opening.sources.is_empty()).collect()
}
