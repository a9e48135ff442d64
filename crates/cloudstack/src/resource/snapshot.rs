//! Snapshots of volumes.

use super::success::Success;
use super::tag::Tag;
use crate::command::command;
use crate::id::Id;
use crate::lenient::reply_struct;
use crate::parameters::TagList;

reply_struct! {
    /// A snapshot.
    Snapshot {
        /// Id of the snapshot.
        "id" id: Id,
        /// Name of the snapshot.
        "name" name: String,
        /// `Creating`, `BackedUp`, …
        "state" state: String,
        /// Id of the volume.
        "volumeid" volume_id: Id,
        /// Name of the volume.
        "volumename" volume_name: Option<String>,
        /// Size on storage in bytes.
        "physicalsize" physical_size: Option<u64>,
        /// Size of the volume in bytes. CloudStack reports its latest size, also for earlier snapshots.
        "virtualsize" virtual_size: u64,
        /// `MANUAL`, or the interval of a policy: `HOURLY`, `DAILY`, `WEEKLY`, `MONTHLY`.
        "intervaltype" interval_type: String,
        /// Id of the zone.
        "zoneid" zone_id: Id,
        /// Tags of the snapshot.
        "tags" tags: Vec<Tag>,
        /// Time of creation.
        "created" created: Option<jiff::Timestamp>,
    }
}

command! {
    /// Creates a snapshot of a volume.
    CreateSnapshot("createSnapshot") starts Snapshot;
    required {
        /// Id of the volume.
        volume_id: Id,
    }
    optional {
        /// Name of the new snapshot.
        name: String,
    }
    maps {
        /// Tags of the snapshot.
        tags: TagList,
    }
}

command! {
    /// Lists snapshots.
    ListSnapshots("listSnapshots") lists Snapshot;
    optional {
        /// The snapshot with this id.
        id: Id,
        /// Only snapshots with this name.
        name: String,
        /// Only snapshots of this volume.
        volume_id: Id,
        /// Includes snapshots of other accounts; for administrators.
        list_all: bool,
        /// Only snapshots in this zone. A snapshot on S3 or Swift is in no zone.
        zone_id: Id,
        /// False for a row for each storage that has the snapshot. Servers before 4.19 ignore this parameter.
        show_unique: bool,
        /// Only snapshots on `primary` or on `secondary` storage, if `show_unique` is false. Servers before 4.19 ignore this parameter.
        location_type: String,
    }
    maps {
        /// Only snapshots with one of these tags.
        tags: TagList,
    }
}

command! {
    /// Deletes a snapshot.
    DeleteSnapshot("deleteSnapshot") starts Success;
    required {
        /// Id of the snapshot.
        id: Id,
    }
}
