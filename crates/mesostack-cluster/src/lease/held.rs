//! A lease that this run holds: renewal, loss and release.

use std::{
    fmt,
    pin::pin,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use cloudstack::{Client, Error, Id, SharedWriteDeadline};
use jiff::Timestamp;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};
use tokio_util::sync::CancellationToken;

use super::{
    LeaseError,
    descriptions::{RenewalRecord, RunId},
    groups::LeaseGroups,
    period::LeasePeriod,
    snapshot::LeaseSnapshot,
};

/// Pause before a failed renewal is repeated.
const RETRY_PAUSE: Duration = Duration::from_secs(2);
/// Time limit for the answer to a renewal that was sent before the work ended.
const LAST_RENEWAL_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for releasing the lease.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(30);

/// A lease that this run holds. A dropped lease stays until it expires; see [`Lease::release`].
pub struct Lease {
    groups: LeaseGroups,
    cluster: String,
    run: RunId,
    id: Id,
    write_deadline: SharedWriteDeadline,
    stop: CancellationToken,
    state: Mutex<State>,
    /// A lock that is held during each attempt to renew.
    attempt: tokio::sync::Mutex<()>,
}

struct State {
    period: LeasePeriod,
    /// Number of the last renewal; 0 before the first.
    last_renewal: u32,
    /// Groups of renewals that still exist.
    renewals: Vec<Id>,
    lost_because: Option<String>,
    /// True if killed runs may have left groups.
    has_leftover_groups: bool,
}

/// Result of releasing a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReleaseOutcome {
    /// Other runs can start at once.
    Released,
    /// The lease expires at this server time. It could not be released, or an abandoned call may still reach
    /// the server.
    LeftToExpire(Timestamp),
    /// The lease was lost earlier.
    Lost,
}

/// Result of an attempt to renew.
enum Renewal {
    Done,
    Retry,
    Lost(String),
}

impl fmt::Debug for Lease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lease")
            .field("cluster", &self.cluster)
            .field("run", &self.run)
            .finish_non_exhaustive()
    }
}

impl Lease {
    pub(super) fn new(
        groups: LeaseGroups,
        cluster: &str,
        run: RunId,
        id: Id,
        period: LeasePeriod,
        stop: &CancellationToken,
    ) -> Self {
        let state = Mutex::new(State {
            period,
            last_renewal: 0,
            renewals: Vec::new(),
            lost_because: None,
            has_leftover_groups: false,
        });
        let write_deadline = SharedWriteDeadline::new(period.write_deadline());
        let stop = stop.child_token();
        let attempt = tokio::sync::Mutex::default();
        Self { groups, cluster: cluster.to_owned(), run, id, write_deadline, stop, state, attempt }
    }

    /// Returns the client for the run's work. The server refuses its write calls after the lease's end.
    #[must_use]
    pub fn client(&self) -> Client {
        self.groups.client.with_write_deadline(self.write_deadline.clone())
    }

    /// Returns a token that is cancelled when the lease is lost, or with the token given to
    /// [`acquire`](super::acquire).
    #[must_use]
    pub fn stop(&self) -> &CancellationToken {
        &self.stop
    }

    /// Returns the time that running steps have to finish after the lease was lost. Another run can start
    /// only later.
    #[must_use]
    pub fn stop_timeout(&self) -> Duration {
        self.state().period.margin()
    }

    /// Runs `work` and renews the lease meanwhile. If the lease is lost, [`Lease::stop`] is cancelled, and
    /// `work` has to finish.
    pub async fn run_with_renewal<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        let mut renewing = pin!(self.renew_until_lost());
        let done = tokio::select! {
            biased;
            done = &mut work => done,
            why = &mut renewing => {
                self.mark_lost(why);
                return work.await;
            }
        };
        // A renewal without an answer could still arrive, and the lease could then only expire.
        tokio::select! {
            biased;
            _ = timeout(LAST_RENEWAL_TIMEOUT, self.attempt.lock()) => {}
            _ = renewing => {}
        }
        done
    }

    /// Checks that the lease was not lost.
    ///
    /// # Errors
    /// [`LeaseError::Lost`], with the reason.
    pub fn check(&self) -> Result<(), LeaseError> {
        match self.state().lost_because.clone() {
            Some(why) => Err(LeaseError::Lost { cluster: self.cluster.clone(), why }),
            None => Ok(()),
        }
    }

    /// Makes [`Lease::release`] delete the groups that killed runs left, which takes a call to find them. It
    /// does so anyway if this lease followed an expired one.
    pub fn expect_leftover_groups(&self) {
        self.state().has_leftover_groups = true;
    }

    /// Releases the lease so that another run can start at once. No call by [`Lease::client`] may follow.
    pub async fn release(self) -> ReleaseOutcome {
        if self.state().lost_because.is_some() {
            return ReleaseOutcome::Lost;
        }
        let renewals = self.state().renewals.clone();
        let end = self.state().period.end;
        self.write_deadline.expire();
        if self.write_deadline.unanswered_writes() > 0 {
            return ReleaseOutcome::LeftToExpire(end);
        }
        self.remove_leftover_groups().await;
        let all = async {
            // The lease itself is deleted last: without it, no run would find the other groups.
            for group in renewals.iter().chain([&self.id]) {
                self.groups.remove(group).await?;
            }
            Ok::<_, Error>(())
        };
        match timeout(RELEASE_TIMEOUT, all).await {
            Ok(Ok(())) => ReleaseOutcome::Released,
            Ok(Err(error)) => {
                tracing::debug!(%error, "the lease could not be given back");
                ReleaseOutcome::LeftToExpire(end)
            }
            Err(_) => ReleaseOutcome::LeftToExpire(end),
        }
    }

    /// Deletes the groups that other runs left, if some are expected. No other run needs them while this
    /// lease exists. That includes groups for reading the server's time, whose job has finished.
    async fn remove_leftover_groups(&self) {
        if !self.state().has_leftover_groups {
            return;
        }
        let stop_at = self.state().period.stop_at();
        let sweep = async {
            let snapshot = self.groups.list().await?;
            // Another run holds the lease now, and uses the groups.
            if !snapshot.belongs_to(&self.run) {
                return Ok(());
            }
            let others = snapshot.renewals.into_iter().filter(|(version, _)| version.run != self.run);
            for id in others.map(|(_, renewal)| renewal.id).chain(snapshot.time_probes) {
                self.groups.remove(&id).await?;
            }
            Ok::<_, Error>(())
        };
        match timeout_at(stop_at.min(Instant::now() + RELEASE_TIMEOUT), sweep).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                tracing::debug!(%error, "what killed runs left of their leases was not removed")
            }
            Err(_) => tracing::debug!("what killed runs left of their leases was not removed in time"),
        }
    }

    /// Renews the lease until it is lost; returns the reason.
    async fn renew_until_lost(&self) -> String {
        loop {
            let period = self.state().period;
            let stop_at = period.stop_at();
            sleep_until(period.renew_at().min(stop_at)).await;
            let renewed = async {
                loop {
                    match self.renew().await {
                        Renewal::Retry => sleep(RETRY_PAUSE).await,
                        ended => break ended,
                    }
                }
            };
            match timeout_at(stop_at, renewed).await {
                Ok(Renewal::Lost(why)) => return why,
                Ok(_) => {
                    // Cleaning up must not delay the next renewal. What is left is deleted after that one.
                    let next = self.state().period.renew_at();
                    let _ = timeout_at(next, self.remove_old_renewals()).await;
                }
                Err(_) => return "it could not be renewed in time".to_owned(),
            }
        }
    }

    /// Stops the run. The write deadline has already ended its write calls.
    fn mark_lost(&self, why: String) {
        self.state().lost_because = Some(why);
        self.stop.cancel();
    }

    /// Returns the groups with a client of high priority: the work may have queued hundreds of calls, and few
    /// can start in a second.
    fn high_priority_groups(&self, client: &Client) -> LeaseGroups {
        LeaseGroups { client: client.high_priority(), names: self.groups.names.clone() }
    }

    async fn renew(&self) -> Renewal {
        let _attempt = self.attempt.lock().await;
        let number = self.state().last_renewal + 1;
        let end = self.state().period.next_end(Instant::now());
        let fenced = self.high_priority_groups(&self.client());
        let name = self.groups.names.renewal(&self.run, number);
        match fenced.create(&name, RenewalRecord::Until(end)).await {
            Ok(started) => {
                self.record_renewal(number, end, started.id);
                Renewal::Done
            }
            Err(error) if error.is_conflict() || error.is_outcome_unknown() => {
                self.find_renewal(number).await
            }
            Err(error) => {
                tracing::debug!(%error, "the lease could not be renewed");
                Renewal::Retry
            }
        }
    }

    /// Looks for a renewal whose outcome is unknown or whose name exists. Either an earlier attempt did
    /// succeed, or another run has closed the lease.
    async fn find_renewal(&self, number: u32) -> Renewal {
        let groups = self.high_priority_groups(&self.groups.client);
        let Ok(snapshot) = groups.list().await else { return Renewal::Retry };
        let Some(renewal) = snapshot.renewal(&self.run, number) else { return Renewal::Retry };
        match renewal.record {
            RenewalRecord::Until(end) => {
                self.record_renewal(number, end, Some(renewal.id.clone()));
                Renewal::Done
            }
            RenewalRecord::Closed => {
                self.write_deadline.expire();
                Renewal::Lost("it had expired, and another run closed it".to_owned())
            }
        }
    }

    /// Records a successful renewal.
    fn record_renewal(&self, number: u32, end: Timestamp, id: Option<Id>) {
        let mut state = self.state();
        state.period = state.period.renewed(end);
        state.last_renewal = number;
        state.renewals.extend(id);
        self.write_deadline.set(state.period.write_deadline());
    }

    /// Deletes old renewals. The last two stay: another run that saw the last but one may be about to create
    /// its successor.
    async fn remove_old_renewals(&self) {
        let groups = self.high_priority_groups(&self.groups.client);
        loop {
            let id = match self.state().renewals.as_slice() {
                [oldest, _, _, ..] => oldest.clone(),
                _ => return,
            };
            if let Err(error) = groups.remove(&id).await {
                tracing::debug!(%error, "a renewal that is over could not be removed");
                return;
            }
            self.state().renewals.retain(|renewal| *renewal != id);
        }
    }

    /// Corrects an end that a wrong local clock wrote, by renewing at once. Returns whether the lease is
    /// still this run's: another run may have considered it expired and closed it.
    pub(super) async fn correct_end(&self) -> Result<bool, LeaseError> {
        let end = self.state().period.next_end(Instant::now());
        let name = self.groups.names.renewal(&self.run, 1);
        let made = self.groups.create(&name, RenewalRecord::Until(end)).await;
        let snapshot = self.groups.list().await;
        let ours = match (&made, &snapshot) {
            (_, Ok(snapshot)) => self.first_renewal_in(snapshot),
            (Err(error), _) | (_, Err(error)) => {
                self.remove_own_groups().await;
                return Err(LeaseError::Cloud(error.clone()));
            }
        };
        match ours {
            Some(id) => self.record_renewal(1, end, Some(id)),
            None => self.remove_own_groups().await,
        }
        Ok(self.state().last_renewal == 1)
    }

    fn first_renewal_in(&self, snapshot: &LeaseSnapshot) -> Option<Id> {
        let renewal = snapshot.renewal(&self.run, 1)?;
        let is_held = snapshot.belongs_to(&self.run) && renewal.record != RenewalRecord::Closed;
        is_held.then(|| renewal.id.clone())
    }

    /// Deletes the groups of a lease that could not be taken.
    async fn remove_own_groups(&self) {
        let snapshot = self.groups.list().await.unwrap_or_default();
        let mut groups = snapshot
            .renewals_of(&self.run)
            .filter(|renewal| renewal.record != RenewalRecord::Closed)
            .map(|renewal| renewal.id.clone())
            .collect::<Vec<_>>();
        groups.push(self.id.clone());
        for group in groups {
            let _ = self.groups.remove(&group).await;
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
