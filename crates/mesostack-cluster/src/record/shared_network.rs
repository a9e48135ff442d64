//! The record of a cluster in a shared network.
//!
//! Users may not tag such a network, and several clusters can be in it. So the tags are on a security group without rules or
//! members, and their copy is on a second group. Users can create groups in every cloud, also where no network has any.

use cloudstack::resource::{Network, SecurityGroup};
use ipnet::Ipv4Net;

use super::copy::complete_from_copy;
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
