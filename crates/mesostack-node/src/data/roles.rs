//! Marathon's role in Mesos, and the move of its applications to another one.
//!
//! Each application stores its role. Directly under `/` only Marathon's own role is valid, and one invalid application makes
//! Marathon refuse every change. So all of them move in one request. Applications in groups may keep their role.

use std::fmt;

use mesostack_config::{Spec, UNPRIVILEGED_USER};
use serde::Serialize;
use serde_json::{Value, json};

use crate::protection::Protection;

/// The role of a framework that names none. It cannot have persistent volumes.
const DEFAULT_ROLE: &str = "*";

/// Returns the role that the file gives Marathon.
pub fn marathon_role(spec: &Spec) -> &str {
    let of_tasks = spec.tasks.as_ref().map(|tasks| tasks.role.as_str());
    spec.program_flags.marathon.text("mesos_role").or(of_tasks).unwrap_or(DEFAULT_ROLE)
}

/// Returns true if the file gives Marathon a role, which persistent volumes need.
pub fn has_role(spec: &Spec) -> bool {
    marathon_role(spec) != DEFAULT_ROLE
}

/// Returns the user of Marathon's tasks that name none. Marathon's own user does not exist on agents.
pub fn marathon_user(spec: &Spec) -> &str {
    if spec.has_unasked_root() { "root" } else { spec.named_task_user().unwrap_or(UNPRIVILEGED_USER) }
}

/// Returns true if Marathon has a principal. Marathon reserves only with a principal, and Mesos never lets it get one later.
pub fn has_principal(spec: &Spec, protection: Protection) -> bool {
    protection.frameworks || spec.program_flags.marathon.text("mesos_authentication_principal").is_some()
}

/// The role of the leading Marathon, and the definitions that it has stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredRoles {
    /// `None` if Marathon does not report a role.
    pub role: Option<String>,
    pub apps: Vec<Value>,
    pub pods: Vec<Value>,
}

/// The move of Marathon's applications to a role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RoleChange {
    /// Marathon's present role. It is the new one if an earlier run was interrupted.
    pub from: String,
    pub to: String,
    /// Ids of the applications that move, and so restart.
    pub restarts: Vec<String>,
    #[serde(skip)]
    pub(crate) updates: Vec<Value>,
    /// Pods and applications that cannot move, each with its role.
    #[serde(skip)]
    unmovable: Vec<String>,
}

impl RoleChange {
    /// Finds what has to move to the role `to`. Returns `None` if Marathon and its definitions have it already.
    pub fn of(stored: &StoredRoles, to: &str) -> Option<Self> {
        let from = stored.role.clone()?;
        let mut change =
            Self { from, to: to.to_owned(), restarts: vec![], updates: vec![], unmovable: vec![] };
        for DefinitionWithRole { id, role, json: app } in invalid_with(to, &stored.apps) {
            let mut volumes = app["container"]["volumes"].as_array().into_iter().flatten();
            if volumes.any(|volume| volume["persistent"].is_object()) {
                change.unmovable.push(format!("{id} has persistent volumes under the role {role}"));
                continue;
            }
            let mut update = json!({ "id": id, "role": role });
            if let Some(accepted) = app.get("acceptedResourceRoles").filter(|accepted| accepted.is_array()) {
                update["acceptedResourceRoles"] = accepted.clone();
            }
            set_role(&mut update, to);
            change.restarts.push(id.to_owned());
            change.updates.push(update);
        }
        // Marathon has no request that changes a pod together with anything else.
        let pods = invalid_with(to, &stored.pods)
            .map(|DefinitionWithRole { id, role, .. }| format!("the pod {id} has the role {role}"));
        change.unmovable.extend(pods);
        (change.from != to || !change.updates.is_empty() || !change.unmovable.is_empty()).then_some(change)
    }

    /// Checks that everything can move.
    ///
    /// # Errors
    /// The pods and applications that cannot.
    pub fn check(&self) -> Result<(), RoleConflict> {
        if self.unmovable.is_empty() {
            Ok(())
        } else {
            Err(RoleConflict { role: self.to.clone(), unmovable: self.unmovable.clone() })
        }
    }
}

impl fmt::Display for RoleChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, restarts, .. } = self;
        if from == to {
            write!(f, "Marathon's applications get its role {to}; ")?
        } else {
            write!(f, "Marathon's role changes from {from} to {to}; ")?
        }
        if restarts.is_empty() {
            f.write_str("no application restarts")
        } else {
            write!(f, "these applications restart: {}", restarts.join(", "))
        }
    }
}

/// Pods and applications that cannot move to Marathon's new role.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("with the role {role}, Marathon refuses all changes: {}", unmovable.join("; "))]
pub struct RoleConflict {
    role: String,
    unmovable: Vec<String>,
}

impl RoleConflict {
    /// The next steps.
    pub const HELP: &'static str = "give Marathon that role in the file, and run `mesostack apply`. To change the role \
        afterwards, first delete these applications, or create them in a group such as /old; deleting an application \
        destroys its persistent volumes";
}

/// An application or a pod that names its role.
struct DefinitionWithRole<'a> {
    id: &'a str,
    role: &'a str,
    json: &'a Value,
}

/// Lists the definitions directly under `/` that have another role, each with its id and its role.
fn invalid_with<'a>(role: &str, definitions: &'a [Value]) -> impl Iterator<Item = DefinitionWithRole<'a>> {
    let all = definitions.iter().filter_map(|json| {
        Some(DefinitionWithRole { id: json["id"].as_str()?, role: json["role"].as_str()?, json })
    });
    all.filter(move |definition| {
        definition.role != role && !definition.id.trim_start_matches('/').contains('/')
    })
}

/// Gives an application or a pod another role. It then accepts resources of that role in place of those of its old one.
pub fn set_role(definition: &mut Value, role: &str) {
    definition["role"] = role.into();
    for path in ["/acceptedResourceRoles", "/scheduling/placement/acceptedResourceRoles"] {
        if let Some(Value::Array(accepted)) = definition.pointer_mut(path) {
            for name in accepted.iter_mut().filter(|name| *name != DEFAULT_ROLE) {
                *name = role.into();
            }
            accepted.dedup();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(from: &str, apps: Value, pods: Value, to: &str) -> Option<RoleChange> {
        let list = |all: Value| all.as_array().cloned().unwrap();
        RoleChange::of(&StoredRoles { role: Some(from.to_owned()), apps: list(apps), pods: list(pods) }, to)
    }

    #[test]
    fn only_applications_directly_under_the_root_move() {
        let apps = json!([
            { "id": "/web", "role": "old", "cmd": "serve", "acceptedResourceRoles": ["*", "old"] },
            { "id": "/moved", "role": "new" },
            { "id": "/shop/db", "role": "old", "container": { "volumes": [{ "persistent": { "size": 9 } }] } },
            { "id": "/of-a-release-without-roles" },
        ]);
        let pods = json!([{ "id": "/shop/pod", "role": "old" }]);
        let to_new = change("old", apps.clone(), pods.clone(), "new").unwrap();
        assert_eq!(
            to_new.updates,
            [json!({ "id": "/web", "role": "new", "acceptedResourceRoles": ["*", "new"] })]
        );
        assert_eq!(
            to_new.to_string(),
            "Marathon's role changes from old to new; these applications restart: /web"
        );
        assert_eq!(to_new.check(), Ok(()));
        assert_eq!(change("old", apps, pods, "*").unwrap().updates[0]["acceptedResourceRoles"], json!(["*"]));
        assert_eq!(change("new", json!([{ "id": "/web", "role": "new" }]), json!([]), "new"), None);
    }

    #[test]
    fn pods_and_applications_with_volumes_cannot_move() {
        let apps =
            json!([{ "id": "/db", "role": "old", "container": { "volumes": [{}, { "persistent": {} }] } }]);
        let conflict = change("old", apps, json!([{ "id": "/pod", "role": "old" }]), "new").unwrap().check();
        assert_eq!(
            conflict.unwrap_err().to_string(),
            "with the role new, Marathon refuses all changes: /db has persistent volumes under the role old; the pod /pod has \
             the role old"
        );
    }
}
