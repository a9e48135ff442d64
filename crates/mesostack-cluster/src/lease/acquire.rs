//! Taking a lease: at once if no run has it, otherwise after waiting for its release or its end.

use std::time::Duration;

use cloudstack::{Client, Error, Id, Started};
use jiff::Timestamp;
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{
    HeldLease, Lease, LeaseError, LeaseEvent, LeaseRequest,
    descriptions::{GroupNames, LeaseRecord, RenewalRecord, RunId, later, truncate_to_second},
    groups::LeaseGroups,
    period::{LeasePeriod, ServerTime},
    snapshot::{LeaseSnapshot, NextStep, Version},
};
use crate::engine::retry_policy;

/// Interval for checking another run's lease.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Number of times that other runs may be faster before a run that does not wait gives up.
const MAX_LOST_RACES: u32 = 5;

/// Takes the lease of a cluster. `on_event` receives the progress, and `stop` ends the wait.
///
/// # Errors
/// - [`LeaseError::Held`]: another run has the lease, and `wait_timeout` has passed.
/// - [`LeaseError::Busy`]: other runs were faster each time.
/// - [`LeaseError::NotALease`], [`LeaseError::Cloud`], [`LeaseError::NoServerTime`]: the lease cannot be read
///   or created.
/// - [`LeaseError::Stopped`]: `stop` was cancelled.
pub async fn acquire(
    client: &Client,
    request: &LeaseRequest,
    stop: &CancellationToken,
    on_event: &(dyn Fn(LeaseEvent) + Sync),
) -> Result<Lease, LeaseError> {
    let groups = LeaseGroups { client: client.clone(), names: GroupNames::of(&request.cluster) };
    let random = StdRng::seed_from_u64(request.seed);
    let began = Instant::now();
    let mut acquisition = Acquisition {
        groups,
        request,
        stop,
        on_event,
        random,
        last_conflict: None,
        own_conflicts: 0,
        server_time: None,
        last_seen: None,
        reported: None,
        started: began,
    };
    let mut tries = 0;
    loop {
        if stop.is_cancelled() {
            return Err(LeaseError::Stopped);
        }
        if let Some(lease) = acquisition.try_acquire().await? {
            if tries > 0 {
                lease.expect_leftover_groups();
            }
            return Ok(lease);
        }
        tries += 1;
        if tries > MAX_LOST_RACES && acquisition.remaining_wait().is_zero() {
            return Err(LeaseError::Busy { cluster: request.cluster.clone() });
        }
        acquisition.wait_until_free().await?;
    }
}

struct Acquisition<'a> {
    groups: LeaseGroups,
    request: &'a LeaseRequest,
    stop: &'a CancellationToken,
    on_event: &'a (dyn Fn(LeaseEvent) + Sync),
    random: StdRng,
    last_conflict: Option<Conflict>,
    /// Number of times that the existing lease was this run's own.
    own_conflicts: u32,
    /// Server's time; read only when it is needed.
    server_time: Option<ServerTime>,
    last_seen: Option<SeenVersion>,
    /// Lease that was reported to `on_event`.
    reported: Option<HeldLease>,
    started: Instant,
}

/// The server's answer that a lease exists.
struct Conflict {
    /// Id that this run used in the refused call.
    run: RunId,
    error: Error,
}

/// A version of another run's lease, and the time at which this run first saw that version.
struct SeenVersion {
    version: Version,
    since: Instant,
}

impl Acquisition<'_> {
    /// Creates the lease; none if another run has one.
    async fn try_acquire(&mut self) -> Result<Option<Lease>, LeaseError> {
        let mut attempt = 1;
        loop {
            let run = RunId::random(&mut self.random);
            let since = truncate_to_second(self.groups.client.now());
            let holder = self.request.holder.clone();
            let length = self.request.duration;
            let until = later(since, length);
            let record = LeaseRecord { run: run.clone(), holder, since, until, length };
            let sent = Instant::now();
            let error = match self.groups.create(&self.groups.names.lease, &record).await {
                Ok(started) => return self.confirm(run, until, started, sent).await,
                Err(error) => error,
            };
            if error.is_conflict() {
                self.last_conflict = Some(Conflict { run, error });
                return Ok(None);
            }
            // Without the reply, the job and so its time are unknown. The lease is created again.
            if error.is_outcome_unknown()
                && let Some(id) = self.find_own_lease(&run).await?
            {
                self.groups.remove(&id).await.map_err(LeaseError::Cloud)?;
            }
            self.pause_after(error, &mut attempt).await?;
        }
    }

    /// Completes a lease after its group was created: reads the server's time, and corrects the end if the
    /// local clock is wrong. None if another run has closed it meanwhile.
    async fn confirm(
        &mut self,
        run: RunId,
        until: Timestamp,
        started: Started,
        sent: Instant,
    ) -> Result<Option<Lease>, LeaseError> {
        let received = Instant::now();
        let id = match started.id {
            Some(id) => Some(id),
            None => self.find_own_lease(&run).await?,
        };
        let Some(id) = id else { return Ok(None) };
        let created = match self.groups.job_created_at(&started.job).await {
            Ok(created) => created,
            Err(error) => {
                let _ = self.groups.remove(&id).await;
                return Err(error);
            }
        };
        let time = ServerTime::new(created, sent, received);
        self.server_time = Some(time);
        let period = LeasePeriod::first(until, self.request.duration, time);
        let lease = Lease::new(self.groups.clone(), &self.request.cluster, run, id, period, self.stop);
        let is_held = !period.is_clock_wrong(until) || lease.correct_end().await?;
        Ok(is_held.then_some(lease))
    }

    /// Returns the id of the lease's group if it is this run's.
    async fn find_own_lease(&self, run: &RunId) -> Result<Option<Id>, LeaseError> {
        let snapshot = self.groups.list().await.map_err(LeaseError::Cloud)?;
        if !snapshot.belongs_to(run) {
            return Ok(None);
        }
        Ok(snapshot.lease.map(|lease| lease.id))
    }

    /// Waits until no run has the lease. Closes and deletes an expired one.
    async fn wait_until_free(&mut self) -> Result<(), LeaseError> {
        let mut attempt = 1;
        loop {
            let snapshot = match self.groups.list().await {
                Ok(snapshot) => snapshot,
                Err(error) => {
                    self.pause_after(error, &mut attempt).await?;
                    continue;
                }
            };
            let Some(lease) = &snapshot.lease else { return Ok(()) };
            if let Some(conflict) = &self.last_conflict
                && snapshot.belongs_to(&conflict.run)
            {
                return self.remove_own_duplicate(&lease.id, conflict.error.clone()).await;
            }
            let time = match self.server_time {
                Some(time) => time,
                None => self.read_server_time().await?,
            };
            let now = Instant::now();
            let watched = self.unchanged_for(&snapshot, now);
            match snapshot.next_step(time.earliest(now), watched) {
                NextStep::Free => return Ok(()),
                NextStep::NotALease => {
                    return Err(LeaseError::NotALease { name: self.groups.names.lease.clone() });
                }
                NextStep::HeldByOther(held) => self.wait(held).await?,
                NextStep::Close { run, number, held } => {
                    (self.on_event)(LeaseEvent::Expired(held));
                    let name = self.groups.names.renewal(&run, number);
                    match self.groups.create(&name, RenewalRecord::Closed).await {
                        // The next listing shows which run closed the lease.
                        Ok(_) => {}
                        Err(error) if error.is_conflict() => {}
                        Err(error) => self.pause_after(error, &mut attempt).await?,
                    }
                }
                NextStep::RemoveClosed { run, lease } => {
                    // The lease is deleted before its closing: an existing lease without one would look
                    // valid.
                    let mut groups = vec![&lease];
                    groups.extend(snapshot.renewals_of(&run).map(|renewal| &renewal.id));
                    for id in groups {
                        self.groups.remove(id).await.map_err(LeaseError::Cloud)?;
                    }
                    return Ok(());
                }
            }
        }
    }

    /// Deletes a lease that this run created, and which the server then reported as existing: something
    /// between client and server repeats calls. Its job is unknown, so the lease is created again, up to a
    /// limit.
    async fn remove_own_duplicate(&mut self, lease: &Id, error: Error) -> Result<(), LeaseError> {
        self.groups.remove(lease).await.map_err(LeaseError::Cloud)?;
        self.own_conflicts += 1;
        if self.own_conflicts >= MAX_LOST_RACES { Err(LeaseError::Cloud(error)) } else { Ok(()) }
    }

    /// Returns how long the lease has been unchanged.
    fn unchanged_for(&mut self, snapshot: &LeaseSnapshot, now: Instant) -> Duration {
        let version = snapshot.version();
        if let Some(seen) = &self.last_seen
            && version.as_ref() == Some(&seen.version)
        {
            return now - seen.since;
        }
        self.last_seen = version.map(|version| SeenVersion { version, since: now });
        Duration::ZERO
    }

    fn remaining_wait(&self) -> Duration {
        self.request.wait_timeout.saturating_sub(self.started.elapsed())
    }

    /// Waits for a short time; fails if the maximum wait is over.
    async fn wait(&mut self, held: HeldLease) -> Result<(), LeaseError> {
        let left = self.remaining_wait();
        if left.is_zero() {
            return Err(LeaseError::Held { cluster: self.request.cluster.clone(), held });
        }
        let another = |other: &HeldLease| other.holder != held.holder || other.since != held.since;
        if self.reported.as_ref().is_none_or(another) {
            (self.on_event)(LeaseEvent::Waiting(held.clone()));
            self.reported = Some(held);
        }
        let pause = POLL_INTERVAL.mul_f64(self.random.random_range(0.5..1.0)).min(left);
        self.stop.run_until_cancelled(sleep(pause)).await.ok_or(LeaseError::Stopped)
    }

    /// Reads the server's time from the job that creates an empty group. The group is deleted again.
    async fn read_server_time(&mut self) -> Result<ServerTime, LeaseError> {
        let mut attempt = 1;
        loop {
            let name = self.groups.names.time_probe(&RunId::random(&mut self.random));
            let sent = Instant::now();
            match self.groups.create(&name, "mesostack lease: asks for the time").await {
                Ok(started) => {
                    let received = Instant::now();
                    let created = self.groups.job_created_at(&started.job).await;
                    if let Some(id) = &started.id {
                        // A group that is left is deleted with the cluster.
                        let _ = self.groups.remove(id).await;
                    }
                    let time = ServerTime::new(created?, sent, received);
                    self.server_time = Some(time);
                    return Ok(time);
                }
                Err(error) => self.pause_after(error, &mut attempt).await?,
            }
        }
    }

    /// Waits before a retry; returns the error if a retry cannot help.
    async fn pause_after(&self, error: Error, attempt: &mut u32) -> Result<(), LeaseError> {
        let pause = match retry_policy::verdict(&error, *attempt) {
            retry_policy::Verdict::CheckThenRetry(pause) | retry_policy::Verdict::Retry(pause) => pause,
            _ => return Err(LeaseError::Cloud(error)),
        };
        *attempt += 1;
        self.stop.run_until_cancelled(sleep(pause)).await.ok_or(LeaseError::Stopped)
    }
}
