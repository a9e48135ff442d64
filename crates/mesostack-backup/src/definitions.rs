//! Marathon's definitions, without what only a running Marathon knows.

use mesos::{DefinitionKind, Marathon};
use mesostack_node::marathon_definition::{cleaned, is_id};
use serde_json::{Map, Value};
use tokio::time::Instant;

/// Definitions that Marathon's API accepts as they are.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Definitions {
    /// Groups with their dependencies and roles, without what is in them.
    pub groups: Vec<Value>,
    pub apps: Vec<Value>,
    pub pods: Vec<Value>,
}

impl Definitions {
    /// Reads all definitions from Marathon.
    ///
    /// # Errors
    /// Marathon does not answer by `deadline`, or its answer cannot be decoded.
    pub async fn read(marathon: &Marathon, deadline: Instant) -> Result<Self, mesos::Error> {
        let groups = marathon.groups(deadline).await?;
        let apps = marathon.apps(deadline).await?;
        let pods = marathon.pods(deadline).await?;
        Ok(Self::of(&groups, apps, pods))
    }

    pub(super) fn of(root: &Value, apps: Vec<Value>, pods: Vec<Value>) -> Self {
        let mut groups = Vec::new();
        add_groups(root, 1, &mut groups);
        let clean = |definitions: Vec<Value>| {
            let mut definitions = definitions.into_iter().map(cleaned).collect::<Vec<_>>();
            definitions.sort_by(|one, other| id(one).cmp(id(other)));
            definitions
        };
        Self { groups, apps: clean(apps), pods: clean(pods) }
    }

    /// Returns all definitions in the order in which Marathon can get them.
    pub(super) fn all(&self) -> impl Iterator<Item = (DefinitionKind, &Value)> {
        let kinds = [
            (DefinitionKind::Group, &self.groups),
            (DefinitionKind::App, &self.apps),
            (DefinitionKind::Pod, &self.pods),
        ];
        kinds.into_iter().flat_map(|(kind, all)| all.iter().map(move |definition| (kind, definition)))
    }

    /// Returns the definition of an application or a pod.
    pub fn find(&self, id: &str) -> Option<&Value> {
        self.apps.iter().chain(&self.pods).find(|definition| definition["id"] == id)
    }

    /// Returns a definition whose id Marathon would not accept.
    pub(super) fn invalid(&self) -> Option<&Value> {
        self.all().map(|(_, definition)| definition).find(|definition| !is_id(id(definition)))
    }
}

/// Returns the id of a definition, or an empty text.
pub(super) fn id(definition: &Value) -> &str {
    definition["id"].as_str().unwrap_or_default()
}

/// Adds the groups below `group`, each before those in it. `level` is the depth of its children: 1 for those of the root.
fn add_groups(group: &Value, level: usize, groups: &mut Vec<Value>) {
    for child in group["groups"].as_array().into_iter().flatten() {
        let mut fields = Map::new();
        fields.insert("id".to_owned(), child["id"].clone());
        fields.insert(
            "dependencies".to_owned(),
            child["dependencies"].as_array().cloned().unwrap_or_default().into(),
        );
        // Only a group of the first level can have a role.
        if let Some(enforce) = child.get("enforceRole").filter(|enforce| level == 1 && enforce.is_boolean()) {
            fields.insert("enforceRole".to_owned(), enforce.clone());
        }
        groups.push(Value::Object(fields));
        add_groups(child, level + 1, groups);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_a_running_marathon_adds_is_left_out() {
        let app = json!({
            "id": "/sleep", "cmd": "sleep 3600", "instances": 2, "version": "2026-12-18T02:00:41.830Z",
            "versionInfo": {}, "tasksRunning": 2, "tasks": [{}], "deployments": [], "args": null,
            "fetch": [], "uris": [], "ports": [10000],
        });
        let kept =
            json!({ "id": "/sleep", "cmd": "sleep 3600", "instances": 2, "fetch": [], "ports": [10000] });
        assert_eq!(Definitions::of(&Value::Null, vec![app], vec![]).apps, [kept]);
    }

    #[test]
    fn groups_are_listed_from_the_outside_in() {
        let tree = json!({ "id": "/", "groups": [
            { "id": "/shop", "enforceRole": true, "version": "x", "dependencies": ["/db"], "groups": [
                { "id": "/shop/web", "enforceRole": false, "dependencies": [], "groups": [] } ] },
        ] });
        let groups = Definitions::of(&tree, vec![], vec![]).groups;
        let expected = [
            json!({ "id": "/shop", "dependencies": ["/db"], "enforceRole": true }),
            json!({ "id": "/shop/web", "dependencies": [] }),
        ];
        assert_eq!(groups, expected);
    }
}
