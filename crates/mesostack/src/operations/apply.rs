//! Changes of a cluster, each with a journal.

use std::sync::Arc;

use futures::FutureExt;
use miette::Result;

use super::{Interrupted, Operation, check_machines_are_real};
use crate::{
    cluster::{self, Applied, Context, Failure, Limits, Observed, Plan},
    config::Access,
    events::{Event, Listener, Outcome},
    node::{Nodes, SimulatedNodes},
    timeline::Estimate,
};

impl Operation<'_> {
    /// Carries out a plan, and writes the journal of the run.
    ///
    /// # Errors
    /// The nodes cannot be reached at all, or the run did not finish.
    pub async fn apply(
        &self,
        observed: Observed,
        plan: &Plan,
        estimate: Option<Estimate>,
    ) -> Result<Applied> {
        if plan.has_steps_on_nodes() {
            check_machines_are_real(&observed)?;
        }
        let nodes = match self.any_nodes(&observed) {
            Err(no_key) if plan.needs_key() => return Err(no_key),
            nodes => nodes.ok(),
        };
        let limits = Limits::from(&self.desired.spec);
        let journal = self.command.start_journal(self);
        let context = Context {
            client: self.client.clone(),
            desired: self.desired.clone(),
            nodes,
            observed,
            listener: journal.listener(),
            stop: self.stop.clone(),
            deadline: self.time_budget.run_deadline(),
            limits: match self.lease {
                Some(lease) => limits.with_max_grace(lease.stop_timeout()),
                None => limits,
            },
        };
        if let Some(estimate) = estimate {
            context.listener.on_event(Event::Estimated { takes: estimate.takes, runs: estimate.runs });
        }
        let applied = cluster::apply(plan, &context).boxed_local().await;
        match &applied {
            Err(unfinished) if unfinished.deadline_passed => journal.finish_with(Outcome::DeadlinePassed),
            ended => journal.finish(ended, &self.stop),
        }
        if let Err(unfinished) = &applied {
            self.show("unfinished", unfinished, "")?;
            if unfinished.failures.iter().any(Failure::may_be_blocked)
                && let Some(hint) = allowed_networks_hint(&self.desired.spec.access)
            {
                self.command.note(&format!("some nodes do not answer. {hint}"));
            }
        }
        Ok(applied?)
    }

    /// Does work on the nodes that is no plan, and writes its journal. The work does not start after an interruption.
    pub(super) async fn with_journal<T>(
        &self,
        work: impl AsyncFnOnce(Arc<dyn Listener>) -> Result<T>,
    ) -> Result<T> {
        if self.stop.is_cancelled() {
            return Err(Interrupted::default().into());
        }
        let journal = self.command.start_journal(self);
        let ended = work(journal.listener()).boxed_local().await;
        journal.finish(&ended, &self.stop);
        ended
    }

    /// Returns the connections to the nodes, real or simulated.
    pub(super) fn any_nodes(&self, observed: &Observed) -> Result<Arc<dyn Nodes>> {
        if observed.is_simulated {
            return Ok(Arc::new(SimulatedNodes));
        }
        Ok(self.nodes()?)
    }
}

/// Names the networks that can reach a cluster or a build machine, unless all can.
pub fn allowed_networks_hint(access: &Access) -> Option<String> {
    let names = access.only_networks()?;
    Some(format!("`access.allow` lets in only {names}: is your address in it?"))
}
