//! The definitions that Marathon has stored, and the prediction of what a request makes of them.
//!
//! Marathon cannot be asked for that prediction: the dry run of a group announces a restart of every application, changed or not.
//! `tests/real/parts/definitions` compares the prediction with the real Marathon.

mod conflicts;
mod field_shape;
mod normal_form;
mod schema;
mod short_form;

use std::collections::BTreeMap;
use std::fmt;

use serde_json::{Value, json};
use tokio::time::Instant;

pub use self::conflicts::{Conflict, WayOut};
pub use self::field_shape::{FieldShape, ScalarType};
use self::normal_form::{
    entries, entries_mut, normal_form, persistent_volumes, set_default, uses_host_network,
};
pub use self::schema::IgnoredField;
use self::schema::with_defaults;
use super::{DefinitionKind, Marathon};
use crate::Error;

/// Marathon's applications, pods and groups, each in a form in which equal definitions are equal values.
#[derive(Clone, Default, PartialEq)]
pub struct StoredDefinitions {
    /// The `marathon_config` of `/v2/info`.
    settings: Value,
    run_specs: BTreeMap<String, (DefinitionKind, Value)>,
    /// The `dependencies` and `enforceRole` of each group.
    groups: BTreeMap<String, Value>,
}

/// The kind of request that brings a definition. Each kind treats a few fields differently.
#[derive(Clone, Copy, PartialEq)]
enum Request {
    Put,
    Patch,
    InGroup,
}

impl Marathon {
    /// Reads all definitions, with four requests.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn stored_definitions(&self, deadline: Instant) -> Result<StoredDefinitions, Error> {
        let info = async { self.daemon.get("/v2/info", deadline).await?.json::<Value>() };
        let (info, root, apps, pods) =
            tokio::try_join!(info, self.groups(deadline), self.apps(deadline), self.pods(deadline))?;
        Ok(StoredDefinitions::of(&info["marathon_config"], &root, &apps, &pods))
    }
}

impl StoredDefinitions {
    /// Collects Marathon's replies: the `marathon_config` of `/v2/info`, the group `/`, the applications and the pods.
    pub fn of(settings: &Value, root: &Value, apps: &[Value], pods: &[Value]) -> Self {
        let mut stored = Self { settings: settings.clone(), ..Self::default() };
        let mut groups = vec![root];
        while let Some(group) = groups.pop() {
            stored.set_group(id_of(group), &group["dependencies"], group["enforceRole"] == true);
            groups.extend(entries(&group["groups"]));
        }
        let apps = apps.iter().map(|app| (DefinitionKind::App, app));
        for (kind, definition) in apps.chain(pods.iter().map(|pod| (DefinitionKind::Pod, pod))) {
            stored
                .run_specs
                .insert(id_of(definition).to_owned(), (kind, normal_form(kind, definition, settings)));
        }
        stored
    }

    /// Returns an application or a pod, or the settings of a group.
    pub fn get(&self, kind: DefinitionKind, id: &str) -> Option<&Value> {
        match kind {
            DefinitionKind::Group => self.groups.get(id),
            _ => self.run_specs.get(id).filter(|(own, _)| *own == kind).map(|(_, form)| form),
        }
    }

    /// Returns the form of a definition that Marathon has stored, such as an earlier version.
    pub fn form_of(kind: DefinitionKind, definition: &Value) -> Value {
        normal_form(kind, definition, &Value::Null)
    }

    /// Returns true for an application or a pod with a persistent volume.
    pub fn has_persistent_volumes(&self, id: &str) -> bool {
        self.run_specs.get(id).is_some_and(|(_, form)| persistent_volumes(form).next().is_some())
    }

    /// Returns the size in MiB of each persistent volume of a definition, by the path of an application's volume or the name of a pod's.
    pub fn volume_sizes(definition: &Value) -> BTreeMap<&str, u64> {
        let named = persistent_volumes(definition).filter_map(|volume| {
            let name = volume["containerPath"].as_str().or(volume["name"].as_str())?;
            Some((name, volume["persistent"]["size"].as_u64()?))
        });
        named.collect()
    }

    /// Lists the ids of all groups.
    pub fn groups(&self) -> impl Iterator<Item = &str> {
        self.groups.keys().map(String::as_str)
    }

    /// Lists the applications and pods in a group and in its groups.
    pub fn below(&self, group: &str) -> impl Iterator<Item = (DefinitionKind, &str)> + use<'_> {
        let prefix = prefix_of(group);
        let following = self.run_specs.range(prefix.clone()..);
        following
            .take_while(move |(id, _)| id.starts_with(&prefix))
            .map(|(id, (kind, _))| (*kind, id.as_str()))
    }

    /// Does what [`Marathon::put`] does with a definition whose ids are absolute. Returns the conflicts for which Marathon refuses it.
    /// [`Self::cycle`] has to follow the last request.
    pub fn put(&mut self, kind: DefinitionKind, definition: &Value) -> Vec<Conflict> {
        let mut conflicts = Vec::from_iter(self.cycle_before(kind, definition));
        conflicts.extend(match kind {
            DefinitionKind::Group => self.put_group(definition),
            _ => self.put_run_spec(kind, definition, Request::Put),
        });
        conflicts.extend(self.shared_id(id_of(definition)));
        conflicts
    }

    /// Does what [`Marathon::patch`] does with a complete definition of an application.
    pub fn patch(&mut self, definition: &Value) -> Vec<Conflict> {
        let mut conflicts = Vec::from_iter(self.cycle_before(DefinitionKind::App, definition));
        conflicts.extend(self.put_run_spec(DefinitionKind::App, definition, Request::Patch));
        conflicts.extend(self.shared_id(id_of(definition)));
        conflicts
    }

    fn put_group(&mut self, group: &Value) -> Vec<Conflict> {
        let id = id_of(group);
        self.add_parents(id);
        let dependencies = group.get("dependencies").or(self.groups.get(id).map(|own| &own["dependencies"]));
        let enforces_role = group["enforceRole"].as_bool().unwrap_or(self.enforces_role_by_default());
        self.set_group(id, &dependencies.cloned().into(), enforces_role);
        let lacks =
            |list: &str, id: &str| group[list].is_array() && entries(&group[list]).all(|one| one["id"] != id);
        let prefix = prefix_of(id);
        let is_in_removed_group = |member: &str| {
            let inner = member.strip_prefix(&prefix).and_then(|rest| rest.split_once('/'));
            inner.is_some_and(|(name, _)| lacks("groups", &format!("{prefix}{name}")))
        };
        self.groups.retain(|other, _| other == id || !is_in_removed_group(&prefix_of(other)));
        self.run_specs.retain(|member, (kind, _)| {
            let is_own_app = *kind == DefinitionKind::App && parent_of(member) == id;
            !(is_in_removed_group(member) || is_own_app && lacks("apps", member))
        });
        let mut conflicts = Vec::new();
        for app in entries(&group["apps"]) {
            conflicts.extend(self.put_run_spec(DefinitionKind::App, app, Request::InGroup));
        }
        conflicts.extend(entries(&group["groups"]).flat_map(|inner| self.put_group(inner)));
        conflicts.extend(conflicts::of_members(group));
        conflicts
    }

    fn put_run_spec(&mut self, kind: DefinitionKind, definition: &Value, request: Request) -> Vec<Conflict> {
        let id = id_of(definition);
        self.add_parents(id);
        let mut form = normal_form(kind, definition, &self.settings);
        set_default(&mut form["role"], self.default_role(id));
        if kind == DefinitionKind::App {
            let base = if request == Request::InGroup { parent_of(id) } else { "/" };
            form["dependencies"] = resolved(&form["dependencies"], base);
            if request == Request::Put {
                form["executorResources"].take();
            }
            add_port_indices(&mut form, definition, request);
            self.keep_service_ports(id, &mut form);
        }
        let form = with_defaults(kind, &form);
        let conflicts = self.conflicts_of_change((kind, id), &form, request);
        self.run_specs.insert(id.to_owned(), (kind, form));
        conflicts
    }

    fn set_group(&mut self, id: &str, dependencies: &Value, enforces_role: bool) {
        let enforces_role = enforces_role && id != "/" && parent_of(id) == "/";
        self.groups.insert(
            id.to_owned(),
            json!({ "dependencies": resolved(dependencies, id), "enforceRole": enforces_role }),
        );
    }

    fn add_parents(&mut self, id: &str) {
        for parent in parents_of(id) {
            if !self.groups.contains_key(parent) {
                self.set_group(parent, &Value::Null, self.enforces_role_by_default());
            }
        }
    }

    fn enforces_role_by_default(&self) -> bool {
        self.settings["new_group_enforce_role"] == "Top"
    }

    /// Returns the name of the group at the top level if that group enforces its role, and otherwise Marathon's own role.
    fn default_role(&self, id: &str) -> Value {
        let enforcing = parents_of(id)
            .find(|group| self.groups.get(*group).is_some_and(|own| own["enforceRole"] == true));
        enforcing.map_or_else(|| self.settings["mesos_role"].clone(), |group| group[1..].into())
    }

    /// Replaces each service port 0 by one that the application has had. A 0 that remains stands for a new port.
    fn keep_service_ports(&self, id: &str, form: &mut Value) {
        let ports = |app: &Value| {
            let defined = entries(&app["portDefinitions"]).map(|one| &one["port"]);
            let mapped = entries(&app["container"]["portMappings"]).map(|one| &one["servicePort"]);
            defined.chain(mapped).filter_map(Value::as_u64).collect::<Vec<_>>()
        };
        let limit = |name: &str, default| self.settings[name].as_u64().unwrap_or(default);
        let (range, taken) = (limit("local_port_min", 10_000)..=limit("local_port_max", 20_000), ports(form));
        let earlier = self.get(DefinitionKind::App, id).map(ports).unwrap_or_default();
        let mut free = earlier.into_iter().filter(|port| range.contains(port) && !taken.contains(port));
        for (list, field) in [("/portDefinitions", "port"), ("/container/portMappings", "servicePort")] {
            entries_mut(form, list)
                .filter(|one| one[field] == 0)
                .for_each(|one| one[field] = free.next().into());
        }
    }
}

impl fmt::Debug for StoredDefinitions {
    /// Prints only the ids, since definitions can have passwords.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_set().entries(self.run_specs.keys()).finish()
    }
}

/// Gives the first port to each health check that names no port. In a group, Marathon does so only if the definition has ports of its own.
fn add_port_indices(form: &mut Value, given: &Value, request: Request) {
    let source = if request == Request::InGroup { given } else { &*form };
    let has_container = source["container"].is_object() || source["ipAddress"].is_object();
    if entries(&source["portDefinitions"]).next().is_some() || has_container && !uses_host_network(form) {
        let checks = entries_mut(form, "/healthChecks")
            .filter(|one| one["protocol"] != "COMMAND" && one["port"].is_null());
        checks.for_each(|check| set_default(&mut check["portIndex"], 0.into()));
    }
}

/// Makes a list of ids absolute, and sorts it.
fn resolved(ids: &Value, base: &str) -> Value {
    let resolve = |id: &str| {
        let mut parts = Vec::new();
        for part in if id.starts_with('/') { "" } else { base }.split('/').chain(id.split('/')) {
            match part {
                "" | "." => {}
                ".." => drop(parts.pop()),
                _ => parts.push(part),
            }
        }
        format!("/{}", parts.join("/"))
    };
    entries(ids)
        .filter_map(Value::as_str)
        .map(resolve)
        .collect::<std::collections::BTreeSet<_>>()
        .into_iter()
        .collect()
}

fn id_of(definition: &Value) -> &str {
    definition["id"].as_str().unwrap_or("/")
}

fn prefix_of(group: &str) -> String {
    format!("{}/", group.trim_end_matches('/'))
}

fn parent_of(id: &str) -> &str {
    parents_of(id).last().unwrap_or("/")
}

/// Lists the groups around an id, from `/` inwards.
fn parents_of(id: &str) -> impl Iterator<Item = &str> {
    id.match_indices('/').map(|(at, _)| &id[..at.max(1)])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Makes JSON with the names of real fields and values of any type.
    fn any_definition() -> impl Strategy<Value = Value> {
        let names = "id apps groups container docker portMappings portDefinitions ports uris ipAddress discovery networks mode volumes \
            persistent healthChecks readinessChecks scheduling unreachableStrategy containers endpoints dependencies network";
        let name = prop::sample::select(names.split_whitespace().map(str::to_owned).collect::<Vec<_>>());
        let leaves = vec![
            json!(null),
            json!(0),
            json!("/a/b"),
            json!("é"),
            json!("disabled"),
            json!("BRIDGE"),
            json!({}),
            json!([]),
        ];
        prop::sample::select(leaves).prop_recursive(5, 200, 12, move |inner| {
            let object =
                prop::collection::vec((name.clone(), inner.clone()), 0..12).prop_map(Value::from_iter);
            prop_oneof![3 => object, 1 => prop::collection::vec(inner, 0..3).prop_map(Value::from)]
        })
    }

    proptest! {
        #[test]
        fn any_json_can_be_put(definition in any_definition()) {
            let mut stored = StoredDefinitions::default();
            for kind in [DefinitionKind::App, DefinitionKind::Pod, DefinitionKind::Group] {
                stored.put(kind, &definition);
            }
        }
    }
}
