//! The networks of an account, each with the record of its cluster.

use std::collections::BTreeSet;

use cloudstack::{
    Client, Error,
    resource::{ListLoadBalancerRules, ListNetworks, ListSecurityGroups, Network},
};

use crate::{
    convert,
    record::{add_deleted_tags, take_record_of_groups},
    state::GroupUse,
};

/// Lists the networks with the tags that others have deleted. A shared network is listed once for each cluster in it.
pub(super) async fn with_records(client: &Client) -> Result<Vec<Network>, Error> {
    let networks = ListNetworks::new();
    let rules = ListLoadBalancerRules::new();
    let (mut networks, rules) = tokio::try_join!(client.list(&networks), client.list(&rules))?;
    add_deleted_tags(&mut networks, &rules);
    let shared = networks.extract_if(.., |network| convert::is_shared(network)).collect::<Vec<_>>();
    if shared.is_empty() {
        return Ok(networks);
    }
    let groups = match client.list(&ListSecurityGroups::new().keyword(GroupUse::PREFIX)).await {
        // A role without the command has no cluster in a shared network.
        Err(error) if error.is_forbidden() => Vec::new(),
        listed => listed?,
    };
    for network in shared {
        let names =
            groups.iter().flat_map(|group| GroupUse::ALL.map(|of| of.cluster_in(&group.name, &network.id)));
        for cluster in names.flatten().collect::<BTreeSet<_>>() {
            let mut of_cluster = network.clone();
            take_record_of_groups(&mut of_cluster, cluster, &groups);
            // The cluster is younger than the network, and groups have no time.
            of_cluster.created = None;
            networks.push(of_cluster);
        }
    }
    Ok(networks)
}
