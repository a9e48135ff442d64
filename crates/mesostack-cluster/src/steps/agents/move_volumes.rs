//! The moves of persistent volumes from the agents that leave. The masters carry each move out, and the step waits for it.
//!
//! All volumes move before any agent is deactivated, since Marathon needs that agent's offers to give its reservation up, or to
//! return to it after a failure.

use std::{collections::BTreeSet, time::Duration};

use mesostack_config::{Node, Role};
use mesostack_messages::events::Work;
use mesostack_node::volume_changes::{Patience, Phase, VolumeReport};
use tokio::time::Instant;

use super::{Check, Deadline, RunContext};
use crate::{engine::StepError, state::PersistentVolume};

const INTERVAL: Duration = Duration::from_secs(1);
/// The number of moves of one application that may fail.
const ATTEMPTS: usize = 2;

/// An application whose volumes have not moved.
#[derive(Clone, Debug)]
pub(crate) struct FailedMove {
    id: String,
    why: String,
}

/// The progress of one application's move.
#[derive(Default)]
struct Progress {
    patience: Patience,
    /// The ids of the changes that this run has begun.
    begun: Vec<String>,
    /// The first time at which the move could not begin.
    refused_since: Option<Instant>,
}

impl RunContext<'_> {
    /// Moves all volumes of the plan, unless another agent's step has done that.
    pub(super) async fn move_volumes(&self, work: &Work, agent: &Node) -> Result<(), StepError> {
        let ids = BTreeSet::from_iter(
            self.volume_loss.moves.volumes.iter().filter_map(|one| one.application.as_deref()),
        );
        let moving = async || {
            for id in ids {
                if let Err(why) = self.move_application(work, agent, id).await? {
                    return Ok(Err(FailedMove { id: id.to_owned(), why }));
                }
            }
            Ok::<_, StepError>(Ok(()))
        };
        let moved = self.volume_moves.get_or_try_init(moving).await?.clone();
        moved.map_err(|FailedMove { id, why }| StepError::VolumesNotMoved { node: agent.name(), id, why })
    }

    /// Returns the reason if the volumes stay on a leaving agent.
    async fn move_application(
        &self,
        work: &Work,
        agent: &Node,
        id: &str,
    ) -> Result<Result<(), String>, StepError> {
        let wait = self.wait(work, Some(agent));
        let mut progress = Progress::default();
        wait.until(async || {
            wait.check_not_stopped()?;
            self.continue_move(id, &mut progress).await
        })
        .await
    }

    async fn continue_move(
        &self,
        id: &str,
        progress: &mut Progress,
    ) -> Result<Check<Result<(), String>>, StepError> {
        let nodes = self.nodes()?;
        let masters = self.reachable_masters();
        let Some(changes) = nodes.volume_changes(&masters).await else {
            return Ok(self.refused(progress, id, "the masters do not answer".to_owned()));
        };
        let change = changes.into_iter().find(|change| change.id == id);
        if let Some(change) = change.as_ref().filter(|change| self.holds_data_on_leaving_agent(change)) {
            progress.refused_since = None;
            return Ok(again(id, change.to_string(), progress.patience.after(change)));
        }
        let Some(registered) = nodes.registered_volumes(&masters).await else {
            return Ok(self.refused(progress, id, "no Mesos master leads".to_owned()));
        };
        // An agent that an upgrade has replaced already can have got a data disk, and later a volume.
        let planned_from = |host: &str| {
            let mut planned = self.volume_loss.moves.volumes.iter();
            planned.any(|volume| volume.agent == host && volume.application.as_deref() == Some(id))
                && !self.has_returned(host)
        };
        let on_leaving = registered.iter().filter(|one| planned_from(&one.agent.hostname));
        let prefix = PersistentVolume::id_prefix(id);
        if !on_leaving.flat_map(|one| &one.volumes).any(|volume| volume.starts_with(&prefix)) {
            return Ok(Check::Done(Ok(())));
        }
        let failure = change
            .filter(|change| progress.begun.last() == Some(&change.run))
            .and_then(|change| change.failure());
        if let Some(failure) = failure.filter(|_| progress.begun.len() >= ATTEMPTS) {
            return Ok(Check::Done(Err(failure)));
        }
        let begun = match nodes
            .plan_volume_moves(&masters, &[id], &self.closed_to_moves())
            .await
            .and_then(|mut all| all.pop())
        {
            Some(Ok(plan)) if plan.moves_volumes() => {
                nodes.begin_volume_change(&masters, &plan).await.map_err(|refusal| refusal.reason.to_string())
            }
            Some(Ok(_)) => Err("Mesos still lists its earlier volumes".to_owned()),
            Some(Err(refusal)) => Err(refusal.reason.to_string()),
            None => Err("Marathon does not answer".to_owned()),
        };
        Ok(match begun {
            Ok(change) => {
                progress.begun.push(change.run.clone());
                progress.patience = Patience::default();
                again(id, change.to_string(), progress.patience.after(&change))
            }
            Err(why) => self.refused(progress, id, why),
        })
    }

    /// Returns true until the tasks are healthy on the next agent, and the earlier agent no longer has the data.
    fn holds_data_on_leaving_agent(&self, change: &VolumeReport) -> bool {
        let leaving = &self.volume_loss.moves.leaving;
        let is_from_leaving =
            change.volumes.iter().any(|one| one.agent != one.to && leaving.contains(&one.agent));
        // A note in this phase names an agent that is away.
        let is_deleted = change.phase == Phase::Cleaning && change.note.is_none();
        !change.phase.is_finished() || is_from_leaving && (change.phase == Phase::Keeping || is_deleted)
    }

    /// Returns true for an agent that has got a new machine with a data disk since the plan.
    fn has_returned(&self, host_name: &str) -> bool {
        self.desired.machine(host_name).is_some() && self.keeps_volumes(host_name)
    }

    /// Lists the agents that leave, and the extra agents of this command.
    fn closed_to_moves(&self) -> Vec<String> {
        let agents = self.desired.machines.iter().filter(|wanted| wanted.node.role == Role::Agent);
        let extra = agents.filter(|wanted| self.desired.moves.is_extra((&wanted.node).into()));
        extra
            .map(|wanted| wanted.host_name.clone())
            .chain(self.volume_loss.moves.leaving.iter().cloned())
            .collect()
    }

    /// Asks for another attempt. New agents need a moment to register, and the masters to elect a leader.
    fn refused(&self, progress: &mut Progress, id: &str, why: String) -> Check<Result<(), String>> {
        let since = *progress.refused_since.get_or_insert_with(Instant::now);
        again(id, why, since + self.engine.limits.health)
    }
}

fn again(id: &str, why: String, time: Instant) -> Check<Result<(), String>> {
    let waits_for = format!("the persistent volumes of {id} to move: {why}");
    Check::Again { pause: INTERVAL, waits_for, deadline: Deadline::At { time, result: Ok(Err(why)) } }
}
