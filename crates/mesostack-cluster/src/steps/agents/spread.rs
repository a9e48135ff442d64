//! The last step of an upgrade or a replacement: no application stays on one agent where others have room.

use std::{collections::BTreeSet, time::Duration};

use mesostack_messages::events::{Event, Work};
use serde::Serialize;
use tokio::time::Instant;

use super::{Effect, Phase, RunContext, Sign, StepKind, StepResult};
use crate::{
    engine::StepError,
    moves::{Crowded, MoveFailure, Mover, crowded},
    state::join_first_few,
};

/// At most one of this many agents is deactivated at a time. The others take the instances.
const AGENTS_PER_DEACTIVATED: usize = 4;

/// Moves half of the instances of each application that has all on one agent. A failure is a warning.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SpreadInstances {}

impl StepKind for SpreadInstances {
    const KIND: &'static str = "spread_instances";
    const EFFECT: Effect = Effect::MovesTasks;
    const TYPICAL_DURATION: Duration = Duration::from_secs(5);
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "spread applications".to_owned()
    }

    fn line(&self) -> Option<(Sign, String)> {
        Some((Sign::Change, "applications: spread those that have all instances on one agent".to_owned()))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let spread = run.spread_instances(work).await;
        run.wait(work, None).check_not_stopped()?;
        let why = match spread {
            Ok(Ok(detail)) => return Ok(detail),
            Ok(Err(why)) => why,
            Err(error) => error.to_string(),
        };
        let message = format!(
            "not all applications were spread over the agents: {why}. `mesostack apps` shows their tasks, and the next `upgrade` or \
             `replace` tries again"
        );
        run.engine.emit(Event::Warning { message });
        Ok(None)
    }
}

impl RunContext<'_> {
    /// Spreads the applications of each agent once. Returns the step's detail, or the reason why an application is left on one agent.
    async fn spread_instances(&self, work: &Work) -> Result<Result<Option<String>, String>, StepError> {
        let mut tried = BTreeSet::new();
        let mut spread = Vec::new();
        loop {
            let workloads = self.nodes()?.workloads(&self.reachable_masters()).await;
            let Some(workloads) = workloads.filter(|workloads| workloads.run_specs.is_some()) else {
                return Ok(Err("Mesos or Marathon does not answer".to_owned()));
            };
            let (mut next, left): (Vec<_>, Vec<_>) = crowded(&workloads)
                .into_iter()
                .partition(|one| one.can_spread && !tried.contains(&one.agent));
            if next.is_empty() {
                let left = join_first_few(left.into_iter().map(|one| one.id));
                return Ok(if left.is_empty() {
                    Ok((!spread.is_empty()).then(|| join_first_few(spread)))
                } else {
                    Err(format!("no extra instance can start on another agent for {left}"))
                });
            }
            let agents = next.iter().map(|one| one.agent).collect::<BTreeSet<_>>().into_iter();
            let agents = agents.take((workloads.capacity.agents.len() / AGENTS_PER_DEACTIVATED).max(1));
            tried.extend(agents);
            next.retain(|one| tried.contains(&one.agent));
            self.move_halves(work, &next).await?;
            if let Some(MoveFailure::Other(why) | MoveFailure::NoRoom(why)) = self.moves.mover().failure() {
                return Ok(Err(why.clone()));
            }
            spread.extend(next.into_iter().map(|one| one.id));
        }
    }

    /// Moves half of the instances of these applications, and returns their agents to service.
    async fn move_halves(&self, work: &Work, crowded: &[Crowded]) -> Result<(), StepError> {
        self.moves.mover().spread(crowded, Instant::now());
        let has_ended =
            |mover: &Mover| mover.failure().is_some() || crowded.iter().all(|one| mover.is_free(one.agent));
        let moved = self.follow_moves(work, None, has_ended).await;
        crowded.iter().for_each(|one| self.moves.mover().keep(one.agent));
        moved.and(self.take_back_moves(work, None).await)
    }
}
