//! Networks: address ranges of one account, or shared by several.

use std::net::Ipv4Addr;

use super::network_offering::NetworkService;
use super::success::Success;
use super::tag::Tag;
use crate::command::command;
use crate::id::Id;
use crate::lenient::{reply_struct, word_enum};
use crate::parameters::TagList;

word_enum! {
    /// State of a network.
    NetworkState {
        /// Recorded only: no router runs, and changes only change records.
        Allocated = "Allocated",
        /// Set up by the administrator, with a fixed VLAN. A shared network with a stock offering always has this state.
        Setup = "Setup",
        /// Router being started, with the first virtual machine.
        Implementing = "Implementing",
        /// Router running.
        Implemented = "Implemented",
        /// Router being stopped, some time after the last virtual machine stopped.
        Shutdown = "Shutdown",
        /// Being deleted.
        Destroy = "Destroy",
    }
}

reply_struct! {
    /// A network.
    Network {
        /// Id of the network.
        "id" id: Id,
        /// Name of the network; not unique.
        "name" name: String,
        /// Description of the network.
        "displaytext" display_text: String,
        /// State of the network.
        "state" state: NetworkState,
        /// `Isolated`, `L2` or `Shared`.
        "type" type_: String,
        /// Address range, such as `172.16.0.0/24`.
        "cidr" cidr: String,
        /// Address of the gateway. It is the router's address, except in a shared network.
        "gateway" gateway: Option<Ipv4Addr>,
        /// Netmask of the range.
        "netmask" netmask: Option<Ipv4Addr>,
        /// Range of IPv6 addresses.
        "ip6cidr" ip6_cidr: Option<String>,
        /// Address of the gateway for IPv6.
        "ip6gateway" ip6_gateway: Option<String>,
        /// `Static` or `Dynamic` for a routed network, which has the type `Isolated` and no public address.
        "ip4routing" ip4_routing: Option<String>,
        /// `Domain` when the accounts of a domain share the network, or `Account`.
        "acltype" acl_type: String,
        /// True when the accounts of subdomains share the network too.
        "subdomainaccess" subdomain_access: Option<bool>,
        /// `Guest` for the networks of virtual machines.
        "traffictype" traffic_type: String,
        /// DNS domain of the virtual machines.
        "networkdomain" network_domain: Option<String>,
        /// Id of the zone.
        "zoneid" zone_id: Id,
        /// Name of the zone.
        "zonename" zone_name: String,
        /// Id of the network offering.
        "networkofferingid" network_offering_id: Id,
        /// Name of the network offering.
        "networkofferingname" network_offering_name: String,
        /// True when outgoing traffic is allowed unless an egress rule denies it.
        "egressdefaultpolicy" egress_default_policy: Option<bool>,
        /// True when the network has two routers. Each has an address of the range besides the gateway's.
        "redundantrouter" redundant_router: bool,
        /// True when the router must be restarted before changes take effect.
        "restartrequired" restart_required: bool,
        /// True when the caller may deploy virtual machines into the network.
        "canusefordeploy" can_use_for_deploy: Option<bool>,
        /// Id of the VPC, when the network is a tier of one.
        "vpcid" vpc_id: Option<Id>,
        /// Name of that VPC.
        "vpcname" vpc_name: Option<String>,
        /// Id of a tier's ACL list. A tier without a list accepts no traffic from outside.
        "aclid" acl_id: Option<Id>,
        /// Name of that ACL list.
        "aclname" acl_name: Option<String>,
        /// True when one public address can be used for several purposes at once.
        "networkofferingconservemode" conserve_mode: Option<bool>,
        /// Name of the account; empty for the network of a domain or of a project.
        "account" account: String,
        /// Id of the project that owns the network.
        "projectid" project_id: Option<Id>,
        /// Id of the domain.
        "domainid" domain_id: Id,
        /// Services of the router.
        "service" service: Vec<NetworkService>,
        /// Tags of the network.
        "tags" tags: Vec<Tag>,
        /// Time of creation.
        "created" created: Option<jiff::Timestamp>,
    }
}

command! {
    /// Creates a network. Names are not unique: list the networks before you repeat a call whose outcome is unknown.
    CreateNetwork("createNetwork") changes Network;
    required {
        /// Name of the new network.
        name: String,
        /// Id of the offering.
        network_offering_id: Id,
        /// Id of the zone.
        zone_id: Id,
    }
    optional {
        /// Description; the name when left out.
        display_text: String,
        /// Address of the router; needs `netmask`. The zone's default range when left out.
        gateway: Ipv4Addr,
        /// Netmask of the range.
        netmask: Ipv4Addr,
        /// First address for virtual machines.
        start_ip: Ipv4Addr,
        /// Last address for virtual machines.
        end_ip: Ipv4Addr,
        /// DNS domain of the virtual machines.
        network_domain: String,
        /// Id of the VPC of which the network becomes a tier.
        vpc_id: Id,
        /// Id of the tier's ACL list.
        acl_id: Id,
        /// VLAN of a shared network; for administrators.
        vlan: String,
        /// `Domain` or `Account`: who may use a shared network.
        acl_type: String,
    }
}

command! {
    /// Lists networks.
    ListNetworks("listNetworks") lists Network;
    optional {
        /// The network with this id.
        id: Id,
        /// Only networks with exactly this name. Servers before 4.22 ignore this filter, so check the names.
        name: String,
        /// Only networks whose name contains this text.
        keyword: String,
        /// Only networks in this zone.
        zone_id: Id,
        /// `isolated`, `l2`, `shared` or `all`.
        type_: String,
        /// `true` lists only networks into which the caller may deploy virtual machines.
        can_use_for_deploy: bool,
        /// Includes networks of other accounts; for administrators.
        list_all: bool,
    }
    maps {
        /// Only networks with one of these tags.
        tags: TagList,
    }
}

command! {
    /// Changes a network's name, description, domain or offering.
    UpdateNetwork("updateNetwork") starts Network;
    required {
        /// Id of the network.
        id: Id,
    }
    optional {
        /// The new name.
        name: String,
        /// The new description.
        display_text: String,
        /// The new DNS domain of the virtual machines.
        network_domain: String,
        /// Id of the new network offering.
        network_offering_id: Id,
    }
}

command! {
    /// Restarts the router of a network. The job fails with code 431 unless the router runs.
    RestartNetwork("restartNetwork") starts Success;
    required {
        /// Id of the network.
        id: Id,
    }
    optional {
        /// `true` replaces the router by a new one.
        cleanup: bool,
    }
}

command! {
    /// Deletes a network with its rules and addresses. The job fails with code 530 until every virtual machine in the
    /// network is expunged, destroyed ones included.
    DeleteNetwork("deleteNetwork") starts Success;
    required {
        /// Id of the network.
        id: Id,
    }
}
