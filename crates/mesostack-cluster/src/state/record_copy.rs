//! The copy of a cluster's record. `record` reads and writes it.

use std::collections::BTreeMap;

use cloudstack::Id;

/// The copy of the network's tags, and its differences from the network.
#[derive(Clone, Debug, Default)]
pub struct RecordCopy {
    /// The load balancer rule that has the copy as its tags, or that is to get the copy. In a shared network, it is a security group.
    pub(crate) rule: Option<Id>,
    /// The tags of mesostack on that rule.
    pub(crate) tags: BTreeMap<String, String>,
    /// The tags of mesostack that the network has in the cloud. Discovery can add to the tags of [`Network`](super::Network), and
    /// the next change of the record writes those additions.
    pub(crate) on_network: Option<BTreeMap<String, String>>,
    /// The keys of the tags that others have deleted from the network, and that were read from the copy.
    pub(crate) deleted: Vec<String>,
    /// True if the copy has exactly the tags of the network.
    pub(crate) is_current: bool,
    /// True if others have deleted all tags of mesostack from the network.
    pub(crate) is_whole_record: bool,
    /// The server's time at which the newest root disk was created, if that disk is newer than the last set-up.
    pub(crate) newest_root_disk: Option<jiff::Timestamp>,
}
