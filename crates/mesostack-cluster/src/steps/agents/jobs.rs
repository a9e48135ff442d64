//! The wait for running jobs before a stop ends all tasks. Agents that leave wait in their moves instead.

use std::time::Duration;

use mesostack_config::{Node, lengthened};
use mesostack_messages::events::{Event, Work};
use tokio::time::Instant;

use super::{Check, Deadline, RunContext, departure::CHECK_INTERVAL};
use crate::{
    engine::StepError,
    moves::{JobProgress, JobWait, Jobs},
};

/// The time that Mesos and Marathon have for their first answer, such as during an election.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

impl RunContext<'_> {
    /// Waits until no job runs on these deactivated agents, or until the time for jobs is over.
    pub(super) async fn await_jobs(&self, work: &Work, agents: &[&Node]) -> Result<(), StepError> {
        if agents.is_empty() {
            return Ok(());
        }
        let Some(mut jobs) = self.await_list_of_jobs(work).await? else {
            let message =
                "Mesos or Marathon does not answer, so any running job ends with the other tasks".to_owned();
            self.engine.emit(Event::Warning { message });
            return Ok(());
        };
        if jobs.running.is_empty() {
            return Ok(());
        }
        let mut job_wait =
            JobWait::begin(agents.iter().map(|agent| agent.address).collect(), &jobs, Instant::now());
        let check = async || {
            // Jobs keep running while no leader answers.
            if let Some(listed) = self.list_jobs().await? {
                jobs = listed;
            }
            Ok(match job_wait.check(&jobs, Instant::now()) {
                JobProgress::Running { waits_for } => {
                    Check::Again { pause: CHECK_INTERVAL, waits_for, deadline: Deadline::OfOthers }
                }
                JobProgress::Over { warnings } => Check::Done(warnings),
            })
        };
        for message in self.wait(work, None).until(check).await? {
            self.engine.emit(Event::Warning { message });
        }
        // A snapshot can have begun during the wait.
        self.await_snapshots(work, &Vec::from_iter(agents.iter().map(|agent| self.host_name(agent)))).await
    }

    async fn await_list_of_jobs(&self, work: &Work) -> Result<Option<Jobs>, StepError> {
        let time = Instant::now() + lengthened(ANSWER_TIMEOUT);
        let check = async || {
            Ok(match self.list_jobs().await? {
                None => Check::Again {
                    pause: CHECK_INTERVAL,
                    waits_for: "Marathon's list of jobs".to_owned(),
                    deadline: Deadline::At { time, result: Ok(None) },
                },
                jobs => Check::Done(jobs),
            })
        };
        self.wait(work, None).until(check).await
    }

    /// Returns `None` if Mesos or Marathon does not answer, or if a job's agent may have yet to register with a new leader.
    async fn list_jobs(&self) -> Result<Option<Jobs>, StepError> {
        let workloads = self.nodes()?.workloads(&self.reachable_masters()).await;
        let Some(mut workloads) = workloads.filter(|workloads| workloads.run_specs.is_some()) else {
            return Ok(None);
        };
        Ok(Some(Jobs::take_from(&mut workloads)).filter(|jobs| !jobs.await_registration))
    }
}
