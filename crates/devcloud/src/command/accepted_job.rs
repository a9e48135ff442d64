//! Jobs that commands start, and their context while they run.

use std::sync::{Arc, Mutex, PoisonError};

use futures::future::BoxFuture;
use serde_json::{Value, json};
use uuid::Uuid;

use super::{Arguments, Call, Caller, View};
use crate::{
    error::ApiError,
    model::Model,
    queues::{OperationQueue, QueueSlot},
    zone_core::{Core, DEFAULT_HOST},
};

/// Kind of a job, as clients see it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JobKind {
    /// Class name of the command, without the prefix `org.apache.cloudstack.api.command.`.
    pub(crate) class: &'static str,
    /// Class name for calls by a root admin, if it differs.
    pub(crate) admin_class: Option<&'static str>,
}

/// A checked and saved job that has not run yet.
pub(crate) struct AcceptedJob {
    /// Error response of the call. The changes already saved stay.
    pub(crate) refused: Option<ApiError>,
    /// Id of the new resource, for commands that create one. The response contains it.
    pub(crate) created: Option<Uuid>,
    /// Type and id of the resource that the job works on.
    pub(crate) instance: Option<(&'static str, Option<Uuid>)>,
    /// Part of `instance` that the job reports. Its events always report all of it.
    pub(crate) reported_instance: ReportedInstance,
    /// Queue in which the job waits.
    pub(crate) queue: OperationQueue,
    /// Second queue in which the job waits. It enters both at the same time, which prevents deadlocks between jobs.
    pub(crate) second_queue: OperationQueue,
    /// Keeps the public address of the call locked until the job has ended.
    pub(crate) keeps_address_lock: bool,
    /// Suppresses all events after the `Scheduled` event.
    pub(crate) without_progress_events: bool,
    pub(crate) work: Work,
    pub(crate) on_fault: OnFault,
}

/// The behaviour of a job that a fault rule fails without its work.
pub(crate) enum OnFault {
    /// No work, since the call has changed nothing.
    Nothing,
    /// The work runs and fails at its first step outside the records. It then undoes the changes of the call.
    FailInWork,
    /// A function that undoes the changes of the call, in place of the work.
    Undo(Box<dyn FnOnce(JobContext) -> BoxFuture<'static, Result<(), ApiError>> + Send>),
}

/// Instance fields that a job reports, as in CloudStack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReportedInstance {
    /// The resource type and the id.
    KindAndId,
    /// Only the resource type.
    Kind,
    Nothing,
}

/// Function that runs a job.
pub(crate) type Work = Box<dyn FnOnce(JobContext) -> BoxFuture<'static, Result<Value, ApiError>> + Send>;

/// Context of a running job.
#[derive(Clone, Debug)]
pub(crate) struct JobContext {
    pub(crate) core: Arc<Core>,
    pub(crate) caller: Caller,
    /// Slot in the job's second queue.
    pub(crate) second_slot: Arc<Mutex<Option<QueueSlot>>>,
}

impl JobKind {
    pub(crate) const fn new(class: &'static str) -> Self {
        Self { class, admin_class: None }
    }

    pub(crate) const fn with_admin_class(mut self, class: &'static str) -> Self {
        self.admin_class = Some(class);
        self
    }
}

impl JobContext {
    /// Takes the slot in the job's second queue, so that the work can free that queue before the job ends.
    pub(crate) fn take_second_slot(&self) -> Option<QueueSlot> {
        self.second_slot.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    /// Changes the zone with the rights of the caller. For checks that CloudStack makes only in the job.
    pub(crate) async fn change_as_caller<T>(
        &self,
        arguments: &Arguments,
        change: impl FnOnce(&mut Call<'_>) -> Result<T, ApiError>,
    ) -> Result<T, ApiError> {
        let settings = self.core.settings();
        self.core
            .change(|model, now| {
                change(&mut Call {
                    model,
                    settings: &settings,
                    caller: &self.caller,
                    arguments,
                    now,
                    routers_to_refresh: Vec::new(),
                    templates_to_fetch: Vec::new(),
                    server: self.core.server_for(DEFAULT_HOST),
                    generated_key: None,
                })
            })
            .await
    }

    /// Reads the zone with the rights of the caller, to render the result of a job.
    pub(crate) fn with_view<T>(&self, context: impl FnOnce(View<'_>) -> T) -> T {
        let settings = self.core.settings();
        self.core.read(|model| {
            let (root_admin, account) = (self.caller.root_admin, self.caller.account);
            context(View { model, settings: &settings, root_admin, account })
        })
    }

    /// Renders a resource under the key `object`, as the result of a job. Returns `None` if the resource is gone.
    pub(crate) fn render<T>(
        &self,
        object: &str,
        find: impl FnOnce(&Model) -> Option<&T>,
        view: fn(View<'_>, &T) -> Value,
    ) -> Option<Value> {
        self.with_view(|context| find(context.model).map(|found| json!({ object: view(context, found) })))
    }
}

impl AcceptedJob {
    /// Creates a job that creates a resource. Unless the work removes the resource after a fault, add [`Self::undone_by`].
    pub(crate) fn creating<F, W>(id: Uuid, instance: &'static str, queue: OperationQueue, work: F) -> Self
    where
        F: FnOnce(JobContext) -> W + Send + 'static,
        W: Future<Output = Result<Value, ApiError>> + Send + 'static,
    {
        Self {
            created: Some(id),
            on_fault: OnFault::FailInWork,
            ..Self::new(Some((instance, Some(id))), queue, work)
        }
    }

    /// Creates a job for a resource without an instance type in CloudStack. The job reports the type `None` and no id.
    pub(crate) fn creating_without_kind<F, W>(id: Uuid, queue: OperationQueue, work: F) -> Self
    where
        F: FnOnce(JobContext) -> W + Send + 'static,
        W: Future<Output = Result<Value, ApiError>> + Send + 'static,
    {
        Self { reported_instance: ReportedInstance::Kind, ..Self::creating(id, "None", queue, work) }
    }

    /// Creates a job that works on an existing resource.
    pub(crate) fn new<F, W>(
        instance: Option<(&'static str, Option<Uuid>)>,
        queue: OperationQueue,
        work: F,
    ) -> Self
    where
        F: FnOnce(JobContext) -> W + Send + 'static,
        W: Future<Output = Result<Value, ApiError>> + Send + 'static,
    {
        let work: Work = Box::new(move |job| Box::pin(work(job)));
        Self {
            refused: None,
            created: None,
            instance,
            reported_instance: ReportedInstance::KindAndId,
            queue,
            second_queue: OperationQueue::Unqueued,
            keeps_address_lock: false,
            without_progress_events: false,
            work,
            on_fault: OnFault::Nothing,
        }
    }

    /// Sets the function that undoes the changes of the call after a fault.
    pub(crate) fn undone_by<F, W>(self, undo: F) -> Self
    where
        F: FnOnce(JobContext) -> W + Send + 'static,
        W: Future<Output = Result<(), ApiError>> + Send + 'static,
    {
        Self { on_fault: OnFault::Undo(Box::new(move |job| Box::pin(undo(job)))), ..self }
    }

    /// Adds a second queue.
    pub(crate) fn with_second_queue(self, queue: OperationQueue) -> Self {
        Self { second_queue: queue, ..self }
    }

    /// Keeps the public address locked until the job has ended, if the job opens the firewall.
    pub(crate) fn opening_firewall(self, opens: bool) -> Self {
        Self { keeps_address_lock: opens, ..self }
    }

    /// Suppresses all events after the `Scheduled` event.
    pub(crate) fn without_progress_events(self) -> Self {
        Self { without_progress_events: true, ..self }
    }

    /// Creates a job that changes or deletes a rule, in the queue of its network. Such jobs report no instance.
    pub(crate) fn changing_rule<F, W>(rule: Uuid, network: Uuid, work: F) -> Self
    where
        F: FnOnce(JobContext) -> W + Send + 'static,
        W: Future<Output = Result<Value, ApiError>> + Send + 'static,
    {
        let instance = Some(("FirewallRule", Some(rule)));
        Self {
            reported_instance: ReportedInstance::Nothing,
            on_fault: OnFault::FailInWork,
            ..Self::new(instance, OperationQueue::Network(network), work)
        }
    }

    /// Refuses the call, but keeps the changes already saved.
    pub(crate) fn refused(error: ApiError) -> Self {
        let job = Self::new(None, OperationQueue::Unqueued, |_| async { Ok(Value::Null) });
        Self { refused: Some(error), ..job }
    }
}
