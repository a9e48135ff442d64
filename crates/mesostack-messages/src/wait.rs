//! Waits that repeat a check and show what is awaited, until a deadline or until the run is stopped.
//!
//! Retries of a request, and loops whose pause or deadline follows from their last answer, are in their own modules.

use std::{convert::Infallible, marker::PhantomData, time::Duration};

use tokio::time::{Instant, sleep};

/// The result of one check.
#[derive(Debug)]
pub enum Check<T, E = Infallible> {
    /// The wait ends with this value.
    Done(T),
    /// The check is repeated after the pause.
    Again {
        pause: Duration,
        /// The text that says what is awaited. An empty text leaves the last text.
        waits_for: String,
        deadline: Deadline<T, E>,
    },
}

/// The end of a wait whose checks do not succeed.
#[derive(Debug)]
pub enum Deadline<T, E> {
    /// No check is repeated from this time on, and the wait has this result.
    At { time: Instant, result: Result<T, E> },
    /// The caller, the [`Waiter`] or the awaited work has the deadline.
    OfOthers,
}

impl<T, E> Check<T, E> {
    /// Asks for another check after the pause, in a wait whose deadline [others](Deadline::OfOthers) have.
    pub fn again(pause: Duration) -> Self {
        Self::Again { pause, waits_for: String::new(), deadline: Deadline::OfOthers }
    }

    /// Asks for another check after the pause. From `time` on, the wait ends with `last` instead.
    pub fn again_until(pause: Duration, time: Instant, last: T) -> Self {
        Self::Again { pause, waits_for: String::new(), deadline: Deadline::At { time, result: Ok(last) } }
    }
}

/// The pauses of a wait that usually ends within moments, and sometimes takes long.
#[derive(Debug)]
pub struct Pace {
    started: Instant,
    /// The end of the last pause, at which the present check has begun.
    resumed: Instant,
    longest: Duration,
}

impl Pace {
    const SHORTEST: Duration = Duration::from_millis(50);
    /// Longest pause that a slow check causes.
    const AFTER_SLOW_CHECK: Duration = Duration::from_secs(5);

    /// Starts a wait in which the pauses after quick checks grow up to `longest`.
    pub fn up_to(longest: Duration) -> Self {
        Self { started: Instant::now(), resumed: Instant::now(), longest }
    }

    /// Returns the pause after the check that has just ended. It is a tenth of the wait so far.
    ///
    /// A slow check gets a pause of its own length, up to a limit, which leaves a busy daemon time for other work.
    pub fn next_pause(&mut self) -> Duration {
        let growing = (self.started.elapsed() / 10).max(Self::SHORTEST).min(self.longest);
        let pause = growing.max(self.resumed.elapsed().min(Self::AFTER_SLOW_CHECK));
        self.resumed = Instant::now() + pause;
        pause
    }
}

/// A run that can be stopped while it waits.
pub trait Waiter {
    type Error;

    /// Pauses before the next check. Fails if the run is stopped.
    fn pause(&self, pause: Duration) -> impl Future<Output = Result<(), Self::Error>>;

    /// Shows what is awaited.
    fn report(&self, _waits_for: String) {}
}

/// Repeats `check` until it is done or fails, until its deadline, or until the run is stopped. Reports each new reason.
///
/// # Errors
/// The error of the check, of its deadline, or of the stopped run.
pub async fn until<T, W: Waiter>(
    waiter: &W,
    mut check: impl AsyncFnMut() -> Result<Check<T, W::Error>, W::Error>,
) -> Result<T, W::Error> {
    let mut reported = String::new();
    loop {
        if let Some(value) = end_or_pause(waiter, check().await?, &mut reported).await? {
            return Ok(value);
        }
    }
}

/// Returns the result of the wait if this check ends it. Otherwise pauses. `reported` is the last reason that was shown.
async fn end_or_pause<T, W: Waiter>(
    waiter: &W,
    check: Check<T, W::Error>,
    reported: &mut String,
) -> Result<Option<T>, W::Error> {
    match check {
        Check::Done(value) => Ok(Some(value)),
        Check::Again { pause, waits_for, deadline } => {
            if waits_for != *reported && !waits_for.is_empty() {
                reported.clone_from(&waits_for);
                waiter.report(waits_for);
            }
            if let Deadline::At { time, result } = deadline
                && Instant::now() >= time
            {
                return result.map(Some);
            }
            waiter.pause(pause).await?;
            Ok(None)
        }
    }
}

/// The waiter of work that is stopped by dropping its future.
struct Sleeper<E>(PhantomData<E>);

impl<E> Waiter for Sleeper<E> {
    type Error = E;

    async fn pause(&self, pause: Duration) -> Result<(), E> {
        sleep(pause).await;
        Ok(())
    }
}

/// Works like [`until`], for work that is stopped by dropping its future.
///
/// # Errors
/// The error of the check, or of its deadline.
pub async fn try_poll<T, E>(check: impl AsyncFnMut() -> Result<Check<T, E>, E>) -> Result<T, E> {
    until(&Sleeper(PhantomData), check).await
}

/// Works like [`try_poll`], for a check that cannot fail.
pub async fn poll<T>(mut check: impl AsyncFnMut() -> Check<T>) -> T {
    let Ok(value) = try_poll(async || Ok(check().await)).await;
    value
}

/// Works like [`poll`] in a future that has to be `Send`. The compiler cannot prove that for the future of an async closure.
pub async fn poll_in_task<T, F: Future<Output = Check<T>>>(mut check: impl FnMut() -> F) -> T {
    loop {
        let Ok(end) = end_or_pause(&Sleeper(PhantomData), check().await, &mut String::new()).await;
        if let Some(value) = end {
            return value;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    const PAUSE: Duration = Duration::from_secs(2);

    /// A run that is stopped after its third report.
    #[derive(Default)]
    struct Run(RefCell<Vec<String>>);

    impl Waiter for Run {
        type Error = &'static str;

        async fn pause(&self, _: Duration) -> Result<(), &'static str> {
            if self.0.borrow().len() < 3 { Ok(()) } else { Err("stopped") }
        }

        fn report(&self, waits_for: String) {
            self.0.borrow_mut().push(waits_for);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_check_after_the_deadline_gives_the_result() {
        let began = Instant::now();
        let deadline = began + Duration::from_secs(5);
        let last = poll(async || Check::again_until(PAUSE, deadline, began.elapsed())).await;
        assert_eq!(last, 3 * PAUSE);
    }

    #[tokio::test(start_paused = true)]
    async fn each_new_reason_is_reported_until_the_run_is_stopped() {
        let run = Run::default();
        let mut reasons = ["a", "a", "", "b", "a", "c"].into_iter().map(str::to_owned);
        let check = async || {
            let Some(waits_for) = reasons.next() else { return Ok(Check::Done(())) };
            Ok(Check::Again { pause: PAUSE, waits_for, deadline: Deadline::OfOthers })
        };
        assert_eq!(until(&run, check).await, Err("stopped"));
        assert_eq!(run.0.take(), ["a", "b", "a"]);
    }

    #[tokio::test(start_paused = true)]
    async fn pauses_grow_with_the_wait_and_with_a_slow_check() {
        let mut pace = Pace::up_to(Duration::from_millis(700));
        let mut pauses = Vec::new();
        for checked in [0, 200, 2000, 0, 60_000, 0] {
            sleep(Duration::from_millis(checked)).await;
            let pause = pace.next_pause();
            pauses.push(pause.as_millis());
            sleep(pause).await;
        }
        assert_eq!(pauses, [50, 200, 2000, 445, 5000, 700]);
    }
}
