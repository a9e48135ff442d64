//! Volumes: root and data disks.

use super::success::Success;
use super::tag::Tag;
use crate::command::command;
use crate::id::Id;
use crate::lenient::reply_struct;
use crate::parameters::TagList;

reply_struct! {
    /// A volume.
    Volume {
        /// Id of the volume.
        "id" id: Id,
        /// Name of the volume.
        "name" name: String,
        /// `ROOT` or `DATADISK`.
        "type" type_: String,
        /// `Allocated`, `Ready`, `Destroy`, …
        "state" state: String,
        /// Size in bytes.
        "size" size: u64,
        /// Id of the virtual machine to which the volume is attached.
        "virtualmachineid" virtual_machine_id: Option<Id>,
        /// Name of the virtual machine.
        "vmname" vm_name: Option<String>,
        /// State of the virtual machine.
        "vmstate" vm_state: Option<String>,
        /// True when the server refuses to delete the volume.
        "deleteprotection" delete_protection: bool,
        /// Device number in the virtual machine; 0 is the root disk.
        "deviceid" device_id: Option<u32>,
        /// Id of the template from which the volume was created.
        "templateid" template_id: Option<Id>,
        /// Id of the disk offering.
        "diskofferingid" disk_offering_id: Option<Id>,
        /// Id of the snapshot from which the volume was created. Only the result of `createVolume` has it.
        "snapshotid" snapshot_id: Option<Id>,
        /// Format of the volume's encryption, such as `luks`.
        "encryptformat" encrypt_format: Option<String>,
        /// Name of the hypervisor; empty unless the caller is a root administrator.
        "hypervisor" hypervisor: String,
        /// Id of the zone.
        "zoneid" zone_id: Id,
        /// Name of the zone.
        "zonename" zone_name: String,
        /// Name of the account.
        "account" account: String,
        /// Tags of the volume.
        "tags" tags: Vec<Tag>,
        /// Time of creation.
        "created" created: Option<jiff::Timestamp>,
    }
}

reply_struct! {
    /// A type of data disk.
    DiskOffering {
        /// Id of the volume.
        "id" id: Id,
        /// Name of the volume.
        "name" name: String,
        /// Description of the volume.
        "displaytext" display_text: String,
        /// Size in GB; 0 when the creation of a volume sets it.
        "disksize" disk_size: u64,
        /// True when the creation of a volume sets the size.
        "iscustomized" is_customized: bool,
        /// True when the creation of a volume sets its IOPS.
        "iscustomizediops" has_custom_iops: bool,
        /// `shared` or `local`.
        "storagetype" storage_type: String,
        /// True when volumes of this offering are encrypted.
        "encrypt" encrypt: bool,
    }
}

command! {
    /// Lists volumes.
    ListVolumes("listVolumes") lists Volume;
    optional {
        /// The volume with this id.
        id: Id,
        /// Only volumes with exactly this name.
        name: String,
        /// `ROOT` or `DATADISK`.
        type_: String,
        /// Only volumes of this virtual machine.
        virtual_machine_id: Id,
        /// Only volumes in this zone.
        zone_id: Id,
        /// Includes volumes of other accounts; for administrators.
        list_all: bool,
    }
    maps {
        /// Only volumes with one of these tags.
        tags: TagList,
    }
}

command! {
    /// Lists disk offerings.
    ListDiskOfferings("listDiskOfferings") lists DiskOffering;
    optional {
        /// The offering with this id.
        id: Id,
        /// The offering with exactly this name.
        name: String,
        /// Only volumes for this zone.
        zone_id: Id,
    }
}

command! {
    /// Creates a data disk from a disk offering or a snapshot. Its storage is allocated when it is attached to a
    /// virtual machine.
    CreateVolume("createVolume") starts Volume;
    required {
        /// Name of the new volume.
        name: String,
    }
    optional {
        /// Id of the zone.
        zone_id: Id,
        /// Id of the disk offering; not with `snapshot_id`.
        disk_offering_id: Id,
        /// Id of the snapshot; not with `disk_offering_id`.
        snapshot_id: Id,
        /// Size in GB, when the offering does not set it.
        size: u64,
    }
}

command! {
    /// Attaches a volume to a virtual machine.
    AttachVolume("attachVolume") starts Volume;
    required {
        /// Id of the volume.
        id: Id,
        /// Id of the virtual machine.
        virtual_machine_id: Id,
    }
    optional {
        /// Device number in the virtual machine.
        device_id: u32,
    }
}

command! {
    /// Detaches a volume from its virtual machine.
    DetachVolume("detachVolume") starts Volume;
    required {
        /// Id of the volume.
        id: Id,
    }
}

command! {
    /// Changes a volume's size.
    ResizeVolume("resizeVolume") starts Volume;
    required {
        /// Id of the volume.
        id: Id,
    }
    optional {
        /// The new size in GB.
        size: u64,
        /// Id of the new disk offering.
        disk_offering_id: Id,
        /// `true` allows a smaller size.
        shrink_ok: bool,
    }
}

command! {
    /// Deletes a volume that is attached to no virtual machine.
    DeleteVolume("deleteVolume") changes Success;
    required {
        /// Id of the volume.
        id: Id,
    }
}
