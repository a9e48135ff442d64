//! Carries out the decisions about the number of agents, each with the lease of the cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use mesostack_cluster::{
    Observed, Plan,
    planner::{plan_declines, plan_keeping_agents},
    scaling::{Decision, Decline, Resize, SizeChange, Verdict},
};
use mesostack_config::NodeName;
use miette::Result;
use tokio::time::Instant;

use super::{Healer, events::ScalingEvent, growth::add_agents};
use crate::{
    OBSERVE_TIMEOUT,
    change::{Confirmed, Planned, Proposal, permit},
    operation::Operation,
};

/// Largest number of failed removals that lengthen the time before the next removal.
const MAX_DOUBLINGS: u32 = 6;

/// The results of a watching run's earlier decisions.
#[derive(Debug, Default)]
pub(super) struct ScalingHistory {
    unneeded_since: BTreeMap<NodeName, Instant>,
    shown: Vec<Verdict>,
    /// The number of removals that have failed in a row. Each doubles the time for which an agent has to be unneeded.
    failed_removals: u32,
}

impl ScalingHistory {
    /// Lets the time of all unneeded agents begin again, after a period in which the load was not known.
    pub(super) fn forget_unneeded_agents(&mut self) {
        self.unneeded_since.clear();
    }

    /// Takes note of the result of a removal. A move that fails holds the lease, and starts instances for nothing.
    pub(super) fn note_removal(&mut self, result: &Result<()>) {
        self.failed_removals = if result.is_ok() { 0 } else { MAX_DOUBLINGS.min(self.failed_removals + 1) };
    }

    fn note_unneeded_agents(&mut self, unneeded: &BTreeSet<NodeName>) {
        let now = Instant::now();
        self.unneeded_since.retain(|agent, _| unneeded.contains(agent));
        for agent in unneeded {
            self.unneeded_since.entry(*agent).or_insert(now);
        }
    }

    fn unneeded_for(&self) -> BTreeMap<NodeName, Duration> {
        let now = Instant::now();
        let factor = 2_u32.pow(self.failed_removals);
        self.unneeded_since.iter().map(|(agent, since)| (*agent, (now - *since) / factor)).collect()
    }
}

impl Healer<'_> {
    /// Decides with the last known state of the cloud, and so without an API call.
    pub(super) async fn decide_size(&self) -> Result<Decision> {
        match self.cloud.observed() {
            Some(observed) => self.decide_size_of(&self.operation, observed).await,
            None => Ok(Decision::default()),
        }
    }

    async fn decide_size_of(&self, operation: &Operation<'_>, observed: &Observed) -> Result<Decision> {
        let unneeded_for = self.scaling.unneeded_for();
        let deciding =
            operation.inventory(observed).scaling(&*self.nodes, &unneeded_for, operation.client.now());
        operation.cancellable(OBSERVE_TIMEOUT, async { Ok(deciding.await) }).await
    }

    /// Decides, takes note of the decision, and shows the verdicts that have changed.
    pub(super) async fn watch_size(&mut self) -> Result<Decision> {
        let decision = self.decide_size().await?;
        self.scaling.note_unneeded_agents(&decision.unneeded);
        let earlier = std::mem::replace(&mut self.scaling.shown, decision.verdicts.clone());
        for range in decision.verdicts.iter().filter(|verdict| !earlier.contains(verdict)) {
            ScalingEvent::Decided { range }.show(&self.operation)?;
        }
        let is_limited = |verdicts: &[Verdict]| verdicts.iter().any(Verdict::is_limited_by_record);
        if is_limited(&decision.verdicts) && !is_limited(&earlier) {
            // Somebody may have applied a larger range since the last reading of the cloud.
            self.cloud.expect_changes();
        }
        Ok(decision)
    }

    /// Takes the lease, decides again with the present state of the cloud, and makes the change.
    pub(super) async fn change_size(&mut self) -> Result<()> {
        self.cloud.expect_changes();
        let changing = self.operation.run(&permit::SCALE, async |operation| {
            let observed = operation.observe_for_repair().await?;
            let Decision { change: Some(change), declines, .. } =
                self.decide_size_of(operation, &observed).await?
            else {
                return Ok(Proposal::Done(()));
            };
            let losing_machines = match &change {
                // An interrupted growth can have left a machine that does not start.
                SizeChange::Add(agents) => agents.keys().copied().collect(),
                SizeChange::Remove(agents) => agents.iter().copied().collect(),
                SizeChange::Keep(_) => Vec::new(),
            };
            let unchanged = Planned::new(&operation.desired.existing(&observed), observed, Plan::default());
            Ok(Proposal::replacing(losing_machines, None, unchanged, async move |confirmed, unchanged| {
                match change {
                    SizeChange::Add(agents) => {
                        Box::pin(add_agents(confirmed, unchanged.observed, agents)).await
                    }
                    SizeChange::Remove(agents) => {
                        let observed = Box::pin(record_declines(confirmed, unchanged, &declines)).await?;
                        Box::pin(remove_agents(confirmed, observed, &agents)).await
                    }
                    SizeChange::Keep(agents) => Box::pin(keep_agents(confirmed, unchanged, &agents)).await,
                }
            }))
        });
        changing.await.map(drop)
    }
}

/// Records the declines before the agents that show them are removed. Returns the cluster after that.
async fn record_declines(
    confirmed: &Confirmed<'_>,
    Planned { desired, observed, .. }: Planned,
    declines: &[Decline],
) -> Result<Observed> {
    let plan = plan_declines(&desired, &observed, declines);
    if plan.is_empty() {
        return Ok(observed);
    }
    confirmed.apply(Planned::new(&desired, observed, plan)).await?;
    confirmed.operation.observe_for_repair().await
}

async fn remove_agents(
    confirmed: &Confirmed<'_>,
    observed: Observed,
    agents: &BTreeSet<NodeName>,
) -> Result<()> {
    let operation = confirmed.operation;
    ScalingEvent::Removing { agents }.show(operation)?;
    let desired =
        operation.desired.resized(&observed, Resize { removed: agents.clone(), ..Resize::default() });
    let mut planned = Planned::with_image(&desired, observed, None);
    if let Some(refusal) = operation.refusal(&mut planned).await? {
        return Err(miette::miette!("no agent was removed: {refusal}"));
    }
    confirmed.apply(planned).await?;
    ScalingEvent::Removed { agents }.show(operation)
}

async fn keep_agents(
    confirmed: &Confirmed<'_>,
    Planned { desired, observed, .. }: Planned,
    agents: &BTreeSet<NodeName>,
) -> Result<()> {
    let plan = plan_keeping_agents(&desired, &observed, agents);
    confirmed.apply(Planned::new(&desired, observed, plan)).await?;
    ScalingEvent::Kept { agents }.show(confirmed.operation)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn each_failed_removal_doubles_the_time_until_the_next_removal() {
        let agent = NodeName::agent(3);
        let mut history = ScalingHistory::default();
        history.note_unneeded_agents(&[agent].into());
        tokio::time::advance(Duration::from_secs(600)).await;
        let failed = || Err(miette::miette!("the move has failed"));
        let counted = [failed(), failed(), Ok(())].map(|result| {
            history.note_removal(&result);
            history.unneeded_for()[&agent].as_secs()
        });
        assert_eq!(counted, [300, 150, 600]);
    }
}
