//! The waits of moves for jobs: an agent's tasks stay until the jobs have ended, and a new instance waits for a job's room.

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

use mesos::RunSpec;
use mesostack_config::lengthened;
use tokio::time::Instant;

use super::{Mover, Stage};
use crate::moves::{
    applications::{Application, Completeness, PLACEMENT_TIMEOUT},
    jobs::{JOB_TIMEOUT, JobProgress, JobWait, Jobs, describe_wait},
};

/// The state of the waits for jobs.
#[derive(Debug, Default)]
pub(super) struct JobWaits {
    /// The jobs of the last answer.
    pub(super) jobs: Jobs,
    by_agent: BTreeMap<Ipv4Addr, JobWait>,
    /// The agents whose tasks have to stay for now, each with the text of its progress line.
    waiting_agents: BTreeMap<Ipv4Addr, String>,
    checked_at: Option<Instant>,
    /// The time between the last two checks.
    interval: Duration,
}

impl Mover {
    /// Notes the jobs that were taken out of the answer for the next decision.
    pub(crate) fn note_jobs(&mut self, jobs: Jobs) {
        self.job_waits.jobs = jobs;
    }

    /// Describes the jobs for which an agent's tasks have to stay, if there are any.
    pub(crate) fn awaited_jobs(&self, agent: Ipv4Addr) -> Option<&str> {
        self.job_waits.waiting_agents.get(&agent).map(String::as_str)
    }

    /// Finds the agents that wait for jobs.
    pub(super) fn follow_jobs(&mut self, now: Instant) {
        // Agents are deactivated only during moves, and spreading drains no agent.
        let will_drain = self.is_busy() && self.spreading.is_empty();
        let mut closed = self.departures.clone();
        closed.retain(|agent, leaving| will_drain && leaving.stage < Stage::Free && self.is_closed(*agent));
        closed.retain(|_, leaving| !leaving.departure.stays_for_jobs);
        let waits = &mut self.job_waits;
        waits.interval = now - waits.checked_at.replace(now).unwrap_or(now);
        if !waits.waiting_agents.is_empty() {
            self.awaits_room_until += waits.interval;
        }
        waits.waiting_agents.clear();
        waits.by_agent.retain(|agent, _| closed.contains_key(agent));
        for &agent in closed.keys() {
            let wait = waits
                .by_agent
                .entry(agent)
                .or_insert_with(|| JobWait::begin([agent].into(), &waits.jobs, now));
            match wait.check(&waits.jobs, now) {
                JobProgress::Running { waits_for } => {
                    waits.waiting_agents.insert(agent, waits_for);
                }
                JobProgress::Over { warnings } => self.warnings.extend(warnings),
            }
        }
        // New machines are created after all marked agents are gone. A marked agent that left early would be away for the whole wait.
        closed.retain(|_, leaving| leaving.departure.is_marked);
        if let Some(waits_for) = closed.keys().find_map(|agent| waits.waiting_agents.get(agent)).cloned() {
            for agent in closed.into_keys() {
                waits.waiting_agents.entry(agent).or_insert_with(|| waits_for.clone());
            }
        }
    }

    /// Gives an application more time while an instance has no agent and jobs take room. Describes a wait that is longer than usual.
    pub(super) fn await_room_of_jobs(
        &self,
        spec: &RunSpec,
        application: &mut Application,
        now: Instant,
    ) -> Option<String> {
        let jobs =
            self.job_waits.jobs.running.iter().filter(|job| !self.is_closed(job.agent)).collect::<Vec<_>>();
        let lacks_agent = application.completeness != Completeness::Unknown
            && application.active(spec).count() < application.goal(spec) as usize;
        let is_over = self.failure.is_some() || application.waited_for_jobs >= lengthened(JOB_TIMEOUT);
        if jobs.is_empty() || !lacks_agent || is_over {
            return None;
        }
        let delay = self.job_waits.interval.min(now - application.progressed_at);
        application.progressed_at += delay;
        application.waited_for_jobs += delay;
        let is_long = application.waited_for_jobs >= lengthened(PLACEMENT_TIMEOUT);
        is_long.then(|| format!("{}, since {} needs room", describe_wait(&jobs), spec.id))
    }
}
