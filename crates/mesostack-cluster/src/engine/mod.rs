//! Runs steps without knowing their kinds: which of them run at the same time, when a failed call is repeated, and how each
//! resource is created only once.
//!
//! Imports within `cluster` go one way: `state` ← `engine` ← `steps` ← `planner` ← `apply`.
//!
//! The calls for the rules of a public address are sent one after another, since parallel calls wait for CloudStack's
//! lock of the address in steps of 5 s. Without a router, the next call waits only for the job of a firewall rule,
//! which holds that lock too.
//!
//! A step that only waits holds no slot of its concurrency group, so that slow set-ups, retries and drains let other
//! steps run. The lease's calls are sent before the calls of steps.

mod adaptive_concurrency;
mod create_once;
mod error;
mod kept_slots;
mod limits;
mod refusal;
pub(super) mod retry_policy;
pub(super) mod running_work;
pub(super) mod scheduler;
mod vm_status_batch;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use cloudstack::{AsyncCommand, Client, Command, Id, JobLength, resource::*};
use mesostack_config::Node;
use mesostack_messages::events::{Event, Listener, Work};
use tokio::{
    sync::{Mutex, Notify, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use self::{
    adaptive_concurrency::AdaptiveConcurrency, kept_slots::KeptSlots, vm_status_batch::VmStatusBatch,
};
use crate::state::MachineState;

pub(super) use self::{
    adaptive_concurrency::InitialLimit,
    create_once::{OnDuplicate, absent_as_found},
    limits::ConcurrencyGroup,
};
pub use self::{
    create_once::accept_not_found,
    error::{DetachedJob, StepError},
    limits::Limits,
    refusal::{KEYS_ADVICE, refusal_advice},
};

/// The timeout of a job while the network's queue is stalled.
const STALLED_QUEUE_TIMEOUT: Duration = Duration::from_secs(20);
/// The most open jobs of rules that let the next call pass. The end of a job is noticed up to a second late while many
/// machines are deployed, and about 20 calls fit into that time.
const MAX_OPEN_RULE_JOBS: usize = 20;

/// The client, limits and locks that all steps of a run share.
pub(super) struct Engine {
    pub(super) client: Client,
    pub(super) limits: Limits,
    listener: Arc<dyn Listener>,
    /// Cancelled by the caller, by the run's deadline, or after an error that would fail every other step too.
    pub(super) stop_token: CancellationToken,
    pub(super) machine_concurrency: AdaptiveConcurrency,
    pub(super) node_concurrency: AdaptiveConcurrency,
    /// The slot of the network's queue.
    rule_concurrency: AdaptiveConcurrency,
    /// True until a run starts the first machine of a network without a router. Rules are only records until then.
    pub(super) is_network_allocated: AtomicBool,
    /// The slots of agents that are being replaced.
    pub(super) departures: KeptSlots,
    /// Notified when the limit of a concurrency group has grown.
    pub(super) slots_added: Notify,
    vm_status_batch: VmStatusBatch,
    /// Held by a machine's step from its wait for the router until its rules are written.
    pub(super) network_rule_lock: Mutex<()>,
    /// Held while the cloud may have locked the public address, by steps of any concurrency group.
    address_lock: Mutex<()>,
    /// True if the last job in the network's queue timed out.
    network_queue_stalled: AtomicBool,
    /// The last time at which a long job has succeeded, or has waited for the copy of a disk.
    long_jobs_renewed_at: watch::Sender<Instant>,
}

impl Engine {
    /// Creates an engine. `replacements` is the most agents that are replaced at the same time.
    pub(super) fn new(
        client: Client,
        limits: Limits,
        listener: Arc<dyn Listener>,
        stop_token: CancellationToken,
        machine_jobs: InitialLimit,
        replacements: usize,
    ) -> Self {
        Self {
            client,
            listener,
            stop_token,
            machine_concurrency: AdaptiveConcurrency::new(limits.machines, machine_jobs),
            node_concurrency: AdaptiveConcurrency::new(limits.nodes, InitialLimit::Maximum),
            rule_concurrency: AdaptiveConcurrency::new(1, InitialLimit::Maximum)
                .with_max_released(MAX_OPEN_RULE_JOBS),
            is_network_allocated: AtomicBool::new(false),
            departures: KeptSlots::new(replacements),
            slots_added: Notify::new(),
            vm_status_batch: VmStatusBatch::default(),
            network_rule_lock: Mutex::default(),
            address_lock: Mutex::default(),
            network_queue_stalled: AtomicBool::new(false),
            long_jobs_renewed_at: watch::Sender::new(Instant::now()),
            limits,
        }
    }

    /// Returns how many steps of a group may run at the same time at the moment.
    pub(super) fn concurrency_limit(&self, group: ConcurrencyGroup) -> usize {
        match group {
            ConcurrencyGroup::Machines => self.machine_concurrency.limit().max(1),
            ConcurrencyGroup::Nodes => self.node_concurrency.limit().max(1),
            ConcurrencyGroup::NetworkQueue => self.rule_concurrency.limit(),
            ConcurrencyGroup::Departures => self.departures.left(),
            other => self.limits.concurrency_limit(other).max(1),
        }
    }

    pub(super) fn emit(&self, event: Event) {
        self.listener.on_event(event);
    }

    /// Reports what a step waits for.
    pub(super) fn emit_waiting(&self, work: &Work, waits_for: impl Into<String>) {
        self.emit(Event::Waiting { work: work.clone(), node: None, waits_for: waits_for.into() });
    }

    /// Reports what a step waits for on a node.
    pub(super) fn emit_waiting_for_node(&self, work: &Work, node: &Node, waits_for: &str) {
        let work = work.clone();
        let node = Some(node.name());
        let waits_for = waits_for.to_owned();
        self.emit(Event::Waiting { work, node, waits_for });
    }

    fn job_deadline(&self, length: JobLength) -> Instant {
        match length {
            JobLength::Short => Instant::now() + self.limits.short_job,
            JobLength::Long => Instant::now() + self.limits.long_job,
        }
    }

    /// Runs a job within the time limit for its length.
    pub(super) async fn run_job<C: AsyncCommand>(
        &self,
        command: &C,
        length: JobLength,
    ) -> Result<C::Outcome, cloudstack::Error> {
        let deadline = self.job_deadline(length);
        let started = self.client.start(command).await?;
        self.wait_while_others_end(length, deadline, |until| self.client.wait::<C>(&started, length, until))
            .await
    }

    /// Lets the time limit of the running long jobs begin again.
    pub(super) fn renew_long_jobs(&self) {
        self.long_jobs_renewed_at.send_replace(Instant::now());
    }

    /// Waits for a job. The time limit of a long job begins again with each other long job that succeeds, since the router
    /// serves one machine at a time.
    async fn wait_while_others_end<T, F: Future<Output = Result<T, cloudstack::Error>>>(
        &self,
        length: JobLength,
        mut deadline: Instant,
        wait: impl Fn(Instant) -> F,
    ) -> Result<T, cloudstack::Error> {
        loop {
            let result = wait(deadline).await;
            let now = Instant::now();
            let later = *self.long_jobs_renewed_at.borrow() + self.limits.long_job;
            match (&result, length) {
                (Err(cloudstack::Error::Deadline { .. }), JobLength::Long)
                    if (deadline..later).contains(&now) =>
                {
                    deadline = later
                }
                (Ok(_), JobLength::Long) => {
                    self.renew_long_jobs();
                    return result;
                }
                _ => return result,
            }
        }
    }

    /// Lets the next step of a rule run while this step waits for something that needs no lock of the address.
    pub(super) fn release_rule_slot(&self) -> impl Drop {
        self.slots_added.notify_one();
        self.rule_concurrency.release_slot()
    }

    /// Runs a job in the network's queue.
    ///
    /// Behind a job that timed out no other one ends, until that one has ended. So the next jobs get a short timeout, until one
    /// of them ends.
    ///
    /// CloudStack locks the public address during each call that creates a rule, and during the job of a new firewall rule.
    /// A call that finds the address locked sleeps for 5 s. So the next call is sent when this job has ended. In a network
    /// without a router, the next call is sent as soon as this call is answered, unless this job takes the lock.
    pub(super) async fn run_network_job<C: AsyncCommand>(
        &self,
        command: &C,
    ) -> Result<C::Outcome, cloudstack::Error> {
        let lock = self.address_lock.lock().await;
        let is_stalled = self.network_queue_stalled.load(Ordering::Relaxed);
        let deadline = if is_stalled {
            Instant::now() + self.limits.short_job.min(STALLED_QUEUE_TIMEOUT)
        } else {
            self.job_deadline(JobLength::Short)
        };
        // All later rules wait for this call, so it does not queue behind the calls of machines.
        let started = self.client.high_priority().start(command).await?;
        let is_allocated = self.is_network_allocated.load(Ordering::Relaxed);
        let lets_next_call_pass = is_allocated && !is_stalled && C::NAME != CreateFirewallRule::NAME;
        let _released = lets_next_call_pass.then(|| {
            drop(lock);
            self.release_rule_slot()
        });
        let result = self.client.wait::<C>(&started, JobLength::Short, deadline).await;
        let stalled = match &result {
            Ok(_) | Err(cloudstack::Error::Job { .. }) => Some(false),
            Err(cloudstack::Error::Deadline { .. }) => Some(true),
            Err(_) => None,
        };
        if let Some(stalled) = stalled {
            self.network_queue_stalled.store(stalled, Ordering::Relaxed);
        }
        result
    }

    /// Returns a machine, if it can be listed. Requests at the same time share one call.
    pub(super) async fn poll_machine(&self, id: &Id) -> Option<VirtualMachine> {
        self.vm_status_batch.machine(&self.client, id).await
    }

    /// Runs a machine's job, and returns the machine. `is_done` says in which states the job has reached its goal; `machine_id` is
    /// the machine's id, where it exists already. `before_polls` runs after the cloud has accepted the job.
    pub(super) async fn run_machine_job<C: AsyncCommand<Outcome = VirtualMachine>>(
        &self,
        command: &C,
        length: JobLength,
        is_done: impl Fn(MachineState) -> bool,
        machine_id: Option<&Id>,
        before_polls: impl Future<Output = ()>,
    ) -> Result<VirtualMachine, cloudstack::Error> {
        let deadline = self.job_deadline(length);
        let started = self.client.start(command).await?;
        before_polls.await;
        let wait = |until| {
            self.vm_status_batch.wait::<C>(&self.client, &started, length, until, &is_done, machine_id)
        };
        self.wait_while_others_end(length, deadline, wait).await
    }
}
