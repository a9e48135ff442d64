//! Runs a graph of steps: each as soon as its dependencies have ended, within the limit of its concurrency group.
//!
//! If a step fails, only the steps that need it are skipped. After a stop no step starts, and running ones get a grace
//! period.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::Future,
    time::Duration,
};

use futures::{StreamExt, stream::FuturesUnordered};
use tokio::{
    sync::Notify,
    time::{Instant, sleep_until},
};
use tokio_util::sync::CancellationToken;

/// A step's dependencies and concurrency group.
#[derive(Clone, Debug)]
pub(crate) struct Task<L> {
    /// Earlier steps that have to succeed.
    pub(crate) after: Vec<usize>,
    /// Earlier steps that have to end, with success or without.
    pub(crate) once_over: Vec<usize>,
    /// The steps of a group share a limit.
    pub(crate) group: L,
}

/// The outcome of a step.
#[derive(Debug)]
pub(crate) enum Ending<E> {
    /// The step succeeded.
    Done,
    /// The step failed.
    Failed(E),
    /// The step did not start: a dependency failed, or the run was stopped.
    Skipped,
    /// The step did not end within the grace period after a stop.
    Abandoned,
}

impl<E> Ending<E> {
    fn is_done(&self) -> bool {
        matches!(self, Self::Done)
    }
}

/// Options of a run.
pub(crate) struct RunOptions<'a, W> {
    /// Returns how many steps of a group may run at the same time. It is called whenever steps could start. A group
    /// with the limit 0 starts none; if no other step runs either, its steps are skipped.
    pub(crate) limit: W,
    /// Notified when the limit of a group has grown.
    pub(crate) slots_added: &'a Notify,
    /// Stops the run.
    pub(crate) stop: &'a CancellationToken,
    /// The grace period of running steps after a stop.
    pub(crate) grace: Duration,
}

/// Runs the graph to its end. Within a group, earlier steps start first.
pub(crate) async fn run<L, E, F>(
    tasks: &[Task<L>],
    options: RunOptions<'_, impl Fn(L) -> usize>,
    run_step: impl Fn(usize) -> F,
) -> Vec<Ending<E>>
where
    L: Copy + Ord,
    F: Future<Output = Result<(), E>>,
{
    let RunOptions { limit, slots_added, stop, grace } = options;
    let mut scheduler = Scheduler::new(tasks);
    let mut running = FuturesUnordered::new();
    let mut abandon_at: Option<Instant> = None;
    loop {
        if !stop.is_cancelled() {
            for at in scheduler.start_ready(&limit) {
                let step = run_step(at);
                running.push(async move { (at, step.await) });
            }
        }
        if running.is_empty() {
            break;
        }
        let ended = tokio::select! {
            ended = running.next() => ended,
            () = slots_added.notified() => continue,
            () = stop.cancelled(), if abandon_at.is_none() => {
                abandon_at = Some(Instant::now() + grace);
                continue;
            }
            () = sleep_until(abandon_at.unwrap_or_else(Instant::now)), if abandon_at.is_some() => break,
        };
        if let Some((at, result)) = ended {
            scheduler.finish(at, result.map_or_else(Ending::Failed, |()| Ending::Done));
        }
    }
    scheduler.outcomes()
}

/// A later step that waits for the end of a step.
#[derive(Clone, Copy, Debug)]
struct Dependent {
    index: usize,
    needs_success: bool,
}

/// The dependencies between steps, and their progress.
struct Scheduler<'a, L, E> {
    tasks: &'a [Task<L>],
    /// For each step, the later steps that depend on it, and whether they need its success.
    dependents: Vec<Vec<Dependent>>,
    /// For each step, the number of dependencies that have not ended.
    unfinished_dependencies: Vec<usize>,
    /// Steps that can start, by group.
    ready: BTreeMap<L, BTreeSet<usize>>,
    /// The number of running steps, by group.
    running: BTreeMap<L, usize>,
    started: Vec<bool>,
    outcomes: Vec<Option<Ending<E>>>,
}

impl<'a, L: Copy + Ord, E> Scheduler<'a, L, E> {
    fn new(tasks: &'a [Task<L>]) -> Self {
        let mut scheduler = Self {
            tasks,
            dependents: vec![Vec::new(); tasks.len()],
            unfinished_dependencies: tasks
                .iter()
                .map(|task| task.after.len() + task.once_over.len())
                .collect(),
            ready: BTreeMap::new(),
            running: BTreeMap::new(),
            started: vec![false; tasks.len()],
            outcomes: tasks.iter().map(|_| None).collect(),
        };
        for (at, task) in tasks.iter().enumerate() {
            for before in &task.after {
                scheduler.dependents[*before].push(Dependent { index: at, needs_success: true });
            }
            for before in &task.once_over {
                scheduler.dependents[*before].push(Dependent { index: at, needs_success: false });
            }
            if scheduler.unfinished_dependencies[at] == 0 {
                scheduler.ready.entry(task.group).or_default().insert(at);
            }
        }
        scheduler
    }

    /// Starts ready steps within the limits of their groups, and returns them.
    fn start_ready(&mut self, limit: impl Fn(L) -> usize) -> Vec<usize> {
        let mut taken = Vec::new();
        for (group, ready) in &mut self.ready {
            let running = self.running.entry(*group).or_default();
            while *running < limit(*group)
                && let Some(at) = ready.pop_first()
            {
                *running += 1;
                self.started[at] = true;
                taken.push(at);
            }
        }
        taken
    }

    /// Records a step's outcome. If it failed, the steps that need its success are skipped.
    fn finish(&mut self, at: usize, outcome: Ending<E>) {
        *self.running.entry(self.tasks[at].group).or_default() -= 1;
        let mut over = vec![(at, outcome.is_done())];
        self.outcomes[at] = Some(outcome);
        while let Some((at, succeeded)) = over.pop() {
            for Dependent { index: later, needs_success } in std::mem::take(&mut self.dependents[at]) {
                self.unfinished_dependencies[later] -= 1;
                if self.outcomes[later].is_some() {
                    continue;
                }
                if needs_success && !succeeded {
                    self.outcomes[later] = Some(Ending::Skipped);
                    over.push((later, false));
                } else if self.unfinished_dependencies[later] == 0 {
                    self.ready.entry(self.tasks[later].group).or_default().insert(later);
                }
            }
        }
    }

    fn outcomes(self) -> Vec<Ending<E>> {
        let rest = |begun: bool| if begun { Ending::Abandoned } else { Ending::Skipped };
        self.outcomes
            .into_iter()
            .zip(self.started)
            .map(|(outcome, begun)| outcome.unwrap_or_else(|| rest(begun)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::RefCell, rc::Rc};

    use proptest::prelude::*;
    use tokio::time::sleep;

    use super::*;

    fn task(after: &[usize], group: u8) -> Task<u8> {
        Task { after: after.to_vec(), once_over: Vec::new(), group }
    }

    fn run_options<'a, W>(
        limit: W,
        slots_added: &'a Notify,
        stop: &'a CancellationToken,
    ) -> RunOptions<'a, W> {
        RunOptions { limit, slots_added, stop, grace: Duration::from_secs(5) }
    }

    async fn run_with_log(
        tasks: &[Task<u8>],
        limit: usize,
        fails: &[usize],
        stop: &CancellationToken,
    ) -> (Vec<Ending<()>>, Vec<String>) {
        let log = Rc::new(RefCell::new(Vec::new()));
        let outcomes = run(tasks, run_options(|_| limit, &Notify::new(), stop), |at| {
            let log = Rc::clone(&log);
            let failed = fails.contains(&at);
            async move {
                log.borrow_mut().push(format!("+{at}"));
                sleep(Duration::from_secs(1)).await;
                log.borrow_mut().push(format!("-{at}"));
                if failed { Err(()) } else { Ok(()) }
            }
        })
        .await;
        let log = log.borrow().clone();
        (outcomes, log)
    }

    #[tokio::test(start_paused = true)]
    async fn group_with_limit_one_runs_steps_in_order() {
        let tasks = [task(&[], 0), task(&[], 0), task(&[], 0)];
        let (_, log) = run_with_log(&tasks, 1, &[], &CancellationToken::new()).await;
        assert_eq!(log, ["+0", "-0", "+1", "-1", "+2", "-2"]);
    }

    #[tokio::test(start_paused = true)]
    async fn steps_of_a_closed_group_are_skipped() {
        let tasks = [task(&[], 0), task(&[], 1), task(&[1], 0)];
        let slots_added = Notify::new();
        let stop = CancellationToken::new();
        let options = run_options(|group| usize::from(group == 0), &slots_added, &stop);
        let outcomes: Vec<Ending<()>> = run(&tasks, options, |_| async { Ok(()) }).await;
        assert!(matches!(outcomes.as_slice(), [Ending::Done, Ending::Skipped, Ending::Skipped]));
    }

    #[tokio::test(start_paused = true)]
    async fn failure_skips_only_dependent_steps() {
        let mut tasks = vec![task(&[], 0), task(&[0], 1), task(&[], 2), task(&[1], 3)];
        tasks.push(Task { after: vec![2], once_over: vec![0], group: 4 });
        let (outcomes, _) = run_with_log(&tasks, 1, &[0], &CancellationToken::new()).await;
        assert!(matches!(
            outcomes.as_slice(),
            [Ending::Failed(()), Ending::Skipped, Ending::Done, Ending::Skipped, Ending::Done]
        ));
    }

    #[tokio::test(start_paused = true)]
    async fn stop_lets_running_steps_finish_and_starts_none() {
        let stop = CancellationToken::new();
        let tasks = [task(&[], 0), task(&[0], 0)];
        let stopper = async {
            sleep(Duration::from_millis(500)).await;
            stop.cancel();
        };
        let ((outcomes, _), ()) = tokio::join!(run_with_log(&tasks, 1, &[], &stop), stopper);
        assert!(matches!(outcomes.as_slice(), [Ending::Done, Ending::Skipped]));
    }

    #[tokio::test(start_paused = true)]
    async fn steps_are_abandoned_after_the_grace_period() {
        let stop = CancellationToken::new();
        stop.cancel();
        let stop_later = CancellationToken::new();
        let started_at = Instant::now();
        let tasks = [task(&[], 0)];
        let slots_added = Notify::new();
        let run = run(&tasks, run_options(|_| 1, &slots_added, &stop_later), |_| {
            std::future::pending::<Result<(), ()>>()
        });
        let stopper = async {
            sleep(Duration::from_secs(1)).await;
            stop_later.cancel();
        };
        let (outcomes, ()) = tokio::join!(run, stopper);
        assert!(matches!(outcomes.as_slice(), [Ending::Abandoned]));
        assert_eq!(started_at.elapsed(), Duration::from_secs(6));
    }

    #[tokio::test(start_paused = true)]
    async fn raised_limit_starts_the_next_step_immediately() {
        let slots_added = Notify::new();
        let limit = std::cell::Cell::new(1);
        let stop = CancellationToken::new();
        let tasks = [task(&[], 0), task(&[], 0)];
        let started_at = Instant::now();
        let run = run(&tasks, run_options(|_| limit.get(), &slots_added, &stop), |_| async {
            sleep(Duration::from_secs(10)).await;
            Ok::<_, ()>(())
        });
        let widen = async {
            sleep(Duration::from_secs(1)).await;
            limit.set(2);
            slots_added.notify_one();
        };
        let _ = tokio::join!(run, widen);
        assert_eq!(started_at.elapsed(), Duration::from_secs(11));
    }

    proptest! {
        #[test]
        fn every_step_runs_once_after_its_dependencies(
            edges in prop::collection::vec(prop::collection::vec(any::<prop::sample::Index>(), 0..3), 1..20),
            limit in 1usize..4,
        ) {
            let tasks = edges.iter().enumerate()
                .map(|(at, edges)| {
                    let after = edges.iter().filter(|_| at > 0).map(|edge| edge.index(at)).collect::<Vec<_>>();
                    Task { after, once_over: Vec::new(), group: u8::from(at % 2 == 0) }
                })
                .collect::<Vec<_>>();
            let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().expect("a runtime");
            let (outcomes, log) = runtime.block_on(run_with_log(&tasks, limit, &[], &CancellationToken::new()));
            prop_assert!(outcomes.iter().all(Ending::is_done));
            let place = |entry: String| log.iter().position(|line| *line == entry).expect("logged");
            prop_assert_eq!(log.len(), 2 * tasks.len());
            for (at, task) in tasks.iter().enumerate() {
                for before in &task.after {
                    let ended = place(format!("-{before}"));
                    let began = place(format!("+{at}"));
                    prop_assert!(ended < began);
                }
            }
        }
    }
}
