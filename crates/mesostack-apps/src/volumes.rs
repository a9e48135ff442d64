//! The changes of definitions with persistent volumes that need a new reservation. The masters carry them out.

use std::collections::BTreeSet;

use mesos::{Conflict, DefinitionKind, WayOut};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::volume_changes::{self, Reason, VolumePlan, VolumeRefusal, VolumeReport, Wish};
use miette::Result;

use super::{
    Change, Client, PlannedCalls,
    client::{absolute, soon},
    requests::is_within,
};

impl PlannedCalls {
    /// Lists the changes that Marathon refuses as updates, although their definitions are valid.
    pub fn refused_updates(&self) -> impl Iterator<Item = &Conflict> {
        self.conflicts.iter().filter(|conflict| conflict.way_out == Some(WayOut::NewReservation))
    }

    /// Lists the plans that the masters carry out.
    pub fn new_reservations(&self) -> impl Iterator<Item = &VolumePlan> {
        self.changes.iter().filter_map(|change| change.new_reservation.as_ref())
    }

    /// Returns the changes that replace the tasks of a definition with volumes, or that Marathon refuses.
    fn changes_with_volumes(&self) -> impl Iterator<Item = &Change> {
        let matters = |change: &&Change| change.restarts_tasks() || self.is_refused(change);
        self.changes.iter().filter(|change| self.with_volumes.contains(&change.id)).filter(matters)
    }

    fn is_refused(&self, change: &Change) -> bool {
        self.refused_updates().any(|conflict| conflict.id == change.id)
    }

    /// Lists the changes that Marathon cannot make, or can make only if the agents meet new constraints.
    ///
    /// An instance that is `waiting` for its agent would keep its earlier definition, or would be replaced by one with empty volumes.
    fn wishes(&self, waiting: &BTreeSet<String>) -> Vec<Wish<'_>> {
        let wishes = self.changes_with_volumes().filter_map(|change| {
            let form = |kind| self.after.get(kind, &change.id);
            let next = form(DefinitionKind::App).or(form(DefinitionKind::Pod));
            let may_update = !self.is_refused(change) && !waiting.contains(&change.id);
            let has_new_constraints = change.differences.iter().any(|one| {
                ["constraints", "scheduling.placement"].iter().any(|field| one.field.starts_with(field))
            });
            (!may_update || has_new_constraints).then_some(Wish { id: &change.id, next, may_update })
        });
        wishes.collect()
    }
}

impl Client {
    /// Adds the plan for the data to each change that needs a new reservation. Call this after [`Client::check`].
    ///
    /// # Errors
    /// Such a change cannot keep its data, or the masters do not answer.
    pub async fn plan_volumes(&self, planned: &mut PlannedCalls) -> Result<()> {
        if planned.with_volumes.is_empty() {
            return Ok(());
        }
        let is_switching =
            |one: &VolumeReport| one.phase.is_switching() && planned.with_volumes.contains(&one.id);
        if let Some(VolumeReport { id, .. }) = self.volume_changes().await?.into_iter().find(is_switching) {
            let message =
                format!("another command has just stopped {id} for a change of its persistent volumes");
            return Err(UserError::new(message, "nothing has been changed; run the command again").into());
        }
        if planned.changes_with_volumes().next().is_none() {
            return Ok(());
        }
        let queue = self.gateway.marathon.queue(soon()).await.context("could not read Marathon's queue")?;
        let waiting = queue.into_iter().flat_map(|queue| queue.entries).map(|entry| entry.id).collect();
        let wishes = planned.wishes(&waiting);
        if wishes.is_empty() {
            return Ok(());
        }
        let mut plans = Vec::new();
        for result in volume_changes::plan(&self.gateway, &wishes, &[], soon()).await {
            match result {
                Ok(plan) => plans.push(plan),
                // Marathon takes such an update, as it does from other clients.
                Err(VolumeRefusal { id, reason: Reason::OutdatedNodes })
                    if planned.refused_updates().all(|conflict| conflict.id != id) => {}
                Err(refusal) => return Err(refusal.into()),
            }
        }
        for plan in plans {
            if let Some(change) = planned.changes.iter_mut().find(|change| change.id == plan.id) {
                change.destroys_volumes = plan.destroys_volumes();
                change.new_reservation = Some(plan);
            }
        }
        Ok(())
    }

    /// Lists the changes of volumes that the masters know.
    ///
    /// # Errors
    /// The masters do not answer.
    pub async fn volume_changes(&self) -> Result<Vec<VolumeReport>> {
        let reading = volume_changes::read_reports(&self.gateway.marathon, soon()).await;
        reading.context("could not ask the masters for their changes of persistent volumes")
    }

    /// Lists the unfinished changes of the applications and pods with these ids, or in the groups with these ids.
    ///
    /// The list is empty if the masters' service does not answer, which must not hold up applications without volumes.
    pub async fn unfinished_volume_changes(&self, ids: &[String]) -> Vec<VolumeReport> {
        let mut changes = self.volume_changes().await.unwrap_or_default();
        changes
            .retain(|one| !one.phase.is_finished() && ids.iter().any(|id| is_within(&one.id, &absolute(id))));
        changes
    }

    /// Lets the masters carry a plan out.
    ///
    /// # Errors
    /// The masters refuse the plan, or do not answer.
    pub async fn begin_volume_change(&self, plan: &VolumePlan) -> Result<VolumeReport> {
        Ok(volume_changes::begin(&self.gateway.marathon, plan, soon()).await?)
    }

    /// Ends a change that still copies. With `wipes`, ends it in any phase, and removes the application with its data.
    ///
    /// # Errors
    /// The masters do not answer.
    pub async fn give_up_volume_change(&self, id: &str, wipes: bool) -> Result<VolumeReport> {
        Ok(volume_changes::give_up(&self.gateway.marathon, id, wipes, soon()).await?)
    }
}
