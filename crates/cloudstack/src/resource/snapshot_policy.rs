//! Snapshot policies: schedules by which the server takes snapshots of a volume.

use super::success::Success;
use super::tag::Tag;
use crate::command::command;
use crate::id::Id;
use crate::lenient::reply_struct;
use crate::parameters::TagList;

reply_struct! {
    /// A snapshot policy.
    SnapshotPolicy {
        /// Id of the policy.
        "id" id: Id,
        /// Id of the volume.
        "volumeid" volume_id: Id,
        /// Number of the interval: 0 hourly, 1 daily, 2 weekly, 3 monthly.
        "intervaltype" interval_type: u32,
        /// Number of snapshots that are kept.
        "maxsnaps" max_snaps: u32,
        /// Time of the snapshots, as in [`CreateSnapshotPolicy`].
        "schedule" schedule: String,
        /// Time zone of the schedule.
        "timezone" timezone: String,
        /// Tags of the policy.
        "tags" tags: Vec<Tag>,
    }
}

command! {
    /// Creates a policy. Overwrites the volume's policy of the same interval, including its tags.
    CreateSnapshotPolicy("createSnapshotPolicy") changes SnapshotPolicy;
    required {
        /// Id of a volume that is ready and not encrypted.
        volume_id: Id,
        /// `HOURLY`, `DAILY`, `WEEKLY` or `MONTHLY`.
        interval_type: String,
        /// Number of snapshots to keep; by default at most 8.
        max_snaps: u32,
        /// Time of the snapshots: hourly `MM`, daily `MM:HH`, weekly `MM:HH:1-7` from Sunday, monthly `MM:HH:1-28`.
        schedule: String,
        /// Time zone of the schedule. An unknown one becomes `GMT`.
        timezone: String,
    }
    maps {
        /// Tags of the policy, which its finished snapshots get too.
        tags: TagList,
    }
}

command! {
    /// Lists snapshot policies. Servers before 4.22 need `id` or `volume_id`.
    ListSnapshotPolicies("listSnapshotPolicies") lists SnapshotPolicy;
    optional {
        /// The policy with this id.
        id: Id,
        /// Only policies of this volume.
        volume_id: Id,
    }
}

command! {
    /// Deletes a policy. Its snapshots stay.
    DeleteSnapshotPolicies("deleteSnapshotPolicies") changes Success;
    required {
        /// Id of the policy.
        id: Id,
    }
}
