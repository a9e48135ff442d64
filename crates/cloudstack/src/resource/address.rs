//! Public addresses, and static NAT of a whole address to a virtual machine.

use std::net::Ipv4Addr;

use super::success::Success;
use super::tag::Tag;
use crate::command::command;
use crate::id::Id;
use crate::lenient::reply_struct;
use crate::parameters::TagList;

reply_struct! {
    /// A public address.
    PublicIpAddress {
        /// Id of the address.
        "id" id: Id,
        /// The address itself.
        "ipaddress" ip_address: Option<Ipv4Addr>,
        /// `Allocating`, `Allocated`, `Reserved`, `Releasing`, `Free`.
        "state" state: String,
        /// True when it is the source NAT address of its network.
        "issourcenat" is_source_nat: bool,
        /// True when static NAT maps it to a virtual machine.
        "isstaticnat" is_static_nat: bool,
        /// Id of the network that uses the address.
        "associatednetworkid" associated_network_id: Option<Id>,
        /// Name of the network.
        "associatednetworkname" associated_network_name: Option<String>,
        /// Id of the VPC that has the address. A tier uses the address only while a rule leads there.
        "vpcid" vpc_id: Option<Id>,
        /// Id of the virtual machine, with static NAT.
        "virtualmachineid" virtual_machine_id: Option<Id>,
        /// Private address of the virtual machine, with static NAT.
        "vmipaddress" vm_ip_address: Option<Ipv4Addr>,
        /// Purpose of the address; absent on some servers.
        "purpose" purpose: Option<String>,
        /// True when rules exist on the address.
        "hasrules" has_rules: Option<bool>,
        /// Id of the zone.
        "zoneid" zone_id: Id,
        /// Name of the account.
        "account" account: String,
        /// Tags of the address.
        "tags" tags: Vec<Tag>,
        /// Time of allocation.
        "allocated" allocated: Option<jiff::Timestamp>,
    }
}

command! {
    /// Allocates a public address. The first address of an isolated network becomes its source NAT address.
    ///
    /// Each call allocates another address. List the addresses before you repeat a call whose outcome is unknown.
    AssociateIpAddress("associateIpAddress") starts PublicIpAddress;
    optional {
        /// Network that will use the address. It cannot be a tier.
        network_id: Id,
        /// VPC whose tiers will use the address.
        vpc_id: Id,
        /// Zone to allocate in, when no network will use the address yet.
        zone_id: Id,
        /// The address itself.
        ip_address: Ipv4Addr,
    }
}

command! {
    /// Releases an address and deletes all rules on it. The source NAT address of a running network cannot be released
    /// (530).
    DisassociateIpAddress("disassociateIpAddress") starts Success;
    required {
        /// Id of the public address.
        id: Id,
    }
}

command! {
    /// Reserves a free address for the account, without a network. Succeeds if the account has reserved it already.
    ReserveIpAddress("reserveIpAddress") changes PublicIpAddress;
    required {
        /// Id of the public address.
        id: Id,
    }
}

command! {
    /// Ends the reservation of an address. Succeeds for a free address, and refuses an allocated one (431).
    ReleaseIpAddress("releaseIpAddress") changes Success;
    required {
        /// Id of the public address.
        id: Id,
    }
}

command! {
    /// Lists public addresses. Only allocated ones are listed unless `allocated_only` is `false`.
    ListPublicIpAddresses("listPublicIpAddresses") lists PublicIpAddress;
    optional {
        /// The address with this id.
        id: Id,
        /// The address itself.
        ip_address: Ipv4Addr,
        /// Only addresses that this network uses.
        associated_network_id: Id,
        /// Only addresses of this VPC.
        vpc_id: Id,
        /// `true` lists only source NAT addresses, `false` only others.
        is_source_nat: bool,
        /// `true` lists only addresses with static NAT, `false` only others.
        is_static_nat: bool,
        /// `false` also lists reserved and free addresses.
        allocated_only: bool,
        /// Only addresses in this state, such as `Free`.
        state: String,
        /// Only addresses in this zone.
        zone_id: Id,
        /// Includes addresses of other accounts; for administrators.
        list_all: bool,
    }
    maps {
        /// Only addresses with one of these tags.
        tags: TagList,
    }
}

command! {
    /// Maps a whole public address to a virtual machine. The server refuses source NAT addresses and addresses with
    /// rules.
    EnableStaticNat("enableStaticNat") changes Success;
    required {
        /// Id of the public address.
        ip_address_id: Id,
        /// Id of the virtual machine.
        virtual_machine_id: Id,
    }
    optional {
        /// Network of the virtual machine, when it has several.
        network_id: Id,
        /// Private address of the virtual machine, when it has several.
        vm_guest_ip: Ipv4Addr,
    }
}

command! {
    /// Disables static NAT of an address.
    DisableStaticNat("disableStaticNat") starts Success;
    required {
        /// Id of the public address.
        ip_address_id: Id,
    }
}
