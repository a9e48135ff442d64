//! The progress of a listed snapshot, and the times at which a policy starts its snapshots.

use std::time::Duration;

use cloudstack::resource;
use jiff::{SignedDuration, Timestamp, ZonedDateTime, tz::TimeZone};

/// The state of a snapshot from which a volume can be made.
pub(crate) const FINISHED: &str = "BackedUp";
/// The time limit for the copy of a disk. It is CloudStack's default for `backup.snapshot.wait`, the longest of its limits for copies.
pub(crate) const COPY_TIMEOUT: Duration = Duration::from_secs(6 * 60 * 60);
/// The time in which a snapshot's job is expected to begin. A job that fails early leaves its snapshot `Allocated`.
const JOB_BEGINS_WITHIN: Duration = Duration::from_secs(2 * 60);
/// The time after which CloudStack has taken a job out of its machine's queue: the default of `job.cancel.threshold.minutes`, and a margin.
const JOB_ENDS_WITHIN: Duration = Duration::from_secs(65 * 60);
/// The time in which CloudStack starts a due snapshot: the default of `snapshot.poll.interval`, and a minute for the clocks.
pub(crate) const POLICY_DELAY: SignedDuration = SignedDuration::from_mins(6);
/// The time that a drain and the stop of a machine are expected to take.
const TIME_TO_LEAVE: SignedDuration = SignedDuration::from_mins(5);

/// The meaning of a snapshot's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    Running,
    /// The snapshot has run for longer than CloudStack lets any copy run, so no job works on the snapshot.
    Stuck,
    Failed,
    /// A volume can be made from the snapshot.
    Finished,
    /// The snapshot has never begun, or is being deleted.
    Unusable,
}

impl Progress {
    pub(crate) fn of(listed: &resource::Snapshot, now: Timestamp) -> Self {
        let is_younger_than = |age: Duration| listed.created.is_some_and(|created| created > now - age);
        match listed.state.as_str() {
            FINISHED => Self::Finished,
            "Error" => Self::Failed,
            "Allocated" if is_younger_than(JOB_BEGINS_WITHIN) => Self::Running,
            "Creating" | "CreatedOnPrimary" | "BackingUp" if is_younger_than(COPY_TIMEOUT) => Self::Running,
            "Creating" | "CreatedOnPrimary" | "BackingUp" => Self::Stuck,
            _ => Self::Unusable,
        }
    }
}

pub(crate) fn is_running(listed: &resource::Snapshot, now: Timestamp) -> bool {
    Progress::of(listed, now) == Progress::Running
}

/// Returns true if the jobs of the disk's machine would wait for the snapshot.
///
/// A snapshot can stay `BackingUp` without its job, since the copy is slow or stuck. The volume is `Ready` in that state.
pub(crate) fn blocks_machine(listed: &resource::Snapshot, now: Timestamp) -> bool {
    is_running(listed, now) && (listed.state != "BackingUp" || listed.created > Some(now - JOB_ENDS_WITHIN))
}

/// Returns a time of the policy whose snapshot can begin before an agent that leaves now has stopped.
pub(crate) fn imminent_time(policy: &resource::SnapshotPolicy, now: Timestamp) -> Option<Timestamp> {
    let zone = TimeZone::get(&policy.timezone).unwrap_or(TimeZone::UTC);
    let first = (now - POLICY_DELAY).as_second() / 60 + 1;
    let last = (now + TIME_TO_LEAVE).as_second() / 60;
    (first..=last)
        .filter_map(|minute| Timestamp::from_second(minute * 60).ok())
        .find(|time| is_due(policy, &time.to_zoned_datetime(zone.clone())))
}

/// Compares a minute with a schedule of the form `MINUTE[:HOUR[:DAY]]`.
fn is_due(policy: &resource::SnapshotPolicy, time: &ZonedDateTime) -> bool {
    let fields = match policy.interval_type {
        0 => vec![time.minute()],
        1 => vec![time.minute(), time.hour()],
        2 => vec![time.minute(), time.hour(), time.weekday().to_sunday_one_offset()],
        _ => vec![time.minute(), time.hour(), time.day()],
    };
    fields.into_iter().zip(policy.schedule.split(':')).all(|(field, text)| text.parse() == Ok(field))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    fn at(time: &str) -> Timestamp {
        format!("2027-01-03T{time}Z").parse().expect("a time on a Sunday")
    }

    #[test]
    fn a_policy_is_imminent_from_five_minutes_before_its_time_until_the_cloud_has_polled() {
        for (interval, schedule, now, expected) in [
            (0, "10", "04:04:59", None),
            (0, "10", "04:05:00", Some("04:10:00")),
            (0, "10", "04:15:59", Some("04:10:00")),
            (0, "10", "04:16:00", None),
            (1, "30:02", "02:28:00", Some("02:30:00")),
            (1, "30:02", "03:28:00", None),
            (2, "40:03:1", "03:40:00", Some("03:40:00")),
            (2, "40:03:3", "03:40:00", None),
            (3, "40:03:3", "03:40:00", Some("03:40:00")),
            (0, "", "03:40:00", None),
        ] {
            let policy = json!({"intervaltype": interval, "schedule": schedule, "timezone": "UTC"});
            let policy = from_value(policy).expect("a policy");
            assert_eq!(imminent_time(&policy, at(now)), expected.map(at), "{schedule} at {now}");
        }
    }

    #[test]
    fn an_unfinished_snapshot_runs_only_for_a_time_after_its_creation() {
        for (state, now, expected) in [
            ("Allocated", "00:01:00", Progress::Running),
            ("Allocated", "00:03:00", Progress::Unusable),
            ("Creating", "05:59:00", Progress::Running),
            ("CreatedOnPrimary", "05:59:00", Progress::Running),
            ("BackingUp", "06:00:00", Progress::Stuck),
            ("Destroying", "00:00:00", Progress::Unusable),
        ] {
            let listed = from_value(json!({"state": state, "created": "2027-01-03T00:00:00+0000"}));
            assert_eq!(Progress::of(&listed.expect("a snapshot"), at(now)), expected, "{state} at {now}");
        }
    }
}
