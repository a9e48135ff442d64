//! The steps that record the sources which the nodes' own firewalls admit.

use mesostack_config::AdmittedSources;

use super::Prerequisites;
use crate::{
    desired::Desired,
    plan::Plan,
    state::{Observed, OpenPortRange},
    steps::{AdmitSources, RefuseSources},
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

/// Lists the sources of each port that `others` lacks.
fn without(all: &AdmittedSources, others: &AdmittedSources) -> Vec<OpenPortRange> {
    let openings = all.iter().map(|(port, sources)| {
        let is_among_others = |source| others.get(port).is_some_and(|others| others.contains(source));
        let sources = sources.iter().filter(|source| !is_among_others(*source)).copied().collect();
        OpenPortRange { first: *port, last: *port, sources }
    });
    openings.filter(|opening| !opening.sources.is_empty()).collect()
}
