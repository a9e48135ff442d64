//! The fields of applications and pods in Marathon 1.11, with their defaults.
//!
//! `schema.json` has the shape of a definition, with these values:
//!
//! | value | meaning |
//! | --- | --- |
//! | `null` | a field without a default that has a text, or lists or objects of texts |
//! | `"#number"`, `"#boolean"`, `"#any"` | a field of that type without a default |
//! | `{}` | a map with keys that the user chooses |
//! | `[X]` | a list of X |
//! | `"#name"` | the entry with that name at the top of the file |
//! | `"A\|B"` | a choice, which Marathon reads in upper or lower case. The first choice is the default, unless it is empty |
//! | any other number, text or boolean | the default |

use std::sync::LazyLock;

use serde_json::{Map, Value};

use crate::DefinitionKind;

pub(super) static SCHEMA: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("schema.json")).unwrap_or_default());

/// Lists in which neither the order nor a repetition counts.
const SETS: [&str; 5] =
    ["acceptedResourceRoles", "constraints", "dependencies", "healthChecks", "httpStatusCodesForReady"];
/// Lists that get a default entry if they are omitted, and not if they are empty.
pub(super) const MAY_BE_EMPTY: [&str; 3] = ["portDefinitions", "portMappings", "ports"];

/// A field of a definition that Marathon accepts and does not store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IgnoredField {
    /// Name with its parents, such as `healthChecks[0].intervall`.
    pub path: String,
    /// The names that Marathon knows at this place.
    pub known: Vec<&'static str>,
}

impl IgnoredField {
    /// Lists the fields of an application or a pod that Marathon does not know, at any depth.
    pub fn all_of(kind: DefinitionKind, definition: &Value) -> Vec<Self> {
        let mut ignored = Vec::new();
        complete(definition, &SCHEMA[kind.name()], "", &mut ignored);
        ignored
    }
}

/// Returns the known fields of an application or a pod, with their defaults.
///
/// The result has an object or a list only where the schema has one, so that callers can assign to its fields.
pub(super) fn with_defaults(kind: DefinitionKind, definition: &Value) -> Value {
    let completed = complete(definition, &SCHEMA[kind.name()], "", &mut Vec::new());
    if completed.is_object() { completed } else { Map::new().into() }
}

fn complete(value: &Value, shape: &'static Value, path: &str, ignored: &mut Vec<IgnoredField>) -> Value {
    let name = path.rsplit('.').next().unwrap_or_default();
    match (shape, value) {
        (Value::String(entry), _) if entry.starts_with('#') => {
            complete(value, &SCHEMA[&entry[1..]], path, ignored)
        }
        (Value::String(choices), _) if choices.contains('|') => {
            let is_given =
                |choice: &&str| value.as_str().is_none_or(|given| given.eq_ignore_ascii_case(choice));
            choices.split('|').find(is_given).filter(|choice| !choice.is_empty()).into()
        }
        (_, Value::String(_)) if name == "unreachableStrategy" => "disabled".into(),
        (Value::Object(known), Value::Object(given)) if known.is_empty() && given.is_empty() => Value::Null,
        (Value::Object(known), Value::Object(_)) if known.is_empty() => value.clone(),
        (Value::Object(known), Value::Object(given)) => {
            let path_of =
                |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
            ignored.extend(given.keys().filter(|name| !known.contains_key(*name)).map(|name| IgnoredField {
                path: path_of(name),
                known: known.keys().map(String::as_str).collect(),
            }));
            let fields = known
                .iter()
                .map(|(name, shape)| (name.clone(), complete(&value[name], shape, &path_of(name), ignored)));
            Value::Object(fields.filter(|(_, value)| !value.is_null()).collect())
        }
        (Value::Array(shapes), Value::Array(given)) if !given.is_empty() || MAY_BE_EMPTY.contains(&name) => {
            let entries = given.iter().enumerate();
            let entries =
                entries.map(|(at, one)| complete(one, &shapes[0], &format!("{path}[{at}]"), ignored));
            let mut entries = entries.filter(|one| !one.is_null()).collect::<Vec<_>>();
            if SETS.contains(&name) {
                entries.sort_by_cached_key(Value::to_string);
                entries.dedup();
            }
            entries.into()
        }
        // Marathon refuses any other value in the place of an object, or reads it as an object without fields.
        (Value::Object(known), _) if !known.is_empty() && (!value.is_null() || path.ends_with(']')) => {
            complete(&Map::new().into(), shape, path, ignored)
        }
        (Value::Object(_) | Value::Array(_), _) => Value::Null,
        (default, Value::Null) => default.clone(),
        // 1.0 is the same number as 1.
        _ => value
            .as_f64()
            .filter(|number| number.fract() == 0.0)
            .map_or_else(|| value.clone(), |number| (number as i64).into()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn unknown_fields_are_found_at_any_depth_and_keys_of_maps_are_not() {
        let app = json!({ "instance": 2, "labels": { "any": "x" }, "healthChecks": [{ "intervall": 5 }] });
        let ignored = IgnoredField::all_of(DefinitionKind::App, &app);
        assert_eq!(
            ignored.iter().map(|one| &*one.path).collect::<Vec<_>>(),
            ["instance", "healthChecks[0].intervall"]
        );
        assert!(ignored[1].known.contains(&"intervalSeconds"));
    }
}
