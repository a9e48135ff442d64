//! Transport from a client to a zone in the same process, with latency and faults.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use cloudstack::{RawReply, SignedRequest, Transport, TransportError, TransportFailure};
use tokio_util::sync::CancellationToken;

use super::{Delivery, deliver};
use crate::fault_rules::{CallFault, Faults, Schedule};
use crate::latency::Latency;
use crate::seeded_rng::SeededRng;
use crate::zone::Zone;

/// Fault that was injected into a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InjectedFault {
    /// Number of the call on this transport, counted from 1.
    pub call: u64,
    /// Called command.
    pub command: String,
    /// Injected fault.
    pub fault: CallFault,
}

/// Transport to a zone in this process that can inject faults. Clones share counts and faults.
#[derive(Clone, Debug)]
pub struct FaultyTransport {
    shared: Arc<Shared>,
    round_trip: Latency,
}

#[derive(Debug)]
struct Shared {
    zone: Arc<Zone>,
    random: SeededRng,
    state: Mutex<State>,
    killed: CancellationToken,
}

#[derive(Debug)]
struct State {
    sent: u64,
    faults: Schedule<CallFault>,
    injected: Vec<InjectedFault>,
}

impl FaultyTransport {
    /// Creates a transport without faults. A round trip takes 2 ms.
    pub fn new(zone: &Arc<Zone>) -> Self {
        Self::with_faults(zone, &Faults::default())
    }

    /// Creates a transport with the faults of `faults.calls`.
    pub fn with_faults(zone: &Arc<Zone>, faults: &Faults) -> Self {
        zone.core().keep_history(faults.longest_lag());
        let calls = Schedule::new(faults.seed, &faults.calls);
        let shared = Shared {
            zone: Arc::clone(zone),
            random: SeededRng::new(faults.seed),
            state: Mutex::new(State { sent: 0, faults: calls, injected: Vec::new() }),
            killed: CancellationToken::new(),
        };
        Self { shared: Arc::new(shared), round_trip: Duration::from_millis(2).into() }
    }

    /// Sets the duration of a round trip in addition to the zone's own time. Each direction takes one half.
    #[must_use]
    pub fn round_trip(mut self, time: impl Into<Latency>) -> Self {
        self.round_trip = time.into();
        self
    }

    /// Returns the number of calls that were sent.
    pub fn sent(&self) -> u64 {
        self.shared.state().sent
    }

    /// Returns the faults that were injected so far.
    pub fn injected_faults(&self) -> Vec<InjectedFault> {
        self.shared.state().injected.clone()
    }

    /// Waits until a fault kills the client. Use it in a `select!` beside the program. The transport carries
    /// no calls afterwards.
    pub async fn killed(&self) {
        self.shared.killed.cancelled().await;
    }

    /// Kills the client now.
    pub fn kill(&self) {
        self.shared.killed.cancel();
    }
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn count(&self, command: &str) -> Option<CallFault> {
        let mut state = self.state();
        state.sent += 1;
        let (call, fault) = (state.sent, state.faults.next(command));
        if let Some(fault) = fault {
            state.injected.push(InjectedFault { call, command: command.to_owned(), fault });
        }
        fault
    }

    /// Waits for half a round trip. Never returns for a killed client.
    async fn wait_half_round_trip(&self, time: Duration) {
        if !time.is_zero() {
            tokio::time::sleep(time).await;
        }
        if self.killed.is_cancelled() {
            std::future::pending().await
        }
    }
}

#[async_trait]
impl Transport for FaultyTransport {
    async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
        let shared = &self.shared;
        shared.wait_half_round_trip(Duration::ZERO).await;
        let fault = shared.count(&request.command);
        let half = self.round_trip.draw(&mut shared.random.next("round trip")) / 2;
        shared.wait_half_round_trip(half).await;
        let delivery = deliver(&shared.zone, request.into(), fault).await;
        match delivery {
            Delivery::Killed => shared.killed.cancel(),
            Delivery::Silent => std::future::pending().await,
            Delivery::Answered(_) | Delivery::Broken | Delivery::Refused => {}
        }
        shared.wait_half_round_trip(half).await;
        match delivery {
            Delivery::Answered(reply) => Ok(reply.into()),
            Delivery::Refused => Err(TransportError::bare(TransportFailure::NotSent)),
            _ => Err(TransportError::bare(TransportFailure::Broken)),
        }
    }
}
