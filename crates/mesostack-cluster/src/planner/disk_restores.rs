//! Plans in which agents get restored data disks with their next machines.
//!
//! The usual plan knows from [`Desired::restore`] that these agents keep their persistent volumes and need no empty disks.
//! The change of the disk is inserted between the end of the old machine and the tags of the new machine.

use super::{insertions::Insertions, limits, marathon::plan_with_same_marathon, snapshot_policies};
use crate::{
    desired::{Desired, DiskSource, Restore},
    plan::{Plan, Remark},
    state::Observed,
    steps::{Action, CopySnapshot, MarkRestore, SwitchDataDisk},
};

/// Plans the steps to `desired`, including the restore of its disks. Chooses the image as [`plan_with_same_marathon`] does.
pub(crate) fn plan_disk_restores(desired: &Desired, observed: &mut Observed) -> Plan {
    let restore = desired.restore();
    let mut plan = plan_with_same_marathon(desired, observed);
    plan.check(|obstacles| {
        limits::check(&restore.needs_of_copies(observed), observed.known_allowance(), obstacles)
    });
    if !plan.obstacles.is_empty() {
        plan.steps.clear();
    }
    let Some(write_tags) = plan.steps.iter().position(|step| matches!(step.action, Action::WriteTags(_)))
    else {
        return plan;
    };
    let mut copies = copies(restore);
    add_remarks_on_sizes(desired, observed, &copies, &mut plan);

    let early_deletions = copies.iter().filter_map(|copy| {
        let deletion = snapshot_policies::deletion_before_copy(observed, &copy.snapshot)?;
        (restore.replaced_disk(&copy.agent, observed) == Some(&deletion.disk)).then_some(deletion)
    });
    let early_deletions = early_deletions.collect::<Vec<_>>();

    let begins_cluster_restore = restore.cluster.is_some() && observed.record().interrupted_restore.is_none();
    let mut insertions = Insertions::default();
    // The tag of the restore comes before the copies, so that no `apply` makes empty disks after an interruption.
    if begins_cluster_restore && let Action::WriteTags(tags) = &plan.steps[write_tags].action {
        insertions.before(write_tags, MarkRestore { set: tags.set.clone() });
        insertions.all_before(write_tags, std::mem::take(&mut copies));
    }
    for switch in restore.disks.keys().filter_map(|agent| switch(restore, agent, observed)) {
        insertions.before(write_tags, switch);
    }
    insertions.insert_into(&mut plan);
    // No other step begins before the cloud has made all copies.
    Insertions::prepend(&mut plan, copies);
    snapshot_policies::insert_deletions(observed, &mut plan, |agent, disk, policy| {
        restore.replaced_disk(agent, observed) == Some(&disk.reference)
            && early_deletions.iter().all(|early| early.policy != policy.id)
    });
    Insertions::prepend(&mut plan, early_deletions);
    plan
}

/// Returns a step for each disk that is made from a snapshot.
fn copies(restore: &Restore) -> Vec<CopySnapshot> {
    let mut copies = Vec::new();
    for (agent, source) in &restore.disks {
        if let DiskSource::Snapshot(snapshot) = source {
            copies.push(CopySnapshot { agent: agent.clone(), snapshot: snapshot.clone() });
        }
    }
    copies
}

/// Returns the step that gives an agent its restored disk. An empty disk needs no such step.
fn switch(restore: &Restore, agent: &str, observed: &Observed) -> Option<SwitchDataDisk> {
    let source = restore.data_for(agent)?;
    Some(SwitchDataDisk {
        agent: agent.to_owned(),
        from: restore.replaced_disk(agent, observed).cloned(),
        to: source.existing_disk().cloned(),
        agent_id: restore.agent_id.clone(),
    })
}

/// Adds a remark for each copy that is smaller than the file asks for.
fn add_remarks_on_sizes(desired: &Desired, observed: &Observed, copies: &[CopySnapshot], plan: &mut Plan) {
    let desired = desired.with_existing_agents(observed);
    for CopySnapshot { agent, snapshot } in copies {
        let wanted_gib = desired.machine(agent).and_then(|wanted| desired.data_disk_gib(&wanted.node));
        if let Some(gib) = wanted_gib.filter(|gib| *gib > snapshot.size_gib) {
            plan.add_remark(Remark::SmallerRestoredDisk {
                agent: agent.clone(),
                gib: snapshot.size_gib,
                wanted_gib: gib,
            });
        }
    }
}
