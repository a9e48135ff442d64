//! Applications and their deployments. This module uses no clock and no network: all times are parameters.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

mod constraints;
mod definition;
mod events;
mod history;
mod placement;
mod views;

pub(super) use self::views::Embed;

use self::definition::{Definition, add_port_indices, with_defaults};
use crate::task::{Status, Task};

/// All applications, by id.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Apps {
    apps: BTreeMap<String, App>,
    deployments: Vec<Deployment>,
    /// Set if there are changes that ZooKeeper does not have yet.
    #[serde(skip)]
    pub(super) unsaved: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct App {
    /// The posted definition, with its role.
    definition: Map<String, Value>,
    instances: usize,
    cpus: f64,
    mem: f64,
    version: String,
    /// The version of the last change of more than `instances`.
    configured: Option<String>,
    tasks: Vec<Placed>,
    last_failure: Option<Placed>,
    /// The Unix time at which the delay before the next launch began, and its length in seconds.
    delay: Option<(f64, f64)>,
    waiting: Option<Waiting>,
    /// The latest earlier definitions by their versions.
    earlier: BTreeMap<String, Map<String, Value>>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Placed {
    id: String,
    agent_id: String,
    host: String,
    ip: String,
    ports: Vec<u16>,
    /// The Unix time of the placement.
    since: f64,
    version: String,
    /// Set if the definition has changed since, so that the task must be replaced.
    outdated: bool,
    status: Status,
}

/// The state of an application with tasks that are not placed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Waiting {
    since: f64,
    /// The first reason of each agent on which the next task does not fit.
    declined: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Deployment {
    id: String,
    version: String,
    app: String,
}

/// The reason why a change is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Refused {
    #[error("An app with id [{0}] already exists.")]
    Exists(String),
    #[error("App '{0}' does not exist")]
    Unknown(String),
    /// A definition with an invalid field.
    #[error("{message}")]
    Invalid { message: &'static str, path: String, error: String },
    /// A definition that only the real programs can run.
    #[error(
        "This is mesostack's stand-in for Marathon, which can't run {what}. Use an image with real packages."
    )]
    Unsupported { path: String, what: String },
    #[error(
        "App is locked by one or more deployments. Override with the option '?force=true'. View details at \
         '/v2/deployments/<DEPLOYMENT_ID>'."
    )]
    Locked(Vec<String>),
}

impl Refused {
    fn json(path: &str, error: &str) -> Self {
        Self::Invalid { message: "Invalid JSON", path: path.to_owned(), error: error.to_owned() }
    }

    fn invalid(path: &str, error: &str) -> Self {
        Self::Invalid { message: "Object is not valid", path: path.to_owned(), error: error.to_owned() }
    }

    pub(super) fn unsupported(path: &str, what: &str) -> Self {
        Self::Unsupported { path: path.to_owned(), what: what.to_owned() }
    }

    pub(super) fn status(&self) -> u16 {
        match self {
            Self::Exists(_) | Self::Locked(_) => 409,
            Self::Unknown(_) => 404,
            Self::Invalid { .. } | Self::Unsupported { .. } => 422,
        }
    }
}

/// The ids of a change. The caller makes them, so that this module needs no clock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) deployment: String,
    pub(super) version: String,
    pub(super) force: bool,
    /// Missing fields of an update keep their values.
    pub(super) partial: bool,
    /// Marathon's `mesos_role`.
    pub(super) role: String,
}

impl Apps {
    /// Creates an application.
    pub(super) fn create(
        &mut self,
        definition: Map<String, Value>,
        change: &Change,
    ) -> Result<String, Refused> {
        let id = id_of(&definition)?;
        if self.apps.contains_key(&id) {
            return Err(Refused::Exists(id));
        }
        self.put(id.clone(), definition, change)?;
        Ok(id)
    }

    /// Creates or changes an application as a `PUT` or a `PATCH` does. Returns true for a new application.
    pub(super) fn update(
        &mut self,
        id: &str,
        mut given: Map<String, Value>,
        change: &Change,
    ) -> Result<bool, Refused> {
        add_port_indices(&mut given);
        // Marathon erases these fields if an update omits them, and a complete definition never sets the second one.
        given.entry("resourceLimits").or_insert(Value::Null);
        let executor = given.remove("executorResources").filter(|_| change.partial);
        given.insert("executorResources".to_owned(), executor.into());
        self.merge(id, given, change)
    }

    /// Creates or changes a member of a group's definition.
    pub(super) fn update_member(
        &mut self,
        id: &str,
        mut given: Map<String, Value>,
        change: &Change,
    ) -> Result<bool, Refused> {
        if given.contains_key("portDefinitions") {
            add_port_indices(&mut given);
        }
        self.merge(id, given, change)
    }

    fn merge(&mut self, id: &str, given: Map<String, Value>, change: &Change) -> Result<bool, Refused> {
        let known = self.apps.get(id).map(|app| app.definition.clone());
        let is_new = known.is_none();
        let mut definition = known.filter(|_| change.partial).unwrap_or_default();
        definition.extend(given);
        definition.insert("id".into(), id.into());
        self.put(id_of(&definition)?, definition, change)?;
        Ok(is_new)
    }

    pub(super) fn delete(&mut self, id: &str, change: &Change) -> Result<(), Refused> {
        self.check_lock(id, change)?;
        self.apps.remove(id).ok_or_else(|| Refused::Unknown(id.to_owned()))?;
        self.deployments.retain(|deployment| deployment.app != id);
        self.deploy(id, change);
        Ok(())
    }

    /// Lists the ids of the applications below a group.
    pub(super) fn below(&self, group: &str) -> Vec<String> {
        let prefix = format!("{}/", group.trim_end_matches('/'));
        self.apps.keys().filter(|id| id.starts_with(&prefix)).cloned().collect()
    }

    /// Kills tasks, and returns them. With `scaling`, they are not launched again.
    pub(super) fn kill(&mut self, tasks: &[String], scaling: Option<&Change>) -> Result<Vec<Value>, Refused> {
        let mut killed = Vec::new();
        let mut changed = self.clone();
        for (id, app) in
            self.apps.iter().filter(|(_, app)| app.tasks.iter().any(|task| tasks.contains(&task.id)))
        {
            let own = app
                .shown_tasks(id)
                .into_iter()
                .filter(|task| tasks.iter().any(|id| task["id"] == id.as_str()));
            let own = own.collect::<Vec<_>>();
            if let Some(change) = scaling {
                let instances = Map::from_iter([(
                    "instances".to_owned(),
                    app.instances.saturating_sub(own.len()).into(),
                )]);
                changed.merge(id, instances, change)?;
            }
            killed.extend(own);
        }
        changed.apps.values_mut().for_each(|app| app.tasks.retain(|task| !tasks.contains(&task.id)));
        *self = Self { unsaved: true, ..changed };
        Ok(killed)
    }

    fn put(
        &mut self,
        id: String,
        mut definition: Map<String, Value>,
        change: &Change,
    ) -> Result<(), Refused> {
        definition.entry("role").or_insert_with(|| change.role.as_str().into());
        let Definition { instances, cpus, mem, role, .. } = Definition::read(&definition)?;
        if constraints::stop_marathon(definition.get("constraints")) {
            let error = "GROUP_BY needs the number of groups: without it, the real Marathon launches nothing any more";
            return Err(Refused::invalid("/constraints", error));
        }
        // An application in a group may also have the role of its top-level group.
        let group = id.trim_start_matches('/').split_once('/').map(|(group, _)| group);
        if role != change.role && Some(role.as_str()) != group {
            return Err(Refused::invalid(
                "/role",
                &format!("got {role}, expected one of: [{}]", change.role),
            ));
        }
        let configuration = |definition: &Map<String, Value>| {
            let mut fields = with_defaults(definition);
            fields.retain(|name, _| name != "id" && name != "instances");
            fields
        };
        // Marathon makes no deployment for the definition that it has.
        if self.apps.get(&id).is_some_and(|app| {
            app.instances == instances && configuration(&app.definition) == configuration(&definition)
        }) {
            return Ok(());
        }
        self.check_lock(&id, change)?;
        let mut app = self.apps.remove(&id).unwrap_or_default();
        app.keep_version();
        if configuration(&app.definition) != configuration(&definition) {
            app.tasks.iter_mut().for_each(|task| task.outdated = true);
            app.configured = Some(change.version.clone());
            app.delay = None;
        }
        let version = change.version.clone();
        self.apps.insert(id.clone(), App { definition, instances, cpus, mem, version, ..app });
        self.deployments.retain(|deployment| deployment.app != id);
        self.deploy(&id, change);
        Ok(())
    }

    fn check_lock(&self, id: &str, change: &Change) -> Result<(), Refused> {
        let locks: Vec<String> = self
            .deployments
            .iter()
            .filter(|deployment| deployment.app == id)
            .map(|deployment| deployment.id.clone())
            .collect();
        if locks.is_empty() || change.force { Ok(()) } else { Err(Refused::Locked(locks)) }
    }

    fn deploy(&mut self, id: &str, change: &Change) {
        self.deployments.push(Deployment {
            id: change.deployment.clone(),
            version: change.version.clone(),
            app: id.to_owned(),
        });
        self.unsaved = true;
    }

    /// All tasks, in the format for the master. An agent ignores changes to a task that it has started.
    pub(super) fn tasks(&self) -> Vec<Task> {
        let mut tasks = Vec::new();
        for (id, app) in &self.apps {
            let Ok(definition) = Definition::read(&app.definition) else { continue };
            tasks.extend(app.tasks.iter().map(|task| Task {
                id: task.id.clone(),
                name: id.trim_start_matches('/').to_owned(),
                agent_id: task.agent_id.clone(),
                cpus: app.cpus,
                mem: app.mem,
                command: definition.command.clone(),
                arguments: definition.arguments.clone(),
                since: task.since,
                user: definition.user.clone(),
                role: Some(definition.role.clone()),
                environment: environment(id, &definition, task),
                ports: task.ports.clone(),
                checks: definition.checks(&task.ports).unwrap_or_default(),
                kill_grace: definition.kill_grace,
                downloads: definition.downloads.clone(),
            }));
        }
        tasks
    }
}

/// The variables that Marathon gives a task.
fn environment(id: &str, definition: &Definition, task: &Placed) -> BTreeMap<String, String> {
    let own = [("HOST", task.host.as_str()), ("MESOS_TASK_ID", &task.id), ("MARATHON_APP_ID", id)];
    let mut variables = BTreeMap::from(own.map(|(name, value)| (name.to_owned(), value.to_owned())));
    variables.insert("MARATHON_APP_VERSION".to_owned(), task.version.clone());
    let ports: Vec<String> = task.ports.iter().map(u16::to_string).collect();
    if let Some(first) = ports.first() {
        variables.extend([("PORT".to_owned(), first.clone()), ("PORTS".to_owned(), ports.join(","))]);
    }
    for (index, (port, wanted)) in ports.into_iter().zip(&definition.ports).enumerate() {
        variables
            .extend(wanted.name.iter().map(|name| (format!("PORT_{}", name.to_uppercase()), port.clone())));
        variables.insert(format!("PORT{index}"), port);
    }
    variables.extend(definition.environment.clone());
    variables
}

/// The absolute id of a definition.
fn id_of(definition: &Map<String, Value>) -> Result<String, Refused> {
    let id = definition.get("id").and_then(Value::as_str).unwrap_or_default();
    let id = format!("/{}", id.trim_matches('/'));
    let legal = |part: &str| {
        let end =
            |byte: Option<&u8>| byte.is_some_and(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit());
        let bytes = part.as_bytes();
        let inner = |byte: &u8| end(Some(byte)) || matches!(byte, b'-' | b'.');
        end(bytes.first()) && end(bytes.last()) && bytes.iter().all(inner)
    };
    if id.split('/').skip(1).all(legal) { Ok(id) } else { Err(Refused::json("/id", "error.pattern")) }
}

#[cfg(test)]
mod tests;
