//! The changes that follow the user's confirmation, each with a journal.

use std::sync::Arc;

use futures::FutureExt;
use mesostack_cluster::{self as cluster, Applied, Failure, Limits, Unfinished, apply::Context};
use mesostack_config::{Access, SLOW_MACHINE_HELP};
use mesostack_messages::events::{Event, Listener, Outcome};
use miette::Result;

use super::{Consent, Planned, harm::Harm, permit::Permit};
use crate::{Interrupted, operation::Operation};

/// The advice for nodes in a shared network that do not answer.
const EARLIER_LIST_HINT: &str = "in a shared network, a machine admits only the list with which it was created or last set up. Apply \
    a list with both the old and the new networks. If the cluster has never run, `mesostack destroy` and `mesostack apply` work too";

/// An operation that the user has confirmed. Nothing else applies plans.
pub(crate) struct Confirmed<'a> {
    pub(crate) operation: &'a Operation<'a>,
    pub(super) permit: &'static Permit,
    /// The harms that the user has read and confirmed.
    pub(super) harms: Vec<Harm>,
    pub(super) consent: Consent,
}

impl Confirmed<'_> {
    /// Checks a plan against the permit, and against what the user has confirmed.
    fn check(&self, planned: &Planned) -> Result<()> {
        self.operation.check_can_run(planned)?;
        let harms = self.permit.check(self.operation, planned)?;
        self.consent.check(planned)?;
        // The consent has named each node that may be removed.
        let unconfirmed = harms.without(&self.harms).without(&[Harm::FewerNodes]);
        Ok(unconfirmed.check(&[])?)
    }

    /// Carries out a plan, and writes the journal of the run. Refuses a plan that removes more than the user has confirmed.
    pub(crate) async fn apply(&self, planned: Planned) -> Result<Applied> {
        self.try_apply(planned).boxed_local().await?.map_err(Into::into)
    }

    /// Works like [`Self::apply`], but returns a run that did not finish as the inner error.
    pub(crate) async fn try_apply(&self, planned: Planned) -> Result<Result<Applied, Unfinished>> {
        let operation = self.operation;
        self.check(&planned)?;
        operation.check_own_access(&planned).await?;
        let Planned { desired, observed, plan, estimate, .. } = planned;
        let nodes = match operation.any_nodes(&observed) {
            Err(no_key) if plan.needs_key() => return Err(no_key),
            nodes => nodes.ok(),
        };
        let limits = Limits::from(desired.spec());
        let journal = operation.command.start_journal(operation);
        let context = Context {
            client: operation.client.clone(),
            desired,
            nodes,
            observed,
            listener: journal.listener(),
            stop: operation.stop.clone(),
            deadline: operation.time_budget.run_deadline(),
            limits: match operation.lease {
                Some(lease) => limits.with_max_grace(lease.stop_timeout()),
                None => limits,
            },
        };
        if let Some(estimate) = estimate {
            context.listener.on_event(Event::Estimated { takes: estimate.takes, runs: estimate.runs });
        }
        let applied =
            cluster::apply::apply_confirmed(&plan, &context, &self.consent.volume_loss).boxed_local().await;
        match &applied {
            Err(unfinished) if unfinished.deadline_passed => journal.finish_with(Outcome::DeadlinePassed),
            ended => journal.finish(ended, &operation.stop),
        }
        if let Err(unfinished) = &applied {
            operation.show("unfinished", unfinished, "")?;
            if unfinished.failures.iter().any(Failure::may_be_blocked)
                && let Some(hint) = allowed_networks_hint(&context.desired.spec().access)
            {
                operation.command.note(&format!("some nodes do not answer. {hint}"));
                if context.desired.with_existing_agents(&context.observed).spec().shared_network.is_some() {
                    operation.command.note(EARLIER_LIST_HINT);
                }
            }
        }
        Ok(applied)
    }

    /// Does work on the nodes that is no plan, and writes its journal. The work does not start after an interruption.
    pub(crate) async fn with_journal<T>(
        &self,
        work: impl AsyncFnOnce(Arc<dyn Listener>) -> Result<T>,
    ) -> Result<T> {
        let operation = self.operation;
        if operation.stop.is_cancelled() {
            return Err(Interrupted::default().into());
        }
        let journal = operation.command.start_journal(operation);
        let ended = work(journal.listener()).boxed_local().await;
        journal.finish(&ended, &operation.stop);
        ended
    }
}

/// Names the networks that can reach a cluster or a build machine, unless all can.
pub fn allowed_networks_hint(access: &Access) -> Option<String> {
    let names = access.only_networks()?;
    Some(format!("`access.allow` lets in only {names}: is your address in it?"))
}

/// Names the likely cause of a failed connection to a node, if the error suggests a cause.
pub fn connection_hint(access: &Access, error: &mesostack_node::Error) -> Option<String> {
    if error.is_slow() {
        return Some(SLOW_MACHINE_HELP.to_owned());
    }
    allowed_networks_hint(access).filter(|_| error.may_be_blocked())
}
