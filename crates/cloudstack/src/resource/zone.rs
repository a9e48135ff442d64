//! Zones: the data centres of a cloud.

use super::tag::Tag;
use crate::command::command;
use crate::id::Id;
use crate::lenient::reply_struct;

reply_struct! {
    /// A zone.
    Zone {
        /// Id of the zone.
        "id" id: Id,
        /// Name of the zone.
        "name" name: String,
        /// `Advanced` (isolated networks with virtual routers) or `Basic`.
        "networktype" network_type: String,
        /// `Enabled` or `Disabled`. Users see only enabled zones.
        "allocationstate" allocation_state: String,
        /// True when the zone uses security groups.
        "securitygroupsenabled" security_groups_enabled: bool,
        /// True when disks may be on the local storage of hosts.
        "localstorageenabled" local_storage_enabled: Option<bool>,
        /// Tags of the zone.
        "tags" tags: Vec<Tag>,
    }
}

command! {
    /// Lists the zones that the caller may use.
    ListZones("listZones") lists Zone;
    optional {
        /// The zone with this id.
        id: Id,
        /// The zone with exactly this name.
        name: String,
        /// `false` lists only zones in which the caller has virtual machines.
        available: bool,
    }
}
