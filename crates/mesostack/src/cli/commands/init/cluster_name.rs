//! Chooses the cluster's name. `apply` changes the cluster that has the file's name, so only the user may choose a name in use.

use mesostack_cluster::inventory::{ClusterSummary, KeptDisk};
use mesostack_config::{DEFAULT_NAME, NodeName};

use super::{interview::Interview, printable};

const KEY: &str = "cluster.name";

/// Keeps a name that is free or that the user has set, and otherwise adds the lowest free number.
///
/// A name with kept disks is not free: a new cluster would get these disks, and its Marathon would destroy their volumes.
pub(super) fn choose(interview: &mut Interview<'_>, clusters: &[ClusterSummary], disks: &[KeptDisk]) {
    let wanted = interview.proposal.text(KEY).unwrap_or(DEFAULT_NAME).to_owned();
    if interview.is_fixed(KEY) {
        let same = clusters.iter().filter(|cluster| cluster.name == wanted);
        interview.warnings.extend(same.map(|ClusterSummary { name, zone, .. }| {
            printable(&format!(
                "the account already has a cluster {name} in zone {zone}. In that zone, `apply` with this file changes that \
                 cluster, and removes the nodes that the file does not have"
            ))
        }));
        return;
    }
    let is_taken = |name: &str| {
        clusters.iter().any(|cluster| cluster.name == name)
            || disks.iter().any(|disk| NodeName::of_host(name, &disk.agent).is_some())
    };
    if !is_taken(&wanted) {
        return;
    }
    let free =
        (2..).map(|number| format!("{wanted}{number}")).find(|name| !is_taken(name)).unwrap_or_default();
    interview.chosen.push(format!(
        "{KEY} = \"{free}\": the account has a cluster {wanted}, or its kept disks. For a file of that cluster, add \
         --force --set {KEY}={wanted}"
    ));
    interview.proposal.set(KEY, free);
}
