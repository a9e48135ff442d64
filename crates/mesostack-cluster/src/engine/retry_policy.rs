//! The retry policy: what follows when a call fails.
//!
//! | error | codes | reaction |
//! | --- | --- | --- |
//! | unauthorized, forbidden, malformed | 401, 531, 432, 430 | stop the run: other steps would fail too |
//! | a limit of the account or of a domain | 535, 532, a job's 530 that names a limit | stop the run |
//! | the lease has expired | not sent | stop the run |
//! | the resource exists | 537, 431 "already exists", 530 "already on" | look for it; adopt it if it is what was wanted |
//! | unknown outcome | broken connection, timeout, 5xx | look for it; adopt it, or repeat the call |
//! | internal error | 530 | look for it; adopt it, or repeat the call up to twice |
//! | too busy | 429, 503 | wait, repeat the call |
//! | not sent | no connection | wait, repeat the call |
//! | no capacity | 533, 534 | wait longer, repeat the call, then fail the step |
//! | in use | 536 | wait, repeat the call |
//! | rejected deployment | 431 | look for it, repeat the call once: a new network under load rejects some |
//! | anything else | 431 … | fail the step |
//! | timeout of a job | deadline | fail the step: the job goes on, and the next run finds what it creates |
//!
//! Looking for a resource usually takes one list call. It takes several, with pauses, if the cloud has said that the
//! resource exists, or would create a duplicate (a network, an address): lists may be some seconds old.
//!
//! A machine that is left in the state `Error` is removed before the next attempt (`steps/machines/deployment`,
//! `steps/machines/start_machine`).

use std::time::Duration;

use cloudstack::Error;

/// The pauses before each lookup of a resource that exists or may exist.
pub(crate) const LOOKUP_DELAYS: &[Duration] =
    &[Duration::ZERO, Duration::from_secs(1), Duration::from_secs(2), Duration::from_secs(4)];

/// The reaction to a failed attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// Look for the resource; fail the step if it does not exist.
    Adopt,
    /// Look for the resource; if it does not exist, try again after a pause.
    CheckThenRetry(Duration),
    /// Try again after a pause: nothing was changed.
    Retry(Duration),
    /// Fail the step.
    FailStep,
    /// Stop the run.
    StopRun,
}

/// Returns the reaction to an error of an attempt, counted from 1.
pub(crate) fn verdict(error: &Error, attempt: u32) -> Verdict {
    let seconds = |first: u64| backoff(first, attempt);
    let upto = |most: u32, verdict: Verdict| if attempt <= most { verdict } else { Verdict::FailStep };
    if error.is_unauthorized() || error.is_forbidden() || error.is_limit() || error.code() == Some(430) {
        return Verdict::StopRun;
    }
    if matches!(error, Error::Fenced { .. }) {
        return Verdict::StopRun;
    }
    if matches!(error, Error::Deadline { .. }) {
        return Verdict::FailStep;
    }
    if error.is_conflict() {
        return Verdict::Adopt;
    }
    if error.is_outcome_unknown() {
        return upto(5, Verdict::CheckThenRetry(seconds(1)));
    }
    match (error.code(), error) {
        (Some(429 | 503), _) => upto(10, Verdict::Retry(seconds(1))),
        (Some(530), _) => upto(2, Verdict::CheckThenRetry(seconds(2))),
        (Some(533 | 534), _) => upto(3, Verdict::Retry(seconds(5))),
        (Some(536), _) => upto(8, Verdict::Retry(seconds(2))),
        (Some(431), _) if error.command() == "deployVirtualMachine" && !error.is_not_found() => {
            upto(1, Verdict::CheckThenRetry(seconds(2)))
        }
        (None, Error::Transport { .. }) => upto(5, Verdict::Retry(seconds(1))),
        _ => Verdict::FailStep,
    }
}

/// Returns the reaction after a machine in the state `Error` was removed, which had the name.
pub(crate) fn after_removing_failed_machine(attempt: u32) -> Verdict {
    if attempt <= 4 { Verdict::Retry(Duration::ZERO) } else { Verdict::FailStep }
}

/// Returns a pause that doubles with each attempt, up to the fifth.
pub(crate) fn backoff(seconds: u64, attempt: u32) -> Duration {
    Duration::from_secs(seconds << attempt.clamp(1, 5).saturating_sub(1))
}

#[cfg(test)]
mod tests {
    use cloudstack::{ApiError, Failure, TransportError, TransportFailure};

    use super::*;

    fn api(code: u16, text: &str) -> Error {
        Error::Api(ApiError {
            command: "createFirewallRule".to_owned(),
            code,
            cs_code: None,
            text: text.to_owned(),
            http_status: code,
            ids: Vec::new(),
        })
    }

    fn unknown() -> Error {
        let broken = TransportError::bare(TransportFailure::Broken);
        Error::UnknownOutcome {
            command: "deployVirtualMachine".to_owned(),
            cause: Failure::Transport(broken),
        }
    }

    #[test]
    fn errors_that_affect_all_steps_stop_the_run() {
        for code in [401, 531, 432, 430, 535, 532] {
            assert_eq!(verdict(&api(code, ""), 1), Verdict::StopRun, "{code}");
        }
    }

    #[test]
    fn existing_resources_are_adopted_and_not_created_again() {
        let clash = "The range specified, 1-2, conflicts with rule x which has 1-2";
        assert_eq!(verdict(&api(537, clash), 1), Verdict::Adopt);
        assert_eq!(verdict(&api(431, "a group with name X already exists."), 9), Verdict::Adopt);
        assert_eq!(verdict(&api(530, "tag a already on Network with id 7"), 1), Verdict::Adopt);
    }

    #[test]
    fn unknown_outcomes_are_checked_before_a_retry() {
        assert!(matches!(verdict(&unknown(), 1), Verdict::CheckThenRetry(_)));
        assert!(matches!(verdict(&api(530, "Internal error"), 1), Verdict::CheckThenRetry(_)));
    }

    #[test]
    fn only_rejected_deployments_are_retried_once() {
        let refused = |command: &str| {
            let Error::Api(error) = api(431, "Unable to acquire Guest IP address for network 7") else {
                unreachable!()
            };
            Error::Api(ApiError { command: command.to_owned(), ..error })
        };
        assert!(matches!(verdict(&refused("deployVirtualMachine"), 1), Verdict::CheckThenRetry(_)));
        assert_eq!(verdict(&refused("deployVirtualMachine"), 2), Verdict::FailStep);
        assert_eq!(verdict(&refused("createFirewallRule"), 1), Verdict::FailStep);
    }

    #[test]
    fn retries_are_bounded() {
        for error in
            [api(429, ""), api(503, ""), api(530, ""), api(533, ""), api(534, ""), api(536, ""), unknown()]
        {
            assert_eq!(verdict(&error, 11), Verdict::FailStep, "{error}");
        }
        assert_eq!(verdict(&api(431, "entity does not exist"), 1), Verdict::FailStep);
    }
}
