//! Snapshot policies, and the times at which they are due.

use jiff::civil::Time;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Model, entity};

/// Names of the intervals, by their number in the API.
pub(crate) const INTERVALS: [&str; 4] = ["HOURLY", "DAILY", "WEEKLY", "MONTHLY"];

/// Largest `maxsnaps` (`snapshot.max.hourly` and the like).
pub(crate) const MAX_SNAPS: u8 = 8;

/// Rule for the snapshots of a volume. It belongs to the volume's account.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SnapshotPolicy {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) volume: Uuid,
    pub(crate) schedule: Schedule,
    pub(crate) max_snaps: usize,
    pub(crate) due: Timestamp,
}

entity!(SnapshotPolicy, "snapshot_policy");

/// Times of a policy's snapshots.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Schedule {
    /// Position in [`INTERVALS`].
    pub(crate) interval: usize,
    /// `MINUTE:HOUR:DAY`. Parts that the interval does not need are ignored.
    pub(crate) text: String,
    pub(crate) timezone: String,
}

impl Schedule {
    /// Returns the first time after `now`; none if the text is invalid.
    pub(crate) fn next_after(&self, now: Timestamp) -> Option<Timestamp> {
        let part = |at: usize| self.text.split(':').nth(at)?.parse::<i8>().ok();
        let zone = TimeZone::get(&self.timezone).unwrap_or(TimeZone::UTC);
        let hours = if self.interval == 0 { 0..=23 } else { part(1)?..=part(1)? };
        let days = zone.to_datetime(now).date().series(1_i32.day()).take(32);
        days.filter(|day| match INTERVALS[self.interval] {
            "WEEKLY" => part(2) == Some(day.weekday().to_sunday_one_offset()),
            "MONTHLY" => part(2) == Some(day.day()) && day.day() <= 28,
            _ => true,
        })
        .flat_map(|day| hours.clone().map(move |hour| (day, hour)))
        .filter_map(|(day, hour)| {
            zone.to_timestamp(day.to_datetime(Time::new(hour, part(0)?, 0, 0).ok()?)).ok()
        })
        .find(|time| *time > now)
    }
}

impl Model {
    /// Returns the account of a policy.
    pub(crate) fn owner_of_snapshot_policy(&self, id: Uuid) -> Option<Uuid> {
        Some(self.volumes.get(self.snapshot_policies.get(id)?.volume)?.account)
    }

    /// Removes the matching policies with their tags and details.
    pub(crate) fn remove_snapshot_policies(&mut self, goes: impl Fn(&SnapshotPolicy) -> bool) {
        for id in self.snapshot_policies.remove_all(goes) {
            self.tags.remove(id);
            self.resource_details.remove(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_is_due_at_its_next_time() {
        let thursday: Timestamp = "2026-01-01T10:30:00Z".parse().expect("a time");
        for (interval, text, expected) in [
            (0, "30", Some("2026-01-01T11:30:00Z")),
            (1, "05:03", Some("2026-01-02T03:05:00Z")),
            (2, "0:0:1", Some("2026-01-04T00:00:00Z")),
            (3, "0:0:1", Some("2026-02-01T00:00:00Z")),
            (1, "05", None),
            (3, "0:0:29", None),
        ] {
            let schedule = Schedule { interval, text: text.to_owned(), timezone: "UTC".to_owned() };
            assert_eq!(schedule.next_after(thursday).map(|time| time.to_string()).as_deref(), expected);
        }
    }
}
