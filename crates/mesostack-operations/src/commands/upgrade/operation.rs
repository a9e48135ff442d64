//! An upgrade as a change of the driver, which gives its rounds the lease, the confirmation and the journals.

use futures::FutureExt;
use mesostack_cluster::Plan;
use miette::Result;

use super::{
    Options, Upgrade, UpgradeOverview, Upgraded,
    rounds::{Round, Rounds},
};
use crate::{
    change::{Planned, Proposal, permit},
    operation::Operation,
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
        let unconfirmed = Rounds::unconfirmed(operation, request);
        let mut labels = None;
        let Round { observed, plan, upgrade } =
            unconfirmed.observe_and_inspect(&mut labels).boxed_local().await?;
        let overview = UpgradeOverview { upgrade: &upgrade, plan: &plan };
        // Without nodes to replace, the rounds only finish what an interrupted upgrade has left.
        let question = if overview.is_empty() {
            None
        } else {
            operation.show("upgrade", &overview, &overview.text(&request.options))?;
            Some(QUESTION)
        };
        let planned = Planned::new(&operation.desired, observed, plan);
        Ok(Proposal::replacing(upgrade.nodes(), question, planned, async move |confirmed, planned| {
            let (plan, observed) = planned.into_parts();
            let first = Round { observed, plan, upgrade };
            Rounds::confirmed(confirmed, request).carry_out(first, labels).await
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
    let unconfirmed = Rounds::unconfirmed(operation, request);
    let Round { observed, plan, upgrade } = unconfirmed.observe_and_inspect(&mut None).boxed_local().await?;
    let mut planned = Planned::new(&operation.desired, observed, plan);
    let harms = operation.check_permit(&permit::NEW_MACHINES, &planned).await?;
    if let Some(warning) = harms.warning() {
        planned.add_warning(&warning);
    }
    let overview = UpgradeOverview { upgrade: &upgrade, plan: planned.plan() };
    let text = overview.text(&request.options);
    let (plan, _) = planned.into_parts();
    Ok(UpgradePreview { plan, upgrade, text })
}
