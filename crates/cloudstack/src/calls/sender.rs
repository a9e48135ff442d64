//! Sending of calls: signature, transport, retries, and decoding of errors.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use secrecy::ExposeSecret;
use serde_json::{Map, Value};
use tokio::time::{Instant, sleep, timeout};
use url::Url;
use zeroize::Zeroizing;

use super::call_limiter::{CallLimiter, Priority};
use super::counts::Counter;
use super::retry::{RetryPolicy, throttle_window};
use super::write_deadline::{PendingWrite, SharedWriteDeadline};
use crate::command::Effect;
use crate::credentials::Credentials;
use crate::envelope;
use crate::error::{Error, Failure, TransportError, TransportFailure};
use crate::parameters::Parameters;
use crate::signature::{self, Encoding};
use crate::transport::{Method, RawReply, SignedRequest, Transport};

/// Maximum length of a form that is sent in the URL. Servers accept URLs of 8 KiB; proxies may accept less.
const MAX_QUERY_LENGTH: usize = 2048;

/// Returns the current time, for the expiry of signatures.
pub(crate) type Clock = Arc<dyn Fn() -> Timestamp + Send + Sync>;

/// State that clones of a client and the poller of jobs share.
pub(crate) struct CallSender {
    pub(crate) endpoint: Url,
    pub(crate) credentials: Credentials,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) call_timeout: Duration,
    pub(crate) clock: Clock,
    pub(crate) signature_lifetime: Duration,
    pub(crate) retry: RetryPolicy,
    pub(crate) limiter: CallLimiter,
    pub(crate) counts: Counter,
    pub(crate) page_size: AtomicU32,
    /// True as soon as the API has answered a call.
    pub(crate) answered: AtomicBool,
}

/// Options of a client for its calls.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CallOptions<'a> {
    pub(crate) write_deadline: Option<&'a SharedWriteDeadline>,
    pub(crate) priority: Priority,
    /// Replaces the usual lifetime of the signature.
    pub(crate) signature_lifetime: Option<SignedDuration>,
}

impl CallSender {
    /// Sends a command and returns the content of the reply. Repeats the call when that is safe and may help.
    pub(crate) async fn send(
        &self,
        command: &str,
        effect: Effect,
        parameters: &Parameters,
        options: CallOptions<'_>,
    ) -> Result<Map<String, Value>, Error> {
        let mut attempt = 1;
        let started = Instant::now();
        loop {
            let result = {
                let _permit = self.limiter.acquire_call(options.priority).await;
                self.send_once(command, effect, parameters, options).await
            };
            let error = match result {
                Ok(content) => return Ok(content),
                Err(error) => error,
            };
            let in_time = started.elapsed() < self.call_timeout;
            let Some(delay) = self.retry.delay(effect, attempt, in_time, &error) else { return Err(error) };
            tracing::debug!(command, attempt, %error, ?delay, "the call failed and is repeated");
            sleep(delay).await;
            attempt += 1;
        }
    }

    /// Sends a poll once; the caller decides when to poll again. Slow calls do not delay polls.
    pub(crate) async fn poll(
        &self,
        command: &str,
        parameters: &Parameters,
    ) -> Result<Map<String, Value>, Error> {
        let _permit = self.limiter.acquire_poll().await;
        self.counts.count_poll(command);
        self.send_once(command, Effect::Read, parameters, CallOptions::default()).await
    }

    async fn send_once(
        &self,
        command: &str,
        effect: Effect,
        parameters: &Parameters,
        options: CallOptions<'_>,
    ) -> Result<Map<String, Value>, Error> {
        self.limiter.start_call(options.priority).await;
        // Checked after the limiter, because its wait may have passed the deadline.
        let deadline = options.write_deadline.filter(|_| effect == Effect::Write);
        if deadline.is_some_and(SharedWriteDeadline::has_passed) {
            return Err(Error::Fenced { command: command.to_owned() });
        }
        let latest_expiry = deadline.map(|deadline| deadline.get().server);
        let usual_lifetime = SignedDuration::try_from(self.signature_lifetime).unwrap_or_default();
        let lifetime = options.signature_lifetime.unwrap_or(usual_lifetime);
        let request = self.sign(command, effect, parameters, lifetime, latest_expiry);
        let pending = PendingWrite::new(deadline);
        self.counts.count_call(command);
        let sent = Instant::now();
        let reply = timeout(self.call_timeout, self.transport.send(request))
            .await
            .unwrap_or_else(|_| Err(TransportError::bare(TransportFailure::TimedOut)));
        // A request that timed out may still arrive.
        if !matches!(&reply, Err(error) if error.kind == TransportFailure::TimedOut) {
            pending.answered();
        }
        let result = self.open_reply(command, effect, reply);
        if matches!(&result, Ok(_) | Err(Error::Api(_))) {
            self.answered.store(true, Ordering::Relaxed);
        }
        match &result {
            Ok(_) => tracing::debug!(command, elapsed = ?sent.elapsed(), "answered"),
            Err(error) => {
                tracing::debug!(command, elapsed = ?sent.elapsed(), %error, "failed");
                if let Some(window) = throttle_window(error) {
                    self.limiter.throttled(window);
                }
            }
        }
        result
    }

    /// Returns a random number from 0 to 1.
    pub(crate) fn jitter(&self) -> f64 {
        self.retry.jitter()
    }

    fn open_reply(
        &self,
        command: &str,
        effect: Effect,
        reply: Result<RawReply, TransportError>,
    ) -> Result<Map<String, Value>, Error> {
        let content = match reply {
            Ok(reply) => envelope::open(command, effect, &reply),
            Err(source) => Err(match effect {
                Effect::Write if source.kind != TransportFailure::NotSent => {
                    Error::UnknownOutcome { command: command.to_owned(), cause: Failure::Transport(source) }
                }
                _ => Error::Transport { command: command.to_owned(), source },
            }),
        };
        content.map_err(|error| self.redact_keys(error))
    }

    /// Removes keys from an error: an error page may repeat the request.
    fn redact_keys(&self, mut error: Error) -> Error {
        match &mut error {
            Error::NotTheApi { excerpt, .. }
            | Error::UnknownOutcome { cause: Failure::NotTheApi { excerpt, .. }, .. } => {
                *excerpt = self.credentials.redact(excerpt);
            }
            Error::Decode { problem, .. } => *problem = self.credentials.redact(problem),
            Error::Api(api) => api.text = self.credentials.redact(&api.text),
            _ => {}
        }
        error
    }

    fn sign(
        &self,
        command: &str,
        effect: Effect,
        parameters: &Parameters,
        lifetime: SignedDuration,
        latest_expiry: Option<Timestamp>,
    ) -> SignedRequest {
        let expires = (self.clock)().saturating_add(lifetime).unwrap_or(Timestamp::MAX);
        let expires = latest_expiry.map_or(expires, |latest| latest.min(expires));
        let expires = expires.strftime("%Y-%m-%dT%H:%M:%S+0000").to_string();
        let mut pairs: Vec<(&str, &str)> = vec![
            ("command", command),
            ("response", "json"),
            ("signatureVersion", "3"),
            ("expires", &expires),
            ("apiKey", self.credentials.api_key.expose_secret()),
        ];
        pairs.extend(parameters.iter());
        let signature =
            signature::signature(&pairs, self.credentials.secret_key.expose_secret(), Encoding::Java);
        pairs.push(("signature", &signature));
        let form = Zeroizing::new(signature::form(&pairs));
        let method = match effect {
            Effect::Read if form.len() <= MAX_QUERY_LENGTH => Method::Get,
            _ => Method::Post,
        };
        SignedRequest { method, command: command.to_owned(), form }
    }
}
