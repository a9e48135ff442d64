//! Service offerings: processors, memory and root disk of virtual machines.

use std::collections::BTreeMap;

use crate::command::command;
use crate::id::Id;
use crate::lenient::{TextList, reply_struct, word_enum};

word_enum! {
    /// Action of the cloud at the end of a virtual machine's lease.
    LeaseAction {
        /// Stops the virtual machine.
        Stop = "STOP",
        /// Destroys the virtual machine, unless it has delete protection.
        Destroy = "DESTROY",
    }
}

reply_struct! {
    /// Processors, memory and root disk of virtual machines.
    ServiceOffering {
        /// Id of the offering.
        "id" id: Id,
        /// Name of the offering.
        "name" name: String,
        /// Description of the offering.
        "displaytext" display_text: String,
        /// `Active` or `Inactive`.
        "state" state: String,
        /// Number of virtual processors; absent when the deployment sets it.
        "cpunumber" cpu_number: Option<u32>,
        /// Clock rate of each processor in MHz.
        "cpuspeed" cpu_speed: Option<u32>,
        /// Memory in MiB; absent when the deployment sets it.
        "memory" memory: Option<u64>,
        /// True when the deployment sets processors and memory, in its details.
        "iscustomized" is_customized: bool,
        /// Details, such as the bounds of a custom size: `mincpunumber`, `maxcpunumber`, `minmemory` and `maxmemory`.
        "serviceofferingdetails" details: BTreeMap<String, String>,
        /// Size of the root disk in GB; 0 means the size of the template.
        "rootdisksize" root_disk_size: Option<u64>,
        /// True when root disks are encrypted.
        "encryptroot" encrypts_root: bool,
        /// True when the cloud starts a virtual machine again that has stopped without a call.
        "offerha" offers_ha: bool,
        /// Host tags that a host needs to run such virtual machines.
        "hosttags" host_tags: Option<String>,
        /// Id of the disk offering of the root disk.
        "diskofferingid" disk_offering_id: Option<Id>,
        /// `shared` or `local`.
        "storagetype" storage_type: String,
        /// True when `rebootVirtualMachine` replaces the root disk.
        "isvolatile" is_volatile: bool,
        /// Ids of the zones that have the offering; empty for all zones.
        "zoneid" zone_ids: TextList,
        /// Days from a deployment to the end of its lease; absent without a lease, and before 4.21.
        "leaseduration" lease_duration: Option<i64>,
        /// Action at the end of the lease.
        "leaseexpiryaction" lease_expiry_action: LeaseAction,
    }
}

command! {
    /// Lists service offerings.
    ListServiceOfferings("listServiceOfferings") lists ServiceOffering;
    optional {
        /// The offering with this id.
        id: Id,
        /// The offering with exactly this name.
        name: String,
        /// Only offerings in this zone.
        zone_id: Id,
        /// Only offerings to which this virtual machine can be changed; its current one is omitted.
        virtual_machine_id: Id,
    }
}
