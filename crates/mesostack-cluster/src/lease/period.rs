//! Duration of a lease, as its holder and waiting runs compute it. Pure functions without a clock.
//!
//! Required property: when another run may close a lease, the server no longer accepts any write call of the
//! holder. This must hold for any error of both machines' clocks, and for any delay of calls and replies.

use std::time::Duration;

use cloudstack::WriteDeadline;
use jiff::{SignedDuration, Timestamp};
use tokio::time::Instant;

use super::descriptions::later;

/// Delay after a lease's end before another run may close it.
pub(super) const CLOSE_DELAY: Duration = Duration::from_secs(2);
/// Jobs' creation times are whole seconds.
const JOB_DATE_PRECISION: Duration = Duration::from_secs(1);
/// Maximum error of the local clock that is not corrected.
const MAX_CLOCK_ERROR: Duration = Duration::from_secs(5);

/// Server's time, derived from one of this run's jobs. The server created the job between the call and its
/// reply, and reports the time in whole seconds. This machine's monotonic clock advances it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ServerTime {
    created: Timestamp,
    sent: Instant,
    received: Instant,
}

impl ServerTime {
    pub(super) fn new(created: Timestamp, sent: Instant, received: Instant) -> Self {
        Self { created, sent, received }
    }

    /// Returns a lower bound of the server's time.
    pub(super) fn earliest(&self, now: Instant) -> Timestamp {
        later(self.created, now.saturating_duration_since(self.received))
    }

    /// Returns the last local moment that surely is before the server's time `there`.
    fn local_time_before(&self, there: Timestamp) -> Instant {
        let length = Duration::try_from(there.duration_since(self.created)).unwrap_or_default();
        self.sent + length.saturating_sub(JOB_DATE_PRECISION)
    }
}

/// Period in which the holder may work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LeasePeriod {
    /// End by the server's time, as other runs see it.
    pub(super) end: Timestamp,
    time: ServerTime,
    length: Duration,
}

impl LeasePeriod {
    /// Creates the period of a new lease. Its end was written with the local clock, and other runs count the
    /// duration from the creation.
    pub(super) fn first(written: Timestamp, length: Duration, time: ServerTime) -> Self {
        Self { end: written.min(later(time.created, length)), time, length }
    }

    /// Returns the period after a renewal.
    pub(super) fn renewed(self, end: Timestamp) -> Self {
        Self { end, ..self }
    }

    /// Returns the end that a renewal at `now` writes.
    pub(super) fn next_end(&self, now: Instant) -> Timestamp {
        super::descriptions::truncate_to_second(later(self.time.earliest(now), self.length))
    }

    /// Returns true if the end that the local clock wrote differs too much from the server's time.
    pub(super) fn is_clock_wrong(&self, written: Timestamp) -> bool {
        let meant = later(self.time.created, self.length);
        written.duration_since(meant).unsigned_abs() > MAX_CLOCK_ERROR
    }

    /// Returns the moment from which no write call is sent or accepted.
    pub(super) fn write_deadline(&self) -> WriteDeadline {
        let margin = SignedDuration::try_from(self.margin()).unwrap_or_default();
        let there = self.end.saturating_sub(margin).unwrap_or(Timestamp::MIN);
        WriteDeadline { local: self.time.local_time_before(there), server: there }
    }

    /// Returns the time for the next renewal, which leaves room for several attempts.
    pub(super) fn renew_at(&self) -> Instant {
        let fence = self.write_deadline().local;
        fence.checked_sub(self.length / 2).unwrap_or(fence)
    }

    /// Returns the time at which a run stops if it could not renew the lease. Its running steps can then
    /// finish before the write deadline.
    pub(super) fn stop_at(&self) -> Instant {
        let fence = self.write_deadline().local;
        fence.checked_sub(self.margin()).unwrap_or(fence)
    }

    /// Returns the time allowed for two things: an accepted write call becomes visible to others, and running
    /// steps finish.
    pub(super) fn margin(&self) -> Duration {
        (self.length / 6).min(Duration::from_secs(10))
    }
}

/// Returns true if a waiting run may consider the lease expired. Either the server's time is past the end, or
/// the lease has been unchanged for its whole duration. The second rule covers a holder whose clock was
/// ahead.
pub(super) fn has_expired(end: Timestamp, length: Duration, now: Timestamp, watched: Duration) -> bool {
    now > later(end, CLOSE_DELAY) || watched > length + CLOSE_DELAY
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The server's true time at a local moment.
    #[derive(Clone, Copy, Debug)]
    struct World {
        origin: Instant,
        server: Timestamp,
    }

    impl World {
        fn there(&self, here: Instant) -> Timestamp {
            later(self.server, here - self.origin)
        }

        /// Returns what a machine derives from a job that was created at `made`, with the delays of its call.
        fn server_time(&self, made: Duration, there: Duration, back: Duration) -> ServerTime {
            let at = self.origin + Duration::from_secs(3_600) + made;
            ServerTime::new(
                super::super::descriptions::truncate_to_second(self.there(at)),
                at - there,
                at + back,
            )
        }
    }

    prop_compose! {
        fn world()(seconds in 0_i64..1_000_000, nanos in 0_i32..1_000_000_000) -> World {
            World { origin: Instant::now(), server: Timestamp::new(1_790_000_000 + seconds, nanos).unwrap() }
        }
    }

    fn ms(milliseconds: u64) -> Duration {
        Duration::from_millis(milliseconds)
    }

    proptest! {
        #[test]
        fn server_time_is_a_lower_bound_and_the_write_deadline_is_never_late(
            world in world(), made in 0_u64..100_000, there in 0_u64..120_000, back in 0_u64..120_000, after in 0_u64..1_000_000,
            ahead in 0_u64..1_000_000,
        ) {
            let time = world.server_time(ms(made), ms(there), ms(back));
            let now = time.received + ms(after);
            prop_assert!(time.earliest(now) <= world.there(now));
            let moment = later(world.there(time.received), ms(ahead));
            prop_assert!(world.there(time.local_time_before(moment)) <= moment.max(world.there(time.sent)));
        }

        /// For any clock errors and delays of the holder and of a waiting run: the server accepts no write
        /// call of the holder after the other run may close the lease.
        #[test]
        fn lease_can_be_closed_only_after_the_holders_last_write(
            world in world(), length in 15_u64..600, skew in -100_000_i64..100_000, made in 0_u64..100_000,
            delays in prop::array::uniform4(0_u64..60_000), seen in 0_u64..600_000, looks in 0_u64..1_200_000, renewed in 0_u64..600_000, renews: bool,
        ) {
            let length = Duration::from_secs(length);
            let time = world.server_time(ms(made), ms(delays[0]), ms(delays[1]));
            let created = time.created;
            let written = super::super::descriptions::truncate_to_second(created.saturating_add(SignedDuration::from_millis(skew)).unwrap());
            let written = later(written, length);
            let first = LeasePeriod::first(written, length, time);
            let (shown, grant, born) = if renews {
                let now = time.received + ms(renewed);
                let end = first.next_end(now);
                (end, first.renewed(end), now)
            } else {
                (written, first, time.sent + ms(delays[0]))
            };
            // The last write call is sent before the write deadline, where its signature expires too. The
            // server accepts none later.
            let fence = grant.write_deadline();
            let accepted = fence.server.min(world.there(fence.local) + SignedDuration::from_secs(60));
            // The waiting run has seen the lease some time after its creation, and checks it again.
            let other = world.server_time(ms(made), ms(delays[2]), ms(delays[3]));
            let first_seen = born + ms(seen);
            let looks = first_seen.max(other.received) + ms(looks);
            if has_expired(shown, length, other.earliest(looks), looks - first_seen) {
                prop_assert!(world.there(looks) > accepted, "{} {accepted}", world.there(looks));
            }
        }

        #[test]
        fn renewal_and_stop_come_before_the_write_deadline(world in world(), made in 0_u64..100_000, length in 15_u64..600) {
            let length = Duration::from_secs(length);
            let time = world.server_time(ms(made), ms(100), ms(100));
            let grant = LeasePeriod::first(later(time.created, length), length, time);
            prop_assert!(grant.renew_at() < grant.stop_at() && grant.stop_at() < grant.write_deadline().local);
            prop_assert!(world.there(grant.write_deadline().local) < grant.end);
            prop_assert!(!grant.is_clock_wrong(later(time.created, length + Duration::from_secs(1))));
        }
    }

    #[test]
    fn wrong_local_clock_is_detected() {
        let now = Instant::now();
        let created: Timestamp = "2026-11-25T12:00:00Z".parse().unwrap();
        let length = Duration::from_secs(180);
        let grant = |written| LeasePeriod::first(written, length, ServerTime::new(created, now, now));
        for (written, off) in
            [("12:03:01", false), ("12:02:58", false), ("12:13:00", true), ("11:50:00", true)]
        {
            let written: Timestamp = format!("2026-11-25T{written}Z").parse().unwrap();
            assert_eq!(grant(written).is_clock_wrong(written), off, "{written}");
            assert!(grant(written).end <= later(created, length));
        }
    }
}
