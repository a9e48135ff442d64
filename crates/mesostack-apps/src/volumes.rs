//! The changes of definitions with persistent volumes that need a new reservation. The masters carry them out.

use std::collections::BTreeSet;

use mesos::{Conflict, DefinitionKind, QueueEntry, RunSpec, WayOut};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::volume_changes::{self, GivenUp, Reason, VolumePlan, VolumeRefusal, VolumeReport, Wish};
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
        let waiting = self.waiting_for_agents().await?;
        let wishes = planned.wishes(&waiting);
        if wishes.is_empty() {
            return Ok(());
        }
        let mut plans = Vec::new();
        for result in volume_changes::plan(&self.gateway, &wishes, &[]).await {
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

    /// Lists the ids with an instance that has never had an agent, or that waits for its first launch with the present definition.
    async fn waiting_for_agents(&self) -> Result<BTreeSet<String>> {
        let queue = self.gateway.marathon.queue(soon()).await.context("could not read Marathon's queue")?;
        let entries = queue.map(|queue| queue.entries).unwrap_or_default();
        let all = if entries.is_empty() { Vec::new() } else { self.list().await? };
        let waits =
            |entry: &QueueEntry| all.iter().any(|spec| spec.id == entry.id && waits_for_agent(spec, entry));
        Ok(entries.into_iter().filter(waits).map(|entry| entry.id).collect())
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

    /// Ends a change, or lets it go on without something.
    ///
    /// # Errors
    /// The masters do not answer.
    pub async fn give_up_volume_change(&self, id: &str, what: GivenUp) -> Result<VolumeReport> {
        Ok(volume_changes::give_up(&self.gateway.marathon, id, what, soon()).await?)
    }
}

/// Returns false if the instance is in the queue only because its tasks keep ending. Marathon's own update serves for that.
fn waits_for_agent(spec: &RunSpec, entry: &QueueEntry) -> bool {
    spec.instances.len() < spec.wanted as usize || entry.delay.is_zero() && spec.last_failure.is_none()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jiff::Timestamp;
    use mesos::{Instance, StoredDefinitions, TaskFailure};
    use serde_json::{Value, json};

    use super::*;
    use crate::{Definition, requests::MarathonCall};

    fn database() -> Value {
        let volume = json!({ "containerPath": "data", "mode": "RW", "persistent": { "size": 10 } });
        json!({ "id": "/db", "cmd": "serve", "role": "apps", "portDefinitions": [{ "port": 10000 }], "container": { "volumes": [volume] } })
    }

    #[test]
    fn the_masters_are_asked_only_for_what_marathon_may_be_unable_to_do() {
        let stored = StoredDefinitions::of(
            &json!({ "mesos_role": "apps" }),
            &json!({ "id": "/" }),
            &[database()],
            &[],
        );
        let wished = |field: &str, value: Value, waiting: &[&str]| {
            let mut json = database();
            json["portDefinitions"][0]["port"] = 0.into();
            json[field] = value;
            let request =
                MarathonCall::Put(Definition { kind: DefinitionKind::App, id: "/db".to_owned(), json });
            let planned = PlannedCalls::of(&stored, vec![request]);
            let wishes = planned.wishes(&waiting.iter().map(|id| (*id).to_owned()).collect());
            wishes
                .first()
                .map(|wish| (wish.may_update, wish.next.unwrap()["portDefinitions"][0]["port"].clone()))
        };
        assert_eq!(wished("mem", json!(500), &[]), Some((false, json!(10000))));
        assert_eq!(wished("constraints", json!([["hostname", "UNIQUE"]]), &[]), Some((true, json!(10000))));
        assert_eq!(wished("cmd", json!("other"), &["/db"]), Some((false, json!(10000))));
        assert_eq!(wished("cmd", json!("other"), &["/web"]), None);
        assert_eq!(wished("instances", json!(2), &["/db"]), None);
    }

    #[test]
    fn an_instance_whose_tasks_fail_does_not_wait_for_an_agent() {
        let waits = |placed, delay, has_failed: bool| {
            let mut spec = RunSpec::of_definition(DefinitionKind::App, &json!({ "instances": 1 })).unwrap();
            spec.instances = vec![Instance::default(); placed];
            spec.last_failure =
                has_failed.then(|| TaskFailure { at: Timestamp::MIN, host: None, message: String::new() });
            let entry = QueueEntry {
                id: String::new(),
                constraints: Vec::new(),
                waits_since: Timestamp::MIN,
                delay: Duration::from_secs(delay),
                declined: Vec::new(),
            };
            waits_for_agent(&spec, &entry)
        };
        assert_eq!(
            [waits(0, 5, true), waits(1, 0, false), waits(1, 0, true), waits(1, 5, false)],
            [true, true, false, false]
        );
    }
}
