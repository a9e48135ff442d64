//! Images of the nodes, which the cloud reports.

use std::collections::BTreeMap;

use mesostack_cluster::Observed;
use mesostack_node::{Cause, Problem};

/// Finds out whether the cluster's nodes come from different images. Nodes that others set up do not count.
pub fn image_problem(cluster: &str, observed: &Observed) -> Option<Problem> {
    let prefix = format!("{cluster}-");
    let mut images = BTreeMap::<String, Vec<String>>::new();
    for machine in observed.machines.iter().filter(|machine| !observed.is_adopted(machine)) {
        let Some(node) = machine.reference.name.strip_prefix(&prefix) else { continue };
        let image = format!("{} ({})", machine.template.name, machine.template.id);
        images.entry(image).or_default().push(node.to_owned());
    }
    let cause = Cause::DifferentImages(images.into_iter().collect());
    matches!(&cause, Cause::DifferentImages(images) if images.len() > 1)
        .then_some(Problem { node: None, cause })
}
