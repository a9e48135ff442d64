//! An upgrade as a change of the driver, which gives its rounds the lease, the confirmation and the journals.

use std::{sync::Arc, time::Duration};

use futures::FutureExt;
use mesostack_cluster::{Desired, Draft, Observed, Plan, Volumes};
use mesostack_config::NodeName;
use mesostack_node::{Nodes, host_name_of};
use miette::{Report, Result, miette};
use tokio::time::Instant;

use super::{
    Command, Options, Rounds, Upgrade, UpgradeOverview, Upgraded,
    rounds::{Inspected, Labels, Round},
};
use crate::{
    OBSERVE_TIMEOUT, Operation, Planned, cancellable,
    change::{Confirmed, Proposal, permit},
    check_machines_are_real, check_obstacles,
};

const QUESTION: &str = "Upgrade the cluster?";

/// The request for an upgrade. The operation's changes name the image, unless that is the one that new machines get.
#[derive(Clone, Copy, Debug)]
pub struct UpgradeRequest {
    pub options: Options,
    /// True if the persistent volumes that the overview names may be destroyed.
    pub destroy_volumes: bool,
}

/// Replaces all nodes from another image. Returns `None` if the user does not want that.
///
/// # Errors
/// The upgrade was refused, a node could not be replaced, or the cluster did not stay healthy. Another upgrade continues.
pub async fn upgrade(operation: &Operation<'_>, request: UpgradeRequest) -> Result<Option<Upgraded>> {
    let upgrading = operation.run(&permit::NEW_MACHINES, async |operation| {
        operation.expect_leftover_groups();
        let unconfirmed = Upgrading { operation, confirmed: None, request };
        let mut labels = None;
        let Inspected { first: Round { observed, plan, subjects, upgrade }, main_remarks } =
            unconfirmed.observe_and_inspect(&mut labels).await?;
        let overview = UpgradeOverview { upgrade: &upgrade, plan: &plan };
        // Without nodes to replace, the rounds only finish what an interrupted upgrade has left.
        let question = if overview.is_empty() {
            None
        } else {
            operation.show(
                "upgrade",
                &overview,
                &overview.describe(&request.options, &subjects, &main_remarks),
            )?;
            Some(QUESTION)
        };
        let planned = Planned { subjects, ..Planned::new(&operation.desired, observed, plan) };
        Ok(Proposal::replacing(upgrade.nodes(), question, planned, async move |confirmed, planned| {
            let upgrading = Upgrading { operation: confirmed.operation, confirmed: Some(confirmed), request };
            let first =
                Round { observed: planned.observed, plan: planned.plan, subjects: planned.subjects, upgrade };
            upgrading.rounds().carry_out(OBSERVE_TIMEOUT, first, labels).await
        }))
    });
    upgrading.await
}

/// An upgrade that is only shown.
#[derive(Debug)]
pub struct UpgradePreview {
    /// The steps that come first.
    pub plan: Plan,
    pub upgrade: Upgrade,
    /// The description for people.
    pub text: String,
}

/// Returns the steps that come first, and the nodes to replace. Changes nothing, and needs no lease.
///
/// # Errors
/// The state could not be read, or the upgrade would be refused.
pub async fn plan_upgrade(operation: &Operation<'_>, request: UpgradeRequest) -> Result<UpgradePreview> {
    let unconfirmed = Upgrading { operation, confirmed: None, request };
    let Inspected { first: Round { observed, plan, subjects, upgrade }, main_remarks } =
        unconfirmed.observe_and_inspect(&mut None).await?;
    let mut planned = Planned { subjects, ..Planned::new(&operation.desired, observed, plan) };
    let harms = operation.check_permit(&permit::NEW_MACHINES, &planned).await?;
    if let Some(warning) = harms.warning() {
        planned.add_warning(&warning);
    }
    let overview = UpgradeOverview { upgrade: &upgrade, plan: &planned.plan };
    let text = overview.describe(&request.options, &planned.subjects, &main_remarks);
    Ok(UpgradePreview { plan: planned.plan, upgrade, text })
}

/// The driver, as the [`Command`] that [`Rounds`] need.
struct Upgrading<'a> {
    operation: &'a Operation<'a>,
    confirmed: Option<&'a Confirmed<'a>>,
    request: UpgradeRequest,
}

impl Upgrading<'_> {
    fn rounds(&self) -> Rounds<'_, Self> {
        let Operation { client, desired, .. } = self.operation;
        Rounds { command: self, client, desired, options: self.request.options }
    }

    async fn observe_and_inspect(&self, labels: &mut Labels) -> Result<Inspected> {
        let desired = &self.operation.desired;
        let volumes = Volumes::of_option(self.request.destroy_volumes);
        let ask_nodes = async |mut draft: Draft<'_>, replaced: &[NodeName]| {
            let later = replaced.iter().map(|name| host_name_of(&desired.spec, *name)).collect::<Vec<_>>();
            let nodes = self.operation.any_nodes(draft.observed).ok();
            Ok(draft.inspect_effects(nodes.as_deref(), &later, volumes).await)
        };
        self.rounds()
            .observe_and_inspect(self.deadline(OBSERVE_TIMEOUT), labels, ask_nodes)
            .boxed_local()
            .await
    }
}

impl Command for Upgrading<'_> {
    type Error = Report;

    fn deadline(&self, usual: Duration) -> Instant {
        self.operation.time_budget.step_deadline(usual)
    }

    fn read<T>(
        &self,
        deadline: Instant,
        work: impl Future<Output = Result<T>>,
    ) -> impl Future<Output = Result<T>> {
        cancellable(&self.operation.stop, deadline, Box::pin(work))
    }

    async fn pause(&self, duration: Duration) -> Result<()> {
        self.operation.pause(duration).await
    }

    fn nodes(&self) -> Result<Arc<dyn Nodes>> {
        Ok(self.operation.nodes()?)
    }

    async fn confirm(&self, _: &UpgradeOverview<'_>) -> Result<bool> {
        self.operation.confirm(QUESTION).await
    }

    fn note(&self, text: &str) {
        self.operation.command.note(text);
    }

    fn check(&self, observed: &Observed, plan: &Plan) -> Result<()> {
        // Without a lease, the upgrade is only shown.
        if self.operation.lease.is_some() {
            check_machines_are_real(observed)?;
        }
        check_obstacles(&plan.obstacles, &self.operation.source)
    }

    async fn apply(&self, desired: &Desired, observed: Observed, plan: &Plan) -> Result<()> {
        let confirmed = self.confirmed.ok_or_else(|| miette!("the upgrade was not confirmed"))?;
        Box::pin(confirmed.apply(Planned::new(desired, observed, plan.clone()))).await.map(drop)
    }
}
