//! Gives one agent its data disk back. The agent gets a new machine, since a machine's user-data names its disk.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::Id;
use mesostack_cluster::{
    DiskSource, PersistentVolume, RequestedChanges, Restore, VolumeSearch, plan_disk_restores,
};
use mesostack_config::{NodeName, Role};
use mesostack_messages::UserError;
use mesostack_node::host_name_of;
use miette::Result;
use serde::Serialize;

use super::{DiskChoice, disk_choice::state_text, show_with_plan, volumes};
use crate::{
    OBSERVE_TIMEOUT, Operation, Planned,
    change::{Proposal, permit, running_image, use_image},
    check_obstacles,
};

/// The restore of a disk, as it is shown before its question and at its end.
#[derive(Clone, Debug, Serialize)]
pub struct RestoredDisk {
    /// Host name of the agent.
    pub agent: String,
    pub source: DiskSource,
    /// The disk that the agent had, and that is kept.
    pub kept_disk: Option<Id>,
    /// Marathon's volumes that the source has.
    pub returned: Vec<PersistentVolume>,
    /// Marathon's volumes that are newer than the source.
    pub missing: Vec<PersistentVolume>,
}

/// Restores an agent's disk, and waits for the applications that have volumes there. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same restore continues it.
pub async fn restore_disk(
    operation: &Operation<'_>,
    node: NodeName,
    choice: &DiskChoice,
) -> Result<Option<RestoredDisk>> {
    let restoring = operation.run(&permit::RESTORE_DISK, async |operation| {
        let (planned, restored) = Box::pin(propose(operation, node, choice)).await?;
        Ok(Proposal::ask("Restore this disk?", planned, async move |confirmed, planned| {
            let observed = planned.observed.clone();
            confirmed.apply(planned).await?;
            let ids = |all: &[PersistentVolume]| {
                all.iter().filter_map(|one| one.application.clone()).collect::<BTreeSet<_>>()
            };
            volumes::await_applications(
                confirmed,
                &observed,
                &(&ids(&restored.returned) - &ids(&restored.missing)),
                Some(&restored.agent),
            )
            .await?;
            Ok(restored)
        }))
    });
    restoring.await
}

/// Plans, checks and shows the restore. Changes nothing.
async fn propose(
    operation: &Operation<'_>,
    node: NodeName,
    choice: &DiskChoice,
) -> Result<(Planned, RestoredDisk)> {
    let agent = host_name_of(&operation.desired.spec, node);
    let mut observed = operation.observe_for_repair().await?;
    permit::RESTORE_DISK.check_state(&observed, &operation.source)?;
    operation.read(observed.read_snapshot_limits(&operation.client)).await?;
    operation.read(observed.read_limits(&operation.client)).await?;
    let changes =
        RequestedChanges { only: Some([node].into()), replace: [node].into(), ..RequestedChanges::default() };
    let mut desired = operation.desired.existing(&observed).with_changes(changes);
    desired.moves.omit_surge_advice();
    let present = observed.data_disks.by_agent.get(&agent).map(|disk| disk.reference.clone());
    if desired.machine(&agent).is_none_or(|wanted| desired.data_disk_gib(&wanted.node).is_none()) {
        let help =
            "`mesostack output` lists the agents, and `mesostack restore FILE` creates a lost cluster again";
        return Err(UserError::new(
            format!("the cluster has no {node} to which mesostack.toml gives a data disk"),
            help,
        )
        .into());
    }
    let source = choice.for_agent(&observed, &agent)?;
    let nodes = operation.any_nodes(&observed)?;
    let asking = async {
        let known = VolumeSearch::new(&desired, &observed, Some(&*nodes)).of_marathon().await;
        Ok((known, volumes::awaited_agent_id(&*nodes, operation.inventory(&observed), &agent).await))
    };
    let (known, agent_id) = operation.cancellable(OBSERVE_TIMEOUT, asking).await?;
    let Some(known) = known.or(observed.is_simulated.then(Vec::new)) else {
        let message =
            "Marathon does not answer, so it is not known which applications would return to an earlier time";
        return Err(
            UserError::new(message, "nothing was changed. `mesostack heal` repairs the masters").into()
        );
    };
    let (returned, missing) =
        known.into_iter().filter(|volume| volume.agent == agent).partition(|volume| match &source {
            DiskSource::Snapshot(snapshot) => volume.created() <= Some(snapshot.created),
            other => *other != DiskSource::Empty,
        });
    let kept_disk =
        present.filter(|disk| !choice.empty && source != DiskSource::Disk(disk.clone())).map(|disk| disk.id);
    // Volumes on a root disk are not given up with a lost disk.
    let gives_up_volumes =
        choice.empty && observed.node(desired.cluster(), &agent).is_some_and(|node| node.data_disk.is_some());
    let state = state_text(&observed, &source);
    let image = running_image(&desired, &observed, Role::Agent, Some(&node.to_string()));
    use_image(&mut observed, image);
    let disks = BTreeMap::from([(agent.clone(), source.clone())]);
    *desired.restore_mut() = Restore { cluster: None, disks, agent_id };
    let plan = plan_disk_restores(&desired, &mut observed);
    let plan = if observed.is_simulated { plan.infrastructure_only() } else { plan };
    let mut planned = Planned::new(&desired, observed, plan);
    operation.inspect(&mut planned, gives_up_volumes).await?;
    planned.plan.remove_surge_advice();
    check_obstacles(&planned.plan.obstacles, &operation.source)?;
    if planned.plan.steps.iter().all(|step| !step.action.creates_machine()) {
        return Err(UserError::new(
            format!("{node} cannot get a new machine for its disk"),
            "nothing was changed. `mesostack plan` says why",
        )
        .into());
    }
    let restored = RestoredDisk { agent, source, kept_disk, returned, missing };
    show_with_plan(operation, "restore_disk", &planned, (&restored, &restored.text(&state)))?;
    Ok((planned, restored))
}

impl RestoredDisk {
    fn text(&self, state: &str) -> String {
        let returned = self.returned.iter().map(|volume| format!("\n  the {volume} {state}"));
        let missing = self.missing.iter().map(|volume| {
            format!("\n  ! the {volume} is not on that disk. `mesostack status` will say how its task gets an empty volume")
        });
        [format!("the data disk of {} {state}", self.agent)]
            .into_iter()
            .chain(returned)
            .chain(missing)
            .collect()
    }
}
