//! Reads the state of all machines whose jobs end at about the same time with one list call.
//!
//! Asking for the results of fifty jobs would take fifty calls. The machines' states say the same.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use cloudstack::{AsyncCommand, Client, Finished, Id, JobLength, Started, resource::*};
use futures::{
    FutureExt,
    future::{BoxFuture, Shared},
};
use tokio::time::{Instant, sleep};

use crate::state::MachineState;

/// The time in which requests are collected into a batch. Jobs of one poll are requested within less.
const BATCH_WINDOW: Duration = Duration::from_millis(10);
/// The most machines in one call. Their ids then take about 4 kB.
const MACHINES_PER_CALL: usize = 100;

type BatchResult = Result<Arc<BTreeMap<Id, VirtualMachine>>, cloudstack::Error>;

/// The batch that collects requests at the moment.
#[derive(Clone, Debug, Default)]
pub(super) struct VmStatusBatch(Arc<Mutex<Option<PendingBatch>>>);

/// Requests since the last call.
#[derive(Debug)]
struct PendingBatch {
    ids: Vec<Id>,
    answer: Shared<BoxFuture<'static, BatchResult>>,
}

impl VmStatusBatch {
    /// Waits for a machine's job, and returns the machine if its state `is_done`. Otherwise returns the job's own result.
    ///
    /// # Errors
    /// The job failed or timed out.
    pub(super) async fn wait<C: AsyncCommand<Outcome = VirtualMachine>>(
        &self,
        client: &Client,
        started: &Started,
        length: JobLength,
        deadline: Instant,
        is_done: impl Fn(MachineState) -> bool,
        machine_id: Option<&Id>,
    ) -> Result<VirtualMachine, cloudstack::Error> {
        if let Finished::Succeeded(machine) = client.wait_finished::<C>(started, length, deadline).await? {
            return Ok(machine);
        }
        let machine = match machine_id.or(started.id.as_ref()) {
            Some(id) => self.machine(client, id).await,
            None => None,
        };
        match machine {
            Some(machine) if is_done(MachineState::of(machine.state.as_str())) => Ok(machine),
            _ => client.wait::<C>(started, length, deadline).await,
        }
    }

    /// Returns a machine, if it exists and can be listed.
    pub(super) async fn machine(&self, client: &Client, id: &Id) -> Option<VirtualMachine> {
        let answer = {
            let mut batch = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            let batch = batch.get_or_insert_with(|| PendingBatch {
                ids: Vec::new(),
                answer: self.clone().send(client.clone()).boxed().shared(),
            });
            batch.ids.push(id.clone());
            batch.answer.clone()
        };
        match answer.await {
            Ok(machines) => machines.get(id).cloned(),
            Err(error) => {
                tracing::debug!(%error, "the machines could not be listed; the jobs' results are requested instead");
                None
            }
        }
    }

    async fn send(self, client: Client) -> BatchResult {
        sleep(BATCH_WINDOW).await;
        let batch = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        let ids = batch.map(|batch| batch.ids).unwrap_or_default();
        let mut machines = BTreeMap::new();
        for ids in ids.chunks(MACHINES_PER_CALL) {
            let listed = client.poll_list(&ListVirtualMachines::new().ids(ids)).await?;
            machines.extend(listed.into_iter().map(|machine| (machine.id.clone(), machine)));
        }
        Ok(Arc::new(machines))
    }
}
