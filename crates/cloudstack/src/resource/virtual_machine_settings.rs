//! Settings of a virtual machine: names, service offering, groups, keys and user data.

use std::net::Ipv4Addr;

use super::virtual_machine::VirtualMachine;
use crate::command::command;
use crate::id::Id;
use crate::lenient::{Secret, reply_struct};
use crate::parameters::{Details, UserData};

reply_struct! {
    /// User data of a virtual machine, as it was set.
    VirtualMachineUserData {
        /// Id of the virtual machine.
        "virtualmachineid" virtual_machine_id: Id,
        /// User data in Base64.
        "userdata" user_data: Option<Secret>,
    }
}

command! {
    /// Changes settings of a virtual machine. Some take effect at its next start.
    UpdateVirtualMachine("updateVirtualMachine") changes VirtualMachine;
    required {
        /// Id of the virtual machine.
        id: Id,
    }
    optional {
        /// The new name and host name.
        name: String,
        /// The new display name.
        display_name: String,
        /// The new user data.
        user_data: UserData,
        /// The new instance group.
        group: String,
        /// `true` makes the server refuse to destroy the virtual machine.
        delete_protection: bool,
    }
    lists {
        /// Ids of the security groups that replace the present ones. The virtual machine must be stopped (530).
        /// A network without the service `SecurityGroup` ignores them without an error.
        security_group_ids: Id,
    }
    maps {
        /// New details. They replace the existing ones.
        details: Details,
    }
}

command! {
    /// Changes the service offering of a stopped virtual machine.
    ChangeServiceForVirtualMachine("changeServiceForVirtualMachine") changes VirtualMachine;
    required {
        /// Id of the virtual machine.
        id: Id,
        /// Id of the new service offering.
        service_offering_id: Id,
    }
    maps {
        /// Processors and memory, when the offering does not set them.
        details: Details,
    }
}

command! {
    /// Changes the service offering of a virtual machine, running or stopped.
    ScaleVirtualMachine("scaleVirtualMachine") starts VirtualMachine;
    required {
        /// Id of the virtual machine.
        id: Id,
        /// Id of the new service offering.
        service_offering_id: Id,
    }
    maps {
        /// Processors and memory, when the offering does not set them.
        details: Details,
    }
}

command! {
    /// Replaces the affinity groups of a stopped virtual machine. At least one group is required.
    UpdateVmAffinityGroup("updateVMAffinityGroup") starts VirtualMachine;
    required {
        /// Id of the virtual machine.
        id: Id,
    }
    lists {
        /// Ids of the groups.
        affinity_group_ids: Id,
    }
}

command! {
    /// Changes the address of a stopped virtual machine's network interface. Its rules then lead to the new address.
    UpdateVmNicIp("updateVmNicIp") starts VirtualMachine;
    required {
        /// Id of the interface.
        nic_id: Id,
    }
    optional {
        /// The new address; any free one when left out.
        ip_address: Ipv4Addr,
    }
}

command! {
    /// Changes the key pair of a stopped virtual machine.
    ResetSshKeyForVirtualMachine("resetSSHKeyForVirtualMachine") starts VirtualMachine;
    required {
        /// Id of the virtual machine.
        id: Id,
        /// Name of the key pair.
        key_pair: String,
    }
}

command! {
    /// Reads the user data of a virtual machine.
    GetVirtualMachineUserData("getVirtualMachineUserData") reads VirtualMachineUserData;
    required {
        /// Id of the virtual machine.
        virtual_machine_id: Id,
    }
}
