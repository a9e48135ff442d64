//! The order of starts in a network without a router: one machine first, and the others when the router runs.
//!
//! The job that starts the first machine holds CloudStack's lock of the network until the router runs and the network is
//! `Implemented`. Any other start that finds the network locked sleeps for 5 s, and often again, since the sleeping jobs wake
//! at the same time and lock each other out. A start in an implemented network takes no lock.
//!
//! If the first start has not reached the router after 10 s, the other machines start anyway.

use std::{
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::Duration,
};

use cloudstack::{AsyncCommand, Id, JobLength, resource::*};
use mesostack_config::lengthened;
use mesostack_messages::{events::Work, wait::Waiter};
use tokio::time::Instant;

use super::{Check, Deadline, RunContext};
use crate::{
    engine::StepError,
    state::{MachineState, NetworkState},
};

/// The pause before the first list of the network. A router takes longer than that to start.
const FIRST_POLL_AFTER: Duration = Duration::from_secs(1);
/// The shortest pause before a list of the network. It grows to a second for each minute that the router has taken.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The time in which the first start has to reach the router. A job that fails or hangs before holds up the others this long.
const ROUTER_BEGINS_WITHIN: Duration = Duration::from_secs(10);

impl RunContext<'_> {
    /// Runs a job that starts a machine, and returns the job's result. `machine_id` is the machine's id, where it exists already.
    ///
    /// # Errors
    /// The run was stopped while the step waited for the first start.
    pub(super) async fn run_start_job<C: AsyncCommand<Outcome = VirtualMachine>>(
        &self,
        work: &Work,
        command: &C,
        machine_id: Option<&Id>,
    ) -> Result<Result<VirtualMachine, cloudstack::Error>, StepError> {
        let unlocked = self.needs_first_start.try_lock().ok();
        let is_needed = match unlocked {
            Some(is_needed) => is_needed,
            None => {
                let is_needed = self.needs_first_start.lock().await;
                self.wait(work, None).check_not_stopped().map(|()| is_needed)?
            }
        };
        let first = Some(is_needed).filter(|is_needed| **is_needed);
        // If the call is refused, the next machine is the first one.
        let before_polls = async {
            if let Some(mut is_needed) = first {
                // The wait only fails when the run is stopped, and the job then has its grace period.
                drop(self.poll_until_implemented(work).await);
                *is_needed = false;
            }
        };
        let is_running = |state| state == MachineState::Running;
        let job = self.engine.run_machine_job(command, JobLength::Long, is_running, machine_id, before_polls);
        Ok(self.behind_copies(work, machine_id.as_slice(), job).await)
    }

    /// Waits until the router runs, or until it is not expected any longer. These polls take the place of the polls of the
    /// first machine's job, which cannot succeed before.
    async fn poll_until_implemented(&self, work: &Work) -> Result<(), StepError> {
        let command = ListNetworks::new().id(self.network_id()?);
        let began = Instant::now();
        // A poll that fails says nothing about the router.
        let has_begun = AtomicBool::new(false);
        let check = async || {
            let network = self.engine.client.poll_list(&command).await.unwrap_or_default().pop();
            match network.map(|network| NetworkState::of(network.state.as_str())) {
                Some(NetworkState::Implemented) => return Ok(Check::Done(())),
                Some(state) => has_begun.store(state == NetworkState::Changing, Relaxed),
                None => {}
            }
            let limit = if has_begun.load(Relaxed) {
                self.engine.limits.network
            } else {
                lengthened(ROUTER_BEGINS_WITHIN)
            };
            let deadline =
                Deadline::At { time: began + limit.min(self.engine.limits.long_job), result: Ok(()) };
            let pause = POLL_INTERVAL.max(began.elapsed() / 60);
            Ok(Check::Again { pause, waits_for: "the network's router to start".to_owned(), deadline })
        };
        let wait = self.wait(work, None);
        wait.pause(FIRST_POLL_AFTER).await?;
        wait.until(check).await
    }
}
