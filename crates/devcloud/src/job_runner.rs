//! Runs the jobs of commands.
//!
//! A command's changes and the job's record are one transaction; the result is written in another one. This module uses
//! `command`, and `http_api` starts jobs with it.

use std::{
    panic::AssertUnwindSafe,
    sync::{Arc, Mutex},
};

use futures::FutureExt;
use jiff::Timestamp;
use serde_json::Value;
use uuid::Uuid;

use crate::{
    command::{
        AcceptedJob, Caller, Command, EventRecorder, JobContext, JobKind, OnFault, ReportedInstance, Work,
    },
    error::ApiError,
    fault_rules::{JobFault, run_failing},
    model::{Job, JobStatus, Model},
    queues::RecordLock,
    zone_core::Core,
};

impl Core {
    /// Starts a job, and returns its id and the id of what it creates.
    ///
    /// The command's changes and the job are one transaction. `lock` is the public address that is locked for
    /// the call.
    pub(crate) async fn start_job(
        self: &Arc<Self>,
        caller: &Caller,
        command: &'static Command,
        kind: JobKind,
        lock: Option<RecordLock>,
        accept: impl FnOnce(&mut Model, Timestamp) -> Result<AcceptedJob, ApiError>,
    ) -> Result<(Uuid, Option<Uuid>), ApiError> {
        let (accepted, transaction) = self.transact(|model, now| {
            let accepted = accept(model, now)?;
            if let Some(error) = accepted.refused {
                return Ok(Err(error));
            }
            let id = model.next_id();
            let (instance_kind, instance) = accepted.instance.unzip();
            let (instance_kind, instance) = (instance_kind.map(str::to_owned), instance.flatten());
            let class = kind.admin_class.filter(|_| caller.root_admin).unwrap_or(kind.class);
            let number = model.next_number();
            model.jobs.insert(Job {
                number,
                id,
                account: caller.account,
                user: Some(caller.user),
                class: class.to_owned(),
                instance_kind: instance_kind
                    .clone()
                    .filter(|_| accepted.reported_instance != ReportedInstance::Nothing),
                instance: instance.filter(|_| accepted.reported_instance == ReportedInstance::KindAndId),
                created: now,
                completed: None,
                status: JobStatus::Pending,
            });
            let recorder = command.event_type.and_then(|event_type| {
                let mut recorder =
                    EventRecorder::new(model, event_type, caller, instance_kind.as_deref(), instance)?;
                recorder.accepted(model, now, accepted.created.is_some());
                (!accepted.without_progress_events).then_some(recorder)
            });
            if let Some(instance) = instance {
                model.running_jobs.insert(instance, id);
            }
            // Joins the queues while the model is locked, so that jobs run in the order of their records.
            let positions = [accepted.queue, accepted.second_queue].map(|queue| self.queues().enqueue(queue));
            let lock = lock.filter(|_| accepted.keeps_address_lock);
            Ok(Ok((id, instance, recorder, positions, lock, accepted)))
        })?;
        let (id, instance, recorder, positions, lock, accepted) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                self.wait_until_written(transaction).await?;
                return Err(error);
            }
        };
        let AcceptedJob { created: made, work, on_fault, .. } = accepted;
        // Fault rules count jobs in the order in which they are created.
        let fault = self.job_faults().next_for_job(command.name);
        let core = Arc::clone(self);
        let caller = caller.clone();
        // The job runs even if the client no longer waits for the answer.
        drop(self.spawn(async move {
            let [first, second] = positions;
            let _first_slot = first.wait().await;
            let second_slot = Arc::new(Mutex::new(second.wait().await));
            let context =
                JobContext { core: Arc::clone(&core), caller, second_slot: Arc::clone(&second_slot) };
            core.record_start(recorder.as_ref());
            let result = match core.wait_until_written(transaction).await {
                Ok(()) => {
                    let work = core.run_work(command.name, fault, work, on_fault, context);
                    AssertUnwindSafe(work).catch_unwind().await.unwrap_or_else(|_| Err(ApiError::panicked()))
                }
                Err(error) => Err(error),
            };
            core.finish_job(id, kind, instance, recorder.as_ref(), result).await;
            drop(lock);
        }));
        self.wait_until_written(transaction).await?;
        Ok((id, made))
    }

    /// Records the start of a job. Nothing waits until this is durable, since no answer depends on it.
    fn record_start(&self, recorder: Option<&EventRecorder>) {
        let Some(recorder) = recorder.filter(|recorder| recorder.reports_start()) else { return };
        let recorded = self.transact(|model, now| {
            recorder.started(model, now);
            Ok(())
        });
        if let Err(error) = recorded {
            tracing::error!(%error, "the start of a job could not be recorded");
        }
    }

    /// Runs the job's work with its latency and its fault.
    async fn run_work(
        &self,
        command: &'static str,
        fault: Option<JobFault>,
        work: Work,
        on_fault: OnFault,
        context: JobContext,
    ) -> Result<Value, ApiError> {
        self.delay(&format!("job {command}"), self.settings().config.pace.of_job(command)).await;
        match fault {
            None => work(context).await,
            Some(JobFault::Slow(more)) => {
                self.delay("slow job", more).await;
                work(context).await
            }
            Some(JobFault::Hang { done }) => {
                if done {
                    drop(work(context).await);
                }
                std::future::pending().await
            }
            Some(JobFault::Fail { code, text, done }) => {
                match on_fault {
                    _ if done => drop(work(context).await),
                    OnFault::Nothing => {}
                    OnFault::FailInWork => drop(run_failing(work(context)).await),
                    OnFault::Undo(undo) => drop(undo(context).await),
                }
                Err(ApiError::injected(code, text))
            }
        }
    }

    async fn finish_job(
        &self,
        id: Uuid,
        kind: JobKind,
        instance: Option<Uuid>,
        recorder: Option<&EventRecorder>,
        result: Result<Value, ApiError>,
    ) {
        let recorded = self
            .change(|model, now| {
                if let Err(error) = &result {
                    tracing::info!(job = %id, class = kind.class, code = error.code, text = %error.text, "a job failed");
                }
                if let Some(instance) = instance
                    && model.running_jobs.get(&instance) == Some(&id)
                {
                    model.running_jobs.remove(&instance);
                }
                if let Some(recorder) = recorder {
                    recorder.ended(model, now, result.is_ok());
                }
                if let Some(job) = model.jobs.edit(id) {
                    job.completed = Some(now);
                    job.status = match result {
                        Ok(result) => JobStatus::Succeeded(result),
                        Err(error) => JobStatus::Failed { code: job_error_code(&error), text: error.text },
                    };
                }
                Ok(())
            })
            .await;
        if let Err(error) = recorded {
            tracing::error!(job = %id, %error, "the end of a job could not be recorded");
        }
    }
}

/// Returns the error code of a failed job. Permission errors that occur only in the job are internal errors
/// there.
fn job_error_code(error: &ApiError) -> u16 {
    match error.code {
        531 => 530,
        code => code,
    }
}
