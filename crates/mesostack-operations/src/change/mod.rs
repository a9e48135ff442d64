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
mod own_access;
pub(super) mod permit;
mod planned;
mod requester;
mod step_risks;

use futures::FutureExt;
use mesostack_cluster::{
    Plan,
    lease::{self, Lease, ReleaseOutcome},
};
use mesostack_config::NodeName;
use miette::Result;

use self::{consent::Consent, harm::Harms, permit::Permit};
use crate::{CONFIRMATION_TIMEOUT, operation::Operation};

pub use self::{
    check::{Refusal, check_obstacles},
    confirmed::{allowed_networks_hint, connection_hint},
    planned::Planned,
};
pub(super) use self::{
    confirmed::Confirmed,
    extra_agents::with_extra_agents,
    planned::{limited_to, read_with_recorded_agents, running_image, use_image},
};

/// The result of a command's first half, which changes nothing.
pub(super) enum Proposal<T, F> {
    /// The command has nothing to change, and ends with this result.
    Done(T),
    /// The command has a change.
    Change {
        /// `None` if the user has agreed earlier.
        question: Option<String>,
        first_plan: Box<Planned>,
        /// The nodes whose machines any plan of the command may replace.
        replaced_nodes: Vec<NodeName>,
        /// The command's second half.
        carry_out: F,
    },
}

impl<T, F: AsyncFnOnce(&Confirmed<'_>, Planned) -> Result<T>> Proposal<T, F> {
    /// Proposes a change that removes only what its first plan removes. `carry_out` gets that plan after the user's yes.
    pub(super) fn ask(question: impl Into<String>, planned: Planned, carry_out: F) -> Self {
        Self::Change {
            question: Some(question.into()),
            first_plan: Box::new(planned),
            replaced_nodes: Vec::new(),
            carry_out,
        }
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
        Self::Change {
            question: question.map(str::to_owned),
            first_plan: Box::new(planned),
            replaced_nodes: nodes,
            carry_out,
        }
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
        let work = async |operation: &Operation<'_>| match propose(operation).boxed_local().await? {
            Proposal::Done(result) => Ok(Some(result)),
            Proposal::Change { question, first_plan, replaced_nodes, carry_out } => {
                operation.check_can_run(&first_plan)?;
                let harms = operation.check_permit(permit, &first_plan).boxed_local().await?;
                first_plan.plan.volume_loss().check()?;
                let Some(consent) = operation.ask_for_consent(question, &first_plan.plan, &harms).await?
                else {
                    return Ok(None);
                };
                let consent = consent.and_machines_of(operation.desired.cluster(), replaced_nodes);
                let confirmed = Confirmed { operation, permit, harms: harms.kinds().collect(), consent };
                carry_out(&confirmed, *first_plan).boxed_local().await.map(Some)
            }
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

    /// Warns of the harms, and asks the question. Returns `None` if the user says no, and in a dry run.
    async fn ask_for_consent(
        &self,
        question: Option<String>,
        plan: &Plan,
        harms: &Harms,
    ) -> Result<Option<Consent>> {
        let Some(mut question) = question else {
            // Nobody reads this plan, so nobody confirms its harms or its removals.
            harms.check(&[])?;
            return Ok(if self.command.is_dry_run() { None } else { Some(Consent::default()) });
        };
        if let Some(warning) = harms.warning() {
            if self.command.is_dry_run() {
                self.command.note(&warning.to_string());
            } else {
                question = format!("{warning}\n{question}");
            }
        }
        if self.confirm(&question).await? { Ok(Some(Consent::to(plan))) } else { Ok(None) }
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
pub(crate) async fn release_lease<T>(lease: Lease, ended: Result<T>, note: impl FnOnce(&str)) -> Result<T> {
    let ended = ended.map_err(|error| match lease.check() {
        Ok(()) => error,
        Err(lost_lease) => lost_lease.into(),
    });
    if let ReleaseOutcome::LeftToExpire(until) = lease.release().await {
        note(&format!("the lease could not be released; it expires at {}", lease::format_time(until)));
    }
    ended
}
