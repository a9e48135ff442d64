//! Marathon's services while its version changes.

use mesostack_config::{NodeName, Role};

use super::empty_plan;
use crate::{
    desired::Desired,
    plan::{Plan, Remark},
    record::{Entry, TagKind},
    state::{Observed, ResourceRef},
    steps::{Action, SwitchMarathon, WriteTags},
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
    let mut marked = None;
    if !is_over && !observed.record().is_marathon_stopped {
        marked = Some(plan.add(WriteTags::setting(vec![Entry::MarathonStopped.tag()]), [], []));
    }
    let mut switched = Vec::new();
    for (names, runs) in [(start, true), (stop, false)] {
        let is_named = |number| names.contains(&NodeName::master(number));
        for wanted in desired.masters().filter(|wanted| is_named(wanted.node.number)) {
            let host_name = wanted.host_name.clone();
            let node = wanted.node.clone();
            switched.push(plan.add(SwitchMarathon { host_name, node, runs }, marked, []));
        }
    }
    if is_over {
        plan.add(WriteTags::removing(vec![TagKind::MarathonStopped.key()]), switched, []);
    }
    plan
}

/// Plans like [`plan`](super::plan), for commands other than an upgrade: a new master must not run another version of Marathon.
///
/// If it would, `observed` gets the masters' image as that of new machines.
pub(crate) fn plan_with_same_marathon(desired: &Desired, observed: &mut Observed) -> Plan {
    let plan = super::plan(desired, observed);
    if !plan.creates_master() {
        return plan;
    }
    let Some(image) = image_of_other_marathon(desired, observed) else { return plan };
    observed.catalogue.template = Some(image.clone());
    let mut plan = super::plan(desired, observed);
    plan.add_remark(Remark::ImageOfMasters { image });
    plan
}

/// Returns an image of the masters that stay, if all of them are known to run another Marathon than new machines.
fn image_of_other_marathon(desired: &Desired, observed: &Observed) -> Option<ResourceRef> {
    let versions = &observed.catalogue.marathon_versions;
    let new = versions.get(&observed.catalogue.template.as_ref()?.id)?;
    let staying = desired.masters().filter(|master| !desired.changes.replaces(&master.node));
    let machines = staying
        .filter_map(|master| observed.machine(&master.host_name))
        .filter(|machine| machine.state.is_usable());
    let images = machines.map(|machine| &machine.template).collect::<Vec<_>>();
    let has_other = |image: &&ResourceRef| versions.get(&image.id).is_some_and(|version| version != new);
    if images.iter().all(has_other) { images.first().copied().cloned() } else { None }
}

impl Plan {
    /// Returns true if the plan gives a master a new virtual machine.
    pub fn creates_master(&self) -> bool {
        self.steps
            .iter()
            .any(|step| matches!(&step.action, Action::Deploy(deploy) if deploy.node.role == Role::Master))
    }
}
