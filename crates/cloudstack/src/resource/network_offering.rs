//! Network offerings: types of networks, by the services of their routers.

use crate::command::command;
use crate::id::Id;
use crate::lenient::{TextList, reply_struct};

reply_struct! {
    /// A type of network.
    NetworkOffering {
        /// Id of the offering.
        "id" id: Id,
        /// Name, such as `DefaultIsolatedNetworkOfferingWithSourceNatService`.
        "name" name: String,
        /// Description of the offering.
        "displaytext" display_text: String,
        /// `Enabled` or `Disabled`. A disabled offering cannot be used for new networks.
        "state" state: String,
        /// `Isolated`, `L2` or `Shared`.
        "guestiptype" guest_ip_type: String,
        /// `NATTED` or `ROUTED`; absent in most offerings.
        "networkmode" network_mode: Option<String>,
        /// `Guest` for all offerings that users can choose.
        "traffictype" traffic_type: String,
        /// True when outgoing traffic is allowed unless an egress rule denies it.
        "egressdefaultpolicy" egress_default_policy: Option<bool>,
        /// True when one public address can be used for several purposes at once.
        "conservemode" conserve_mode: Option<bool>,
        /// True when a network is implemented at its creation, not with its first virtual machine.
        "ispersistent" is_persistent: bool,
        /// True when the offering is for tiers of VPCs.
        "forvpc" for_vpc: bool,
        /// True when the creation of a network requires a VLAN.
        "specifyvlan" specify_vlan: bool,
        /// Ids of the zones that have the offering; empty for all zones.
        "zoneid" zone_ids: TextList,
        /// Services of the router.
        "service" service: Vec<NetworkService>,
    }
}

reply_struct! {
    /// A service of the router of a network.
    NetworkService {
        /// `Dhcp`, `Dns`, `UserData`, `Firewall`, `Lb`, `SourceNat`, `StaticNat`, `PortForwarding`, …
        "name" name: String,
        /// Providers of the service.
        "provider" providers: Vec<ServiceProvider>,
    }
}

reply_struct! {
    /// A provider of a network's service.
    ServiceProvider {
        /// `VirtualRouter`, `VpcVirtualRouter`, `InternalLbVm`, `ConfigDrive`, …
        "name" name: String,
    }
}

command! {
    /// Lists network offerings, enabled and disabled ones. `state` selects one of the two.
    ListNetworkOfferings("listNetworkOfferings") lists NetworkOffering;
    optional {
        /// The offering with this id.
        id: Id,
        /// The offering with exactly this name.
        name: String,
        /// Only offerings for this zone.
        zone_id: Id,
        /// `Enabled` or `Disabled`.
        state: String,
        /// `Isolated`, `L2` or `Shared`.
        guest_ip_type: String,
        /// `true` lists only offerings for tiers of VPCs, `false` only others.
        for_vpc: bool,
    }
}
