//! Finds the cluster's network, and the networks that could be mistaken for it.

use std::collections::BTreeMap;

use cloudstack::{Id, is_same_name, resource};

use crate::{
    convert,
    desired::Desired,
    discovery::Error,
    record::is_left_network,
    state::{Observed, RecordCopy, identity},
};

/// Finds the cluster's network among those of the account. The result also has the zone, if a network names it.
///
/// The network has the cluster's tag. A run that was interrupted before it wrote the tag leaves a network
/// with the cluster's name and display text. Further networks of that kind are duplicates: something between
/// client and server repeated the call. A tier of the file's `vpc` may have the name of a network outside of that VPC.
pub(super) fn find(
    desired: &Desired,
    networks: &[resource::Network],
    vpc: Option<&Id>,
) -> Result<Observed, Error> {
    let spec = &desired.spec;
    let mut observed = Observed::default();
    let mut described = Vec::new();
    let mut outside = Vec::new();
    for network in networks {
        let is_outside = vpc.is_some() && network.vpc_id.as_ref() != vpc;
        let is_left = is_left_network(network, desired.cluster());
        let has_description = network.display_text == identity::description(desired.cluster());
        let network = convert::network(network);
        if is_left {
            if network.zone.matches(&spec.cloud.zone) {
                observed.removed.networks.push(network.reference);
            }
            continue;
        }
        if !network.zone.matches(&spec.cloud.zone) {
            let ours = match network.record.cluster.as_deref() {
                Some(cluster) => cluster == desired.cluster(),
                None => has_description,
            };
            if ours {
                observed.zone_with_same_cluster_name = Some(network.zone);
            }
            continue;
        }
        observed.catalogue.zone.get_or_insert_with(|| network.zone.clone());
        if network.record.cluster.is_none() {
            observed.changes_of_others.untagged_networks.insert(network.reference.id.clone());
        }
        let same_name = is_same_name(&network.reference.name, &spec.network.name);
        match (network.record.cluster.as_deref(), &observed.network) {
            (Some(cluster), Some(other)) if cluster == desired.cluster() => {
                return Err(Error::DuplicateNetworks {
                    cluster: desired.cluster().to_owned(),
                    first: other.reference.id.clone(),
                    second: network.reference.id,
                });
            }
            (Some(cluster), None) if cluster == desired.cluster() => observed.network = Some(network),
            (None, _) if same_name && has_description => {
                described.push(network);
            }
            _ if same_name && !spec.network.existing && is_outside => outside.push(network.reference.id),
            (owner, _) if same_name && !spec.network.existing => {
                if observed.networks_of_same_name.is_empty() {
                    observed.owner_of_same_name = owner.map(str::to_owned);
                    observed.changes_of_others.vpc_of_named_network =
                        network.tier.as_ref().map(|tier| tier.vpc.name.clone());
                }
                observed.networks_of_same_name.push(network.reference.id);
            }
            _ => {}
        }
    }
    // All runs choose the same network.
    described.sort_by(|one, other| one.reference.id.as_str().cmp(other.reference.id.as_str()));
    let mut described = described.into_iter();
    observed.network = observed.network.or_else(|| described.next());
    observed.duplicate_networks = described.map(|network| network.reference.id).collect();
    // They prevent no new tier. The plans of an existing cluster name them, and so do its saved plans.
    if observed.network.is_some() {
        observed.networks_of_same_name.extend(outside);
    }
    Ok(observed)
}

impl Observed {
    /// Adds the copy of the tags of the cluster's network, from the copies of all networks.
    pub(super) fn with_record_copy(self, mut copies: BTreeMap<Id, RecordCopy>) -> Self {
        let own = self.network.as_ref().and_then(|network| copies.remove(&network.reference.id));
        Self { record_copy: own.unwrap_or_default(), ..self }
    }
}
