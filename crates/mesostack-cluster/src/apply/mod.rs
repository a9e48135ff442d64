//! Carries a plan out. Nothing else changes the cloud.
//!
//! Nothing is kept on disk: a run that is killed leaves in the cloud what the next one needs to continue. `apply` is the top of
//! the imports within `cluster`: `state` ← `engine` ← `steps` ← `planner` ← `apply`.

mod failure;
mod masters_first;

use std::{
    collections::BTreeMap,
    convert::Infallible,
    net::Ipv4Addr,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use cloudstack::Client;
use mesostack_messages::events::{Event, GraphStep, Listener, StopReason, Work, report_jobs};
use mesostack_node::nodes::Nodes;
use serde::Serialize;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use self::masters_first::HostWait;
use crate::{
    desired::Desired,
    engine::{
        ConcurrencyGroup, Engine, InitialLimit, Limits, StepError,
        retry_policy::{self, Verdict},
        running_work::{JobRecorder, RunningWork},
        scheduler::{self, Ending},
    },
    plan::Plan,
    state::{Observed, VolumeLoss},
    steps::{Action, Phase, RunContext},
};

pub use self::failure::{Failure, MissingNode, Unfinished};

/// Inputs of a run besides its plan.
#[derive(Clone, Debug)]
pub struct Context {
    /// The client of the cloud.
    pub client: Client,
    /// The wanted cluster that the plan was made from. Its key is needed if the plan registers the key pair.
    pub desired: Desired,
    /// The observed cluster that the plan was made from.
    pub observed: Observed,
    /// The connections to the nodes, needed if the plan sets nodes up.
    pub nodes: Option<Arc<dyn Nodes>>,
    /// Receives the events.
    pub listener: Arc<dyn Listener>,
    /// Stops the run: no step starts any more, and running steps get a grace period.
    pub stop: CancellationToken,
    /// The time at which the run is stopped. Without one it takes as long as its steps, each of which has its own limit.
    pub deadline: Option<Instant>,
    /// Timeouts and concurrency.
    pub limits: Limits,
}

/// A finished run.
#[derive(Clone, Debug, Serialize)]
pub struct Applied {
    /// The cluster's public address, if the run knows it.
    pub public_address: Option<Ipv4Addr>,
    /// The number of steps.
    pub steps: usize,
    /// The duration in seconds.
    pub seconds: f64,
    /// The number of calls to the cloud, including requests for jobs' results.
    pub calls: u64,
    /// The number of requests for jobs' results.
    pub polls: u64,
    /// The number of jobs.
    pub jobs: u64,
    /// The number of calls by command.
    pub calls_by_command: BTreeMap<String, u64>,
}

/// Carries out any plan of a command. `volume_loss` has the volumes that the user has given up with the command's first plan.
///
/// # Errors
/// [`Unfinished`] if a step failed or the run was stopped. Finished steps stay done, and the next run continues from there.
pub async fn apply_confirmed(
    plan: &Plan,
    context: &Context,
    volume_loss: &VolumeLoss,
) -> Result<Applied, Unfinished> {
    let started_at = Instant::now();
    let before = context.client.counts();
    let run = Run::new(plan, context, volume_loss);
    let concurrency_groups = context.limits.group_limits();
    run.engine().emit(Event::Graph { concurrency_groups, steps: plan.graph() });
    let work = Work::new("check the limits");
    let actions = plan.steps.iter().map(|step| &step.action);
    let checking = Box::pin(run.steps.check_unread_limits(&work, actions));
    if let Some(Err(error)) = context.stop.run_until_cancelled(checking).await {
        let failures = vec![Failure { step: work.0.to_string(), error }];
        return Err(Unfinished { failures, left: plan.steps.len(), ..Unfinished::default() });
    }
    let tasks = plan.steps.iter().map(|step| scheduler::Task {
        after: step.after.clone(),
        once_over: step.once_over.clone(),
        group: step.action.concurrency_group(),
    });
    let mut tasks = tasks.collect::<Vec<_>>();
    let waits = masters_first::add_waits(plan, &mut tasks);
    let options = scheduler::RunOptions {
        limit: |group| run.engine().concurrency_limit(group),
        slots_added: &run.engine().slots_added,
        stop: &run.engine().stop_token,
        grace: context.limits.grace,
    };
    let outcomes = tokio::select! {
        outcomes = scheduler::run(&tasks, options, |at| run.run_task(at, &waits)) => outcomes,
        never = run.watch_for_stop() => match never {},
    };
    run.summarize(outcomes)?;
    let calls = context.client.counts().since(&before);
    Ok(Applied {
        public_address: run.steps.public_address(),
        steps: plan.steps.len(),
        seconds: started_at.elapsed().as_secs_f64(),
        calls: calls.total(),
        polls: calls.polls(),
        jobs: calls.jobs,
        calls_by_command: calls.by_command,
    })
}

/// A run of a plan.
struct Run<'a> {
    plan: &'a Plan,
    context: &'a Context,
    steps: RunContext<'a>,
    phases: Mutex<BTreeMap<Phase, PhaseProgress>>,
    running_work: Arc<RunningWork>,
    /// True if the run was stopped by its deadline.
    deadline_passed: AtomicBool,
}

/// The progress of a phase.
#[derive(Debug)]
struct PhaseProgress {
    started_at: Instant,
    steps_left: usize,
}

impl<'a> Run<'a> {
    fn new(plan: &'a Plan, context: &'a Context, volume_loss: &'a VolumeLoss) -> Self {
        let actions = || plan.steps.iter().map(|step| &step.action);
        // Only a network with a new router has refused machines that came at once.
        let is_cautious =
            actions().any(Action::creates_machine) && context.observed.network_kind().is_behind_router();
        let machine_jobs = if is_cautious { InitialLimit::Low } else { InitialLimit::Maximum };
        let engine = Engine::new(
            context.client.clone(),
            context.limits.clone(),
            Arc::clone(&context.listener),
            context.stop.child_token(),
            machine_jobs,
            plan.replacements,
        );
        let is_allocated = actions().any(|action| matches!(action, Action::RecordsWritten(_)));
        engine.is_network_allocated.store(is_allocated, Ordering::Relaxed);
        Self {
            plan,
            context,
            steps: RunContext::new(
                engine,
                &context.desired,
                &context.observed,
                context.nodes.as_deref(),
                actions(),
                volume_loss,
            ),
            phases: Mutex::default(),
            running_work: Arc::default(),
            deadline_passed: AtomicBool::new(false),
        }
    }

    fn engine(&self) -> &Engine {
        &self.steps.engine
    }

    /// Runs a step, or one of the waits that follow the steps among the scheduler's tasks.
    async fn run_task(&self, at: usize, waits: &[HostWait<'_>]) -> Result<(), StepError> {
        let Some(wait) = at.checked_sub(self.plan.steps.len()).map(|number| &waits[number]) else {
            let own = waits.iter().find(|wait| wait.start == at);
            let _ends_wait = own.map(|wait| wait.start_ended.clone().drop_guard());
            return Box::pin(self.run_step(at)).await;
        };
        let waiting = wait.start_ended.run_until_cancelled(self.steps.await_host(wait.host_name));
        self.engine().stop_token.run_until_cancelled(waiting).await;
        Ok(())
    }

    /// Runs one step, and emits its events.
    async fn run_step(&self, at: usize) -> Result<(), StepError> {
        let action = &self.plan.steps[at].action;
        let phase = action.phase();
        let group = action.concurrency_group();
        self.start_phase(phase);
        let work = Work::new(action.name());
        let started_at = Instant::now();
        self.engine().emit(Event::Started { phase: phase.name().to_owned(), work: work.clone() });
        self.running_work.start_step(&work);
        let recorder = JobRecorder {
            running_work: Arc::clone(&self.running_work),
            listener: Arc::clone(&self.context.listener),
        };
        let result = report_jobs(Arc::new(recorder), &work, action.run(&self.steps, &work)).await;
        self.running_work.finish_step(&work);
        if group == ConcurrencyGroup::Machines {
            match &result {
                Ok(_) => self.engine().machine_concurrency.increase(),
                Err(_) => self.engine().machine_concurrency.decrease(),
            }
        }
        match &result {
            Ok(detail) => {
                let detail = detail.clone();
                let took = started_at.elapsed();
                self.engine().emit(Event::Done { work, detail, took });
            }
            Err(error) => {
                self.engine().emit(Event::Failed { work, error: error.to_string() });
                if let Some(host_name) = action.host_name() {
                    self.steps.note_failure(host_name);
                }
                // Other agents stay as they are if one could not be replaced.
                self.engine().departures.close();
                if let StepError::Cloud(error) = error
                    && retry_policy::verdict(error, 1) == Verdict::StopRun
                {
                    self.engine().stop_token.cancel();
                }
            }
        }
        self.finish_phase_step(phase);
        result.map(drop)
    }

    /// Emits the event that a phase has started, at its first step.
    fn start_phase(&self, phase: Phase) {
        let mut phases = self.phases.lock().unwrap_or_else(PoisonError::into_inner);
        phases.entry(phase).or_insert_with(|| {
            let steps = self.plan.step_count(phase);
            self.engine().emit(Event::PhaseStarted { phase: phase.name().to_owned(), steps });
            PhaseProgress { started_at: Instant::now(), steps_left: steps }
        });
    }

    /// Emits the event that a phase is done, after its last step.
    fn finish_phase_step(&self, phase: Phase) {
        let mut phases = self.phases.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(progress) = phases.get_mut(&phase) else { return };
        progress.steps_left = progress.steps_left.saturating_sub(1);
        if progress.steps_left == 0 {
            let took = progress.started_at.elapsed();
            self.engine().emit(Event::PhaseDone { phase: phase.name().to_owned(), took });
        }
    }

    /// Stops the run when its deadline passes. Once it is stopped, reports the steps that still run. Never returns.
    async fn watch_for_stop(&self) -> Infallible {
        let stop_token = &self.engine().stop_token;
        let deadline = async {
            match self.context.deadline {
                Some(deadline) => sleep_until(deadline).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = stop_token.cancelled() => {}
            () = deadline => {
                self.deadline_passed.store(true, Ordering::Relaxed);
                stop_token.cancel();
            }
        }
        let why = match (self.is_past_deadline(), self.context.stop.is_cancelled()) {
            (true, _) => StopReason::DeadlinePassed,
            (false, true) => StopReason::Interrupted,
            (false, false) => StopReason::Failed,
        };
        let running = self.running_work.steps();
        self.engine().emit(Event::Stopping { why, running, grace: self.context.limits.grace });
        std::future::pending().await
    }

    fn is_past_deadline(&self) -> bool {
        self.deadline_passed.load(Ordering::Relaxed)
    }

    fn summarize(&self, outcomes: Vec<Ending<StepError>>) -> Result<(), Unfinished> {
        let deadline_passed = self.is_past_deadline();
        let interrupted = self.context.stop.is_cancelled() && !deadline_passed;
        let mut run = Unfinished {
            interrupted,
            deadline_passed,
            detached: self.running_work.jobs(),
            ..Unfinished::default()
        };
        for (step, outcome) in self.plan.steps.iter().zip(outcomes) {
            let action = &step.action;
            match outcome {
                Ending::Done => run.done += 1,
                Ending::Failed(StepError::NothingToDo { .. }) | Ending::Skipped | Ending::Abandoned => {
                    run.left += 1;
                }
                Ending::Failed(error) => {
                    run.add_failure(action.host_name(), Failure { step: action.name(), error });
                }
            }
        }
        if run.failures.is_empty() && run.left == 0 { Ok(()) } else { Err(run) }
    }
}

impl Plan {
    /// Returns the steps as events describe them.
    pub fn graph(&self) -> Vec<GraphStep> {
        let steps = self.steps.iter().map(|step| GraphStep {
            work: Work::new(step.action.name()),
            kind: step.action.kind().to_owned(),
            phase: step.action.phase().name().to_owned(),
            concurrency_group: step.action.concurrency_group().name().map(str::to_owned),
            node: step.action.host_name().map(str::to_owned),
            after: step.after.iter().chain(&step.once_over).copied().collect(),
            parts: step.action.parts(),
        });
        steps.collect()
    }

    /// Returns whether the plan needs the operator's private key.
    pub fn needs_key(&self) -> bool {
        self.steps.iter().any(|step| step.action.needs_key())
    }
}
