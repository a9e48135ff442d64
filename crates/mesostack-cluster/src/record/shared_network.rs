//! The record of a cluster in a shared network.
//!
//! Users may not tag such a network, and several clusters can be in it. So the tags are on a security group without rules or
//! members, and their copy is on a second group. Users can create groups in every cloud, also where no network has any.

use std::net::Ipv4Addr;

use cloudstack::{
    Id,
    resource::{Network, SecurityGroup},
};
use ipnet::Ipv4Net;
use mesostack_config::AdmittedSources;

use super::{Record, TagKind, copy::complete_from_copy};
use crate::state::{GroupUse, RecordCopy};

/// Replaces the tags of a listed shared network by those of one cluster, from the cluster's groups. Returns the copy.
pub(crate) fn take_record_of_groups(
    network: &mut Network,
    cluster: &str,
    groups: &[SecurityGroup],
) -> RecordCopy {
    let group = |of: GroupUse| of.find(groups, cluster, &network.id);
    let tags = group(GroupUse::Record).map(|group| group.tags.clone());
    let copy = group(GroupUse::Copy).map(|group| (&group.id, group.tags.as_slice()));
    network.tags = tags.unwrap_or_default();
    complete_from_copy(network, copy)
}

/// Reads the port and the source in the key of a tag.
pub(super) fn read_admitted_source(subject: &str) -> Option<(u16, Ipv4Net)> {
    let (port, source) = subject.split_once('-')?;
    Some((port.parse().ok()?, source.parse().ok()?))
}

impl Record<'_> {
    /// Returns `network.range` of a cluster in a shared network.
    pub(crate) fn nodes_range(self) -> Option<Ipv4Net> {
        self.value(TagKind::NodesRange, "")?.parse().ok()
    }

    /// Returns the id of a cluster in a shared network.
    pub(crate) fn cluster_id(self) -> Option<Id> {
        self.value(TagKind::ClusterId, "").map(Id::from)
    }

    /// Returns the applied `access.allow` and `ingress.allow` of a cluster in a shared network, with the sources in order.
    pub(crate) fn admitted_sources(self) -> AdmittedSources {
        let mut admitted = AdmittedSources::new();
        for (port, source) in
            self.all(TagKind::AdmittedSource).filter_map(|(subject, _)| read_admitted_source(subject))
        {
            admitted.entry(port).or_default().push(source);
        }
        admitted.values_mut().for_each(|sources| sources.sort());
        admitted
    }

    /// Returns the address that a master's last machine in a shared network has had.
    pub(crate) fn machine_address(self, host_name: &str) -> Option<Ipv4Addr> {
        self.value(TagKind::MachineAddress, host_name)?.parse().ok()
    }
}
