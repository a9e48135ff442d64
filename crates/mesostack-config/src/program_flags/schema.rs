//! The JSON Schema of a section with flags.

use mesos::flags::{Flag, Program, ValueType};
use serde_json::{Map, Value, json};

use super::reserved::reservation;

/// Keys in the other spellings of `flag_name.rs`, such as `--no-strict` and `MESOS_ATTRIBUTES`. The schema does not check them.
const OTHER_SPELLINGS: &str = "[^a-z0-9_]|^(mesos_|marathon_)?(no|disable)_";

/// Returns the schema of the flags that the file can set for a program.
pub(crate) fn flags_schema(program: Program) -> Value {
    let old_names = program.old_names().iter().map(|(old, _)| *old);
    let mut properties = Map::new();
    for name in program.flags().map(|flag| flag.name).chain(old_names) {
        if let Some(flag) = program.flag(name).filter(|flag| reservation(program, flag.name).is_none()) {
            properties.insert(name.to_owned(), flag_schema(program, flag));
        }
    }
    let as_variable = format!("^{}", program.prefix().to_lowercase());
    json!({
        "type": "object",
        "properties": properties,
        "patternProperties": { OTHER_SPELLINGS: {}, as_variable: {} },
        "additionalProperties": false,
    })
}

/// Returns the types that `value.rs` reads. Every value can be a text in the program's own syntax, and an object can name a file.
fn flag_schema(program: Program, flag: Flag) -> Value {
    let (types, example): (&[&str], _) = match flag.kind {
        _ if flag.is_secret() => (&["object"], "a secret in a file on your computer: { file = \"…\" }"),
        ValueType::Boolean | ValueType::Switch => (&["boolean", "string"], "true or false"),
        ValueType::Integer => (&["integer", "string"], "a whole number"),
        ValueType::Number => (&["number", "string"], "a number"),
        ValueType::Duration => (&["string", "object"], "a duration, such as \"15s\""),
        ValueType::Size => (&["string", "object"], "a size, such as \"2GB\""),
        ValueType::Milliseconds => {
            (&["string", "number", "object"], "a duration such as \"15s\", or milliseconds")
        }
        ValueType::Seconds => (&["string", "number", "object"], "a duration such as \"2h\", or seconds"),
        ValueType::Text => (&["string", "number", "object"], "a text"),
        ValueType::Path => (&["string", "number", "object"], "the path of a file"),
        ValueType::List => (&["array", "string", "number", "object"], "a list of texts"),
        ValueType::Weights => (&["object", "string"], "weights, such as { web = 2 }"),
        ValueType::Json => (&["object", "array", "string"], "a table, or JSON in quotes"),
        ValueType::Attributes => (&["object", "array", "string"], "attributes, such as { rack = \"r1\" }"),
        ValueType::Resources => {
            (&["object", "array", "string"], "resources, such as { cpus = 4, mem = \"8GB\" }")
        }
    };
    json!({ "type": types, "description": format!("the flag `--{}` of {}: {example}", flag.name, program.name()) })
}
