//! Fault injection: lost calls, jobs that fail or hang, machines that stop.
//!
//! [`Faults`] contain rules. Each rule has a [`Pattern`] of names, a condition ([`When`]: at exact positions,
//! or with a probability) and a fault. The same seed and the same calls give the same faults, whatever else
//! happens. If several rules match, the first one applies, and all of them count the call.
//!
//! # In a test, in process
//!
//! A [`FaultyTransport`] is a transport for [`cloudstack::Client`]. It carries calls to a zone in this
//! process and injects the faults of `calls`. Use a new one for each run of a program. The faults of `jobs`
//! and `machines` belong to the zone and apply to every caller: see
//! [`Zone::set_faults`](crate::Zone::set_faults), or `faults` in the zone's configuration. All durations use
//! tokio's clock.
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # tokio::time::pause();
//! use std::{sync::Arc, time::Duration};
//! use devcloud::faults::{CallFault, EffectTiming, Faults, FaultyTransport, JobFault, MachineFault, When};
//! use devcloud::{MemoryRecords, Records, Zone, ZoneConfig, simulator::Simulator};
//!
//! let records = Records::memory(MemoryRecords::default());
//! let zone = Zone::open(ZoneConfig::simulated_time(), Arc::new(Simulator::default()), records).await?;
//! zone.set_faults(
//!     &Faults::seeded(7)
//!         .job("start*", When::chance(0.1), JobFault::fail(533, "Insufficient capacity"))
//!         .machine("mesos-agent-2", When::nth(1), MachineFault::Error),
//! );
//! // Kills the client at its 12th call. The call is still carried out.
//! let faults = Faults::seeded(7).call("*", When::nth(12), CallFault::Kill(EffectTiming::After));
//! let transport = FaultyTransport::with_faults(&zone, &faults).round_trip(Duration::from_millis(100));
//!
//! let keys = zone.credentials("mesostack").ok_or("no account")?;
//! let credentials = cloudstack::Credentials { api_key: keys.api_key.into(), secret_key: keys.secret_key };
//! let client = cloudstack::Client::builder("http://zone.invalid/client/api".parse()?, credentials)
//!     .transport(Arc::new(transport.clone()))
//!     .build()?;
//! let run = async { /* code that uses the client */ };
//! tokio::select! {
//!     () = run => {}
//!     () = transport.killed() => {} // The run is dropped here. The transport carries no more calls.
//! }
//! // A test without any injected fault proves nothing, so check the list.
//! let injected = transport.injected_faults();
//! # let _ = (client, injected); Ok(()) }
//! ```
//!
//! To kill a program at every call, run it once over `FaultyTransport::new(&zone)` and read the number of
//! calls ([`sent`](FaultyTransport::sent)). Then run it again for each `n` with `When::nth(n)`, killed
//! [`Before`](EffectTiming::Before) and [`After`](EffectTiming::After) the call takes effect. With
//! [`Late`](EffectTiming::Late) the call arrives after the client is dead.
//!
//! # Over HTTP
//!
//! `mesostack zone up --simulator --faults FILE` reads a [`FaultsFile`]. The zone's socket then injects the
//! faults of `calls`. [`Zone::apply_faults_file`](crate::Zone::apply_faults_file) replaces the file while the
//! zone is served.

pub use crate::fault_rules::{
    CallFault, EffectTiming, Faults, JobFault, MachineFault, Pattern, ReturnedReply, Rule, When,
};
pub use crate::faults_file::{FaultsFile, FileProblem};
pub use crate::transport::{FaultyTransport, InjectedFault};
