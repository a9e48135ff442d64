//! Functions for lists, sets and maps.

use std::collections::HashSet;

use hcl::Value;

use super::{first, list, number, text, whole};

pub(super) fn flatten(list: &[Value]) -> Vec<Value> {
    let parts = list.iter().map(|value| match value {
        Value::Array(inner) => flatten(inner),
        other => vec![other.clone()],
    });
    parts.flatten().collect()
}

/// Returns a list without repeated values.
pub(crate) fn distinct(values: &[Value]) -> Option<Value> {
    // A map stays a map in `for_each`.
    let Some(list) = list(values) else { return first(values) };
    let mut seen = HashSet::new();
    Some(list.iter().filter(|value| seen.insert(format!("{value:?}"))).cloned().collect())
}

/// Returns a set: a list without repeated values, sorted if it has texts.
pub(crate) fn set(values: &[Value]) -> Option<Value> {
    let mut set = distinct(values)?;
    if let Some(list) = set.as_array_mut().filter(|list| list.iter().all(Value::is_string)) {
        list.sort_by_key(text);
    }
    Some(set)
}

/// Joins lists into one.
pub(super) fn concat(values: &[Value]) -> Option<Value> {
    let lists = values.iter().map(Value::as_array).collect::<Option<Vec<_>>>()?;
    Some(Value::Array(lists.into_iter().flatten().cloned().collect()))
}

/// Returns the only value of a list, or nothing for an empty one.
pub(super) fn one(values: &[Value]) -> Option<Value> {
    match list(values)?.as_slice() {
        [] => Some(Value::Null),
        [one] => Some(one.clone()),
        _ => None,
    }
}

pub(super) fn sum(values: &[Value]) -> Option<Value> {
    let numbers = list(values)?.iter().map(number).collect::<Option<Vec<_>>>()?;
    let whole = || numbers.iter().map(whole).try_fold(0_i64, |sum, number| sum.checked_add(number?));
    let any = || numbers.iter().map(Value::as_f64).sum::<Option<f64>>();
    (!numbers.is_empty()).then(|| whole().map(Value::from).or_else(|| any().map(Value::from)))?
}

/// Makes a map of a list of keys and a list of values.
pub(super) fn zipmap(values: &[Value]) -> Option<Value> {
    let [Value::Array(keys), Value::Array(values)] = values else { return None };
    let keys = keys.iter().map(text).collect::<Option<Vec<_>>>()?;
    (keys.len() == values.len()).then(|| keys.into_iter().zip(values.iter().cloned()).collect())
}
