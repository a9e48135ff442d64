//! A stored definition without the values that Marathon would add by itself.

use serde_json::Value;

use super::{
    FieldShape, IgnoredField, StoredDefinitions, id_of, normal_form::normal_form, schema::MAY_BE_EMPTY,
};
use crate::DefinitionKind;

/// Fields that keep their defaults, since Marathon requires some of them, or a reader needs them.
const UNSHORTENED: [&str; 9] = [
    "containerPort",
    "executorResources",
    "mode",
    "resources",
    "scaling",
    "seccomp",
    "type",
    "upgrade",
    "upgradeStrategy",
];
/// The objects and the names of the fields whose defaults are objects, or depend on other fields.
const COMPLETED: [(&str, &str); 11] = [
    ("", "executorResources"),
    ("", "networks"),
    ("", "residency"),
    ("", "scaling"),
    ("", "scheduling"),
    ("", "unreachableStrategy"),
    ("", "upgradeStrategy"),
    ("/scheduling", "backoff"),
    ("/scheduling", "placement"),
    ("/scheduling", "unreachableStrategy"),
    ("/scheduling", "upgrade"),
];

impl StoredDefinitions {
    /// Removes the defaults from an application or a pod. Assigned service ports and unknown fields stay.
    pub fn without_defaults(&self, kind: DefinitionKind, definition: &Value) -> Value {
        let meaning =
            |json: &Value| (normal_form(kind, json, &self.settings), IgnoredField::all_of(kind, json));
        let mut short = definition.clone();
        remove_defaults(&mut short, FieldShape::of(kind));
        for (object, name) in COMPLETED {
            let shorter = without(short.clone(), object, name);
            if meaning(&shorter) == meaning(&short) {
                short = shorter;
            }
        }
        if short["role"] == self.default_role(id_of(definition)) { without(short, "", "role") } else { short }
    }
}

fn remove_defaults(value: &mut Value, shape: FieldShape) {
    match value {
        Value::Array(entries) => entries.iter_mut().for_each(|entry| remove_defaults(entry, shape.entry())),
        Value::Object(fields) => fields.retain(|name, value| {
            if UNSHORTENED.contains(&name.as_str()) {
                return true;
            }
            remove_defaults(value, shape.field(name));
            MAY_BE_EMPTY.contains(&name.as_str()) || !shape.field(name).has_default(value)
        }),
        _ => {}
    }
}

fn without(mut definition: Value, object: &str, name: &str) -> Value {
    if let Some(Value::Object(fields)) = definition.pointer_mut(object) {
        fields.remove(name);
    }
    definition
}
