//! Types of variables, and what Terraform and Packer make of a value.

use hcl::{Expression, Map, Value, expr::FuncCall};

use super::{
    evaluation::unquote,
    expression::{Context, evaluate},
    functions::{number, set, text, truth},
};

/// Turns a text of the environment into a value for a variable of this type.
pub(super) fn parse(text: String, kind: Option<&Expression>) -> Value {
    let is_list = text.trim_start().starts_with(['[', '{']);
    let is_simple = kind.and_then(name).is_some_and(|name| ["string", "number", "bool"].contains(&name));
    let is_typed = kind.is_some_and(|kind| name(kind) != Some("any"));
    let value = Value::from(text);
    if is_simple || (!is_list && (kind.is_none() || is_typed)) { value } else { unquote(value) }
}

/// Returns the name of a type without parts. Old files have it in quotes.
fn name(kind: &Expression) -> Option<&str> {
    match kind {
        Expression::String(name) => Some(name),
        Expression::Variable(name) => Some(name.as_str()),
        _ => None,
    }
}

/// Converts a value to a type. A value that does not fit stays as it is.
pub(super) fn convert(value: Value, kind: &Expression, context: &Context) -> Value {
    if value.is_null() {
        return value;
    }
    let converted = match (kind, name(kind)) {
        (_, Some("string")) => text(&value).map(Value::from),
        (_, Some("number")) => number(&value),
        (_, Some("bool")) => truth(&value),
        (Expression::FuncCall(call), _) => return convert_parts(value, call, context),
        _ => None,
    };
    converted.unwrap_or(value)
}

fn convert_parts(value: Value, kind: &FuncCall, context: &Context) -> Value {
    let Some(part) = kind.args.first() else { return value };
    match (kind.name.name.as_str(), value) {
        ("list", Value::Array(list)) => list.into_iter().map(|value| convert(value, part, context)).collect(),
        ("set", Value::Array(list)) => {
            let list = list.into_iter().map(|value| convert(value, part, context)).collect::<Value>();
            set(std::slice::from_ref(&list)).unwrap_or(list)
        }
        ("map", Value::Object(map)) => {
            map.into_iter().map(|(name, value)| (name, convert(value, part, context))).collect()
        }
        ("object", Value::Object(given)) => convert_object(given, part, context),
        (_, value) => value,
    }
}

/// Converts the attributes of an object, and adds the defaults of optional ones.
fn convert_object(mut object: Map<String, Value>, kinds: &Expression, context: &Context) -> Value {
    let Expression::Object(kinds) = kinds else { return Value::Object(object) };
    for (name, kind) in kinds {
        let name = name.to_string().trim_matches('"').to_owned();
        let given = object.get(&name).cloned().unwrap_or(Value::Null);
        let value = match kind {
            Expression::FuncCall(call) if call.name.name.as_str() == "optional" => {
                let default = if given.is_null() { call.args.get(1) } else { None };
                let default = default.and_then(|default| evaluate(default, context).ok());
                call.args.first().map_or(Value::Null, |kind| convert(default.unwrap_or(given), kind, context))
            }
            kind => convert(given, kind, context),
        };
        object.insert(name, value);
    }
    Value::Object(object)
}
