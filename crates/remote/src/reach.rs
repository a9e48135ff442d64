//! Connecting to machines that may still be booting.

use std::time::Duration;

use tokio::time::Instant;

use crate::{
    Error, Identity, Session, Target,
    error::{CONNECT, with_deadline},
    session::connect_tcp,
};

/// Time limit for the TCP connection of one attempt, so that a lost packet does not use up the whole deadline.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// Time limit for the login of one attempt, as in sshd (LoginGraceTime). A new attempt would only add to a slow machine's work.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(120);
/// Time for which a refused key is retried on a machine that is starting. Its sshd may answer before the
/// authorized keys are installed, and refuses users until the system has started.
const KEY_RETRY_TIME_WHILE_BOOTING: Duration = Duration::from_secs(30);
/// Time for which a refused key is retried on a machine that answered immediately.
const KEY_RETRY_TIME_WHEN_UP: Duration = Duration::from_secs(5);
/// Pauses after the first refusals of a key. The last one is repeated. sshd 9.8 and later locks out an
/// address after too many failures (PerSourcePenalties): each failure counts 5 s, and the limit is 15 s.
const PAUSES_AFTER_REFUSALS: [Duration; 3] =
    [Duration::from_secs(1), Duration::from_secs(4), Duration::from_secs(5)];
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// Time limits for connecting to a machine. An [`Instant`] converts into a deadline for a machine that is
/// expected to be running already.
///
/// ```
/// # use std::time::Duration;
/// # use tokio::time::Instant;
/// use remote::Wait;
///
/// let deadline = Instant::now() + Duration::from_secs(60);
/// let wait = Wait::from(deadline);
/// let longer = Wait::for_started_machine(deadline);
/// assert_ne!(wait, longer);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wait {
    deadline: Instant,
    just_started: bool,
    factor: u32,
}

impl Wait {
    /// Creates the limits for a machine that has just been started. A refused key is retried for half a minute,
    /// because the machine may not have its users yet.
    pub fn for_started_machine(deadline: Instant) -> Self {
        Self { deadline, just_started: true, factor: 1 }
    }

    /// Multiplies the times that a slow machine gets to install its keys, and to answer on an open connection. The deadline stays.
    #[must_use]
    pub fn lengthened(self, factor: u32) -> Self {
        Self { factor: factor.max(1), ..self }
    }

    /// Returns the deadline.
    pub fn deadline(&self) -> Instant {
        self.deadline
    }
}

impl From<Instant> for Wait {
    fn from(deadline: Instant) -> Self {
        Self { deadline, just_started: false, factor: 1 }
    }
}

/// Connects as soon as the machine answers. `wait` is a deadline or a [`Wait`].
///
/// # Errors
/// [`Error::HostKeyMismatch`] immediately. [`Error::Authentication`] if the key stays refused for some seconds,
/// or for half a minute on a machine that is starting. [`Error::Unreachable`] at the deadline, with the error of
/// the last attempt.
///
/// # Example
///
/// ```no_run
/// # async fn example(target: remote::Target) -> Result<(), Box<dyn std::error::Error>> {
/// use std::time::Duration;
///
/// let identity = remote::Identity::load("id_ed25519".as_ref())?;
/// let deadline = tokio::time::Instant::now() + Duration::from_secs(120);
/// let wait = remote::Wait::for_started_machine(deadline);
/// let session = remote::wait_until_reachable(&target, &identity, wait).await?;
/// # Ok(())
/// # }
/// ```
pub async fn wait_until_reachable(
    target: &Target,
    identity: &Identity,
    wait: impl Into<Wait>,
) -> Result<Session, Error> {
    let wait = wait.into();
    retry(target, wait, |_| async {
        let stream =
            with_deadline(attempt_deadline(wait.deadline), target, CONNECT, connect_tcp(target)).await?;
        limit_login(target, wait, Session::handshake(stream, None, target, identity, wait.factor)).await
    })
    .await
}

/// Connects through another machine as soon as the machine answers. `jump` returns the session to use for
/// each attempt. Its argument is the number of previous attempts, so that it can choose another machine after
/// a failure.
///
/// # Errors
/// The errors of [`wait_until_reachable`], and errors of `jump` that are not transient.
pub async fn wait_until_reachable_through<F, Jump>(
    jump: F,
    target: &Target,
    identity: &Identity,
    wait: impl Into<Wait>,
) -> Result<Session, Error>
where
    F: Fn(usize) -> Jump,
    Jump: Future<Output = Result<Session, Error>>,
{
    let wait = wait.into();
    retry(target, wait, |attempts| {
        let jump = jump(attempts);
        async move {
            // Getting the jump session has no time limit of its own, because that machine may not exist yet.
            let through = jump.await?;
            let opening = through.open_stream(&target.host, target.port, wait.deadline);
            let stream = with_deadline(attempt_deadline(wait.deadline), target, CONNECT, opening).await?;
            limit_login(
                target,
                wait,
                Session::handshake(stream, Some(through), target, identity, wait.factor),
            )
            .await
        }
    })
    .await
}

/// Awaits the login on a machine that has accepted the TCP connection.
async fn limit_login<T>(
    target: &Target,
    wait: Wait,
    login: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let deadline = wait.deadline.min(Instant::now() + LOGIN_TIMEOUT);
    let ended = tokio::time::timeout_at(deadline, login).await;
    ended.unwrap_or_else(|_| Err(Error::SlowLogin { target: target.to_string() }))
}

/// Deadline for the TCP connection of an attempt that starts now.
fn attempt_deadline(deadline: Instant) -> Instant {
    deadline.min(Instant::now() + ATTEMPT_TIMEOUT)
}

async fn retry<F, Attempt, T>(target: &Target, wait: Wait, mut attempt: F) -> Result<T, Error>
where
    F: FnMut(usize) -> Attempt,
    Attempt: Future<Output = Result<T, Error>>,
{
    let began = Instant::now();
    let mut pause = FIRST_PAUSE;
    let mut refused: Option<RefusedKey> = None;
    let mut booting = wait.just_started;
    let mut attempts = 0;
    loop {
        let failure = match (attempt(attempts).await, &refused) {
            (Ok(reached), _) => return Ok(reached),
            // After too many failures, sshd closes connections before the key exchange.
            (Err(Error::Closed { target, .. }), Some(refused)) => {
                Error::Authentication { target, identity: refused.identity.clone() }
            }
            (Err(failure), _) => failure,
        };
        attempts += 1;
        tracing::debug!(%target, %failure, "not reached yet");
        let rest = match &failure {
            Error::Authentication { identity, .. } => {
                let refused = refused.get_or_insert_with(|| RefusedKey::new(identity));
                let retry_time =
                    if booting { KEY_RETRY_TIME_WHILE_BOOTING * wait.factor } else { KEY_RETRY_TIME_WHEN_UP };
                if refused.since.elapsed() >= retry_time {
                    return Err(failure);
                }
                refused.next_pause()
            }
            failure if failure.is_transient() => {
                (refused, booting) = (None, true);
                // A random factor distributes the attempts of many clients.
                let rest = pause.mul_f64(rand::random_range(0.8..1.2));
                pause = (pause * 2).min(LONGEST_PAUSE);
                rest
            }
            _ => return Err(failure),
        };
        if Instant::now() + rest >= wait.deadline {
            let last = Box::new(failure);
            return Err(Error::Unreachable { target: target.to_string(), waited: began.elapsed(), last });
        }
        tokio::time::sleep(rest).await;
    }
}

/// A key that the machine has refused so far.
struct RefusedKey {
    identity: String,
    since: Instant,
    times: usize,
}

impl RefusedKey {
    fn new(identity: &str) -> Self {
        Self { identity: identity.to_owned(), since: Instant::now(), times: 0 }
    }

    /// Returns the pause after another refusal.
    fn next_pause(&mut self) -> Duration {
        let pause = PAUSES_AFTER_REFUSALS[self.times.min(PAUSES_AFTER_REFUSALS.len() - 1)];
        self.times += 1;
        pause
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;
    use crate::HostKeyPair;

    fn target() -> Target {
        Target {
            host: "192.0.2.1".to_owned(),
            port: 22,
            user: "debian".to_owned(),
            host_key: HostKeyPair::generate().public,
        }
    }

    fn refused() -> Error {
        Error::Connect {
            target: "debian@192.0.2.1:22".to_owned(),
            source: std::io::ErrorKind::ConnectionRefused.into(),
        }
    }

    fn key_refused() -> Error {
        Error::Authentication { target: "debian@192.0.2.1:22".to_owned(), identity: "SHA256:x".to_owned() }
    }

    #[tokio::test(start_paused = true)]
    async fn a_machine_that_answers_late_is_waited_for() {
        let tries = AtomicU32::new(0);
        let deadline = Instant::now() + Duration::from_secs(60);
        let reached = retry(&target(), deadline.into(), |_| async {
            if tries.fetch_add(1, Ordering::Relaxed) < 7 { Err(refused()) } else { Ok(42) }
        })
        .await;
        assert_eq!(reached.unwrap(), 42);
        assert_eq!(tries.into_inner(), 8);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_machine_gets_more_time_to_install_its_keys() {
        let began = Instant::now();
        let wait = Wait::for_started_machine(began + Duration::from_secs(600));
        let attempt = |_| async {
            if began.elapsed() > Duration::from_secs(200) {
                return Ok(());
            }
            Err(Error::Authentication { target: target().to_string(), identity: String::new() })
        };
        assert!(retry(&target(), wait, attempt).await.is_err());
        assert!(retry(&target(), wait.lengthened(10), attempt).await.is_ok());
    }

    #[tokio::test]
    async fn a_machine_that_accepts_the_connection_gets_one_long_login_and_does_not_count_as_blocked() {
        use tokio::io::AsyncReadExt;

        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let target = Target { host: "127.0.0.1".to_owned(), port, ..target() };
        let identity = Identity::generate();
        let stay_silent = async move {
            let (mut connection, _) = listener.accept().await.unwrap();
            // A second attempt would be refused.
            drop(listener);
            connection.read_u8().await.unwrap();
            tokio::time::pause();
            connection
        };
        let reaching = wait_until_reachable(&target, &identity, Instant::now() + Duration::from_secs(100));
        let (reached, _connection) = tokio::join!(reaching, stay_silent);
        let error = reached.unwrap_err();
        assert!(error.is_slow() && error.may_succeed_later() && !error.may_be_blocked(), "{error}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_machine_that_never_answers_fails_at_the_deadline_with_the_last_error() {
        let began = Instant::now();
        let error = retry::<_, _, ()>(&target(), (began + Duration::from_secs(60)).into(), |_| async {
            Err(refused())
        })
        .await
        .unwrap_err();
        assert!(began.elapsed() <= Duration::from_secs(60));
        assert!(began.elapsed() >= Duration::from_secs(58));
        assert!(error.to_string().contains("connection refused"), "{error}");
    }

    #[tokio::test(start_paused = true)]
    async fn another_host_key_ends_the_wait_at_once() {
        let began = Instant::now();
        let error = retry::<_, _, ()>(&target(), (began + Duration::from_secs(60)).into(), |_| async {
            Err(Error::HostKeyMismatch {
                target: "debian@192.0.2.1:22".to_owned(),
                expected: "SHA256:a".to_owned(),
                found: "SHA256:b".to_owned(),
            })
        })
        .await
        .unwrap_err();
        assert!(matches!(error, Error::HostKeyMismatch { .. }));
        assert_eq!(began.elapsed(), Duration::ZERO);
    }

    fn closed() -> Error {
        Error::Closed { target: "debian@192.0.2.1:22".to_owned(), doing: "set up an encrypted connection" }
    }

    /// Runs attempts with these outcomes, and repeats the last one. Returns the seconds at which they were
    /// made, and the final error.
    async fn attempts(outcomes: &[fn() -> Error]) -> (Vec<u64>, Error) {
        let (began, made) = (Instant::now(), std::sync::Mutex::new(Vec::new()));
        let error = retry::<_, _, ()>(&target(), (began + Duration::from_secs(600)).into(), |attempt| {
            made.lock().unwrap().push(began.elapsed().as_secs());
            let outcome = outcomes[attempt.min(outcomes.len() - 1)];
            async move { Err(outcome()) }
        })
        .await
        .unwrap_err();
        (made.into_inner().unwrap(), error)
    }

    #[tokio::test(start_paused = true)]
    async fn a_key_that_is_accepted_only_after_the_boot_succeeds() {
        let began = Instant::now();
        let reached = retry(&target(), (began + Duration::from_secs(60)).into(), |attempt| async move {
            match began.elapsed().as_secs() {
                _ if attempt == 0 => Err(refused()),
                0..20 => Err(key_refused()),
                _ => Ok(()),
            }
        })
        .await;
        assert!(reached.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn a_key_that_stays_refused_fails_within_seconds_after_few_attempts() {
        let (made, error) = attempts(&[key_refused]).await;
        assert!(error.is_authentication(), "{error}");
        assert_eq!(made, [0, 1, 5]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_started_machine_may_refuse_the_key_for_half_a_minute_from_its_first_answer() {
        let answer = async |after: u64| {
            let accepted = Instant::now() + Duration::from_secs(after);
            let wait = Wait::for_started_machine(Instant::now() + Duration::from_secs(600));
            retry(&target(), wait, |_| async move {
                if Instant::now() < accepted { Err(key_refused()) } else { Ok(()) }
            })
            .await
        };
        assert!(answer(25).await.is_ok());
        assert!(answer(60).await.unwrap_err().is_authentication());
    }

    #[tokio::test(start_paused = true)]
    async fn retries_on_a_booting_machine_stay_below_the_limit_of_sshd() {
        let (made, error) = attempts(&[refused, key_refused]).await;
        assert!(error.is_authentication(), "{error}");
        // sshd's calculation: each failure adds 5 s to the remaining penalty.
        let mut until = 0;
        for at in &made[1..] {
            assert!(until < at + 15, "locked out at {at} s of {made:?}");
            until = until.max(*at) + 5;
        }
        assert!(made.last().is_some_and(|last| (30..40).contains(last)), "{made:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_closed_connection_after_a_refused_key_is_an_authentication_error() {
        let (_, error) = attempts(&[key_refused, closed]).await;
        assert!(error.is_authentication(), "{error}");
    }
}
