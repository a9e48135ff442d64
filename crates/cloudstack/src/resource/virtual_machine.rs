//! Virtual machines.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use super::affinity_group::AffinityGroup;
use super::security_group::SecurityGroup;
use super::service_offering::LeaseAction;
use super::tag::Tag;
use crate::command::command;
use crate::id::Id;
use crate::lenient::{Secret, TextList, reply_struct, word_enum};
use crate::parameters::{Details, IpToNetworkList, TagList, UserData};

word_enum! {
    /// State of a virtual machine.
    VirtualMachineState {
        /// Being started.
        Starting = "Starting",
        /// Running.
        Running = "Running",
        /// Being stopped.
        Stopping = "Stopping",
        /// Stopped, or deployed without being started.
        Stopped = "Stopped",
        /// First start failed. The name stays in use until the virtual machine is destroyed.
        Error = "Error",
        /// Being migrated to another host.
        Migrating = "Migrating",
        /// Destroyed. It can be recovered until it is expunged; users do not see it.
        Destroyed = "Destroyed",
        /// Being expunged.
        Expunging = "Expunging",
        /// State not known to the server.
        Unknown = "Unknown",
        /// Stopped because its host went down.
        Shutdown = "Shutdown",
    }
}

reply_struct! {
    /// A virtual machine. Most fields are absent in the result of
    /// [`DestroyVirtualMachine`](crate::resource::DestroyVirtualMachine) with `expunge`.
    VirtualMachine {
        /// Id of the virtual machine.
        "id" id: Id,
        /// Name and host name, unique in the network's DNS domain.
        "name" name: String,
        /// Display name.
        "displayname" display_name: String,
        /// State of the virtual machine.
        "state" state: VirtualMachineState,
        /// Id of the zone.
        "zoneid" zone_id: Id,
        /// Name of the zone.
        "zonename" zone_name: String,
        /// Id of the template.
        "templateid" template_id: Id,
        /// Name of the template.
        "templatename" template_name: String,
        /// Id of the service offering.
        "serviceofferingid" service_offering_id: Id,
        /// Name of the service offering.
        "serviceofferingname" service_offering_name: String,
        /// Number of virtual processors.
        "cpunumber" cpu_number: Option<u32>,
        /// Clock rate of each processor in MHz.
        "cpuspeed" cpu_speed: Option<u32>,
        /// Memory in MiB.
        "memory" memory: Option<u64>,
        /// Network interfaces, the default one first.
        "nic" nic: Vec<Nic>,
        /// Address on the default interface.
        "ipaddress" ip_address: Option<Ipv4Addr>,
        /// Public address, with static NAT.
        "publicip" public_ip: Option<Ipv4Addr>,
        /// Names of the key pairs.
        "keypairs" key_pairs: TextList,
        /// Name of the key pair, on servers before 4.17. They allow one for each virtual machine.
        "keypair" key_pair: Option<String>,
        /// Affinity groups.
        "affinitygroup" affinity_group: Vec<AffinityGroup>,
        /// Security groups, without their rules.
        "securitygroup" security_groups: Vec<SecurityGroup>,
        /// Tags of the virtual machine.
        "tags" tags: Vec<Tag>,
        /// Details: free fields with a name and a value.
        "details" details: BTreeMap<String, String>,
        /// Name of the instance group.
        "group" group: Option<String>,
        /// Hypervisor.
        "hypervisor" hypervisor: String,
        /// Id of the operating system type.
        "ostypeid" os_type_id: Option<Id>,
        /// Id of the operating system type, in the field that some servers use.
        "guestosid" guest_os_id: Option<Id>,
        /// Id of the host; for administrators.
        "hostid" host_id: Option<Id>,
        /// Name of the host; for administrators.
        "hostname" host_name: Option<String>,
        /// State of the host, which users see too: `Enabled`, `Disabled`, `Offline`, `Maintenance` or `Unknown`.
        "hostcontrolstate" host_control_state: Option<String>,
        /// Password, only in the result of a deployment from a template with passwords.
        "password" password: Option<Secret>,
        /// True when the server refuses to destroy the virtual machine.
        "deleteprotection" delete_protection: bool,
        /// End of the lease; absent without a lease, and after the lease's action.
        "leaseexpirydate" lease_expiry_date: Option<jiff::Timestamp>,
        /// Action at the end of the lease.
        "leaseexpiryaction" lease_expiry_action: LeaseAction,
        /// Id of the job that works on the virtual machine.
        "jobid" job_id: Option<crate::id::JobId>,
        /// Name of the account.
        "account" account: String,
        /// Id of the domain.
        "domainid" domain_id: Id,
        /// Time of creation.
        "created" created: Option<jiff::Timestamp>,
        /// Time of the last change of its state or of its host.
        "lastupdated" last_updated: Option<jiff::Timestamp>,
    }
}

reply_struct! {
    /// A network interface of a virtual machine.
    Nic {
        /// Id of the virtual machine.
        "id" id: Id,
        /// Id of the network.
        "networkid" network_id: Id,
        /// Name of the network.
        "networkname" network_name: String,
        /// Type of the network, such as `Isolated` or `Shared`.
        "type" type_: String,
        /// Address of the interface.
        "ipaddress" ip_address: Option<Ipv4Addr>,
        /// Netmask of the network.
        "netmask" netmask: Option<Ipv4Addr>,
        /// Address of the router.
        "gateway" gateway: Option<Ipv4Addr>,
        /// IPv6 address of the interface.
        "ip6address" ip6_address: Option<String>,
        /// MAC address.
        "macaddress" mac_address: String,
        /// True when the default route uses this interface.
        "isdefault" is_default: bool,
        /// Device number in the virtual machine.
        "deviceid" device_id: Option<u32>,
        /// Further addresses of the interface.
        "secondaryip" secondary_ips: Vec<SecondaryIp>,
    }
}

reply_struct! {
    /// A further address of a network interface.
    SecondaryIp {
        /// The address itself, of IPv4 or IPv6.
        "ipaddress" ip_address: String,
    }
}

command! {
    /// Deploys a virtual machine, and starts it unless `start_vm` is `false`.
    ///
    /// The server refuses a second virtual machine with the same name in the network's DNS domain (431). A virtual
    /// machine that could not be started stays in state `Error` and keeps its name.
    ///
    /// ```
    /// use cloudstack::resource::DeployVirtualMachine;
    /// use cloudstack::UserData;
    ///
    /// let command = DeployVirtualMachine::new("zone id", "service offering id")
    ///     .template_id("template id")
    ///     .name("master-1")
    ///     .network_ids(["network id"])
    ///     .ip_address(std::net::Ipv4Addr::new(172, 16, 0, 20))
    ///     .key_pair("mine")
    ///     .user_data(UserData::new("#cloud-config\n"))
    ///     .start_vm(false);
    /// ```
    DeployVirtualMachine("deployVirtualMachine") starts VirtualMachine;
    required {
        /// Id of the zone.
        zone_id: Id,
        /// Id of the service offering.
        service_offering_id: Id,
    }
    optional {
        /// Id of the template for the root disk.
        template_id: Id,
        /// Name and host name: 1 to 63 letters, digits and hyphens, no digit first, no hyphen first or last.
        name: String,
        /// Display name; the name when left out.
        display_name: String,
        /// Address on the default interface; any free address when left out.
        ip_address: Ipv4Addr,
        /// Name of a key pair.
        key_pair: String,
        /// User data for the first boot.
        user_data: UserData,
        /// `false` deploys the virtual machine without starting it.
        start_vm: bool,
        /// Size of the root disk in GB; the size of the template when left out.
        root_disk_size: u64,
        /// Id of the disk offering for a data disk.
        disk_offering_id: Id,
        /// Size of the data disk in GB, when the offering does not set it.
        size: u64,
        /// Hypervisor, when the image does not set it.
        hypervisor: String,
        /// Name of an instance group.
        group: String,
    }
    lists {
        /// Ids of the networks, the default one first; not with `ip_to_network_list`.
        network_ids: Id,
        /// Ids of affinity groups; not with `affinity_group_names`.
        affinity_group_ids: Id,
        /// Names of affinity groups.
        affinity_group_names: String,
        /// Names of several key pairs.
        key_pairs: String,
        /// Ids of security groups; the group `default` when left out. In a network without the service
        /// `SecurityGroup`, the server refuses them (431).
        security_group_ids: Id,
    }
    maps {
        /// Networks with an address in each.
        ip_to_network_list: IpToNetworkList,
        /// Details. They set processors and memory (`cpuNumber`, `memory`) when the offering does not.
        details: Details,
    }
}

command! {
    /// Lists virtual machines, oldest first.
    ListVirtualMachines("listVirtualMachines") lists VirtualMachine;
    optional {
        /// The virtual machine with this id; not with `ids`.
        id: Id,
        /// The virtual machines with exactly this name.
        name: String,
        /// Only virtual machines whose name contains this text, or whose address or state is this text.
        keyword: String,
        /// Only virtual machines in this state.
        state: VirtualMachineState,
        /// Only virtual machines in this network.
        network_id: Id,
        /// Only virtual machines in this zone.
        zone_id: Id,
        /// Only virtual machines deployed from this template.
        template_id: Id,
        /// Only virtual machines in this affinity group.
        affinity_group_id: Id,
        /// Only virtual machines with this key pair.
        key_pair: String,
        /// Only virtual machines in this instance group.
        group_id: Id,
        /// Includes virtual machines of other accounts; for administrators.
        list_all: bool,
    }
    lists {
        /// The virtual machines with these ids.
        ids: Id,
        /// Groups of fields to return: `min`, `nics`, `all`, …
        details: String,
    }
    maps {
        /// Only virtual machines with one of these tags.
        tags: TagList,
    }
}

command! {
    /// Lists the network interfaces of a virtual machine.
    ListNics("listNics") lists Nic;
    required {
        /// Id of the virtual machine.
        virtual_machine_id: Id,
    }
}
