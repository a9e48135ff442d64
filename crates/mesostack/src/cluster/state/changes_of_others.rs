//! Changes that others have made to the cluster's resources, and that a comparison with the file does not show.

use std::collections::BTreeSet;

use cloudstack::Id;

use super::Obstacle;

/// Changes by another user or tool, as discovery has found them.
#[derive(Clone, Debug, Default)]
pub struct ChangesOfOthers {
    /// Reports of the cluster's machines that its network or its record no longer leads to. They prevent every change.
    pub(in crate::cluster) separated_machines: Vec<Obstacle>,
    /// The report that the cluster's own network has lost its tags, and that there is no copy. Only a destruction is possible.
    pub(in crate::cluster) lost_record: Option<Obstacle>,
    /// The zone's networks that no cluster is in by their tags. Others may have deleted the tags of one of them.
    pub(in crate::cluster) untagged_networks: BTreeSet<Id>,
    /// The machines in such a network that has the name of the cluster's own network. They may be an adopted cluster's.
    pub(in crate::cluster) machines_in_named_network: Vec<String>,
    /// Changes that keep the cluster from working and that no step undoes, each with its remedy.
    pub(in crate::cluster) unresolved: Vec<(String, String)>,
    /// Host names of the nodes whose root disks are newer than their set-up.
    pub(in crate::cluster) reinstalled: BTreeSet<String>,
    /// Host names of the agents whose data disks have lost their tag.
    pub(in crate::cluster) untagged_disks: Vec<String>,
}
