//! The JSON Schema of files with definitions, for editors.
//!
//! The fields, their types and their defaults are those of [`FieldShape`]. An editor sees a file before its variables are filled
//! in, and reads a YAML value without regard to its field. So the schema also allows what `values.rs` converts.

#[cfg(test)]
mod tests;

use mesos::{DefinitionKind, FieldShape, ScalarType};
use mesostack_node::marathon_definition::ADDED;
use serde_json::{Map, Value, json};

use crate::definition::MEMBER_LISTS;

/// The descriptions of fields, by the end of their paths.
const DESCRIPTIONS: &str = include_str!("descriptions.toml");
/// The pattern of a text with a variable.
const VARIABLE: &str = r"\$\{ *var\.";
/// Fields that have lists or objects where [`FieldShape`] knows only texts.
const NESTED_TEXTS: [&str; 5] = ["credential", "env", "environment", "options", "secrets"];
const BOOLEAN_WORDS: [&str; 6] = ["true", "false", "yes", "no", "on", "off"];

/// Returns the schema of one document of a file.
pub fn json_schema() -> Value {
    let fields = Fields { descriptions: DESCRIPTIONS.parse().expect("valid TOML") };
    let has = |name: &str| json!({ "required": [name] });
    let mut definitions = Map::new();
    for (_, kind) in MEMBER_LISTS {
        definitions.insert(kind.name().to_owned(), fields.definition(kind));
    }
    let group_or_application = json!({
        "if": { "anyOf": MEMBER_LISTS.map(|(list, _)| has(list)) },
        "then": reference(DefinitionKind::Group.name()),
        "else": reference(DefinitionKind::App.name()),
    });
    let any_kind = json!({ "if": has("containers"), "then": reference(DefinitionKind::Pod.name()), "else": group_or_application });
    definitions.insert("anyKind".to_owned(), any_kind);
    let one_or_list = json!({ "if": { "type": "array" }, "then": { "items": reference("anyKind") }, "else": reference("anyKind") });
    definitions.insert("oneOrList".to_owned(), one_or_list);
    json!({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": format!("Marathon's definitions, as mesostack {} reads them", env!("CARGO_PKG_VERSION")),
        "definitions": definitions,
        // Marathon's replies have the definitions below these keys.
        "if": { "type": "object", "not": has("id"), "anyOf": [has("app"), has("apps")] },
        "then": { "properties": { "app": reference("oneOrList"), "apps": reference("oneOrList") } },
        "else": reference("oneOrList"),
    })
}

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/definitions/{name}") })
}

/// The writer of the fields' schemas. A path has the kind of the definition and the names of fields, with dots between them.
struct Fields {
    descriptions: toml::Table,
}

impl Fields {
    fn definition(&self, kind: DefinitionKind) -> Value {
        let mut schema = self.object(kind.name(), FieldShape::of(kind));
        for name in ADDED {
            schema["properties"][name] = json!({ "description": "a field of Marathon's replies, which mesostack does not send", "doNotSuggest": true });
        }
        schema["required"] = json!(["id"]);
        schema["additionalProperties"] = match kind {
            // An unknown field of a group causes no warning, so a file can keep its anchors there.
            DefinitionKind::Group => json!(true),
            // A field with the value `null` is not sent.
            _ => json!({ "type": "null", "errorMessage": "Marathon does not know this field" }),
        };
        schema
    }

    fn object(&self, path: &str, shape: FieldShape) -> Value {
        let mut properties = Map::new();
        for name in shape.field_names() {
            let field_path = format!("{path}.{name}");
            let mut schema = self.values(&field_path, shape.field(name));
            schema["description"] = self.description(&field_path).map(|(_, text)| text).into();
            if let Some(default) = shape.field(name).default_value() {
                schema["default"] = default;
            }
            properties.insert(name.to_owned(), schema);
        }
        json!({ "type": ["object", "null"], "properties": properties, "additionalProperties": false })
    }

    fn values(&self, path: &str, shape: FieldShape) -> Value {
        let name = path.rsplit('.').next().unwrap_or_default();
        if shape.is_list() {
            let is_of_group = path.strip_suffix(name) == Some("group.");
            let entry = match MEMBER_LISTS.iter().find(|(list, _)| is_of_group && *list == name) {
                Some((_, kind)) => reference(kind.name()),
                None => self.values(path, shape.entry()),
            };
            return json!({ "type": ["array", "null"], "items": entry });
        }
        if shape.field_names().next().is_some() {
            let mut schema = self.object(path, shape);
            if name == "unreachableStrategy" {
                schema["type"] = json!(["object", "string", "null"]);
                schema["pattern"] = words_or_variable(&["disabled"]).into();
            }
            return schema;
        }
        if shape.is_collection() {
            return json!({ "type": ["object", "null"], "additionalProperties": self.values(path, shape.field("")) });
        }
        scalar(path, name, shape)
    }

    /// Returns the longest end of the path that has a description, with that description.
    fn description<'a>(&'a self, path: &'a str) -> Option<(&'a str, &'a str)> {
        let mut ends = std::iter::successors(Some(path), |end| Some(end.split_once('.')?.1));
        ends.find_map(|end| Some((end, self.descriptions.get(end)?.as_str()?)))
    }
}

fn scalar(path: &str, name: &str, shape: FieldShape) -> Value {
    let choices = Vec::from_iter(shape.choices());
    match shape.scalar_type() {
        Some(ScalarType::Number) if path.contains(".resourceLimits.") => {
            or_text("number", &words_or_variable(&["unlimited"]), "a number, or unlimited")
        }
        Some(ScalarType::Number) if name == "instances" => {
            let mut schema = or_text("integer", VARIABLE, "a whole number");
            schema["minimum"] = 0.into();
            schema
        }
        Some(ScalarType::Number) => or_text("number", VARIABLE, "a number"),
        Some(ScalarType::Boolean) => or_text("boolean", &words_or_variable(&BOOLEAN_WORDS), "true or false"),
        Some(ScalarType::Text) if !choices.is_empty() => {
            json!({ "anyOf": [{ "enum": choices }, { "type": ["string", "null"], "pattern": words_or_variable(&choices) }] })
        }
        Some(ScalarType::Text) if name == "constraints" => json!({ "type": "array" }),
        Some(ScalarType::Text) if !NESTED_TEXTS.contains(&name) => {
            json!({ "type": ["string", "number", "boolean", "null"] })
        }
        Some(ScalarType::Text) | None => json!({}),
    }
}

/// Returns the schema of a value that has this type, or is a text with this pattern.
fn or_text(json_type: &str, pattern: &str, expected: &str) -> Value {
    json!({ "type": [json_type, "string", "null"], "pattern": pattern, "patternErrorMessage": format!("write {expected}") })
}

/// Returns the pattern of these words in upper or lower case, and of a text with a variable. JSON Schema has no flag for case.
fn words_or_variable(words: &[&str]) -> String {
    let in_any_case =
        |letter: char| format!("[{}{}]", letter.to_ascii_lowercase(), letter.to_ascii_uppercase());
    let patterns = words.iter().map(|word| word.chars().map(in_any_case).collect::<String>());
    format!("^({})$|{VARIABLE}", Vec::from_iter(patterns).join("|"))
}
