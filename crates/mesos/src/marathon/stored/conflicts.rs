//! The refusals that depend on other definitions. Marathon makes them in the last moment before it stores a change, so
//! [`Marathon::validate`](crate::Marathon::validate) cannot show them.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::normal_form::{entries, persistent_volumes};
use super::{Request, StoredDefinitions, id_of, parent_of, parents_of, resolved};
use crate::DefinitionKind;

/// A reason for which Marathon refuses a definition that is valid by itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conflict {
    /// Id of the application, the pod or the group.
    pub id: String,
    /// The reason, as the end of a sentence.
    pub reason: String,
    /// The way in which the definition can still get into Marathon.
    pub way_out: Option<WayOut>,
}

/// A way around a [`Conflict`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WayOut {
    /// Marathon accepts the request with `force`.
    Force,
    /// Marathon accepts the definition after the removal of the present one, which ends its reservations and its volumes.
    NewReservation,
}

impl Conflict {
    fn new(id: &str, reason: impl Into<String>) -> Self {
        Self { id: id.to_owned(), reason: reason.into(), way_out: None }
    }
}

/// Finds the members of a group's lists whose ids are not directly in that group.
pub(super) fn of_members(group: &Value) -> impl Iterator<Item = Conflict> {
    let members = entries(&group["apps"]).chain(entries(&group["groups"])).map(id_of);
    let misplaced = members.filter(|member| parent_of(member) != id_of(group));
    misplaced.map(|member| {
        Conflict::new(member, format!("the id is not directly in the group {} that lists it", id_of(group)))
    })
}

impl StoredDefinitions {
    /// Compares the next form of an application or a pod with the stored one.
    pub(super) fn conflicts_of_change(
        &self,
        (kind, id): (DefinitionKind, &str),
        next: &Value,
        request: Request,
    ) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        let mut add = |reason: String| conflicts.push(Conflict::new(id, reason));
        if let Some((other, _)) = self.run_specs.get(id).filter(|(other, _)| *other != kind) {
            add(format!("the {} {id} has the same id", other.name()));
        }
        let present = self.get(kind, id);
        let is_resident = |form: &Value| persistent_volumes(form).next().is_some();
        if kind == DefinitionKind::Pod {
            let placement = &next["scheduling"]["placement"];
            if !self.allows_role(id, &next["role"], present) || is_resident(next) && next["role"] == "*" {
                add(format!(
                    "the pod cannot have the role {}; with persistent volumes, it needs another role than \"*\"",
                    next["role"]
                ));
            } else if entries(&placement["acceptedResourceRoles"])
                .any(|role| role != "*" && *role != next["role"])
            {
                add(format!("acceptedResourceRoles can only contain \"*\" and {}", next["role"]));
            }
        }
        let lacks_port = |check: &Value| {
            check["protocol"] != "COMMAND" && check["port"].is_null() && check["portIndex"].is_null()
        };
        if entries(&next["healthChecks"]).any(lacks_port) && entries(&next["portDefinitions"]).count() > 1 {
            add("a health check needs `portIndex`, since the application has several ports".to_owned());
        }
        let Some(present) = present.filter(|present| is_resident(present) || is_resident(next)) else {
            return conflicts;
        };
        let mut reserved = reservation(present).into_iter().zip(reservation(next));
        if let Some(((name, _), _)) = reserved.find(|(before, after)| before != after) {
            let reason =
                format!("the {name} of a definition with persistent volumes cannot change in an update");
            conflicts.push(Conflict { way_out: Some(WayOut::NewReservation), ..Conflict::new(id, reason) });
        } else if present["role"] != next["role"] && request != Request::InGroup {
            let reason = "a new role needs --force, since the existing persistent volumes keep their role";
            conflicts.push(Conflict { way_out: Some(WayOut::Force), ..Conflict::new(id, reason) });
        }
        conflicts
    }

    /// Returns true for the default role, for the name of the group at the top level, and for the role that a member of a group has.
    fn allows_role(&self, id: &str, role: &Value, present: Option<&Value>) -> bool {
        let top = parents_of(id).nth(1);
        let is_present = present.is_some_and(|present| present["role"] == *role);
        *role == self.default_role(id) || top.is_some_and(|top| *role == top[1..] || is_present)
    }

    /// Finds ids that a group shares with an application or a pod, at and below an id.
    pub(super) fn shared_id(&self, id: &str) -> Option<Conflict> {
        let mut ids = self.below(id).map(|(_, member)| member).chain([id]).chain(parents_of(id));
        let shared = ids.find(|one| self.groups.contains_key(*one) && self.run_specs.contains_key(*one))?;
        Some(Conflict::new(id, format!("{shared} cannot be both a group and an application or a pod")))
    }

    /// Finds a cycle of dependencies that earlier requests have made, and that this definition could end.
    ///
    /// Any other request leaves each cycle for [`Self::cycle`], so a chain of requests needs only one search.
    pub(super) fn cycle_before(&self, kind: DefinitionKind, definition: &Value) -> Option<Conflict> {
        let wanted = resolved(&definition["dependencies"], "/");
        let wanted = BTreeSet::from_iter(entries(&wanted).map(Value::as_str));
        let drops_dependency =
            |form: &Value| entries(&form["dependencies"]).any(|one| !wanted.contains(&one.as_str()));
        let stored = self.get(DefinitionKind::App, id_of(definition));
        if kind == DefinitionKind::Group || stored.is_some_and(drops_dependency) {
            self.cycle()
        } else {
            None
        }
    }

    /// Finds a cycle of dependencies. Marathon has refused the request that would have made it.
    pub fn cycle(&self) -> Option<Conflict> {
        enum Step<'a> {
            Enter(&'a str),
            Leave(&'a str),
        }
        let mut entered = BTreeSet::new();
        let mut left = BTreeSet::new();
        let mut steps = Vec::from_iter(self.run_specs.keys().rev().map(|id| Step::Enter(id)));
        while let Some(step) = steps.pop() {
            match step {
                Step::Enter(app) if left.contains(app) => {}
                Step::Enter(app) if entered.contains(app) => {
                    let last = steps.iter().rev().find_map(|step| match step {
                        Step::Enter(_) => None,
                        Step::Leave(last) => Some(last),
                    })?;
                    return Some(Conflict::new(last, format!("the dependencies form a cycle with {app}")));
                }
                Step::Enter(app) => {
                    entered.insert(app);
                    steps.push(Step::Leave(app));
                    steps.extend(self.dependencies_of(app).into_iter().map(Step::Enter));
                }
                Step::Leave(app) => {
                    left.insert(app);
                }
            }
        }
        None
    }

    /// Lists the applications that an application waits for. The dependencies of its groups count only if they name groups.
    fn dependencies_of(&self, app: &str) -> Vec<&str> {
        let Some(form) = self.get(DefinitionKind::App, app) else { return Vec::new() };
        let own = || entries(&form["dependencies"]).filter_map(Value::as_str);
        let groups = parents_of(app).filter_map(|group| self.groups.get(group));
        let of_groups = groups.flat_map(|group| entries(&group["dependencies"])).filter_map(Value::as_str);
        own().chain(of_groups).flat_map(|group| self.below(group)).map(|(_, id)| id).chain(own()).collect()
    }
}

/// Lists what Marathon reserves on an agent together with persistent volumes, each part with its name.
fn reservation(form: &Value) -> Vec<(&'static str, Value)> {
    let containers = || entries(&form["containers"]);
    // The sum is in millionths, so that 0.1 + 0.2 equals 0.3.
    let sum = |name: &str| {
        let parts = containers()
            .map(|one| &one["resources"])
            .chain([form.get("containers").map_or(form, |_| &form["executorResources"])]);
        parts.filter_map(|part| part[name].as_f64()).map(|amount| (amount * 1e6).round() as i64).sum::<i64>()
    };
    let mapped = entries(&form["container"]["portMappings"])
        .chain(containers().flat_map(|one| entries(&one["endpoints"])));
    let ports =
        mapped.map(|one| &one["hostPort"]).chain(entries(&form["portDefinitions"]).map(|one| &one["port"]));
    let ports = ports.filter_map(Value::as_u64).collect::<BTreeSet<_>>();
    let volumes = persistent_volumes(form).map(Value::to_string).collect::<BTreeSet<_>>();
    let mut parts = Vec::from(["cpus", "mem", "disk", "gpus"].map(|name| (name, sum(name).into())));
    parts.extend([("volumes", json!(volumes)), ("ports", json!([ports, form["requirePorts"]]))]);
    parts
}
