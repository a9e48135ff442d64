//! The simulator driver. It runs nothing, but has latencies, limits and faults.
//!
//! It keeps the states that it was given, so that a test can check what a real driver would have done. It
//! survives a zone that is dropped, as real machines survive a crashed process.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use async_trait::async_trait;
use tokio::sync::Semaphore;
use uuid::Uuid;

use crate::driver::{
    BaseTemplate, CapturedLayer, DataDisk, Driver, DriverError, LayerId, Machine, Network, Recovered, Stop,
    Stored,
};
pub use crate::driver::{Capacity, Latencies};
pub use crate::latency::{ApiLatencies, Latency};
use crate::seeded_rng::SeededRng;

/// Operation that can be made to fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Operation {
    /// Starting a router.
    Raise,
    /// Configuring a router.
    Program,
    /// Starting a machine.
    Start,
    /// Stopping a machine.
    Stop,
    /// Capturing a volume.
    Capture,
    /// Attaching and detaching data disks.
    Equip,
}

/// Driver that only records what it is asked to do.
#[derive(Debug, Default)]
pub struct Simulator {
    hypervisor: Option<&'static str>,
    tuning: RwLock<Tuning>,
    random: SeededRng,
    state: Mutex<State>,
}

/// Latencies and capacity.
#[derive(Clone, Debug, Default)]
struct Tuning {
    latencies: Latencies,
    capacity: Capacity,
    workers: Option<Arc<Semaphore>>,
}

impl Tuning {
    fn new(latencies: Latencies, capacity: Capacity) -> Self {
        let workers = capacity.workers.map(|workers| Arc::new(Semaphore::new(workers.max(1))));
        Self { latencies, capacity, workers }
    }
}

#[derive(Clone, Debug, Default)]
struct State {
    running: BTreeMap<Uuid, Machine>,
    raised: BTreeMap<Uuid, Network>,
    layers: BTreeSet<LayerId>,
    faults: BTreeMap<Operation, u32>,
    /// True once a zone was opened with this driver.
    recovered: bool,
}

impl Simulator {
    /// Creates a simulator with these latencies and this capacity.
    pub fn new(latencies: Latencies, capacity: Capacity) -> Self {
        Self { tuning: RwLock::new(Tuning::new(latencies, capacity)), ..Self::default() }
    }

    /// Draws latencies from this seed.
    #[must_use]
    pub fn seeded(self, seed: u64) -> Self {
        Self { random: SeededRng::new(seed), ..self }
    }

    /// Answers with the name of another hypervisor, such as `KVM`, for tests in which other programs stand for the
    /// machines. Clients do not connect to machines whose hypervisor is `Simulator`.
    #[must_use]
    pub fn with_hypervisor(self, name: &'static str) -> Self {
        Self { hypervisor: Some(name), ..self }
    }

    /// Returns a copy with the same machines and routers, for a second zone with a copy of the records.
    #[must_use]
    pub fn fork(&self) -> Self {
        let state = Mutex::new(self.state().clone());
        let tuning = self.tuning();
        let copy = Self::new(tuning.latencies, tuning.capacity).seeded(self.random.seed());
        Self { hypervisor: self.hypervisor, state, ..copy }
    }

    /// Makes the next `times` operations of this kind fail.
    pub fn fail(&self, operation: Operation, times: u32) {
        self.state().faults.insert(operation, times);
    }

    /// Stops a machine as if its power had failed or it had shut itself down.
    pub fn power_off(&self, machine: Uuid) {
        self.state().running.remove(&machine);
    }

    /// Returns the current configuration of a network's router, if it has one.
    pub fn router(&self, network: Uuid) -> Option<Network> {
        self.state().raised.get(&network).cloned()
    }

    /// Returns a running machine as it was started.
    pub fn machine(&self, machine: Uuid) -> Option<Machine> {
        self.state().running.get(&machine).cloned()
    }

    /// Returns the layers that were captured and not removed.
    pub fn layers(&self) -> Vec<LayerId> {
        self.state().layers.iter().cloned().collect()
    }

    fn tuning(&self) -> Tuning {
        self.tuning.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn simulate(
        &self,
        what: &str,
        operation: Option<Operation>,
        time: Latency,
    ) -> Result<(), DriverError> {
        let time = time.draw(&mut self.random.next(what));
        if !time.is_zero() {
            tokio::time::sleep(time).await;
        }
        let Some(operation) = operation else { return Ok(()) };
        if let Some(left) = self.state().faults.get_mut(&operation)
            && *left > 0
        {
            *left -= 1;
            return Err(DriverError::Failed(format!("{operation:?} failed because of an injected fault")));
        }
        Ok(())
    }
}

#[async_trait]
impl Driver for Simulator {
    fn hypervisor(&self) -> &'static str {
        self.hypervisor.unwrap_or("Simulator")
    }

    fn base_templates(&self) -> Vec<BaseTemplate> {
        vec![BaseTemplate {
            name: "Debian 12".to_owned(),
            os_type: "Debian GNU/Linux 12 (64-bit)".to_owned(),
            layers: vec![LayerId("simulated-debian-12".to_owned())],
            bytes: 2 << 30,
        }]
    }

    fn tune(&self, latencies: Latencies, capacity: Capacity) -> Result<(), DriverError> {
        *self.tuning.write().unwrap_or_else(PoisonError::into_inner) = Tuning::new(latencies, capacity);
        Ok(())
    }

    async fn recover(&self, machines: &[Machine], raised: &[Network]) -> Result<Recovered, DriverError> {
        let mut state = self.state();
        if std::mem::replace(&mut state.recovered, true) {
            let wanted: BTreeSet<Uuid> = machines.iter().map(|machine| machine.id).collect();
            state.running.retain(|id, _| wanted.contains(id));
        } else {
            // The last process has ended. Real machines would have kept running, so these do too.
            state.running = machines.iter().map(|machine| (machine.id, machine.clone())).collect();
        }
        state.raised = raised.iter().map(|network| (network.id, network.clone())).collect();
        Ok(Recovered {
            running: state.running.keys().copied().collect(),
            raised: state.raised.keys().copied().collect(),
        })
    }

    async fn raise_network(&self, network: &Network) -> Result<(), DriverError> {
        self.simulate("raise", Some(Operation::Raise), self.tuning().latencies.raise).await?;
        self.state().raised.insert(network.id, network.clone());
        Ok(())
    }

    async fn program_network(&self, network: &Network) -> Result<(), DriverError> {
        self.simulate("program", Some(Operation::Program), self.tuning().latencies.program).await?;
        let mut state = self.state();
        let Some(router) = state.raised.get_mut(&network.id) else {
            return Err(DriverError::Failed(format!("network {} has no router to program", network.id)));
        };
        *router = network.clone();
        Ok(())
    }

    async fn lower_network(&self, network: Uuid) -> Result<(), DriverError> {
        self.simulate("lower", None, self.tuning().latencies.lower).await?;
        self.state().raised.remove(&network);
        Ok(())
    }

    async fn start_machine(&self, machine: &Machine) -> Result<(), DriverError> {
        let Tuning { latencies, capacity, workers } = self.tuning();
        let _worker = match &workers {
            Some(workers) => workers.acquire().await.ok(),
            None => None,
        };
        self.simulate("start", Some(Operation::Start), latencies.start).await?;
        let mut state = self.state();
        if state.running.contains_key(&machine.id) {
            return Ok(());
        }
        if let Some(limit) = capacity.memory_mib {
            let memory: u64 = state.running.values().map(|other| other.memory_mib).sum();
            if memory + machine.memory_mib > limit {
                return Err(DriverError::Capacity(format!(
                    "{} MiB wanted, {memory} MiB of {limit} MiB in use",
                    machine.memory_mib
                )));
            }
        }
        if capacity.machines.is_some_and(|limit| state.running.len() >= limit) {
            return Err(DriverError::Capacity(format!(
                "{} machines are already running",
                state.running.len()
            )));
        }
        state.running.insert(machine.id, machine.clone());
        Ok(())
    }

    async fn stop_machine(&self, machine: Uuid, how: Stop) -> Result<(), DriverError> {
        let time = match how {
            Stop::Orderly => self.tuning().latencies.stop,
            Stop::Forced => Latency::NONE,
        };
        self.simulate("stop", Some(Operation::Stop), time).await?;
        self.state().running.remove(&machine);
        Ok(())
    }

    async fn remove_machine(&self, machine: Uuid) -> Result<(), DriverError> {
        self.stop_machine(machine, Stop::Forced).await
    }

    async fn equip_machine(&self, machine: &Machine) -> Result<(), DriverError> {
        self.simulate("equip", Some(Operation::Equip), self.tuning().latencies.volume).await?;
        if let Some(running) = self.state().running.get_mut(&machine.id) {
            running.disks.clone_from(&machine.disks);
        }
        Ok(())
    }

    async fn remove_volume(&self, _volume: Uuid) -> Result<(), DriverError> {
        self.simulate("volume", None, self.tuning().latencies.volume).await
    }

    async fn capture_volume(&self, _volume: Uuid, layer: &LayerId) -> Result<CapturedLayer, DriverError> {
        self.simulate("capture", Some(Operation::Capture), self.tuning().latencies.capture).await?;
        self.state().layers.insert(layer.clone());
        Ok(CapturedLayer { layer: layer.clone(), bytes: 1 << 28 })
    }

    async fn fetch_layer(
        &self,
        _url: &str,
        _disc: bool,
        layer: &LayerId,
    ) -> Result<CapturedLayer, DriverError> {
        self.simulate("fetch", Some(Operation::Capture), self.tuning().latencies.capture).await?;
        self.state().layers.insert(layer.clone());
        Ok(CapturedLayer { layer: layer.clone(), bytes: 5 << 20 })
    }

    async fn copy_volume(&self, _volume: Uuid, layer: &LayerId) -> Result<CapturedLayer, DriverError> {
        self.simulate("copy", Some(Operation::Capture), self.tuning().latencies.capture).await?;
        self.state().layers.insert(layer.clone());
        Ok(CapturedLayer { layer: layer.clone(), bytes: 1 << 28 })
    }

    async fn copy_disk(&self, disk: &DataDisk, layer: &LayerId) -> Result<CapturedLayer, DriverError> {
        self.copy_volume(disk.volume, layer).await
    }

    async fn remove_layer(&self, layer: &LayerId) -> Result<(), DriverError> {
        self.state().layers.remove(layer);
        Ok(())
    }

    async fn stored(&self) -> Result<Stored, DriverError> {
        let layers = self.state().layers.iter().cloned().collect();
        Ok(Stored { layers, ..Stored::default() })
    }

    async fn running(&self) -> Result<Vec<Uuid>, DriverError> {
        Ok(self.state().running.keys().copied().collect())
    }

    async fn console(&self, _machine: Uuid) -> Result<Option<String>, DriverError> {
        Ok(None)
    }
}
