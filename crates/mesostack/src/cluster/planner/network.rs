//! Differences between the file and a network that prevent a plan.

use cloudstack::{Id, is_same_name};

use crate::cluster::{
    desired::Desired,
    state::{Observed, Obstacle},
};

pub(super) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let wanted = &desired.spec.network;
    let Some(network) = &observed.network else {
        obstacles.extend(observed.networks_of_same_name.first().map(|id| taken_name(desired, observed, id)));
        return;
    };
    if !is_same_name(&network.reference.name, &wanted.name) {
        let message = format!(
            "cluster {} is in network {}, but the file says {}",
            desired.cluster(),
            network.reference.name,
            wanted.name
        );
        obstacles.push(
            Obstacle::new("network.name", message)
                .with_help("mesostack does not rename networks: write the existing name into the file"),
        );
    }
    if let Some(range) = network.range
        && range != wanted.range
    {
        let message = format!("the network has the range {range}, which cannot be changed");
        obstacles.push(
            Obstacle::new("network.range", message)
                .with_help("restore the range in the file, or destroy the cluster first"),
        );
    }
}

/// Reports that a network of others has the name of the cluster's network.
fn taken_name(desired: &Desired, observed: &Observed, network: &Id) -> Obstacle {
    let (what, help) = match &observed.owner_of_same_name {
        Some(owner) => (
            format!("belongs to cluster {owner}"),
            format!("a cluster cannot be renamed: `name = \"{owner}\"` in [cluster] manages it. A second cluster needs another network.name"),
        ),
        None => (
            "does not belong to this cluster".to_owned(),
            "`mesostack adopt` takes over a cluster in it, such as Terraform's. For a new cluster, choose another name".to_owned(),
        ),
    };
    let message = format!("network {} ({network}) exists and {what}", desired.spec.network.name);
    Obstacle::new("network.name", message).with_help(help)
}
