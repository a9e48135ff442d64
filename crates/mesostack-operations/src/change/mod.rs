//! The driver: the one sequence in which all commands change a cluster.
//!
//! ```text
//! take the lease ─▶ observe, plan, inspect, show ─▶ check ─▶ ask ─▶ apply, with a journal ─▶ release the lease
//!                   └─ the command's proposal ──┘                   └─ its `carry_out` ─┘
//! ```
//!
//! A command gives [`Operation::run`] its [`Permit`], and a function that makes its [`Proposal`]. Only a [`Confirmed`] applies plans,
//! and only the driver makes one. A command may plan again as often as it needs: the driver checks each plan against the permit,
//! and refuses each removal that the user has not confirmed.

mod check;
mod confirmed;
mod consent;
mod extra_agents;
mod harm;
pub(super) mod permit;
mod planned;

use futures::FutureExt;
use mesostack_cluster::{
    lease,
    lease::{Lease, ReleaseOutcome},
};
use mesostack_config::NodeName;
use miette::Result;

pub use self::{
    check::{Refusal, check_obstacles},
    confirmed::allowed_networks_hint,
    planned::Planned,
};
pub(super) use self::{
    confirmed::Confirmed,
    extra_agents::with_extra_agents,
    planned::{running_image, use_image},
};
use self::{consent::Consent, permit::Permit};
use super::{CONFIRMATION_TIMEOUT, Operation};

/// The result of a command's first half, which changes nothing.
pub(super) enum Proposal<T, F> {
    /// The command has nothing to change, and ends with this result.
    Done(T),
    /// The command has a change: its question, its first plan, the nodes that it replaces, and its second half.
    Change(Option<String>, Box<Planned>, Vec<NodeName>, F),
}

impl<T, F: AsyncFnOnce(&Confirmed<'_>, Planned) -> Result<T>> Proposal<T, F> {
    /// Proposes a change that removes only what its first plan removes. `carry_out` gets that plan after the user's yes.
    pub(super) fn ask(question: impl Into<String>, planned: Planned, carry_out: F) -> Self {
        Self::Change(Some(question.into()), Box::new(planned), Vec::new(), carry_out)
    }

    /// Proposes a change that may also replace the machines of these nodes, in any of its plans.
    ///
    /// The question is `None` if the user has agreed earlier. The user has not seen the plan then, so its other removals are refused.
    pub(super) fn replacing(
        nodes: Vec<NodeName>,
        question: Option<&str>,
        planned: Planned,
        carry_out: F,
    ) -> Self {
        Self::Change(question.map(str::to_owned), Box::new(planned), nodes, carry_out)
    }
}

impl Operation<'_> {
    /// Runs a command that changes the cluster. Returns `None` if the user does not want the change.
    ///
    /// A dry run takes no lease, and returns `None` in place of the question.
    pub(super) async fn run<T, F: AsyncFnOnce(&Confirmed<'_>, Planned) -> Result<T>>(
        &self,
        permit: &'static Permit,
        propose: impl AsyncFnOnce(&Operation<'_>) -> Result<Proposal<T, F>>,
    ) -> Result<Option<T>> {
        let work = async |operation: &Operation<'_>| {
            let (question, planned, nodes, carry_out) = match propose(operation).boxed_local().await? {
                Proposal::Done(result) => return Ok(Some(result)),
                Proposal::Change(question, planned, nodes, carry_out) => {
                    (question, planned, nodes, carry_out)
                }
            };
            operation.check_can_run(&planned)?;
            let harms = operation.check_permit(permit, &planned).boxed_local().await?;
            planned.plan.volume_loss.check()?;
            let question = match (question, harms.warning()) {
                (Some(question), Some(warning)) if !operation.command.is_dry_run() => {
                    Some(format!("{warning}\n{question}"))
                }
                (Some(question), Some(warning)) => {
                    operation.command.note(&warning);
                    Some(question)
                }
                (question, _) => {
                    harms.check(&[])?;
                    question
                }
            };
            let consent = match question {
                Some(question) if operation.confirm(&question).await? => Consent::to(&planned.plan),
                None if !operation.command.is_dry_run() => Consent::default(),
                _ => return Ok(None),
            };
            let consent = consent.and_machines_of(operation.desired.cluster(), nodes);
            let confirmed = Confirmed { operation, permit, harms: harms.kinds().collect(), consent };
            carry_out(&confirmed, *planned).boxed_local().await.map(Some)
        };
        if self.command.is_dry_run() {
            return work(self).boxed_local().await;
        }
        let lease = self.command.acquire_lease(self).await?;
        let client = lease.client();
        let stop = lease.stop().clone();
        let leased = Operation { client, stop, lease: Some(&lease), ..self.clone() };
        let ended = lease.run_with_renewal(work(&leased).boxed_local()).await;
        release_lease(lease, ended, |text| self.command.note(text)).await
    }

    /// Asks whether to begin, and returns true for yes. A dry run does not ask, and does not begin.
    ///
    /// # Errors
    /// The user cannot be asked, or does not answer in time.
    pub async fn confirm(&self, question: &str) -> Result<bool> {
        if self.command.is_dry_run() {
            return Ok(false);
        }
        let is_confirmed = self.cancellable(CONFIRMATION_TIMEOUT, self.command.confirm(question)).await?;
        if !is_confirmed {
            self.command.note("nothing was changed");
        }
        Ok(is_confirmed)
    }
}

/// Releases a lease after the work that needed it, and returns the result of that work.
///
/// # Errors
/// The error of the work. If the lease was lost, that loss takes its place.
pub async fn release_lease<T>(lease: Lease, ended: Result<T>, note: impl FnOnce(&str)) -> Result<T> {
    let ended = ended.map_err(|error| lease.check().err().map_or(error, Into::into));
    if let ReleaseOutcome::LeftToExpire(until) = lease.release().await {
        note(&format!("the lease could not be released; it expires at {}", lease::format_time(until)));
    }
    ended
}
