//! Marathon's services while its version changes.

use super::empty_plan;
use crate::{
    cluster::{
        desired::Desired,
        plan::Plan,
        state::{Observed, identity},
        steps::{SwitchMarathon, WriteTags},
    },
    config::{NodeName, Role},
};

/// Plans to start and stop Marathon on masters. While it is stopped on one, a tag of the network says so; `is_over` removes
/// the tag.
pub fn plan_marathon(
    desired: &Desired,
    observed: &Observed,
    (start, stop): (&[NodeName], &[NodeName]),
    is_over: bool,
) -> Plan {
    let mut plan = empty_plan(desired, observed);
    let tag = identity::MARATHON_STOPPED.to_owned();
    let marked = (!is_over && observed.tag(&tag).is_none()).then(|| {
        let set = vec![(tag.clone(), identity::FLAG_VALUE.to_owned())];
        plan.add(WriteTags { set, host_keys: Vec::new(), drop: Vec::new() }, [], [])
    });
    let mut switched = Vec::new();
    for (names, runs) in [(start, true), (stop, false)] {
        let is_named = |number| names.contains(&NodeName { role: Role::Master, number });
        for wanted in desired.masters().filter(|wanted| is_named(wanted.node.number)) {
            let (host_name, node) = (wanted.host_name.clone(), wanted.node.clone());
            switched.push(plan.add(SwitchMarathon { host_name, node, runs }, marked, []));
        }
    }
    if is_over {
        plan.add(WriteTags { set: Vec::new(), host_keys: Vec::new(), drop: vec![tag] }, switched, []);
    }
    plan
}

impl Observed {
    /// Returns whether an upgrade has stopped Marathon on masters, and was interrupted.
    pub fn is_marathon_stopped(&self) -> bool {
        self.tag(identity::MARATHON_STOPPED).is_some()
    }
}
