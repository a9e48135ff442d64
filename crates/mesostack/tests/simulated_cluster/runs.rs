//! Short forms of the calls that plan, inspect and apply.

use mesostack_cluster::{
    Applied, ClusterChange, Desired, Observed, Plan, PlanOptions, Unfinished, Volumes,
    apply::{Context, apply_confirmed},
    inspection::Draft,
};
use mesostack_config::NodeName;
use mesostack_node::nodes::Nodes;
use mesostack_operations::{
    change::Planned,
    commands::{
        apply::{ApplyOutcome, change_cluster, plan_change},
        restore::{DiskChoice, RestoredDisk, UnknownVolumes, restore_data_disk},
    },
    operation::Operation,
};
use miette::Result;

/// Carries out a plan without the driver.
pub(crate) async fn apply(plan: &Plan, context: &Context) -> Result<Applied, Unfinished> {
    apply_confirmed(plan, context, plan.volume_loss()).await
}

/// Adds the answers of the nodes to a plan.
pub(crate) async fn inspect(plan: &mut Plan, desired: &Desired, observed: &Observed, nodes: &dyn Nodes) {
    Draft::new(desired, &mut observed.clone(), plan)
        .inspect_effects(Some(nodes), &[], Volumes::MustStay)
        .await;
}

/// Returns the change of `destroy`, of `replace` if the operation names nodes to replace, or else of `apply`.
pub(crate) fn change_of(operation: &Operation<'_>, destroys: bool) -> ClusterChange {
    if destroys {
        ClusterChange::Destroy
    } else if operation.desired.changes().replace.is_empty() {
        ClusterChange::Apply
    } else {
        ClusterChange::Replace
    }
}

/// Returns the plan of `apply` or `replace` without options.
pub(crate) async fn preview(operation: &Operation<'_>) -> Result<Planned> {
    plan_change(operation, change_of(operation, false), PlanOptions::default()).await
}

/// Runs `apply` or `replace` without options.
pub(crate) async fn apply_or_replace(operation: &Operation<'_>) -> Result<Option<ApplyOutcome>> {
    change_cluster(operation, change_of(operation, false), PlanOptions::default()).await
}

/// Runs `restore --disk`, which takes a snapshot of a kept disk first.
pub(crate) async fn restore_disk(
    operation: &Operation<'_>,
    node: NodeName,
    choice: &DiskChoice,
) -> Result<Option<RestoredDisk>> {
    restore_data_disk(operation, node, choice, UnknownVolumes::Save).await
}
