//! The image of the virtual machines that a repair creates.

use std::collections::BTreeMap;

use super::Repair;
use crate::{
    cluster::{Desired, Observed},
    node::Status,
};

/// Makes a repair use the image that the cluster runs, as long as the cloud has it.
///
/// The newest image may be untested, or have another Marathon. So a master gets the image of the leading Marathon. Otherwise
/// the most frequent image of the node's role counts.
pub fn keep_running_image(observed: &mut Observed, desired: &Desired, repair: &Repair, status: &Status) {
    let role = repair.nodes().first().map(|node| node.role);
    let mut uses = BTreeMap::new();
    for wanted in
        desired.with_existing_agents(observed).machines.iter().filter(|wanted| Some(wanted.node.role) == role)
    {
        let machine = observed.machine(&wanted.host_name).filter(|machine| {
            !observed.is_adopted(machine)
                && observed.catalogue.template_sizes.contains_key(&machine.template.id)
        });
        let Some(image) = machine.map(|machine| &machine.template) else { continue };
        let (leads, count, _) = uses.entry(&image.id).or_insert((false, 0, image));
        *leads |= status.leading_marathon == Some(wanted.node.name());
        *count += 1;
    }
    if let Some((.., image)) = uses.into_values().max_by_key(|(leads, count, _)| (*leads, *count)) {
        observed.catalogue.template = Some(image.clone());
    }
}
