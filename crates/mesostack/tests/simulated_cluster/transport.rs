//! A transport to a simulated zone, without a socket and with network faults.

use std::{
    fmt,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use cloudstack::{Method, RawReply, SignedRequest, Transport, TransportError, TransportFailure};
use devcloud::{
    Request, Zone,
    faults::{CallFault, Faults, FaultyTransport, When},
};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tokio::time::sleep;

/// Random network faults: lost calls, lost replies and errors of a proxy.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct NetworkFaults {
    pub(crate) seed: u64,
    /// The share of calls with a fault, from 0 to 1.
    pub(crate) rate: f64,
    /// Set if calls in flight still arrive after their client was killed.
    pub(crate) calls_outlast_client: bool,
    /// The longest additional delay of a call, in seconds.
    pub(crate) max_extra_seconds: u64,
    /// The delay of about half of all lists.
    pub(crate) list_lag: Duration,
}

/// Observes all calls that a zone has accepted, in their order.
pub(crate) trait CallObserver: fmt::Debug + Send + Sync {
    /// Receives the call's signed form and the reply's body.
    fn on_accepted(&self, form: &str, reply: &[u8]);
}

/// A transport to the zone.
#[derive(Debug)]
pub(crate) struct TestTransport {
    zone: Arc<Zone>,
    sent: AtomicUsize,
    faults: NetworkFaults,
    /// Sends the list calls if some lists are late.
    lists: Option<FaultyTransport>,
    random: Mutex<StdRng>,
    /// Observes the accepted calls.
    observer: Option<Arc<dyn CallObserver>>,
}

/// The outcome of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CallOutcome {
    Arrives,
    NotSent,
    Lost,
    ReplyLost,
    TooLate,
    BadGateway,
}

impl TestTransport {
    pub(crate) fn new(zone: Arc<Zone>, faults: NetworkFaults) -> Self {
        let lags =
            Faults::seeded(faults.seed).call("list*", When::chance(0.5), CallFault::Lag(faults.list_lag));
        let lists = (!faults.list_lag.is_zero()).then(|| FaultyTransport::with_faults(&zone, &lags));
        Self {
            lists,
            zone,
            sent: AtomicUsize::new(0),
            random: Mutex::new(StdRng::seed_from_u64(faults.seed)),
            observer: None,
            faults,
        }
    }

    /// Adds an observer.
    pub(crate) fn observed_by(self, observer: Arc<dyn CallObserver>) -> Self {
        Self { observer: Some(observer), ..self }
    }

    /// The number of calls that have started.
    pub(crate) fn sent(&self) -> usize {
        self.sent.load(Ordering::Relaxed)
    }

    /// The delay of a call.
    fn delay(&self, at: usize) -> Duration {
        let usual = usual_delay(at);
        match self.faults.max_extra_seconds {
            0 => usual,
            seconds => {
                let mut random = self.random.lock().expect("no panic");
                // Only a few calls are slow: otherwise no run would finish.
                if random.random_bool(0.02) {
                    usual + Duration::from_millis(random.random_range(0..seconds * 1_000))
                } else {
                    usual
                }
            }
        }
    }

    fn draw_outcome(&self) -> CallOutcome {
        let mut random = self.random.lock().expect("no panic");
        if !random.random_bool(self.faults.rate) {
            return CallOutcome::Arrives;
        }
        [
            CallOutcome::NotSent,
            CallOutcome::Lost,
            CallOutcome::ReplyLost,
            CallOutcome::TooLate,
            CallOutcome::BadGateway,
        ][random.random_range(0..5)]
    }

    /// Sends a request to the zone and returns the reply. With `calls_outlast_client`, the call continues if it is
    /// dropped.
    async fn deliver(&self, at: usize, request: SignedRequest) -> Result<RawReply, TransportError> {
        let zone = Arc::clone(&self.zone);
        let observer = self.observer.clone();
        let delay = self.delay(at);
        let lists = self.lists.clone().filter(|_| request.command.starts_with("list"));
        let call = async move {
            sleep(delay).await;
            if let Some(lists) = lists {
                return lists.send(request).await;
            }
            let form = request.form.to_string();
            let request = match request.method {
                Method::Get => Request::get(request.form.as_str()),
                Method::Post => Request::post(request.form.as_str()),
            };
            let reply = zone.handle(request).await;
            if let Some(observer) = observer.filter(|_| reply.status == 200) {
                observer.on_accepted(&form, &reply.body);
            }
            let content_type = Some(reply.content_type.to_owned());
            Ok(RawReply { status: reply.status, content_type, body: reply.body })
        };
        if self.faults.calls_outlast_client {
            tokio::spawn(call).await.map_err(|_| failure(TransportFailure::Broken))?
        } else {
            call.await
        }
    }
}

/// The normal delay of a call. It varies, so that calls can overtake each other.
fn usual_delay(at: usize) -> Duration {
    Duration::from_millis(1 + u64::try_from(at * 13 % 7).unwrap_or_default())
}

fn failure(kind: TransportFailure) -> TransportError {
    TransportError::bare(kind)
}

#[async_trait]
impl Transport for TestTransport {
    async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
        let at = self.sent.fetch_add(1, Ordering::Relaxed);
        match self.draw_outcome() {
            CallOutcome::Arrives => self.deliver(at, request).await,
            CallOutcome::NotSent => Err(failure(TransportFailure::NotSent)),
            CallOutcome::Lost => {
                sleep(usual_delay(at)).await;
                Err(failure(TransportFailure::Broken))
            }
            CallOutcome::ReplyLost => {
                self.deliver(at, request).await?;
                Err(failure(TransportFailure::Broken))
            }
            CallOutcome::TooLate => {
                self.deliver(at, request).await?;
                Err(failure(TransportFailure::TimedOut))
            }
            CallOutcome::BadGateway => {
                self.deliver(at, request).await?;
                let body = b"<html><body>502 Bad Gateway</body></html>".to_vec();
                Ok(RawReply { status: 502, content_type: Some("text/html".to_owned()), body })
            }
        }
    }
}
