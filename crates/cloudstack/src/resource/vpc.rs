//! VPCs: one router for several networks, which are called tiers.

use super::network::Network;
use super::network_offering::NetworkService;
use crate::command::command;
use crate::id::Id;
use crate::lenient::reply_struct;

reply_struct! {
    /// A VPC.
    Vpc {
        /// Id of the VPC.
        "id" id: Id,
        /// Name of the VPC; not unique.
        "name" name: String,
        /// `Enabled`, also without a router; `Inactive` during the deletion.
        "state" state: String,
        /// Address range that contains the ranges of all tiers.
        "cidr" cidr: String,
        /// True when the VPC has two routers. Each has an address in every tier besides the gateway's.
        "redundantvpcrouter" redundant_router: bool,
        /// Id of the zone.
        "zoneid" zone_id: Id,
        /// Name of the zone.
        "zonename" zone_name: String,
        /// Services of the router.
        "service" service: Vec<NetworkService>,
        /// The tiers.
        "network" tiers: Vec<Network>,
    }
}

command! {
    /// Lists VPCs.
    ListVpcs("listVPCs") lists Vpc;
    optional {
        /// The VPC with this id.
        id: Id,
        /// Only VPCs in this zone.
        zone_id: Id,
    }
}
