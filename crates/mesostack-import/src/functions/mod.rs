//! Functions that expressions of Terraform and Packer call.
//!
//! Only those are here that names, numbers and addresses of a cluster are made with. Nothing reads a file or asks a server.

mod cidr;
mod collections;
mod conversions;
#[cfg(test)]
mod tests;
mod texts;

use hcl::{Map, Value};

use self::{
    cidr::{cidrhost, cidrsubnet},
    collections::{concat, distinct, flatten, one, sum, zipmap},
    texts::{format, formatlist, substr, title},
};
pub(super) use self::{
    collections::set,
    conversions::{number, sorted, truth},
};

/// Stands for the time or a random text in a name. The name of an image is used without it.
pub(super) const MOMENT: char = '\u{f0000}';
/// Starts the path of a file in place of its contents.
pub(super) const FILE: &str = "\u{f0001}";
/// Starts an id that CloudStack gives to a resource when it is created.
pub(super) const MADE: &str = "\u{f0002}";

/// The variable that has the environment. `env` gets it as its first argument.
pub(super) const ENVIRONMENT: &str = "the environment";

type Function = fn(&[Value]) -> Option<Value>;

/// Returns the function with this name.
pub(super) fn named(name: &str) -> Option<Function> {
    Some(match name {
        "abs" => |values| whole(values.first()?)?.checked_abs().map(Value::from),
        "abspath" => first,
        "chomp" => |values| text_of(values, |text| text.trim_end_matches('\n').to_owned()),
        "ceil" => |values| values.first()?.as_f64().map(|number| Value::from(number.ceil() as i64)),
        "cidrhost" => cidrhost,
        "cidrsubnet" => cidrsubnet,
        "coalesce" => {
            |values| values.iter().find(|value| !matches!(text(value).as_deref(), None | Some(""))).cloned()
        }
        "compact" => |values| {
            let kept = list(values)?.iter().filter(|value| text(value).is_some_and(|text| !text.is_empty()));
            Some(Value::Array(kept.cloned().collect()))
        },
        "concat" => concat,
        "contains" => |values| Some(Value::from(list(values)?.contains(values.get(1)?))),
        "distinct" => distinct,
        "element" => |values| {
            let list = list(values)?;
            let index = whole(values.get(1)?)?;
            list.get(usize::try_from(index).ok()?.checked_rem(list.len())?).cloned()
        },
        "env" => |values| values.first()?.as_object()?.get(&text(values.get(1)?)?).cloned(),
        "file" => |values| Some(Value::from(format!("{FILE}{}", text(values.first()?)?))),
        "flatten" => |values| Some(Value::Array(flatten(list(values)?))),
        "floor" => |values| values.first()?.as_f64().map(|number| Value::from(number.floor() as i64)),
        "format" => |values| format(&text(values.first()?)?, &values[1..]).map(Value::from),
        "formatdate" => moment,
        "formatlist" => formatlist,
        "join" => |values| {
            let texts = list(values.get(1..)?)?.iter().map(text).collect::<Option<Vec<_>>>()?;
            Some(Value::from(texts.join(&text(values.first()?)?)))
        },
        "keys" => |values| {
            let object = sorted(Value::Object(values.first()?.as_object()?.clone()));
            Some(Value::from_iter(object.as_object()?.keys().map(String::as_str)))
        },
        "index" => |values| {
            let index = list(values)?.iter().position(|value| Some(value) == values.get(1))?;
            Some(Value::from(index))
        },
        "jsondecode" => |values| serde_json::from_str(&text(values.first()?)?).ok(),
        "length" => |values| match values.first()? {
            Value::Array(list) => Some(Value::from(list.len())),
            Value::Object(object) => Some(Value::from(object.len())),
            other => Some(Value::from(text(other)?.chars().count())),
        },
        "list" => |values| Some(Value::Array(values.to_vec())),
        "lookup" => |values| {
            let found = values.first()?.as_object()?.get(&text(values.get(1)?)?);
            found.or_else(|| values.get(2)).cloned()
        },
        "lower" => |values| text_of(values, |text| text.to_lowercase()),
        "max" => {
            |values| values.iter().map(whole).collect::<Option<Vec<_>>>()?.into_iter().max().map(Value::from)
        }
        "merge" => |values| {
            let mut all = Map::new();
            for value in values {
                all.extend(value.as_object()?.clone());
            }
            Some(Value::Object(all))
        },
        "min" => {
            |values| values.iter().map(whole).collect::<Option<Vec<_>>>()?.into_iter().min().map(Value::from)
        }
        "one" => one,
        "pathexpand" => first,
        "range" => |values| {
            let (start, end) = match values {
                [end] => (0, whole(end)?),
                [start, end] => (whole(start)?, whole(end)?),
                _ => return None,
            };
            // Terraform has the same limit.
            (end.checked_sub(start)? <= 1024).then(|| (start..end).collect())
        },
        "regex_replace" => first,
        "replace" => |values| {
            let [value, from, to] = values else { return None };
            // A pattern in slashes is a regular expression.
            let from = text(from).filter(|from| !from.is_empty() && !from.starts_with('/'))?;
            Some(Value::from(text(value)?.replace(&from, &text(to)?)))
        },
        "reverse" => |values| Some(Value::Array(list(values)?.iter().rev().cloned().collect())),
        "setunion" => |values| set(&[concat(values)?]),
        "slice" => |values| {
            let place = |index: usize| usize::try_from(whole(values.get(index)?)?).ok();
            Some(Value::Array(list(values)?.get(place(1)?..place(2)?)?.to_vec()))
        },
        "sort" => |values| {
            let mut texts = list(values)?.iter().map(text).collect::<Option<Vec<_>>>()?;
            texts.sort_unstable();
            Some(Value::from_iter(texts))
        },
        "split" => |values| {
            let separator = text(values.first()?)?;
            let value = text(values.get(1)?)?;
            Some(Value::from_iter(value.split(separator.as_str())))
        },
        "substr" => substr,
        "sum" => sum,
        "timestamp" => moment,
        "title" => |values| text_of(values, title),
        "tolist" => first,
        "tomap" => first,
        "tobool" => |values| truth(values.first()?),
        "tonumber" => |values| number(values.first()?),
        "toset" => set,
        "tostring" => |values| text(values.first()?).map(Value::from),
        "trim" => |values| {
            let ends = text(values.get(1)?)?;
            text_of(values, |text| text.trim_matches(|end| ends.contains(end)).to_owned())
        },
        "trimprefix" => |values| {
            let value = text(values.first()?)?;
            let start = text(values.get(1)?)?;
            Some(Value::from(value.strip_prefix(&start).unwrap_or(&value)))
        },
        "trimsuffix" => |values| {
            let value = text(values.first()?)?;
            let end = text(values.get(1)?)?;
            Some(Value::from(value.strip_suffix(&end).unwrap_or(&value)))
        },
        "trimspace" => |values| text_of(values, |text| text.trim().to_owned()),
        "upper" => |values| text_of(values, |text| text.to_uppercase()),
        "uuid" => moment,
        "uuidv4" => moment,
        "values" => |values| {
            let object = sorted(Value::Object(values.first()?.as_object()?.clone()));
            Some(Value::Array(object.as_object()?.values().cloned().collect()))
        },
        "zipmap" => zipmap,
        _ => return None,
    })
}

fn first(values: &[Value]) -> Option<Value> {
    values.first().cloned()
}

fn moment(_: &[Value]) -> Option<Value> {
    Some(Value::from(MOMENT.to_string()))
}

fn list(values: &[Value]) -> Option<&Vec<Value>> {
    values.first()?.as_array()
}

fn text_of(values: &[Value], change: impl Fn(&str) -> String) -> Option<Value> {
    text(values.first()?).map(|text| Value::from(change(&text)))
}

/// Returns a text, a number or a truth value as text.
pub(super) fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        Value::Bool(value) => Some(value.to_string()),
        _ => None,
    }
}

/// Returns a whole number. Old files have their numbers in quotes.
pub(super) fn whole(value: &Value) -> Option<i64> {
    match value {
        Value::Number(number) => number.as_i64(),
        Value::String(text) => text.trim().parse().ok(),
        _ => None,
    }
}
