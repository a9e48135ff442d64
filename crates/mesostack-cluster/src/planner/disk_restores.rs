//! Plans in which agents get restored data disks with their next machines.
//!
//! The usual plan is made for a cluster in which each of these agents still has a disk. So Mesos and Marathon keep the agent's
//! volumes. The change of the disk is then inserted between the end of the old machine and the tags of the new machine.

use std::collections::BTreeMap;

use cloudstack::Id;
use serde::Serialize;

use super::{insertions::Insertions, limits, plan_keeping_marathon, snapshot_policies};
use crate::{
    desired::{Desired, Needs},
    plan::Plan,
    record::data_disks::name_of_copy,
    state::{DataDisk, LimitedResource, Observed, Obstacle, ResourceRef, Snapshot},
    steps::{Action, CopySnapshot, MarkRestore, SwitchDataDisk, smaller_disk_remark},
};

/// The origin of a restored data disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskSource {
    Snapshot(Snapshot),
    /// A volume that exists.
    Disk(ResourceRef),
    /// No data: the agent gets a new disk.
    Empty,
}

/// Plans the steps to `desired`, with the `sources` of agents' disks by their host names. `agent_id` is the id that a single
/// restored agent has to take in Mesos. Changes `observed` to the state that the steps expect.
pub fn plan_disk_restores(
    desired: &Desired,
    observed: &mut Observed,
    sources: &BTreeMap<String, DiskSource>,
    agent_id: Option<&str>,
) -> Plan {
    let real = observed.clone();
    let mut copies = Vec::new();
    let mut switches = Vec::new();
    for (agent, source) in sources {
        let present = real.data_disks.by_agent.get(agent).map(|disk| disk.reference.clone());
        let (to, size_gib) = match source {
            DiskSource::Snapshot(snapshot) => {
                copies.push(CopySnapshot { agent: agent.clone(), snapshot: snapshot.clone() });
                (None, snapshot.size_gib)
            }
            DiskSource::Disk(disk) => {
                let same = real.all_data_disks().find(|(_, other)| other.reference == *disk);
                (Some(disk.clone()), same.map_or(0, |(_, same)| same.size_gib))
            }
            DiskSource::Empty => {
                observed.snapshots.by_agent.remove(agent);
                observed.snapshots.is_forbidden = false;
                continue;
            }
        };
        let from = present.filter(|present| Some(present) != to.as_ref());
        let reference =
            ResourceRef { id: Id::from(real.lost_data_disk(agent).unwrap_or_default()), name: String::new() };
        let assumed = DataDisk {
            reference,
            size_gib,
            machine: None,
            is_machine_destroyed: false,
            is_tagged: true,
            is_new: false,
        };
        let assumed = observed.data_disks.by_agent.entry(agent.clone()).or_insert(assumed);
        // The plan has to see the policies of the next disk, which can be those of others.
        let policies =
            to.as_ref().and_then(|to| real.snapshots.policies.get(&to.id)).cloned().unwrap_or_default();
        observed.snapshots.policies.insert(assumed.reference.id.clone(), policies);
        switches.push(SwitchDataDisk {
            agent: agent.clone(),
            from,
            to,
            agent_id: agent_id.map(str::to_owned),
        });
    }
    let too_many = count_copies(&copies, observed);
    let mut plan = plan_keeping_marathon(desired, observed);
    plan.remarks
        .retain(|remark| sources.keys().all(|agent| !remark.contains(&format!("disk of {agent} is lost"))));
    plan.obstacles.extend(too_many);
    if !plan.obstacles.is_empty() {
        plan.steps.clear();
    }
    let Some(write_tags) = plan.steps.iter().position(|step| matches!(step.action, Action::WriteTags(_)))
    else {
        return plan;
    };
    for step in &mut plan.steps {
        if let Action::AttachDataDisk(attachment) = &mut step.action
            && let Some(switch) = switches.iter().find(|switch| switch.agent == attachment.host_name)
        {
            attachment.disk.clone_from(&switch.to);
        }
    }
    let wanted = desired.with_existing_agents(&real);
    for CopySnapshot { agent, snapshot } in &copies {
        let wanted_gib = wanted.machine(agent).and_then(|wanted| desired.data_disk_gib(&wanted.node));
        if let Some(gib) = wanted_gib.filter(|gib| *gib > snapshot.size_gib) {
            plan.remarks.push(format!("! {}", smaller_disk_remark(agent, snapshot.size_gib, gib)));
        }
    }
    let mut insertions = Insertions::default();
    match &plan.steps[write_tags].action {
        // The tag of the restore comes before the copies, so that no `apply` makes empty disks after an interruption.
        Action::WriteTags(tags) if real.restore.is_some() && real.interrupted_restore().is_none() => {
            insertions.before(write_tags, MarkRestore { set: tags.set.clone() });
            insertions.all_before(write_tags, copies);
        }
        // No other step begins before the cloud has made all copies.
        _ => {
            let first =
                (0..plan.steps.len()).filter(|at| plan.steps[*at].after.is_empty()).collect::<Vec<_>>();
            copies.into_iter().for_each(|copy| insertions.first(copy, first.clone(), Vec::new()));
        }
    }
    switches.iter().for_each(|switch| insertions.before(write_tags, switch.clone()));
    insertions.insert_into(&mut plan);
    snapshot_policies::insert_deletions(&real, &mut plan, |_, disk, _| {
        switches.iter().any(|switch| switch.from.as_ref() == Some(&disk.reference))
    });
    plan
}

/// Reports the limits that the copies exceed. Then counts the copies as used, for the check of the machines.
fn count_copies(copies: &[CopySnapshot], observed: &mut Observed) -> Vec<Obstacle> {
    let mut needs = Needs::default();
    for CopySnapshot { agent, snapshot } in copies {
        let name = name_of_copy(agent, &snapshot.id);
        if observed.snapshots.unused_copies.iter().all(|(_, copy)| copy.reference.name != name) {
            needs.add_new(LimitedResource::Volumes, 1);
            needs.add_new(LimitedResource::PrimaryStorage, snapshot.size_gib);
        }
    }
    let mut obstacles = Vec::new();
    limits::check(&needs, &observed.allowance, &mut obstacles);
    for quota in &mut observed.allowance.quotas {
        quota.used += needs.rise(quota.resource);
    }
    obstacles
}
