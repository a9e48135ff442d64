//! Changes that others have made to the cluster's resources, and that a comparison with the file does not show.

use std::collections::BTreeSet;

use cloudstack::Id;
use ipnet::Ipv4Net;

use super::Obstacle;

/// Changes by another user or tool, as discovery has found them.
#[derive(Clone, Debug, Default)]
pub struct ChangesOfOthers {
    /// Reports of the cluster's machines that its network or its record no longer leads to. They prevent every change.
    pub(crate) separated_machines: Vec<Obstacle>,
    /// The report that the cluster's own network has lost its tags, and that there is no copy. Only a destruction is possible.
    pub lost_record: Option<Obstacle>,
    /// The zone's networks that no cluster is in by their tags. Others may have deleted the tags of one of them.
    pub(crate) untagged_networks: BTreeSet<Id>,
    /// The machines in such a network that has the name of the cluster's own network. They may be an adopted cluster's.
    pub(crate) machines_in_named_network: Vec<String>,
    /// The name of the VPC, if a tier of others has the name of the cluster's own network.
    pub(crate) vpc_of_named_network: Option<String>,
    /// All rules of the cluster's own ACL list.
    pub(crate) acl_rules: Vec<AclRule>,
    /// Changes that keep the cluster from working and that no step undoes.
    pub(crate) unresolved: Vec<UnresolvedChange>,
    /// Host names of the nodes whose root disks are newer than their set-up.
    pub(crate) reinstalled: BTreeSet<String>,
    /// Host names of the agents whose data disks have lost their tag.
    pub(crate) untagged_disks: Vec<String>,
}

impl ChangesOfOthers {
    /// Returns true if a rule of the cluster's ACL list denies SSH to any part of this range.
    pub fn denies_ssh(&self, range: &Ipv4Net) -> bool {
        let mut denied = self.acl_rules.iter().filter(|rule| !rule.allows).flat_map(|rule| &rule.ssh_sources);
        denied.any(|denied| denied.contains(range) || range.contains(denied))
    }
}

/// A rule of an ACL list, reduced to its effect on SSH.
#[derive(Clone, Debug)]
pub(crate) struct AclRule {
    pub(crate) id: Id,
    /// The rule's place. Of the matching rules, the rule with the lowest number decides.
    pub(crate) number: i64,
    pub(crate) allows: bool,
    /// The sources whose connections to SSH the rule matches.
    pub(crate) ssh_sources: Vec<Ipv4Net>,
    /// Text that plans and messages show.
    pub(crate) text: String,
}

/// A change that the user has to undo.
#[derive(Clone, Debug)]
pub(crate) struct UnresolvedChange {
    pub(crate) what: String,
    pub(crate) remedy: String,
}
