//! The effects of a command's requests on applications, pods and groups.

use std::collections::{BTreeMap, BTreeSet};

use mesos::{Conflict, DefinitionKind, StoredDefinitions};
use mesostack_messages::UserError;
use mesostack_node::{schedules::Schedule, volume_changes::VolumePlan};
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::{
    Definition, Difference,
    difference::differences,
    requests::MarathonCall,
    schedules::{has_schedule, removed_runs},
};

/// Beginnings of the fields, other than the number of instances, that Marathon changes without a restart.
const FIELDS_WITHOUT_RESTART: [&str; 4] = [
    "executorResources",
    "legacySharedCgroups",
    "scheduling.killSelection",
    "scheduling.unreachableStrategy",
];

/// The requests of a command, with their effects.
#[derive(Debug, Default, Serialize)]
pub struct PlannedCalls {
    #[serde(serialize_with = "with_restarts")]
    pub changes: Vec<Change>,
    /// The schedules of a deployment with their next times, by their ids.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub schedules: BTreeMap<String, Schedule>,
    /// The ids of the running runs that the requests would end, although their schedules stay.
    #[serde(skip)]
    pub removed_runs: Vec<String>,
    #[serde(skip)]
    pub(super) requests: Vec<MarathonCall>,
    /// The definitions that Marathon has to accept.
    #[serde(skip)]
    pub(super) definitions: Vec<Definition>,
    #[serde(skip)]
    pub(super) conflicts: Vec<Conflict>,
    /// Marathon's definitions after the requests.
    #[serde(skip)]
    pub(super) after: StoredDefinitions,
    /// The ids of the new and the changed definitions that have persistent volumes before or after the requests.
    #[serde(skip)]
    pub(super) with_volumes: BTreeSet<String>,
    /// The ids that the masters remove, since a change of their volumes has stopped them.
    #[serde(skip)]
    pub given_up: Vec<String>,
}

/// The effect of a command on an application, a pod or a group.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Change {
    pub id: String,
    pub kind: &'static str,
    pub action: Action,
    pub differences: Vec<Difference>,
    /// Fields and labels without an effect.
    pub remarks: Vec<String>,
    /// True if the change destroys persistent volumes.
    pub destroys_volumes: bool,
    /// The plan for the data, if the masters have to give the definition a new reservation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_reservation: Option<VolumePlan>,
}

/// The kind of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    Create,
    Change,
    Restart,
    Remove,
    None,
}

impl Change {
    pub(super) fn new(kind: DefinitionKind, id: &str, action: Action) -> Self {
        Self {
            id: id.to_owned(),
            kind: kind.name(),
            action,
            differences: Vec::new(),
            remarks: Vec::new(),
            destroys_volumes: false,
            new_reservation: None,
        }
    }

    pub(super) fn between(kind: DefinitionKind, id: &str, differences: Vec<Difference>) -> Self {
        let action = if differences.is_empty() { Action::None } else { Action::Change };
        Self { differences, ..Self::new(kind, id, action) }
    }

    pub(super) fn removal(kind: DefinitionKind, id: &str, destroys_volumes: bool) -> Self {
        Self { destroys_volumes, ..Self::new(kind, id, Action::Remove) }
    }

    fn of(kind: DefinitionKind, id: &str, before: &StoredDefinitions, after: &StoredDefinitions) -> Self {
        match (before.get(kind, id), after.get(kind, id)) {
            (Some(present), Some(next)) => Self::between(kind, id, differences(present, next)),
            (Some(_), None) => Self::removal(kind, id, before.has_persistent_volumes(id)),
            (None, _) => Self::new(kind, id, Action::Create),
        }
    }

    pub fn is_removal(&self) -> bool {
        self.action == Action::Remove
    }

    /// Returns true for a change of a group itself, and not of a member.
    pub fn is_of_group(&self) -> bool {
        self.kind == DefinitionKind::Group.name()
    }

    /// Returns false if the definition stays as it is.
    pub fn has_effect(&self) -> bool {
        self.action != Action::None
    }

    /// Returns true if a request to Marathon has to make the change.
    pub(super) fn needs_request(&self) -> bool {
        self.has_effect() && self.new_reservation.is_none()
    }

    /// Returns true if new tasks replace all tasks.
    pub fn restarts_tasks(&self) -> bool {
        let restarts = |one: &Difference| {
            !one.is_of_instances() && !FIELDS_WITHOUT_RESTART.iter().any(|start| one.field.starts_with(start))
        };
        self.action == Action::Restart || !self.is_of_group() && self.differences.iter().any(restarts)
    }

    /// Returns true if the change launches tasks, unless the definition has no instances.
    pub(super) fn starts_tasks(&self) -> bool {
        let number = |value: &Option<Value>| value.as_ref().and_then(Value::as_u64);
        let adds_instances =
            self.differences.iter().any(|one| one.is_of_instances() && number(&one.to) > number(&one.from));
        self.action == Action::Create || self.restarts_tasks() || adds_instances
    }
}

impl PlannedCalls {
    pub(super) fn one(change: Change, request: MarathonCall) -> Self {
        Self { changes: vec![change], requests: vec![request], ..Self::default() }
    }

    /// Predicts the effects of requests with definitions. The changes begin with one for each of the definitions' members, in their order.
    pub(super) fn of(before: &StoredDefinitions, requests: Vec<MarathonCall>) -> Self {
        let mut after = before.clone();
        let mut drops_executor = BTreeSet::new();
        let mut definitions = Vec::new();
        let mut conflicts = Vec::new();
        for request in &requests {
            let (MarathonCall::Put(definition) | MarathonCall::Patch(definition)) = request else { continue };
            let Definition { kind, id, json } = definition;
            let is_patch = matches!(request, MarathonCall::Patch(_));
            conflicts.extend(if is_patch { after.patch(json) } else { after.put(*kind, json) });
            if !is_patch && *kind == DefinitionKind::App && json.get("executorResources").is_some() {
                drops_executor.insert(id);
            }
            definitions.push(definition.clone());
        }
        conflicts.extend(after.cycle());
        let members = definitions.iter().flat_map(Definition::members);
        let mut changes =
            members.map(|member| Change::of(member.kind, &member.id, before, &after)).collect::<Vec<_>>();
        for change in changes.iter_mut().filter(|change| drops_executor.contains(&change.id)) {
            change.remarks.push("Marathon keeps `executorResources` only if the application is deployed in a group's definition".to_owned());
        }
        let removed = before.below("/").filter(|(kind, id)| after.get(*kind, id).is_none());
        changes.extend(removed.map(|(kind, id)| Change::of(kind, id, before, &after)));
        for id in before.groups().chain(after.groups()).collect::<BTreeSet<_>>() {
            let change = Change::of(DefinitionKind::Group, id, before, &after);
            // A group that comes or goes with its members needs no line of its own.
            let is_empty = before.below(id).chain(after.below(id)).next().is_none();
            if change.action == Action::Change || change.has_effect() && is_empty {
                changes.push(change);
            }
        }
        let removed_runs = removed_runs(before, &after);
        let changed = changes
            .iter()
            .filter(|change| matches!(change.action, Action::Create | Action::Change))
            .map(|change| change.id.clone());
        let with_volumes = changed
            .filter(|id| before.has_persistent_volumes(id) || after.has_persistent_volumes(id))
            .collect();
        Self {
            changes,
            removed_runs,
            requests,
            definitions,
            conflicts,
            after,
            with_volumes,
            ..Self::default()
        }
    }

    /// Returns true if the application with this id is a schedule after the requests.
    pub fn is_schedule(&self, id: &str) -> bool {
        self.after.get(DefinitionKind::App, id).is_some_and(has_schedule)
    }

    /// Checks that this plan removes only what an earlier plan has shown to the user.
    ///
    /// # Errors
    /// This plan removes a further application or pod, or further persistent volumes.
    pub fn check_removals(&self, confirmed: &Self) -> Result<(), UserError> {
        let is_new = |change: &&Change| {
            change.is_removal() && !change.is_of_group() && !confirmed.changes.contains(change)
        };
        let Some(Change { kind, id, .. }) = self.changes.iter().find(is_new) else { return Ok(()) };
        Err(UserError::new(
            format!("the {kind} {id} has been deployed since the question, and would be removed too"),
            "nothing has been changed; run the command again to see the new list",
        ))
    }
}

fn with_restarts<S: Serializer>(changes: &[Change], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(changes.iter().map(|change| {
        let mut fields = json!(change);
        fields["restarts_tasks"] = change.restarts_tasks().into();
        fields
    }))
}

#[cfg(test)]
mod tests;
