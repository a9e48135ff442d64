//! The step that brings the substitute agents in the nodes' `/etc/hosts` up to date.

use crate::{
    desired::{Desired, adopted, hosts_mark},
    plan::Plan,
    state::Observed,
    steps::{Action, WriteHosts},
};

/// Adds a last step if a node has other lines than it needs, or if machines leave a cluster that has substitutes.
///
/// A plan does not know which deployment ends as a substitute. The step that awaits the nodes' health writes its line.
pub(super) fn add_step(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let lines = desired.substitute_lines(&desired.other_addresses(observed));
    let is_outdated = desired.machines.iter().any(|wanted| {
        let name = &wanted.host_name;
        let mark = hosts_mark(&lines, observed.record().node(name).host_key.as_deref());
        observed.record().node(name).hosts_digest != mark
            && observed.is_in_service(name)
            && adopted::machine(desired, observed, &wanted.node).is_none()
    });
    let discards = || plan.steps.iter().any(|step| matches!(step.action, Action::Discard(_)));
    if is_outdated || !lines.is_empty() && discards() {
        plan.add(WriteHosts {}, [], 0..plan.steps.len());
    }
}
