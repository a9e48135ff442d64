//! Conversions that Terraform and Packer do by themselves.

use hcl::Value;

use super::{text, whole};

/// Returns a number, also one that is in quotes.
pub(crate) fn number(value: &Value) -> Option<Value> {
    match value {
        Value::Number(_) => Some(value.clone()),
        Value::String(text) => {
            let fraction = || text.trim().parse::<f64>().ok().filter(|number| number.is_finite());
            whole(value).map(Value::from).or_else(|| fraction().map(Value::from))
        }
        _ => None,
    }
}

/// Returns a truth value, also one that is in quotes.
pub(crate) fn truth(value: &Value) -> Option<Value> {
    match text(value)?.as_str() {
        "true" | "1" => Some(Value::Bool(true)),
        "false" | "0" => Some(Value::Bool(false)),
        _ => None,
    }
}

/// Sorts maps by their keys, at any depth.
pub(crate) fn sorted(value: Value) -> Value {
    match value {
        Value::Array(list) => list.into_iter().map(sorted).collect(),
        Value::Object(mut object) => {
            object.sort_keys();
            object.into_iter().map(|(key, value)| (key, sorted(value))).collect()
        }
        other => other,
    }
}
