//! Acquires the lease of a cluster, so that only one run at a time changes it.

use std::{
    convert::Infallible,
    path::Path,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use mesostack_cluster::{
    lease,
    lease::{HeldLease, Holder, Lease, LeaseError, LeaseEvent, LeaseRequest},
};
use tokio::time::{Instant, sleep_until};

use super::holder::holder;
use crate::cli::{
    arguments::LeaseOptions,
    run::Run,
    terminal::report::{DeadlinePassed, Interrupted},
};

/// Longest wait for another run if neither `--wait` nor `--deadline` limits it. The largest clusters take hours.
const MAX_WAIT: Duration = Duration::from_secs(24 * 60 * 60);

/// Returns the longest wait for another run.
fn wait_limit(options: LeaseOptions, left: Option<Duration>) -> Duration {
    options.wait.map_or(Duration::ZERO, |wait| wait.or(left).unwrap_or(MAX_WAIT))
}

pub(crate) async fn acquire(
    run: &Run,
    client: &cloudstack::Client,
    cluster: &str,
    options: LeaseOptions,
    deadline: Option<Instant>,
) -> miette::Result<Lease> {
    let request = LeaseRequest {
        cluster: cluster.to_owned(),
        holder: Holder::new(&holder(), std::process::id()),
        duration: options.lease,
        wait_timeout: wait_limit(
            options,
            deadline.map(|deadline| deadline.saturating_duration_since(Instant::now())),
        ),
        seed: rand::random(),
    };
    let waits_for = Mutex::new(None);
    let report = |event: LeaseEvent| {
        *waits_for.lock().unwrap_or_else(PoisonError::into_inner) = current_lease(&event);
        // An output error must not stop the run.
        let _ = run.print_event("lease", &event, || text(&event));
    };
    let stop = run.stop.child_token();
    let at_deadline = async {
        if let Some(deadline) = deadline {
            sleep_until(deadline).await;
            stop.cancel();
        }
        std::future::pending::<Infallible>().await
    };
    let acquired = tokio::select! {
        acquired = lease::acquire(client, &request, &stop, &report) => acquired,
        never = at_deadline => match never {},
    };
    match acquired {
        Ok(lease) if stop.is_cancelled() && !run.stop.is_cancelled() => {
            lease.release().await;
            Err(DeadlinePassed.into())
        }
        Err(LeaseError::Stopped) if run.stop.is_cancelled() => Err(Interrupted::default().into()),
        Err(LeaseError::Stopped) => {
            Err(deadline_error(cluster, waits_for.into_inner().unwrap_or_else(PoisonError::into_inner)))
        }
        Err(LeaseError::Held { cluster, held }) if has_ended(&held.holder) => {
            Err(LeaseError::Abandoned { cluster, held }.into())
        }
        acquired => Ok(acquired?),
    }
}

/// Returns whether this is a run of the same user on this host whose process has ended.
fn has_ended(other: &Holder) -> bool {
    let processes = Path::new("/proc");
    let is_ours = other.name == Holder::new(&holder(), 0).name;
    is_ours && processes.join("self").exists() && !processes.join(other.process.to_string()).exists()
}

/// Returns the lease that the run waits for.
fn current_lease(event: &LeaseEvent) -> Option<HeldLease> {
    match event {
        LeaseEvent::Waiting(held) => Some(held.clone()),
        LeaseEvent::Expired(_) => None,
    }
}

/// Returns the error for a deadline that passed before the lease was acquired. It names the run that has the lease.
fn deadline_error(cluster: &str, waits_for: Option<HeldLease>) -> miette::Report {
    match waits_for {
        Some(held) => LeaseError::Held { cluster: cluster.to_owned(), held }.into(),
        None => DeadlinePassed.into(),
    }
}

fn text(event: &LeaseEvent) -> String {
    let who = |held: &HeldLease| format!("{} (process {})", held.holder.name, held.holder.process);
    match event {
        LeaseEvent::Waiting(held) => format!(
            "waiting for {}, who has been working on the cluster since {}; the lease lasts until {} or longer",
            who(held),
            lease::format_time(held.since),
            lease::format_time(held.until)
        ),
        LeaseEvent::Expired(held) => {
            format!("the lease of {} expired at {}: continuing", who(held), lease::format_time(held.until))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_for_another_run_is_limited() {
        let waits = |wait| wait_limit(LeaseOptions { wait, ..LeaseOptions::default() }, None);
        let two_days = 2 * MAX_WAIT;
        assert_eq!(
            [waits(None), waits(Some(None)), waits(Some(Some(two_days)))],
            [Duration::ZERO, MAX_WAIT, two_days]
        );
    }

    #[test]
    fn only_a_run_of_this_host_can_be_known_to_have_ended() {
        assert!(has_ended(&Holder::new(&holder(), u32::MAX)));
        assert!(!has_ended(&Holder::new(&holder(), std::process::id())));
        assert!(!has_ended(&Holder::new("anna@laptop", u32::MAX)));
    }

    #[test]
    fn a_deadline_during_the_wait_names_the_other_run() {
        let until = jiff::Timestamp::UNIX_EPOCH;
        let held = HeldLease { holder: Holder::new("anna@laptop", 4711), since: until, until };
        let is_held =
            |error: miette::Report| error.downcast_ref::<LeaseError>().is_some_and(LeaseError::is_held);
        assert!(is_held(deadline_error("mesos", current_lease(&LeaseEvent::Waiting(held.clone())))));
        assert!(!is_held(deadline_error("mesos", current_lease(&LeaseEvent::Expired(held)))));
    }
}
