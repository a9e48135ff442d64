//! Features of a server, and permissions of the caller.

use crate::command::command;
use crate::lenient::reply_struct;

reply_struct! {
    /// Features of the server, and permissions of the caller.
    Capabilities {
        /// Version of CloudStack.
        "cloudstackversion" cloudstack_version: String,
        /// True when users may expunge and recover virtual machines.
        "allowuserexpungerecovervm" allow_user_expunge_recover_vm: bool,
        /// True when users see virtual machines that are destroyed and not yet expunged.
        "allowuserviewdestroyedvm" allow_user_view_destroyed_vm: bool,
        /// True when users may stop virtual machines by force.
        "allowuserforcestopvm" allow_user_force_stop_vm: Option<bool>,
        /// True when users may make templates public.
        "userpublictemplateenabled" user_public_template_enabled: bool,
        /// True when a zone uses security groups.
        "securitygroupsenabled" security_groups_enabled: bool,
        /// True when roles are dynamic.
        "dynamicrolesenabled" dynamic_roles_enabled: bool,
        /// True when KVM takes snapshots of the volumes of running virtual machines.
        "kvmsnapshotenabled" kvm_snapshot_enabled: Option<bool>,
        /// Smallest size of a disk from a custom disk offering, in GiB.
        "customdiskofferingminsize" custom_disk_offering_min_size: Option<u64>,
        /// Largest size of such a disk, in GiB.
        "customdiskofferingmaxsize" custom_disk_offering_max_size: Option<u64>,
        /// Length of the API limit's window in seconds; absent without an API limit.
        "apilimitinterval" api_limit_interval: Option<u32>,
        /// Number of calls allowed in a window; absent without an API limit.
        "apilimitmax" api_limit_max: Option<u32>,
    }
}

command! {
    /// Reads the features of the server, and the permissions of the caller.
    ListCapabilities("listCapabilities") reads Capabilities;
}
