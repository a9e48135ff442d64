//! Gives one agent its data disk back. The agent gets a new machine, since a machine's user-data names its disk.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::Id;
use mesostack_cluster::{
    Desired, DiskSource, Observed, PersistentVolume, Request, Restore, Volumes, volumes::VolumeSearch,
};
use mesostack_config::{NodeName, Role};
use mesostack_messages::UserError;
use mesostack_node::host_name_of;
use miette::Result;
use serde::Serialize;

use super::{
    DiskChoice,
    disk_choice::state_text,
    show_with_plan,
    unknown_volumes::{self, OtherCopy, UnknownVolumes},
    volumes,
};
use crate::{
    OBSERVE_TIMEOUT,
    change::{Planned, Proposal, limited_to, permit, running_image},
    check_obstacles,
    operation::Operation,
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
    /// Marathon's volumes that the source lacks.
    pub missing: Vec<PersistentVolume>,
    /// The source's volumes that Marathon no longer knows, and so destroys. The list is empty before the restore.
    pub unknown: Vec<PersistentVolume>,
    /// The snapshot that has the unknown volumes, or that can have such volumes.
    pub snapshot_of_unknown: Option<Id>,
    /// True if `unknown` is sure to have all such volumes.
    pub is_unknown_complete: bool,
}

/// Restores an agent's disk, and waits for the applications that have volumes there. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same restore continues it.
pub async fn restore_data_disk(
    operation: &Operation<'_>,
    node: NodeName,
    choice: &DiskChoice,
    unknown: UnknownVolumes,
) -> Result<Option<RestoredDisk>> {
    let restoring = operation.run(&permit::RESTORE_DISK, async |operation| {
        let Proposed { planned, mut restored, other_copy } =
            Box::pin(propose(operation, node, choice, unknown)).await?;
        Ok(Proposal::ask("Restore this disk?", planned, async move |confirmed, planned| {
            let observed = planned.observed.clone();
            confirmed.apply(planned).await?;
            Box::pin(unknown_volumes::find(confirmed, &observed, &other_copy, &mut restored)).await?;
            let ids = restored.returning_applications();
            let waited = volumes::await_applications(confirmed, &observed, &ids, Some(&restored.agent)).await;
            if waited.is_err() {
                for line in restored.advice() {
                    confirmed.operation.command.note(&line);
                }
            }
            waited.map(|()| restored)
        }))
    });
    restoring.await
}

/// Plans the restore of an agent's lost disk from its newest snapshot, or as an empty disk if there is none. Asks no node.
/// Returns `None` if the file gives the agent no data disk.
pub(crate) fn plan_for_lost_disk(desired: &Desired, observed: &Observed, node: NodeName) -> Option<Planned> {
    let agent = host_name_of(desired.spec(), node);
    let desired = limited_to(desired, observed, [node].into(), Some(node));
    if !wants_data_disk(&desired, &agent) {
        return None;
    }
    let source =
        observed.snapshot_to_restore(&agent).cloned().map_or(DiskSource::Empty, DiskSource::Snapshot);
    let restore = Restore { disks: [(agent, source)].into(), ..Restore::default() };
    let request = Request::RestoreDisk { restore, saves_kept_disk: false };
    Some(plan_with_running_image(&desired.with_request(request), observed.clone(), node))
}

/// Plans a restore in which the agent's new machine gets the image that the agent runs.
fn plan_with_running_image(desired: &Desired, observed: Observed, node: NodeName) -> Planned {
    let image = running_image(desired, &observed, Role::Agent, Some(&node.to_string()));
    Planned::with_image(desired, observed, image)
}

/// Returns true if the cluster has an agent with this host name, and the file gives that agent a data disk.
fn wants_data_disk(desired: &Desired, host_name: &str) -> bool {
    desired.machine(host_name).is_some_and(|wanted| desired.data_disk_gib(&wanted.node).is_some())
}

/// A restore that was planned and shown.
struct Proposed {
    planned: Planned,
    restored: RestoredDisk,
    other_copy: OtherCopy,
}

/// Plans, checks and shows the restore. Changes nothing.
async fn propose(
    operation: &Operation<'_>,
    node: NodeName,
    choice: &DiskChoice,
    unknown: UnknownVolumes,
) -> Result<Proposed> {
    let agent = host_name_of(operation.desired.spec(), node);
    let mut observed = operation.observe_for_repair().await?;
    permit::RESTORE_DISK.check_state(&observed, &operation.source)?;
    operation.read(observed.read_snapshot_limits(&operation.client)).await?;
    operation.read(observed.read_limits(&operation.client)).await?;
    let desired = limited_to(&operation.desired, &observed, [node].into(), Some(node));

    if !wants_data_disk(&desired, &agent) {
        let help =
            "`mesostack output` lists the agents, and `mesostack restore FILE` creates a lost cluster again";
        return Err(UserError::new(
            format!("the cluster has no {node} to which mesostack.toml gives a data disk"),
            help,
        )
        .into());
    }
    let source = choice.for_agent(&observed, &agent)?;
    let OnAgent { volumes, agent_id } = ask_marathon(operation, &desired, &observed, &agent).await?;
    let (returned, missing) = volumes.into_iter().partition(|volume| has_volume(&source, volume));
    let kept_disk = match observed.data_disks.by_agent.get(&agent) {
        Some(present) if !choice.empty && source != DiskSource::Disk(present.reference.clone()) => {
            Some(present.reference.id.clone())
        }
        _ => None,
    };
    // Volumes on a root disk are not given up with a lost disk.
    let had_data_disk = observed.node(desired.cluster(), &agent).is_some_and(|node| node.data_disk.is_some());
    let present_volumes =
        if choice.empty && had_data_disk { Volumes::MayBeDestroyed } else { Volumes::MustStay };
    let state = state_text(&observed, &source);

    let other_copy = match &source {
        DiskSource::Disk(disk) if choice.kept_disk.is_some() => {
            OtherCopy::of_kept_disk(&observed, &agent, disk, unknown)
        }
        _ => OtherCopy::of_source(&observed, &agent, &source),
    };
    let disks = BTreeMap::from([(agent.clone(), source.clone())]);
    let request = Request::RestoreDisk {
        restore: Restore { cluster: None, disks, agent_id },
        saves_kept_disk: matches!(other_copy, OtherCopy::Extra(_)),
    };
    let mut planned = plan_with_running_image(&desired.with_request(request), observed, node);
    planned.draft().inspect(operation, present_volumes).await?;
    check_obstacles(&planned.plan().obstacles(), &operation.source)?;
    if planned.plan().steps().iter().all(|step| !step.action.creates_machine()) {
        return Err(UserError::new(
            format!("{node} cannot get a new machine for its disk"),
            "nothing was changed. `mesostack plan` says why",
        )
        .into());
    }

    let restored = RestoredDisk {
        agent,
        source,
        kept_disk,
        returned,
        missing,
        unknown: Vec::new(),
        snapshot_of_unknown: None,
        is_unknown_complete: false,
    };
    show_with_plan(operation, "restore_disk", &planned, &restored, &restored.text(&state, &other_copy))?;
    Ok(Proposed { planned, restored, other_copy })
}

/// Marathon's knowledge about an agent.
struct OnAgent {
    volumes: Vec<PersistentVolume>,
    /// See [`volumes::awaited_agent_id`].
    agent_id: Option<String>,
}

async fn ask_marathon(
    operation: &Operation<'_>,
    desired: &Desired,
    observed: &Observed,
    agent: &str,
) -> Result<OnAgent> {
    let nodes = operation.any_nodes(observed)?;
    let asking = async {
        let all_volumes = VolumeSearch::new(desired, observed, Some(&*nodes)).of_marathon().await;
        let agent_id = volumes::awaited_agent_id(&*nodes, operation.inventory(observed), agent).await;
        if all_volumes.is_none() && !observed.is_simulated {
            let message = "Marathon does not answer, so it is not known which applications would return to an earlier time";
            return Err(
                UserError::new(message, "nothing was changed. `mesostack heal` repairs the masters").into()
            );
        }
        let mut volumes = all_volumes.unwrap_or_default();
        volumes.retain(|volume| volume.agent == agent);
        Ok(OnAgent { volumes, agent_id })
    };
    operation.cancellable(OBSERVE_TIMEOUT, asking).await
}

fn has_volume(source: &DiskSource, volume: &PersistentVolume) -> bool {
    match source {
        DiskSource::Snapshot(snapshot) => volume.created() <= Some(snapshot.created),
        DiskSource::Disk(_) => true,
        DiskSource::Empty => false,
    }
}

impl RestoredDisk {
    /// Lists the applications that get all their volumes on this agent back.
    fn returning_applications(&self) -> BTreeSet<String> {
        let applications = |volumes: &[PersistentVolume]| {
            volumes.iter().filter_map(|volume| volume.application.clone()).collect::<BTreeSet<_>>()
        };
        applications(&self.returned).difference(&applications(&self.missing)).cloned().collect()
    }

    fn text(&self, state: &str, other_copy: &OtherCopy) -> String {
        let mut text = format!("the data disk of {} {state}", self.agent);
        for volume in &self.returned {
            text += &format!("\n  the {volume} {state}");
        }
        for volume in &self.missing {
            text += &format!(
                "\n  ! the {volume} is not on that disk. `mesostack status` will say how its task gets an empty volume"
            );
        }
        if self.source != DiskSource::Empty {
            text += "\nvolumes that Marathon no longer knows, after a removal or a wipe, will not return: Marathon destroys them";
            text += match other_copy {
                OtherCopy::None => ", and no snapshot is taken",
                OtherCopy::Existing(_) | OtherCopy::Extra(_) => ", and only the snapshot keeps their data",
            };
            text += "\n`mesostack restore --app ID` restores one application, also after its removal, and leaves the other applications alone";
        }
        text
    }
}
