//! The snapshots of all clusters of an account, each with the reason why it stays.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::{
    Client, Error, Id,
    resource::{self, ListSnapshots, ListVolumes, Volume},
};
use mesostack_config::{HostName, Role};

use super::cluster_of;
use crate::{
    DataDisks, Observed, convert,
    data_disks::{former_agent, tagged_agent},
    discovery::snapshot_locations::of_zone,
    record::snapshots::agent_of,
    storage::retention::{JudgedSnapshot, Owner, judge},
};

/// Lists the finished snapshots of data disks in all zones by the host names of their agents, the newest first.
///
/// Each snapshot comes with the reason why it stays. One call if there are no snapshots, and otherwise four.
///
/// # Errors
/// The first call that failed.
pub async fn snapshots(client: &Client) -> Result<BTreeMap<String, Vec<JudgedSnapshot>>, Error> {
    let mut by_agent = BTreeMap::<_, Vec<_>>::new();
    let listed = unless_forbidden(client.list(&ListSnapshots::new()).await)?;
    if listed.is_empty() {
        return Ok(by_agent);
    }
    let volumes = unless_forbidden(client.list(&ListVolumes::new().type_("DATADISK")).await)?;
    let networks = super::networks::with_records(client).await?;
    let mut seen = BTreeSet::new();
    let mut clusters = Vec::from_iter(clusters_with_data(&listed, &volumes));
    clusters.sort_by_key(|cluster| cluster.zone.is_empty());
    for ClusterInZone { zone, cluster } in clusters {
        let network = networks.iter().find(|network| {
            (network.zone_id == *zone || zone.is_empty()) && cluster_of(network).as_deref() == Some(cluster)
        });
        let mut observed = Observed { network: network.map(convert::network), ..Observed::default() };
        let of_zone = of_zone(&listed, zone, &volumes);
        let mut volumes = Vec::from_iter(volumes.iter().filter(|volume| volume.zone_id == *zone).cloned());
        observed.record().add_deleted_disk_tags(&mut volumes);
        observed.data_disks = DataDisks::among(cluster, &volumes);
        observed.snapshots.add_volumes(cluster, &volumes);
        observed.add_snapshots(of_zone, client.now());
        if observed.has_had_snapshot_policies() && observed.record().policies.known().is_none() {
            unless_forbidden(observed.read_all_policies(client).await)?;
        }
        let agents = match network {
            Some(_) => observed
                .roster(cluster, Role::Agent)
                .iter()
                .map(|agent| agent.name.host_name(cluster))
                .collect(),
            // All agents of a lost cluster wait for their disks.
            None => observed.snapshots.by_agent.keys().cloned().collect(),
        };
        let policies = &observed.applied_policies().unwrap_or_default();
        for judged in judge(&Owner { cluster, agents, policies }, &observed) {
            // A snapshot without a zone can belong to clusters of the same name in several zones.
            if seen.insert(judged.snapshot.id.clone()) {
                by_agent.entry(judged.agent.clone()).or_default().push(judged);
            }
        }
    }
    Ok(by_agent)
}

/// A cluster's name with its zone. Clusters in different zones can have the same name.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ClusterInZone<'a> {
    zone: &'a Id,
    cluster: &'a str,
}

/// Lists the zones and the names of the clusters that have snapshots or data disks.
fn clusters_with_data<'a>(
    snapshots: &'a [resource::Snapshot],
    volumes: &'a [Volume],
) -> BTreeSet<ClusterInZone<'a>> {
    let of_snapshots = snapshots.iter().map(|snapshot| (&snapshot.zone_id, agent_of(snapshot)));
    let of_volumes =
        volumes.iter().map(|volume| (&volume.zone_id, tagged_agent(volume).or(former_agent(volume))));
    of_snapshots
        .chain(of_volumes)
        .filter_map(|(zone, agent)| {
            Some(ClusterInZone { zone, cluster: HostName::cluster_of_agent(agent?)? })
        })
        .collect()
}

/// Returns an empty result if the account's role lacks the command.
fn unless_forbidden<T: Default>(result: Result<T, Error>) -> Result<T, Error> {
    match result {
        Err(error) if error.is_forbidden() => Ok(T::default()),
        other => other,
    }
}
